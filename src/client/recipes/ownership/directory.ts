// A local copy of who owns which resource. Owner keys lie among the application's keys, so one watch cannot follow only
// them. Workers therefore copy their tokens into their assignments, and the directory watches those.

import { ownershipErrors } from '../../../errors/ownership.js';
import { clientErrors } from '../../../errors.js';
import { callback, check, checkOptions, type Fields, refuseOptions, text, wholeNumber } from '../../base/arguments.js';
import { callSafely, reporterOf } from '../../base/callbacks.js';
import { unlessAborted, whenAborted, withCancellation } from '../../base/cancellation.js';
import { sharingTimeout } from '../../base/serial.js';
import { quoted, type Sync, SyncTracker } from '../../base/sync.js';
import { type CallOptions, callOptions } from '../../connection/options.js';
import { type CacheChange, type CacheOptions, NearCache } from '../../watch/near-cache.js';
import type { GroupAccess } from './context.js';
import { LANES, laneFor } from './lanes.js';
import {
  checkWorkers,
  decodeProgress,
  decodeWorker,
  type Progress,
  refusalOfWorker,
  type WorkerRecord,
} from './records.js';
import type { Owner } from './status.js';

export interface OwnerWaitOptions extends CallOptions {
  /** Waits for an owner with a larger token, for example after the one with this token has refused a request. */
  readonly afterToken?: number;
}

const waitOptions: Fields<OwnerWaitOptions> = { ...callOptions, afterToken: wholeNumber };

/**
 * The owners of a group's resources. While the store is unreachable, it keeps the last known owners, and `sync` says so.
 *
 * The resources of a service are its lanes, and the owner of a cell is that of its lane.
 */
export class OwnerDirectory implements Disposable {
  readonly #access: GroupAccess;
  readonly #closing = new AbortController();
  readonly #sync = new SyncTracker(() => `the directory of ${quoted(this.#access.layout.group)}`);
  readonly #report: (error: unknown) => void;
  readonly #workers = new Map<string, WorkerRecord>();
  /** For each assigned resource, its workers and their published tokens. No inner map is empty. */
  readonly #assignments = new Map<string, Map<string, number | undefined>>();
  /** Invariant: the same pairs as in `#assignments`, by worker. No set is empty. */
  readonly #assigned = new Map<string, Set<string>>();
  readonly #owners = new Map<string, Owner>();
  readonly #listeners = new Set<(ids: readonly string[]) => void>();
  /** Whether a worker of a service has been assigned a lane. */
  #hasLanes = false;

  private constructor(access: GroupAccess, onError: CacheOptions['onError']) {
    this.#access = access;
    this.#report = reporterOf(this.#sync.resource, onError);
  }

  /**
   * Resolves once the owners are loaded. The directory closes when `closed` aborts.
   *
   * @internal
   */
  static async open(access: GroupAccess, options: CacheOptions, closed: AbortSignal): Promise<OwnerDirectory> {
    const { connection, kv, watches, layout } = access;
    if (closed.aborted) throw clientErrors.closed();
    const directory = new OwnerDirectory(access, options.onError);
    const { signal } = directory.#closing;
    for (const other of [closed, options.signal])
      whenAborted(
        signal,
        whenAborted(other, () => directory.close()),
      );
    if (options.signal?.aborted === true) directory.close();
    const remaining = sharingTimeout(connection.environment, { ...options, signal });
    try {
      const parts: Sync[] = [];
      for (const prefix of [layout.workers, layout.assignments]) {
        const cache = await NearCache.open(connection, kv, watches, prefix, remaining());
        if (prefix === layout.workers) checkWorkers(cache.values());
        directory.#apply([...cache.values()].map((one) => ({ key: one.key, kv: one })));
        cache.onChange((changes) => directory.#apply(changes));
        whenAborted(cache.signal, () => directory.close());
        parts.push(cache.sync);
      }
      directory.#sync.follow(parts);
      return directory;
    } catch (error) {
      directory.close();
      throw error;
    }
  }

  /** Whether the directory is following the store. While it is stale, it may name former owners. */
  get sync(): Sync {
    return this.#sync;
  }

  /** The number of resources that have an owner. */
  get size(): number {
    return this.#owners.size;
  }

  /** Returns the owner without sending a request, or undefined while the resource has none or is being handed over. */
  lookup(id: string): Owner | undefined {
    check('id', id, text);
    return this.#owners.get(this.#hasLanes ? laneFor(id) : id);
  }

  /**
   * Like `lookup`, but waits for an owner. Rejects with DEADLINE_EXCEEDED after `timeoutMs`, with the reason of `signal`,
   * and with CANCELLED if the directory is closed.
   */
  async waitFor(id: string, options: OwnerWaitOptions = {}): Promise<Owner> {
    check('id', id, text);
    checkOptions(options, waitOptions);
    const { afterToken = 0, signal, timeoutMs } = options;
    let stop = (): void => {};
    const found = new Promise<Owner>((resolve) => {
      const look = (): void => {
        const owner = this.lookup(id);
        if (owner !== undefined && owner.token > afterToken) resolve(owner);
      };
      stop = this.onChange(look);
      if (!this.#closing.signal.aborted) look();
    });
    const timedOut = (ms: number) => ownershipErrors.noOwner(id, ms);
    const { environment } = this.#access.connection;
    return withCancellation(environment, [this.#closing.signal, signal], timeoutMs, timedOut, (either) =>
      unlessAborted(found, either),
    ).finally(stop);
  }

  /**
   * Calls `fn` with the IDs of the resources whose owners have changed. Returns a function that unsubscribes.
   *
   * For a service these are lanes, so look up the cells that concern you again.
   */
  onChange(fn: (ids: readonly string[]) => void): () => void {
    check('fn', fn, callback);
    this.#listeners.add(fn);
    return () => void this.#listeners.delete(fn);
  }

  #apply(changes: readonly CacheChange[]): void {
    const [resources, workers] = [new Set<string>(), new Set<string>()];
    for (const { key: bytes, kv } of changes) {
      const key = this.#access.layout.parse(bytes);
      if (key?.kind === 'worker') {
        workers.add(key.worker);
        if (kv === undefined || kv.lease === 0n) this.#workers.delete(key.worker);
        else this.#workers.set(key.worker, decodeWorker(kv.value));
        const refusal = kv && refusalOfWorker(kv);
        if (refusal !== undefined) this.#report(refusal);
      } else if (key?.kind === 'assignment') {
        resources.add(key.resource);
        this.#setAssignment(key.worker, key.resource, kv && decodeProgress(kv.value));
      }
    }
    for (const worker of workers) for (const id of this.#assigned.get(worker) ?? []) resources.add(id);
    this.#hasLanes = LANES.some((lane) => this.#isAssignedToService(lane));
    this.#review([...resources]);
  }

  #isAssignedToService(id: string): boolean {
    const workers = this.#assignments.get(id)?.keys();
    return workers?.some((worker) => this.#workers.get(worker)?.service !== undefined) ?? false;
  }

  #setAssignment(worker: string, id: string, progress: Progress | undefined): void {
    const tokens = this.#assignments.get(id) ?? new Map<string, number | undefined>();
    const ids = this.#assigned.get(worker) ?? new Set<string>();
    if (progress === undefined) {
      if (tokens.delete(worker) && tokens.size === 0) this.#assignments.delete(id);
      if (ids.delete(id) && ids.size === 0) this.#assigned.delete(worker);
    } else {
      this.#assignments.set(id, tokens.set(worker, progress.token));
      this.#assigned.set(worker, ids.add(id));
    }
  }

  #review(ids: readonly string[]): void {
    const changed = ids.filter((id) => {
      const [before, owner] = [this.#owners.get(id), this.#find(id)];
      if (owner === undefined) this.#owners.delete(id);
      else this.#owners.set(id, owner);
      return before?.token !== owner?.token;
    });
    if (changed.length === 0) return;
    for (const listener of [...this.#listeners]) callSafely('a listener of a directory', () => listener(changed));
  }

  /** The assignments of a worker that is leaving outlast its key, and do not count. */
  #find(id: string): Owner | undefined {
    let owner: Owner | undefined;
    for (const [workerId, token] of this.#assignments.get(id) ?? []) {
      const worker = this.#workers.get(workerId);
      if (worker === undefined) continue;
      if (token !== undefined && token > (owner?.token ?? 0))
        owner = { name: worker.name, address: worker.address, token };
    }
    return owner;
  }

  close(): void {
    this.#sync.set('closed');
    this.#closing.abort(clientErrors.canceled());
    this.#listeners.clear();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

refuseOptions(OwnerDirectory.prototype, ['lookup', 'onChange']);
