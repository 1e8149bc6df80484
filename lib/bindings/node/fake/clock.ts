// Time for fake servers. A test may replace the timers and Date, and then stop or advance them.
// That must neither end a lock that is extended automatically, nor keep a call waiting for ever.
import { LONGEST_TIMER, RealDeadline } from '../real-time';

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
