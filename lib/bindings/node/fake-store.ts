// What fake servers know: who holds each name, who waits for it, and which jobs have run.
import { randomBytes } from 'node:crypto';
import { demand } from './input';
import type { Failure, NativeEvents, NativeOptions } from './native';
import type { LockEvent } from './types';

const DEFAULT_TTL = 10_000;
const DEFAULT_MAX_HOLD = 3_600_000;
const DEFAULT_JOB_WAIT = 10_000;
const SHORTEST_TTL = 10;
const SHORTEST_PERIOD = 2000;
const LONGEST_TIMER = 2 ** 31 - 1;
/** The name under which all fake clients hold their locks. */
const HOLDER = 'fake';

/** The client that has made a claim. */
export interface ClaimOwner {
  /** The wait has ended. Without a failure, the lock is granted. */
  onAnswer(failure?: Failure): void;
  onLost(failure: Failure): void;
  onLockEvent: NativeEvents['onLockEvent'];
}

/** One scheduled run of a job. */
interface Run {
  at: number;
  /** A run that is scheduled less than this after the previous one counts as the same run. */
  window: number;
  /** Whether the run is refused at once while the previous one continues. */
  skipsOverlap: boolean;
  outcome?: string;
}

/** A waiting call, and then its lock. */
export interface Claim {
  names: readonly string[];
  /** Is undefined while the lock is detached. */
  owner: ClaimOwner | undefined;
  ttl: number;
  /** How many may hold the names together. */
  capacity: number;
  /** For how long a real client would keep the lock, with its extensions. */
  lifetime: number;
  run: Run | undefined;
  fence: number;
  slot: number;
  /** The start of the wait, and then of the hold. */
  since: number;
  /** Is 0 while the lock is not held. */
  expiresAt: number;
  /** Ends the wait, and then the lock. */
  timer?: ReturnType<typeof setTimeout>;
  /** Is set once the lock has been detached. */
  releaseToken?: string;
}

function failureOf(
  errorClass: Failure['errorClass'],
  names: readonly string[],
  why: string,
): Failure {
  return { errorClass, message: `${names.join(', ')}: ${why}` };
}

function lossOf(claim: Claim): Failure {
  return failureOf('LostError', claim.names, 'lost: it expired, or was taken away');
}

/** Returns the run that the options ask for, or undefined if they are not those of a job. */
function runOf({ at, per, overlap = 'skip' }: NativeOptions): Run | undefined {
  demand(at || (per ?? Infinity) >= SHORTEST_PERIOD, "the job's period must be at least 2 s");
  if (!(at ?? per)) return undefined;
  const window = Math.max((per ?? 0) / 2, 1);
  return { at: at ?? Date.now(), window, skipsOverlap: overlap === 'skip' };
}

/** Tells the owner's listener of the end of a wait or a hold, and how long that took. */
function announce(claim: Claim, type: LockEvent['type']): void {
  const name = [...claim.names].sort().join(', ');
  claim.owner?.onLockEvent(type, name, Date.now() - claim.since);
  claim.since = Date.now();
}

export class FakeStore {
  readonly #maxTtl: number;
  readonly #holders = new Set<Claim>();
  readonly #waiters = new Set<Claim>();
  /** The names that a test has given to another process, with the name of that process. */
  readonly #outsiders = new Map<string, string>();
  /** By the name of the job. */
  readonly #lastRuns = new Map<string, Run>();
  #available = true;
  #lastFence = 0;

  constructor(maxTtl: number) {
    this.#maxTtl = maxTtl;
  }

  // What a test does.

  giveToOutsider(name: string, outsider: string): void {
    this.#outsiders.set(name, outsider);
    for (const claim of this.#holdersOf([name])) this.#lose(claim);
  }

  takeFromAll(name: string): void {
    // The outsider keeps the waiters out until all holders are gone.
    this.giveToOutsider(name, 'another process');
    this.#outsiders.delete(name);
    this.#serveWaiters();
  }

  setAvailable(available: boolean): void {
    this.#available = available;
    this.#serveWaiters();
  }

  // What a client does.

  acquire(names: readonly string[], options: NativeOptions, owner: ClaimOwner): Claim {
    const claim = this.#newClaim(names, options, owner);
    const wait = Math.min(options.wait ?? (claim.run ? DEFAULT_JOB_WAIT : 0), LONGEST_TIMER);
    this.#waiters.add(claim);
    if (wait > 0) claim.timer = setTimeout(() => this.#attempt(claim, { isLast: true }), wait);
    this.#attempt(claim, { isLast: wait === 0 });
    return claim;
  }

  /** Gives `owner` the detached lock that has this release token, and extends it once. */
  attach(
    names: readonly string[],
    options: NativeOptions,
    owner: ClaimOwner,
    releaseToken: string,
  ): Claim {
    const wish = this.#newClaim(names, options, owner);
    const detached = [...this.#holders].find(
      (held) => held.releaseToken === releaseToken && names.every((n) => held.names.includes(n)),
    );
    const failure = detached ? this.extend(detached, wish.ttl) : lossOf(wish);
    owner.onAnswer(failure);
    if (!detached || failure) return wish;
    return Object.assign(detached, { owner, since: wish.since, fence: 0 });
  }

  extend(claim: Claim, ttl: number): Failure | undefined {
    this.#checkTtl(ttl);
    const failure = this.#whyUnusable(claim);
    if (failure) return failure;
    claim.ttl = Math.max(claim.ttl, ttl);
    this.#expireIn(claim, Math.max(ttl, claim.expiresAt - Date.now()));
  }

  /** Ends the lock even if it returns a failure. */
  release(claim: Claim, outcome: string): Failure | undefined {
    const failure = this.#whyUnusable(claim);
    const lostDespiteSuccess = outcome === 'ok' && this.validFor(claim) === 0;
    if (claim.run) claim.run.outcome = lostDespiteSuccess ? 'lock lost' : outcome;
    this.#endHold(claim, 'released');
    return failure;
  }

  /** Ends the wait, or the lock if it was granted. */
  cancel(claim: Claim): void {
    this.#endWait(claim, failureOf('CancelledError', claim.names, 'the wait was cancelled'));
    this.#endHold(claim, 'released');
  }

  /** Leaves the lock to expire after its ttl, and returns its release token. */
  detach(claim: Claim): string {
    claim.owner = undefined;
    if (this.#holders.has(claim)) this.#expireIn(claim, this.validFor(claim));
    claim.releaseToken ??= randomBytes(16).toString('hex');
    return claim.releaseToken;
  }

  /** Returns why an exclusive lock on the name would be refused, or undefined if it is free. */
  inspect(name: string): Failure | undefined {
    return this.#whyRefused([name], 1);
  }

  validFor({ ttl, expiresAt }: Claim): number {
    return Math.max(0, Math.min(ttl, expiresAt - Date.now()));
  }

  #newClaim(names: readonly string[], options: NativeOptions, owner: ClaimOwner): Claim {
    demand(names.length > 0 && names.length <= 16 && !names.includes(''), 'give 1 to 16 names');
    const maxHold = (options.maxHold ?? DEFAULT_MAX_HOLD) || Infinity; // 0 means no limit.
    const ttl = options.ttl ?? Math.min(DEFAULT_TTL, this.#maxTtl, Math.max(maxHold, SHORTEST_TTL));
    this.#checkTtl(ttl);
    const admitsAny = options.shared || options.overlap === 'allow';
    return {
      names,
      owner,
      ttl,
      capacity: admitsAny ? Infinity : (options.maxHolders ?? 1),
      lifetime: options.autoExtend === false ? ttl : maxHold,
      run: runOf(options),
      fence: 0,
      slot: options.maxHolders ? 1 : 0,
      since: Date.now(),
      expiresAt: 0,
    };
  }

  #checkTtl(ttl: number): void {
    demand(ttl >= SHORTEST_TTL && ttl <= this.#maxTtl, 'ttl must be 10 ms to maxTtl');
  }

  /** Grants a waiting claim, refuses it for good, or lets it wait on. */
  #attempt(claim: Claim, { isLast }: { isLast: boolean }): void {
    const repeat = this.#whyRepeated(claim);
    if (repeat) return this.#endWait(claim, repeat);
    const refusal = this.#whyRefused(claim.names, claim.capacity);
    if (!refusal) return this.#grant(claim);
    if (isLast || claim.run?.skipsOverlap) this.#endWait(claim, refusal);
  }

  #grant(claim: Claim): void {
    if (claim.run) this.#lastRuns.set(claim.names[0], claim.run);
    const takenSlots = this.#holdersOf(claim.names).map(({ slot }) => slot);
    while (claim.slot > 0 && takenSlots.includes(claim.slot)) claim.slot += 1;
    this.#lastFence += 1;
    claim.fence = this.#lastFence;
    this.#waiters.delete(claim);
    this.#holders.add(claim);
    this.#expireIn(claim, claim.lifetime);
    announce(claim, 'acquired');
    claim.owner?.onAnswer();
  }

  /** Returns an AlreadyRunError if the claim is for a run that has been started before. */
  #whyRepeated({ names, run }: Claim): Failure | undefined {
    const last = this.#lastRuns.get(names[0]);
    if (!run || !last || !this.#available || run.at - last.at >= run.window) return undefined;
    const failure = failureOf('AlreadyRunError', names, 'it has already run');
    failure.holder = HOLDER;
    const isSameRun = last.at - run.at < run.window;
    if (isSameRun && last.outcome) failure.outcome = last.outcome;
    return failure;
  }

  /** Returns why the names cannot get one more of `capacity` holders, or undefined if they can. */
  #whyRefused(names: readonly string[], capacity: number): Failure | undefined {
    if (!this.#available) return this.#outage();
    const heldBy = (holder: string, remaining: number): Failure => {
      return { ...failureOf('HeldError', names, `held by ${holder}`), holder, remaining };
    };
    const outsider = names.map((name) => this.#outsiders.get(name)).find(Boolean);
    if (outsider) return heldBy(outsider, this.#maxTtl);
    const holders = this.#holdersOf(names);
    const hasOtherKind = holders.some((holder) => holder.capacity !== capacity);
    if (hasOtherKind || holders.length >= capacity) {
      return heldBy(HOLDER, this.validFor(holders[0]));
    }
  }

  /** Returns why the lock cannot be extended or released, or undefined if it can. */
  #whyUnusable(claim: Claim): Failure | undefined {
    if (this.validFor(claim) === 0) return lossOf(claim);
    return this.#available ? undefined : this.#outage();
  }

  #outage(): Failure {
    return failureOf('NoQuorumError', [HOLDER], 'the servers are unavailable');
  }

  #expireIn(claim: Claim, milliseconds: number): void {
    clearTimeout(claim.timer);
    claim.expiresAt = Date.now() + milliseconds;
    claim.timer = setTimeout(() => this.#lose(claim), Math.min(milliseconds, LONGEST_TIMER));
    claim.timer.unref?.();
  }

  #lose(claim: Claim): void {
    claim.owner?.onLost(lossOf(claim));
    this.#endHold(claim, 'lost');
  }

  /** Refuses the claim, if it still waits. */
  #endWait(claim: Claim, failure: Failure): void {
    if (!this.#waiters.has(claim)) return;
    this.#waiters.delete(claim);
    clearTimeout(claim.timer);
    claim.owner?.onAnswer(failure);
  }

  /** Frees the claim's names for the waiters, if it holds them. */
  #endHold(claim: Claim, ending: 'released' | 'lost'): void {
    if (!this.#holders.has(claim)) return;
    this.#holders.delete(claim);
    clearTimeout(claim.timer);
    claim.expiresAt = 0;
    announce(claim, ending);
    this.#serveWaiters();
  }

  #serveWaiters(): void {
    for (const claim of this.#waiters) this.#attempt(claim, { isLast: false });
  }

  #holdersOf(names: readonly string[]): Claim[] {
    return [...this.#holders].filter((claim) => claim.names.some((name) => names.includes(name)));
  }
}
