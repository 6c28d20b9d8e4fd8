// What a writer knows about the timeline of its history, and the checks that keep other changes out of that history.

import type { MissingPartition } from '../../../proto/gen/snapshot.js';
import { MissingKeyError } from '../../disk/encryption/sealed-file.js';
import { CorruptionError } from '../../errors.js';
import { checkTrail, DivergenceError, Trail } from '../changes/trail.js';
import type { Catalog } from '../repository/catalog.js';
import { timelineOf } from '../repository/names.js';
import { readTrails } from '../repository/stored-trails.js';
import type { HistoryOptions } from './full-schedule.js';
import { KeyWatch } from './key-watch.js';

/** An operator has replaced the cluster's history, and no revision is issued again. */
export class RejoinedError extends DivergenceError {}

export class Timeline {
  readonly #options: HistoryOptions;
  /** The paths of damaged objects. */
  readonly #damaged = new Set<string>();
  /** Stops the writer, because its source no longer belongs to this history. */
  readonly leave: () => void;
  readonly keys: KeyWatch;
  /** Called when later restores should not depend on the log so far. */
  onDoubt = (): void => {};
  /** The end of the timeline that the log has copied. */
  trail = new Trail(0);
  /** The partitions that the current run leaves out. */
  missing: readonly MissingPartition[] = [];

  constructor(options: HistoryOptions, leave: () => void) {
    this.#options = options;
    this.leave = leave;
    this.keys = new KeyWatch(options, () => this.onDoubt());
  }

  /** Throws unless the source is still this cluster and incarnation. */
  async checkSource(signal: AbortSignal): Promise<void> {
    const { source, history } = this.#options;
    const { clusterId, incarnation } = await source.status(signal);
    if (timelineOf(history, clusterId, incarnation) === undefined) this.leave();
    signal.throwIfAborted();
  }

  /** Throws DivergenceError unless the source still has the timeline that the target holds. */
  async checkStored(catalog: Catalog, signal: AbortSignal): Promise<void> {
    const { source, repository } = this.#options;
    // Older objects may need a key that has been retired. The comparison does without them.
    const onError = (error: unknown): void => (error instanceof MissingKeyError ? undefined : this.noteDamage(error));
    const { log, full } = await readTrails(repository, catalog, onError, signal);
    this.trail = log;
    await this.checkNotReloaded(Math.max(log.revision, full?.revision ?? 0), signal);
    const hasLog = await checkTrail(source, log, signal);
    const hasFull = full !== undefined && (await checkTrail(source, full, signal)) && full.revision >= log.revision;
    if (!hasLog && !hasFull) this.onDoubt();
  }

  /** Throws RejoinedError if a rejoin has replaced the source's history since `revision`. 0 stands for an empty target. */
  async checkNotReloaded(revision: number, signal: AbortSignal): Promise<void> {
    const { reloadedRevision = 0 } = await this.#options.source.status(signal);
    if (0 < revision && revision < reloadedRevision) throw new RejoinedError('the cluster has rejoined its source');
  }

  /** Throws DivergenceError if the source has left what the log has copied. Resolves to whether it could be compared. */
  checkCopied(signal: AbortSignal): Promise<boolean> {
    return checkTrail(this.#options.source, this.trail, signal);
  }

  /** Records in the target that the run leaves out these partitions from the batch `seq` on. */
  async markMissing(
    missing: readonly MissingPartition[],
    runId: string,
    seq: number,
    signal: AbortSignal,
  ): Promise<void> {
    const { repository, history } = this.#options;
    for (const one of missing) await repository.markMissing(history, { ...one, runId, seq }, signal);
  }

  /** Reports a damaged object once. Throws any other error. */
  noteDamage(error: unknown): void {
    if (!(error instanceof CorruptionError)) throw error;
    if (this.#damaged.has(error.file)) return;
    this.#damaged.add(error.file);
    this.onDoubt();
    this.#options.onFailure('maintenance', error);
  }

  isDamaged(key: string): boolean {
    return this.#damaged.has(`${this.#options.repository.store.location}/${key}`);
  }
}
