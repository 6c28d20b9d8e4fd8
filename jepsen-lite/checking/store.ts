// The checking mode: compares everything that a replica derives from its data with that data. It flushes nothing and fills
// no cache, so it does not hide the bugs that depend on either.

import type { SegmentHistory } from '../../src/mvcc/history/segments/segment-history.js';
import type { MvccStore } from '../../src/mvcc/state-machine.js';
import { checkMemory } from './memory.js';
import { checkKeyLog, checkSharedRanges } from './reads.js';
import { StoreReport } from './report.js';
import { checkStored } from './stored.js';

export { differences, type StoreReport } from './report.js';

/** May be called between any two events. The store keeps working meanwhile. */
export async function checkStore(store: MvccStore): Promise<StoreReport> {
  // The brackets give access to a protected field.
  const memory = store['memory'];
  const report = new StoreReport();
  const history = memory.history.open();
  try {
    await Promise.all([
      checkMemory(memory, history, report),
      checkKeyLog(memory, history, report),
      checkSharedRanges(memory, history, report),
      checkStored(memory.disk, (memory.history as SegmentHistory).list.all, report),
    ]);
  } finally {
    history.close();
  }
  return report;
}
