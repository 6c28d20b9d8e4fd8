// The watches of one client stream. Watch IDs, the order of created, canceled and event responses, and progress follow
// etcd's Watch service.

import { unpooled } from '../../proto/buffers.js';
import { FilterType, type WatchCreateRequest, type WatchRequest } from '../../proto/gen/rpc.js';
import { errors, type RpcError } from '../errors.js';
import { limits } from '../limits.js';
import { watchSpan } from '../mvcc/format/key-range.js';
import type { MvccEvent } from '../mvcc/state-machine-types.js';
import type { MemoryHold } from '../rpc/memory-budget.js';
import type { Timer, Timers } from '../runtime/ports.js';
import { response, type SharedEvents } from './response.js';
import { SendQueue, type Sink } from './send-queue.js';
import { type Feed, type Receiver, Watcher } from './watcher.js';

/** The watch_id of responses that belong to no watch. */
const NO_WATCH = -1;

/** The destination of responses. The API adapter implements it on top of the transport's stream. */
export interface WatchSink extends Sink {
  /** See Receiver. */
  isEncoding?(): boolean;
  /** Ends the stream with this error. */
  fail?(error: RpcError): void;
  /** The hold on the member's memory budget to which the stream's watches are charged. */
  readonly memory?: MemoryHold | undefined;
  /** @internal Whether memory is short because of requests, which will end, rather than because of watches. */
  isShortagePassing?(): boolean;
  readonly client?: Receiver['client'];
  readonly without?: Receiver['without'];
  /** @internal Whether its reader has only this cluster's own changes, and so has seen none that a recovery has abandoned. */
  readonly crossesSkips?: boolean;
}

/** What a stream needs from the hub. */
export interface StreamHost {
  readonly timers: Pick<Timers, 'after'>;
  /** The open streams whose transport is full. Each stream adds and removes itself. */
  readonly blockedStreams: Set<Stream>;
  feedFor(key: Uint8Array, rangeEnd: Uint8Array, startRevision: number, without?: readonly number[]): Feed;
  /** The first revision at or after this one that no recovery has abandoned. */
  notAbandoned(revision: number): number;
  known(): number;
  revision(): number;
  nowMs(): number;
  /** Called for every new watch. */
  added(watcher: Watcher): void;
  /** Starts progress notifications for a watch. */
  opened(watcher: Watcher): void;
  /** Stops progress notifications for a watch. */
  closed(watcher: Watcher): void;
  streamClosed(stream: Stream): void;
}

interface Watch {
  readonly watcher: Watcher;
  readonly fragment: boolean;
  readonly progressNotify: boolean;
  /** Bytes charged to the memory budget for this watch. */
  readonly heldBytes: number;
  /** Monotonic time of this watch's last response. */
  lastSentMs: number;
  /** A progress notification is due once the feed reaches this revision. */
  progressAt: number | undefined;
}

/** One client's watch stream. The sink fills in the header fields other than `revision`. */
export class Stream implements Receiver {
  readonly #host: StreamHost;
  readonly #sink: WatchSink;
  readonly #sendQueue: SendQueue;
  readonly #byId = new Map<number, Watch>();
  readonly #byWatcher = new Map<Watcher, Watch>();
  #nextId = 0;
  /** The most watches that were open at once since no response without events was queued. */
  #sizeMax = 0;
  /**
   * The revision that all watches must reach, synced, before the pending progress request gets its response; undefined
   * if none is pending. Several requests share one response.
   */
  #progressAt: number | undefined;
  /**
   * The higher revision needed by the newest progress request that arrived meanwhile. It is served next, so that no
   * request starves.
   */
  #progressNext: number | undefined;
  /** Set while the send queue defers the events above `#progressAt`. It ends the deferral if that takes too long. */
  #deferral: Timer | undefined;
  #closed = false;
  #isScheduled = false;
  /** While the transport is full: since when the client has accepted nothing. */
  #blockedSinceMs: number | undefined;
  /** The last live revision for which there was buffer space. */
  #admitted = 0;
  /**
   * Each time the client has read, lagging watches may queue one chunk of history, even if the transport is full again. Synced
   * watches can keep it full for as long as their load lasts. The turn is `taken` until the chunk has been queued.
   */
  #historyTurn: 'none' | 'offered' | 'taken' = 'none';
  readonly lagging = new Set<Watcher>();

  constructor(host: StreamHost, sink: WatchSink) {
    this.#host = host;
    this.#sink = sink;
    this.#sendQueue = new SendQueue(sink);
  }

  /** Number of open watches. */
  get size(): number {
    return this.#byId.size;
  }

  request(request: WatchRequest): void {
    if (this.#closed) return;
    if (request.createRequest !== undefined) this.#create(request.createRequest);
    else if (request.cancelRequest !== undefined) this.#cancel(request.cancelRequest.watchId);
    else if (request.progressRequest !== undefined) this.#wantProgress(this.#host.known());
    else return;
    this.#requested();
  }

  #requested(): void {
    // A client may create and cancel any number of watches faster than it reads the responses.
    this.#sizeMax = Math.max(this.#sizeMax, this.size);
    if (this.#sendQueue.controls > limits.watchStreamControlsMax + 2 * this.#sizeMax)
      this.#giveUp(errors.tooManyRequests());
    else this.#schedule();
  }

  /** Rejects a create request, for a watch that the caller is not permitted to open. */
  refuse(reason: string): void {
    if (this.#closed) return;
    this.#refuse(reason);
    this.#requested();
  }

  /** Call when the transport can accept more responses. */
  drained(): void {
    this.#sendQueue.unblock();
    this.#blockedSinceMs = undefined;
    this.#host.blockedStreams.delete(this);
    this.#historyTurn = 'offered';
    this.#send();
  }

  /** Ends all watches of the stream without sending responses. Idempotent. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#deferral?.cancel();
    for (const { watcher } of [...this.#byId.values()]) this.#drop(watcher);
    this.#host.streamClosed(this);
  }

  // ---- Receiver ----

  get watchers(): Iterable<Watcher> {
    return this.#byWatcher.keys();
  }

  get client(): Receiver['client'] {
    return this.#sink.client;
  }

  get crossesSkips(): boolean {
    return this.#sink.crossesSkips === true;
  }

  get without(): Receiver['without'] {
    return this.#sink.without;
  }

  get hasRoom(): boolean {
    const mayQueue = !this.#sendQueue.blocked || this.#historyTurn !== 'none';
    return mayQueue && this.#sendQueue.bytes < this.#bufferBytesMax / 2;
  }

  /** The memory budget counts a large response only once the transport has it, so none may wait here beyond the buffer's limit. */
  hasRoomFor(bytes: number): boolean {
    return this.hasRoom && (!this.#sendQueue.blocked || this.#sendQueue.bytes + bytes <= this.#bufferBytesMax);
  }

  admits(revision: number): boolean {
    if (revision !== this.#admitted && this.#sendQueue.bytes > this.#bufferBytesMax) return false;
    this.#admitted = revision;
    return true;
  }

  /** One client may pause during a burst, but many that have stopped reading must not fill the member's memory. */
  get #bufferBytesMax(): number {
    if (this.#blockedSinceMs === undefined) return limits.watchStreamBufferBytesMax;
    const share = limits.watchBlockedStreamsBytes / this.#host.blockedStreams.size;
    return Math.min(share, limits.watchStreamBufferBytesMax);
  }

  get isEncoding(): boolean {
    return this.#sink.isEncoding?.() ?? false;
  }

  get isStalled(): boolean {
    if (this.#blockedSinceMs === undefined) return false;
    const nowMs = this.#host.nowMs();
    if (this.isEncoding) this.#blockedSinceMs = nowMs;
    return nowMs - this.#blockedSinceMs > limits.watchStallMs;
  }

  events(watcher: Watcher, revision: number, shared: SharedEvents): void {
    this.#takeHistoryTurn();
    this.#sendQueue.events(watcher, revision, shared, this.#byWatcher.get(watcher)?.fragment ?? false);
    this.#schedule();
  }

  event(watcher: Watcher, revision: number, event: MvccEvent): void {
    if (watcher.state === 'lagging') this.#takeHistoryTurn();
    this.#sendQueue.event(watcher, revision, event, this.#byWatcher.get(watcher)?.fragment ?? false);
    this.#schedule();
  }

  #takeHistoryTurn(): void {
    if (this.#historyTurn === 'offered') this.#historyTurn = 'taken';
  }

  compacted(watcher: Watcher, compactRevision: number, reason = ''): void {
    this.#forget(watcher);
    const message = response(watcher.id, 0);
    message.canceled = true;
    message.compactRevision = compactRevision;
    message.cancelReason = reason;
    this.#sendQueue.control(message);
    this.#schedule();
  }

  caughtUp(_watcher: Watcher): void {
    if (this.#progressAt !== undefined) this.#schedule();
  }

  advanced(): void {
    this.#schedule();
  }

  // ---- sending ----

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    // A microtask runs after the current apply batch has emitted all its events, and before any other task.
    queueMicrotask(this.#flush);
  }

  readonly #flush = (): void => {
    this.#isScheduled = false;
    this.#send();
  };

  /** Sends the queued responses, then resumes lagging watches if there is buffer space. */
  #send(): void {
    if (this.#closed) return;
    if (this.#historyTurn === 'taken') this.#historyTurn = 'none';
    this.#respondToProgressRequest();
    const now = this.#host.nowMs();
    this.#sendQueue.flush((watcher) => {
      const watch = this.#byWatcher.get(watcher);
      if (watch !== undefined) watch.lastSentMs = now;
    });
    if (this.#sendQueue.blocked && !this.#closed) {
      this.#blockedSinceMs ??= now;
      this.#host.blockedStreams.add(this);
    }
    if (this.#sendQueue.controls === 0) this.#sizeMax = this.size;
    if (this.lagging.size > 0 && this.hasRoom) this.#resume();
  }

  /** Sends a progress notification if the watch is synced and has been idle for the interval. */
  notifyProgress(watcher: Watcher, intervalMs: number): void {
    const watch = this.#byWatcher.get(watcher);
    if (watch === undefined || watcher.state !== 'synced' || this.#sendQueue.blocked || this.#sendQueue.holds(watcher))
      return;
    const now = this.#host.nowMs();
    if (now - watch.lastSentMs < intervalMs || this.#deferral !== undefined) return;
    const { feed } = watcher;
    watch.progressAt ??= this.#host.known();
    if (this.#waitsFor(watcher, watch.progressAt)) return;
    watch.progressAt = undefined;
    watch.lastSentMs = now;
    this.#sendQueue.progress(watcher.id, feed.lastRevision);
    this.#schedule();
  }

  /**
   * Whether the watch's feed has yet to reach `at` or the watch's start. Progress must not be reported below the start:
   * another member may have delivered everything before it, and the client would resume from the lower revision.
   */
  #waitsFor({ feed, nextRevision }: Watcher, at: number): boolean {
    const begin = nextRevision - 1;
    if (feed.lastRevision >= Math.max(at, begin)) return false;
    // A feed cannot advance to a revision that is not yet assigned, so request at most the newest known one.
    feed.whenAt(Math.max(at, Math.min(begin, this.#host.known())), this);
    return true;
  }

  #create(request: WatchCreateRequest): void {
    const { startRevision } = request;
    if (startRevision < 0) return this.#refuse(errors.compacted().message);
    const span = watchSpan(request.key, request.rangeEnd);
    if (span === undefined) return this.#refuse('mvcc: watcher range is empty');
    if (request.watchId !== 0 && this.#byId.has(request.watchId)) {
      // A deferred refusal could follow the cancellation of the watch that has the ID.
      this.#endDeferral();
      return this.#refuse('mvcc: duplicate watch ID provided on the WatchStream');
    }
    const { memory } = this.#sink;
    // The range bounds are stored both as bytes and as strings.
    const heldBytes = limits.watchOverheadBytes + 3 * (request.key.length + request.rangeEnd.length);
    if (memory?.take(heldBytes) === false) {
      // etcd's clients reopen a stream that has failed, but never a watch that was cancelled.
      const refusal = memory.budget.refusal();
      return this.#sink.isShortagePassing?.() === true ? this.#giveUp(refusal) : this.#refuse(refusal.message);
    }
    // Copy the keys, because the originals would keep the whole request in memory.
    const key = request.key.length === 0 ? Buffer.of(0) : unpooled(request.key);
    const feed = this.#host.feedFor(key, unpooled(request.rangeEnd), startRevision, this.without);
    const watcher = new Watcher(request.watchId === 0 ? this.#assignId() : request.watchId, feed, this, {
      span,
      startRevision: startRevision > 0 ? startRevision : feed.present + 1,
      prevKv: request.prevKv,
      noPut: request.filters.includes(FilterType.NOPUT),
      noDelete: request.filters.includes(FilterType.NODELETE),
    });
    const { fragment, progressNotify } = request;
    const watch: Watch = {
      watcher,
      fragment,
      progressNotify,
      heldBytes,
      lastSentMs: this.#host.nowMs(),
      progressAt: undefined,
    };
    this.#byId.set(watcher.id, watch);
    this.#byWatcher.set(watcher, watch);
    if (progressNotify) this.#host.opened(watcher);
    const created = response(watcher.id, feed.present);
    created.created = true;
    this.#sendQueue.control(created);
    const resumesAt = this.#host.notAbandoned(startRevision);
    const beginsAtSkip = this.crossesSkips && this.#host.notAbandoned(startRevision - 1) < startRevision;
    if (resumesAt > startRevision && !beginsAtSkip)
      return this.compacted(watcher, Math.max(resumesAt, feed.source.compactRevision));
    feed.add(watcher);
    this.#host.added(watcher);
  }

  #assignId(): number {
    while (this.#byId.has(this.#nextId)) this.#nextId++;
    return this.#nextId++;
  }

  #refuse(reason: string): void {
    const message = response(NO_WATCH, this.#host.revision());
    message.created = true;
    message.canceled = true;
    message.cancelReason = reason;
    this.#sendQueue.control(message);
  }

  /** Cancels a watch. An unknown ID gets no response. */
  #cancel(id: number): void {
    const watch = this.#byId.get(id);
    if (watch === undefined) return;
    this.#drop(watch.watcher);
    const message = response(id, this.#host.revision());
    message.canceled = true;
    this.#sendQueue.control(message);
  }

  #drop(watcher: Watcher): void {
    watcher.feed.remove(watcher);
    this.#forget(watcher);
  }

  #forget(watcher: Watcher): void {
    const watch = this.#byWatcher.get(watcher);
    if (watch === undefined) return;
    this.#byWatcher.delete(watcher);
    this.#byId.delete(watcher.id);
    this.#sink.memory?.add(-watch.heldBytes);
    if (watch.progressNotify) this.#host.closed(watcher);
  }

  #wantProgress(at: number): void {
    if (this.#progressAt === undefined) this.#progressAt = at;
    // A watch that was created during a deferral does not get the pending response.
    else if (at > this.#progressAt || this.#deferral !== undefined) this.#progressNext = at;
  }

  /**
   * Responds to the pending progress request if possible. All events up to the reported revision precede the response
   * in the send queue, because all watches are synced and a feed queues a revision's events as soon as it advances to it.
   * No later event precedes it: etcd's Go client moves every watch to that revision, also backwards.
   */
  #respondToProgressRequest(): void {
    const at = this.#progressAt;
    if (at === undefined) return;
    if (this.#deferral !== undefined) return this.#respondBeforeDeferred(at);
    if (this.lagging.size > 0) return;
    let revision = this.size === 0 ? this.#host.revision() : Number.MAX_SAFE_INTEGER;
    let furthest = this.#sendQueue.revision;
    let behind = false;
    for (const watcher of this.#byWatcher.keys()) {
      revision = Math.min(revision, watcher.feed.lastRevision);
      furthest = Math.max(furthest, watcher.nextRevision - 1);
      if (this.#waitsFor(watcher, at)) behind = true;
    }
    if (behind) return;
    if ((this.#progressNext ?? 0) <= Math.max(revision, furthest)) this.#progressNext = undefined;
    if (revision >= furthest) return this.#respond(revision);
    // Under load, some partition is always ahead, so its events must wait for the others. That begins only now that
    // all have reached `at`, so that an unavailable partition does not delay them at every request.
    this.#progressAt = furthest;
    this.#sendQueue.deferAbove(furthest);
    this.#deferral = this.#host.timers.after(limits.watchProgressDeferralMsMax, () => {
      this.#endDeferral();
      this.#schedule();
    });
    this.#respondBeforeDeferred(furthest);
  }

  #respondBeforeDeferred(at: number): void {
    const behind = [...this.watchers].filter((watcher) => watcher.position <= at && !this.#sendQueue.defers(watcher));
    for (const { feed } of behind) if (feed.lastRevision < at) feed.whenAt(at, this);
    if (behind.length === 0) this.#respond(at);
    // Deferred events must not fill the buffer, because the watches would lag and a compaction could cancel them.
    if (behind.length === 0 || this.#sendQueue.bytes >= limits.watchStreamBufferBytesMax / 2) this.#endDeferral();
  }

  #endDeferral(): void {
    this.#deferral?.cancel();
    this.#deferral = undefined;
    this.#sendQueue.release();
  }

  #respond(revision: number): void {
    this.#progressAt = this.#progressNext;
    this.#progressNext = undefined;
    if (this.#progressAt !== undefined) this.#schedule();
    this.#sendQueue.progress(NO_WATCH, revision);
  }

  #resume(): void {
    let last: Feed | undefined;
    for (const watcher of this.lagging) {
      if (watcher.feed === last) continue;
      last = watcher.feed;
      last.resume();
    }
  }

  #giveUp(error: RpcError): void {
    this.close();
    this.#sink.fail?.(error);
  }
}
