// What fake servers know of jobs: which scheduled times have run, and how those runs ended.

const CLOCK_TOLERANCE = 1000;
const MOST_RECORDS_PER_JOB = 20;
const LONGEST_OUTCOME = 64;

/** One scheduled run of a job. */
export interface Run {
  at: number;
  /** Scheduled times that differ by less are the same run. */
  window: number;
  overlap: 'skip' | 'queue' | 'allow';
  /** If it is false, a test of an outage need not sit out the default wait. */
  waitsForServers: boolean;
  outcome?: string;
}

/** This reads the program's clock, so a test may move it. */
export function isDue(run: Run): boolean {
  return run.at <= Date.now() + CLOCK_TOLERANCE;
}

export function recordEnd(run: Run, outcome: string, { wasLost }: { wasLost: boolean }): void {
  run.outcome = wasLost && outcome === 'ok' ? 'lock lost' : outcome.slice(0, LONGEST_OUTCOME);
}

export class RunRecords {
  /** Each job has its latest run first. */
  readonly #runs = new Map<string, Run[]>();

  add(job: string, run: Run): void {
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

  /** Returns what has become of a run whose time is taken. */
  earlierOutcome(job: string, run: Run): string | undefined {
    const runs = this.#runsOf(job);
    const same = runs.find(({ at }) => Math.abs(at - run.at) < run.window);
    if (same) return same.outcome;
    const mayBeTrimmed =
      runs.length === MOST_RECORDS_PER_JOB && runs.every(({ at }) => run.at < at);
    return mayBeTrimmed ? 'unknown' : 'overtaken';
  }

  #runsOf(job: string): Run[] {
    return this.#runs.get(job) ?? [];
  }
}
