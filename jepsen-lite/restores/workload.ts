// Keeps applications running while their cluster is restored to random earlier points.

import { fullId } from '../../src/backup/repository/names.js';
import { type Client, type KeyValue, op, textOf } from '../../src/client/index.js';
import { checkAcrossRestores } from '../checkers/across-restores.js';
import type { Verdict } from '../checkers/types.js';
import { Application, CELLS, DATA, JOBS } from './application.js';
import { Observations } from './observations.js';
import type { RestorePoint, Stage } from './stage.js';

const APPLICATIONS = ['a', 'b', 'c'];
const RESOURCES = [...CELLS.map((cell) => `cell ${cell}`), 'lock', 'job'];
/** Covers the TTL of restored leases that no session remembers, and the backup's longest retry pause. */
const RECOVERY_MS_MAX = 90_000;
const POLL_MS = 400;
const PRODUCE_EVERY_MS = 1_000;
/** A key is deleted after this many later ones have been written. */
const KEYS_KEPT = 6;

const NEVER = new AbortController().signal;

const contentOf = (kvs: readonly KeyValue[]): string =>
  kvs
    .map(({ key, modRevision }) => `${textOf(key)}@${modRevision}`)
    .sort()
    .join();

export class AcrossRestores {
  readonly #stage: Stage;
  readonly #seen: Observations;
  readonly #recoveryMsMax: number;
  readonly #producer: Client;
  readonly #stop = new AbortController();
  readonly #applications: readonly Application[];

  constructor(stage: Stage, recoveryMsMax = RECOVERY_MS_MAX) {
    this.#recoveryMsMax = recoveryMsMax;
    this.#stage = stage;
    this.#seen = new Observations(stage.recorder);
    this.#producer = stage.client('producer');
    this.#applications = APPLICATIONS.map((name) => new Application(name, stage, this.#seen, this.#stop.signal));
  }

  /** The caller closes the clients afterwards. */
  async run(restores: number): Promise<Verdict> {
    try {
      await this.#producer.ownership.group('cells').add(CELLS);
      for (const application of this.#applications) await application.start();
      void this.#produce();
      let continuesAt = 0;
      for (let done = 0; ; done++) {
        // Only the end of the run waits for the backup, so a restore may follow one that the backup has not seen.
        const backedUp = done === restores ? continuesAt : 0;
        if (!(await this.#recovers(continuesAt, backedUp)) || done === restores) break;
        const fault = await this.#stage.disturb();
        if (fault !== undefined) this.#seen.fault(fault);
        const points = await this.#points();
        const point = points[this.#stage.random.below(points.length)] as RestorePoint;
        continuesAt = await this.#stage.restore(point, APPLICATIONS);
        this.#seen.restored(point.revision, continuesAt);
        for (const application of this.#applications) application.writeLate();
      }
    } finally {
      this.#stop.abort();
    }
    return checkAcrossRestores(this.#stage.recorder.events);
  }

  /** Each key is written once, so no later write repairs a view that has missed a restore. */
  async #produce(): Promise<void> {
    const { kv, queue } = this.#producer;
    for (let n = 0; !this.#stop.signal.aborted; n++) {
      const txn = kv.txn().do(op.put(DATA + n, ''), op.delete(DATA + (n - KEYS_KEPT)));
      await Promise.allSettled([txn.commit(), queue.open(JOBS).enqueue(n)]);
      await this.#stage.sleep(PRODUCE_EVERY_MS);
    }
  }

  async #points(): Promise<RestorePoint[]> {
    const catalogs = await this.#stage.repository.catalogs(NEVER);
    return catalogs.flatMap(({ history, ranges }) =>
      ranges.flatMap(({ full, end }) =>
        this.#seen.revisions
          .filter((revision) => full.revision <= revision && revision <= end.revision)
          .map((revision) => ({ history, snapshot: fullId(full), revision })),
      ),
    );
  }

  /** Waits until everything works above `continuesAt`, and the backup has passed `backedUp`. Records what does not. */
  async #recovers(continuesAt: number, backedUp: number): Promise<boolean> {
    const deadlineMs = this.#stage.nowMs() + this.#recoveryMsMax;
    let problem = await this.#problem(continuesAt, backedUp);
    while (problem !== undefined && this.#stage.nowMs() < deadlineMs) {
      await this.#stage.sleep(POLL_MS);
      problem = await this.#problem(continuesAt, backedUp);
    }
    if (problem !== undefined)
      this.#seen.stalled(`${problem}, ${this.#recoveryMsMax} ms after revision ${continuesAt}`);
    return problem === undefined;
  }

  async #problem(continuesAt: number, backedUp: number): Promise<string | undefined> {
    const idle = RESOURCES.find((resource) => !this.#seen.hasWorked(resource, continuesAt));
    if (idle !== undefined) return `no write of a new holder of the ${idle} is accepted`;
    if (!(await this.#points()).some(({ revision }) => revision > backedUp)) return 'the backup does not follow';
    const stored = await this.#producer.kv.prefix(DATA).catch(() => undefined);
    if (stored === undefined) return 'the keys cannot be read';
    for (const { name, views } of this.#applications) {
      for (const [view, kvs] of Object.entries(views))
        if (contentOf(kvs) !== contentOf(stored.kvs)) return `the ${view} of ${name} differs from the store`;
    }
    return undefined;
  }
}
