// How a group stores the versions of its keys (docs/design/storage.md): each change is appended once to a segment, and
// LevelDB has the keys and their small values. A change is identified by its position.

import type { KeyValue } from '../../../proto/gen/kv.js';
import type { StateBatch, StateSnapshot } from '../../storage/storage-types.js';
import type { DeferredDeletion } from '../format/deferred-deletions.js';
import type { StatePair } from '../format/feed.js';
import type { Change, Counters, Current } from '../format/state-records.js';

export interface Position {
  readonly revision: number;
  readonly sub: number;
}

export const isBefore = (a: Position, b: Position): boolean =>
  a.revision < b.revision || (a.revision === b.revision && a.sub < b.sub);

/** Refers to a change. `bytes` is its `changeBytes`, or 0 if that is unknown. */
export interface ChangeRef extends Position {
  readonly bytes: number;
}

export interface StoredChange extends Change, Position {
  /** The key's previous change, if the key existed just before or was deleted in this revision. */
  readonly previous?: ChangeRef | undefined;
}

/** A change that is listed by key: an anchor (segments/anchors.ts). */
export interface HistoryEntry extends Position {
  readonly key: Buffer;
  readonly tombstone: boolean;
  readonly previous?: ChangeRef | undefined;
}

/** The search for a version of the key of `kv`. `next` is a change of that key, or undefined if the search has ended. */
export interface Rewound {
  next: ChangeRef | undefined;
  readonly kv: Pick<KeyValue, 'key'> | undefined;
}

/** Selects the changes of a scan before they are decoded. It also sees their neighbours outside the scanned revisions. */
export interface ChangeFilter {
  /** Called in order. `name` is the change's key, and `bytes` its uncompressed size. */
  accepts(at: Position, name: string, bytes: number): boolean;
  /** Whether to read blocks that begin at `first` and whose keys all start with one of `prefixes`. */
  mayAccept(first: Position, prefixes: readonly string[]): boolean;
  /** Whether it accepts no further change. */
  readonly hasEnded: boolean;
}

/** Reads the history as of its creation, whatever is removed later. It must be closed. */
export interface HistoryReader {
  /** Scans the changes from `from` to the end of revision `to`, in batches of at most `countMax`. */
  scan(from: Position, to: number, countMax?: number, filter?: ChangeFilter): AsyncGenerator<StoredChange[]>;
  /** Reads the first of these changes: at least one, and about `limits.scanBatchBytes` at most. */
  read(refs: readonly ChangeRef[]): Promise<StoredChange[]>;
  /**
   * Moves each search back to the change that was its key's version at `revision`, or ends it if the key was created later.
   * The keys must be distinct.
   */
  rewind(searches: readonly Rewound[], revision: number): Promise<void>;
  /** Yields the whole state as the records that a follower needs. Only for the reader of a view. */
  export(): AsyncGenerator<readonly StatePair[]>;
  close(): void;
}

/** What background maintenance may use. Its changes to `batch` and `counters` are flushed together. */
export interface Maintenance {
  readonly batch: StateBatch;
  readonly counters: Counters;
  /** The revision of the first mass deletion that is not completely stored; infinite if there is none. */
  readonly unfinishedRevision: number;
  /** Once true, nothing may be changed any more. */
  isCancelled(): boolean;
  /** Resolves when all changes so far are on disk. */
  flushed(): Promise<unknown>;
  /** Lets other work run. */
  pause(): Promise<void>;
  /** Leaves the CPU to the clients for a moment. It returns undefined if somebody waits for the work. */
  rest?(): Promise<void> | undefined;
}

/** A key that a mass deletion has unlinked. `at` is the deletion's index in the list that was given. */
export type Unlinked = readonly [at: number, name: string, previous: ChangeRef];

/** The versions of one generation of a group's state. */
export interface History {
  /** Changes must be added in order. `old` is the version that the change replaces. */
  add(change: Change & Position & { readonly name: string }, old: Current | null, batch: StateBatch): void;
  /** Leaves a gap after the changes so far, which `addDeferred` fills later. */
  reserve(): void;
  /** Records that a mass deletion has deleted `old`. Keys may come in any order. Returns what `addDeferred` needs. */
  unlink(old: Current, deletion: DeferredDeletion, batch: StateBatch): ChangeRef;
  /** Adds the changes of a mass deletion, in order. */
  addDeferred(change: Change & Position, previous: ChangeRef, deletion: DeferredDeletion, batch: StateBatch): void;
  /** The keys that were passed to `unlink` and not to `addDeferred` before a restart. */
  unlinked(deletions: readonly DeferredDeletion[]): AsyncGenerator<readonly Unlinked[]>;
  /** The form in which LevelDB stores a current version. */
  stored(current: Current): Current;
  /** The inverse of `stored`. */
  withValue(stored: Current): Current;
  /** Returns a function that reads the value of a version later. It returns undefined if the version is removed by then. */
  later(stored: Current, replacedAt: Position): () => KeyValue | undefined;
  /** Whether the functions from `later` have stopped working, because another history has replaced this one. */
  readonly isClosed: () => boolean;
  /** Whether `write` has anything to do. */
  readonly isUnwritten: boolean;
  /** Takes its part of a flush at once. `batch` may be written when this resolves, and `written` is called after that. */
  write(batch: StateBatch): Promise<void>;
  written(): void;
  /** With a view, which must be taken between flushes, it reads exactly that. Otherwise it also sees unflushed changes. */
  open(view?: StateSnapshot): HistoryReader;
  /** Estimates the `changeBytes` of the changes after `revision`, removed or not. It never rises with `revision`. */
  bytesAfter(revision: number): number;
  /**
   * Removes what no read at or above revision `to` can see, and no watch from revision `watched` on. That is `to` by default,
   * and never lower.
   */
  remove(to: number, work: Maintenance, watched?: number): Promise<void>;
  /** Whether a segment in use has removed changes. */
  readonly hasGarbage: boolean;
  /** Resolves once the readers of the segments that were dropped so far have closed, to whether all their files are gone. */
  purged(): Promise<boolean>;
  /** Frees the disk space of removed changes: of all of them with `isThorough`. It may end early once `mustYield`. */
  reclaim(work: Maintenance, isThorough: boolean, mustYield: () => boolean): Promise<void>;
  /** Ends its use, and resolves when its readers and its maintenance have ended too. */
  close(): Promise<void>;
}
