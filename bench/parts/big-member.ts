// Measures the start time, memory and disk use of one member with many gigabytes of 2 kB values.

import { existsSync, statfsSync } from 'node:fs';
import { KVService } from '../../proto/gen/rpc.js';
import type { Cluster } from '../../test/support/harness/cluster.js';
import type { Member } from '../../test/support/harness/member.js';
import { BENCH_KEYS } from '../load/data.js';
import { residentBytes } from '../measure/cpu.js';
import { diskBytes } from '../measure/disk.js';
import { note } from '../note.js';
import { fillCluster, withConnections } from '../rows/connections.js';
import { compactAll, LARGE_VALUE_BYTES, putLarge } from '../rows/put-and-get.js';
import type { RowContext } from '../rows/row.js';

export interface BigMemberSize {
  readonly gigabytes: number;
  /** Length of the updates. */
  readonly minutes: number;
}

export interface BigMember {
  /** Size of the current keys and values, and of those that the updates wrote. */
  readonly liveBytes: number;
  readonly updatedBytes: number;
  /** The whole data directory when the updates end, and the most that it held before. */
  readonly diskBytes: number;
  readonly peakDiskBytes: number;
  /** The most anonymous memory that was seen, from the fill to the last start. */
  readonly anonymousBytes: number;
  /** Time from the start of the process until a linearizable get returns a value. */
  readonly startSeconds: number;
  readonly crashStartSeconds: number;
}

const COMPACTION_SECONDS = 30;
const SAMPLE_MS = 1_000;
const START_MS_MAX = 600_000;
/** The free disk space that a run needs, as a multiple of the live data. */
const SPACE_FACTOR = 3;
const GIB = 1024 ** 3;

export const bigMemberKeys = ({ gigabytes }: BigMemberSize): number => Math.ceil((gigabytes * 1e9) / LARGE_VALUE_BYTES);

export const bigMemberFlags = ({ gigabytes }: BigMemberSize): string[] => [
  `--quota-backend-bytes=${Math.ceil(2 + SPACE_FACTOR * gigabytes) * GIB}`,
];

/** Starts the stopped member, and returns the seconds until it serves the last key. */
async function timeStart(context: RowContext): Promise<number> {
  const startMs = performance.now();
  await context.cluster.startAll(START_MS_MAX);
  const key = BENCH_KEYS.at(context.keys - 1);
  const { kvs } = await withConnections(context, 1, ([member]) => member.unary(KVService.range, { key }));
  if (kvs[0]?.value.length !== LARGE_VALUE_BYTES) throw new Error(`${key} has lost its value in a restart`);
  return (performance.now() - startMs) / 1_000;
}

/** Updates random keys, and compacts the whole history between periods. Returns the number of puts. */
async function update(context: RowContext, minutes: number): Promise<number> {
  const periods = Math.max(2, Math.ceil((60 * minutes) / COMPACTION_SECONDS));
  const seconds = (60 * minutes) / periods;
  let puts = 0;
  for (let period = 0; period < periods; period++) {
    const [{ operations }] = await Promise.all([putLarge({ ...context, seconds }), period > 0 && compactAll(context)]);
    puts += operations;
  }
  return puts;
}

export async function measureBigMember(cluster: Cluster, size: BigMemberSize): Promise<BigMember> {
  const member = cluster.members[0] as Member;
  const { dataDir } = member.options;
  const { bavail, bsize } = statfsSync(dataDir);
  if (bavail * bsize < SPACE_FACTOR * size.gigabytes * 1e9)
    throw new Error(`the temporary folder needs ${SPACE_FACTOR * size.gigabytes} GB of free space; set TMPDIR`);
  const keys = bigMemberKeys(size);
  const recordBytes = BENCH_KEYS.at(0).length + LARGE_VALUE_BYTES;
  const context = { cluster, endpoints: cluster.endpoints, ca: undefined, seconds: 0, keys, run: 0 };
  const peaks = { peakDiskBytes: 0, anonymousBytes: 0 };
  const sample = (): number => {
    // The member's pid outlives its entry in /proc for a moment.
    for (const pid of cluster.pids.filter((one) => existsSync(`/proc/${one}`)))
      peaks.anonymousBytes = Math.max(peaks.anonymousBytes, residentBytes(pid, 'RssAnon'));
    const bytes = diskBytes(dataDir);
    peaks.peakDiskBytes = Math.max(peaks.peakDiskBytes, bytes);
    return bytes;
  };
  const sampler = setInterval(sample, SAMPLE_MS).unref();
  try {
    await fillCluster(context, BENCH_KEYS, keys, LARGE_VALUE_BYTES);
    note(`filled ${size.gigabytes} GB; updating for ${size.minutes} min`);
    const updatedBytes = recordBytes * (await update(context, size.minutes));
    const endBytes = sample();
    await member.kill();
    const crashStartSeconds = await timeStart(context);
    sample();
    await member.stop();
    const startSeconds = await timeStart(context);
    sample();
    return {
      liveBytes: keys * recordBytes,
      updatedBytes,
      diskBytes: endBytes,
      ...peaks,
      startSeconds,
      crashStartSeconds,
    };
  } finally {
    clearInterval(sampler);
  }
}
