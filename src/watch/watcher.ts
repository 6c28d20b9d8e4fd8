// A watcher, the feed and receiver that it connects, and an index of watchers by key.

import type { Event } from '../../proto/gen/kv.js';
import { InvariantViolation, invariant } from '../errors.js';
import { intervalOf, type KeySpan } from '../mvcc/format/key-range.js';
import type { WatchedInterval } from '../mvcc/read/watched-history.js';
import type { MvccEvent } from '../mvcc/state-machine-types.js';
import { NameMap } from '../name-map.js';
import { RangeTree } from '../range-tree.js';
import type { FeedSource } from './feed-source.js';
import type { SharedEvents } from './response.js';

/** Delivers events to watchers. GroupFeed (group-feed.ts) implements it and documents the members. */
export interface Feed {
  readonly source: FeedSource;
  readonly lastRevision: number;
  readonly present: number;
  add(watcher: Watcher): void;
  remove(watcher: Watcher): void;
  join(watcher: Watcher): void;
  resume(): void;
  whenAt(at: number, receiver: Receiver): void;
}

/**
 * - `synced`: gets events as they are applied.
 * - `lagging`: reads events from history, and becomes `synced` when it has caught up.
 * - `closed`: gets no more events.
 */
export type WatcherState = 'synced' | 'lagging' | 'closed';

/** The consumer of the events of a set of watchers: a client's stream, or a subscription inside the node. */
export interface Receiver {
  /** Who opened the stream. Undefined inside the node. */
  readonly client?: { readonly peer: string; user(): string | undefined } | undefined;
  /** Partitions whose events the receiver's watches of all keys neither get nor wait for. */
  readonly without?: readonly number[] | undefined;
  event(watcher: Watcher, revision: number, event: MvccEvent): void;
  /** Receives all of the watcher's events of a large revision. There is at least one. */
  events(watcher: Watcher, revision: number, shared: SharedEvents): void;
  /** Whether a large response is being encoded, or waits for the memory for that. */
  readonly isEncoding: boolean;
  /** Whether the client has accepted no response for `watchStallMs`. */
  readonly isStalled: boolean;
  /** Whether there is buffer space for events from history. Checked only between revisions. */
  readonly hasRoom: boolean;
  /** Like `hasRoom`, for the `bytes` of a large revision's events. */
  hasRoomFor(bytes: number): boolean;
  /** Whether there is buffer space for a live revision. The result is the same for all events of that revision. */
  admits(revision: number): boolean;
  /** Called after the watcher was closed because its history is compacted, or is unavailable for this `reason`. */
  compacted(watcher: Watcher, compactRevision: number, reason?: string): void;
  /** Called when the watcher goes from lagging to synced. */
  caughtUp(watcher: Watcher): void;
  /** Called when a feed that the receiver waits for has advanced. */
  advanced(): void;
  readonly watchers: Iterable<Watcher>;
  /** Its lagging watchers. Maintained by CatchUp. */
  readonly lagging: Set<Watcher>;
}

/** A watcher's unsent response. */
export interface EventsItem {
  readonly watcher: Watcher;
  readonly fragment: boolean;
  readonly events: Event[];
  /** The number of progress responses that the send queue had queued before this item. */
  readonly progresses: number;
  /** The newest revision in this item. All the watch's events of that revision go into the same item. */
  revision: number;
  bytes: number;
}

export interface WatcherOptions {
  readonly span: KeySpan;
  readonly startRevision: number;
  readonly prevKv: boolean;
  readonly noPut: boolean;
  readonly noDelete: boolean;
}

/** One watch: its key range and filters, its position, and its receiver. */
export class Watcher {
  readonly id: number;
  /** May change when the routing rules change. */
  feed: Feed;
  readonly receiver: Receiver;
  readonly key: string;
  readonly end: string | undefined;
  readonly prevKv: boolean;
  readonly noPut: boolean;
  readonly noDelete: boolean;
  state: WatcherState = 'lagging';
  /**
   * Invariant: events below this revision are delivered or unwanted, and none at or above it had been delivered when
   * the watcher was last lagging. A synced watcher's actual position is the feed's last revision + 1, or this value if
   * greater (a future start).
   */
  nextRevision: number;
  /**
   * Up to this revision, the feed's live events may lack some of this watcher's, because a replica filtered them before it
   * knew the watcher's range. The watcher must read those from history. Maintained by WatchedRanges.
   */
  completeAfter = 0;
  /** The queued response that further events may join. Maintained by SendQueue, in which a map would cost more. */
  openItem: EventsItem | undefined;
  /** The last revision at which the watcher had to stop, because it needed buffer space for it. */
  #stoppedAt = 0;
  /** The size of its events in that revision if it is a large one, and otherwise 0. */
  #neededBytes = 0;
  /** Revision of the newest event delivered. */
  #deliveredRevision = 0;

  constructor(id: number, feed: Feed, receiver: Receiver, options: WatcherOptions) {
    this.id = id;
    this.feed = feed;
    this.receiver = receiver;
    this.key = options.span.key;
    this.end = options.span.end;
    this.prevKv = options.prevKv;
    this.noPut = options.noPut;
    this.noDelete = options.noDelete;
    this.nextRevision = options.startRevision;
  }

  /** The lowest revision that the watcher can still receive. */
  get position(): number {
    return this.state === 'synced' ? Math.max(this.nextRevision, this.feed.lastRevision + 1) : this.nextRevision;
  }

  /** Moves the watcher to another feed and keeps its position. */
  moveTo(feed: Feed): void {
    const { position } = this;
    this.feed.remove(this);
    this.feed = feed;
    this.advance(position);
    feed.add(this);
    // If the receiver was waiting for the old feed to advance, it must now wait for the new one.
    this.receiver.advanced();
  }

  get interval(): WatchedInterval {
    const { start, end } = intervalOf(this);
    return { start, end, prevKv: this.prevKv };
  }

  /** Equal for watchers that get the same events. */
  get selection(): string {
    return JSON.stringify([this.key, this.end, this.prevKv, this.noPut, this.noDelete]);
  }

  /** Whether the event passes the watcher's filters. */
  wants({ type }: MvccEvent): boolean {
    return !(type === 'put' ? this.noPut : this.noDelete);
  }

  /** Passes an event in the watcher's range to the receiver, unless a filter drops it. */
  deliver(revision: number, event: MvccEvent): void {
    this.#checkOrder(revision);
    if (!this.wants(event)) return;
    this.#deliveredRevision = revision;
    this.receiver.event(this, revision, event);
  }

  /** Passes on a whole revision, of which `shared` has the events that this watcher's `selection` gets. */
  deliverAll(revision: number, shared: SharedEvents): void {
    this.#checkOrder(revision);
    if (shared.events.length === 0) return;
    this.#deliveredRevision = revision;
    this.receiver.events(this, revision, shared);
  }

  #checkOrder(revision: number): void {
    if (revision >= this.nextRevision && revision >= this.#deliveredRevision) return;
    throw new InvariantViolation(
      `watch: revision ${revision} is repeated or out of order, after ${this.#deliveredRevision} (next ${this.nextRevision})`,
    );
  }

  /** Advances to a revision for which the watcher needs buffer space. */
  stopAt(revision: number, neededBytes = 0): void {
    this.advance(revision);
    this.#stoppedAt = revision;
    this.#neededBytes = neededBytes;
  }

  /** Whether reading history can advance a lagging watcher. Up to its next event, it needs no buffer space. */
  get canAdvance(): boolean {
    return this.#stoppedAt !== this.nextRevision || this.receiver.hasRoomFor(this.#neededBytes);
  }

  /** Marks everything below `revision` as delivered. */
  advance(revision: number): void {
    if (revision > this.nextRevision) this.nextRevision = revision;
    invariant(this.nextRevision > this.#deliveredRevision, 'watch: the position is not past the last delivered event');
  }
}

/** Indexes watchers by key: single keys in a hash map, ranges in a tree. */
export class WatcherIndex {
  readonly #byKey = new NameMap<Set<Watcher>>();
  readonly #ranges = new RangeTree<Watcher>();
  readonly #all = new Set<Watcher>();

  get size(): number {
    return this.#all.size;
  }

  add(watcher: Watcher): void {
    this.#all.add(watcher);
    if (watcher.end !== undefined) {
      this.#ranges.add(watcher.key, watcher.end, watcher);
      return;
    }
    const set = this.#byKey.get(watcher.key);
    if (set === undefined) this.#byKey.set(watcher.key, new Set([watcher]));
    else set.add(watcher);
  }

  remove(watcher: Watcher): void {
    this.#all.delete(watcher);
    if (watcher.end !== undefined) {
      this.#ranges.remove(watcher.key, watcher.end, watcher);
      return;
    }
    const set = this.#byKey.get(watcher.key);
    if (set?.delete(watcher) && set.size === 0) this.#byKey.delete(watcher.key);
  }

  /** Returns a copy, so the caller may add and remove watchers while iterating. */
  all(): Watcher[] {
    return [...this.#all];
  }

  /** Appends every watcher of `key` to `out`. */
  match(key: string, out: Watcher[]): void {
    const set = this.#byKey.get(key);
    if (set !== undefined) for (const watcher of set) out.push(watcher);
    this.#ranges.match(key, out);
  }
}
