// A group's state for cross-partition transactions (section E of docs/design/rules.md). A partition stores the
// transaction that it is prepared for with its staged changes, and the newest one that it ever prepared. The system
// group stores the decisions that some participant may not have received yet.

import { TxnDecision, TxnName, TxnPrepared, TxnStaged } from '../../../proto/gen/txn.js';
import { invariant } from '../../errors.js';
import type { StateBatch } from '../../storage/storage-types.js';
import { txnKey } from '../format/state-records.js';
import { type Command, CommandKind } from '../state-machine-types.js';

/** The name of a decision without participants, which only stores idempotency records. No coordinator has the term 0. */
export const NO_TRANSACTION: TxnName = { term: 0, number: 1 };

/** A transaction's name as a string, for map and record keys. */
export const txnId = ({ term, number }: TxnName): string => `${term}.${number}`;

/** Returns the transaction name that every well-formed message contains. */
export function nameIn(message: { readonly name: TxnName | undefined }): TxnName {
  invariant(message.name !== undefined, 'a transaction message has no transaction name');
  return message.name;
}

export const sameName = (a: TxnName, b: TxnName): boolean => txnId(a) === txnId(b);
export const isNewer = (a: TxnName, b: TxnName): boolean =>
  a.term > b.term || (a.term === b.term && a.number > b.number);

const PREPARED = txnKey('p');
const NEWEST = txnKey('l');
const STAGED = txnKey('s');
const decisionKey = (id: string): Buffer => txnKey(`d${id}`);

export interface Prepared {
  readonly name: TxnName;
  /** Log index of the prepare entry. */
  readonly index: number;
}

/** The part of the table that code outside the state machine may use. */
export type TxnTableView = Readonly<
  Pick<TxnTable, 'prepared' | 'staged' | 'isPrepared' | 'hasSeen' | 'decision' | 'decisions'>
>;

export class TxnTable {
  /**
   * The transaction that this partition is locked for, between the two phases of its commit. Invariant (E4): while this
   * is set, the transaction's outcome is the only later log entry of the group that carries a revision.
   */
  prepared: Prepared | undefined;
  /** Invariant (E10): these changes belong to `prepared`, and stay until its outcome is applied. */
  staged: TxnStaged | undefined;
  #isStagedChanged = false;
  /**
   * The newest transaction ever prepared here. Transactions are prepared one at a time, in the order of their names.
   */
  #newest: TxnName | undefined;
  /** Commit decisions by transaction ID. Each is kept while some participant may not have applied its part (E9). */
  #decisions = new Map<string, TxnDecision>();
  /** IDs of the decisions that were added or removed since the last flush. */
  readonly #changed = new Set<string>();

  /** Whether this transaction, or a newer one, has already been prepared here. */
  hasSeen(name: TxnName): boolean {
    return this.#newest !== undefined && !isNewer(name, this.#newest);
  }

  decision(name: TxnName): TxnDecision | undefined {
    return this.#decisions.get(txnId(name));
  }

  decisions(): Iterable<TxnDecision> {
    return this.#decisions.values();
  }

  isPrepared(name: TxnName): boolean {
    return this.prepared !== undefined && sameName(this.prepared.name, name);
  }

  /**
   * Whether a write must be rejected because the partition is locked for a prepared transaction, which was evaluated
   * without that write. Only a transaction commit may pass (E4).
   */
  holds({ kind }: Pick<Command, 'kind'>): boolean {
    return this.prepared !== undefined && kind !== CommandKind.txnCommit;
  }

  /** Returns false if the prepare is rejected. A duplicate prepare may arrive after its transaction has ended (E9). */
  prepare(batch: StateBatch, name: TxnName, index: number): boolean {
    if (this.prepared !== undefined || this.hasSeen(name)) return false;
    this.prepared = { name, index };
    this.#newest = name;
    batch.put(PREPARED, TxnPrepared.encode({ name, index }));
    batch.put(NEWEST, TxnName.encode(name));
    return true;
  }

  /** Applies `txnStage` or `txnPrepareStaged`. Returns false if the transaction has ended, or another one is prepared. */
  applyStage(batch: StateBatch, { kind, payload }: Command, index: number): boolean {
    const staged = TxnStaged.decode(payload);
    if (kind === CommandKind.txnPrepareStaged && !this.prepare(batch, nameIn(staged), index)) return false;
    return this.stage(staged);
  }

  /** Replaces the staged changes. Returns false if their transaction is not the prepared one. */
  stage(staged: TxnStaged): boolean {
    if (!this.isPrepared(nameIn(staged))) return false;
    this.staged = staged;
    this.#isStagedChanged = true;
    return true;
  }

  /** Clears the prepared state if it belongs to this transaction. */
  end(batch: StateBatch, name: TxnName): void {
    if (!this.isPrepared(name)) return;
    this.prepared = undefined;
    batch.del(PREPARED);
    this.#isStagedChanged ||= this.staged !== undefined;
    this.staged = undefined;
  }

  decide(decision: TxnDecision): void {
    const id = txnId(nameIn(decision));
    this.#decisions.set(id, decision);
    this.#changed.add(id);
  }

  forget(name: TxnName): void {
    const id = txnId(name);
    if (this.#decisions.delete(id)) this.#changed.add(id);
  }

  /**
   * Adds the changed decisions and staged changes to `batch`. Most are dropped before the next flush, and so are never
   * written.
   */
  write(batch: StateBatch): void {
    if (this.#isStagedChanged) {
      if (this.staged === undefined) batch.del(STAGED);
      else batch.put(STAGED, TxnStaged.encode(this.staged));
      this.#isStagedChanged = false;
    }
    for (const id of this.#changed) {
      const decision = this.#decisions.get(id);
      if (decision === undefined) batch.del(decisionKey(id));
      else batch.put(decisionKey(id), TxnDecision.encode(decision));
    }
    this.#changed.clear();
  }

  /** Atomically takes over the contents of `loaded`, which must not be used afterwards. */
  become(loaded: TxnTable): void {
    this.prepared = loaded.prepared;
    this.staged = loaded.staged;
    this.#isStagedChanged = false;
    this.#newest = loaded.#newest;
    this.#decisions = loaded.#decisions;
    this.#changed.clear();
  }

  /** Loads a record from disk. `kind` is the record's key without its tag. */
  loaded(kind: string, value: Uint8Array): void {
    if (kind.startsWith('p')) {
      const prepared = TxnPrepared.decode(value);
      this.prepared = { name: nameIn(prepared), index: prepared.index };
    } else if (kind === 'l') this.#newest = TxnName.decode(value);
    else if (kind === 's') this.staged = TxnStaged.decode(value);
    else if (kind.startsWith('d')) {
      const decision = TxnDecision.decode(value);
      this.#decisions.set(txnId(nameIn(decision)), decision);
    }
  }
}
