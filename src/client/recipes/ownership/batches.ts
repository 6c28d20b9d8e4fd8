// Combines a worker's claims and releases into few requests. Each is a small transaction on one owner key, and is nested
// in a shared one.

import type { TxnRequestInit, TxnResponse } from '../../../../proto/gen/rpc.js';
import { errors } from '../../../errors.js';
import type { Connection } from '../../connection/connection.js';
import { commit, NESTED_PER_TXN_MAX } from './context.js';

const IN_FLIGHT_MAX = 32;

export interface Outcome {
  readonly response: TxnResponse;
  /** The revision of the shared transaction. */
  readonly revision: number;
}

export interface BatchedTxn {
  readonly request: TxnRequestInit;
  /** Set for a retry: a shared transaction fails if any of its partitions is unavailable. */
  readonly isAlone: boolean;
  /** Called if an attempt failed that may still be applied. */
  readonly onUncertain?: () => void;
}

interface Waiting extends BatchedTxn {
  readonly resolve: (outcome: Outcome) => void;
  readonly reject: (error: unknown) => void;
}

export class Batches {
  readonly #connection: Connection;
  readonly #signal: AbortSignal;
  /** At most one entry for each resource, in order of arrival. */
  readonly #waiting = new Set<Waiting>();
  #inFlight = 0;

  constructor(connection: Connection, signal: AbortSignal) {
    this.#connection = connection;
    this.#signal = signal;
  }

  send(entry: BatchedTxn): Promise<Outcome> {
    return new Promise((resolve, reject) => {
      if (this.#waiting.size === 0) this.#connection.environment.defer(() => this.#flush());
      this.#waiting.add({ ...entry, resolve, reject });
    });
  }

  #flush(): void {
    while (this.#waiting.size > 0 && this.#inFlight < IN_FLIGHT_MAX) {
      const batch: Waiting[] = [];
      for (const entry of this.#waiting) {
        if (entry.isAlone && batch.length > 0) break;
        this.#waiting.delete(entry);
        if (batch.push(entry) === NESTED_PER_TXN_MAX || entry.isAlone) break;
      }
      void this.#commit(batch);
    }
  }

  async #commit(batch: readonly Waiting[]): Promise<void> {
    this.#inFlight++;
    try {
      const success = batch.map(({ request }) => ({ requestTxn: request }));
      const { header, responses } = await commit(this.#connection, { success }, this.#signal, () => {
        for (const { onUncertain } of batch) onUncertain?.();
      });
      const revision = header?.revision ?? 0;
      for (const [i, { resolve }] of batch.entries())
        resolve({ response: responses[i]?.responseTxn as TxnResponse, revision });
    } catch (error) {
      // A placement rule covers some of the owner keys, and a placed key cannot be put together with others.
      const isTooWide = batch.length > 1 && errors.placedKeyAcrossPartitions.is(error);
      for (const entry of batch) {
        if (isTooWide) this.#waiting.add({ ...entry, isAlone: true });
        else entry.reject(error);
      }
    }
    this.#inFlight--;
    this.#flush();
  }
}
