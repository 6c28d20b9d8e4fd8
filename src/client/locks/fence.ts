// Checks fencing tokens at a resource outside the cluster, such as a device, a file or another database.

import { clientErrors } from '../../errors.js';
import { check, refusal, refuseOptions, text } from '../base/arguments.js';

/**
 * Rejects writers that have lost their lock without noticing. Each write carries its fencing token (`HeldLock.token` or
 * `Leadership.token`). A token below the largest one seen for that name comes from a former holder.
 *
 * The tokens are kept in memory. If several processes write to the resource, or the check must survive a restart, store
 * the largest token with the data and compare it in the same transaction.
 */
export class Fence {
  readonly #largest = new Map<string, number>();

  /** `largest` gives the initial token of each name. It can be another Fence. */
  constructor(largest: Iterable<readonly [name: string, token: number]> = []) {
    for (const [name, token] of largest) this.check(name, token);
  }

  /** Throws FAILED_PRECONDITION for the token of a former holder, and RangeError for an invalid token. */
  check(name: string, token: number): void {
    check('name', name, text);
    if (!Number.isSafeInteger(token) || token <= 0)
      throw refusal('token', token, { takes: 'a fencing token, which is a whole number above 0' });
    const largest = this.#largest.get(name) ?? 0;
    if (token < largest) {
      throw clientErrors.staleToken(name, largest);
    }
    this.#largest.set(name, token);
  }

  /** Discards the token of a name that will not be written again. */
  forget(name: string): void {
    check('name', name, text);
    this.#largest.delete(name);
  }

  /** Iterates over the largest token of each name. */
  [Symbol.iterator](): Iterator<[name: string, token: number]> {
    return this.#largest.entries();
  }
}

refuseOptions(Fence.prototype, ['check', 'forget']);
