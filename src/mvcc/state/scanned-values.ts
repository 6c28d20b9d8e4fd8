// Completes scanned versions whose values are stored only in the history.

import type { KeyValue } from '../../../proto/gen/kv.js';
import type { Current } from '../format/state-records.js';
import type { HistoryReader } from '../history/history-types.js';
import { resolve, type Search } from '../history/resolve.js';

/** Adds the values of the first `count` versions, and closes the reader. */
export async function* withValues(
  scan: AsyncGenerator<Current[]>,
  reader: HistoryReader,
  versions: { search(stored: Current): Search },
  count = Number.POSITIVE_INFINITY,
): AsyncGenerator<Current[]> {
  const left = { count };
  try {
    for await (const stored of scan) {
      if (left.count <= 0 || stored.every(({ separateBytes }) => separateBytes === undefined)) {
        left.count -= stored.length;
        yield stored;
        continue;
      }
      const searches = stored.map((one) => Object.assign(versions.search(one), { one }));
      for await (const ended of resolve(reader, searches, left))
        yield ended.map(({ kv, one }) => ({ kv: kv as KeyValue, sub: one.sub, came: one.came }));
    }
  } finally {
    reader.close();
  }
}
