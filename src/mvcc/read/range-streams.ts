// Combines range reads that pass their keys on in batches, without collecting any of them.

import type { KeyValue } from '../../../proto/gen/kv.js';
import type { RangeRequest, RangeResponse } from '../../../proto/gen/rpc.js';
import { firstIndex } from '../../collections.js';
import { errors } from '../../errors.js';
import type { TakeKeys } from '../state-machine-types.js';

type Batch = readonly KeyValue[];

/** Passes the first keys of its response to `take`, if any, and returns the others. */
export type StreamedRead = (take: TakeKeys) => Promise<RangeResponse>;

/** Like `StreamedRead`, for any request in key order. */
export type RangeSource = (request: RangeRequest, take: TakeKeys) => Promise<RangeResponse>;

/** Yields all keys of a read, which waits until each batch has been consumed. Closing the generator ends the read. */
export async function* pulled(read: StreamedRead): AsyncGenerator<Batch, RangeResponse> {
  const offers: { readonly kvs: Batch; resume(): void; abort(error: Error): void }[] = [];
  let [isSettled, isClosed] = [false, false];
  let wake = (): void => {};
  const reading = read(
    (kvs) =>
      new Promise((resume, abort) => {
        if (isClosed) return abort(errors.contextCanceled());
        offers.push({ kvs, resume, abort });
        wake();
      }),
  );
  const settled = (): void => {
    isSettled = true;
    wake();
  };
  reading.then(settled, settled);
  try {
    while (!isSettled) {
      const [offer] = offers;
      if (offer === undefined) {
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
        continue;
      }
      yield offer.kvs;
      offers.shift()?.resume();
    }
    const response = await reading;
    if (response.kvs.length > 0) yield response.kvs;
    return { ...response, kvs: [] };
  } finally {
    isClosed = true;
    offers.shift()?.abort(errors.contextCanceled());
  }
}

/** One read of a merge. The keys of `kvs` before `at` have been merged. */
interface Part {
  readonly scan: AsyncGenerator<Batch, RangeResponse>;
  kvs: Batch;
  at: number;
}

const nextOf = ({ kvs, at }: Part): KeyValue => kvs[at] as KeyValue;
const isBefore = (a: Part, b: Part): boolean => Buffer.compare(nextOf(a).key, nextOf(b).key) < 0;

/** Merges reads of distinct keys in key order, holding one batch of each. `counted` receives the count of each read. */
export async function* merged(
  reads: readonly StreamedRead[],
  counted?: (count: number) => void,
): AsyncGenerator<Batch> {
  const parts = reads.map((read): Part => ({ scan: pulled(read), kvs: [], at: 0 }));
  /** The parts that have keys left, in descending order of their next key. */
  const queue: Part[] = [];
  const enqueue = (part: Part): void => {
    const place = firstIndex(0, queue.length, (i) => isBefore(queue[i] as Part, part));
    queue.splice(place, 0, part);
  };
  const refill = async (part: Part): Promise<void> => {
    [part.kvs, part.at] = [[], 0];
    while (part.kvs.length === 0) {
      const step = await part.scan.next();
      if (step.done === true) return counted?.(step.value.count);
      part.kvs = step.value;
    }
    enqueue(part);
  };
  try {
    await Promise.all(parts.map(refill));
    let batch: KeyValue[] = [];
    for (let part = queue.pop(); part !== undefined; part = queue.pop()) {
      const second = queue.at(-1);
      do batch.push(nextOf(part));
      while (++part.at < part.kvs.length && (second === undefined || isBefore(part, second)));
      if (part.at < part.kvs.length) enqueue(part);
      else {
        yield batch;
        batch = [];
        await refill(part);
      }
    }
  } finally {
    // Not awaited: a read may be waiting for a partition that is unavailable.
    for (const { scan } of parts) scan.return(undefined as never).catch(() => {});
  }
}

/** Applies a request's limit to the keys of a range that is read in several parts. */
export class LimitedKeys {
  /** The limit for each part. One key beyond the request's limit is needed to set `more`. */
  readonly partLimit: number;
  readonly #take: TakeKeys;
  #left: number;
  more = false;
  count = 0;

  constructor({ limit }: RangeRequest, take: TakeKeys) {
    this.partLimit = limit > 0 ? Math.min(limit + 1, Number.MAX_SAFE_INTEGER) : 0;
    this.#left = limit > 0 ? limit : Number.POSITIVE_INFINITY;
    this.#take = take;
  }

  readonly take: TakeKeys = (kvs) => {
    const kept = kvs.length > this.#left ? kvs.slice(0, this.#left) : kvs;
    this.more ||= kept !== kvs;
    this.#left -= kept.length;
    return kept.length > 0 ? this.#take(kept) : undefined;
  };

  get response(): RangeResponse {
    return { header: undefined, kvs: [], more: this.more, count: this.count };
  }
}
