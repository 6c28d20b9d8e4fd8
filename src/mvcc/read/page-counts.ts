// Remembers how many keys follow the last page of recent lists. Every page reports that count. Where the key index cannot
// supply it, each page would otherwise scan the rest of the range, and a whole list would take quadratic time.

import type { KeyValue } from '../../../proto/gen/kv.js';
import type { RangeRequest, RangeResponse } from '../../../proto/gen/rpc.js';
import { toName } from '../../bytes.js';
import { limits } from '../../limits.js';
import { hasFilters, isInKeyOrder, shapeScan } from '../eval/range-response.js';
import type { TakeKeys } from '../state-machine-types.js';

/** The number of keys in [from, end) at a revision. */
interface Rest {
  readonly revision: number;
  readonly from: string;
  readonly end: string;
  readonly count: number;
}

type Batches = AsyncIterable<readonly KeyValue[]>;

/** Belongs to one state: the keys at a revision never change, unless the state is replaced. */
export class PageCounts {
  /** Oldest first. */
  readonly #rests = new Set<Rest>();

  /** Like `shapeScan`, for a scan of the keys at `revision`. `counted` is called at once if a count is needed and unknown. */
  async shape(
    scan: Batches,
    r: RangeRequest,
    revision: number,
    take: TakeKeys | undefined,
    known: number | undefined,
    counted?: () => number | Promise<number> | undefined,
  ): Promise<RangeResponse> {
    // A scan that reads the whole range counts it too.
    if (r.limit <= 0 || r.countOnly) return shapeScan(scan, r, take, known);
    if (hasFilters(r) || !isInKeyOrder(r)) return shapeScan(scan, r, take, known ?? counted?.());
    const end = toName(r.rangeEnd);
    const rest = this.#nearest(revision, toName(r.key), end);
    const count = known ?? (rest?.from === toName(r.key) ? rest.count : counted?.());
    let last: KeyValue | undefined;
    const taking: TakeKeys = (kvs) => {
      last = kvs.at(-1);
      return take?.(kvs);
    };
    let before = 0;
    async function* upTo({ from }: Rest): Batches {
      let seen = 0;
      for await (const batch of scan) {
        const at = seen > before ? 0 : batch.findIndex(({ key }) => toName(key) >= from);
        before += at < 0 ? batch.length : at;
        seen += batch.length;
        yield batch;
        if (seen > before && seen > r.limit) return;
      }
    }
    const usesRest = count === undefined && rest !== undefined;
    const response = await shapeScan(usesRest ? upTo(rest) : scan, r, take && taking, count);
    if (usesRest) response.count = before + rest.count;
    last ??= response.kvs.at(-1);
    if (rest !== undefined) this.#rests.delete(rest);
    if (response.more && last !== undefined) {
      this.#remember({ revision, from: `${toName(last.key)}\0`, end, count: response.count - r.limit });
    }
    return response;
  }

  /**
   * The first known rest that starts at or after `from`. In a list over several partitions, a page starts before the end
   * of this partition's previous one, because the merged page had no space for all of its keys.
   */
  #nearest(revision: number, from: string, end: string): Rest | undefined {
    let nearest: Rest | undefined;
    for (const rest of this.#rests) {
      if (rest.revision !== revision || rest.end !== end || rest.from < from) continue;
      if (nearest === undefined || rest.from < nearest.from) nearest = rest;
    }
    return nearest;
  }

  #remember(rest: Rest): void {
    if (rest.from.length + rest.end.length > limits.pagedListBoundsBytesMax) return;
    const [oldest] = this.#rests;
    if (oldest !== undefined && this.#rests.size >= limits.pagedListsMax) this.#rests.delete(oldest);
    this.#rests.add(rest);
  }
}
