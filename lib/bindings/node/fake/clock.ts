// Time for fake servers. A test may replace the timers and Date, and then stop or advance them.
// That must neither end a lock that is extended automatically, nor keep a call waiting for ever.
import * as timers from 'node:timers';

/** These are copied now, because node:test also replaces the members of the module. */
const realTimers = { ...timers };

/** About 25 days. Node would run a longer timer at once. */
const LONGEST_TIMER = 2 ** 31 - 1;

/** No real timer runs this many milliseconds early. */
const MOST_EARLINESS = 1000;

/** No fake timers replace this clock. */
function realNow(): number {
  return process.uptime() * 1000;
}

/** Calls a function after some real time. It does not keep Node alive. */
export class RealDeadline {
  readonly #end: number;
  readonly #timer: NodeJS.Timeout;

  constructor(duration: number, onDue: () => void) {
    this.#end = realNow() + duration;
    const onTimer = () => {
      // Even `realTimers` are fake if node:test replaced them before this module was loaded.
      if (this.#end - realNow() < MOST_EARLINESS) onDue();
    };
    // An endless wait still needs a timer that can keep Node alive.
    this.#timer =
      duration > LONGEST_TIMER
        ? realTimers.setInterval(() => {}, LONGEST_TIMER)
        : realTimers.setTimeout(onTimer, duration);
    this.#timer.unref?.(); // The timers of Deno and of some test frameworks lack this method.
  }

  get remaining(): number {
    return Math.max(Math.ceil(this.#end - realNow()), 0);
  }

  keepNodeAlive(): void {
    this.#timer.ref?.();
  }

  cancel(): void {
    realTimers.clearTimeout(this.#timer);
  }
}

/** Is due after some real time, or earlier if a test advances its fake timers. */
export class MovableDeadline extends RealDeadline {
  readonly #endDate: number;
  readonly #onDue: () => void;
  #testTimer?: ReturnType<typeof setTimeout>;
  #clearTestTimer = clearTimeout;
  #isPending = true;

  constructor(duration: number, onDue: () => void) {
    super(duration, onDue);
    this.#endDate = Date.now() + duration;
    this.#onDue = onDue;
    if (duration < Infinity) this.#startTestTimer(duration);
  }

  override get remaining(): number {
    return Math.max(this.#endDate - Date.now(), 0);
  }

  override cancel(): void {
    super.cancel();
    // If the test has switched its timers since, clearTimeout might hit another timer.
    if (this.#isPending && clearTimeout === this.#clearTestTimer) clearTimeout(this.#testTimer);
    this.#isPending = false;
  }

  /** A lock may be kept for longer than one timer can run, so it may need several in a row. */
  #startTestTimer(duration: number): void {
    const part = Math.min(duration, LONGEST_TIMER);
    this.#clearTestTimer = clearTimeout;
    this.#testTimer = setTimeout(() => this.#onTestTimer(duration - part), part);
    this.#testTimer?.unref?.();
  }

  #onTestTimer(rest: number): void {
    if (!this.#isPending) return;
    if (rest > 0 && this.remaining > 0) return this.#startTestTimer(Math.min(rest, this.remaining));
    this.#isPending = false;
    super.cancel();
    this.#onDue();
  }
}
