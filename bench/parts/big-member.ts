// Measures the start time, memory and disk use of one member with much data.

import { existsSync, statfsSync } from 'node:fs';
import { KVService } from '../../proto/gen/rpc.js';
import type { Cluster } from '../../test/support/harness/cluster.js';
import type { Member } from '../../test/support/harness/member.js';
import { onEach } from '../clusters/on-each.js';
import type { Server } from '../clusters/servers.js';
import { BENCH_KEYS } from '../load/data.js';
import { residentBytes } from '../measure/cpu.js';
import { diskBytes } from '../measure/disk.js';
import { note } from '../note.js';
import type { Failure } from '../operations/run-scenario.js';
import { fillCluster, withConnections } from '../rows/connections.js';
import { compactAll, putLarge } from '../rows/put-and-get.js';
import type { RowContext } from '../rows/row.js';

export interface BigMemberData {
  readonly keys: number;
  readonly valueBytes: number;
  /** Length of the updates, which write 2 kB values; 0 for none. */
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
  readonly fillSeconds?: number;
  /** Time to count all keys right after a start. */
  readonly countSeconds?: number;
}

const COMPACTION_SECONDS = 30;
const SAMPLE_MS = 1_000;
const START_MS_MAX = 600_000;
/** The free disk space that a run needs, as a multiple of the live data. */
const SPACE_FACTOR = 3;
const GIB = 1024 ** 3;

const gigabytesOf = ({ keys, valueBytes }: BigMemberData): number => (keys * valueBytes) / 1e9;

const secondsSince = (startMs: number): number => (performance.now() - startMs) / 1_000;

/** Starts the stopped member, and returns the seconds until it serves the last key. */
async function timeStart(context: RowContext, valueBytes: number): Promise<number> {
  const startMs = performance.now();
  await context.cluster.startAll(START_MS_MAX);
  const key = BENCH_KEYS.at(context.keys - 1);
  const { kvs } = await withConnections(context, 1, ([member]) => member.unary(KVService.range, { key }));
  if (kvs[0]?.value.length !== valueBytes) throw new Error(`${key} has lost its value in a restart`);
  return secondsSince(startMs);
}

async function timeCount(context: RowContext): Promise<number> {
  const startMs = performance.now();
  const all = { key: Buffer.of(0), rangeEnd: Buffer.of(0), countOnly: true };
  const { count } = await withConnections(context, 1, ([member]) => member.unary(KVService.range, all));
  if (count !== context.keys) throw new Error(`found ${count} of ${context.keys} keys`);
  return secondsSince(startMs);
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

async function measureOn(cluster: Cluster, data: BigMemberData): Promise<BigMember> {
  const { keys, valueBytes, minutes } = data;
  const member = cluster.members[0] as Member;
  const { dataDir } = member.options;
  const { bavail, bsize } = statfsSync(dataDir);
  if (bavail * bsize < SPACE_FACTOR * gigabytesOf(data) * 1e9)
    throw new Error(`the temporary folder needs ${SPACE_FACTOR * gigabytesOf(data)} GB of free space; set TMPDIR`);
  const recordBytes = BENCH_KEYS.at(0).length + valueBytes;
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
    const startMs = performance.now();
    await fillCluster(context, BENCH_KEYS, keys, valueBytes);
    const fillSeconds = secondsSince(startMs);
    note(`filled ${gigabytesOf(data)} GB; updating for ${minutes} min`);
    const updatedBytes = minutes === 0 ? 0 : recordBytes * (await update(context, minutes));
    const endBytes = sample();
    await member.kill();
    const crashStartSeconds = await timeStart(context, valueBytes);
    sample();
    await member.stop();
    const startSeconds = await timeStart(context, valueBytes);
    const countSeconds = await timeCount(context);
    sample();
    return {
      liveBytes: keys * recordBytes,
      updatedBytes,
      diskBytes: endBytes,
      ...peaks,
      startSeconds,
      crashStartSeconds,
      fillSeconds,
      countSeconds,
    };
  } finally {
    clearInterval(sampler);
  }
}

/** Measures one member of each server, with a quota that fits the data. A run fails after `seconds`. */
export function measureBigMembers(
  servers: readonly Server[],
  data: BigMemberData,
  runs: number,
  seconds: number,
): Promise<Record<string, BigMember | Failure>> {
  const flags = [`--quota-backend-bytes=${Math.ceil(2 + SPACE_FACTOR * gigabytesOf(data)) * GIB}`];
  return onEach(servers, { size: 1, flags, runs, seconds }, (cluster) => measureOn(cluster, data));
}
