import { toName } from '../../bytes.js';
import type { KeyRange } from '../../runtime/ports.js';
import type { GroupState, StateBatch, StateGeneration } from '../../storage/storage-types.js';
import type { BaseState } from '../eval/write-txn.js';
import { getDeferredDeletions, putDeferredDeletions } from '../format/deferred-deletions.js';
import { batches, isEmpty, type View } from '../format/feed.js';
import {
  attachmentRange,
  type Current,
  getCounters,
  hasBucketCounts,
  idempotencyRecordRange,
  keyOfAttachment,
  leaseOfKey,
  leaseRange,
  nameOfIdempotencyRecordKey,
  nameOfTxnKey,
  newCounters,
  putCounters,
  stubRange,
  txnRange,
} from '../format/state-records.js';
import type { History } from '../history/history-types.js';
import { damaged } from '../history/segments/segment.js';
import { openHistory, SegmentHistory } from '../history/segments/segment-history.js';
import { SEGMENTS_KEY } from '../history/segments/segment-list.js';
import type { Command } from '../state-machine-types.js';
import { IdempotencyTable } from '../tables/idempotency-table.js';
import { LeaseKeys } from '../tables/lease-keys.js';
import { LeaseTable } from '../tables/lease-table.js';
import { Registry } from '../tables/registry.js';
import type { KeyOwnershipOf } from '../tables/routing-record.js';
import { TxnTable } from '../tables/txn-table.js';
import { HistoryPins } from './history-pins.js';
import { KeyBuckets, readBuckets } from './key-buckets.js';
import { PendingDeletion, PendingDeletions } from './pending-deletions.js';
import { Versions } from './versions.js';

export class Memory implements BaseState {
  readonly #state: GroupState;
  readonly versions: Versions;
  readonly registry: Registry;
  readonly leases = new LeaseTable();
  readonly txns = new TxnTable();
  readonly idempotency = new IdempotencyTable();
  readonly pins = new HistoryPins();
  counters = newCounters();
  /** Counts the reads at a revision that the key log does not reach. */
  historyScans = 0;
  appliedIndex = 0;
  appliedTerm = 0;
  /**
   * True while a command has started to take effect and the applied index has not advanced yet. Never spans event-loop
   * ticks.
   */
  midway = false;
  /** The records that have been flushed. Unlike a frozen view, they follow later flushes. */
  disk: StateGeneration;
  #areDeletionsChanged = false;
  #areBucketsSplit = false;
  /** Records for the next flush, except those that the tables buffer themselves. */
  batch: StateBatch;
  /** Bytes that `changeRegistry` has added to `batch`. */
  #registryBytes = 0;

  constructor(state: GroupState, keyOwnershipOf: KeyOwnershipOf | undefined, pause: () => Promise<void>) {
    this.#state = state;
    this.disk = state.hold();
    this.versions = new Versions(this.disk, new SegmentHistory(this.disk), pause);
    this.registry = new Registry(keyOwnershipOf);
    this.batch = state.batch();
  }

  get history(): History {
    return this.versions.history;
  }

  get deletions(): PendingDeletions {
    return this.versions.deletions;
  }

  /** Includes the pending deletions and their positions in the next flush. */
  deletionsChanged(): void {
    this.#areDeletionsChanged = true;
  }

  /** Makes the next flush happen even if no command precedes it. */
  bucketsSplit(): void {
    this.#areBucketsSplit = true;
  }

  /** Called when the oldest mass deletion has been swept. */
  endDeletion(): void {
    this.versions.endDeletion();
    this.deletionsChanged();
  }

  /** Whether a key is attached to the lease, and not deleted by an unfinished deletion. */
  hasLeaseKey(id: bigint, name: string): boolean {
    return this.leases.hasKey(id, name) && !(this.deletions.covers(name) && this.withoutValue(name) === null);
  }

  get revision(): number {
    return this.counters.revision;
  }

  get compactRevision(): number {
    return this.counters.compactRevision;
  }

  /** Reads a key for a command, which is likely to replace it, or certain to if `isReplaced`. */
  current(name: string, isReplaced = false): Current | null {
    return isReplaced ? this.versions.replaced(name) : this.versions.current(name, true);
  }

  withoutValue(name: string): Current | null {
    const current = this.versions.overwritten(name);
    return current && this.history.stored(current);
  }

  knownCount(key: Uint8Array, end: Uint8Array): number | undefined {
    return this.versions.countFromIndex(key, end);
  }

  acceptsLease(id: bigint, name: string): boolean {
    // While a revocation has closed the lease to new keys here, keys that are already attached may still be written:
    // the revocation's permission check has covered them (U7).
    return this.leases.accepts(id) || (this.leases.isClosed(id) && this.hasLeaseKey(id, name));
  }

  /** Switches atomically to the state on disk, from which the given tables were loaded. */
  switchToLoaded({ disk, history, leases, txns, idempotency, deletions, buckets }: Tables): void {
    const state = this.#state;
    this.release();
    this.disk = disk;
    this.counters = getCounters(state);
    this.versions.reset(disk, history, deletions, buckets, this.counters);
    this.batch = state.batch();
    this.#registryBytes = 0;
    this.leases.become(leases);
    this.txns.become(txns);
    this.idempotency.become(idempotency);
    this.appliedIndex = state.appliedIndex;
    this.appliedTerm = state.appliedTerm;
    // Load the registry last: it notifies routing listeners, which read the rest of the state.
    this.registry.load(state);
  }

  /** Lets the state's generation be removed, if it has been replaced, once the last reader is done. */
  release(): void {
    void this.history.close().then(this.disk.release);
  }

  /** Whether any applied entries or history deletions are not yet on disk. */
  get isUnwritten(): boolean {
    return (
      this.unwrittenEntries > 0 ||
      this.batch.length > 0 ||
      this.history.isUnwritten ||
      this.#areDeletionsChanged ||
      this.#areBucketsSplit
    );
  }

  /** Approximate number of records in the next flush. */
  get unwrittenRecords(): number {
    return this.versions.unwrittenRecords + this.batch.length;
  }

  /** Approximate bytes of keys and values in the next flush. */
  get unwrittenBytes(): number {
    return this.versions.unwrittenBytes + this.#registryBytes;
  }

  /**
   * Applies a change to members, placement, users or limits. Most changes rewrite their whole table, so the bytes count
   * towards the next flush.
   */
  changeRegistry(command: Command): void {
    const { batch } = this;
    const put = (key: Uint8Array, value: Uint8Array): void => {
      this.#registryBytes += value.length;
      batch.put(key, value);
    };
    this.registry.run({ put, del: (key) => batch.del(key), length: batch.length }, command);
  }

  /** Number of log entries that would be replayed after a crash. */
  get unwrittenEntries(): number {
    return this.appliedIndex - this.#state.appliedIndex;
  }

  /** Flushes all changes so far, with the applied index. Commands applied during the flush go into the next one. */
  async write(pause: () => Promise<void>): Promise<void> {
    const { batch } = this;
    const applied = { index: this.appliedIndex, term: this.appliedTerm };
    this.batch = this.#state.batch();
    this.#registryBytes = 0;
    this.leases.writeAttachments(batch);
    this.idempotency.write(batch);
    this.txns.write(batch);
    this.registry.users.write(batch);
    putCounters(batch, this.counters, true);
    this.versions.storedKeys.buckets.write(batch);
    this.#areBucketsSplit = false;
    this.registry.writeConf(batch);
    if (this.#areDeletionsChanged) {
      const records = this.deletions.all.map(({ record, next }) => ({ ...record, start: next.start, sub: next.sub }));
      putDeferredDeletions(batch, records);
      this.#areDeletionsChanged = false;
    }
    await this.versions.write(batch, true, pause);
    await this.#state.commit(batch, applied);
    this.versions.written();
  }
}

export interface Tables {
  readonly disk: StateGeneration;
  readonly history: History;
  readonly leases: LeaseTable;
  readonly txns: TxnTable;
  readonly idempotency: IdempotencyTable;
  readonly deletions: PendingDeletions;
  readonly buckets: KeyBuckets;
}

const NO_RECORDS: View = { iterate: () => ({ nextMany: async () => [], close: async () => {} }) };

/** Loads the tables into new objects, so that the live tables keep serving until loading is complete. */
export async function loadTables(state: GroupState): Promise<Tables> {
  const disk = state.hold();
  // Such a state would be served as an empty one.
  if (disk.getSync(SEGMENTS_KEY) === undefined && getCounters(disk).keyCount > 0)
    throw disk.failed(damaged('the state has keys, but no list of segments'));
  const history = await openHistory(disk);
  const view = (await isEmpty(disk)) ? NO_RECORDS : disk;
  const [leases, txns, idempotency] = [new LeaseTable(), new TxnTable(), new IdempotencyTable()];
  await each(view, leaseRange, (key, value) => leases.loaded(key, value));
  await each(view, stubRange, (key, value) => leases.loadedStub(key, value));
  const pending = getDeferredDeletions(disk).map((record) => new PendingDeletion(record, () => new LeaseKeys()));
  for await (const keys of history.unlinked(pending.map(({ record }) => record)))
    for (const [at, name, previous] of keys) pending[at]?.addUnlinked(name, previous);
  const deletedKeys = new Map(pending.flatMap(({ leaseKeys }) => [...leaseKeys]));
  await each(view, attachmentRange, (key) => {
    const deleted = deletedKeys.get(leaseOfKey(key));
    if (deleted === undefined) leases.loadedKey(leaseOfKey(key), keyOfAttachment(key));
    else deleted.add(toName(keyOfAttachment(key)));
  });
  await each(view, txnRange, (key, value) => txns.loaded(nameOfTxnKey(key), value));
  await each(view, idempotencyRecordRange, (key, value) => idempotency.loaded(nameOfIdempotencyRecordKey(key), value));
  const deletions = new PendingDeletions(pending);
  const buckets = new KeyBuckets(getCounters(disk).keyCount, await readBuckets(view), hasBucketCounts(disk));
  return { disk, history, leases, txns, idempotency, deletions, buckets };
}

async function each(view: View, range: KeyRange, visit: (key: Uint8Array, value: Uint8Array) => void): Promise<void> {
  for await (const entries of batches(view.iterate(range))) for (const [key, value] of entries) visit(key, value);
}
