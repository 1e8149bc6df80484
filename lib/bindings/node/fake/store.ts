// What fake servers know: who holds each name, who waits for it, and which jobs have run.
// One lock may consist of several claims with the same release token: that of its first holder,
// one that lasts for its kept time, and those of the workers that have attached it.
import { Claim } from './claim';
import { MovableDeadline } from './clock';
import { type Run, RunRecords, isDue, recordEnd } from './jobs';
import { DEFAULT_HOLDER, HOUR } from './terms';
import { type Failure, UNFINISHED } from '../native';
import { RealDeadline, realNow } from '../real-time';

const JOB_POLL_INTERVAL = 50;
/** A job waits this much longer than a dead holder's lock may last. */
const TIME_TO_TAKE_OVER = 1000;
const MAX_HOLD_OF_FORGOTTEN_LOCK = HOUR;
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

function refusalOfRepeat(claim: Claim, outcome: string | undefined): Refusal {
  const repeat = claim.failure('AlreadyRunError', `already run by ${DEFAULT_HOLDER}`);
  if (outcome) repeat.outcome = outcome;
  return { failure: { ...repeat, holder: DEFAULT_HOLDER }, isFinal: true };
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
  return holders[0].holder;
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
  /** By release token: the one claim that has attached that lock now. */
  readonly #workers = new Map<string, Claim>();
  readonly #runs = new RunRecords();
  #available = true;
  #lastFence = FIRST_FENCE;

  // What a test does.

  giveToOutsider(name: string, outsider: Occupant): void {
    this.#outsiders.set(name, outsider);
    for (const claim of this.#holdersOf(name)) this.#takeAway(claim, [name], 'it was taken away');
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
    this.#waitAtLeast(claim, wait);
    if (run) this.#pollLater(claim);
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
    this.#endLock(claim);
    return failure;
  }

  /** As `release`, but leaves the claim that stands for the lock's kept time, or detaches. */
  finish(claim: Claim, outcome: string): Failure | undefined {
    if (claim.terms.detachesOnFailure && claim.validFor > 0) {
      this.detach(claim);
      return undefined;
    }
    if (claim.terms.keepFor === 0) return this.release(claim, outcome);
    const failure = this.#whyUnusable(claim);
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
      this.#endLock(claim);
    }
  }

  /** Leaves the lock to expire after its ttl or its kept time. */
  detach(claim: Claim): void {
    claim.owner = undefined;
    claim.isExtended = false;
    if (claim.isHeld) this.#expireIn(claim, claim.validFor);
    if (this.#dismissWorker(claim)) this.#serveWaiters();
  }

  /** Limits a lock that nobody can release. Returns its limit, which is Infinity for none. */
  abandon(claim: Claim): number {
    const { maxHold, choseMaxHold, ttl } = claim.terms;
    if (maxHold === undefined || !claim.isHeld) return Infinity;
    if (choseMaxHold) return maxHold;
    const limit = Math.max(MAX_HOLD_OF_FORGOTTEN_LOCK, ttl);
    this.#expireIn(claim, Math.max(claim.heldSince + limit - realNow(), 0));
    return limit;
  }

  /** Returns a LostError if nobody held the name. */
  breakLock(name: string): Failure | undefined {
    if (!this.#available) return OUTAGE;
    this.#expireOverdue([name]);
    if (!this.#whyHeld(name)) return { errorClass: 'LostError', message: `${name}: not held` };
    this.takeFromAll(name);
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

  #waitAtLeast(claim: Claim, duration: number): void {
    if (claim.deadline && claim.deadline.remaining >= duration) return;
    claim.deadline?.cancel();
    claim.deadline = new MovableDeadline(duration, () => this.#attempt(claim, { isLast: true }));
    claim.deadline.keepNodeAlive();
  }

  /** Lets a job wait until the lock of a dead holder would have expired. */
  #extendWaitOnce(claim: Claim): void {
    if (claim.hasExtendedWait || claim.terms.wait === 0) return;
    claim.hasExtendedWait = true;
    this.#waitAtLeast(claim, claim.ttl + TIME_TO_TAKE_OVER);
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
    const refusal = this.#refusalOf(claim);
    if (refusal) {
      if (isLast || refusal.isFinal) this.#refuse(claim, refusal.failure);
    } else if (claim.isAttached) {
      this.#admitWorker(claim);
    } else {
      this.#grant(claim);
    }
  }

  #refusalOf(claim: Claim): Refusal | undefined {
    if (claim.isAttached) return this.#refusalOfWorker(claim);
    const { run } = claim.terms;
    return run ? this.#refusalOfJob(claim, run) : this.#refusalOfLock(claim);
  }

  #refusalOfWorker(claim: Claim): Refusal | undefined {
    if (!this.#available) return { failure: OUTAGE };
    const worker = this.#workers.get(claim.releaseToken);
    if (worker) {
      const { holder } = worker.terms;
      const why = `another worker has attached it with the same token: held by ${holder}`;
      return {
        failure: { ...claim.failure('HeldError', why), holder, remaining: worker.validFor },
      };
    }
    if (claim.terms.names.every((name) => this.#partsOf(claim, name).length > 0)) return undefined;
    const failure = claim.failure('LostError', 'lost: the server does not have this lock');
    return { failure, isFinal: true };
  }

  #refusalOfJob(claim: Claim, run: Run): Refusal | undefined {
    const job = claim.name;
    const skipsOverlap = run.overlap === 'skip';
    if (!this.#available) return { failure: OUTAGE, isFinal: !run.waitsForServers };
    const unfinished = this.#runs.unfinishedStart(job, run);
    if (unfinished) return this.#refusalOfRecovery(claim, run, unfinished);
    if (this.#runs.isTaken(job, run)) {
      return refusalOfRepeat(claim, this.#runs.earlierOutcome(job, run));
    }
    const previous = this.#blockersOf(job).find((holder) => holder.terms.run);
    if (skipsOverlap && previous) {
      const overlap = claim.failure('HeldError', 'the previous run is still in progress');
      return { failure: { ...overlap, holder: previous.holder }, isFinal: true };
    }
    const held = this.#whyHeld(job);
    // An outsider counts as the previous run.
    if (held) return { failure: held, isFinal: skipsOverlap && this.#outsiders.has(job) };
    if (isDue(run)) return undefined;
    return { failure: claim.failure('UndecidedError', 'undecided: the job is not due yet') };
  }

  /** `earlier` is a start of the same run that is in progress, or was interrupted. */
  #refusalOfRecovery(claim: Claim, run: Run, earlier: Run): Refusal | undefined {
    const isInProgress = this.#blockersOf(claim.name).some(({ terms }) => terms.run === earlier);
    if (earlier.recovery >= run.recoveries && !isInProgress) {
      return refusalOfRepeat(claim, earlier.outcome ?? 'unknown');
    }
    const held = this.#whyHeld(claim.name);
    if (!held) return undefined;
    this.#extendWaitOnce(claim);
    const unfinished = claim.failure('HeldError', 'this run has not finished');
    return { failure: { ...held, ...unfinished, outcome: UNFINISHED } };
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
      if (waiter.isAttached) continue; // It waits for another worker, not for the name.
      if (waiter.isExclusive && waiter.terms.names.includes(name)) return true;
    }
    return false;
  }

  #grant(claim: Claim): void {
    const { permits, run, keepFor } = claim.terms;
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
    if (keepFor > 0) this.#keep(claim);
    claim.announce('acquired');
    claim.owner?.onAnswer();
  }

  /** Adds a claim without an owner, which holds the lock's names until its kept time. */
  #keep({ terms, releaseToken }: Claim): void {
    const keptTime = new Claim({ ...terms, ttl: terms.keepFor, maxHold: undefined });
    keptTime.releaseToken = releaseToken;
    this.#beginHold(keptTime);
  }

  /** Makes the claim another holder of the lock that has its release token. */
  #admitWorker(claim: Claim): void {
    const [original] = this.#partsOf(claim, claim.terms.names[0]);
    const { shared, permits } = original.terms;
    claim.terms = { ...claim.terms, shared, permits };
    claim.slot = original.slot;
    claim.holder = original.holder;
    this.#waiters.delete(claim);
    this.#workers.set(claim.releaseToken, claim);
    this.#beginHold(claim);
    claim.owner?.onAnswer();
  }

  /** Lets the next worker attach the lock. Returns false unless the claim was its worker. */
  #dismissWorker(claim: Claim): boolean {
    const isWorker = this.#workers.get(claim.releaseToken) === claim;
    return isWorker && this.#workers.delete(claim.releaseToken);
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

  /** Returns the other claims that hold `name` under the same release token. */
  #partsOf(claim: Claim, name: string): Claim[] {
    return this.#holdersOf(name).filter(
      (other) => other !== claim && other.releaseToken === claim.releaseToken,
    );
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
    claim.heldSince = realNow();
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
    if (claim.isHeld) return;
    claim.stopTimers();
    this.#dismissWorker(claim);
  }

  /** A holder loses its whole lock. Without a holder, the lock's other names stay. */
  #takeAway(claim: Claim, names: readonly string[], why: string): void {
    if (claim.owner) {
      this.#lose(claim, `lost: ${why}`);
    } else {
      this.#freeNames(claim, names);
    }
  }

  /** Ends the claim, and takes its names from all others that have its release token. */
  #endLock(claim: Claim): void {
    if (claim.isAttached && !claim.isHeld) return; // The next worker may have the lock by now.
    const { names } = claim.terms;
    const parts = new Set(names.flatMap((name) => this.#partsOf(claim, name)));
    for (const part of parts) this.#takeAway(part, names, 'it was released by its token');
    if (claim.isHeld) {
      this.#endHold(claim);
    } else if (parts.size > 0) {
      this.#serveWaiters();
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
    if (claim.terms.run) claim.terms.run.hasReachedMaxHold = claim.isExtended;
    const why = claim.isExtended
      ? 'it was held for its maxHold; raise that limit if the work takes longer'
      : 'it was not extended in time';
    this.#lose(claim, why);
  }
}
