// The consumer's side of one watch. It yields whole revisions in order, without gaps or duplicates.

import { Event } from '../../../proto/gen/kv.js';
import { ResponseHeader, type WatchCreateRequestInit, type WatchResponse } from '../../../proto/gen/rpc.js';
import { Code, clientErrors, RpcError } from '../../errors.js';
import { withCallerStack } from '../base/caller-stack.js';
import { messageWithToJson } from '../base/json.js';
import { quoted, type Sync, SyncTracker } from '../base/sync.js';

/** The events of one or more whole revisions, in order. */
export interface WatchBatch {
  /** All events up to and including this revision have been delivered. */
  readonly revision: number;
  /** Empty in a progress notification. */
  readonly events: readonly Event[];
  /** The header of the server's response. */
  readonly header: ResponseHeader | undefined;
}

/**
 * The revisions that the watch needs have been compacted. Read the keys again, and watch from the revision after that
 * read.
 */
export class WatchCompactedError extends RpcError {
  /** The compaction revision. A new watch can start at the revision after it. */
  readonly compactRevision: number;
  /** The header of the response that reported the compaction. */
  readonly header: ResponseHeader | undefined;

  constructor(compactRevision: number, header?: ResponseHeader) {
    super(Code.outOfRange, 'etcdserver: mvcc: required revision has been compacted');
    this.compactRevision = compactRevision;
    this.header = header && messageWithToJson(ResponseHeader, header);
  }
}

/**
 * The cluster has been restored or replaced, so events that the watch has delivered may have been undone. As after a
 * compaction, read the keys again and watch from the revision after that read. `compactRevision` is 0.
 */
export class WatchRestoredError extends WatchCompactedError {
  constructor() {
    super(0);
    this.message = 'the cluster has been restored or replaced: read the keys again, and start a new watch';
  }
}

/**
 * Limits on the events buffered for a slow consumer. Above them, the watch is cancelled on the server, and it resumes
 * once half of the buffer is consumed. The client's other watches are not delayed.
 */
const QUEUED_EVENTS_MAX = 8_192;
const QUEUED_BYTES_MAX = 16 * 1024 * 1024;
/** The bytes that each event counts for, in addition to its key and values. */
const EVENT_BYTES = 64;

/** The operations that a watcher needs from the shared stream. `Watches` implements them. */
export interface WatchOwner {
  /** Cancels the watch on the server, because the watcher's buffer is full. */
  suspend(watcher: Watcher): void;
  /** Resumes a suspended watch, because its buffer has space again. */
  restart(watcher: Watcher): void;
  remove(watcher: Watcher): void;
  requestProgress(): void;
}

/**
 * One watch. Iterate over it once; leaving the loop closes it. It survives lost connections. The iteration throws
 * WatchCompactedError or its subclass WatchRestoredError, or an RpcError if the server rejects the watch or the login.
 *
 * A slow consumer delays no other watch. When 8,192 events or 16 MiB are buffered, the watch is suspended until half of
 * them are consumed.
 *
 * States: starting (not confirmed yet), running, suspended (its buffer is full), ended.
 */
export class Watcher implements AsyncIterable<WatchBatch> {
  readonly #owner: WatchOwner;
  /**
   * The original create request. A resumed watch uses `nextRevision` instead of its `startRevision`.
   *
   * @internal
   */
  readonly request: WatchCreateRequestInit;
  /** The revision after the last one that was delivered. */
  #nextRevision: number;
  /** The watch is known to have no further events up to this revision. */
  #idleUntil = 0;
  readonly #sync = new SyncTracker(() => `the watch of ${quoted(this.request.key)}`, 'starting');
  #queue: WatchBatch[] = [];
  #queuedEvents = 0;
  #queuedBytes = 0;
  #suspended = false;
  #end: RpcError | 'closed' | undefined;
  /** The loops that wait for a batch. If there are several, each batch goes to one of them. */
  readonly #waiting: (() => void)[] = [];
  #pieces: Event[] = [];
  readonly #confirmed = Promise.withResolvers<void>();
  #finished: (() => void) | undefined;
  /** Resolves when the server has confirmed the watch, so that it sees all later changes, or when the watch ends. */
  readonly ready: Promise<void> = this.#confirmed.promise;
  /** Whether it gets the responses to the stream's progress requests. A process with thousands of watches cannot wake them all. @internal */
  wantsProgress = (): boolean => true;
  /** If it is set, it gets each batch as soon as that arrives, and the iteration yields none. It must not throw. @internal */
  onBatch: ((batch: WatchBatch) => void) | undefined;

  /** @internal */
  constructor(owner: WatchOwner, request: WatchCreateRequestInit) {
    this.#owner = owner;
    this.request = request;
    this.#nextRevision = request.startRevision ?? 0;
  }

  /** The revision at which the watch resumes if its stream is lost, or 0 if that is not known yet. */
  get nextRevision(): number {
    return this.#idleUntil === 0 ? this.#nextRevision : Math.max(this.#nextRevision, this.#idleUntil + 1);
  }

  /** Whether the watch is receiving its events. It is stale while it reconnects, and while its buffer is full. */
  get sync(): Sync {
    return this.#sync;
  }

  /** Called by Watches when all events up to `revision` have arrived. @internal */
  idleUntil(revision: number): void {
    this.#idleUntil = Math.max(this.#idleUntil, revision);
  }

  /** Called by Watches. Without a reason, the watch is current. @internal */
  setStale(reason: unknown): void {
    this.#sync.set(reason === undefined ? 'current' : 'stale', reason);
  }

  /** @internal */
  get isSuspended(): boolean {
    return this.#suspended;
  }

  /**
   * Called by Watches with a response for this watch. Returns true if the watch has ended.
   *
   * @internal
   */
  receive(response: WatchResponse): boolean {
    const revision = response.header?.revision ?? 0;
    if (response.created && !response.canceled) {
      if (this.#nextRevision <= 0) this.#nextRevision = revision + 1;
      this.#confirmed.resolve();
    }
    if (response.canceled) {
      this.finish(cancelError(response));
      return true;
    }
    this.#sync.set('current');
    if (response.created && response.events.length === 0) return false;
    let { events } = response;
    if (response.fragment || this.#pieces.length > 0) {
      for (const event of events) this.#pieces.push(event);
      if (response.fragment) return false;
      events = this.#pieces.splice(0);
    }
    this.#deliver(events, revision, response.header);
    return false;
  }

  #deliver(events: Event[], revision: number, header: ResponseHeader | undefined): void {
    const last = events.at(-1)?.kv?.modRevision;
    if (last === undefined) {
      // An empty response means that all events up to its revision have been sent.
      this.#nextRevision = Math.max(this.#nextRevision, revision + 1);
      if (this.request.progressNotify === true) this.progressed(header);
      return;
    }
    // Drops events that were already delivered, in case the server resumes earlier than requested.
    const fresh =
      (events[0]?.kv?.modRevision ?? 0) >= this.#nextRevision
        ? events
        : events.filter((event) => (event.kv?.modRevision ?? 0) >= this.#nextRevision);
    if (fresh.length === 0) return;
    this.#nextRevision = last + 1;
    // An event at or below that revision proves it wrong, and a later one replaces it.
    this.#idleUntil = 0;
    this.#push({ revision: last, events: fresh, header });
  }

  /**
   * Delivers a progress notification. Its revision never goes backwards, even if this member lags behind the previous
   * one. Watches also calls this for notifications that apply to the whole stream.
   *
   * @internal
   */
  progressed(header: ResponseHeader | undefined): void {
    // The watch does not resume from this revision yet: see progress.ts.
    const revision = Math.max(header?.revision ?? 0, this.nextRevision - 1);
    this.#push({ revision, events: [], header });
  }

  #push(batch: WatchBatch): void {
    if (this.onBatch !== undefined) return this.onBatch(batch);
    if (batch.header !== undefined) messageWithToJson(ResponseHeader, batch.header);
    for (const event of batch.events) messageWithToJson(Event, event);
    this.#queue.push(batch);
    this.#queuedEvents += batch.events.length + 1;
    this.#queuedBytes += sizeOf(batch.events);
    this.#wake();
    if (!this.#suspended && (this.#queuedEvents > QUEUED_EVENTS_MAX || this.#queuedBytes > QUEUED_BYTES_MAX)) {
      this.#suspended = true;
      this.#sync.set('stale', clientErrors.watchSuspended());
      this.#owner.suspend(this);
    }
  }

  #wake(): void {
    while (this.#waiting.length > 0) this.#waiting.shift()?.();
  }

  #take(): WatchBatch | undefined {
    const batch = this.#queue.shift();
    if (batch === undefined) return undefined;
    this.#queuedEvents -= batch.events.length + 1;
    this.#queuedBytes -= sizeOf(batch.events);
    const hasSpace = this.#queuedEvents <= QUEUED_EVENTS_MAX / 2 && this.#queuedBytes <= QUEUED_BYTES_MAX / 2;
    if (this.#suspended && hasSpace) {
      this.#suspended = false;
      if (this.#end === undefined) this.#owner.restart(this);
    }
    return batch;
  }

  /**
   * Called by Watches when the stream is lost. It discards a partial response, which the server will send again.
   *
   * @internal
   */
  interrupted(): void {
    this.#pieces = [];
  }

  /**
   * Lets Watches register a callback that runs when the watch ends.
   *
   * @internal
   */
  onFinish(fn: () => void): void {
    this.#finished = fn;
  }

  /**
   * Called by Watches when no more responses will arrive. Buffered events are still delivered unless it was closed or they were undone.
   *
   * @internal
   */
  finish(reason: RpcError | 'closed'): void {
    this.#end ??= reason;
    this.#sync.set('closed', reason === 'closed' ? undefined : reason);
    this.#finished?.();
    this.#finished = undefined;
    this.#pieces = [];
    if (reason === 'closed' || reason instanceof WatchRestoredError) this.#queue = [];
    this.#confirmed.resolve();
    this.#wake();
  }

  /**
   * Requests a progress notification on the shared stream. Every watch on it receives an empty batch after all earlier
   * events.
   */
  requestProgress(): void {
    this.#owner.requestProgress();
  }

  /** Closes the watch and ends its iteration. */
  close(): void {
    this.finish('closed');
    this.#owner.remove(this);
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<WatchBatch> {
    try {
      for (;;) {
        const batch = this.#take();
        if (batch !== undefined) {
          yield batch;
          continue;
        }
        if (this.#end === 'closed') return;
        if (this.#end !== undefined) throw withCallerStack(this.#end);
        await new Promise<void>((resolve) => this.#waiting.push(resolve));
      }
    } finally {
      this.close();
    }
  }
}

/**
 * Waits for one event, and closes the watch. Resolves to true after an event, or after a compaction that may hide one,
 * and to false if the watch is closed first.
 */
export async function firstEvent(watch: Watcher): Promise<boolean> {
  try {
    for await (const { events } of watch) if (events.length > 0) return true;
    return false;
  } catch (error) {
    if (error instanceof WatchCompactedError) return true;
    throw error;
  }
}

function sizeOf(events: readonly Event[]): number {
  let bytes = 0;
  for (const { kv, prevKv } of events) {
    bytes += EVENT_BYTES + (kv?.key.length ?? 0) + (kv?.value.length ?? 0) + (prevKv?.value.length ?? 0);
  }
  return bytes;
}

const GRPC_TEXT = /^rpc error: code = (\w+) desc = (.*)$/s;

/** Converts a cancellation to an error. etcd reports the reason only as text. */
export function cancelError({ header, compactRevision, cancelReason }: WatchResponse): RpcError {
  if (compactRevision > 0) return new WatchCompactedError(compactRevision, header);
  const [, name, text] = GRPC_TEXT.exec(cancelReason) ?? [];
  if (name === 'PermissionDenied') return clientErrors.watchDenied(text ?? cancelReason);
  if (cancelReason.startsWith('mvcc: watcher range is empty')) return clientErrors.watchInvalid(cancelReason);
  return clientErrors.watchCanceled(text ?? (cancelReason || 'etcdserver: watch canceled'));
}
