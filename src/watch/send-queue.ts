// The ordered queue of a stream's unsent responses. New events of a watch join its queued response, which keeps the
// number of messages low.

import type { WatchResponse } from '../../proto/gen/rpc.js';
import { invariant } from '../errors.js';
import { limits } from '../limits.js';
import type { MvccEvent } from '../mvcc/state-machine-types.js';
import { eventBytes, fragments, response, type SharedEvents, toWireEvent } from './response.js';
import type { EventsItem, Watcher } from './watcher.js';

export interface Sink {
  /** Returns false if the transport's buffer is full; wait for drained() then. */
  send(response: WatchResponse): boolean;
}

type Item = EventsItem | WatchResponse;

const isEvents = (item: Item): item is EventsItem => 'watcher' in item;

/** The responses that must follow a progress response for `revision`, which cannot be sent yet. */
interface Deferred {
  readonly revision: number;
  readonly items: Item[];
  /** The watch IDs of `items`. Every later response with one of them is deferred too, which keeps their order. */
  readonly ids: Set<number>;
}

export class SendQueue {
  readonly #sink: Sink;
  #items: Item[] = [];
  /** Index in #items of the first unsent item. */
  #sent = 0;
  /** Unsent fragments of the current item. */
  #pieces: WatchResponse[] = [];
  /** The number of progress responses that were ever queued. */
  #progresses = 0;
  #bytes = 0;
  #controls = 0;
  #blocked = false;
  #revision = 0;
  #deferred: Deferred | undefined;

  constructor(sink: Sink) {
    this.#sink = sink;
  }

  get blocked(): boolean {
    return this.#blocked;
  }

  /** Bytes of queued events. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The number of queued responses without events. */
  get controls(): number {
    return this.#controls;
  }

  /** The highest revision of the events and progress responses that were ever queued. */
  get revision(): number {
    return this.#revision;
  }

  get empty(): boolean {
    return this.#sent === this.#items.length && this.#pieces.length === 0;
  }

  /** Whether the watcher has a queued response that further events would join. */
  holds(watcher: Watcher): boolean {
    return watcher.openItem?.progresses === this.#progresses;
  }

  event(watcher: Watcher, revision: number, event: MvccEvent, fragment: boolean): void {
    const wire = toWireEvent(event, watcher.prevKv);
    const bytes = eventBytes(wire);
    this.#bytes += bytes;
    if (revision > this.#revision) this.#revision = revision;
    const open = this.holds(watcher) ? watcher.openItem : undefined;
    if (open !== undefined && this.#isLater(open.revision) === this.#isLater(revision)) {
      invariant(revision >= open.revision, 'watch: a revision is queued behind a later one');
      // A new response begins only between revisions.
      if (open.revision === revision || open.bytes < limits.requestBytesMax) {
        open.events.push(wire);
        open.revision = revision;
        open.bytes += bytes;
        return;
      }
    }
    const item: EventsItem = { watcher, fragment, events: [wire], progresses: this.#progresses, revision, bytes };
    watcher.openItem = item;
    this.#push(item, watcher.id, this.#isLater(revision));
  }

  /** Queues a large revision as a response of its own, which no later event joins. */
  events(watcher: Watcher, revision: number, { wire, bytes }: SharedEvents, fragment: boolean): void {
    this.#bytes += bytes;
    watcher.openItem = undefined;
    this.#revision = Math.max(this.#revision, revision);
    this.#push(
      { watcher, fragment, events: wire, progresses: this.#progresses, revision, bytes },
      watcher.id,
      this.#isLater(revision),
    );
  }

  control(message: WatchResponse): void {
    this.#controls++;
    this.#push(message, message.watchId, message.created);
  }

  /**
   * Queues a progress response, which says that everything up to its revision is delivered. Later events must not join
   * an earlier response, because the client sets its position to that revision when it reads this one.
   */
  progress(watchId: number, revision: number): void {
    this.#progresses++;
    this.#revision = Math.max(this.#revision, revision);
    this.#controls++;
    this.#items.push(response(watchId, revision));
  }

  /** Until `release`, sends no events above `revision` and nothing of new watches. Progress responses precede those. */
  deferAbove(revision: number): void {
    invariant(this.#deferred === undefined && revision >= this.#revision, 'watch: later events are already queued');
    this.#deferred = { revision, items: [], ids: new Set() };
  }

  /** Whether the watcher's further responses are deferred, whatever their revision. */
  defers({ id }: Watcher): boolean {
    return this.#deferred?.ids.has(id) ?? false;
  }

  release(): void {
    for (const item of this.#deferred?.items ?? []) this.#items.push(item);
    this.#deferred = undefined;
  }

  #isLater(revision: number): boolean {
    return this.#deferred !== undefined && revision > this.#deferred.revision;
  }

  #push(item: Item, id: number, isLater: boolean): void {
    const deferred = this.#deferred;
    if (deferred !== undefined && (isLater || deferred.ids.has(id))) {
      deferred.ids.add(id);
      deferred.items.push(item);
    } else this.#items.push(item);
  }

  unblock(): void {
    this.#blocked = false;
  }

  /**
   * Sends until the queue is empty or the transport is full. Calls `sentEvents` for each watcher whose events were
   * sent.
   */
  flush(sentEvents: (watcher: Watcher) => void): void {
    while (!this.#blocked) {
      if (this.#pieces.length > 0) {
        this.#send(this.#pieces.shift() as WatchResponse);
        continue;
      }
      const item = this.#items[this.#sent];
      if (item === undefined) break;
      this.#sent++;
      if (isEvents(item)) {
        sentEvents(item.watcher);
        this.#take(item);
      } else {
        this.#controls--;
        this.#send(item);
      }
    }
    if (this.#sent === this.#items.length) {
      this.#items = [];
      this.#sent = 0;
    } else if (this.#sent * 2 > this.#items.length) {
      this.#items = this.#items.slice(this.#sent);
      this.#sent = 0;
    }
  }

  #send(message: WatchResponse): void {
    if (!this.#sink.send(message)) this.#blocked = true;
  }

  #take(item: EventsItem): void {
    this.#bytes -= item.bytes;
    if (item.watcher.openItem === item) item.watcher.openItem = undefined;
    if (item.fragment) {
      this.#pieces = fragments(item.watcher.id, item.revision, item.events, limits.requestBytesMax);
      return;
    }
    const message = response(item.watcher.id, item.revision);
    message.events = item.events;
    this.#send(message);
  }
}
