// `snapshot status`: verifies a file written by `snapshot save` and summarises its contents.

import { BoltReader, type ReadableFile } from '../../../../src/backup/etcd/bolt-reader.js';
import { EtcdSnapshot } from '../../../../src/backup/etcd/etcd-snapshot.js';
import { LOCKOUT, locksOut } from '../../../../src/backup/etcd/export-losses.js';
import { Bucket, decodeRevision } from '../../../../src/backup/etcd/schema.js';
import { SnapshotReader } from '../../../../src/backup/snapshot-file.js';
import { crc32c } from '../../../../src/checksum.js';
import type { SnapshotSummary } from '../../output/printer.js';
import type { Run } from '../../syntax/command-spec.js';
import { warn } from '../../text.js';
import { warnOfMissing } from './missing-partitions.js';
import { reportKey } from './plaintext.js';
import { asExit, type KeyFlag, noteIfPlain, openEitherFormat } from './snapshot-file.js';

export const status: Run = async (context, [name = '']) => {
  const printer = await context.printer();
  const summary = await summarize(name, context.options<KeyFlag>()).catch((error) => {
    throw asExit(error);
  });
  printer.snapshotStatus(summary);
};

/** Reads the whole file. As in etcd, `totalKeys` counts every version of a key. */
async function summarize(name: string, flag: KeyFlag): Promise<SnapshotSummary> {
  const file = await openEitherFormat(name, flag, (keyName) =>
    keyName === undefined ? noteIfPlain(name, flag)(keyName) : reportKey(name, keyName),
  );
  if (!(file instanceof SnapshotReader)) return summarizeEtcd(file).finally(() => file.close());
  let revision = 0;
  let totalKeys = 0;
  for await (const { head, events } of file.blocks()) {
    revision = head?.revision ?? revision;
    warnOfMissing('the snapshot', head?.missing ?? []);
    totalKeys += events.length;
  }
  return { hash: file.contentCrc, revision, totalKeys, totalBytes: file.size };
}

/**
 * Computes etcdctl's figures: the hash and the count cover the entries of all buckets, and the revision is that of the
 * last change. Unlike etcdctl, it also makes the checks that a restore makes.
 */
async function summarizeEtcd(file: ReadableFile): Promise<SnapshotSummary> {
  const blocks = new EtcdSnapshot(file, { skipHashCheck: true, warn }).blocks();
  const head = (await blocks.next()).value?.head;
  await blocks.return();
  if (locksOut(head?.users)) warn(LOCKOUT);
  const db = await BoltReader.open(file);
  let [hash, revision, totalKeys] = [0, 0, 0];
  for (const name of db.bucketNames) {
    hash = crc32c(Buffer.from(name, 'latin1'), hash);
    for await (const entries of db.leaves(name)) {
      const last = entries.at(-1);
      if (last === undefined) continue;
      hash = crc32c(Buffer.concat(entries.flat()), hash);
      totalKeys += entries.length;
      if (name === Bucket.key) revision = decodeRevision(last[0]).main;
    }
  }
  return { hash, revision, totalKeys, totalBytes: db.size };
}
