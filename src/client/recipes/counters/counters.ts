// The entry point of the counter recipes (docs/guide/recipes/counters.md).

import { atLeast, callback, check, checkOptions, refusal, refuseOptions } from '../../base/arguments.js';
import { type Bytes, toBytes } from '../../base/bytes.js';
import type { Connection } from '../../connection/connection.js';
import { Adder } from './adder.js';
import { Counter, Sequence } from './counter.js';
import { MergeableCounter, type MergeableCounterOptions } from './mergeable.js';
import { RateLimiter, type RateLimiterOptions } from './rate-limiter.js';

export interface SequenceOptions {
  /**
   * How many numbers a process reserves with one request. With the default, 1, numbers increase across all processes.
   * Otherwise they increase only within a process, and the rest of its block is skipped when it exits.
   */
  readonly blockSize?: number;
}

/** Servers raise a shorter lease TTL to this, with their default election timeout. */
const WINDOW_SECONDS_MIN = 2;

function nonEmpty(name: string, value: Bytes): Uint8Array {
  const bytes = toBytes(value, name);
  if (bytes.length === 0) throw refusal(name, value, { takes: 'at least one character' });
  return bytes;
}

/** Counters, sequences and rate limiters. They work with Hexkeep and with etcd. */
export class Counters {
  readonly #adder: Adder;
  readonly #mergeable = new Set<MergeableCounter>();

  /** @internal */
  constructor(connection: Connection) {
    this.#adder = new Adder(connection);
  }

  /** Returns the counter in `key`. A missing key counts as 0. */
  open(key: Bytes): Counter {
    return new Counter(this.#adder, nonEmpty('key', key));
  }

  /** Returns a source of unique numbers. `key` holds the highest number that any process has reserved. */
  sequence(key: Bytes, options: SequenceOptions = {}): Sequence {
    checkOptions(options, { blockSize: atLeast(1) });
    return new Sequence(this.open(key), options.blockSize ?? 1);
  }

  /** Returns the rate limiter in `key`. All processes should pass the same options. */
  rateLimiter(key: Bytes, options: RateLimiterOptions): RateLimiter {
    const fields = { limit: atLeast(1), windowSeconds: atLeast(WINDOW_SECONDS_MIN) };
    checkOptions(options, fields);
    check('options.limit', options.limit, fields.limit);
    check('options.windowSeconds', options.windowSeconds, fields.windowSeconds);
    return new RateLimiter(this.#adder, nonEmpty('key', key), options);
  }

  /** Opens the PN-counter whose keys are under `name/`. It exchanges counts with the store until it is closed. */
  mergeable(name: Bytes, options: MergeableCounterOptions = {}): MergeableCounter {
    checkOptions(options, { syncMs: atLeast(1), foldAfterMs: atLeast(1), onError: callback });
    const prefix = Buffer.concat([nonEmpty('name', name), Buffer.from('/')]);
    const counter: MergeableCounter = new MergeableCounter(this.#adder.connection, prefix, options, () =>
      this.#mergeable.delete(counter),
    );
    this.#mergeable.add(counter);
    return counter;
  }

  /**
   * Abandons all mergeable counters.
   *
   * @internal
   */
  close(): void {
    for (const counter of [...this.#mergeable]) counter.abandon();
    for (const wake of this.#adder.waiting) wake();
  }
}

refuseOptions(Counters.prototype, ['open']);
