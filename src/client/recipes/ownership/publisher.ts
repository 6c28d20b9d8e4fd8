// Keeps the values of a worker's keys equal to its state. Each write compares the revision in the worker's cache, so it
// never recreates a deleted key, and a delayed one cannot replace a later one.

import { SpaceReserve } from '../../../../proto/gen/rpc.js';
import { NESTED_PER_TXN_MAX } from '../../base/limits.js';
import { op, when } from '../../kv/txn.js';
import type { NearCache } from '../../watch/near-cache.js';
import { repeat } from '../shared/back-off.js';
import { commitRepeatable } from '../shared/commits.js';
import type { Context } from './context.js';

interface Entry {
  readonly cache: NearCache;
  readonly wanted: () => string;
}

export class Publisher {
  readonly #context: Context;
  readonly #signal: AbortSignal;
  readonly #unchecked = new Map<string, Entry>();
  #isRunning = false;

  constructor(context: Context, signal: AbortSignal) {
    this.#context = context;
    this.#signal = signal;
  }

  /** Must be called whenever the wanted value or the cached key changes. It does nothing before the cache is open. */
  review(cache: NearCache | undefined, key: string, wanted: () => string): void {
    if (cache === undefined || this.#signal.aborted) return;
    this.#unchecked.set(key, { cache, wanted });
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#context.connection.environment.defer(() => void this.#run());
  }

  async #run(): Promise<void> {
    const { connection, report } = this.#context;
    const signal = this.#signal;
    const onFailure = (error: unknown): void => {
      if (!signal.aborted) report(error);
    };
    const isDone = (): boolean => this.#unchecked.size === 0 || signal.aborted;
    const repetition = { environment: connection.environment, signal, isDone, onFailure };
    // A key may be reviewed just after `repeat` has ended.
    while (!isDone()) await repeat(repetition, () => this.#writeBatch());
    this.#isRunning = false;
  }

  /** Writes some of the keys that differ from their wanted values. If that fails, they are checked again. */
  async #writeBatch(): Promise<void> {
    const { connection, session } = this.#context;
    const taken = new Map<string, Entry>();
    const success = [];
    for (const [key, entry] of this.#unchecked) {
      this.#unchecked.delete(key);
      const kv = entry.cache.get(key);
      const value = entry.wanted();
      if (kv === undefined || Buffer.from(value).equals(kv.value)) continue;
      taken.set(key, entry);
      const put = op.put(key, value, { lease: session.lease });
      success.push({ requestTxn: { compare: [when.modRevision(key, '=', kv.modRevision)], success: [put] } });
      if (success.length === NESTED_PER_TXN_MAX) break;
    }
    if (success.length === 0) return;
    try {
      await commitRepeatable(connection, { success, reserve: SpaceReserve.FULL_RESERVE }, this.#signal);
    } catch (error) {
      for (const [key, entry] of taken) this.#unchecked.set(key, entry);
      throw error;
    }
  }
}
