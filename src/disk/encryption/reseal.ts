// Re-encrypts pages and large values with the current data key.

import { limits } from '../../limits.js';
import type { OrderedStore } from '../../runtime/ports.js';
import { keyOf, numberIn, PAGE } from './page-cache.js';
import type { Sealer } from './sealer.js';

/** The records of one kind with numbers in [from, end). */
export interface RecordRange {
  readonly kind: number;
  readonly from: number;
  readonly end: number;
}

/**
 * Re-encrypts the first few records of the range and resolves to the number at which to continue. No record of the range may
 * be removed meanwhile. Rejects with CorruptionError.
 */
export async function reseal(store: OrderedStore, sealer: Sealer, { kind, from, end }: RecordRange): Promise<number> {
  const iterator = store.iterate({ gte: keyOf(kind, from), lt: keyOf(kind, end), limit: limits.cipherStepBlocks });
  const records = await iterator.nextMany(limits.cipherStepBlocks).finally(() => iterator.close());
  const batch = store.batch();
  for (const [key, sealed] of records) {
    if (sealer.isCurrent(sealed)) continue;
    const what = `${kind === PAGE ? 'page' : 'value'} ${numberIn(key)}`;
    batch.put(key, sealer.seal(key, [sealer.open(key, sealed, what)]));
  }
  if (batch.length > 0) await batch.write({ sync: false });
  const last = records.at(-1);
  return last === undefined ? end : numberIn(last[0]) + 1;
}
