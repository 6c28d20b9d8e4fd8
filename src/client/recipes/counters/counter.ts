// A shared counter, and a sequence of unique numbers on top of it.

import { unpooled } from '../../../../proto/buffers.js';
import { decodeInteger } from '../../../../proto/integers.js';
import { errors } from '../../../errors.js';
import { check, checkOptions, type Fields, protective, refuseOptions, wholeNumber } from '../../base/arguments.js';
import { withChosenId } from '../../base/chosen-ids.js';
import { inBackground } from '../../connection/direct-writes.js';
import { type ReadOptions, readOptions, type WriteOptions, writeOptions } from '../../connection/options.js';
import type { Adder } from './adder.js';

export interface CounterAddOptions extends WriteOptions {
  /** The add fails with OUT_OF_RANGE, and changes nothing, if the sum would be less than this. */
  readonly min?: number;
  /** Likewise if the sum would be greater than this. */
  readonly max?: number;
}

const addOptions: Fields<CounterAddOptions> = {
  ...writeOptions,
  min: protective(wholeNumber, 'the sum has no lower bound'),
  max: protective(wholeNumber, 'the sum has no upper bound'),
};

/** A linearizable counter in one key. Its values are safe integers; `Kv.add` covers all 64 bits. */
export class Counter {
  readonly #adder: Adder;
  readonly #key: Uint8Array;

  /** @internal */
  constructor(adder: Adder, key: Uint8Array) {
    this.#adder = adder;
    this.#key = unpooled(key);
  }

  /**
   * Adds `delta` and returns the sum. Rejects with OUT_OF_RANGE if the sum would be out of bounds, and with
   * FAILED_PRECONDITION if the key does not hold an integer.
   *
   * The bounds apply whatever the direction, so pass `min` to subtract and `max` to add. On etcd and below cluster
   * version 5, this is a compare-and-set loop, which may give up with ABORTED and refuses an `idempotencyKey`.
   */
  async add(delta = 1, options: CounterAddOptions = {}): Promise<number> {
    check('delta', delta, wholeNumber);
    checkOptions(options, addOptions);
    const { min = Number.MIN_SAFE_INTEGER, max = Number.MAX_SAFE_INTEGER, ...write } = options;
    if (min > max) throw new RangeError(`options.min is ${min}: give at most options.max, which is ${max}`);
    const adding = this.#adder.add({ key: this.#key, delta, min, max }, write);
    return (await withChosenId(options.idempotencyKey, adding)) as number;
  }

  /** Returns the current value, which is 0 if the key does not exist. */
  async get(options: ReadOptions = {}): Promise<number> {
    checkOptions(options, readOptions);
    const found = await this.#adder.kv.get(this.#key, options);
    const value = found === undefined ? 0n : decodeInteger(found.value);
    if (value === undefined) throw errors.notAnInteger();
    if (!Number.isSafeInteger(Number(value)))
      throw new RangeError(`the counter is ${value}, which is not a safe integer`);
    return Number(value);
  }
}

/** Hands out the numbers 1, 2, 3, … at most once each, across all processes. Some numbers may be skipped. */
export class Sequence {
  readonly #counter: Counter;
  readonly #blockSize: number;
  /** This process has reserved the numbers from `#next` to `#last`, and has not handed them out. */
  #next = 1;
  #last = 0;
  #reserving: Promise<void> | undefined;

  /** @internal */
  constructor(counter: Counter, blockSize: number) {
    this.#counter = counter;
    this.#blockSize = blockSize;
  }

  /** Returns the next number. Rejects with RpcError if a block cannot be reserved; the next call tries again. */
  async next(): Promise<number> {
    // Without blocks, concurrent calls need not wait for each other.
    if (this.#blockSize === 1) return this.#take(1);
    while (this.#next > this.#last) {
      this.#reserving ??= this.#reserve().finally(() => {
        this.#reserving = undefined;
      });
      await this.#reserving;
    }
    return this.#next++;
  }

  /** A transaction or a method may take numbers, because a repetition only leaves a gap. */
  #take(count: number): Promise<number> {
    return inBackground(() => this.#counter.add(count));
  }

  async #reserve(): Promise<void> {
    this.#last = await this.#take(this.#blockSize);
    this.#next = this.#last - this.#blockSize + 1;
  }
}

refuseOptions(Sequence.prototype, ['next']);
