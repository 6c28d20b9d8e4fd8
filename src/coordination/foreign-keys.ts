// Logs keys that block a lock or election without being candidates. The responses of the services stay the same as etcd's, which
// have no field for an explanation.

import type { KeyValue } from '../../proto/gen/kv.js';
import { limits } from '../limits.js';
import { isForeignKey, quoteKey } from '../lock-queue/foreign-key.js';
import type { CoordinationServices } from './dependencies.js';

export class ForeignKeyLog {
  readonly #runtime: CoordinationServices['runtime'];
  #quietUntilMs = Number.NEGATIVE_INFINITY;

  constructor(runtime: CoordinationServices['runtime']) {
    this.#runtime = runtime;
  }

  /** `kvs` are keys under `prefix` that a request waits for, or that it returns as the leader. */
  inspect(prefix: Uint8Array, kvs: readonly KeyValue[]): void {
    const nowMs = this.#runtime.clock.monotonicMs();
    if (nowMs < this.#quietUntilMs) return;
    const foreign = kvs.find((kv) => isForeignKey(prefix, kv));
    if (foreign === undefined) return;
    this.#quietUntilMs = nowMs + limits.foreignKeyLogIntervalMs;
    this.#runtime.logger.warn(
      { key: quoteKey(foreign.key), prefix: quoteKey(prefix) },
      'a key that is not a candidate blocks a lock or election; delete it, or use a name that has no other keys under it',
    );
  }
}
