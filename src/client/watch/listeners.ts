// The listeners of a cache, and the calls that wait for its next change.

import { AsyncResource } from 'node:async_hooks';
import { clientErrors, type RpcError } from '../../errors.js';
import { callback, check, checkOptions } from '../base/arguments.js';
import { callSafely } from '../base/callbacks.js';
import { unlessAborted, whenAborted, withCancellation } from '../base/cancellation.js';
import type { ClientEnvironment } from '../base/environment.js';
import type { Sync } from '../base/sync.js';
import { type CallOptions, callOptions } from '../connection/options.js';

export class ChangeListeners<Change> {
  readonly #environment: ClientEnvironment;
  readonly #sync: Sync;
  readonly #closed: AbortSignal;
  /** Each listener, and a function that calls it in the `AsyncLocalStorage` context in which it was added. */
  readonly #listeners = new Map<unknown, (changes: readonly Change[]) => void>();

  constructor(environment: ClientEnvironment, sync: Sync, closed: AbortSignal) {
    this.#environment = environment;
    this.#sync = sync;
    this.#closed = closed;
    whenAborted(closed, () => this.#listeners.clear());
  }

  add(fn: (changes: readonly Change[]) => void): () => void {
    check('fn', fn, callback);
    this.#listeners.set(fn, AsyncResource.bind(fn));
    return () => void this.#listeners.delete(fn);
  }

  notify(changes: readonly Change[]): void {
    if (changes.length === 0) return;
    for (const listener of [...this.#listeners.values()]) callSafely('a listener of a cache', () => listener(changes));
  }

  async next(options: CallOptions): Promise<readonly Change[]> {
    checkOptions(options, callOptions);
    const signals = [this.#closed, options.signal];
    const timedOut = (ms: number): RpcError => clientErrors.cacheUnchanged(this.#sync.resource, ms);
    let unsubscribe: (() => void) | undefined;
    const changed = new Promise<readonly Change[]>((resolve) => {
      unsubscribe = this.add(resolve);
    });
    try {
      return await withCancellation(this.#environment, signals, options.timeoutMs, timedOut, (signal) =>
        unlessAborted(changed, signal),
      );
    } catch (error) {
      throw signals.some((signal) => signal?.aborted) ? clientErrors.canceled() : error;
    } finally {
      unsubscribe?.();
    }
  }
}
