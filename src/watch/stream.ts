// The watches of one client stream (FACTS of etcd's Watch service: ids, order of created, canceled
// and events, progress).

import type { Event } from '../../proto/gen/kv.js';
import { FilterType, type WatchCreateRequest, type WatchRequest, type WatchResponse } from '../../proto/gen/rpc.js';
import { errors, invariant, type RpcError } from '../errors.js';
import { limits } from '../limits.js';
import { watchSpan } from '../mvcc/key-range.js';
import type { MvccEvent } from '../mvcc/types.js';
import type { MemoryHold } from '../runtime/memory-budget.js';
import { type GroupFeed, type Receiver, Watcher } from './group-feed.js';
import type { Hub } from './hub.js';
import { eventBytes, fragments, response, toWireEvent } from './response.js';

/** The watch_id of responses that belong to no watch. */
const NO_WATCH = -1;

/** Where responses go. Implemented by the api adapter over the transport's stream. */
export interface WatchSink {
  /** False: the transport's buffer is full; wait for drained(). */
  send(response: WatchResponse): boolean;
  /** The hub gave the stream up (its caller asks without reading answers): end it with this error. */
  fail?(error: RpcError): void;
  /** The stream's watches are charged to it. */
  readonly memory?: MemoryHold | undefined;
}

interface Watch {
  readonly watcher: Watcher;
  readonly fragment: boolean;
  readonly progressNotify: boolean;
  /** Charged to the sink's memory. */
  readonly heldBytes: number;
  /** Monotonic time of the last message of this watch. */
  lastSentMs: number;
  /** A progress notification is due once the feed has come to this revision. */
  progressAt: number | undefined;
}

/** Header fields other than `revision` are filled in by whoever sends. */
export class Stream implements Receiver {
  readonly #host: Hub;
  readonly #sink: WatchSink;
  readonly #outbox: Outbox;
  readonly #byId = new Map<number, Watch>();
  readonly #byWatcher = new Map<Watcher, Watch>();
  #nextId = 0;
  /**
   * A progress request waits until all watches are synced and have come to this revision; several make one answer.
   * Undefined: there is none.
   */
  #progressAt: number | undefined;
  /** Of the newest request that came meanwhile, if it has to be told more: its turn is next, so that none starves. */
  #progressNext: number | undefined;
  #closed = false;
  #isScheduled = false;
  lagging = 0;

  constructor(host: Hub, sink: WatchSink) {
    this.#host = host;
    this.#sink = sink;
    this.#outbox = new Outbox(sink);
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
    if (this.#outbox.controls > limits.watchStreamControlsMax) this.#giveUp();
    else this.#schedule();
  }

  /** Instead of a request for a watch that the caller may not have. */
  refuse(reason: string): void {
    if (this.#closed) return;
    this.#refuse(reason);
    this.#requested();
  }

  /** The transport can take more. */
  drained(): void {
    this.#outbox.unblock();
    this.#send();
  }

  /** Ends all watches of the stream without a word; safe to repeat. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    for (const { watcher } of [...this.#byId.values()]) this.#drop(watcher);
    this.#host.streamClosed(this);
  }

  // Receiver

  get watchers(): Iterable<Watcher> {
    return this.#byWatcher.keys();
  }

  get hasRoom(): boolean {
    return !this.#outbox.blocked && this.#outbox.bytes < limits.watchStreamBufferBytesMax / 2;
  }

  get overflowing(): boolean {
    const max = this.#outbox.blocked ? limits.watchBlockedStreamBufferBytesMax : limits.watchStreamBufferBytesMax;
    return this.#outbox.bytes > max;
  }

  event(watcher: Watcher, revision: number, event: MvccEvent): void {
    this.#outbox.event(watcher, revision, event, this.#byWatcher.get(watcher)?.fragment ?? false);
    this.#schedule();
  }

  compacted(watcher: Watcher, compactRevision: number): void {
    this.#forget(watcher);
    const message = response(watcher.id, 0);
    message.canceled = true;
    message.compactRevision = compactRevision;
    this.#outbox.control(message);
    this.#schedule();
  }

  caughtUp(_watcher: Watcher): void {
    if (this.#progressAt !== undefined) this.#schedule();
  }

  advanced(): void {
    this.#schedule();
  }

  // For the hub

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    // When all that is being applied has told its events, and before anything else has its turn.
    queueMicrotask(this.#flush);
  }

  readonly #flush = (): void => {
    this.#isScheduled = false;
    this.#send();
  };

  /** Sends what waits; then lets lagging watches go on if there is room. */
  #send(): void {
    if (this.#closed) return;
    this.#answerProgress();
    const now = this.#host.nowMs();
    this.#outbox.flush((watcher) => {
      const watch = this.#byWatcher.get(watcher);
      if (watch !== undefined) watch.lastSentMs = now;
    });
    if (this.lagging > 0 && this.hasRoom) this.#resume();
  }

  /** A progress notification to a watch that asked for them, is synced and has been idle for the interval. */
  notifyProgress(watcher: Watcher, intervalMs: number): void {
    const watch = this.#byWatcher.get(watcher);
    if (watch === undefined || watcher.state !== 'synced' || this.#outbox.blocked || this.#outbox.holds(watcher))
      return;
    const now = this.#host.nowMs();
    if (now - watch.lastSentMs < intervalMs) return;
    const { feed } = watcher;
    watch.progressAt ??= this.#host.known();
    if (this.#waitsFor(watcher, watch.progressAt)) return;
    watch.progressAt = undefined;
    watch.lastSentMs = now;
    this.#outbox.progress(response(watcher.id, feed.lastRevision));
    this.#schedule();
  }

  /**
   * Whether the watch's feed has still to come to `at`, or to where the watch begins: another member may have delivered all
   * before that, and a client that is told less goes back there when it opens the watch again.
   */
  #waitsFor({ feed, nextRevision }: Watcher, at: number): boolean {
    const begin = nextRevision - 1;
    if (feed.lastRevision >= Math.max(at, begin)) return false;
    // Nobody can close what has not been handed out.
    feed.whenAt(Math.max(at, Math.min(begin, this.#host.known())), this);
    return true;
  }

  #create(request: WatchCreateRequest): void {
    const span = watchSpan(request.key, request.rangeEnd);
    if (span === undefined) return this.#refuse('mvcc: watcher range is empty');
    if (request.watchId !== 0 && this.#byId.has(request.watchId)) {
      return this.#refuse('mvcc: duplicate watch ID provided on the WatchStream');
    }
    if (this.#byId.size >= limits.watchesPerStreamMax) return this.#refuse(errors.tooManyRequests().message);
    const { memory } = this.#sink;
    // The bounds are kept as bytes and as names.
    const heldBytes = limits.watchOverheadBytes + 3 * (request.key.length + request.rangeEnd.length);
    if (memory?.take(heldBytes) === false) return this.#refuse(memory.budget.refusal().message);
    // Copies: the originals would keep their whole message in memory.
    const key = request.key.length === 0 ? Buffer.of(0) : Buffer.from(request.key);
    // A negative start is taken as 0 (etcd 3.4).
    const startRevision = Math.max(0, request.startRevision);
    const feed = this.#host.feedFor(key, Buffer.from(request.rangeEnd), startRevision);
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
    this.#outbox.control(created);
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
    this.#outbox.control(message);
  }

  /** Cancelling an unknown id: silence. */
  #cancel(id: number): void {
    const watch = this.#byId.get(id);
    if (watch === undefined) return;
    this.#drop(watch.watcher);
    const message = response(id, this.#host.revision());
    message.canceled = true;
    this.#outbox.control(message);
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
    else if (at > this.#progressAt) this.#progressNext = at;
  }

  /**
   * Everything up to the revision told is in front of the answer in the outbox: all watches are
   * synced, and the live side queues events in the turn in which the revision becomes the last.
   */
  #answerProgress(): void {
    const at = this.#progressAt;
    if (at === undefined || this.lagging > 0) return;
    let revision = Number.MAX_SAFE_INTEGER;
    let behind = false;
    for (const watcher of this.#byWatcher.keys()) {
      revision = Math.min(revision, watcher.feed.lastRevision);
      if (this.#waitsFor(watcher, at)) behind = true;
    }
    if (behind) return;
    const next = this.#progressNext;
    this.#progressAt = next !== undefined && next > revision ? next : undefined;
    this.#progressNext = undefined;
    if (this.#progressAt !== undefined) this.#schedule();
    this.#outbox.progress(response(NO_WATCH, this.#byWatcher.size === 0 ? this.#host.revision() : revision));
  }

  #resume(): void {
    let last: GroupFeed | undefined;
    for (const watcher of this.#byWatcher.keys()) {
      if (watcher.state !== 'lagging' || watcher.feed === last) continue;
      last = watcher.feed;
      last.resume();
    }
  }

  #giveUp(): void {
    this.close();
    this.#sink.fail?.(errors.tooManyRequests());
  }
}

interface EventsItem {
  readonly watcher: Watcher;
  readonly fragment: boolean;
  readonly events: Event[];
  /** Newest revision in it; all events of that revision will be in it too. */
  revision: number;
  bytes: number;
}

type Item = EventsItem | WatchResponse;

const isEvents = (item: Item): item is EventsItem => 'watcher' in item;

/**
 * What waits to be sent on one stream, in order. Events of a watch that come while others wait join the response that is
 * already there, so that a turn makes few messages.
 */
class Outbox {
  readonly #sink: WatchSink;
  #items: Item[] = [];
  /** Position in #items of the first that is not sent. */
  #sent = 0;
  /** Pieces of the item that is being sent. */
  #pieces: WatchResponse[] = [];
  /** The item that further events of a watcher join. */
  readonly #open = new Map<Watcher, EventsItem>();
  #bytes = 0;
  #controls = 0;
  #blocked = false;

  constructor(sink: WatchSink) {
    this.#sink = sink;
  }

  get blocked(): boolean {
    return this.#blocked;
  }

  /** Bytes of events that wait. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Responses without events that wait. */
  get controls(): number {
    return this.#controls;
  }

  get empty(): boolean {
    return this.#sent === this.#items.length && this.#pieces.length === 0;
  }

  /** Whether events of the watcher wait. */
  holds(watcher: Watcher): boolean {
    return this.#open.has(watcher);
  }

  event(watcher: Watcher, revision: number, event: MvccEvent, fragment: boolean): void {
    const wire = toWireEvent(event, watcher.prevKv);
    const bytes = eventBytes(wire);
    this.#bytes += bytes;
    const open = this.#open.get(watcher);
    if (open !== undefined) {
      invariant(revision >= open.revision, `watch: revision ${revision} queued behind ${open.revision}`);
      // A new response begins only between revisions.
      if (open.revision === revision || open.bytes < limits.requestBytesMax) {
        open.events.push(wire);
        open.revision = revision;
        open.bytes += bytes;
        return;
      }
    }
    const item: EventsItem = { watcher, fragment, events: [wire], revision, bytes };
    this.#open.set(watcher, item);
    this.#items.push(item);
  }

  control(message: WatchResponse): void {
    this.#controls++;
    this.#items.push(message);
  }

  /**
   * Tells that everything up to the message's revision is delivered. Events that come later may not
   * join a response before it: a client sets its position to that revision on reading it.
   */
  progress(message: WatchResponse): void {
    this.#open.clear();
    this.control(message);
  }

  unblock(): void {
    this.#blocked = false;
  }

  /** Sends until nothing is left or the transport is full. `sentEvents` is called for each watcher whose events went. */
  flush(sentEvents: (watcher: Watcher) => void): void {
    while (!this.#blocked) {
      const piece = this.#pieces.shift();
      if (piece !== undefined) {
        if (!this.#sink.send(piece)) this.#blocked = true;
        continue;
      }
      const item = this.#items[this.#sent];
      if (item === undefined) break;
      this.#sent++;
      if (isEvents(item)) {
        this.#take(item);
        sentEvents(item.watcher);
      } else {
        this.#controls--;
        this.#pieces.push(item);
      }
    }
    if (this.#sent === this.#items.length) {
      this.#items.length = 0;
      this.#sent = 0;
    } else if (this.#sent > 1_000 && this.#sent * 2 > this.#items.length) {
      this.#items = this.#items.slice(this.#sent);
      this.#sent = 0;
    }
  }

  #take(item: EventsItem): void {
    this.#bytes -= item.bytes;
    if (this.#open.get(item.watcher) === item) this.#open.delete(item.watcher);
    if (item.fragment) {
      this.#pieces = fragments(item.watcher.id, item.revision, item.events, limits.requestBytesMax);
      return;
    }
    const message = response(item.watcher.id, item.revision);
    message.events = item.events;
    this.#pieces.push(message);
  }
}
