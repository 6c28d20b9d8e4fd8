// Manages all watches of a node.

import type { AbandonedRange } from '../../proto/gen/snapshot.js';
import { errors, invariant } from '../errors.js';
import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { watchSpan } from '../mvcc/format/key-range.js';
import type { MvccEvent } from '../mvcc/state-machine-types.js';
import { isInside } from '../mvcc/tables/abandoned-revisions.js';
import type { Router } from '../placement/routing/router-types.js';
import type { Runtime, Timer } from '../runtime/ports.js';
import type { FeedSource } from './feed-source.js';
import { GroupFeed } from './group-feed.js';
import { type HeldUntil, MergedSource } from './merged-source.js';
import { type ReroutingHost, WatchRerouting } from './rerouting.js';
import type { SharedEvents } from './response.js';
import { GroupSource, PlacedSource } from './source.js';
import { Stream, type StreamHost, type WatchSink } from './watch-stream.js';
import { WatchedRanges } from './watched-ranges.js';
import { type Feed, type Receiver, Watcher } from './watcher.js';

export interface WatchHubOptions {
  readonly router: Router;
  readonly runtime: Pick<Runtime, 'clock' | 'timers' | 'random' | 'logger' | 'memory'>;
  /** With a sequencer: returns the newest revision that this node knows to be assigned. */
  readonly known?: (() => number) | undefined;
  /**
   * Idle time after which a watch with progress_notify gets a notification. Defaults to limits.watchProgressIntervalMs.
   */
  readonly progressIntervalMs?: number;
}

/** The range of a subscription. An empty or `\0` rangeEnd has the same meaning as in etcd. */
export interface SubscriptionRange {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  /** The first revision wanted; 0 means the next one after this call. */
  readonly startRevision: number;
}

/** Called synchronously when an event is applied. Its methods must be fast and must not throw. */
export interface SubscriptionListener {
  /** Called once per event, in (revision, sub-revision) order. May close the subscription. */
  event(revision: number, event: MvccEvent): void;
  /** Called if undelivered history has been compacted. The subscription is then closed. */
  compacted(compactRevision: number): void;
}

/** The interface through which a client's Watch RPC drives its watches. */
export type WatchStream = Pick<Stream, 'request' | 'refuse' | 'drained' | 'close' | 'watchers'>;

/** A watch inside the node. `close` is idempotent, and the listener is not called after it returns. */
export type Subscription = Pick<LocalSubscription, 'close' | 'startRevision'>;

export type WatchHub = Pick<
  Hub,
  | 'open'
  | 'subscribe'
  | 'streams'
  | 'watchers'
  | 'slowWatchers'
  | 'laggingWatchers'
  | 'countBelow'
  | 'cancelBelow'
  | 'close'
>;

/**
 * Create the hub in the same event-loop tick in which the groups' stores are opened. It receives every event from then
 * on.
 */
export function createWatchHub(options: WatchHubOptions): WatchHub {
  return new Hub(options);
}

/** How many times per progress interval the hub checks for idle watches. */
const PROGRESS_CHECKS = 8;

const isMerged = ({ source }: Feed): boolean => source instanceof MergedSource;

export class Hub implements StreamHost, ReroutingHost {
  readonly blockedStreams = new Set<Stream>();
  readonly #router: Router;
  readonly #runtime: WatchHubOptions['runtime'];
  readonly #known: (() => number) | undefined;
  readonly #feeds = new Map<number, GroupFeed>();
  /**
   * The feeds for watches over several partitions, by the list of partitions that they leave out. Each is created for
   * its first watch. One leaves out nothing; a change of the partitions that have placement rules can add another,
   * and so can a backup that continues without a partition.
   */
  readonly #mergedFeeds = new Map<string, GroupFeed>();
  readonly #mergedSources: MergedSource[] = [];
  readonly #streams = new Set<Stream>();
  readonly #subscriptions = new Set<LocalSubscription>();
  /** Client watches that requested progress notifications. */
  readonly #notified = new Set<Watcher>();
  readonly #progressIntervalMs: number;
  readonly #progressTimer: Timer;
  readonly #rerouting: WatchRerouting;
  /** The newest skip in the role of any group. A partition here may deliver later writes before the system group has it. */
  #skipped: AbandonedRange = { after: 0, until: 0 };

  constructor(options: WatchHubOptions) {
    this.#router = options.router;
    this.#runtime = options.runtime;
    this.#progressIntervalMs = options.progressIntervalMs ?? limits.watchProgressIntervalMs;
    this.#known = options.known;
    for (const group of options.router.groups) this.#feedOf(group);
    this.#rerouting = new WatchRerouting(this, options.runtime.timers);
    options.router.onChange(() => {
      for (const source of this.#mergedSources) source.follow();
      this.#rerouting.follow(options.router.routes);
    });
    // A partition without a replica here reports its compaction only with its next response, which may take seconds.
    options.router.system.store.onCompact((revision) => {
      for (const feed of this.#allFeeds) feed.advancePast(revision);
    });
    for (const { store } of new Set([options.router.system, ...options.router.groups])) {
      const followRole = (): void => this.#cancelAbandoned(store.standby.role.abandoned);
      followRole();
      store.standby.onChange(followRole);
    }
    const checkIntervalMs = Math.max(1, this.#progressIntervalMs / PROGRESS_CHECKS);
    this.#progressTimer = options.runtime.timers.every(checkIntervalMs, () => this.#notifyProgress());
  }

  get streams(): number {
    return this.#streams.size;
  }

  get watchers(): number {
    let count = this.#subscriptions.size;
    for (const stream of this.#streams) count += stream.size;
    return count;
  }

  /**
   * Counts the client watches whose range includes keys with this prefix, which is given as a latin1 string of its
   * bytes.
   */
  countBelow(prefix: string): number {
    let count = 0;
    for (const stream of this.#streams) {
      for (const { key, end = key } of stream.watchers) {
        if (key.startsWith(prefix) || (key < prefix && end > prefix)) count++;
      }
    }
    return count;
  }

  get slowWatchers(): number {
    let count = 0;
    for (const feed of this.#feeds.values()) count += feed.lagging;
    for (const feed of this.#mergedFeeds.values()) count += feed.lagging;
    return count;
  }

  open(sink: WatchSink): WatchStream {
    const stream = new Stream(this, sink);
    this.#streams.add(stream);
    return stream;
  }

  /** Opens a watch inside the node. Throws RpcError for an empty range. */
  subscribe(range: SubscriptionRange, listener: SubscriptionListener): Subscription {
    const span = watchSpan(range.key, range.rangeEnd);
    if (span === undefined) throw errors.watchRangeEmpty();
    const feed = this.feedFor(range.key, range.rangeEnd, range.startRevision);
    // Start at the feed's position, not at the newest known revision, because the subscriber may read a replica that is
    // behind that.
    const startRevision = range.startRevision > 0 ? range.startRevision : feed.lastRevision + 1;
    const subscription = new LocalSubscription(startRevision, listener, () => this.#subscriptions.delete(subscription));
    this.#subscriptions.add(subscription);
    subscription.start(
      new Watcher(0, feed, subscription, { span, startRevision, prevKv: false, noPut: false, noDelete: false }),
    );
    return subscription;
  }

  /**
   * Cancels, as compacted, the watches of a recovered partition that began below `revision`. They may have delivered
   * writes that the partition has lost.
   */
  cancelBelow(partition: number, revision: number): void {
    for (const watcher of [...this.allWatchers()]) {
      const { feed, state, nextRevision } = watcher;
      if (feed !== this.#feeds.get(partition) && !isMerged(feed)) continue;
      if (state === 'closed' || nextRevision >= revision || watcher.receiver.without?.includes(partition)) continue;
      feed.remove(watcher);
      watcher.receiver.compacted(watcher, revision);
    }
  }

  /** Cancels the client watches that wait at a standby for a revision which its forced promotion has skipped. */
  #cancelAbandoned(abandoned: AbandonedRange | undefined): void {
    if (abandoned === undefined || abandoned.until <= this.#skipped.until) return;
    this.#skipped = abandoned;
    const streams = [...this.#streams].filter(({ crossesSkips }) => !crossesSkips);
    for (const watcher of streams.flatMap(({ watchers }) => [...watchers])) {
      const { feed, state, nextRevision } = watcher;
      if (state === 'closed' || !isInside(abandoned, nextRevision)) continue;
      feed.remove(watcher);
      watcher.receiver.compacted(watcher, abandoned.until);
    }
  }

  close(): void {
    this.#progressTimer.cancel();
    this.#rerouting.close();
    for (const stream of [...this.#streams]) stream.close();
    for (const subscription of [...this.#subscriptions]) subscription.close();
    for (const feed of this.#allFeeds) feed.close();
  }

  // ---- called by streams and by rerouting ----

  /** The event feed of the groups that own the key range or have owned it since `startRevision` (0 means now). */
  feedFor(key: Uint8Array, rangeEnd: Uint8Array, startRevision: number, without?: readonly number[]): GroupFeed {
    if (without !== undefined && without.length > 0) return this.#mergedFeedWithout(without);
    const { routes } = this.#router;
    const groups = routes.forRange(key, rangeEnd, startRevision);
    const [group] = groups;
    if (group !== undefined && groups.length === 1) return this.#feedOf(group);
    // H8: a range without placed keys must not wait for the partitions of rules, whose regions may be cut off. If a rule
    // is added for any of its keys, rerouting moves the watch to the complete feed before the first key moves (H4).
    const { placedOwners } = routes.view;
    return this.#mergedFeedWithout(groups.some(({ id }) => placedOwners.includes(id)) ? [] : placedOwners);
  }

  notAbandoned(revision: number): number {
    const earliest = isInside(this.#skipped, revision) ? this.#skipped.until : revision;
    return this.#router.system.store.abandoned.next(earliest);
  }

  *allWatchers(): Generator<Watcher> {
    for (const { watchers } of [...this.#streams, ...this.#subscriptions]) yield* [...watchers];
  }

  /** Nothing may open or close a watch during the iteration. */
  *laggingWatchers(): Generator<Watcher> {
    if (this.slowWatchers === 0) return;
    for (const receivers of [this.#streams, this.#subscriptions])
      for (const receiver of receivers) yield* receiver.lagging;
  }

  added(watcher: Watcher): void {
    if (isMerged(watcher.feed)) this.#rerouting.added(watcher);
  }

  /** The newest revision known to be assigned. Even without a sequencer, a standby or a promotion can skip some without an event. */
  known(): number {
    return this.#known?.() ?? Math.max(0, ...[...this.#feeds.values()].map(({ present }) => present));
  }

  /** The newest revision of any group, for responses that belong to no watch. */
  revision(): number {
    let revision = this.known();
    for (const feed of this.#feeds.values()) revision = Math.max(revision, feed.lastRevision);
    return revision;
  }

  opened(watcher: Watcher): void {
    this.#notified.add(watcher);
  }

  closed(watcher: Watcher): void {
    this.#notified.delete(watcher);
  }

  streamClosed(stream: Stream): void {
    this.#streams.delete(stream);
    this.blockedStreams.delete(stream);
  }

  get timers(): StreamHost['timers'] {
    return this.#runtime.timers;
  }

  nowMs(): number {
    return this.#runtime.clock.monotonicMs();
  }

  get #allFeeds(): GroupFeed[] {
    return [...this.#feeds.values(), ...this.#mergedFeeds.values()];
  }

  #feedOf(group: GroupHandle): GroupFeed {
    return this.#feeds.getOrInsertComputed(group.id, () => new GroupFeed(this.#sourceOf(group), this.#runtime));
  }

  #sourceOf(group: GroupHandle, ranges = new WatchedRanges()): FeedSource {
    const { clock, timers, random } = this.#runtime;
    // Without a sequencer there is one partition, and every member has a replica of it.
    return this.#known === undefined
      ? new GroupSource(group, timers, () => 0)
      : new PlacedSource({
          group,
          clock,
          timers,
          random,
          ranges,
          known: this.#known,
          rulesRank: () => this.#router.routes.view.rank,
        });
  }

  #mergedFeedWithout(partitions: readonly number[]): GroupFeed {
    const existing = this.#mergedFeeds.get(partitions.join());
    if (existing !== undefined) return existing;
    const known = this.#known;
    invariant(known !== undefined, 'watch: several partitions without a sequencer');
    const router = this.#router;
    const ranges = new WatchedRanges();
    const sources = router.groups
      .filter(({ id }) => !partitions.includes(id))
      .map((group) => this.#sourceOf(group, ranges));
    const heldUntil: HeldUntil = (id) => router.routes.view.heldUntil(id as number);
    const source = new MergedSource(sources, this.#runtime.timers, known, heldUntil);
    const feed = new GroupFeed(source, this.#runtime);
    this.#mergedSources.push(source);
    this.#mergedFeeds.set(partitions.join(), feed);
    return feed;
  }

  #notifyProgress(): void {
    for (const watcher of this.#notified) {
      if (watcher.receiver instanceof Stream) watcher.receiver.notifyProgress(watcher, this.#progressIntervalMs);
    }
  }
}

/** A watch inside the node. Its listener gets events synchronously, as they are applied. */
class LocalSubscription implements Receiver {
  readonly hasRoom = true;
  readonly isEncoding = false;
  readonly isStalled = false;
  readonly watchers: Watcher[] = [];
  readonly lagging = new Set<Watcher>();
  /** The first revision whose events the listener gets. */
  readonly startRevision: number;
  readonly #listener: SubscriptionListener;
  readonly #closed: () => void;

  constructor(startRevision: number, listener: SubscriptionListener, closed: () => void) {
    this.startRevision = startRevision;
    this.#listener = listener;
    this.#closed = closed;
  }

  start(watcher: Watcher): void {
    this.watchers.push(watcher);
    watcher.feed.add(watcher);
  }

  close(): void {
    const watcher = this.watchers.pop();
    if (watcher === undefined) return;
    watcher.feed.remove(watcher);
    this.#closed();
  }

  hasRoomFor(): boolean {
    return true;
  }

  admits(): boolean {
    return true;
  }

  event(_watcher: Watcher, revision: number, event: MvccEvent): void {
    this.#listener.event(revision, event);
  }

  events(watcher: Watcher, revision: number, { events }: SharedEvents): void {
    for (const event of events) if (watcher.state !== 'closed') this.#listener.event(revision, event);
  }

  compacted(_watcher: Watcher, compactRevision: number): void {
    this.watchers.pop();
    this.#closed();
    this.#listener.compacted(compactRevision);
  }

  caughtUp(): void {}

  advanced(): void {}
}
