// Transactions and version orders, shared by the stages of the list-append checker.

import type { Operation } from '../history/types.js';

export type Micro =
  | { readonly f: 'append'; readonly key: string; readonly element: number }
  | { readonly f: 'r'; readonly key: string; readonly list: readonly number[] | undefined };

export interface Txn {
  /** Position in the list of transactions, which is also its node in the graph. */
  readonly node: number;
  readonly operation: Operation;
  /** Micro-operations. Reads have results only if the transaction was acknowledged. */
  readonly micros: readonly Micro[];
}

export interface Writer {
  readonly txn: Txn;
  /** Whether this is the transaction's last append to the key. */
  readonly isFinal: boolean;
  /** Position of the append among the transaction's micro-operations. */
  readonly position: number;
}

/** The writer of each element, by key and element. */
export type Writers = ReadonlyMap<string, ReadonlyMap<number, Writer>>;

export interface Order {
  /** The longest list that was read; empty if the key was never read. */
  readonly list: readonly number[];
  /** Elements of all lists that were read. */
  readonly seen: ReadonlySet<number>;
  /** Whether `list` is a version of the key, that is, a prefix of the longest list. */
  has(list: readonly number[]): boolean;
  /** Per position, the first element at or after it whose transaction did not fail. */
  readonly next: readonly (Committed | undefined)[];
}

export interface Committed {
  readonly element: number;
  readonly txn: Txn;
}

export type Orders = ReadonlyMap<string, Order>;
