// Sends requests to the owners of resources over the application's own transport, and holds and repeats them while a
// resource moves.

import { ownershipErrors } from '../../../errors/ownership.js';
import { clientErrors } from '../../../errors.js';
import { atLeast, callback, check, checkOptions, type Fields, protective, text } from '../../base/arguments.js';
import { unlessAborted, whenAborted, withCancellation } from '../../base/cancellation.js';
import type { ClientEnvironment } from '../../base/environment.js';
import type { Sync } from '../../base/sync.js';
import { backoffMs, untilWoken } from '../../base/timing.js';
import { type CallOptions, callOptions } from '../../connection/options.js';
import { type CacheOptions, cacheOptions } from '../../watch/near-cache.js';
import type { GroupAccess } from './context.js';
import { OwnerDirectory } from './directory.js';
import { isLane, laneFor } from './lanes.js';
import type { Owner } from './status.js';
import { SEND_TIMEOUT_MS_DEFAULT } from './timeouts.js';

export interface RouterOptions extends CacheOptions {
  /**
   * The most calls of `send` in progress. Those for one worker, or for resources without an owner, may take half of what
   * the others leave. Further ones reject with RESOURCE_EXHAUSTED. Default: 10,000.
   */
  readonly requestsMax?: number;
}

export interface SendOptions extends CallOptions {
  /**
   * Whether to repeat the request after this error. If an owner is replaced before it has responded, the error is an
   * RpcError with the code ABORTED. Default: always, so the request must be idempotent.
   */
  readonly shouldRepeat?: (error: unknown) => boolean;
}

/** Sends one attempt, and throws if it fails or the owner refuses it. `signal` aborts if the response is no longer needed. */
export type Deliver<T> = (owner: Owner, signal: AbortSignal) => T | Promise<T>;

export const routerOptions: Fields<RouterOptions> = { ...cacheOptions, requestsMax: atLeast(1) };
const sendOptions: Fields<SendOptions> = {
  ...callOptions,
  shouldRepeat: protective(callback, 'every failed request is repeated'),
};

const REQUESTS_MAX_DEFAULT = 10_000;
/** The pause before the same owner is tried again. */
const RETRY_MS_MIN = 10;
const RETRY_MS_MAX = 500;

/** The requests in progress for one resource. */
interface Pending {
  requests: number;
  /** Called when the resource's owner changes. */
  readonly listeners: Set<() => void>;
}

/** States: open; closed. */
export class OwnerRouter implements Disposable {
  /** The directory in which the router looks up owners. Closing either closes both. */
  readonly directory: OwnerDirectory;
  readonly #environment: ClientEnvironment;
  readonly #requestsMax: number;
  readonly #closing = new AbortController();
  readonly #pending = new Map<string, Pending>();
  /** Invariant: `#requests` by the worker that owned the resource when `send` was called. No count is 0. */
  readonly #requestsTo = new Map<string, number>();
  #requests = 0;

  private constructor(environment: ClientEnvironment, directory: OwnerDirectory, requestsMax: number) {
    this.#environment = environment;
    this.directory = directory;
    this.#requestsMax = requestsMax;
    if (directory.sync.state === 'closed') this.close();
    directory.sync.onChange(({ state }) => state === 'closed' && this.close());
    directory.onChange((ids) => this.#wake(ids));
  }

  /** Tells the requests for these resources, and for the cells of those that are lanes, that their owner has changed. */
  #wake(ids: readonly string[]): void {
    const lanes = new Set(ids.filter(isLane));
    const cells = lanes.size === 0 ? [] : this.#pending.keys().filter((id) => lanes.has(laneFor(id)));
    for (const id of new Set([...ids, ...cells]))
      for (const listener of [...(this.#pending.get(id)?.listeners ?? [])]) listener();
  }

  /**
   * Resolves once the owners are loaded. The router closes when `closed` aborts.
   *
   * @internal
   */
  static async open(access: GroupAccess, options: RouterOptions, closed: AbortSignal): Promise<OwnerRouter> {
    const { requestsMax = REQUESTS_MAX_DEFAULT, ...others } = options;
    const directory = await OwnerDirectory.open(access, others, closed);
    return new OwnerRouter(access.connection.environment, directory, requestsMax);
  }

  /** Whether the router's directory is following the store. While it is stale, requests go to the last known owners. */
  get sync(): Sync {
    return this.directory.sync;
  }

  /**
   * Calls `deliver` with the resource's owner, and resolves to its result. While the resource has no owner, the request
   * waits. If `deliver` throws, or the owner is replaced before it responds, the request is repeated. For a service, `id` is a cell.
   *
   * Rejects with DEADLINE_EXCEEDED after `timeoutMs` (default: 30,000), whose `cause` is the last error of `deliver`; with
   * the reason of `signal`; and with CANCELLED if the router is closed. An owner may then still handle the request.
   */
  async send<T>(id: string, deliver: Deliver<T>, options: SendOptions = {}): Promise<T> {
    check('id', id, text);
    check('deliver', deliver, callback);
    checkOptions(options, sendOptions);
    const leave = this.#admit(id);
    const { timeoutMs = SEND_TIMEOUT_MS_DEFAULT, shouldRepeat = () => true } = options;
    const environment = this.#environment;
    const pending = this.#pending.get(id) ?? { requests: 0, listeners: new Set() };
    this.#pending.set(id, pending);
    pending.requests++;
    let [owner, lastError]: [Owner | undefined, unknown] = [undefined, undefined];
    const timedOut = (ms: number) =>
      owner === undefined
        ? ownershipErrors.noOwner(id, ms)
        : ownershipErrors.notDelivered(id, owner.name, ms, lastError);
    const repeat = async (signal: AbortSignal): Promise<T> => {
      for (let failures = 0; ;) {
        signal.throwIfAborted();
        const current = this.directory.lookup(id);
        if (current === undefined) {
          await untilWoken(environment, pending.listeners, timeoutMs, signal);
          continue;
        }
        if (current.token !== owner?.token) failures = 0;
        owner = current;
        try {
          return await this.#attempt(id, current, deliver, pending, signal);
        } catch (error) {
          signal.throwIfAborted();
          // A promise would count as true, and repeat a request that must not be repeated.
          if (!(await unlessAborted(Promise.resolve(shouldRepeat(error)), signal))) throw error;
          lastError = error;
        }
        if (this.directory.lookup(id)?.token !== current.token || signal.aborted) continue;
        const pauseMs = backoffMs(environment, failures++, RETRY_MS_MIN, RETRY_MS_MAX);
        await untilWoken(environment, pending.listeners, pauseMs, signal);
      }
    };
    try {
      return await withCancellation(environment, [this.#closing.signal, options.signal], timeoutMs, timedOut, repeat);
    } finally {
      leave();
      if (--pending.requests === 0) this.#pending.delete(id);
    }
  }

  /** Counts a request until the result is called. The requests that wait for a crashed worker must leave space for others. */
  #admit(id: string): () => void {
    const owner = this.directory.lookup(id);
    const worker = owner === undefined ? '' : `${owner.name} ${owner.address}`;
    const own = this.#requestsTo.get(worker) ?? 0;
    if (own >= this.#requestsMax - this.#requests) throw ownershipErrors.tooManyRequests(id, this.#requests, own);
    const count = (change: number): void => {
      const requests = (this.#requestsTo.get(worker) ?? 0) + change;
      if (requests > 0) this.#requestsTo.set(worker, requests);
      else this.#requestsTo.delete(worker);
      this.#requests += change;
    };
    count(1);
    return () => count(-1);
  }

  /** An owner that is handing over still finishes its requests, so only its successor ends the attempt. */
  async #attempt<T>(id: string, owner: Owner, deliver: Deliver<T>, pending: Pending, signal: AbortSignal): Promise<T> {
    const attempt = new AbortController();
    const onChange = (): void => {
      const token = this.directory.lookup(id)?.token ?? owner.token;
      if (token !== owner.token) attempt.abort(ownershipErrors.ownerReplaced(id, owner.name));
    };
    pending.listeners.add(onChange);
    const stopListening = whenAborted(signal, () => attempt.abort(signal.reason));
    try {
      return await unlessAborted(Promise.resolve(deliver(owner, attempt.signal)), attempt.signal);
    } finally {
      stopListening();
      pending.listeners.delete(onChange);
    }
  }

  /** Rejects the requests in progress, and closes the directory. */
  close(): void {
    this.#closing.abort(clientErrors.canceled());
    this.directory.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}
