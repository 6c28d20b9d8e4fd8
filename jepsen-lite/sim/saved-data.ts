// The two sources of a restore: a snapshot file and a continuous backup.

import { buffer } from 'node:stream/consumers';
import { BackupRunner } from '../../src/backup/continuous/runner.js';
import { MemoryStore } from '../../src/backup/repository/memory-store.js';
import { Repository } from '../../src/backup/repository/repository.js';
import { openBackup } from '../../src/backup/repository/restore-point.js';
import { SnapshotReader } from '../../src/backup/snapshot-file.js';
import type { SnapshotSource } from '../../src/backup/snapshot-source.js';
import { remoteSource } from '../../src/remote-cluster/remote-source.js';
import { sleep } from '../../src/runtime/sleep.js';
import type { SimCluster } from './cluster.js';

const POLL_MS = 200;

export type OpenSaved = () => Promise<SnapshotSource>;

export function openFile(file: Uint8Array): OpenSaved {
  async function* pieces(): AsyncGenerator<Uint8Array> {
    yield file;
  }
  return async () => new SnapshotReader('the snapshot', pieces());
}

export async function saveSnapshot(cluster: SimCluster): Promise<OpenSaved> {
  const client = cluster.client('operator', { callTimeoutMs: 60_000 });
  return openFile(await buffer(client.maintenance.snapshot()).finally(() => client.close()));
}

/** Starts `kvctl backup run`. The result waits until the backup has every change so far, and stops it. */
export function startBackup(cluster: SimCluster, target?: Repository): () => Promise<OpenSaved> {
  const runtime = cluster.machine('backup').runtime();
  const repository = target ?? new Repository(new MemoryStore(), { random: runtime.random });
  const runner = new BackupRunner({ source: remoteSource(cluster.connectionOptions('backup')), repository, runtime });
  const stop = new AbortController();
  void runner.run(stop.signal).finally(() => runner.source.close());
  const open = () => openBackup(repository, {}, new AbortController().signal);
  return async () => {
    const sinceMs = runtime.clock.monotonicMs();
    const { revision } = await runner.source.status(stop.signal);
    // After a gap, the end can be restored only once there is a new full snapshot.
    const isRestorable = (): Promise<boolean> =>
      open().then(
        ({ range }) => range.end.revision >= revision,
        () => false,
      );
    while (runner.stats.coveredAtMs <= sinceMs || !(await isRestorable())) await sleep(cluster.world, POLL_MS);
    stop.abort();
    return async () => (await open()).source;
  };
}
