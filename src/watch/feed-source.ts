// The interface between a feed and the source of its events. See source.ts for the implementations.

import type { Interval } from '../mvcc/format/key-range.js';
import type { Stretch } from '../mvcc/read/history.js';
import type { WatchedKeys } from '../mvcc/read/watched-history.js';
import type { MayChange, MvccEvent, RevisionEvents } from '../mvcc/state-machine-types.js';
import type { WatchedRanges } from './watched-ranges.js';

/** Receives a source's notifications. */
export interface SourceListener {
  events(batch: RevisionEvents): void;
  /** Called when the source's revision advanced without an event. */
  advanced(revision: number): void;
  compacted(revision: number): void;
  /**
   * Called when the changes since the last event are available only from history. Any history read in progress is
   * invalid. If `mayChange` is given, ranges that it rejects have had no changes. `isKept` means that the changes
   * stay readable despite compactions, for as long as `neededAfter` says so.
   */
  reset(mayChange?: MayChange, isKept?: boolean): void;
  /** The revision after which events must stay readable despite compactions; infinity if none must. */
  neededAfter(): number;
}

export interface FeedSource {
  /** Identifies the source in log messages. */
  readonly id: number | 'all';
  /**
   * Every event at or below this revision has been announced and is in history. It never decreases, and changes only
   * just before the listener is notified.
   */
  readonly revision: number;
  /** The newest revision that this node knows of. A watch without a start revision begins after it. */
  readonly present: number;
  readonly compactRevision: number;
  /** If present, the source may announce only the events in these ranges. History always has all events. */
  readonly ranges?: WatchedRanges | undefined;
  /** Like MvccStore.watchedHistory, but it may also return other events. `to` must be at or below `revision`. */
  history(from: number, to: number, eventsMax: number, keys: WatchedKeys): Promise<Stretch>;
  /** See MvccStore.sweepAt. Only the sweeps of local replicas are known. */
  sweepAt?(revision: number, keys: Interval): Promise<void> | undefined;
  /** Reads an omitted revision in pages, each like `history` for the `keys` of that moment. Partitions are not merged. */
  pages(revision: number, keys: () => WatchedKeys): AsyncIterable<readonly MvccEvent[]>;
  /** Sets the listener. Call it once, before any event can occur. */
  listen(listener: SourceListener): void;
  /** Called when the first watcher is added. From then on the source keeps the history that the listener needs. */
  begin(): void;
  /** Called when the last watcher is removed. */
  end(): void;
  /** Asks the source to advance `revision` to `at`, which this node must know to be assigned. */
  demand(at: number): void;
}
