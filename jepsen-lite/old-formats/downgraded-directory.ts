// Rewrites the data directory of a stopped member as `kvctl downgrade-data` of releases up to 0.6.0 has left it, so that the
// next start has to migrate it. The result is meant for this release only: it keeps records that a pre-release cannot read.

import { MemberRecords } from '../../proto/gen/placement.js';
import { identityFileIn } from '../../src/data-directory/member-identity.js';
import { convertToRecords } from '../../src/migrations/records/conversion.js';
import { batches } from '../../src/mvcc/format/feed.js';
import { decodeLease, encodeLease } from '../../src/mvcc/format/lease-records.js';
import { leaseOfKey, leaseRange, metaKey } from '../../src/mvcc/format/state-records.js';
import type { Disk, Runtime } from '../../src/runtime/ports.js';
import { decodeJsonFile, encodeJsonFile } from '../../src/storage/json-file.js';
import type { GroupState, StateBatch } from '../../src/storage/storage-types.js';
import { openStores } from '../../src/storage/stores.js';
import { writeLevelLog } from './level-log.js';

/** The member must be unencrypted, and must have been stopped cleanly. Format 2 has its log in a LevelDB. */
export async function writeDowngradedDirectory(dataDir: string, runtime: Runtime, format: 2 | 4 = 4): Promise<void> {
  const { log, state } = await openStores(`${dataDir}/member`, runtime);
  try {
    for (const group of log.groups) await downgradeState(await state.openGroup(group));
    if (format === 2) await writeLevelLog(runtime.disk, `${dataDir}/member/log`, log);
  } finally {
    await log.close().finally(() => state.close());
  }
  await downgradeIdentity(identityFileIn(dataDir), runtime.disk, format);
}

async function downgradeState(state: GroupState): Promise<void> {
  const disk = state.hold();
  await convertToRecords(disk).finally(disk.release);
  const batch = state.batch();
  await dropCheckpoints(state, batch);
  dropIncarnation(state, batch);
  await state.write(batch);
  await state.sync();
}

async function dropCheckpoints(state: GroupState, batch: StateBatch): Promise<void> {
  for await (const records of batches(state.iterate(leaseRange))) {
    for (const [key, record] of records)
      batch.put(key, encodeLease({ ...decodeLease(leaseOfKey(key), record), checkpoint: undefined }));
  }
}

function dropIncarnation(state: GroupState, batch: StateBatch): void {
  const key = metaKey('member-records');
  const stored = state.getSync(key);
  if (stored === undefined) return;
  batch.put(key, MemberRecords.encode({ ...MemberRecords.decode(stored), incarnationId: 0n }));
  batch.del(metaKey('cluster-version'));
}

interface StoredLineage {
  readonly incarnation: string;
  readonly formerIncarnation: string;
}

async function downgradeIdentity(file: string, disk: Disk, format: number): Promise<void> {
  const stored = decodeJsonFile(file, (await disk.readFile(file)) as Uint8Array);
  const record = JSON.parse(stored) as { readonly lineage?: StoredLineage };
  const known = record.lineage;
  const formerIncarnation = known?.incarnation === '0' ? known.formerIncarnation : known?.incarnation;
  const lineage = known && { ...known, incarnation: '0', formerIncarnation, legacy: true };
  await disk.writeFile(file, encodeJsonFile(JSON.stringify({ ...record, format, lineage })));
}
