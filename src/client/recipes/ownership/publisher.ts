// Keeps the values of a worker's keys equal to its state. Each write compares the revision in the worker's cache, so it
// never recreates a deleted key, and a delayed one cannot replace a later one.

import { SpaceReserve } from '../../../../proto/gen/rpc.js';
import { op, when } from '../../kv/txn.js';
import type { NearCache } from '../../watch/near-cache.js';
import { backOff } from '../shared/back-off.js';
import { type Context, commit, NESTED_PER_TXN_MAX } from './context.js';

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
    const { connection, session, report } = this.#context;
    for (let failures = 0; this.#unchecked.size > 0 && !this.#signal.aborted; ) {
      const taken = new Map<string, Entry>();
      const success = [];
      for (const [key, entry] of this.#unchecked) {
        this.#unchecked.delete(key);
        const [kv, value] = [entry.cache.get(key), entry.wanted()];
        if (kv === undefined || Buffer.from(value).equals(kv.value)) continue;
        taken.set(key, entry);
        const put = op.put(key, value, { lease: session.lease });
        const requestTxn = { compare: [when.modRevision(key, '=', kv.modRevision)], success: [put] };
        if (success.push({ requestTxn }) === NESTED_PER_TXN_MAX) break;
      }
      try {
        if (success.length > 0) await commit(connection, { success, reserve: SpaceReserve.FULL_RESERVE }, this.#signal);
        failures = 0;
      } catch (error) {
        if (!this.#signal.aborted) report(error);
        for (const [key, entry] of taken) this.#unchecked.set(key, entry);
        await backOff(connection, failures++, this.#signal);
      }
    }
    this.#isRunning = false;
  }
}
