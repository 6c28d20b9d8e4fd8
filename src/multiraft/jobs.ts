// The runner of a node's background jobs (docs/design/structure.md).

import { InvariantViolation, messageOf } from '../errors.js';
import { type Feature, isEnabled } from '../features.js';
import type { Runtime } from '../runtime/ports.js';
import { AGAIN } from '../runtime/retry.js';
import { sleep } from '../runtime/sleep.js';
import type { GroupHandle } from './group-handle.js';
import { type LeaderTerm, WhileLeading } from './leadership/leader-term.js';

/** Work that the leader of a group does. */
export interface Job<Work> {
  /** Identifies the job in the log and in the metrics. */
  readonly name: string;
  /** The job runs separately for each of these groups that this member leads. Default: the system group. */
  readonly groups?: readonly GroupHandle[];
  /** The time between two checks of a periodic job, and the pause before a retry. */
  readonly intervalMs: number;
  /** The job waits until the cluster version enables this feature. */
  readonly feature?: Feature;
  /** Default false, because a standby gets its keys, revisions and leases from its source. */
  readonly runsOnStandby?: boolean;
  /** Returns the work that is due, if any. It must read only local state, so that an idle group stays quiescent. */
  due(group: GroupHandle): Work | undefined | false;
  /** Rejects if the job has failed, and resolves to AGAIN if it must wait for something. Both lead to a retry. */
  run(term: LeaderTerm, work: Work, group: GroupHandle): unknown;
}

export interface JobStatus {
  /** On the wall clock; 0 if no run has succeeded on this member. */
  lastSuccessMs: number;
  failures: number;
  /** The error message of the last run; empty if that did not fail. */
  problem: string;
}

export class Jobs {
  /** By job name. */
  readonly statuses = new Map<string, JobStatus>();
  readonly #system: GroupHandle;
  readonly #runtime: Pick<Runtime, 'clock' | 'timers' | 'logger'>;
  readonly #fail: (error: unknown) => void;
  readonly #closers: (() => void)[] = [];
  #isClosed = false;

  /** `fail` stops the node. It is called if a job violates an invariant. */
  constructor(system: GroupHandle, runtime: Pick<Runtime, 'clock' | 'timers' | 'logger'>, fail: (e: unknown) => void) {
    this.#system = system;
    this.#runtime = runtime;
    this.#fail = fail;
  }

  /**
   * Checks the job once per interval, and runs it unless its last run is unfinished. `due` is called on followers too,
   * so that it can take the samples that a new leader needs.
   */
  periodic<Work>(job: Job<Work>): void {
    const checks = (job.groups ?? [this.#system]).map((group) => {
      const leading = this.#whileLeading(group, (term) => term);
      const start = this.#starter(job.name, group);
      return (): void => {
        const [work, term] = [job.due(group), leading.now];
        if (isWork(work) && term !== undefined && this.#mayRun(job)) start(() => job.run(term, work, group), term);
      };
    });
    this.#every(job.intervalMs, () => {
      for (const check of checks) check();
    });
  }

  /** Like `periodic`, for work that every member does, also on a standby. The returned function runs it early. */
  onEveryMember(name: string, intervalMs: number, run: () => unknown): () => void {
    const start = this.#starter(name);
    const check = (): void => void (this.#isClosed || start(run));
    this.#every(intervalMs, check);
    return check;
  }

  /**
   * Runs the job until no work is due: when a term begins, and when the returned function is called. It sets no timer
   * while nothing is due. Runs do not overlap within a term, but a new term does not wait for a run of the last one.
   */
  onDemand<Work>(job: Job<Work>): () => void {
    const status = this.#statusOf(job.name);
    const begin = (group: GroupHandle, term: LeaderTerm): (() => void) => {
      let isRunning = false;
      const drain = async (): Promise<void> => {
        isRunning = true;
        while (!term.isOver && !this.#isClosed) {
          const work = job.due(group);
          if (!isWork(work)) break;
          const isDone =
            this.#mayRun(job) && (await this.#run(job.name, () => job.run(term, work, group), term, group));
          if (!isDone && !term.isOver) await sleep(this.#runtime.timers, job.intervalMs);
        }
        isRunning = false;
      };
      status.problem = '';
      void drain();
      return () => void (isRunning || drain());
    };
    const all = (job.groups ?? [this.#system]).map((group) => this.#whileLeading(group, (term) => begin(group, term)));
    return () => {
      for (const leading of all) leading.now?.();
    };
  }

  /** Ends the jobs' terms and starts no further run. It does not wait for the runs in flight. */
  close(): void {
    this.#isClosed = true;
    for (const close of this.#closers) close();
  }

  #mayRun({ feature, runsOnStandby = false }: Pick<Job<never>, 'feature' | 'runsOnStandby'>): boolean {
    const { store } = this.#system;
    return (feature === undefined || isEnabled(store, feature)) && (runsOnStandby || !store.standby.isReadOnly);
  }

  #every(intervalMs: number, check: () => void): void {
    if (this.#isClosed) return;
    const timer = this.#runtime.timers.every(intervalMs, check);
    this.#closers.push(() => timer.cancel());
  }

  #whileLeading<T>(group: GroupHandle, begin: (term: LeaderTerm) => T): WhileLeading<T> {
    const leading = new WhileLeading(group, begin);
    this.#closers.push(() => leading.close());
    return leading;
  }

  #statusOf(name: string): JobStatus {
    return this.statuses.getOrInsertComputed(name, () => ({ lastSuccessMs: 0, failures: 0, problem: '' }));
  }

  /** Returns a function that starts a run, unless the last one that it started is unfinished. */
  #starter(name: string, group?: GroupHandle): (run: () => unknown, term?: LeaderTerm) => void {
    let isRunning = false;
    this.#statusOf(name);
    return (run, term) => {
      if (isRunning) return;
      isRunning = true;
      void this.#run(name, run, term, group).then(() => {
        isRunning = false;
      });
    };
  }

  /** Resolves to whether the run has succeeded. Never rejects. */
  async #run(name: string, run: () => unknown, term?: LeaderTerm, group?: GroupHandle): Promise<boolean> {
    const status = this.#statusOf(name);
    try {
      const isDone = (await run()) !== AGAIN;
      if (isDone) status.lastSuccessMs = this.#runtime.clock.wallMs();
      status.problem = '';
      return isDone;
    } catch (error) {
      if (error instanceof InvariantViolation) this.#fail(error);
      // The end of a term is no failure of the job: the next leader continues it.
      if (this.#isClosed || term?.isOver) return false;
      const problem = messageOf(error);
      if (problem !== status.problem)
        this.#runtime.logger.warn({ error: problem, ...(group && { group: group.id }) }, `${name} failed; retrying`);
      status.problem = problem;
      status.failures++;
      return false;
    }
  }
}

const isWork = <Work>(work: Work | undefined | false): work is Work => work !== undefined && work !== false;
