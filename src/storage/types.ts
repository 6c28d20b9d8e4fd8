// What storage offers to the layers below. Two stores in a data directory: `log` (Raft log, hard
// state; synced) and `state` (applied state of all groups; unsynced, replayed from the log).

import type { Entry, HardState, LogReader, SnapshotMeta } from '../raft/types.js';
import type { KeyRange, StoreIterator } from '../runtime/ports.js';

/** Where a log begins: behind an entry whose effect is in the applied state. */
export interface LogPoint extends SnapshotMeta {
  /**
   * Of the applied state that the log goes on from: the marker that decides what a crash left of the two
   * (multiraft/replica/reconcile.ts). Undefined: written by a version that had none.
   */
  readonly generation?: number | undefined;
}

/** One durable step of one group's log, all or nothing. */
export interface LogWrite {
  readonly entries: readonly Entry[];
  readonly hardState: HardState | undefined;
  /** Replaces the whole log: everything up to meta.index is in the applied state. */
  readonly snapshot: LogPoint | undefined;
}

/** The log of one group. Reads see what was submitted, also before it is durable. */
export interface GroupLog extends LogReader {
  readonly group: number;
  /** The group was here and was given up: it is empty, but not new. */
  readonly isDiscarded: boolean;
  readonly hardState: HardState;
  snapshot(): LogPoint;
  /** Queues a write; `done` runs after it, and everything submitted before, is on disk. */
  submit(write: LogWrite, sync: boolean, done: () => void): void;
  /** Entries up to here are hardly needed any more: they leave memory. */
  release(index: number): void;
  /**
   * Drops entries up to and including meta.index, whose effect is durable in the applied state,
   * and remembers meta as the newest snapshot point. Runs in the background.
   */
  truncatePrefix(meta: LogPoint): void;
  /** The log goes on from this generation of the applied state, and begins where it did. Resolves when that is on disk. */
  goOnFrom(generation: number): Promise<void>;
}

/** A batch of changes to one group's applied state. */
export interface StateBatch {
  put(key: Uint8Array, value: Uint8Array): void;
  del(key: Uint8Array): void;
  readonly length: number;
}

/** A frozen view of one group's state. Must be closed. */
export interface StateSnapshot {
  /** Position of the state in the view itself, also when a commit was under way. */
  readonly appliedIndex: number;
  readonly appliedTerm: number;
  getSync(key: Uint8Array): Uint8Array | undefined;
  iterate(range: KeyRange): StoreIterator;
  close(): Promise<void>;
}

/**
 * The applied state of one group: an ordered key space of its own. Keys that start with 0xff are
 * the store's own (applied index and the like).
 */
export interface GroupState {
  readonly group: number;
  /** Grows whenever another state takes the place of this one, durably with it. */
  readonly generation: number;
  /** Index and term of the last entry whose effect is in the store. */
  readonly appliedIndex: number;
  readonly appliedTerm: number;
  getSync(key: Uint8Array): Uint8Array | undefined;
  getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]>;
  iterate(range: KeyRange): StoreIterator;
  batch(): StateBatch;
  /** Writes `batch` and the applied position as one. One commit at a time. Not synced. */
  commit(batch: StateBatch, applied: { readonly index: number; readonly term: number }): Promise<void>;
  /** Writes without moving the applied position (background removal of compacted history). */
  write(batch: StateBatch): Promise<void>;
  snapshot(): StateSnapshot;
  /** Everything committed so far is on stable storage when this resolves: the log may be cut. */
  sync(): Promise<void>;
  /**
   * Starts replacing the whole state: pairs go to a staging generation; `finish` switches to it
   * atomically and durably, with its applied position, and removes the old one in the background. It ends any earlier
   * replacement that has not switched yet.
   */
  replace(): StateReplacement;
  approximateBytes(): Promise<number>;
  /** Reclaims the space of removed keys (Defragment). Safe beside every other call. Rejects when the store is closed meanwhile. */
  compact(): Promise<void>;
}

/** It ends with `finish`, `abort` or the next `replace`. After that `put` and `finish` reject, and `abort` does nothing. */
export interface StateReplacement {
  put(pairs: readonly (readonly [Uint8Array, Uint8Array])[]): Promise<void>;
  finish(applied: { readonly index: number; readonly term: number }): Promise<void>;
  abort(): Promise<void>;
}
