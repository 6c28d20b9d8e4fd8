// Measures a continuous backup of three members under 1,000 puts a second, then restore, export and import.

import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { KVService } from '../../proto/gen/rpc.js';
import { freePorts } from '../../src/net/free-ports.js';
import { Cluster } from '../../test/support/harness/cluster.js';
import type { Member } from '../../test/support/harness/member.js';
import { sleep, until } from '../../test/support/harness/wait.js';
import { benchmark } from '../benchmarks.js';
import { Connection } from '../load/connection.js';
import { lagsOf, type StoredSample } from '../measure/backup-lag.js';
import { kvctl } from '../measure/kvctl.js';
import { percentiles } from '../measure/latencies.js';
import { metricsOf, sum } from '../measure/member-metrics.js';

const VALUE_BYTES = 256;
const PUTS_PER_TXN = 128;
const LOADERS = 16;
const PUTS_PER_SECOND = 1_000;
const POLL_MS = 50;
/** With fewer writes, a period's p99 and largest lag say nothing. */
const WRITES_MIN = 1_000;
const BACKUP_MS_MAX = 900_000;

const { keys, seconds } = benchmark('recovery')
  .option('--keys <n>', 'number of keys', Number, 1_000_000)
  .option('--seconds <n>', 'length of the phases without a full backup', Number, 10)
  .parse()
  .opts<{ keys: number; seconds: number }>();

const putOf = (n: number) => ({
  key: Buffer.from(`key/${String(n).padStart(9, '0')}`),
  value: randomBytes(VALUE_BYTES),
});
const row = (...cells: string[]): void => void process.stdout.write(`| ${cells.join(' | ')} |\n`);

async function load(client: Connection): Promise<void> {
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
async function writeDuring(client: Connection, phase: () => Promise<unknown>): Promise<Write[]> {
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
  await phase().finally(() => clearInterval(timer));
  await Promise.all(puts);
  if (failures.length > 0) throw failures[0];
  return writes;
}

const p99Of = (writes: readonly Write[]): number => percentiles(writes.map(({ latencyMs }) => latencyMs)).p99;

/** Resolves to the path of the backup's full snapshot. */
async function measureBackup(cluster: Cluster, target: string): Promise<string> {
  const leader = await cluster.leader();
  const follower = cluster.members.find((member) => member !== leader) as Member;
  const client = new Connection(leader.endpoint);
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
  const samples: StoredSample[] = [];
  const sampleUntil = async (isOver: (stored: number) => boolean): Promise<void> => {
    for (; ; await sleep(POLL_MS)) {
      // If the backup has exited, its own error says why.
      const text = await metricsOf([metrics]).catch(async (error: unknown) => {
        backup.stop();
        await backup.ended;
        throw error;
      });
      const revision = sum(text, /^hexkeep_backup_revision (\d+)$/gm);
      if (Number.isNaN(revision)) throw new Error('the backup does not report its revision');
      samples.push({ revision, atMs: performance.now() });
      if (isOver(revision)) return;
      if (performance.now() - beganMs > BACKUP_MS_MAX) throw new Error('the backup did not finish');
    }
  };
  const findFull = (): string | undefined =>
    readdirSync(target)
      .flatMap((history) => {
        const folder = join(target, history, 'full');
        return existsSync(folder) ? readdirSync(folder).map((name) => join(folder, name)) : [];
      })
      .find((path) => path.endsWith('.db'));
  // The writes begin before the snapshot is taken and do not pause after it, so both periods see their whole load.
  let [beganMs, fullEndedMs] = [0, 0];
  const writes = await writeDuring(client, async () => {
    await until('the backup to begin', () => metricsOf([metrics]).catch(() => undefined), 60_000, POLL_MS);
    beganMs = performance.now();
    await sampleUntil(() => existsSync(target) && findFull() !== undefined);
    fullEndedMs = performance.now();
    await sampleUntil(() => performance.now() > fullEndedMs + seconds * 1_000);
  });
  const lastRevision = writes.reduce((most, { revision }) => Math.max(most, revision), 0);
  await sampleUntil((stored) => stored >= lastRevision);
  backup.stop();
  await backup.ended;
  client.close();

  const report = (period: string, fromMs: number, toMs: number, p99Target: string): void => {
    const within = writes.filter(({ acknowledgedMs }) => acknowledgedMs >= fromMs && acknowledgedMs < toMs);
    const measured = (text: () => string): string =>
      within.length < WRITES_MIN ? `not measured: only ${within.length} writes` : `${text()}, ${within.length} writes`;
    const p99 = (): string => `${p99Of(within).toFixed(1)} ms, ${(p99Of(within) / normalMs).toFixed(2)} times normal`;
    const lag = (): string => `${(lagsOf(within, samples).reduce((a, b) => Math.max(a, b)) / 1_000).toFixed(2)} s`;
    row(`write p99 ${period}`, measured(p99), p99Target);
    row(`largest backup lag ${period}`, measured(lag), 'below 1 s');
  };
  row('write p99 without a backup', `${normalMs.toFixed(1)} ms`, '');
  report('with the change log', fullEndedMs, Number.POSITIVE_INFINITY, '');
  const fullSeconds = ((fullEndedMs - beganMs) / 1_000).toFixed(1);
  report(`during a full backup of ${fullSeconds} s`, beganMs, fullEndedMs, 'at most 1.5 times');
  return findFull() as string;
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
