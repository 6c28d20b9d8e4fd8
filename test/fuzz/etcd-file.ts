// Damages etcd databases that have no checksum, so that only the reader's own checks protect it.

import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { KeyValue } from '../../proto/gen/kv.js';
import { SnapshotChange, SnapshotHead } from '../../proto/gen/snapshot.js';
import { MetaAt, metaChecksum, SHA256_BYTES } from '../../src/backup/etcd/bolt-format.js';
import { exportBlocks, importBytes } from '../../src/backup/etcd/fixture.js';
import { ConfigError, CorruptionError } from '../../src/errors.js';
import type { Random } from '../../src/runtime/ports.js';

const PAGE_BYTES = 4096;

const events = Array.from({ length: 60 }, (_, i) => ({
  ...SnapshotChange.empty(),
  kv: {
    ...KeyValue.empty(),
    key: Buffer.from(`key${i}`),
    value: Buffer.alloc(i % 20 === 0 ? 5_000 : 300),
    createRevision: i + 2,
    modRevision: i + 2,
    version: 1,
  },
}));
const exported = await exportBlocks([
  { head: { ...SnapshotHead.empty(), revision: 70, compactRevision: 9, removedRevision: 9 }, leases: [], events: [] },
  { head: undefined, leases: [], events },
]);
/** etcd's own file has inline buckets and free pages. The export has branch and overflow pages. */
const DATABASES = [gunzipSync(readFileSync(new URL('../formats/etcd-3.4.db.gz', import.meta.url))), exported.file].map(
  (file) => file.subarray(0, -SHA256_BYTES),
);

export async function readEtcdFile(random: Random): Promise<void> {
  const file = Buffer.from(DATABASES[random.below(DATABASES.length)] as Buffer);
  const pages = file.length / PAGE_BYTES;
  for (let damages = 1 + random.below(4); damages > 0; damages--) {
    // Most of the structure is at the start of a page. Small numbers are plausible page numbers and sizes.
    const at = random.below(pages) * PAGE_BYTES + random.below([32, 128, 1024][random.below(3)] as number);
    if (random.below(2) === 0) file[at] = random.below(256);
    else file.writeUInt32LE([random.below(pages), 0, 0xffffffff][random.below(3)] as number, at - (at % 4));
  }
  for (const meta of [file, file.subarray(PAGE_BYTES)]) meta.writeBigUInt64LE(metaChecksum(meta), MetaAt.checksum);
  await importBytes(file, true).catch((error) => {
    if (!(error instanceof CorruptionError || error instanceof ConfigError)) throw error;
  });
}
