// A rate limiter that all processes share. A window is the lifetime of a lease, so no client's clock matters.

import { createHash } from 'node:crypto';
import { unpooled } from '../../../../proto/buffers.js';
import { LeaseService } from '../../../../proto/gen/rpc.js';
import { decodeInteger } from '../../../../proto/integers.js';
import { clientErrors, errors } from '../../../errors.js';
import { check, checkOptions } from '../../base/arguments.js';
import { skippable } from '../../base/environment.js';
import { backoffMs, untilWoken } from '../../base/timing.js';
import { type CallOptions, callOptions } from '../../connection/options.js';
import { op, when } from '../../kv/txn.js';
import { type Adder, Deadline } from './adder.js';

export interface RateLimiterOptions {
  /** How many permits all processes together get in one window. */
  readonly limit: number;
  /** The least duration of a window: a whole number, 2 or more. */
  readonly windowSeconds: number;
}

const WAIT_PAUSE_MS_MIN = 50;
/** A waiting caller checks at least this often in a window. */
const CHECKS_PER_WINDOW = 10;

/**
 * All windows of a limiter use one lease ID, so that the next window's lease cannot be granted before the last one has
 * expired. With an ID for each window, clients that stall between the grant and the put could open many short windows.
 */
function leaseOf(prefix: Uint8Array | undefined, key: Uint8Array): bigint {
  const hash = createHash('sha256')
    .update('rate limiter\0')
    .update(prefix ?? '')
    .update(key)
    .digest();
  return hash.readBigUInt64BE(0) >> 1n || 1n;
}

/**
 * Grants at most `limit` permits in each window. A window starts with the first request after the previous one has
 * ended.
 *
 * A window is the lifetime of a lease, so a leader change or a server's minimum TTL can make it longer. Each granted
 * request is a write.
 */
export class RateLimiter {
  readonly #adder: Adder;
  /** Holds the number of permits that were granted in this window, and is deleted when the window ends. */
  readonly #key: Uint8Array;
  readonly #lease: bigint;
  readonly #limit: number;
  readonly #windowSeconds: number;
  /** After a refusal, a read comes before the next add, so that refusals cost no writes. */
  #wasRefused = false;

  /** @internal */
  constructor(adder: Adder, key: Uint8Array, { limit, windowSeconds }: RateLimiterOptions) {
    this.#adder = adder;
    this.#key = unpooled(key);
    this.#lease = leaseOf(adder.connection.namespace?.prefix, key);
    this.#limit = limit;
    this.#windowSeconds = windowSeconds;
  }

  /**
   * Takes `permits` and returns true, or returns false if the window has too few left. Rejects with RpcError if the
   * store is unreachable; the permits may then have been used up.
   */
  async tryAcquire(permits = 1, options: CallOptions = {}): Promise<boolean> {
    this.#check(permits, options);
    const deadline = new Deadline(this.#adder.connection, options);
    if (this.#wasRefused && (await this.#used(deadline)) + permits > this.#limit) return false;
    for (let attempts = 1; ; attempts++) {
      try {
        const addition = { key: this.#key, delta: permits, min: 0, max: this.#limit, lease: this.#lease };
        const isAdded = (await this.#adder.add(addition, deadline.options)) !== undefined;
        if (isAdded || (await this.#openWindow(permits, deadline))) {
          this.#wasRefused = false;
          return true;
        }
      } catch (error) {
        if (errors.sumOutOfBounds.is(error)) {
          this.#wasRefused = true;
          return false;
        }
        // The lease is expiring, and its key is about to be deleted.
        if (!errors.leaseNotFound.is(error)) throw error;
      }
      await deadline.backOff(attempts);
    }
  }

  /**
   * Waits until it gets `permits`. Waiters are not served in order. Rejects with DEADLINE_EXCEEDED after `timeoutMs`, which
   * is unlimited by default, with CANCELLED when `signal` aborts, and as `tryAcquire` does.
   */
  async acquire(permits = 1, options: CallOptions = {}): Promise<void> {
    this.#check(permits, options);
    const { environment } = this.#adder.connection;
    const { timeoutMs = Number.POSITIVE_INFINITY, ...rest } = options;
    const giveUpMs = environment.nowMs() + timeoutMs;
    const pauseMsMax = (this.#windowSeconds * 1_000) / CHECKS_PER_WINDOW;
    const remaining = (): CallOptions =>
      Number.isFinite(giveUpMs) ? { ...rest, timeoutMs: giveUpMs - environment.nowMs() } : rest;
    for (let attempt = 0; !(await this.tryAcquire(permits, remaining())); attempt++) {
      const pauseMs = backoffMs(environment, attempt, WAIT_PAUSE_MS_MIN, pauseMsMax);
      // The next request reports an aborted signal or a closed client.
      if (options.signal?.aborted === true || this.#adder.connection.closed) continue;
      await untilWoken(
        skippable(environment),
        this.#adder.waiting,
        Math.max(0, Math.min(pauseMs, giveUpMs - environment.nowMs())),
        options.signal,
      );
      if (environment.nowMs() >= giveUpMs) throw clientErrors.notAcquired(timeoutMs);
    }
  }

  #check(permits: number, options: CallOptions): void {
    const accepts = (): boolean => Number.isSafeInteger(permits) && permits >= 1 && permits <= this.#limit;
    check('permits', permits, { takes: `a whole number from 1 to ${this.#limit}`, accepts });
    checkOptions(options, callOptions);
  }

  async #used(deadline: Deadline): Promise<number> {
    const found = await this.#adder.kv.get(this.#key, deadline.options);
    return found?.lease === this.#lease ? Number(decodeInteger(found.value) ?? 0n) : 0;
  }

  /** Returns false if another caller has opened the window first. */
  async #openWindow(permits: number, deadline: Deadline): Promise<boolean> {
    const { connection, kv } = this.#adder;
    const lease = this.#lease;
    // A grant with a chosen ID is idempotent, so it is retried like a read.
    await connection
      .unary(LeaseService.leaseGrant, { ID: lease, TTL: this.#windowSeconds }, 'read', deadline.options)
      .catch((error: unknown) => {
        if (!errors.leaseExists.is(error)) throw error;
      });
    const { succeeded, responses } = await kv
      .txn()
      .if(when.missing(this.#key))
      .do(op.put(this.#key, String(permits), { lease }))
      .else(op.get(this.#key))
      .commit(deadline.options);
    if (succeeded || responses[0]?.responseRange?.kvs[0]?.lease === lease) return succeeded;
    throw clientErrors.unexpectedValue(Buffer.from(this.#key).toString(), 'the window of a rate limiter');
  }
}
