// Writes changes as the records that applying their commands would have produced, for a restore or a conversion.

import { limits } from '../../limits.js';
import type { StateBatch, StateGeneration } from '../../storage/storage-types.js';
import type { KeyChange } from '../eval/write-txn.js';
import { type Current, newCounters } from '../format/state-records.js';
import { type Attachments, Versions } from '../state/versions.js';
import type { Maintenance } from './history-types.js';
import { SegmentHistory } from './segments/segment-history.js';

export class StateBuilder {
  readonly counters = newCounters();
  readonly history: SegmentHistory;
  batch: StateBatch;
  readonly #disk: StateGeneration;
  readonly #versions: Versions;
  readonly #attachments: Attachments;

  /** The state must have no segments. They become its layout with the first write after `history.list.use`. */
  constructor(disk: StateGeneration, attachments: Attachments = { attach() {}, detach() {} }) {
    this.history = new SegmentHistory(disk);
    this.batch = disk.batch();
    this.#disk = disk;
    this.#versions = new Versions(disk, this.history);
    this.#attachments = attachments;
  }

  /** The newest version of a key so far, possibly without its value. */
  newest(name: string): Current | null {
    return this.#versions.stored(name);
  }

  /** Changes must be added in order. */
  add(change: KeyChange): void {
    this.#versions.record(change, this.batch, this.counters, this.#attachments);
  }

  /** Returns a promise if enough has accumulated. Await it before adding more. */
  writeIfFull(): Promise<void> | undefined {
    const { unwrittenRecords, unwrittenBytes } = this.#versions;
    const isFull =
      unwrittenRecords + this.batch.length >= limits.builtStateWriteRecords ||
      unwrittenBytes >= limits.builtStateWriteBytes;
    return isFull ? this.write() : undefined;
  }

  /** Removes what no read at or above revision `to` can see, and frees its space. All changes up to `to` must be added. */
  async removeHistory(to: number): Promise<void> {
    const batch = (): StateBatch => this.batch;
    const work: Maintenance = {
      counters: this.counters,
      get batch() {
        return batch();
      },
      unfinishedRevision: Number.POSITIVE_INFINITY,
      isCancelled: () => false,
      flushed: () => this.write(),
      pause: async () => {},
    };
    await this.write();
    await this.history.remove(to, work);
    await this.history.reclaim(work, false, () => false);
    await this.history.list.purged;
  }

  async write(store = (batch: StateBatch) => this.#disk.write(batch)): Promise<void> {
    const { batch } = this;
    this.batch = this.#disk.batch();
    await this.#versions.write(batch, false);
    await store(batch);
    this.#versions.written();
  }
}
