// Groups keys into batches that fit one request to a server with the default limits.

import { TXN_OPERATIONS_MAX } from '../../../../src/client/base/limits.js';

/** A request may have 1.5 MiB. */
const BATCH_BYTES_MAX = 1024 * 1024;
/** An import names a key in a comparison, a put and a read. */
const USES_OF_KEY = 3;

interface Pair {
  readonly key: Uint8Array | string;
  readonly value: Uint8Array;
}

export async function* batchesOf<T extends Pair>(pairs: AsyncIterable<T>): AsyncGenerator<T[]> {
  let batch: T[] = [];
  let bytes = 0;
  for await (const pair of pairs) {
    const size = USES_OF_KEY * pair.key.length + pair.value.length;
    if (batch.length === TXN_OPERATIONS_MAX || (batch.length > 0 && bytes + size > BATCH_BYTES_MAX)) {
      yield batch;
      [batch, bytes] = [[], 0];
    }
    batch.push(pair);
    bytes += size;
  }
  if (batch.length > 0) yield batch;
}
