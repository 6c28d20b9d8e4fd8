// The guarded side of a lock, for what is not kept in the cluster: a device, a file, another database.

import { Code, RpcError } from '../../errors.js';
import { check, refusal, refuseOptions, text } from '../arguments.js';

/**
 * Refuses writers that have lost their lock without noticing. Each write brings the fencing token under which it was decided
 * (`HeldLock.token`, `Leadership.token`); one that is smaller than the largest seen for that name comes from a former holder.
 *
 * It knows what this process has seen. Where several processes write to one store, or it has to outlast a restart, keep the largest token
 * in that store beside the data, and compare it in the same transaction.
 */
export class Fence {
  readonly #largest = new Map<string, number>();

  /** `largest`: tokens by name, as another fence of this kind had them. */
  constructor(largest: Iterable<readonly [name: string, token: number]> = []) {
    for (const [name, token] of largest) this.check(name, token);
  }

  /** Throws RpcError (FAILED_PRECONDITION) for the token of a former holder, RangeError for what is no token. */
  check(name: string, token: number): void {
    check('name', name, text);
    if (!Number.isSafeInteger(token) || token <= 0)
      throw refusal('token', token, { takes: 'a fencing token, which is a whole number above 0' });
    const largest = this.#largest.get(name) ?? 0;
    if (token < largest) {
      const text = `"${name}" has been held under token ${largest} since: stop, and acquire it again`;
      throw new RpcError(Code.failedPrecondition, text);
    }
    this.#largest.set(name, token);
  }

  /** Nothing will be written for this name any more. */
  forget(name: string): void {
    check('name', name, text);
    this.#largest.delete(name);
  }

  /** The largest token of each name. */
  [Symbol.iterator](): Iterator<[name: string, token: number]> {
    return this.#largest.entries();
  }
}

refuseOptions(Fence.prototype, ['check', 'forget']);
