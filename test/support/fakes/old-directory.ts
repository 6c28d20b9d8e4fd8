// Rewrites the data directory of a stopped member as an earlier release would have left it.

import {
  FORMAT_WITH_SEGMENTS,
  readIdentity,
  systemGroupOf,
  writeIdentity,
} from '../../../src/data-directory/member-identity.js';
import { INCARNATION_VERSION } from '../../../src/features.js';
import { convertToRecords } from '../../../src/migrations/records/conversion.js';
import { metaKey } from '../../../src/mvcc/format/state-records.js';
import { putClusterVersion } from '../../../src/mvcc/tables/member-table.js';
import type { Runtime } from '../../../src/runtime/ports.js';
import { openStateStore } from '../../../src/storage/shared-state.js';

/**
 * The member must have been stopped cleanly. Format 5 is that of release 0.1.0. By default, a format up to 7 gets records
 * instead of segments, as if release 0.2.0 had finished its upgrade but not converted them.
 */
export async function writeOldDirectory(
  dataDir: string,
  runtime: Runtime,
  format: number = INCARNATION_VERSION,
  hasRecords = format <= FORMAT_WITH_SEGMENTS,
): Promise<void> {
  const identity = await readIdentity(dataDir, runtime.disk);
  const store = await openStateStore(runtime, `${dataDir}/member/state`);
  for (let group = systemGroupOf(identity); group <= identity.partitions; group++) {
    const state = await store.openGroup(group);
    if (hasRecords) await convertToRecords(state.hold());
    const batch = state.batch();
    if (format === INCARNATION_VERSION) batch.del(metaKey('cluster-version'));
    else if (group === systemGroupOf(identity)) putClusterVersion(batch, format);
    await state.write(batch);
    await state.sync();
  }
  await store.close();
  const lineage = identity.lineage && { ...identity.lineage, clusterVersion: format };
  await writeIdentity({ dataDir }, runtime, { ...identity, lineage });
}
