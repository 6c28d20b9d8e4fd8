// One token bucket per caller.

import { limits } from '../../limits.js';
import { TokenBucket } from '../../runtime/token-bucket.js';

export class Rate {
  readonly #perSecond: number;
  readonly #burst: number;
  /** The buckets of recent callers, least recently active caller first. */
  readonly #buckets = new Map<string, TokenBucket>();

  constructor(perSecond: number, burst: number) {
    this.#perSecond = perSecond;
    this.#burst = burst;
  }

  /** How long `caller` must wait for a token; 0 if one is available. */
  waitMs(caller: string, nowMs: number): number {
    return this.#bucketOf(caller, nowMs).waitMs(1);
  }

  take(caller: string, nowMs: number): void {
    const all = this.#buckets;
    const bucket = this.#bucketOf(caller, nowMs);
    bucket.take(1);
    all.delete(caller);
    all.set(caller, bucket);
    // Evict the least recently active caller, which then starts with a full bucket.
    if (all.size > limits.callersCountedMax) for (const oldest of all.keys()) return void all.delete(oldest);
  }

  #bucketOf(caller: string, nowMs: number): TokenBucket {
    const bucket = this.#buckets.get(caller) ?? new TokenBucket(this.#perSecond, this.#burst, nowMs);
    bucket.refill(nowMs);
    return bucket;
  }
}
