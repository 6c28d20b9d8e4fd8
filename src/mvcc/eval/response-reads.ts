// Decides what a write reads for its response while it is evaluated.
//
// Invariant: no log entry needs unbounded memory to apply. A command reads only a fixed amount for its response. Its other
// reads are marked as deferred, and the member that responds serves them from history (read/deferred-reads.ts).
//
// The response goes into idempotency records, so the decision depends only on the request and on the keys, never on what a
// replica has cached or indexed.

import { KeyValue } from '../../../proto/gen/kv.js';
import { type DeleteRangeRequest, type PutResponse, RangeRequest, type RangeResponse } from '../../../proto/gen/rpc.js';
import { limits } from '../../limits.js';
import { KvsTag } from '../format/encode-kv.js';
import type { LongDeletion, LongRange } from '../format/long-responses.js';
import { type CappedRanges, RangeCollector } from './range-collector.js';
import { shapeRange, versionsRead } from './range-response.js';
import type { Bounds, Evaluation, Visit } from './scan.js';

/** The keys as one operation of a transaction sees them, or as they were at `revision` if that is not 0. */
export interface VisibleKeys {
  /** `visit` must return false at the latest for its `wanted`-th key. */
  visit(bounds: Bounds, revision: number, wanted: number, visit: Visit): Evaluation<void>;
  count(bounds: Bounds, revision: number): Evaluation<number>;
  /** Like `count` for the operation's own keys. Undefined if that needs a read. */
  knownCount(bounds: Bounds): number | undefined;
}

const DEFERRED_COUNT = -1;

export const isDeferredRange = ({ count }: RangeResponse): boolean => count === DEFERRED_COUNT;

/** No key is empty. */
export const lacksPreviousValue = ({ prevKv }: PutResponse): boolean => prevKv?.key.length === 0;

export const lacksPreviousKeys = (
  { prevKv }: DeleteRangeRequest,
  { deleted, prevKvs, encoded }: LongDeletion,
): boolean => prevKv && deleted > 0 && prevKvs.length === 0 && encoded === undefined;

/** The read that returns a deletion's previous key-values. */
export const previousKeysOf = ({ key, rangeEnd }: Bounds): RangeRequest => ({ ...RangeRequest.empty(), key, rangeEnd });

/** The reads of one command. */
export class ResponseReads {
  #keysLeft: number = limits.applyReadKeysMax;
  #bytesLeft: number = limits.applyReadBytesMax;
  readonly #whole: CappedRanges | undefined;
  hasDeferred = false;

  /** With `whole`, reads are deferred only once that is exceeded. */
  constructor(whole?: CappedRanges) {
    this.#whole = whole;
  }

  *range(keys: VisibleKeys, r: RangeRequest, revision: number, tag: number = KvsTag.range): Evaluation<LongRange> {
    const found = (yield* this.#small(keys, r, revision)) ?? (yield* this.#large(keys, r, revision, tag));
    this.hasDeferred ||= found === undefined;
    return found ?? { header: undefined, kvs: [], more: false, count: DEFERRED_COUNT };
  }

  /** Must run before the keys are deleted. */
  *previous(keys: VisibleKeys, r: DeleteRangeRequest): Evaluation<Pick<LongDeletion, 'prevKvs' | 'encoded'>> {
    const { kvs, encoded } = yield* this.range(keys, previousKeysOf(r), 0, KvsTag.deletion);
    return encoded === undefined ? { prevKvs: kvs } : { prevKvs: kvs, encoded };
  }

  /** Returns what a put's response has for the version that it replaces. */
  replaced(kv: KeyValue): KeyValue {
    if (!this.#isSpent) {
      this.#spend(kv);
      return kv;
    }
    if (this.#whole?.admits(kv) === true) return kv;
    this.hasDeferred = true;
    return KeyValue.empty();
  }

  #spend({ key, value }: KeyValue): void {
    this.#keysLeft--;
    this.#bytesLeft -= key.length + value.length;
  }

  get #isSpent(): boolean {
    return this.#keysLeft <= 0 || this.#bytesLeft <= 0;
  }

  /** The last key may exceed the byte limit, so a command's first read of a single key is never deferred. */
  *#small(keys: VisibleKeys, r: RangeRequest, revision: number): Evaluation<RangeResponse | undefined> {
    const wanted = versionsRead(r);
    // Reading such a range would use up the limit too, so a replica that lacks the count decides the same.
    if (revision === 0 && wanted > this.#keysLeft && (keys.knownCount(r) ?? 0) > this.#keysLeft) this.#keysLeft = 0;
    if (this.#isSpent) return undefined;
    const kvs: KeyValue[] = [];
    let isTooLarge = false;
    if (wanted > 0) {
      yield* keys.visit(r, revision, Math.min(wanted, this.#keysLeft + 1), (kv) => {
        isTooLarge = this.#isSpent;
        if (isTooLarge) return false;
        this.#spend(kv);
        return kvs.push(kv) < wanted;
      });
    }
    if (isTooLarge) return undefined;
    if (kvs.length === 0) this.#keysLeft--;
    return shapeRange(r, kvs, kvs.length < wanted ? kvs.length : yield* keys.count(r, revision));
  }

  *#large(keys: VisibleKeys, r: RangeRequest, revision: number, tag: number): Evaluation<LongRange | undefined> {
    const whole = this.#whole;
    if (whole === undefined || whole.isExceeded) return undefined;
    const collector = new RangeCollector(r, tag);
    let [seen, hasSeenAll] = [0, !r.countOnly];
    if (!r.countOnly) {
      yield* keys.visit(r, revision, versionsRead(r), (kv) => {
        seen++;
        hasSeenAll = whole.add(collector, kv);
        return hasSeenAll;
      });
    }
    return whole.isExceeded ? undefined : whole.finish(collector, hasSeenAll ? seen : yield* keys.count(r, revision));
  }
}
