// Turns an evaluated transaction into the changes that each of its partitions applies. A large deletion is sent as a
// range, and each partition deletes the keys that it has.

import type { TxnChange } from '../../proto/gen/txn.js';
import { EMPTY } from '../../proto/wire.js';
import type { WriteTxn } from '../mvcc/eval/write-txn.js';
import { rangeOf } from '../mvcc/format/key-range.js';
import { RANGE_BLOCKS, SUB_BY_KEY } from '../mvcc/state-machine-types.js';

/** What a change counts toward `txnChangesBytesMax`, without its key and value. */
export const CHANGE_BYTES = 24;

/** The changes by partition, in execution order. */
export type TxnChanges = ReadonlyMap<number, readonly TxnChange[]>;

interface Owners {
  forKey(key: Uint8Array): { readonly id: number };
  forRange(key: Uint8Array, rangeEnd: Uint8Array): readonly { readonly id: number }[];
}

/** Assigns blocks of sub-revisions to the range deletions of one transaction (see RANGE_BLOCKS). */
export class RangeBlocks {
  /** For each deletion: its first sub-revision, and that of the changes after it. */
  readonly assigned: { readonly first: number; readonly next: number }[] = [];
  #end: number = RANGE_BLOCKS.start;

  /** Reserves sub-revisions for a deletion of at most `keys` keys. Returns false if too few are left. */
  readonly reserve = (keys: number): boolean => {
    const { size } = RANGE_BLOCKS;
    const tail = size - RANGE_BLOCKS.keys;
    const end = this.#end + size * Math.ceil((keys + tail) / size);
    if (end > SUB_BY_KEY) return false;
    this.assigned.push({ first: this.#end, next: end - tail });
    this.#end = end;
    return true;
  };
}

function changeOf(
  { key, value, lease }: Pick<TxnChange, 'key' | 'value' | 'lease'>,
  deleted: boolean,
  sub: number,
): TxnChange {
  return { key, value, lease, deleted, sub, earlier: 0, went: false, came: undefined, rangeEnd: EMPTY };
}

/** `blocks` must have one reservation for each of the transaction's deferred deletions. */
export function changesOf(txn: WriteTxn, blocks: RangeBlocks, owners: Owners): TxnChanges {
  const changes = new Map<number, TxnChange[]>();
  const add = ({ id }: { readonly id: number }, change: TxnChange): void =>
    void changes.getOrInsertComputed(id, () => []).push(change);
  let [ranges, nextSub] = [0, 0];
  const addRangesBefore = (sub: number): void => {
    for (let gone = txn.deferred[ranges]; gone !== undefined && gone.sub < sub; gone = txn.deferred[ranges]) {
      const { first, next } = blocks.assigned[ranges++] as RangeBlocks['assigned'][number];
      const { key, rangeEnd } = rangeOf({ key: gone.start, end: gone.end });
      for (const owner of owners.forRange(key, rangeEnd))
        add(owner, { ...changeOf({ key, value: EMPTY, lease: 0n }, true, first), rangeEnd });
      nextSub = next;
    }
  };
  for (const { type, kv, sub } of txn.changes) {
    addRangesBefore(sub);
    add(owners.forKey(kv.key), changeOf(kv, type === 'delete', nextSub++));
  }
  addRangesBefore(Number.POSITIVE_INFINITY);
  return changes;
}

/** Collects the changes of a batch, whose transactions have consecutive revisions. */
export class BatchChanges {
  readonly #all = new Map<number, TxnChange[]>();
  revisions = 0;

  /** Takes ownership of the changes. Until `finish`, their `earlier` is the position of their transaction. */
  add(changes: TxnChanges): void {
    for (const [group, list] of changes) {
      const combined = this.#all.getOrInsertComputed(group, () => []);
      for (const change of list) {
        change.earlier = this.revisions;
        combined.push(change);
      }
    }
    this.revisions++;
  }

  /** Call once. */
  finish(): TxnChanges {
    for (const list of this.#all.values())
      for (const change of list) change.earlier = this.revisions - 1 - change.earlier;
    return this.#all;
  }
}

export function bytesOfChanges(changes: TxnChanges): number {
  let bytes = 0;
  for (const list of changes.values())
    for (const { key, rangeEnd, value } of list) bytes += key.length + rangeEnd.length + value.length + CHANGE_BYTES;
  return bytes;
}
