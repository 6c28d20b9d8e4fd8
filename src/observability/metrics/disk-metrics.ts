// Metrics of disk latency, progress and space.

import type { NodeServices } from '../../kv/node-services.js';
import type { Clock } from '../../runtime/ports.js';
import { STORE_NAMES } from '../../storage/disk-monitor.js';
import type { Sources } from '../sources.js';
import { BUCKETS, Distribution } from './distribution.js';
import type { Figures, Machine } from './figures.js';

/** A log that reports the duration of its synced writes. */
export interface SyncTimes {
  readonly writtenBytes?: number;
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
  sources.counter(
    'etcd_disk_wal_write_bytes_total',
    'Bytes of records written to the Raft log.',
    () => log?.writtenBytes ?? 0,
  );
  sources.histogram(
    'etcd_disk_backend_commit_duration_seconds',
    'Duration of batch writes to the state store. Most are not synced, and requests do not wait for them.',
    backendCommit,
  );
  return { logSync, backendCommit };
}

type Services = Pick<NodeServices, 'disks' | 'diskBytes'>;

/** Repeats the last value while the disk is stalled: a call to its file system might hang the scrape that reports that. */
function unlessStalled<T>({ disks }: Services, first: T, read: () => Promise<T>): () => Promise<T> {
  let last = first;
  return async () => {
    if (disks.stall === undefined || disks.isFull) last = await read();
    return last;
  };
}

export function addDiskState(sources: Sources, services: Services): void {
  const { disks } = services;
  const dataBytes = unlessStalled(services, 0, () => services.diskBytes());
  sources.gauge('hexkeep_data_dir_bytes', 'Bytes that the data directory occupies on disk.', dataBytes);
  sources.gauges(
    'hexkeep_disk_write_waiting_seconds',
    'How long a write to a store has been waiting without progress. The duration histograms count only completed writes.',
    'store',
    () => STORE_NAMES.map((store) => [store, disks.waitingMs(store) / 1_000]),
  );
  sources.gauge(
    'hexkeep_disk_stalled',
    'Whether the member accepts no log entries, because its writes do not complete.',
    () => Number(disks.stall !== undefined),
  );
  sources.gauge('hexkeep_disk_full', 'Whether a disk of the member is out of space or inodes.', () =>
    Number(disks.isFull),
  );
}

export function addDiskSpace(sources: Sources, machine: Machine, services: Services): void {
  const measure = unlessStalled(services, [], () => machine.disks());
  const each = (field: 'availableBytes' | 'sizeBytes') => async () =>
    (await measure()).map((disk) => [disk.directory, disk[field]] as const);
  sources.gauges(
    'hexkeep_disk_available_bytes',
    'Bytes that this process can still write to the file system of a directory.',
    'directory',
    each('availableBytes'),
  );
  sources.gauges('hexkeep_disk_size_bytes', 'Size of the file system of a directory.', 'directory', each('sizeBytes'));
}
