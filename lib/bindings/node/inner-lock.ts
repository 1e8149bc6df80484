// Some errors tell the caller of `using`, `runOnce` or `attach` that its function has not run, so
// that it may try again. The function's own errors of these kinds must not look like that.
import {
  AlreadyRunError,
  HeldError,
  InnerLockError,
  NoQuorumError,
  UndecidedError,
} from './errors';

const REFUSALS = [HeldError, NoQuorumError, UndecidedError, AlreadyRunError];
/** Another copy of this package has other classes, but the same codes. */
const REFUSAL_CODES = new Set<unknown>(REFUSALS.map((Refusal) => new Refusal().code));

function isRefusal(thrown: unknown): thrown is Error {
  if (REFUSALS.some((Refusal) => thrown instanceof Refusal)) return true;
  return REFUSAL_CODES.has((thrown as { code?: unknown } | null | undefined)?.code);
}

/** Returns what the caller gets if its function has thrown `thrown`. */
export function errorForCaller(thrown: unknown): unknown {
  if (!isRefusal(thrown)) return thrown;
  const message = `the function has run, and failed to get another lock: ${thrown.message}`;
  return new InnerLockError(message, { cause: thrown });
}
