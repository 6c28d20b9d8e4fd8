import type { KeyRange } from '../../runtime/ports.js';
import type { GroupState, StateBatch } from '../../storage/types.js';
import type { BaseState } from '../eval/write-txn.js';
import { batches, type View } from '../format/feed.js';
import {
  answersRange,
  attachmentRange,
  type Current,
  getCounters,
  keyOfAttachment,
  leaseOfKey,
  leaseRange,
  nameOfAnswersKey,
  nameOfTxnKey,
  newCounters,
  putCounters,
  stubRange,
  txnRange,
} from '../format/state-records.js';
import { AnswerTable } from '../tables/idempotency-table.js';
import { LeaseTable } from '../tables/lease-table.js';
import { Registry } from '../tables/registry.js';
import type { BelongingBy } from '../tables/routing-record.js';
import { TxnTable } from '../tables/txn-table.js';
import { Versions } from './versions.js';

export class Memory implements BaseState {
  readonly #state: GroupState;
  readonly versions: Versions;
  readonly registry: Registry;
  readonly leases = new LeaseTable();
  readonly txns = new TxnTable();
  readonly answers = new AnswerTable();
  counters = newCounters();
  appliedIndex = 0;
  appliedTerm = 0;
  /** Some of a command has taken effect, and its position has not. Only within a turn. */
  midway = false;
  /** Records that are written next, but for those that their tables keep until then. */
  batch: StateBatch;

  constructor(state: GroupState, belongingBy: BelongingBy | undefined) {
    this.#state = state;
    this.versions = new Versions(state, true);
    this.registry = new Registry(belongingBy);
    this.batch = state.batch();
  }

  get revision(): number {
    return this.counters.revision;
  }

  get compactRevision(): number {
    return this.counters.compactRevision;
  }

  /** For a command. */
  current(name: string): Current | null {
    return this.versions.current(name, true);
  }

  acceptsLease(id: bigint, name: string): boolean {
    // U7: the keys of a closed stub have been checked, so they may be written again.
    return this.leases.accepts(id) || (this.leases.isClosed(id) && this.leases.hasKey(id, name));
  }

  /** To what the disk holds, all at once. `tables` were read from it. */
  goOver({ leases, txns, answers }: Tables): void {
    const state = this.#state;
    this.versions.clear();
    this.versions.readFrom(state);
    this.counters = getCounters(state);
    this.batch = state.batch();
    this.leases.become(leases);
    this.txns.become(txns);
    this.answers.become(answers);
    this.appliedIndex = state.appliedIndex;
    this.appliedTerm = state.appliedTerm;
    // Last: it tells others of new routing rules, who look at the rest.
    this.registry.load(state);
  }

  /** Whether anything visible is not on disk, or anything removed still is. */
  get isUnwritten(): boolean {
    return this.appliedIndex > this.#state.appliedIndex || this.batch.length > 0;
  }

  /** About as many records as the next write has. */
  get unwrittenRecords(): number {
    return this.versions.unwrittenRecords + this.batch.length;
  }

  /** Of keys and values that the next write has, about. */
  get unwrittenBytes(): number {
    return this.versions.unwrittenBytes;
  }

  /** Log entries that would be applied again after a crash. */
  get unwrittenEntries(): number {
    return this.appliedIndex - this.#state.appliedIndex;
  }

  /** Everything that has changed by now, with its position. Commands may take effect meanwhile: that is for the next one. */
  async write(): Promise<void> {
    const { batch } = this;
    this.batch = this.#state.batch();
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
  readonly answers: AnswerTable;
}

/** Aside: those in service go on until all of it is here. */
export async function loadTables(view: View): Promise<Tables> {
  const [leases, txns, answers] = [new LeaseTable(), new TxnTable(), new AnswerTable()];
  await each(view, leaseRange, (key, value) => leases.loaded(key, value));
  await each(view, stubRange, (key, value) => leases.loadedStub(key, value));
  await each(view, attachmentRange, (key) => leases.loadedKey(leaseOfKey(key), keyOfAttachment(key)));
  await each(view, txnRange, (key, value) => txns.loaded(nameOfTxnKey(key), value));
  await each(view, answersRange, (key, value) => answers.loaded(nameOfAnswersKey(key), value));
  return { leases, txns, answers };
}

async function each(view: View, range: KeyRange, visit: (key: Uint8Array, value: Uint8Array) => void): Promise<void> {
  for await (const entries of batches(view.iterate(range))) for (const [key, value] of entries) visit(key, value);
}
