// What fake servers know: who holds each name, who waits for it, and which jobs have run.
import type { Claim } from './fake-claim';
import { MovableDeadline, RealDeadline } from './fake-clock';
import { type Run, RunRecords, isDue, recordEnd } from './fake-jobs';
import type { Failure } from './native';

/** The name under which all fake clients hold their locks. */
const HOLDER = 'fake';
const JOB_POLL_INTERVAL = 50;
// Real fencing tokens are microseconds since 1970. These bounds apply if a test has set the clock.
const FIRST_FENCE = 1_700_000_000_000_000;
const LATEST_CLOCK_FENCE = 2 ** 52;

const OUTAGE: Failure = { errorClass: 'NoQuorumError', message: 'the servers are unavailable' };

/** Who has a name, as an error reports it. */
interface Occupant {
  holder: string;
  remaining: number;
}

interface Refusal {
  failure: Failure;
  /** Whether the call fails even if it may still wait. */
  isFinal?: boolean;
}

function heldFailure(name: string, occupant: Occupant): Failure {
  return { errorClass: 'HeldError', message: `${name}: held by ${occupant.holder}`, ...occupant };
}

function countOf(holders: Claim[]): number {
  return new Set(holders.map((holder) => holder.releaseToken)).size;
}

function plural(count: number, noun: string): string {
  return count === 1 ? `1 ${noun}` : `${count} ${noun}s`;
}

/** Returns the `holder` of an error, such as "2 readers". */
function describe(holders: Claim[]): string {
  const { shared, permits } = holders[0].terms;
  if (shared) return plural(countOf(holders), 'reader');
  if (permits > 0) return `${countOf(holders)} of ${plural(permits, 'permit')}`;
  return HOLDER;
}

/** Whether the claim can hold a name together with its present holders. */
function mayJoin({ terms }: Claim, holders: Claim[]): boolean {
  const present = holders[0].terms;
  if (terms.shared) return present.shared;
  return present.permits > 0 && countOf(holders) < terms.permits;
}

export class FakeStore {
  /** They are in order of arrival. */
  readonly #waiters = new Set<Claim>();
  /** The keys are names, as in the next two maps. */
  readonly #holders = new Map<string, Claim[]>();
  /** The other processes to which a test has given names. */
  readonly #outsiders = new Map<string, Occupant>();
  readonly #permits = new Map<string, number>();
  readonly #runs = new RunRecords();
  #available = true;
  #lastFence = FIRST_FENCE;

  // What a test does.

  giveToOutsider(name: string, outsider: Occupant): void {
    this.#outsiders.set(name, outsider);
    for (const claim of this.#holdersOf(name)) this.#lose(claim, 'lost: it was taken away');
  }

  takeFromAll(name: string): void {
    // An outsider keeps the waiters out until all holders are gone.
    this.giveToOutsider(name, { holder: 'another process', remaining: 0 });
    this.#outsiders.delete(name);
    this.#serveWaiters();
  }

  setAvailable(available: boolean): void {
    this.#available = available;
    this.#serveWaiters();
  }

  // What a client does.

  /** Answers the claim's owner, now or later. */
  acquire(claim: Claim): void {
    const { names, wait, run } = claim.terms;
    this.#expireOverdue(names);
    this.#waiters.add(claim);
    this.#attempt(claim, { isLast: wait === 0 });
    if (!this.#waiters.has(claim)) return;
    claim.deadline = new MovableDeadline(wait, () => this.#attempt(claim, { isLast: true }));
    claim.deadline.keepNodeAlive();
    if (run) this.#pollLater(claim);
  }

  /** Makes the claim another holder of the lock that has this release token. */
  attach(claim: Claim, releaseToken: string): Failure | undefined {
    if (!this.#available) return OUTAGE;
    const { names } = claim.terms;
    this.#expireOverdue(names);
    const originals = names.map((name) =>
      this.#holdersOf(name).find((holder) => holder.releaseToken === releaseToken),
    );
    const [original] = originals;
    if (!original || originals.includes(undefined)) {
      return claim.failure('LostError', 'lost: no longer held under this token');
    }
    const { shared, permits } = original.terms;
    claim.terms = { ...claim.terms, shared, permits, maxHold: undefined };
    claim.releaseToken = releaseToken;
    claim.slot = original.slot;
    claim.isAttached = true;
    this.#beginHold(claim);
  }

  extend(claim: Claim, ttl: number): Failure | undefined {
    const failure = this.#whyUnusable(claim);
    if (failure) return failure;
    claim.ttl = Math.max(claim.ttl, ttl);
    this.#expireIn(claim, Math.max(ttl, claim.deadline?.remaining ?? 0));
  }

  /** Ends the lock even if it returns a failure. */
  release(claim: Claim, outcome: string): Failure | undefined {
    const failure = this.#whyUnusable(claim);
    if (claim.terms.run) recordEnd(claim.terms.run, outcome, { wasLost: !claim.isHeld });
    if (claim.isAttached) this.#releaseByToken(claim);
    this.#endHold(claim);
    return failure;
  }

  /** Ends a wait, or gives up a lock that was not used. */
  cancel(claim: Claim): void {
    if (this.#waiters.has(claim)) {
      this.#refuse(claim, claim.failure('CancelledError', 'the wait was cancelled'));
    } else if (claim.isAttached) {
      this.detach(claim); // Another process may take it over instead.
    } else {
      if (claim.terms.run) this.#runs.withdraw(claim.name, claim.terms.run);
      this.#endHold(claim);
    }
  }

  /** Leaves the lock to expire after its ttl. */
  detach(claim: Claim): void {
    claim.owner = undefined;
    claim.isExtended = false;
    if (claim.isHeld) this.#expireIn(claim, claim.validFor);
  }

  /** Returns a HeldError if the name is locked. */
  inspect(name: string): Failure | undefined {
    this.#expireOverdue([name]);
    return this.#available ? this.#whyHeld(name) : OUTAGE;
  }

  // Whether a waiting call gets its lock.

  #serveWaiters(): void {
    for (const claim of this.#waiters) this.#attempt(claim, { isLast: false });
  }

  /** A job polls, because a test may set the clock by which it becomes due. */
  #pollLater(claim: Claim): void {
    claim.nextPoll = new RealDeadline(JOB_POLL_INTERVAL, () => {
      this.#pollLater(claim);
      this.#attempt(claim, { isLast: false });
    });
  }

  /** Grants the lock, refuses it, or lets the claim wait on. */
  #attempt(claim: Claim, { isLast }: { isLast: boolean }): void {
    const { run } = claim.terms;
    const refusal = run ? this.#refusalOfJob(claim, run) : this.#refusalOfLock(claim);
    if (!refusal) {
      this.#grant(claim);
    } else if (isLast || refusal.isFinal) {
      this.#refuse(claim, refusal.failure);
    }
  }

  #refusalOfJob(claim: Claim, run: Run): Refusal | undefined {
    const job = claim.name;
    const skipsOverlap = run.overlap === 'skip';
    if (!this.#available) return { failure: OUTAGE, isFinal: !run.waitsForServers };
    if (this.#runs.isTaken(job, run)) {
      const repeat = claim.failure('AlreadyRunError', `already run by ${HOLDER}`);
      const outcome = this.#runs.earlierOutcome(job, run);
      if (outcome) repeat.outcome = outcome;
      return { failure: { ...repeat, holder: HOLDER }, isFinal: true };
    }
    if (skipsOverlap && this.#blockersOf(job).some((holder) => holder.terms.run)) {
      const overlap = claim.failure('HeldError', 'the previous run is still in progress');
      return { failure: { ...overlap, holder: HOLDER }, isFinal: true };
    }
    const held = this.#whyHeld(job);
    // An outsider counts as the previous run.
    if (held) return { failure: held, isFinal: skipsOverlap && this.#outsiders.has(job) };
    if (isDue(run)) return undefined;
    return { failure: claim.failure('UndecidedError', 'undecided: the job is not due yet') };
  }

  #refusalOfLock(claim: Claim): Refusal | undefined {
    if (!this.#available) return { failure: OUTAGE };
    const wanted = claim.terms.permits;
    const known = this.#permits.get(claim.name) ?? wanted;
    if (wanted > 0 && known !== wanted) {
      const why = `its number of permits is ${known}, not ${wanted}: ask with the same number`;
      return { failure: claim.failure('MisconfiguredError', why), isFinal: true };
    }
    for (const name of claim.terms.names) {
      const failure = this.#whyNoRoom(claim, name);
      if (failure) return { failure };
    }
  }

  #whyNoRoom(claim: Claim, name: string): Failure | undefined {
    const holders = this.#blockersOf(name);
    if (holders.length === 0 || !mayJoin(claim, holders)) return this.#whyHeld(name);
    if (!this.#isBehindWriter(claim, name)) return undefined;
    const holder = `${describe(holders)} with a writer waiting`;
    return heldFailure(name, { holder, remaining: holders[0].validFor });
  }

  #whyHeld(name: string): Failure | undefined {
    const outsider = this.#outsiders.get(name);
    if (outsider) return heldFailure(name, outsider);
    const holders = this.#blockersOf(name);
    if (holders.length === 0) return undefined;
    const remaining = Math.max(...holders.map((holder) => holder.validFor));
    return heldFailure(name, { holder: describe(holders), remaining });
  }

  #isBehindWriter(claim: Claim, name: string): boolean {
    for (const waiter of this.#waiters) {
      if (waiter === claim) break;
      if (waiter.isExclusive && waiter.terms.names.includes(name)) return true;
    }
    return false;
  }

  #grant(claim: Claim): void {
    const { permits, run } = claim.terms;
    this.#waiters.delete(claim);
    if (permits > 0) {
      this.#permits.set(claim.name, permits);
      claim.slot = this.#firstFreeSlot(claim.name);
    }
    if (run) this.#runs.add(claim.name, run);
    const clockFence = Math.min(Math.floor(Date.now() * 1000), LATEST_CLOCK_FENCE);
    this.#lastFence = Math.max(this.#lastFence + 1, clockFence);
    claim.fence = this.#lastFence;
    this.#beginHold(claim);
    claim.announce('acquired');
    claim.owner?.onAnswer();
  }

  #firstFreeSlot(name: string): number {
    const taken = new Set(this.#holdersOf(name).map(({ slot }) => slot));
    let slot = 1;
    while (taken.has(slot)) slot += 1;
    return slot;
  }

  #refuse(claim: Claim, failure: Failure): void {
    this.#waiters.delete(claim);
    claim.stopTimers();
    claim.owner?.onAnswer(failure);
    if (claim.isExclusive) this.#serveReaders();
  }

  /** Serves those who may have waited only because a writer was ahead of them. */
  #serveReaders(): void {
    for (const claim of this.#waiters) {
      if (!claim.isExclusive) this.#attempt(claim, { isLast: false });
    }
  }

  // Held locks.

  #holdersOf(name: string): Claim[] {
    return this.#holders.get(name) ?? [];
  }

  #blockersOf(name: string): Claim[] {
    return this.#holdersOf(name).filter((claim) => claim.blocksOthers);
  }

  /** Returns why the lock cannot be extended or released, or undefined if it can. */
  #whyUnusable(claim: Claim): Failure | undefined {
    this.#expireOverdue(claim.heldNames);
    if (!claim.isHeld) return claim.failure('LostError', 'lost: it expired, or was taken away');
    return this.#available ? undefined : OUTAGE;
  }

  #beginHold(claim: Claim): void {
    const { names, ttl, maxHold } = claim.terms;
    claim.heldNames = names;
    for (const name of names) this.#holders.set(name, [...this.#holdersOf(name), claim]);
    claim.isExtended = maxHold !== undefined;
    this.#expireIn(claim, maxHold ?? ttl);
  }

  #freeNames(claim: Claim, names: readonly string[]): void {
    for (const name of names) {
      const others = this.#holdersOf(name).filter((holder) => holder !== claim);
      if (others.length > 0) {
        this.#holders.set(name, others);
      } else {
        this.#holders.delete(name);
      }
    }
    claim.heldNames = claim.heldNames.filter((name) => !names.includes(name));
    if (!claim.isHeld) claim.stopTimers();
  }

  /** Takes an attached lock's names from the other claims that have its release token. */
  #releaseByToken(attached: Claim): void {
    for (const other of attached.heldNames.flatMap((name) => this.#holdersOf(name))) {
      if (other === attached || other.releaseToken !== attached.releaseToken) continue;
      if (other.owner) {
        this.#lose(other, 'lost: it was released by its token');
      } else {
        this.#freeNames(other, attached.heldNames);
      }
    }
  }

  #endHold(claim: Claim): void {
    if (!claim.isHeld) return;
    this.#freeNames(claim, claim.heldNames);
    claim.announce('released');
    this.#serveWaiters();
  }

  #lose(claim: Claim, why: string): void {
    if (!claim.isHeld) return;
    this.#freeNames(claim, claim.heldNames);
    claim.owner?.onLost(claim.failure('LostError', why));
    claim.announce('lost');
    this.#serveWaiters();
  }

  // Time.

  #expireIn(claim: Claim, duration: number): void {
    claim.stopTimers();
    const Deadline = claim.isExtended ? RealDeadline : MovableDeadline;
    claim.deadline = new Deadline(duration, () => this.#expire(claim));
  }

  /** A timer is late if the event loop was blocked, or if a test has set the clock. */
  #expireOverdue(names: readonly string[]): void {
    for (const claim of names.flatMap((name) => this.#holdersOf(name))) {
      if (claim.validFor === 0) this.#expire(claim);
    }
  }

  #expire(claim: Claim): void {
    const why = claim.isExtended
      ? 'it was held for its maxHold: raise that limit if the work needs longer'
      : 'it was not extended in time';
    this.#lose(claim, why);
  }
}
