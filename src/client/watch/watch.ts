// Multiplexes all watches of a client over one stream. If the stream is lost, it is reopened and each watch resumes
// after the last revision that it delivered completely, so no event is lost or repeated.

import { unpooled } from '../../../proto/buffers.js';
import { FilterType, type WatchRequestInit, type WatchResponse, WatchService } from '../../../proto/gen/rpc.js';
import { clientErrors } from '../../errors.js';
import { signal as abortSignal, checkOptions, type Fields, flag, wholeNumber } from '../base/arguments.js';
import { type Bytes, prefixRange, toBytes } from '../base/bytes.js';
import { reporterOf } from '../base/callbacks.js';
import { whenAborted } from '../base/cancellation.js';
import type { ClientTimer } from '../base/environment.js';
import { type Sync, SyncTracker } from '../base/sync.js';
import { backoffMs, isRefused } from '../base/timing.js';
import type { ClusterBinding } from '../connection/cluster-binding.js';
import type { Connection } from '../connection/connection.js';
import type { ClientStream } from '../connection/stream.js';
import { Progress } from './progress.js';
import { cancelError, Watcher, type WatchOwner, WatchRestoredError } from './watcher.js';

export interface WatchOptions {
  /** Delivers all events from this revision on. By default, the watch starts after the current revision. */
  readonly startRevision?: number;
  /** Includes the key's previous version in each event. */
  readonly prevKv?: boolean;
  readonly ignorePuts?: boolean;
  readonly ignoreDeletes?: boolean;
  /** Requests periodic empty batches that report the watch's current revision. */
  readonly progressNotify?: boolean;
  /** Closes the watch when the signal aborts. */
  readonly signal?: AbortSignal;
}

export const watchOptions: Fields<WatchOptions> = {
  startRevision: wholeNumber,
  prevKv: flag,
  ignorePuts: flag,
  ignoreDeletes: flag,
  progressNotify: flag,
  signal: abortSignal,
};

const REOPEN_MS_MIN = 20;
const REOPEN_MS_MAX = 1_000;

export class Watches {
  readonly #connection: Connection;
  readonly #owner: WatchOwner;
  readonly #watchers = new Set<Watcher>();
  /** The watchers on the current stream, by their client-assigned watch IDs. */
  #byId = new Map<number, Watcher>();
  #ids = new Map<Watcher, number>();
  /** The watch IDs whose create requests have no response yet. The server responds to them in order. */
  #creating: number[] = [];
  /** The watchers whose last create request was refused for an outdated token. A second refusal ends them. */
  readonly #retried = new WeakSet<Watcher>();
  #stream: ClientStream<WatchRequestInit> | undefined;
  /** Set together with `#stream`. */
  #progress: Progress | undefined;
  /** The start revisions of the watches that no progress response has covered yet, or 0 if one is not known. */
  #starts = new Map<number, number>();
  readonly #sync = new SyncTracker(() => 'the watch stream');
  /** Why there is no stream, from the loss of one until the next is open. */
  #failure: unknown;
  readonly #warn = reporterOf('the watch stream');
  #opening: AbortController | undefined;
  #reopen: ClientTimer | undefined;
  /** Set while there are watchers. Invariant: their revisions all belong to the current binding. */
  #stopListening: (() => void) | undefined;
  #nextId = 1;
  #attempt = 0;
  #progressWanted = false;
  #progressRequests = 0;
  #closed = false;

  /** @internal */
  constructor(connection: Connection) {
    this.#connection = connection;
    this.#owner = {
      suspend: (watcher) => this.#cancel(watcher),
      restart: (watcher) => this.#start(watcher),
      remove: (watcher) => this.#remove(watcher),
      requestProgress: () => this.#requestProgress(),
    };
  }

  /** @internal */
  get binding(): ClusterBinding | undefined {
    return this.#connection.binding;
  }

  /** Stale while the watches cannot be served. @internal */
  get sync(): Sync {
    return this.#sync;
  }

  /** Counts the calls of `requestProgress`. The response to each goes to all watches. @internal */
  get progressRequests(): number {
    return this.#progressRequests;
  }

  /** Whether a watch may start at a future revision. etcd 3.6 then ignores the progress requests of its stream. @internal */
  get hasFutureStart(): boolean {
    const revision = this.#progress?.revision ?? 0;
    return [...this.#starts.values()].some((start) => start > revision);
  }

  /** Watches one key. */
  key(key: Bytes, options: WatchOptions = {}): Watcher {
    return this.#add({ key: toBytes(key) }, options);
  }

  /** Watches all keys that start with `prefix`. An empty prefix selects every key. */
  prefix(prefix: Bytes, options: WatchOptions = {}): Watcher {
    return this.#add(prefixRange(prefix), options);
  }

  /** Watches the range [key, end). */
  range(key: Bytes, end: Bytes, options: WatchOptions = {}): Watcher {
    return this.#add({ key: toBytes(key), rangeEnd: toBytes(end, 'end') }, options);
  }

  #add(range: { key: Uint8Array; rangeEnd?: Uint8Array }, options: WatchOptions): Watcher {
    checkOptions(options, watchOptions);
    if (this.#closed) throw clientErrors.closed();
    this.#connection.checkWatch?.(range);
    const filters: FilterType[] = [];
    if (options.ignorePuts === true) filters.push(FilterType.NOPUT);
    if (options.ignoreDeletes === true) filters.push(FilterType.NODELETE);
    const { startRevision, prevKv, progressNotify, signal } = options;
    const keys = { key: unpooled(range.key), rangeEnd: range.rangeEnd && unpooled(range.rangeEnd) };
    const request = { ...keys, startRevision, prevKv, progressNotify, filters, fragment: true };
    const watcher = new Watcher(this.#owner, request);
    if (signal?.aborted === true) {
      watcher.finish('closed');
      return watcher;
    }
    if (signal !== undefined) {
      // The listener is removed when the watch ends, because the signal may live much longer.
      watcher.onFinish(whenAborted(signal, () => watcher.close()));
    }
    this.#register(watcher);
    return watcher;
  }

  #register(watcher: Watcher): void {
    this.#stopListening ??= this.binding?.onEnd('readers', () => this.#restored());
    this.#watchers.add(watcher);
    this.#start(watcher);
  }

  /** A watch without a revision has not started yet, so it can start in the new binding. */
  #restored(): void {
    const watchers = [...this.#watchers];
    this.#watchers.clear();
    this.#drop();
    for (const watcher of watchers) {
      if (watcher.nextRevision === 0) this.#register(watcher);
      else watcher.finish(new WatchRestoredError());
    }
  }

  #start(watcher: Watcher): void {
    if (this.#failure !== undefined) watcher.setStale(this.#failure);
    if (this.#stream !== undefined) this.#create(this.#stream, watcher);
    else if (this.#reopen === undefined) this.#open();
  }

  #create(stream: ClientStream<WatchRequestInit>, watcher: Watcher): void {
    const watchId = this.#nextId++;
    this.#byId.set(watchId, watcher);
    this.#ids.set(watcher, watchId);
    this.#creating.push(watchId);
    const startRevision = watcher.nextRevision !== 0 ? watcher.nextRevision : undefined;
    this.#starts.set(watchId, startRevision ?? 0);
    stream.send({ createRequest: { ...watcher.request, watchId, startRevision } });
  }

  /** Cancels the watch on the server. Responses that are still in flight for its ID are ignored. */
  #cancel(watcher: Watcher): void {
    const watchId = this.#ids.get(watcher);
    watcher.interrupted();
    if (watchId === undefined) return;
    this.#ids.delete(watcher);
    this.#byId.delete(watchId);
    this.#starts.delete(watchId);
    this.#stream?.send({ cancelRequest: { watchId } });
  }

  #remove(watcher: Watcher): void {
    if (!this.#watchers.delete(watcher)) return;
    this.#cancel(watcher);
    if (this.#watchers.size === 0) this.#drop();
  }

  #requestProgress(): void {
    this.#progressRequests++;
    if (this.#progress === undefined) this.#progressWanted = true;
    else this.#progress.request();
  }

  #open(): void {
    this.#reopen?.cancel();
    this.#reopen = undefined;
    if (this.#opening !== undefined || this.#watchers.size === 0) return;
    const opening = new AbortController();
    this.#opening = opening;
    const handlers = {
      isRaw: true,
      onMessage: (response: WatchResponse) => this.#receive(response),
      onEnd: (error: unknown) => this.#lost(error ?? clientErrors.streamEnded()),
    };
    this.#connection.stream(WatchService.watch, handlers, opening.signal).then(
      (stream) => {
        if (opening.signal.aborted) stream.close();
        else this.#opened(stream);
      },
      (error: unknown) => {
        if (opening.signal.aborted) return;
        if (isRefused(error)) this.#refused(error);
        else this.#lost(error);
      },
    );
  }

  /** The login was refused, and no other credentials are expected. */
  #refused(error: unknown): void {
    const watchers = [...this.#watchers];
    this.#watchers.clear();
    this.#drop();
    for (const watcher of watchers) watcher.finish(clientErrors.about(watcher.sync.resource, error));
  }

  #opened(stream: ClientStream<WatchRequestInit>): void {
    this.#opening = undefined;
    this.#stream = stream;
    this.#failure = undefined;
    this.#progress = new Progress(this.#connection.environment, stream.progressIntervalMs ?? 0, {
      request: () => stream.send({ progressRequest: {} }),
      overdue: () => this.#overdue(),
    });
    for (const watcher of this.#watchers) {
      if (!watcher.isSuspended) this.#create(stream, watcher);
    }
    if (!this.#progressWanted) return;
    this.#progressWanted = false;
    this.#progress.request();
  }

  /** The member is connected, but cannot serve some watch: for example, its partition has no quorum. */
  #overdue(): void {
    if (!this.hasFutureStart) this.#setStale(clientErrors.watchUnconfirmed());
  }

  #setStale(reason: unknown): void {
    this.#sync.set('stale', reason);
    for (const watcher of this.#watchers) if (!watcher.isSuspended) watcher.setStale(reason);
  }

  #receive(response: WatchResponse): void {
    this.#attempt = 0;
    let id = response.watchId;
    if (response.created) {
      // The server reports a rejected create request with the watch ID -1.
      const requestedId = this.#creating.shift();
      if (response.canceled && id === -1 && requestedId !== undefined) id = requestedId;
    } else if (id === -1) {
      this.#progressed(response);
      return;
    }
    this.#progress?.received(response);
    if (!response.canceled) this.#sync.set('current');
    if (this.#starts.get(id) === 0) this.#starts.set(id, (response.header?.revision ?? 0) + 1);
    const watcher = this.#byId.get(id);
    if (watcher !== undefined && response.created && this.#logsInAgain(watcher, response)) return;
    if (watcher?.receive(response) !== true) return;
    this.#byId.delete(id);
    this.#starts.delete(id);
    this.#ids.delete(watcher);
    this.#watchers.delete(watcher);
    if (this.#watchers.size === 0) this.#drop();
  }

  /** A stream keeps the token that it was opened with, so a new token needs a new stream. */
  #logsInAgain(watcher: Watcher, response: WatchResponse): boolean {
    const isOutdated = response.canceled && this.#stream?.isOutdated?.(cancelError(response)) === true;
    const wasRetried = this.#retried.delete(watcher);
    if (!isOutdated || wasRetried) return false;
    this.#retried.add(watcher);
    this.#stream?.close();
    this.#lost(cancelError(response));
    return true;
  }

  #progressed({ header, events }: WatchResponse): void {
    if (header === undefined || events.length > 0) return;
    // The notification does not cover watches that the server had not created yet, whose events may still follow.
    const [idLimit = this.#nextId] = this.#creating;
    const trusted = this.#progress?.responded({ revision: header.revision, idLimit });
    const isWanted = this.#progress?.isWanted === true;
    this.#sync.set('current');
    for (const [watcher, watchId] of this.#ids) {
      if (watchId >= idLimit) continue;
      this.#starts.delete(watchId);
      if (trusted !== undefined && watchId < trusted.idLimit) watcher.idleUntil(trusted.revision);
      watcher.setStale(undefined);
      if (isWanted && watcher.wantsProgress()) watcher.progressed(header);
    }
  }

  #forgetStream(): void {
    this.#progress?.close();
    this.#progress = undefined;
    this.#starts = new Map();
    this.#stream = undefined;
    this.#opening = undefined;
    this.#byId = new Map();
    this.#ids = new Map();
    this.#creating = [];
  }

  #lost(reason: unknown): void {
    this.#forgetStream();
    if (this.#closed || this.#watchers.size === 0) return;
    for (const watcher of this.#watchers) watcher.interrupted();
    this.#failure = reason;
    // A single refusal usually means that the token has expired.
    if (this.#attempt > 1 && isRefused(reason)) this.#warn(reason);
    this.#setStale(reason);
    const { environment } = this.#connection;
    const pauseMs = backoffMs(environment, this.#attempt++, REOPEN_MS_MIN, REOPEN_MS_MAX);
    this.#reopen = environment.after(pauseMs, () => this.#open());
  }

  #drop(): void {
    this.#failure = undefined;
    this.#sync.set('current');
    this.#stopListening?.();
    this.#stopListening = undefined;
    this.#reopen?.cancel();
    this.#reopen = undefined;
    this.#opening?.abort();
    this.#stream?.close();
    this.#forgetStream();
  }

  close(): void {
    this.#closed = true;
    for (const watcher of [...this.#watchers]) watcher.finish('closed');
    this.#watchers.clear();
    this.#drop();
  }
}
