// Measures a continuous backup of three members under 1,000 puts a second, then restore, export and import.
// `npm run bench:recovery -- [--keys N] [--seconds N]`

import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { KVService } from '../../proto/gen/rpc.js';
import { freePorts } from '../../src/net/free-ports.js';
import { track } from '../../test/harness/cleanup.js';
import { Cluster } from '../../test/harness/cluster.js';
import type { Member } from '../../test/harness/member.js';
import { ROOT } from '../../test/harness/paths.js';
import { sleep, until } from '../../test/harness/wait.js';
import { WireClient } from '../load/wire-client.js';
import { percentiles } from '../measure/latencies.js';
import { metricsOf, sum } from '../measure/member-metrics.js';

const VALUE_BYTES = 256;
const PUTS_PER_TXN = 128;
const LOADERS = 16;
const PUTS_PER_SECOND = 1_000;
const POLL_MS = 50;
const FULL_BACKUP_MS_MAX = 900_000;
/** Makes a Node.js process print its peak resident memory in KiB when it exits. */
const REPORT_PEAK = `--import=data:text/javascript,process.on('exit',()=>console.error('peak',process.resourceUsage().maxRSS))`;

const { keys, seconds } = new Command('recovery')
  .option('--keys <n>', 'number of keys', Number, 1_000_000)
  .option('--seconds <n>', 'length of the phases without a full backup', Number, 10)
  .parse()
  .opts<{ keys: number; seconds: number }>();

const putOf = (n: number) => ({
  key: Buffer.from(`key/${String(n).padStart(9, '0')}`),
  value: randomBytes(VALUE_BYTES),
});
const row = (...cells: string[]): void => void process.stdout.write(`| ${cells.join(' | ')} |\n`);

async function load(client: WireClient): Promise<void> {
  let next = 0;
  const loader = async (): Promise<void> => {
    while (next < keys) {
      const length = Math.min(PUTS_PER_TXN, keys - next);
      await client.unary(KVService.txn, { success: Array.from({ length }, () => ({ requestPut: putOf(next++) })) });
    }
  };
  await Promise.all(Array.from({ length: LOADERS }, loader));
}

interface Write {
  readonly revision: number;
  readonly acknowledgedMs: number;
  readonly latencyMs: number;
}

/** Sends puts at a fixed rate, however slow the responses are, until `phase` ends. */
async function writeDuring(
  client: WireClient,
  phase: (writes: readonly Write[]) => Promise<unknown>,
): Promise<Write[]> {
  const writes: Write[] = [];
  const puts: Promise<unknown>[] = [];
  const failures: unknown[] = [];
  const beganMs = performance.now();
  const put = async (): Promise<void> => {
    const sentMs = performance.now();
    const { header } = await client.unary(KVService.put, putOf(Math.floor(Math.random() * keys)));
    const acknowledgedMs = performance.now();
    writes.push({ revision: header?.revision ?? 0, acknowledgedMs, latencyMs: acknowledgedMs - sentMs });
  };
  const timer = setInterval(() => {
    const due = ((performance.now() - beganMs) * PUTS_PER_SECOND) / 1_000;
    while (puts.length < due) puts.push(put().catch((error: unknown) => failures.push(error)));
  }, 1);
  await phase(writes).finally(() => clearInterval(timer));
  await Promise.all(puts);
  if (failures.length > 0) throw failures[0];
  return writes;
}

const p99Of = (writes: readonly Write[]): number => percentiles(writes.map(({ latencyMs }) => latencyMs)).p99;

function kvctl(...args: string[]): { stop(): void; ended: Promise<{ seconds: number; peakBytes: number }> } {
  const beganMs = performance.now();
  const program = [REPORT_PEAK, join(ROOT, 'dist/cli/kvctl.js'), ...args];
  const child = spawn(process.execPath, program, { stdio: ['ignore', 'ignore', 'pipe'] });
  track(child);
  let errors = '';
  child.stderr.on('data', (chunk) => {
    errors += chunk;
  });
  const ended = new Promise<number | null>((resolve) => child.once('close', resolve)).then((code) => {
    if (code !== 0) throw new Error(`kvctl ${args.join(' ')} failed: ${errors}`);
    return { seconds: (performance.now() - beganMs) / 1_000, peakBytes: 1_024 * sum(errors, /^peak (\d+)$/gm) };
  });
  return { stop: () => child.kill('SIGTERM'), ended };
}

/** Resolves to the path of the backup's full snapshot. */
async function measureBackup(cluster: Cluster, target: string): Promise<string> {
  const leader = await cluster.leader();
  const follower = cluster.members.find((member) => member !== leader) as Member;
  const client = new WireClient(leader.endpoint);
  await load(client);
  // The first period warms up the put path, and lets the storage finish its compactions.
  await writeDuring(client, () => sleep(seconds * 1_000));
  const normalMs = p99Of(await writeDuring(client, () => sleep(seconds * 1_000)));

  const metrics = `127.0.0.1:${(await freePorts(1))[0]}`;
  const backup = kvctl(
    'backup',
    'run',
    target,
    `--endpoints=${follower.endpoint}`,
    `--listen-metrics-url=http://${metrics}`,
  );
  await until('the backup to begin', () => existsSync(target), 60_000);
  /** Samples the age of the oldest acknowledged write that the backup lacks, until `isOver`. */
  const sampleLag = async (writes: readonly Write[], lagsMs: number[], isOver: () => boolean): Promise<void> => {
    for (let oldest = 0; !isOver(); await sleep(POLL_MS)) {
      const stored = sum(await metricsOf([metrics]), /^hexkeep_backup_revision (\d+)$/gm);
      while ((writes[oldest]?.revision ?? Number.POSITIVE_INFINITY) <= stored) oldest++;
      const nowMs = performance.now();
      lagsMs.push(nowMs - (writes[oldest]?.acknowledgedMs ?? nowMs));
    }
  };
  const findFull = () =>
    readdirSync(target, { recursive: true, encoding: 'utf8' }).find((name) => name.endsWith('.db'));
  const [fullLagsMs, lagsMs]: [number[], number[]] = [[], []];
  const beganMs = performance.now();
  const isFullOver = (): boolean => findFull() !== undefined || performance.now() - beganMs > FULL_BACKUP_MS_MAX;
  const duringFull = await writeDuring(client, (writes) => sampleLag(writes, fullLagsMs, isFullOver));
  const fullSeconds = (performance.now() - beganMs) / 1_000;
  const endMs = performance.now() + seconds * 1_000;
  const duringLog = await writeDuring(client, (writes) => sampleLag(writes, lagsMs, () => performance.now() > endMs));
  backup.stop();
  await backup.ended;
  client.close();
  const full = findFull();
  if (full === undefined) throw new Error('the full backup did not finish');

  const latency = (ms: number): string => `${ms.toFixed(1)} ms, ${(ms / normalMs).toFixed(2)} times normal`;
  const largest = (all: number[]): string => `${(Math.max(...all) / 1_000).toFixed(2)} s in ${all.length} samples`;
  row('write p99 without a backup', `${normalMs.toFixed(1)} ms`, '');
  row('write p99 with the change log', latency(p99Of(duringLog)), '');
  row(`write p99 during a full backup of ${fullSeconds.toFixed(0)} s`, latency(p99Of(duringFull)), 'at most 1.5 times');
  row('largest backup lag', largest(lagsMs), 'below 1 s');
  row('largest backup lag during a full backup', largest(fullLagsMs), 'below 1 s');
  return join(target, full);
}

async function measureCommand(name: string, ...args: string[]): Promise<void> {
  const { seconds: taken, peakBytes } = await kvctl(...args).ended;
  row(name, `${taken.toFixed(1)} s, ${Math.round(peakBytes / 1e6)} MB`, 'under 60 s and 500 MB');
}

const cluster = await Cluster.start({ kind: 'hexkeep' });
try {
  const [target = '', etcdFile = '', dataDir = ''] = ['backup', 'etcd.db', 'new'].map((name) =>
    join(cluster.folder, name),
  );
  row(`${keys.toLocaleString('en-US')} keys`, 'result', 'target');
  row('---', '---:', '---');
  const snapshot = await measureBackup(cluster, target);
  await Promise.all(cluster.members.map((member) => member.kill()));
  await measureCommand('restore from the backup', 'backup', 'restore', target, `--data-dir=${dataDir}`);
  rmSync(dataDir, { recursive: true });
  await measureCommand("export to etcd's format", 'snapshot', 'export', snapshot, etcdFile);
  await measureCommand("import from etcd's format", 'snapshot', 'restore', etcdFile, `--data-dir=${dataDir}`);
} finally {
  await cluster.close();
}
