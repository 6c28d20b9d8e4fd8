// The checking mode: compares everything that a replica derives from its data with that data. It flushes nothing and fills
// no cache, so it does not hide the bugs that depend on either.

import { layoutIn, layoutOf } from '../../src/mvcc/history/open-history.js';
import type { MvccStore } from '../../src/mvcc/state-machine.js';
import { checkMemory } from './memory.js';
import { StoreReport } from './report.js';
import { checkStored } from './stored.js';

export { differences, type StoreReport } from './report.js';

/** May be called between any two events. The store keeps working meanwhile. */
export async function checkStore(store: MvccStore): Promise<StoreReport> {
  // The brackets give access to a protected field.
  const memory = store['memory'];
  const report = new StoreReport();
  const history = memory.history.open();
  // Until the last flush of a conversion ends, the disk has the old layout, which this reader does not keep from removal.
  const isPinned = layoutIn(memory.disk) === layoutOf(memory.history);
  try {
    await Promise.all([checkMemory(memory, history, report), isPinned && checkStored(memory.disk, report)]);
  } finally {
    history.close();
  }
  return report;
}
