// How long-lived objects say whether they are current.

import { AsyncResource } from 'node:async_hooks';
import { clientErrors, type RpcError } from '../../errors.js';
import { callback, check } from './arguments.js';
import { callSafely } from './callbacks.js';

/**
 * - `starting`: the store has not confirmed the object yet.
 * - `current`: it is in contact with the store, and follows changes as they happen.
 * - `stale`: it may be missing changes, and keeps trying to recover.
 * - `closed`: it has ended for good.
 */
export type SyncState = 'starting' | 'current' | 'stale' | 'closed';

export interface SyncStatus {
  /** Names the object, such as `the cache of "config/"`. */
  readonly resource: string;
  readonly state: SyncState;
  /** Why the object is stale, or the failure that closed it. The message names the resource; `cause` is the original. */
  readonly error: RpcError | undefined;
}

/** The `sync` property of a long-lived object. `JSON.stringify` writes its status, with the message of the error. */
export interface Sync extends SyncStatus {
  /** Calls `fn` after each change of the state or of its reason. Returns a function that unsubscribes. */
  onChange(fn: (status: SyncStatus) => void): () => void;
}

/** For calls that run until they are stopped, and so have no object with a `sync` property. */
export interface SyncOptions {
  /** Called like a listener of `sync.onChange`. The call is current at first. */
  readonly onSync?: (status: SyncStatus) => void;
}

export const quoted = (key: string | Uint8Array | undefined): string =>
  JSON.stringify(Buffer.from(key ?? '').toString());

/** `JSON.stringify` would omit getters, and the message of an error. */
const jsonOfStatus = ({ resource, state, error }: SyncStatus): object => ({
  resource,
  state,
  error: error && { ...error, message: error.message },
});

/**
 * The writable side of a `Sync`. Invariant: `closed` is final, and a closed tracker has no listeners.
 *
 * @internal
 */
export class SyncTracker implements Sync {
  /** A function, because most objects are never asked for their name. */
  readonly #name: () => string;
  #state: SyncState;
  #cause: unknown;
  #listeners: Set<() => void> | undefined;

  constructor(name: () => string, state: SyncState = 'current') {
    this.#name = name;
    this.#state = state;
  }

  get resource(): string {
    return this.#name();
  }

  get state(): SyncState {
    return this.#state;
  }

  get error(): RpcError | undefined {
    return this.#cause === undefined ? undefined : clientErrors.about(this.resource, this.#cause);
  }

  toJSON(): object {
    return jsonOfStatus(this);
  }

  onChange(fn: (status: SyncStatus) => void): () => void {
    check('fn', fn, callback);
    let isSubscribed = true;
    const listener = AsyncResource.bind(fn);
    const stop = this.#listen(() => {
      const status = { resource: this.resource, state: this.#state, error: this.error };
      Object.defineProperty(status, 'toJSON', { value: () => jsonOfStatus(status) });
      // The listener may close the object, so it must not run in the middle of one of the object's steps.
      queueMicrotask(() => callSafely(`a listener of ${status.resource}`, () => isSubscribed && listener(status)));
    });
    return () => {
      isSubscribed = false;
      stop();
    };
  }

  #listen(fn: () => void): () => void {
    if (this.#state === 'closed') return () => {};
    this.#listeners ??= new Set();
    this.#listeners.add(fn);
    return () => void this.#listeners?.delete(fn);
  }

  set(state: SyncState, cause?: unknown): void {
    if (this.#state === 'closed') return;
    if (state === this.#state && (cause as Error | undefined)?.message === (this.#cause as Error | undefined)?.message)
      return;
    this.#state = state;
    this.#cause = cause;
    for (const listener of [...(this.#listeners ?? [])]) listener();
    if (state === 'closed') this.#listeners = undefined;
  }

  /**
   * Until the returned function is called, this is stale while one of `parts` is, and otherwise current. It keeps its
   * state while a part is starting or closed, because its owner knows what that means.
   */
  follow(parts: readonly Sync[]): () => void {
    const trackers = parts as readonly SyncTracker[];
    const update = (): void => {
      const stale = trackers.find(({ state }) => state === 'stale');
      if (stale !== undefined) this.set('stale', stale.#cause);
      else if (trackers.every(({ state }) => state === 'current')) this.set('current');
    };
    const stops = trackers.map((part) => part.#listen(update));
    update();
    return () => {
      for (const stop of stops) stop();
    };
  }
}

/** Reports the state of a call that depends on `parts`. Returns a function that reports its end, with the error if it has failed. */
export function reportSync(
  resource: string,
  parts: readonly Sync[],
  { onSync }: SyncOptions,
): (error?: unknown) => void {
  if (onSync === undefined) return () => {};
  const sync = new SyncTracker(() => resource);
  sync.onChange(onSync);
  const stop = sync.follow(parts);
  return (error) => {
    stop();
    sync.set('closed', error);
  };
}

/** Like `reportSync`, for as long as `action` runs. */
export async function withSync(
  resource: string,
  parts: readonly Sync[],
  options: SyncOptions,
  action: () => Promise<void>,
): Promise<void> {
  const end = reportSync(resource, parts, options);
  try {
    await action();
    end();
  } catch (error) {
    end(error);
    throw error;
  }
}
