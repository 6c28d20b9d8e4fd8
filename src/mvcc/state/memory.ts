import { toName } from '../../bytes.js';
import type { KeyRange } from '../../runtime/ports.js';
import type { GroupState, StateBatch } from '../../storage/storage-types.js';
import type { BaseState } from '../eval/write-txn.js';
import { getDeferredDeletions } from '../format/deferred-deletions.js';
import { batches, type View } from '../format/feed.js';
import {
  attachmentRange,
  type Current,
  getCounters,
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
import type { Command } from '../state-machine-types.js';
import { IdempotencyTable } from '../tables/idempotency-table.js';
import { LeaseKeys } from '../tables/lease-keys.js';
import { LeaseTable } from '../tables/lease-table.js';
import { Registry } from '../tables/registry.js';
import type { KeyOwnershipOf } from '../tables/routing-record.js';
import { TxnTable } from '../tables/txn-table.js';
import { HistoryPins } from './history-pins.js';
import { PendingDeletions } from './pending-deletions.js';
import { Versions } from './versions.js';

export class Memory implements BaseState {
  readonly #state: GroupState;
  readonly versions: Versions;
  readonly registry: Registry;
  readonly leases = new LeaseTable();
  readonly txns = new TxnTable();
  readonly answers = new IdempotencyTable();
  readonly pins = new HistoryPins();
  counters = newCounters();
  appliedIndex = 0;
  appliedTerm = 0;
  /**
   * True while a command has started to take effect and the applied index has not advanced yet. Never spans event-loop
   * ticks.
   */
  midway = false;
  /** Mass deletions that are visible, but whose keys are still stored (deletion-sweep.ts). */
  deletions: PendingDeletions | undefined;
  /** Records for the next flush, except those that the tables buffer themselves. */
  batch: StateBatch;
  /** Bytes that `changeRegistry` has added to `batch`. */
  #registryBytes = 0;

  constructor(state: GroupState, keyOwnershipOf: KeyOwnershipOf | undefined) {
    this.#state = state;
    this.versions = new Versions(state, true);
    this.registry = new Registry(keyOwnershipOf);
    this.batch = state.batch();
  }

  /** The records that have been flushed. Unlike a frozen view, they follow later flushes and replacements. */
  get disk(): Pick<GroupState, 'getSync' | 'iterate'> {
    return this.#state;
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

  acceptsLease(id: bigint, name: string): boolean {
    // While a revocation has closed the lease to new keys here, keys that are already attached may still be written:
    // the revocation's permission check has covered them (U7).
    return this.leases.accepts(id) || (this.leases.isClosed(id) && this.leases.hasKey(id, name));
  }

  /** Switches atomically to the state on disk, from which the given tables were loaded. */
  switchToLoaded({ leases, txns, answers, deletions }: Tables): void {
    const state = this.#state;
    this.versions.clear();
    this.versions.readFrom(state);
    this.counters = getCounters(state);
    this.batch = state.batch();
    this.#registryBytes = 0;
    this.deletions = deletions;
    this.leases.become(leases);
    this.txns.become(txns);
    this.answers.become(answers);
    this.appliedIndex = state.appliedIndex;
    this.appliedTerm = state.appliedTerm;
    // Load the registry last: it notifies routing listeners, which read the rest of the state.
    this.registry.load(state);
  }

  /** Whether any applied entries or history deletions are not yet on disk. */
  get isUnwritten(): boolean {
    return this.appliedIndex > this.#state.appliedIndex || this.batch.length > 0;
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
   * Applies a change to members, placement, users or limits. Each change rewrites its whole table, so the bytes count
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
  async write(): Promise<void> {
    const { batch } = this;
    this.batch = this.#state.batch();
    this.#registryBytes = 0;
    this.versions.writeUnwritten(batch);
    this.leases.writeAttachments(batch);
    this.answers.write(batch);
    this.txns.write(batch);
    putCounters(batch, this.counters);
    this.registry.writeConf(batch);
    await this.#state.commit(batch, { index: this.appliedIndex, term: this.appliedTerm });
    this.versions.written();
  }
}

export interface Tables {
  readonly leases: LeaseTable;
  readonly txns: TxnTable;
  readonly answers: IdempotencyTable;
  readonly deletions: PendingDeletions | undefined;
}

/** Loads the tables into new objects, so that the live tables keep serving until loading is complete. */
export async function loadTables(view: Memory['disk']): Promise<Tables> {
  const [leases, txns, answers] = [new LeaseTable(), new TxnTable(), new IdempotencyTable()];
  await each(view, leaseRange, (key, value) => leases.loaded(key, value));
  await each(view, stubRange, (key, value) => leases.loadedStub(key, value));
  const deletions = new PendingDeletions();
  for (const deletion of getDeferredDeletions(view)) deletions.add(deletion, () => new LeaseKeys());
  await each(view, attachmentRange, (key) => {
    const deleted = deletions.leaseKeys.get(leaseOfKey(key));
    if (deleted === undefined) leases.loadedKey(leaseOfKey(key), keyOfAttachment(key));
    else deleted.add(toName(keyOfAttachment(key)));
  });
  await each(view, txnRange, (key, value) => txns.loaded(nameOfTxnKey(key), value));
  await each(view, idempotencyRecordRange, (key, value) => answers.loaded(nameOfIdempotencyRecordKey(key), value));
  return { leases, txns, answers, deletions: deletions.all.length > 0 ? deletions : undefined };
}

async function each(view: View, range: KeyRange, visit: (key: Uint8Array, value: Uint8Array) => void): Promise<void> {
  for await (const entries of batches(view.iterate(range))) for (const [key, value] of entries) visit(key, value);
}
