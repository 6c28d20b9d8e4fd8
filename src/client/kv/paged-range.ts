// Reads a range in pages at one revision. Pages are limited by their number of keys, but a member refuses a response by its size
// in bytes, which the client cannot know in advance. A page that is refused as too large is therefore retried with fewer keys.

import type { RangeResponse } from '../../../proto/gen/rpc.js';
import { isBeyondMemoryBudget } from '../../errors.js';
import { FROM_KEY } from '../base/bytes.js';

export const PAGE_KEYS_DEFAULT = 1_000;
/** A member reads a page before it refuses it, so a few large steps cost it less than many small ones. */
const SHRINK_FACTOR = 4;

/** The fields of a range request that change from page to page. */
export interface Page {
  readonly key: Uint8Array;
  /** 0 requests all remaining keys. */
  readonly limit: number;
  /** 0 and below mean the latest revision. */
  readonly revision: number;
}

/** Calls `read` with `limit`, and with lower limits while the member refuses the response as too large. `limit` is above 0. */
export async function readFitting<T>(limit: number, read: (limit: number) => Promise<T>): Promise<T> {
  try {
    return await read(limit);
  } catch (error) {
    if (limit === 1 || !isBeyondMemoryBudget(error)) throw error;
    return await readFitting(Math.ceil(limit / SHRINK_FACTOR), read);
  }
}

/** Yields at least one response. All are read at `first.revision`, or else at the revision of the first response. */
export async function* readPages(
  first: Page,
  read: (page: Page) => Promise<RangeResponse>,
): AsyncGenerator<RangeResponse> {
  let { key, limit, revision } = first;
  for (;;) {
    let response: RangeResponse;
    try {
      response = await read({ key, limit, revision });
    } catch (error) {
      if (limit === 1 || !isBeyondMemoryBudget(error)) throw error;
      limit = limit > 0 ? Math.ceil(limit / SHRINK_FACTOR) : PAGE_KEYS_DEFAULT;
      continue;
    }
    yield response;
    const last = response.kvs.at(-1);
    if (!response.more || last === undefined) return;
    if (revision <= 0) revision = response.header?.revision ?? 0;
    key = Buffer.concat([last.key, FROM_KEY]);
  }
}
