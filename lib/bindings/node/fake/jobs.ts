// What fake servers know of jobs: which scheduled times have run, and how those runs ended.
import { CLIENT_CLOSED } from '../channel';
import { STOPPED } from '../native';

const CLOCK_TOLERANCE = 1000;
const MOST_RECORDS_PER_JOB = 20;
const LONGEST_OUTCOME = 64;
const LOST = 'lost';

/** One scheduled run of a job. */
export interface Run {
  at: number;
  /** Scheduled times that differ by less are the same run. */
  window: number;
  overlap: 'skip' | 'queue' | 'allow';
  /** If it is false, a test of an outage need not sit out the default wait. */
  waitsForServers: boolean;
  /** How many times the run may be started again after an interruption. */
  recoveries: number;
  /** Is set when the run starts. */
  recovery: number;
  hasReachedMaxHold?: boolean;
  outcome?: string;
}

/** This reads the program's clock, so a test may move it. */
export function isDue(run: Run): boolean {
  return run.at <= Date.now() + CLOCK_TOLERANCE;
}

export function recordEnd(run: Run, outcome: string, { wasLost }: { wasLost: boolean }): void {
  run.outcome = outcome.slice(0, LONGEST_OUTCOME);
  if (run.recoveries === 0) {
    if (wasLost && outcome === 'ok') run.outcome = 'lock lost';
  } else if (wasLost) {
    run.outcome = run.hasReachedMaxHold ? 'max hold' : LOST;
  } else if (outcome === CLIENT_CLOSED) {
    run.outcome = STOPPED;
  }
}

/** Whether the run has `recoveries`, and is in progress or was interrupted. */
function isUnfinished({ recoveries, outcome }: Run): boolean {
  return recoveries > 0 && [undefined, STOPPED, LOST].includes(outcome);
}

function isSameRun(run: Run, other: Run): boolean {
  return Math.abs(other.at - run.at) < run.window;
}

export class RunRecords {
  /** Each job has its latest run first. */
  readonly #runs = new Map<string, Run[]>();

  add(job: string, run: Run): void {
    const interrupted = this.unfinishedStart(job, run);
    if (interrupted) {
      run.at = interrupted.at;
      run.recovery = interrupted.recovery + 1;
    }
    this.#runs.set(job, [run, ...this.#runsOf(job)].slice(0, MOST_RECORDS_PER_JOB));
  }

  /** Forgets a run that has not begun, so that another caller may run it. */
  withdraw(job: string, run: Run): void {
    const others = this.#runsOf(job).filter((other) => other !== run);
    this.#runs.set(job, others);
  }

  /** Whether the job has been started for the same time, or for a later one. */
  isTaken(job: string, run: Run): boolean {
    const [latest] = this.#runsOf(job);
    return latest !== undefined && run.at < latest.at + run.window;
  }

  /** Returns the earlier start that `run` may have to recover. A later run rules that out. */
  unfinishedStart(job: string, run: Run): Run | undefined {
    const [latest] = this.#runsOf(job);
    if (latest === undefined || run.recoveries === 0) return undefined;
    return isUnfinished(latest) && isSameRun(run, latest) ? latest : undefined;
  }

  /** Returns what has become of a run whose time is taken. */
  earlierOutcome(job: string, run: Run): string | undefined {
    const runs = this.#runsOf(job);
    const same = runs.find((other) => isSameRun(run, other));
    if (same) return same.outcome;
    const mayBeTrimmed =
      runs.length === MOST_RECORDS_PER_JOB && runs.every(({ at }) => run.at < at);
    return mayBeTrimmed ? 'unknown' : 'overtaken';
  }

  #runsOf(job: string): Run[] {
    return this.#runs.get(job) ?? [];
  }
}
