// The events of one group, or of all partitions as one, to the watchers of their keys.
//
// Hand-over: a watcher is either in the live index, and then gets every revision above
// `lastRevision` in the turn in which it is applied, or it is lagging, and then reads history up to
// `lastRevision`. It changes sides only inside one turn, when its next revision is exactly the one
// that its new side gives next: no gap, no repeat. Watcher.deliver and #join assert it.

import { toName } from '../bytes.js';
import { invariant } from '../errors.js';
import type { KeySpan } from '../mvcc/key-range.js';
import type { MvccEvent, RevisionEvents } from '../mvcc/types.js';
import type { Runtime } from '../runtime/ports.js';
import { CatchUp } from './catch-up.js';
import { RangeTree } from './range-tree.js';
import type { FeedSource } from './source.js';

/**
 * - `synced`: gets its events in the turn in which they are applied.
 * - `lagging`: reads them from history; goes back to `synced` when it has caught up.
 * - `closed`: gets nothing any more.
 */
export type WatcherState = 'synced' | 'lagging' | 'closed';

/** Who takes the events of a set of watchers: a client's stream, or a subscription inside the node. */
export interface Receiver {
  event(watcher: Watcher, revision: number, event: MvccEvent): void;
  /** Whether events of history may come; asked between revisions only. */
  readonly hasRoom: boolean;
  /** Asked after a live event: too much waits, its watchers must fall back to history. */
  readonly overflowing: boolean;
  /** The watcher has been closed because its history is compacted away. */
  compacted(watcher: Watcher, compactRevision: number): void;
  /** The watcher went from lagging to synced. */
  caughtUp(watcher: Watcher): void;
  /** A feed that the receiver waits for has moved on. */
  advanced(): void;
  readonly watchers: Iterable<Watcher>;
  /** How many of them are lagging. Kept by CatchUp. */
  lagging: number;
}

export interface WatcherOptions {
  readonly span: KeySpan;
  readonly startRevision: number;
  readonly prevKv: boolean;
  readonly noPut: boolean;
  readonly noDelete: boolean;
}

/** One watch: what it wants, how far it has come, and who receives its events. */
export class Watcher {
  readonly id: number;
  /** Changes when routing rules do. */
  feed: GroupFeed;
  readonly receiver: Receiver;
  readonly key: string;
  readonly end: string | undefined;
  readonly prevKv: boolean;
  readonly #noPut: boolean;
  readonly #noDelete: boolean;
  state: WatcherState = 'lagging';
  /**
   * Invariant: events below this revision are delivered or not wanted, and none at or above it was
   * delivered when the watcher was last lagging. A synced watcher's real position is the feed's
   * last revision + 1, or this if it is greater (a start in the future).
   */
  nextRevision: number;
  /** Revision of the newest event delivered. */
  #deliveredRevision = 0;

  constructor(id: number, feed: GroupFeed, receiver: Receiver, options: WatcherOptions) {
    this.id = id;
    this.feed = feed;
    this.receiver = receiver;
    this.key = options.span.key;
    this.end = options.span.end;
    this.prevKv = options.prevKv;
    this.#noPut = options.noPut;
    this.#noDelete = options.noDelete;
    this.nextRevision = options.startRevision;
  }

  /** Of the next event that it may get. */
  get position(): number {
    return this.state === 'synced' ? Math.max(this.nextRevision, this.feed.lastRevision + 1) : this.nextRevision;
  }

  /** Goes on where it is, with the events of another feed. */
  moveTo(feed: GroupFeed): void {
    const { position } = this;
    this.feed.remove(this);
    this.feed = feed;
    this.advance(position);
    feed.add(this);
    // What the receiver wanted to hear from the old feed it asks the new one for.
    this.receiver.advanced();
  }

  /** Hands an event of its range over, unless a filter drops it. */
  deliver(revision: number, event: MvccEvent): void {
    invariant(
      revision >= this.nextRevision && revision >= this.#deliveredRevision,
      `watch: revision ${revision} again, after ${this.#deliveredRevision} (next ${this.nextRevision})`,
    );
    if (event.type === 'put' ? this.#noPut : this.#noDelete) return;
    this.#deliveredRevision = revision;
    this.receiver.event(this, revision, event);
  }

  /** Everything below `revision` is done with. */
  advance(revision: number): void {
    if (revision > this.nextRevision) this.nextRevision = revision;
    invariant(this.nextRevision > this.#deliveredRevision, 'watch: position behind a delivered event');
  }
}

/** Watchers by the keys that they want: single keys in a hash map, ranges in a tree. */
export class WatcherIndex {
  readonly #byKey = new Map<string, Set<Watcher>>();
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

  /** A copy: the caller may add and remove. */
  all(): Watcher[] {
    return [...this.#all];
  }

  /** Appends every watcher that wants `key` to `out`. */
  match(key: string, out: Watcher[]): void {
    const set = this.#byKey.get(key);
    if (set !== undefined) for (const watcher of set) out.push(watcher);
    this.#ranges.match(key, out);
  }
}

export class GroupFeed {
  readonly source: FeedSource;
  readonly #live = new WatcherIndex();
  readonly #catchUp: CatchUp;
  readonly #timers: Runtime['timers'];
  /** The live watchers have been given everything at or below it. */
  #lastRevision: number;
  #size = 0;
  /** Who wants to know when `lastRevision` has moved. */
  #waiting = new Set<Receiver>();
  readonly #matched: Watcher[] = [];
  readonly #overflowed = new Set<Receiver>();

  constructor(source: FeedSource, runtime: Pick<Runtime, 'timers' | 'logger'>) {
    this.source = source;
    this.#timers = runtime.timers;
    this.#lastRevision = source.revision;
    this.#catchUp = new CatchUp(this, new WatcherIndex(), runtime);
    source.listen({
      events: (batch) => this.#onEvents(batch),
      advanced: (revision) => this.#onAdvance(revision),
      compacted: (revision) => {
        this.#catchUp.cancelCompacted(revision);
        this.advancePast(revision);
      },
      reset: () => this.#onReset(),
    });
  }

  get lastRevision(): number {
    return this.#lastRevision;
  }

  /** A watch from now on begins behind it. */
  get present(): number {
    return Math.max(this.#lastRevision, this.source.present);
  }

  get lagging(): number {
    return this.#catchUp.size;
  }

  /** Puts a new watcher where its start revision belongs; one below the compaction is cancelled. */
  add(watcher: Watcher): void {
    if (this.#size++ === 0) this.source.begin();
    if (watcher.nextRevision > this.#lastRevision) this.join(watcher);
    else this.#lag(watcher);
    // Not in this turn: the routing table of a snapshot moves watchers before the source announces the reset, and advancing
    // then would skip the snapshot's events.
    const { compactRevision } = this.source;
    if (this.#lastRevision < compactRevision) this.#timers.defer(() => this.advancePast(compactRevision));
  }

  /**
   * Brings the feed up to a compaction. The feed of an idle partition stays at its last event, and so do its watchers. They
   * have missed nothing, but would be cancelled as compacted when they next read history: after a move of keys or of a replica.
   */
  advancePast(compactRevision: number): void {
    if (this.#size > 0 && this.#lastRevision < compactRevision) this.source.demand(compactRevision);
  }

  remove(watcher: Watcher): void {
    if (watcher.state !== 'closed' && --this.#size === 0) {
      this.source.end();
      this.#waiting.clear();
    }
    if (watcher.state === 'synced') this.#live.remove(watcher);
    else if (watcher.state === 'lagging') this.#catchUp.remove(watcher);
    watcher.state = 'closed';
  }

  /** A receiver has room again. */
  resume(): void {
    this.#catchUp.kick();
  }

  /** Tells `receiver` when `lastRevision` has moved, once, and sees to it that it comes to `at`. */
  whenAt(at: number, receiver: Receiver): void {
    this.#waiting.add(receiver);
    this.source.demand(at);
  }

  close(): void {
    this.#catchUp.close();
    this.source.end();
  }

  /** To the live side. The watcher is on no side now. */
  join(watcher: Watcher): void {
    invariant(watcher.nextRevision > this.#lastRevision, 'watch: joined the live side with history still to read');
    watcher.state = 'synced';
    this.#live.add(watcher);
  }

  #lag(watcher: Watcher): void {
    watcher.state = 'lagging';
    this.#catchUp.add(watcher);
  }

  #onEvents(batch: RevisionEvents): void {
    const { revision, events } = batch;
    invariant(revision > this.#lastRevision, `watch: revision ${revision} after ${this.#lastRevision}`);
    this.#lastRevision = revision;
    this.#tellWaiting();
    this.#catchUp.note(batch);
    if (this.#live.size === 0) return;
    const matched = this.#matched;
    for (const event of events) {
      matched.length = 0;
      this.#live.match(toName(event.kv.key), matched);
      for (const watcher of matched) {
        // A callback of an earlier event may have closed it, or opened it for the next revision.
        if (watcher.state !== 'synced' || watcher.nextRevision > revision) continue;
        watcher.deliver(revision, event);
        if (watcher.receiver.overflowing) this.#overflowed.add(watcher.receiver);
      }
    }
    matched.length = 0;
    if (this.#overflowed.size > 0) this.#fallBehind();
  }

  #onAdvance(revision: number): void {
    if (revision <= this.#lastRevision) return;
    this.#lastRevision = revision;
    this.#tellWaiting();
  }

  #tellWaiting(): void {
    if (this.#waiting.size === 0) return;
    const waiting = this.#waiting;
    this.#waiting = new Set();
    for (const receiver of waiting) receiver.advanced();
  }

  /** Only after a whole revision: all watchers of the receiver then stand at the same next one. */
  #fallBehind(): void {
    for (const receiver of this.#overflowed) {
      for (const watcher of receiver.watchers) {
        if (watcher.feed === this && watcher.state === 'synced') this.#leave(watcher, this.#lastRevision + 1);
      }
    }
    this.#overflowed.clear();
  }

  #leave(watcher: Watcher, nextRevision: number): void {
    this.#live.remove(watcher);
    watcher.advance(nextRevision);
    this.#lag(watcher);
  }

  /** A snapshot replaced the store: what lies between is to be had from history only. */
  #onReset(): void {
    const next = this.#lastRevision + 1;
    const { revision } = this.source;
    invariant(revision >= this.#lastRevision, `watch: snapshot at ${revision} is behind ${this.#lastRevision}`);
    this.#lastRevision = revision;
    this.#catchUp.restart();
    for (const watcher of this.#live.all()) {
      if (watcher.nextRevision <= revision) this.#leave(watcher, next);
    }
    this.#catchUp.cancelCompacted(this.source.compactRevision);
    this.#tellWaiting();
  }
}
