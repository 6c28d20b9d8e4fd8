// Remembers how many keys follow the last page of recent lists. Every page reports that count. Where the key index cannot
// supply it, each page would otherwise scan the rest of the range, and a whole list would take quadratic time.

import type { KeyValue } from '../../../proto/gen/kv.js';
import type { RangeRequest, RangeResponse } from '../../../proto/gen/rpc.js';
import { toName } from '../../bytes.js';
import { hasFilters, isInKeyOrder, shapeScan } from '../eval/range-response.js';
import type { TakeKeys } from '../state-machine-types.js';

const LISTS_MAX = 256;
/** Longer bounds are not remembered. */
const NAME_BYTES_MAX = 4_096;

const nameOf = (revision: number, from: string, end: Uint8Array): string => `${revision} ${from}\uffff${toName(end)}`;

/** Belongs to one state: the keys at a revision never change, unless the state is replaced. */
export class PageCounts {
  /** Oldest first. */
  readonly #counts = new Map<string, number>();

  /** Like `shapeScan`, for a scan of the keys at `revision`. */
  async shape(
    scan: AsyncIterable<readonly KeyValue[]>,
    r: RangeRequest,
    revision: number,
    take: TakeKeys | undefined,
    count: number | undefined,
  ): Promise<RangeResponse> {
    if (r.limit <= 0 || r.countOnly || hasFilters(r) || !isInKeyOrder(r)) return shapeScan(scan, r, take, count);
    const name = nameOf(revision, toName(r.key), r.rangeEnd);
    let last: KeyValue | undefined;
    const taking: TakeKeys = (kvs) => {
      last = kvs.at(-1);
      return take?.(kvs);
    };
    const response = await shapeScan(scan, r, take && taking, count ?? this.#counts.get(name));
    last ??= response.kvs.at(-1);
    this.#counts.delete(name);
    if (response.more && last !== undefined) {
      this.#remember(nameOf(revision, `${toName(last.key)}\0`, r.rangeEnd), response.count - r.limit);
    }
    return response;
  }

  #remember(name: string, count: number): void {
    if (name.length > NAME_BYTES_MAX) return;
    const [oldest] = this.#counts.keys();
    if (oldest !== undefined && this.#counts.size >= LISTS_MAX) this.#counts.delete(oldest);
    this.#counts.set(name, count);
  }
}
