// Measures a restore at two sizes, and the write rate with which a standby keeps up.

import { randomBytes } from 'node:crypto';
import { rmSync, statSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { EventType } from '../../proto/gen/kv.js';
import { KVService } from '../../proto/gen/rpc.js';
import { SnapshotBlock, SnapshotHead } from '../../proto/gen/snapshot.js';
import { StandbyService } from '../../proto/gen/standby.js';
import { encodeSnapshot } from '../../src/backup/snapshot-file.js';
import { limits } from '../../src/limits.js';
import { removeFolder, temporaryFolder } from '../../test/support/harness/cleanup.js';
import { Cluster } from '../../test/support/harness/cluster.js';
import { until } from '../../test/support/harness/wait.js';
import { benchmark } from '../benchmarks.js';
import { Connection } from '../load/connection.js';
import { kvctl } from '../measure/kvctl.js';
import { median } from '../measure/latencies.js';

const VALUE_BYTES = 256;
const PARTITIONS = 4;
const WRITERS = 128;
const CATCH_UP_MS_MAX = 120_000;
const POLL_MS = 20;

const { keys, seconds, runs, parts } = benchmark('restore')
  .option('--keys <n>', 'keys in the smaller snapshot; the larger one has ten times as many', Number, 200_000)
  .option('--seconds <n>', 'length of a run with a standby', Number, 8)
  .option('--runs <n>', 'runs of which the medians are shown', Number, 3)
  .option('--parts <list>', 'what to measure', 'restore,standby')
  .parse()
  .opts<{ keys: number; seconds: number; runs: number; parts: string }>();

const row = (...cells: string[]): void => void process.stdout.write(`| ${cells.join(' | ')} |\n`);
const whole = (value: number): string => Math.round(value).toLocaleString('en-US');

function header(...titles: string[]): void {
  process.stdout.write('\n');
  row(...titles);
  row(...titles.map(() => '---:'));
}

/** Consecutive numbers give distinct keys in a scattered order, and in all slots. */
const keyOf = (n: number): Buffer => Buffer.from(`key-${Math.imul(n, 0x9e3779b1) >>> 0}`);

async function* snapshotOf(count: number): AsyncGenerator<SnapshotBlock> {
  const head = { ...SnapshotHead.empty(), revision: count + 1, compactRevision: -1, partitions: PARTITIONS };
  yield { ...SnapshotBlock.empty(), head };
  for (let first = 0; first < count; first += limits.snapshotBlockRecords) {
    const length = Math.min(limits.snapshotBlockRecords, count - first);
    const values = randomBytes(length * VALUE_BYTES);
    const events = Array.from({ length }, (_, i) => {
      const [modRevision, value] = [first + i + 2, values.subarray(i * VALUE_BYTES, (i + 1) * VALUE_BYTES)];
      const kv = { key: keyOf(first + i), value, createRevision: modRevision, modRevision, version: 1, lease: 0n };
      return { type: EventType.PUT, kv, sub: 0, came: 0 };
    });
    yield { ...SnapshotBlock.empty(), events };
  }
}

async function measureRestore(count: number): Promise<void> {
  const folder = temporaryFolder('restore');
  try {
    const [file, dataDir] = [join(folder, 'snapshot.db'), join(folder, 'data')];
    await writeFile(file, encodeSnapshot(snapshotOf(count)), { flush: true });
    const results: { seconds: number; peakBytes: number }[] = [];
    for (let run = 0; run < runs; run++) {
      results.push(await kvctl('snapshot', 'restore', file, `--data-dir=${dataDir}`).ended);
      rmSync(dataDir, { recursive: true });
    }
    const taken = median(results.map((result) => result.seconds));
    const [fileMb, peakMb] = [statSync(file).size / 1e6, median(results.map(({ peakBytes }) => peakBytes)) / 1e6];
    row(whole(count), whole(fileMb), taken.toFixed(1), whole(count / taken), whole(fileMb / taken), whole(peakMb));
  } finally {
    removeFolder(folder);
  }
}

/** Writes as fast as the source accepts it. The rate counts the time until the standby has the last write. */
async function writeAndCopy(source: Connection, standby: Connection): Promise<{ rate: number; lagMs: number }> {
  const beganMs = performance.now();
  let [puts, revision] = [0, 0];
  const writer = async (): Promise<void> => {
    while (performance.now() < beganMs + seconds * 1_000) {
      const response = await source.unary(KVService.put, {
        key: keyOf(puts++ % keys),
        value: randomBytes(VALUE_BYTES),
      });
      revision = Math.max(revision, response.header?.revision ?? 0);
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, writer));
  const writtenMs = performance.now();
  const hasAll = async () => (await standby.unary(StandbyService.status, {})).revision >= revision || undefined;
  await until('the standby to catch up', hasAll, CATCH_UP_MS_MAX, POLL_MS);
  return { rate: (1_000 * puts) / (performance.now() - beganMs), lagMs: performance.now() - writtenMs };
}

async function measureStandby(partitions: number): Promise<void> {
  const opened: { close(): unknown }[] = [];
  const start = async (...flags: string[]): Promise<[Cluster, Connection]> => {
    const cluster = await Cluster.start({ kind: 'hexkeep', flags });
    opened.push(cluster);
    const connection = new Connection((await cluster.leader()).endpoint);
    opened.push(connection);
    return [cluster, connection];
  };
  try {
    const [{ endpoints }, source] = await start(`--partitions=${partitions}`);
    const [, standby] = await start(`--standby-of=${endpoints.map((endpoint) => `http://${endpoint}`)}`);
    // The first run warms up both clusters.
    await writeAndCopy(source, standby);
    const results: { rate: number; lagMs: number }[] = [];
    for (let run = 0; run < runs; run++) results.push(await writeAndCopy(source, standby));
    row(
      `${partitions}`,
      whole(median(results.map(({ rate }) => rate))),
      whole(median(results.map(({ lagMs }) => lagMs))),
    );
  } finally {
    for (const one of opened.reverse()) await one.close();
  }
}

process.stdout.write(`Medians of ${runs} runs.\n`);
if (parts.includes('restore')) {
  header('keys', 'file MB', 'restore s', 'keys/s', 'MB/s', 'peak memory MB');
  for (const count of [keys, 10 * keys]) await measureRestore(count);
}
if (parts.includes('standby')) {
  header('partitions', 'puts/s copied by a standby', 'lag after the last put, ms');
  for (const partitions of [1, PARTITIONS]) await measureStandby(partitions);
}
