// A fake of the native layer and of the servers. The real client and lock classes run on it.
import { randomBytes } from 'node:crypto';
import { Channel } from './channel';
import { type Client, ClientImpl, type ClientOptions } from './client';
import { AlreadyRunError, CancelledError, HeldError, LostError, NoQuorumError } from './errors';
import { demand } from './input';
import { CLASSES, type Connect, Event, type Failure, Op } from './native';

type Tell = (type: Event, failure?: Failure, tag?: number) => void;
/** A waiting call, and then its lock. */
interface Claim {
  names: string[];
  ttl: number;
  tell?: Tell;
  timer?: ReturnType<typeof setTimeout>;
  capacity: number; // How many may hold the name together.
  lifetime: number; // For how long the client would keep it.
  job?: { at: number; apart: number; skips: boolean };
  fence?: number;
  slot?: number;
  ends?: number;
  token?: string;
  since: number; // The start of the wait, and then of the hold.
}
const SKIP = 0,
  ALLOW = 2,
  HOLDER = 'fake',
  LONGEST_TIMER = 2 ** 31 - 1;
const DEFAULT_TTL = 10_000,
  SHORTEST_TTL = 10;
const fail = (kind: typeof HeldError, names: string[], why: string, holder = '', left = -1) =>
  [CLASSES.indexOf(kind) + 1, `${names.join(', ')}: ${why}`, holder, left] as Failure;
const lost = ({ names }: Claim) => fail(LostError, names, 'lost: it expired, or was taken away');
const validMs = ({ ttl, ends = 0 }: Claim) => Math.max(0, Math.min(ttl, ends - Date.now()));

function announce(claim: Claim, event: Event) {
  const name = [...claim.names].sort().join(', ');
  claim.tell?.(event, [0, name, '', -1], (Date.now() - claim.since) * 1000);
  claim.since = Date.now();
}

/** Lock servers in this process, for unit tests on any system. */
export class FakeServers {
  #holders = new Set<Claim>();
  #waiters = new Set<Claim>();
  #busy = new Map<string, string>();
  #lastRuns = new Map<string, number>();
  #available = true;
  #fence = 0;

  constructor(readonly maxTtl = 30_000) {}

  /** Returns a client. All clients of these servers exclude each other. */
  open(options: ClientOptions = {}): Client {
    return new ClientImpl(new Channel(this.#connect, options));
  }

  /** Makes another process hold the lock, until `lose`. Present holders lose it. */
  hold(name: string, holder = 'another process') {
    this.#busy.set(name, holder);
    for (const claim of this.#holdersOf([name])) this.#lose(claim);
  }

  /** Takes the lock from all its holders. */
  lose(name: string) {
    this.hold(name);
    this.#busy.delete(name);
    this.#serve();
  }

  /** While the servers are unavailable, calls wait or fail with NoQuorumError. */
  setAvailable(available: boolean) {
    this.#available = available;
    this.#serve();
  }

  #connect: Connect = (wake) => {
    const events: unknown[] = [];
    const claims = new Set<Claim>(); // A claim serves as the number of its lock.
    return (op, target, argument, tag, token) => {
      const claim = target as Claim,
        tell: Tell = (type, failure, value = tag) => {
          events.push(type, value, failure);
          Promise.resolve().then(wake); // Fake timers may replace queueMicrotask.
        };
      switch (op) {
        case Op.Acquire: {
          const names = (target as Buffer[]).map(String),
            key = token?.subarray(0, -1).toString();
          const started = this.#acquire(names, argument as Float64Array, tell, key);
          claims.add(started);
          return started;
        }
        case Op.Extend:
          return tell(Event.Done, this.#extend(claim, argument as number));
        case Op.Release:
          tell(Event.Done, this.#problem(claim));
          return this.#end(claim);
        case Op.Detach:
          claims.delete(claim);
          claim.tell = undefined;
          this.#expireIn(claim, validMs(claim));
          return (claim.token ??= randomBytes(16).toString('hex'));
        case Op.ValidMs:
          return validMs(claim);
        case Op.Fence:
          return claim.fence;
        case Op.Slot:
          return claim.slot;
        case Op.Inspect:
          return tell(Event.Done, this.#refusal([String(argument)], 1));
        case Op.Cancel:
          return this.#end(claim);
        case Op.Close:
          return claims.forEach((each) => this.#end(each));
        case Op.Metrics:
          return '';
        case Op.Events:
          return events.splice(0);
      }
    };
  };

  #acquire(names: string[], fields: Float64Array, tell: Tell, token?: string) {
    const [
      givenTtl,
      wait,
      autoExtend = 1,
      maxHold = 3_600_000,
      ,
      shared,
      permits,
      at,
      per,
      overlap = SKIP,
    ] = Array.from(fields, (n) => (n < 0 ? undefined : n));
    const ttlWithinMaxHold = Math.max(maxHold || Infinity, SHORTEST_TTL);
    const ttl = givenTtl ?? Math.min(DEFAULT_TTL, this.maxTtl, ttlWithinMaxHold);
    demand(names.length > 0 && names.length <= 16 && !names.includes(''), 'give 1 to 16 names');
    this.#checkTtl(ttl);
    const capacity = shared || overlap === ALLOW ? Infinity : (permits ?? 1);
    const lifetime = autoExtend ? maxHold || Infinity : ttl;
    const claim: Claim = {
      names,
      ttl,
      tell,
      capacity,
      lifetime,
      slot: permits && 1,
      since: Date.now(),
    };
    if (token !== undefined) return this.#attach(claim, token);
    if (at ?? per) claim.job = { at: at ?? Date.now(), apart: (per ?? 0) / 2, skips: !overlap };
    demand(at || (per ?? Infinity) >= 2000, "the job's period must be at least 2 s");
    this.#waiters.add(claim);
    const limit = Math.min(wait ?? (claim.job ? 10_000 : 0), LONGEST_TIMER);
    if (limit) claim.timer = setTimeout(() => this.#attempt(claim, true), limit);
    this.#attempt(claim, !limit);
    return claim;
  }

  #attach(claim: Claim, token: string) {
    const old = [...this.#holders].find(
      (holder) =>
        holder.token === token && claim.names.every((name) => holder.names.includes(name)),
    );
    const problem = this.#extend(old ?? claim, claim.ttl);
    claim.tell?.(Event.Done, problem);
    const { tell, since } = claim;
    return old && !problem ? Object.assign(old, { tell, since, fence: 0 }) : claim;
  }

  #attempt(claim: Claim, last: boolean) {
    const { names, job } = claim,
      ran = this.#lastRuns.get(names[0]) ?? -Infinity;
    if (job && this.#available && job.at - ran < Math.max(job.apart, 1)) {
      return this.#end(claim, fail(AlreadyRunError, names, 'it has already run', HOLDER));
    }
    const refusal = this.#refusal(names, claim.capacity);
    if (refusal) return last || job?.skips ? this.#end(claim, refusal) : undefined;
    if (job) this.#lastRuns.set(names[0], job.at);
    const slots = this.#holdersOf(names).map(({ slot }) => slot);
    while (claim.slot && slots.includes(claim.slot)) ++claim.slot;
    claim.fence = ++this.#fence;
    this.#waiters.delete(claim);
    this.#holders.add(claim);
    this.#expireIn(claim, claim.lifetime);
    announce(claim, Event.LockAcquired);
    claim.tell?.(Event.Done);
  }

  #refusal(names: string[], capacity: number) {
    if (!this.#available) return fail(NoQuorumError, [HOLDER], 'the servers are unavailable');
    const holders = this.#holdersOf(names);
    const busy = names.map((n) => this.#busy.get(n)).find(Boolean);
    const full = holders.length >= capacity || holders.some((other) => other.capacity !== capacity);
    if (!busy && !full) return undefined;
    const [holder, left] = busy ? [busy, this.maxTtl] : [HOLDER, validMs(holders[0])];
    return fail(HeldError, names, `held by ${holder}`, holder, left);
  }

  #extend(claim: Claim, ttl: number) {
    this.#checkTtl(ttl);
    if (this.#problem(claim)) return this.#problem(claim);
    claim.ttl = Math.max(claim.ttl, ttl);
    this.#expireIn(claim, Math.max(ttl, claim.ends! - Date.now()));
  }

  #expireIn(claim: Claim, ms: number) {
    clearTimeout(claim.timer);
    claim.ends = Date.now() + ms;
    claim.timer = setTimeout(() => this.#lose(claim), Math.min(ms, LONGEST_TIMER));
    claim.timer.unref?.();
  }

  #lose(claim: Claim) {
    for (const type of [Event.Notice, Event.Lost]) claim.tell?.(type, lost(claim));
    this.#end(claim, lost(claim), Event.LockLost);
  }

  #end(
    claim: Claim,
    why = fail(CancelledError, claim.names, 'the wait was cancelled'),
    event = Event.LockReleased,
  ) {
    clearTimeout(claim.timer);
    claim.ends = 0;
    if (this.#waiters.delete(claim)) claim.tell?.(Event.Done, why);
    if (this.#holders.has(claim)) announce(claim, event);
    if (this.#holders.delete(claim)) this.#serve();
  }

  #serve() {
    for (const claim of this.#waiters) this.#attempt(claim, false);
  }
  #problem(claim: Claim) {
    return validMs(claim) ? this.#refusal([], 1) : lost(claim);
  }
  #checkTtl(ms: number) {
    demand(ms >= SHORTEST_TTL && ms <= this.maxTtl, 'ttl must be 10 ms to maxTtl');
  }

  #holdersOf(names: string[]) {
    return [...this.#holders].filter((claim) => claim.names.some((name) => names.includes(name)));
  }
}
