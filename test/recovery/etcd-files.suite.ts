// Moves a cluster from etcd to Hexkeep and back through snapshot files, and compares what clients see at each step.

import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { KVService } from '../../proto/gen/rpc.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { Cluster } from '../support/harness/cluster.js';
import type { Kind, Member } from '../support/harness/member.js';
import { ROOT } from '../support/harness/paths.js';
import { cleanEnvironment } from '../support/harness/programs.js';

const AS_ROOT = '--user=root:secret';
let folder: string;
const clusters: Cluster[] = [];

beforeEach(() => {
  folder = temporaryFolder('etcd-files');
});
afterEach(async () => {
  await Promise.all(clusters.splice(0).map((cluster) => cluster.close()));
  removeFolder(folder);
});

/** Runs in the test's folder, and returns standard output and error. Throws if the command fails. */
function run(program: 'etcdctl' | 'kvctl', ...args: string[]): { out: string; err: string } {
  const [path, first] = program === 'kvctl' ? [process.execPath, [join(ROOT, 'dist/cli/kvctl.js')]] : [program, []];
  const options = { cwd: folder, env: cleanEnvironment(), encoding: 'utf8', maxBuffer: 2 ** 28 } as const;
  const { status, stdout, stderr } = spawnSync(path, [...first, ...args], options);
  if (status !== 0) throw new Error(`${program} ${args.join(' ')}: ${stderr}`);
  return { out: stdout, err: stderr };
}

const ctl = (cluster: Cluster, line: string): string =>
  run('etcdctl', `--endpoints=${cluster.endpoints[0]}`, ...line.split(' ')).out;

/** Starts one member, from a snapshot if `file` is given. */
async function start(kind: Kind, flags: string[] = [], file?: string, ...restoreFlags: string[]): Promise<Cluster> {
  const cluster = await Cluster.create({ kind, size: 1, flags });
  clusters.push(cluster);
  const isShared = (flag: string): boolean => /^--(name|data-dir|initial-(adv|cluster=|cluster-token))/.test(flag);
  const shared = cluster.members[0]?.args().filter(isShared) ?? [];
  const flagsOfRestore = [...shared, ...(kind === 'etcd' ? [] : ['--bump-revision=0']), ...restoreFlags];
  if (file !== undefined) run(kind === 'etcd' ? 'etcdctl' : 'kvctl', 'snapshot', 'restore', file, ...flagsOfRestore);
  await cluster.startAll();
  return cluster;
}

/** Writes, overwrites and deletes enough keys for a tree of several levels. Returns the last revision. */
async function write(cluster: Cluster, transactions: number): Promise<number> {
  const caller = cluster.caller(cluster.members[0] as Member);
  let revision = 0;
  for (let i = 0; i < transactions; i++) {
    const keyOf = (j: number): Buffer => Buffer.from(`p${j % 13}/${(i * 7 + j) % 300}`);
    const puts = Array.from({ length: 20 }, (_, j) => ({
      requestPut: { key: keyOf(j), value: Buffer.alloc(j === 0 ? 9_000 : 400, `${i}`) },
    }));
    const success = [...puts, { requestDeleteRange: { key: keyOf(-13 * 7 + 300) } }];
    revision = (await caller.unary(KVService.txn, { success })).header?.revision ?? 0;
  }
  return revision;
}

function enableAuth(cluster: Cluster): void {
  for (const line of [
    'user add root:secret',
    'user grant-role root root',
    'user add app:pässword',
    'user add certificate --no-password',
    'role add reader',
    'role grant-permission reader read p1/ --prefix',
    'user grant-role app reader',
    'auth enable',
  ]) {
    ctl(cluster, line);
  }
}

/** Everything that must be equal. Also checks the logins, and that the revision before `compacted` is gone. */
function stateOf(cluster: Cluster, compacted: number): unknown {
  const asRoot = (line: string): string => ctl(cluster, `${AS_ROOT} ${line}`);
  const read = (revision: number) => JSON.parse(asRoot(`get \u0001 --from-key -w json --rev=${revision}`));
  expect(() => read(compacted - 1)).toThrow('compacted');
  expect(() => ctl(cluster, '--user=app:wrong get p1/1')).toThrow('authentication failed');
  expect(() => ctl(cluster, '--user=app:pässword get p2/2')).toThrow('permission denied');
  const leases = asRoot('lease list').trim().split('\n').slice(1).sort();
  const { revision } = read(0).header;
  return {
    revision,
    keys: [compacted, Math.floor((compacted + revision) / 2), revision].map((at) => read(at).kvs),
    leases: leases.map((id) => asRoot(`lease timetolive ${id} --keys`).replace(/remaining\(\d+s\)/, '')),
    readable: ctl(cluster, '--user=app:pässword get p1/ --prefix --keys-only'),
    users: ['user list', 'user get app', 'role get reader'].map(asRoot),
  };
}

function addLeases(cluster: Cluster): void {
  const [first] = [600, 900].map((ttl) => ctl(cluster, `lease grant ${ttl}`).split(' ')[1]);
  ctl(cluster, `put leased yes --lease=${first}`);
}

function expectSameStatus(file: string): void {
  const [ours, etcds] = (['kvctl', 'etcdctl'] as const).map((program) =>
    run(program, 'snapshot', 'status', file, '-w', 'json'),
  );
  expect(ours?.out).toBe(etcds?.out);
}

it('keeps keys, revisions, leases and logins from etcd to Hexkeep and back', async () => {
  const etcd = await start('etcd');
  const compacted = (await write(etcd, 120)) - 40;
  ctl(etcd, `compact ${compacted} --physical`);
  addLeases(etcd);
  enableAuth(etcd);
  const state = stateOf(etcd, compacted);
  ctl(etcd, `${AS_ROOT} snapshot save etcd.db`);
  expectSameStatus('etcd.db');

  const hexkeep = await start('hexkeep', [], 'etcd.db', '--partitions=3');
  expect(stateOf(hexkeep, compacted)).toEqual(state);

  await etcd.members[0]?.stop();
  const database = join(etcd.folder, 'n1/member/snap/db');
  await expect(start('hexkeep', [], database)).rejects.toThrow('--skip-hash-check');
  expect(stateOf(await start('hexkeep', [], database, '--skip-hash-check'), compacted)).toEqual(state);

  writeFileSync(join(folder, 'key'), randomBytes(32).toString('base64'), { mode: 0o600 });
  const key = '--encryption-key-file=key';
  run('kvctl', `--endpoints=${hexkeep.endpoints[0]}`, AS_ROOT, 'snapshot', 'save', 'hexkeep.db', key);
  expect(
    JSON.parse(run('kvctl', 'snapshot', 'export', 'hexkeep.db', 'back.db', key, '--plaintext', '-w', 'json').out)
      .losses,
  ).toEqual([]);
  expectSameStatus('back.db');
  const back = await start('etcd', [], 'back.db');
  expect(stateOf(back, compacted)).toEqual(state);

  // A compaction makes bbolt rebalance the exported pages.
  for (const cluster of [hexkeep, back]) ctl(cluster, `${AS_ROOT} put leased again`);
  const [ours, etcds] = [hexkeep, back].map(
    (cluster) => JSON.parse(ctl(cluster, `${AS_ROOT} get leased -w json`)).kvs[0],
  );
  expect([etcds.version, etcds.create_revision]).toEqual([ours.version, ours.create_revision]);
  ctl(back, `${AS_ROOT} compact ${etcds.mod_revision} --physical`);
  run('kvctl', `--endpoints=${back.endpoints[0]}`, AS_ROOT, 'snapshot', 'save', 'sealed.db', key);
  expect(run('kvctl', 'snapshot', 'status', 'sealed.db', key).out).toContain(`, ${etcds.mod_revision}, `);
});

it("sends etcd's format with --snapshot-format=etcd, also after keys have moved between partitions", async () => {
  const hexkeep = await start('hexkeep', ['--snapshot-format=etcd']);
  const split = (): unknown => run('kvctl', `--endpoints=${hexkeep.endpoints[0]}`, 'partition', 'split', '1');
  await write(hexkeep, 40);
  split();
  const compacted = await write(hexkeep, 10);
  ctl(hexkeep, `compact ${compacted} --physical`);
  await write(hexkeep, 5);
  split();
  await write(hexkeep, 5);
  addLeases(hexkeep);
  enableAuth(hexkeep);
  const state = stateOf(hexkeep, compacted);
  ctl(hexkeep, `${AS_ROOT} snapshot save saved.db`);
  expectSameStatus('saved.db');
  for (const kind of ['etcd', 'hexkeep'] as const) {
    expect(stateOf(await start(kind, [], 'saved.db'), compacted)).toEqual(state);
  }
});

it('never exports a file that locks the operator out', async () => {
  const hexkeep = await start('hexkeep');
  enableAuth(hexkeep);
  ctl(hexkeep, `${AS_ROOT} snapshot save saved.db`);
  const convert = (...args: string[]): string => run('kvctl', 'snapshot', 'export', 'saved.db', ...args).err;
  expect(() => convert('etcd.db')).toThrow('give --root-password-file or --disable-auth');
  expect(readdirSync(folder)).toEqual(['saved.db']);
  expect(() => convert('saved.db', '--disable-auth')).toThrow('already exists');

  writeFileSync(join(folder, 'root.txt'), 'new\n');
  expect(convert('etcd.db', '--root-password-file=root.txt')).toMatch(/these users: "app"\n$/);
  const etcd = await start('etcd', [], 'etcd.db');
  expect(() => ctl(etcd, '--user=app:! get p1/1')).toThrow('authentication failed');
  const passwd = [
    '--user=root:new',
    `--endpoints=${etcd.endpoints[0]}`,
    'user',
    'passwd',
    'app',
    '--interactive=false',
  ];
  expect(spawnSync('etcdctl', passwd, { input: 'again\n', env: cleanEnvironment() }).status).toBe(0);
  ctl(etcd, '--user=app:again get p1/1');

  convert('open.db', '--disable-auth');
  expect(ctl(await start('etcd', [], 'open.db'), 'user list')).toBe('app\ncertificate\nroot\n');
  expect(existsSync(join(folder, 'open.db.part'))).toBe(false);
});
