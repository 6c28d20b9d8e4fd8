// Seeded random requests of every shape over a range of numbered keys.

import type { SimRandom } from '../../../jepsen-lite/runtime/random.js';
import {
  type CompareInit,
  CompareResult,
  CompareTarget,
  type DeleteRangeRequestInit,
  type RangeRequestInit,
  type RequestOpInit,
  SortOrder,
  SortTarget,
  TxnRequest,
  type TxnRequestInit,
} from '../../../proto/gen/rpc.js';
import { limits } from '../../../src/limits.js';
import { checkTxn } from '../../../src/mvcc/eval/request-checks.js';

export const numberedKey = (number: number): Buffer => Buffer.from(`k/${String(number).padStart(7, '0')}`);

export class RequestShapes {
  readonly #random: SimRandom;
  readonly #keys: number;
  readonly #deletedMax: number;
  readonly #keyOf: (number: number) => Buffer;

  /** Requests name the first `keys` keys, and a deletion covers at most `deletedMax` of them. `keyOf` must ascend. */
  constructor(random: SimRandom, keys: number, deletedMax: number, keyOf = numberedKey) {
    this.#random = random;
    this.#keys = keys;
    this.#deletedMax = deletedMax;
    this.#keyOf = keyOf;
  }

  #pick<T>(values: readonly T[]): T {
    return values[this.#random.below(values.length)] as T;
  }

  #is(share: number): boolean {
    return this.#random.float() < share;
  }

  /** One key, all of `widthMax`, or a range whose width is spread evenly over the orders of magnitude. */
  #bounds(widthMax: number): { key: Buffer; rangeEnd?: Buffer } {
    const width = this.#is(0.3) ? widthMax : Math.floor(widthMax ** this.#random.float());
    if (this.#is(0.15)) return { key: this.#keyOf(this.#random.below(this.#keys)) };
    const first = this.#random.below(this.#keys - width + 1);
    return { key: this.#keyOf(first), rangeEnd: this.#keyOf(first + width) };
  }

  /** `newest` is a revision that exists. */
  range(newest: number): RangeRequestInit {
    const recent = (): number => Math.max(1, newest - this.#random.below(5));
    return {
      ...this.#bounds(this.#keys),
      limit: this.#pick([0, 0, 1, 3, Math.ceil(this.#keys / 3)]),
      keysOnly: this.#is(0.2),
      countOnly: this.#is(0.1),
      ...(this.#is(0.5) && {
        sortOrder: this.#pick(Object.values(SortOrder)),
        sortTarget: this.#pick(Object.values(SortTarget)),
      }),
      ...(this.#is(0.15) && { revision: recent() }),
      ...(this.#is(0.15) && { [this.#pick(['minModRevision', 'maxModRevision', 'maxCreateRevision'])]: recent() }),
    };
  }

  deletion(): DeleteRangeRequestInit {
    return { ...this.#bounds(this.#deletedMax), prevKv: this.#is(0.7) };
  }

  /** Every replica scans the range of a write's compare while it applies the write, which must not time out. */
  #compare(writes: boolean): CompareInit {
    const widthMax = writes ? Math.min(this.#keys, 10 * this.#deletedMax) : this.#keys;
    const result = this.#pick([CompareResult.GREATER, CompareResult.GREATER, CompareResult.EQUAL]);
    return { ...this.#bounds(widthMax), target: CompareTarget.VERSION, result, version: 0 };
  }

  #op(newest: number, writes: boolean, depth: number): RequestOpInit {
    if (depth < 2 && this.#is(0.15)) return { requestTxn: this.#txn(newest, writes, depth + 1) };
    if (!writes || this.#is(0.45)) return { requestRange: this.range(newest) };
    if (this.#is(0.25)) return { requestDeleteRange: this.deletion() };
    const value = Buffer.from(`v${this.#random.below(100)}`);
    return { requestPut: { key: this.#keyOf(this.#random.below(this.#keys)), value, prevKv: this.#is(0.3) } };
  }

  #txn(newest: number, writes: boolean, depth: number): TxnRequestInit {
    const ops = (): RequestOpInit[] =>
      Array.from({ length: 1 + this.#random.below(5) }, () => this.#op(newest, writes, depth));
    return {
      compare: this.#is(0.4) ? [this.#compare(writes)] : [],
      success: ops(),
      failure: this.#is(0.7) ? ops() : [],
    };
  }

  /** A valid transaction. It is read-only unless `writes` is set. */
  txn(newest: number, writes = true): TxnRequest {
    for (;;) {
      const request = TxnRequest.decode(TxnRequest.encode(this.#txn(newest, writes, 0)));
      try {
        checkTxn(request, limits.txnOpsMax);
        return request;
      } catch {
        // It writes a key twice.
      }
    }
  }
}
