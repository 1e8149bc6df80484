// A clock and timers that go on while a test has replaced those of the program.
import * as timers from 'node:timers';
import { NO_CONTEXT } from './context';

/** These are copied now, because node:test also replaces the members of the module. */
const realTimers = { ...timers };

/** About 25 days. Node would run a longer timer at once. */
export const LONGEST_TIMER = 2 ** 31 - 1;

/** No real timer runs this many milliseconds early. */
const MOST_EARLINESS = 1000;

/** No fake timers replace this clock. */
export function realNow(): number {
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
    const startTimer = () =>
      duration > LONGEST_TIMER
        ? realTimers.setInterval(() => {}, LONGEST_TIMER)
        : realTimers.setTimeout(onTimer, duration);
    // A timer keeps its async context alive, in which the program may have stored its lock.
    this.#timer = NO_CONTEXT.runInAsyncScope(startTimer);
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
