// Metrics of disk latency and disk space.

import type { Clock } from '../../runtime/ports.js';
import type { Sources } from '../sources.js';
import { BUCKETS, Distribution } from './distribution.js';
import type { Figures, Machine } from './figures.js';

/** A log that reports the duration of its synced writes. */
export interface SyncTimes {
  /** Registers a callback that receives the duration of each synced write in milliseconds. */
  onSynced?(fn: (ms: number) => void): void;
}

/** A state store that reports its writes. */
export interface StateWrites {
  /** Registers a callback that receives each batch write when it starts. */
  onWrite(fn: (written: Promise<void>) => void): void;
}

export function addDiskLatency(
  sources: Sources,
  { log, state }: { readonly log?: SyncTimes; readonly state?: StateWrites },
  clock: Clock,
): Pick<Figures, 'logSync' | 'backendCommit'> {
  const logSync = new Distribution(BUCKETS.disk);
  const backendCommit = new Distribution(BUCKETS.disk);
  log?.onSynced?.((ms) => logSync.observeMs(ms));
  state?.onWrite((written) => {
    const startedMs = clock.monotonicMs();
    const ended = (): void => backendCommit.observeMs(clock.monotonicMs() - startedMs);
    written.then(ended, ended);
  });
  sources.histogram('etcd_disk_wal_fsync_duration_seconds', 'Duration of synced writes to the Raft log.', logSync);
  sources.histogram(
    'etcd_disk_backend_commit_duration_seconds',
    'Duration of batch writes to the state store. Most are not synced, and requests do not wait for them.',
    backendCommit,
  );
  return { logSync, backendCommit };
}

export function addDiskSpace(sources: Sources, machine: Machine): void {
  const each = (field: 'availableBytes' | 'sizeBytes') => async () =>
    (await machine.disks()).map((disk) => [disk.directory, disk[field]] as const);
  sources.gauges(
    'hexkeep_disk_available_bytes',
    'Bytes that this process can still write to the file system of a directory.',
    'directory',
    each('availableBytes'),
  );
  sources.gauges('hexkeep_disk_size_bytes', 'Size of the file system of a directory.', 'directory', each('sizeBytes'));
}
