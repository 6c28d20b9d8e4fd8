// An in-memory copy of all keys under a prefix, which a watch keeps up to date.

import { type Event, EventType, type KeyValue } from '../../../proto/gen/kv.js';
import { Code, clientErrors, RpcError } from '../../errors.js';
import {
  signal as abortSignal,
  callback,
  check,
  checkOption,
  checkOptions,
  type Fields,
  refuseOptions,
  wholeNumber,
} from '../base/arguments.js';
import { type Bytes, nameOf, prefixRange, toBytes } from '../base/bytes.js';
import { reporterOf } from '../base/callbacks.js';
import { withCallerStack } from '../base/caller-stack.js';
import { whenAborted, withCancellation } from '../base/cancellation.js';
import { sharingTimeout } from '../base/serial.js';
import { quoted, type Sync, SyncTracker } from '../base/sync.js';
import { backoffMs, isTransient, pause, untilWoken } from '../base/timing.js';
import type { Connection } from '../connection/connection.js';
import { type CallOptions, callOptions } from '../connection/options.js';
import type { Kv } from '../kv/kv.js';
import { readPages } from '../kv/paged-range.js';
import { ChangeListeners } from './listeners.js';
import type { Watches } from './watch.js';
import { type Watcher, WatchRestoredError } from './watcher.js';

export interface CacheChange {
  readonly key: Uint8Array;
  /** Undefined if the key was deleted. */
  readonly kv: KeyValue | undefined;
}

/** The changes that the events after `revision` make. */
export const changesOf = (events: readonly Event[], revision = 0): CacheChange[] =>
  events.flatMap(({ type, kv }) =>
    kv === undefined || kv.modRevision <= revision
      ? []
      : [{ key: kv.key, kv: type === EventType.DELETE ? undefined : kv }],
  );

/** A decoded key shares its memory with its whole response, all of which a cache would retain for as long as it has the key. */
function withOwnMemory(change: CacheChange): CacheChange {
  if (change.kv === undefined) return change;
  const { key, value } = change.kv;
  const bytes = Buffer.allocUnsafeSlow(key.length + value.length);
  bytes.set(key);
  bytes.set(value, key.length);
  const kv = { ...change.kv, key: bytes.subarray(0, key.length), value: bytes.subarray(key.length) };
  return { key: kv.key, kv };
}

export interface CacheOptions extends CallOptions {
  /**
   * Called when the server refuses to reload the keys, for example because a permission was revoked or the password
   * has changed. The last known keys remain, and the reload is retried. Default: a process warning.
   */
  readonly onError?: (error: unknown) => void;
}

export const cacheOptions: Fields<CacheOptions> = { ...callOptions, onError: callback };

/** A snapshot of some keys, and a watch of all later changes to them. */
export interface Followed {
  readonly kvs: readonly KeyValue[];
  readonly revision: number;
  /** Starts at `revision + 1`. */
  readonly watch: Watcher;
}

const RELOAD_DELAY_MS = 200;
const REFUSED_DELAY_MS_MAX = 5_000;
/** The pause between the progress requests of `caughtUp`. A member usually lags by a few milliseconds. */
const PROGRESS_RETRY_MS_MIN = 4;
const PROGRESS_RETRY_MS_MAX = 250;
/** The pause before `caughtUp` checks the keys with a read, if the server may be ignoring those requests. */
const VERIFY_MS_MIN = 100;
const VERIFY_MS_MAX = 5_000;
/** `delivered` asks for progress only this often. Its event is late in an overloaded process, which more requests would slow further. */
const DELIVERY_MS = 5_000;
/** The codes of a missing permission, an invalid token and a wrong password. */
const DENIALS: ReadonlySet<Code> = new Set([Code.permissionDenied, Code.unauthenticated, Code.invalidArgument]);

/**
 * Reads all keys that start with `prefix`, and starts a watch at the next revision, so no change is missed or repeated.
 * `remaining` returns the timeout of the next request.
 */
export async function snapshotThenWatch(
  kv: Kv,
  watches: Watches,
  prefix: Bytes,
  signal?: AbortSignal,
  remaining: () => CallOptions = () => ({}),
): Promise<Followed> {
  checkOption('options.signal', signal, abortSignal);
  const options = signal === undefined ? {} : { signal };
  const { key, rangeEnd } = prefixRange(prefix);
  const read = async (): Promise<Followed | undefined> => {
    const { binding } = watches;
    // One request reads all keys, unless the member refuses a response of that size.
    const pages = readPages({ key, limit: 0, revision: 0 }, ({ key, ...page }) =>
      kv.range(key, rangeEnd, { ...remaining(), ...options, ...page }),
    );
    const kvs: KeyValue[] = [];
    let revision = 0;
    for await (const page of pages) {
      revision ||= page.header?.revision ?? 0;
      for (const one of page.kvs) kvs.push(one);
    }
    // Some of the keys may be from before a restore.
    if (binding?.isOver === true) return undefined;
    return { kvs, revision, watch: watches.prefix(prefix, { ...options, startRevision: revision + 1 }) };
  };
  const followed = (await read()) ?? (await read());
  if (followed === undefined) throw clientErrors.otherCluster();
  return followed;
}

export class NearCache implements Disposable {
  readonly #connection: Connection;
  readonly #kv: Kv;
  readonly #watches: Watches;
  readonly #prefix: Bytes;
  readonly #kvs = new Map<string, KeyValue>();
  readonly #listeners: ChangeListeners<CacheChange>;
  readonly #closing = new AbortController();
  /** Callbacks that run when the next watch response has been applied. */
  readonly #waiting = new Set<() => void>();
  readonly #sync = new SyncTracker(() => `the cache of ${quoted(this.#prefix)}`);
  #watch: Watcher | undefined;
  /** Set while the cache holds the keys of a binding. */
  #stopListening: (() => void) | undefined;
  #revision = 0;
  /** A read has confirmed the keys at this revision. Events up to it can only be of keys that have come and gone. */
  #verified = 0;
  #verifying: Promise<void> | undefined;
  /** Set from a reload that was denied until the next successful one. */
  #denial: RpcError | undefined;

  private constructor(connection: Connection, kv: Kv, watches: Watches, prefix: Bytes) {
    this.#connection = connection;
    this.#kv = kv;
    this.#watches = watches;
    this.#prefix = prefix;
    this.#listeners = new ChangeListeners(connection.environment, this.#sync, this.signal);
  }

  /**
   * Resolves once all keys are loaded. Rejects with RpcError if they cannot be read.
   *
   * @internal
   */
  static async open(
    connection: Connection,
    kv: Kv,
    watches: Watches,
    prefix: Bytes,
    options: CacheOptions = {},
  ): Promise<NearCache> {
    const cache = new NearCache(connection, kv, watches, prefix);
    if (options.signal?.aborted === true) cache.close();
    else
      whenAborted(
        cache.signal,
        whenAborted(options.signal, () => cache.close()),
      );
    try {
      const { timeoutMs, onError } = options;
      const remaining = sharingTimeout(connection.environment, timeoutMs === undefined ? {} : { timeoutMs });
      const followed = await snapshotThenWatch(kv, watches, prefix, cache.signal, remaining);
      cache.#replace(followed);
      const { resource } = cache.#sync;
      const report = reporterOf(resource, onError && ((error) => onError(clientErrors.about(resource, error))));
      // A cache whose watch was closed under it is no longer current.
      void cache.#follow(followed.watch, report).finally(() => cache.close());
      return cache;
    } catch (error) {
      cache.close();
      throw error;
    }
  }

  /** Aborts when the cache is closed. */
  get signal(): AbortSignal {
    return this.#closing.signal;
  }

  /** Whether the cache is following the store. While it is stale, it serves the last known keys. */
  get sync(): Sync {
    return this.#sync;
  }

  /** The cache reflects all changes up to and including this revision. It is 0 while the cache is empty after a restore. */
  get revision(): number {
    return this.#revision;
  }

  get size(): number {
    return this.#kvs.size;
  }

  /** Returns the cached key without sending a request, so it may be stale. Use `caughtUp` to wait for a revision. */
  get(key: Bytes): KeyValue | undefined {
    return this.#kvs.get(nameOf(toBytes(key)));
  }

  values(): IterableIterator<KeyValue> {
    return this.#kvs.values();
  }

  /**
   * Resolves when the cache reflects all writes up to `revision`. Rejects with CANCELLED if the cache is closed or
   * `signal` aborts first, with DEADLINE_EXCEEDED after `timeoutMs`, and with the server's error while it refuses the
   * login or the user may not read the keys.
   */
  async caughtUp(revision: number, options: CallOptions = {}): Promise<void> {
    check('revision', revision, wholeNumber);
    checkOptions(options, callOptions);
    const { environment } = this.#connection;
    const deadlineMs = environment.nowMs() + (options.timeoutMs ?? Number.POSITIVE_INFINITY);
    await withCancellation(environment, [this.signal, options.signal], undefined, clientErrors.canceled, (signal) =>
      this.#reach(revision, deadlineMs, signal),
    );
  }

  /** Like `caughtUp` for a write under the prefix, whose event needs no progress request. @internal */
  delivered(revision: number): Promise<void> {
    return this.#reach(revision, Number.POSITIVE_INFINITY, this.signal, DELIVERY_MS);
  }

  async #reach(revision: number, deadlineMs: number, signal: AbortSignal, quietMs = 0): Promise<void> {
    const { environment } = this.#connection;
    const beganMs = environment.nowMs() + quietMs;
    let [requestAtMs, verifyAtMs] = [beganMs, beganMs + VERIFY_MS_MIN];
    let requests = this.#watches.progressRequests;
    for (let attempts = 0; this.#revision < revision;) {
      if (signal.aborted) throw withCallerStack(clientErrors.canceled());
      if (this.#denial !== undefined) throw withCallerStack(this.#denial);
      const nowMs = environment.nowMs();
      if (nowMs >= deadlineMs) throw clientErrors.cacheBehind(this.#sync.resource, revision);
      if (nowMs >= requestAtMs) {
        // Writes outside the prefix produce no events, so the cache needs a progress notification. All waiting calls share
        // their repeated requests.
        if (requests === this.#watches.progressRequests) this.#watch?.requestProgress();
        requests = this.#watches.progressRequests;
        requestAtMs =
          nowMs + (quietMs || backoffMs(environment, attempts++, PROGRESS_RETRY_MS_MIN, PROGRESS_RETRY_MS_MAX));
      }
      if (nowMs >= verifyAtMs && this.#watches.hasFutureStart) {
        verifyAtMs = nowMs + Math.min(nowMs - beganMs, VERIFY_MS_MAX);
        // Failures are left to the watch, which reports them in `sync`.
        this.#verifying ??= this.#verify()
          .catch(() => {})
          .finally(() => {
            this.#verifying = undefined;
          });
      }
      await untilWoken(environment, this.#waiting, Math.ceil(Math.min(requestAtMs, deadlineMs) - nowMs), signal);
    }
  }

  /** Advances the revision without a progress notification, if a read finds no newer key and as many keys as the cache has. */
  async #verify(): Promise<void> {
    const [watch, revision] = [this.#watch, this.#revision];
    const options = { minModRevision: revision + 1, keysOnly: true, limit: 1, signal: this.signal };
    // The count disregards the filter and the limit.
    const { kvs, count, header } = await this.#kv.prefix(this.#prefix, options);
    if (watch !== this.#watch || watch?.sync.state !== 'current' || revision !== this.#revision) return;
    if (kvs.length > 0 || count !== this.size) return;
    this.#verified = header?.revision ?? 0;
    this.#apply([], this.#verified);
  }

  /**
   * Calls `fn` with each batch of changes, which contains whole revisions. An exception in `fn` becomes a process
   * warning. Returns a function that unsubscribes.
   */
  onChange(fn: (changes: readonly CacheChange[]) => void): () => void {
    return this.#listeners.add(fn);
  }

  /**
   * Resolves to the next batch of changes, as in `while (!cache.get(key)) await cache.nextChange()`. Rejects with CANCELLED
   * if the cache is closed or `signal` aborts, and with DEADLINE_EXCEEDED after `timeoutMs`. By default there is no limit.
   */
  nextChange(options: CallOptions = {}): Promise<readonly CacheChange[]> {
    return this.#listeners.next(options);
  }

  async #follow(first: Watcher, report: (error: unknown) => void): Promise<void> {
    const { signal } = this.#closing;
    const { environment } = this.#connection;
    let refusals = 0;
    for (let watch: Watcher | undefined = first; !signal.aborted && !this.#connection.closed;) {
      let stopFollowing: (() => void) | undefined;
      try {
        watch ??= await this.#reload();
        this.#watch = watch;
        watch.wantsProgress = () => this.#waiting.size > 0;
        this.#verified = 0;
        this.#denial = undefined;
        refusals = 0;
        stopFollowing = this.#sync.follow([watch.sync]);
        for await (const { revision, events } of watch) this.#apply(changesOf(events, this.#verified), revision);
        return;
      } catch (error) {
        if (signal.aborted || this.#connection.closed) return;
        this.#sync.set('stale', error);
        // Whatever has ended the watch, the cache reloads all keys. Only the result of that says whether it can continue.
        const isRefused = watch === undefined && !isTransient(error);
        watch = undefined;
        if (error instanceof WatchRestoredError) {
          this.#clear();
          continue;
        }
        if (isRefused) report(error);
        if (isRefused && error instanceof RpcError && DENIALS.has(error.code)) this.#denial = error;
        const pauseMs = isRefused
          ? backoffMs(environment, refusals++, RELOAD_DELAY_MS, REFUSED_DELAY_MS_MAX)
          : RELOAD_DELAY_MS;
        await pause(environment, pauseMs, signal).catch(() => {});
      } finally {
        stopFollowing?.();
      }
    }
  }

  async #reload(): Promise<Watcher> {
    const followed = await snapshotThenWatch(this.#kv, this.#watches, this.#prefix, this.#closing.signal);
    this.#replace(followed);
    return followed.watch;
  }

  /** After a restore, any key may have been undone, and a revision may stand for another value. */
  #clear(): void {
    this.#stopListening?.();
    this.#stopListening = undefined;
    this.#revision = 0;
    this.#sync.set('stale', new WatchRestoredError());
    const deletions = [...this.#kvs.values()].map(({ key }) => ({ key, kv: undefined }));
    this.#apply(deletions, 0);
  }

  #replace({ kvs, revision }: Followed): void {
    // The watch does not report a restore that happens while the cache waits to reload.
    if (!this.signal.aborted) this.#stopListening ??= this.#connection.binding?.onEnd('readers', () => this.#clear());
    const now = new Map(kvs.map((kv) => [nameOf(kv.key), kv]));
    const gone = [...this.#kvs].filter(([name]) => !now.has(name)).map(([, { key }]) => ({ key, kv: undefined }));
    const changed = kvs.filter(({ key, modRevision }) => this.#kvs.get(nameOf(key))?.modRevision !== modRevision);
    this.#apply([...gone, ...changed.map((kv) => ({ key: kv.key, kv }))], revision);
  }

  #apply(received: readonly CacheChange[], revision: number): void {
    const changes = received.map(withOwnMemory);
    for (const { key, kv } of changes) {
      if (kv === undefined) this.#kvs.delete(nameOf(key));
      else this.#kvs.set(nameOf(key), kv);
    }
    this.#revision = Math.max(this.#revision, revision);
    for (const wake of this.#waiting) wake();
    this.#listeners.notify(changes);
  }

  close(): void {
    this.#stopListening?.();
    this.#sync.set('closed');
    this.#closing.abort();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

refuseOptions(NearCache.prototype, ['get', 'values', 'onChange']);
