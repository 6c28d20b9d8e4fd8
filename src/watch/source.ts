// Sources of a feed's events: a group's local replica, one on another node (remote-source.ts), or all
// partitions merged (merged-source.ts).

import type { GroupHandle } from '../multiraft/group-handle.js';
import { KeptHistory } from '../multiraft/remote/kept-history.js';
import { pageAtLeader } from '../multiraft/remote/replica-reader.js';
import { ReplicaView } from '../multiraft/remote/replica-view.js';
import type { Interval } from '../mvcc/format/key-range.js';
import { pagesOf, type Stretch } from '../mvcc/read/history.js';
import type { WatchedKeys } from '../mvcc/read/watched-history.js';
import type { MvccEvent } from '../mvcc/state-machine-types.js';
import type { Timer, Timers } from '../runtime/ports.js';
import { retryPauses } from '../runtime/retry.js';
import type { FeedSource, SourceListener } from './feed-source.js';
import { RemoteSource, type RemoteSourceOptions } from './remote-source.js';
import type { WatchedRanges } from './watched-ranges.js';

/** The events of a local replica. Its log is in revision order, so each event is announced when it is applied (D3). */
export class GroupSource implements FeedSource {
  readonly kept: KeptHistory;
  readonly #group: GroupHandle;
  readonly #timers: Timers;
  readonly #known: () => number;
  #listener: SourceListener | undefined;
  #wanted = 0;
  /**
   * Whether a ReadIndex request is in flight. One at a time is enough, since the next one covers everything demanded
   * meanwhile.
   */
  #isReadIndexPending = false;
  #retry: Timer | undefined;

  /** `known` returns the newest revision that this node knows to be assigned. */
  constructor(group: GroupHandle, timers: Timers, known: () => number) {
    this.#group = group;
    this.#timers = timers;
    this.#known = known;
    this.kept = new KeptHistory(group.store, timers, () => this.#listener?.neededAfter() ?? Number.POSITIVE_INFINITY);
  }

  get id(): number {
    return this.#group.id;
  }

  get revision(): number {
    return this.#group.closed.revision;
  }

  get present(): number {
    return Math.max(this.revision, this.#known());
  }

  get compactRevision(): number {
    return this.#group.store.compactRevision;
  }

  history(from: number, to: number, eventsMax: number, keys: WatchedKeys): Promise<Stretch> {
    return this.#group.store.watchedHistory(from, to, eventsMax, keys, this.kept.pinFor(from));
  }

  sweepAt(revision: number, keys: Interval): Promise<void> | undefined {
    return this.#group.store.sweepAt(revision, keys);
  }

  pages(revision: number, keys: () => WatchedKeys): AsyncIterable<readonly MvccEvent[]> {
    return pagesOf((sub) => this.#group.store.revisionPage(revision, sub, keys(), this.kept.pinFor(revision)));
  }

  listen(listener: SourceListener): void {
    const { store, closed } = this.#group;
    this.#listener = listener;
    // Watchers read a mass deletion from history, where it is whole.
    store.onMassDeletion((mayChange) => listener.reset(mayChange, true));
    store.onEvents((batch) => void (batch.isPart || listener.events(batch)));
    closed.onAdvance(() => listener.advanced(this.revision));
    store.onCompact((revision) => {
      listener.compacted(revision);
      // The feed may just have advanced to the compaction.
      this.kept.trim();
    });
    store.onReset(() => listener.reset());
  }

  begin(): void {
    this.kept.open();
  }

  /** Stops retrying. A request in flight may still complete. */
  end(): void {
    this.kept.close();
    this.#wanted = 0;
    this.#retry?.cancel();
    this.#retry = undefined;
  }

  /**
   * Sends a ReadIndex request only if the replica is not yet known to have all events up to `at`, so an idle watch
   * costs no messages.
   */
  demand(at: number): void {
    if (at > this.#wanted) this.#wanted = at;
    if (this.#retry === undefined) this.#requestReadIndex();
  }

  #requestReadIndex(): void {
    if (this.#isReadIndexPending) return;
    // A write that changed nothing may have advanced the revision without notifying the listener.
    if (this.revision >= this.#wanted) return this.#listener?.advanced(this.revision);
    this.#isReadIndexPending = true;
    const requested = this.#wanted;
    const onSettled = (): void => {
      this.#isReadIndexPending = false;
      // A higher revision may have been demanded meanwhile.
      if (this.revision >= requested) return this.#requestReadIndex();
      // There is no leader, or it has not seen the demanded revision yet.
      this.#retry ??= this.#timers.after(retryPauses.requestMs, () => {
        this.#retry = undefined;
        this.#requestReadIndex();
      });
    };
    this.#group.readIndex().then(onSettled, onSettled);
  }
}

/**
 * The events of a partition whose replicas can move. They come from the local replica while there is one, otherwise
 * from a replica on another node.
 */
export class PlacedSource implements FeedSource {
  readonly ranges: WatchedRanges;
  readonly #group: GroupHandle;
  readonly #timers: Timers;
  readonly #local: GroupSource;
  readonly #remote: RemoteSource;
  /** The source whose events are announced. Invariant: `revision` never decreases when it is switched. */
  #active: FeedSource;
  #open = false;
  #wanted = 0;
  #listener: SourceListener | undefined;

  constructor(options: RemoteSourceOptions) {
    const { group, timers } = options;
    this.ranges = options.ranges;
    this.#group = group;
    this.#timers = timers;
    this.#local = new GroupSource(group, timers, options.known);
    this.#remote = new RemoteSource(options);
    this.#active = group.isHere ? this.#local : this.#remote;
    group.onMoved(() => this.#moved());
  }

  get id(): number {
    return this.#group.id;
  }

  get revision(): number {
    return this.#active.revision;
  }

  get present(): number {
    return this.#active.present;
  }

  get compactRevision(): number {
    return this.#active.compactRevision;
  }

  history(from: number, to: number, eventsMax: number, keys: WatchedKeys): Promise<Stretch> {
    // Once the merged feed of all partitions no longer waits for this one, the local replica may be behind `to`. Read
    // from the leader then.
    const source = this.#active.revision < to ? this.#remote : this.#active;
    return source.history(from, to, eventsMax, keys);
  }

  sweepAt(revision: number, keys: Interval): Promise<void> | undefined {
    return this.#active.sweepAt?.(revision, keys);
  }

  pages(revision: number, keys: () => WatchedKeys): AsyncIterable<readonly MvccEvent[]> {
    const group = this.#group;
    // The local replica may be removed between two pages, or while one is read.
    return pagesOf(async (sub) => {
      const replica = this.#local.revision < revision ? undefined : ReplicaView.of(group);
      if (replica === undefined) return pageAtLeader(group, revision, sub, keys());
      return replica.read((store) => store.revisionPage(revision, sub, keys(), this.#local.kept.pinFor(revision)));
    });
  }

  listen(listener: SourceListener): void {
    this.#listener = listener;
    // The remote source needs no filter, because it announces nothing while closed.
    this.#remote.listen(listener);
    const isLocalActive = (): boolean => {
      if (this.#active === this.#local) return true;
      // The local replica may have caught up with the remote source. Defer the switch until it has notified its other
      // listeners.
      if (this.#group.isHere) this.#timers.defer(() => this.#switchToLocal());
      return false;
    };
    this.#local.listen({
      events: (batch) => void (isLocalActive() && listener.events(batch)),
      advanced: (revision) => void (isLocalActive() && listener.advanced(revision)),
      compacted: (revision) => void (isLocalActive() && listener.compacted(revision)),
      reset: (mayChange, isKept) => void (isLocalActive() && listener.reset(mayChange, isKept)),
      neededAfter: () => listener.neededAfter(),
    });
  }

  begin(): void {
    this.#open = true;
    this.#active.begin();
  }

  end(): void {
    this.#open = false;
    this.#wanted = 0;
    this.#active.end();
    this.#local.end();
  }

  demand(at: number): void {
    if (at > this.#wanted) this.#wanted = at;
    this.#active.demand(at);
  }

  #moved(): void {
    if (this.#group.isHere) return this.#switchToLocal();
    if (this.#active === this.#remote) return;
    const { revision } = this.#local;
    this.#local.end();
    this.#active = this.#remote;
    this.#remote.revision = revision;
    // A write that changed nothing may have advanced the revision silently, and the remote source announces only later
    // ones.
    this.#listener?.advanced(revision);
    if (!this.#open) return;
    this.#remote.resume(revision);
    this.#remote.demand(this.#wanted);
  }

  /**
   * Switches to the local replica, but only once it has caught up with the remote source. Otherwise events would be
   * announced twice.
   */
  #switchToLocal(): void {
    if (!this.#group.isHere || this.#active === this.#local) return;
    if (this.#local.revision < this.#remote.revision) return this.#local.demand(this.#remote.revision);
    this.#remote.end();
    this.#active = this.#local;
    if (this.#open) this.#local.begin();
    // The local replica's events beyond the remote source's revision were not forwarded, so watchers must read them
    // from history.
    this.#listener?.reset();
    if (this.#open) this.#local.demand(this.#wanted);
  }
}
