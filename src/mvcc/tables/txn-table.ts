// What a group's state knows of transactions over partitions (section E of docs/design/rules.md). A partition: those
// that it is prepared for, and the newest that it ever was. The system group: those that are decided, and of which some
// partition may not know yet.

import { TxnDecision, TxnName, TxnPrepared } from '../../../proto/gen/txn.js';
import { invariant } from '../../errors.js';
import type { StateBatch } from '../../storage/types.js';
import { txnKey } from '../format/state-records.js';
import { type Command, CommandKind } from '../types.js';

/** A name as a key of maps and records. */
export const txnId = ({ term, number }: TxnName): string => `${term}.${number}`;

/** The name inside a message, where every well-formed one has it. */
export function nameIn(message: { readonly name: TxnName | undefined }): TxnName {
  invariant(message.name !== undefined, 'a message about a transaction does not name it');
  return message.name;
}

const sameName = (a: TxnName, b: TxnName): boolean => txnId(a) === txnId(b);
const isNewer = (a: TxnName, b: TxnName): boolean => a.term > b.term || (a.term === b.term && a.number > b.number);

const PREPARED = txnKey('p');
const NEWEST = txnKey('l');
const decisionKey = (id: string): Buffer => txnKey(`d${id}`);

export interface Prepared {
  readonly name: TxnName;
  /** Of the log entry. */
  readonly index: number;
}

/** What others than the state machine see of it. */
export type TxnsOfGroup = Readonly<Pick<TxnTable, 'prepared' | 'isPrepared' | 'hasSeen' | 'decision' | 'decisions'>>;

export class TxnTable {
  /** Invariant: while it is there, no entry of the group's log behind it carries a revision but its outcome (E4). */
  prepared: Prepared | undefined;
  /** They are prepared one after another, in the order of their names. */
  #newest: TxnName | undefined;
  /** Invariant: some participant may not have applied its part (E9). */
  #decisions = new Map<string, TxnDecision>();
  /** Those that came or went since the last write, by name. */
  readonly #changed = new Set<string>();

  /** A prepare of that name came before, or a newer one. */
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

  /** E4: a transaction was evaluated without this write, and is not over. */
  holds({ kind }: Pick<Command, 'kind'>): boolean {
    return this.prepared !== undefined && kind !== CommandKind.txnCommit;
  }

  /** False: refused. A repeated prepare may come after the end of its transaction (E9). */
  prepare(batch: StateBatch, name: TxnName, index: number): boolean {
    if (this.prepared !== undefined || this.hasSeen(name)) return false;
    this.prepared = { name, index };
    this.#newest = name;
    batch.put(PREPARED, TxnPrepared.encode({ name, index }));
    batch.put(NEWEST, TxnName.encode(name));
    return true;
  }

  /** The transaction is over here. */
  end(batch: StateBatch, name: TxnName): void {
    if (!this.isPrepared(name)) return;
    this.prepared = undefined;
    batch.del(PREPARED);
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

  /** Most decisions are forgotten before the next write: those are not written at all. */
  write(batch: StateBatch): void {
    for (const id of this.#changed) {
      const decision = this.#decisions.get(id);
      if (decision === undefined) batch.del(decisionKey(id));
      else batch.put(decisionKey(id), TxnDecision.encode(decision));
    }
    this.#changed.clear();
  }

  /** At once: the state was replaced by that of another table, which is not used any more. */
  become(loaded: TxnTable): void {
    this.prepared = loaded.prepared;
    this.#newest = loaded.#newest;
    this.#decisions = loaded.#decisions;
    this.#changed.clear();
  }

  /** Takes in a record of the state, by what follows the tag in its key. */
  loaded(kind: string, value: Uint8Array): void {
    if (kind.startsWith('p')) {
      const prepared = TxnPrepared.decode(value);
      this.prepared = { name: nameIn(prepared), index: prepared.index };
    } else if (kind === 'l') this.#newest = TxnName.decode(value);
    else if (kind.startsWith('d')) {
      const decision = TxnDecision.decode(value);
      this.#decisions.set(txnId(nameIn(decision)), decision);
    }
  }
}
