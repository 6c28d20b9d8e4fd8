// The storage interfaces that other layers use. A data directory has two stores: `log` (Raft log and hard state;
// synced) and `state` (applied state of all groups; not synced, and replayed from the log).

import type { Entry, HardState, LogReader, SnapshotMeta } from '../raft/raft-types.js';
import type { BlockFiles, BlockPlace, KeyRange, StoreIterator } from '../runtime/ports.js';
import type { SerialQueue } from '../runtime/serial.js';
import type { SpareMemory } from './spare-memory.js';

/** A snapshot point: the log starts after this entry, whose effect is in the applied state. */
export interface LogPoint extends SnapshotMeta {
  /**
   * The generation of the applied state that the log continues from. Crash recovery uses it to reconcile log and state
   * (multiraft/replica/reconcile.ts). Undefined if a release before 0.1.0 wrote the point. [compat:data]
   */
  readonly generation?: number | undefined;
}

/** Shows whether a store's disk makes progress. */
export interface WriteProgress {
  /** Whether a write is waiting for the disk. */
  readonly isWriting: boolean;
  /** The number of writes, and of steps of a write, that have completed. */
  readonly steps: number;
}

/** One atomic write to a group's log. */
export interface LogWrite {
  readonly entries: readonly Entry[];
  readonly hardState: HardState | undefined;
  /** Replaces the whole log: everything up to meta.index is in the applied state. */
  readonly snapshot: LogPoint | undefined;
}

/** The log of one group. Reads include submitted writes that are not durable yet. */
export interface GroupLog extends LogReader {
  readonly group: number;
  /** Whether this node's replica of the group was discarded. The log is then empty, but not new. */
  readonly isDiscarded: boolean;
  readonly hardState: HardState;
  /** Bytes of the group's records on disk. */
  readonly bytes: number;
  /** The index up to which the log must be truncated to leave at most `bytes`; 0 if it is small enough. */
  indexLeaving(bytes: number): number;
  snapshot(): LogPoint;
  /** Queues a write. `done` runs once this write and all earlier ones are on disk. */
  submit(write: LogWrite, sync: boolean, done: () => void): void;
  /** Evicts entries up to `index` from the cache, because they are unlikely to be read again. */
  release(index: number): void;
  /**
   * Drops entries up to and including meta.index, whose effect is durable in the applied state,
   * and remembers meta as the newest snapshot point. Runs in the background.
   */
  truncatePrefix(meta: LogPoint): void;
  /**
   * Records that the log continues from this generation of the applied state, at the same snapshot point. Resolves when
   * that is durable.
   */
  continueFromGeneration(generation: number): Promise<void>;
}

/** A batch of changes to one group's applied state. It copies keys and values, so callers may reuse their buffers. */
export interface StateBatch {
  put(key: Uint8Array, value: Uint8Array): void;
  del(key: Uint8Array): void;
  readonly length: number;
}

/** A point-in-time view of one group's state. The caller must close it. */
export interface StateSnapshot {
  /** The applied position as stored in the view, so it is consistent with the data even if a commit was in flight. */
  readonly appliedIndex: number;
  readonly appliedTerm: number;
  get(key: Uint8Array): Promise<Uint8Array | undefined>;
  /**
   * NOT point-in-time: reads the newest record in the view's generation, which is kept until the view closes. Much faster
   * than `get`, for records that cannot have changed.
   */
  getLatest(key: Uint8Array): Uint8Array | undefined;
  iterate(range: KeyRange): StoreIterator;
  close(): Promise<void>;
}

/** One generation of a group's state. It stays on disk until it is released, even if the state is replaced. */
export interface StateGeneration {
  readonly spareCache?: SpareMemory | undefined;
  /**
   * Runs the rewrites of files of all groups, one at a time. Each needs space before it frees any, so on a full disk many
   * at once would wait for each other for ever.
   */
  readonly rewrites?: SerialQueue | undefined;
  /** Files that belong to the generation, and are removed with it. */
  readonly files: BlockFiles;
  getSync(key: Uint8Array): Uint8Array | undefined;
  iterate(range: KeyRange): StoreIterator;
  snapshot(): StateSnapshot;
  batch(): StateBatch;
  /** Writes without moving the applied position. */
  write(batch: StateBatch): Promise<void>;
  sync(): Promise<void>;
  /** Reports corruption that a reader has found, so that the node stops. Returns the error. */
  failed(error: Error): Error;
  /** Idempotent. */
  release(): void;
}

/**
 * The applied state of one group, as its own ordered key space. Keys that start with 0xff are reserved for the store,
 * for example for the applied index.
 */
export interface GroupState {
  readonly group: number;
  /** Incremented whenever the state is replaced, and persisted atomically with the replacement. */
  readonly generation: number;
  /** Index and term of the last entry whose effect is in the store. */
  readonly appliedIndex: number;
  readonly appliedTerm: number;
  /** Memory that the group's cache of current values may borrow. All groups of the member share it. */
  readonly spareCache?: SpareMemory;
  /** The caller may reuse the memory of `key` afterwards. */
  getSync(key: Uint8Array): Uint8Array | undefined;
  getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]>;
  iterate(range: KeyRange): StoreIterator;
  batch(): StateBatch;
  /** Atomically writes `batch` and the applied position, without a sync. Commits must not overlap. */
  commit(batch: StateBatch, applied: { readonly index: number; readonly term: number }): Promise<void>;
  /** Writes without moving the applied position (background removal of compacted history). */
  write(batch: StateBatch): Promise<void>;
  snapshot(): StateSnapshot;
  /** Returns the present generation. The caller must release it. */
  hold(): StateGeneration;
  /** Makes all earlier commits durable, so that the log may be truncated. */
  sync(): Promise<void>;
  /**
   * Starts to replace the whole state. Pairs go to a staging generation. `finish` activates it atomically and durably,
   * with its applied position, and removes the old generation in the background. This call cancels any unfinished
   * earlier replacement. Only an empty state may choose the `generation`; the default is the next one.
   */
  replace(generation?: number): StateReplacement;
  approximateBytes(): Promise<number>;
}

/**
 * A replacement ends with `finish`, `abort` or the next `replace`. After that `put` and `finish` reject, and `abort`
 * does nothing.
 */
export interface StateReplacement {
  put(pairs: readonly (readonly [Uint8Array, Uint8Array])[]): Promise<void>;
  /** Like `BlockFiles.append`, for a file of the new generation. */
  append(file: string, at: BlockPlace, blocks: readonly Uint8Array[]): Promise<void>;
  finish(applied: { readonly index: number; readonly term: number }): Promise<void>;
  abort(): Promise<void>;
}
