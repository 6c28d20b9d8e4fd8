// Rewrites the data directory of a stopped member as release 0.1.0 would have left it.

import { systemGroupOf } from '../../../src/backup/offline/stopped-replica.js';
import { readIdentity, writeIdentity } from '../../../src/data-directory/member-identity.js';
import { convertToRecords } from '../../../src/mvcc/compat/conversion.js';
import { metaKey } from '../../../src/mvcc/format/state-records.js';
import type { Runtime } from '../../../src/runtime/ports.js';
import { openStateStore } from '../../../src/storage/shared-state.js';

/**
 * The member must have been stopped cleanly at cluster version 7. With `format` 7 it only gets records, as if release 0.2.0
 * had finished the upgrade but not converted them.
 */
export async function writeOldDirectory(dataDir: string, runtime: Runtime, format: 5 | 7 = 5): Promise<void> {
  const identity = await readIdentity(dataDir, runtime.disk);
  const store = await openStateStore(runtime, `${dataDir}/member/state`);
  for (let group = systemGroupOf(identity); group <= identity.partitions; group++) {
    const state = await store.openGroup(group);
    await convertToRecords(state.hold());
    const batch = state.batch();
    if (format === 5) batch.del(metaKey('cluster-version'));
    await state.write(batch);
    await state.sync();
  }
  await store.close();
  if (format === 5) await writeIdentity({ dataDir }, runtime, { ...identity, oldFormat: format });
}
