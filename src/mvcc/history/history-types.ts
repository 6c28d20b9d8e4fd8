// The two layouts in which a group stores the versions of its keys (docs/design/storage.md).
//
//    segments/          each change is appended once to a file; LevelDB has the keys and their small values
//    compat/records/    every change is a LevelDB record; only until the upgrade from release 0.1.0 is finished
//
// Both identify a change by its position, so they show the same history, and one can be converted to the other.

import type { KeyValue } from '../../../proto/gen/kv.js';
import type { StateBatch, StateSnapshot } from '../../storage/storage-types.js';
import type { DeferredDeletion } from '../format/deferred-deletions.js';
import type { Entry } from '../format/feed.js';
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

export const refTo = ({ revision, sub }: Position): ChangeRef => ({ revision, sub, bytes: 0 });

export interface StoredChange extends Change, Position {
  /** The key's previous change, if the key existed just before or was deleted in this revision. Only segments have it. */
  readonly previous?: ChangeRef | undefined;
}

/** A change that is listed by key. Records list every change but the current one, and segments only a few. */
export interface HistoryEntry extends Position {
  readonly key: Buffer;
  readonly tombstone: boolean;
  readonly previous?: ChangeRef | undefined;
}

/** What a layout needs to read and list keys. */
export interface KeyRecords {
  /** The first bytes of the LevelDB keys of current versions and of history entries. */
  readonly currentTag: number;
  readonly entryTag: number;
  /**
   * If true, a key's version at a revision is found by following `previous` from its first entry after that revision, or
   * else from its current version. If false, it is the key's last entry up to that revision.
   */
  readonly isLinked: boolean;
  decodeEntries(record: Entry): HistoryEntry[];
}

/** Reads the history as of its creation, whatever is removed later. It must be closed. */
export interface HistoryReader {
  readonly keys: KeyRecords;
  /** Scans the changes from `from` to the end of revision `to`, in batches of at most `countMax`. */
  scan(from: Position, to: number, countMax?: number): AsyncGenerator<StoredChange[]>;
  /** Reads the first of these changes: at least one, and about `limits.scanBatchBytes` at most. */
  read(refs: readonly ChangeRef[]): Promise<StoredChange[]>;
  /** For each of these consecutive changes, where the search for its key's version before its revision starts. */
  previousOf(changes: readonly StoredChange[]): Promise<(ChangeRef | undefined)[]>;
  /** Yields the whole state as the records that a follower needs. Only for the reader of a view. */
  export(): AsyncGenerator<readonly Entry[]>;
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
}

/** A key that a mass deletion has unlinked. `at` is the deletion's index in the list that was given. */
export type Unlinked = readonly [at: number, name: string, previous: ChangeRef];

/** The versions of one generation of a group's state. */
export interface History {
  readonly keys: KeyRecords;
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
  /** With a view, which must be taken between flushes, it reads exactly that. Otherwise see `isAlwaysReadable`. */
  open(view?: StateSnapshot): HistoryReader;
  /** Whether a reader without a view sees all changes, also unflushed ones. If not, it cannot read any. */
  readonly isAlwaysReadable: boolean;
  /** Whether a put can replace a version without reading its value. */
  readonly overwritesUnread: boolean;
  /** Whether later commands may be applied while the keys of a mass deletion are swept. */
  readonly sweepsBesideCommands: boolean;
  /** Whether it has files besides the ordered store. */
  readonly hasOwnFiles: boolean;
  /** Removes what no read at or above revision `to` can see. */
  remove(to: number, work: Maintenance): Promise<void>;
  /** Frees the disk space of removed changes: of all of them with `isThorough`. It may end early once `mustYield`. */
  reclaim(work: Maintenance, isThorough: boolean, mustYield: () => boolean): Promise<void>;
  /** Ends its use, and resolves when its readers and its maintenance have ended too. */
  close(): Promise<void>;
}
