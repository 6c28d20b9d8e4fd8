// Recovery from a lost quorum or a lost password, and interrupted restores, with real processes.

import { execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { KeyValue } from '../../proto/gen/kv.js';
import { SnapshotBlock, SnapshotChange, SnapshotHead } from '../../proto/gen/snapshot.js';
import { encodeSnapshot } from '../../src/backup/snapshot-file.js';
import { run } from '../kvctl/run.js';
import { temporaryFolder, track } from '../support/harness/cleanup.js';
import { Cluster, type ClusterOptions } from '../support/harness/cluster.js';
import { Member } from '../support/harness/member.js';
import { ROOT } from '../support/harness/paths.js';
import { until } from '../support/harness/wait.js';

const KVCTL = join(ROOT, JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')).bin.kvctl);

/** Returns the exit code, followed by the output. */
async function kvctl(line: string): Promise<string> {
  const { code, stdout, stderr } = await run('kvctl', line.split(' '), { isLasting: true });
  return `${code} ${stdout}${stderr}`;
}

async function ok(line: string): Promise<string> {
  const output = await kvctl(line);
  expect(output, line).toMatch(/^0 /);
  return output.slice(2);
}

async function started(options: ClusterOptions): Promise<Cluster> {
  const cluster = await Cluster.start(options);
  onTestFinished(() => cluster.close());
  return cluster;
}

async function startWith(member: Member, change: Partial<Member['options']>): Promise<Member> {
  const changed = new Member({ ...member.options, ...change });
  onTestFinished(() => changed.kill());
  changed.start();
  await changed.ready(60_000);
  return changed;
}

function secretFile(content: string): string {
  const path = join(temporaryFolder('secret'), 'file');
  writeFileSync(path, `${content}\n`, { mode: 0o600 });
  return path;
}

describe('--force-new-cluster', () => {
  it.each([
    // etcd acts on the flag at every start, and so removes the added learner again.
    ['etcd', 1],
    ['hexkeep', 2],
  ] as const)('of %s keeps IDs, revisions, history and leases', async (kind, membersAfterRestart) => {
    const { members } = await started({ kind });
    const [n1, n2] = members as [Member, Member];
    const json = async (line: string): Promise<string> => {
      const { code, stdout, stderr } = await run('etcdctl', [
        `--endpoints=${n1.endpoint}`,
        '-w=json',
        ...line.split(' '),
      ]);
      expect(code, stderr).toBe(0);
      return stdout.replace(/"raft_term":\d+/, '"raft_term":0');
    };
    const lease = BigInt(/"ID":(\d+)/.exec(await json('lease grant 600'))?.[1] ?? 0).toString(16);
    for (const value of ['1', '2']) await json(`put k ${value} --lease=${lease}`);
    const reads = () => Promise.all(['get k', 'get k --rev=2', 'lease list'].map(json));
    const before = await reads();
    // etcd discards the entries after its stored commit index, and syncs that index only with the next entry.
    if (kind === 'etcd') await json('del absent');
    await Promise.all(members.map((member) => member.kill()));

    const flags = ['--force-new-cluster', ...(kind === 'etcd' ? [] : ['--force-new-cluster-bump-revision=0'])];
    const forced = await startWith(n1, { flags });
    expect(await reads()).toEqual(before);
    const list = async (): Promise<unknown[]> => JSON.parse(await json('member list')).members;
    expect(await list()).toMatchObject([{ name: 'n1', peerURLs: [`http://127.0.0.1:${n1.options.peerPort}`] }]);
    expect(await json('put k 3')).toContain('"revision":4');

    await json(`member add n2 --learner --peer-urls=http://127.0.0.1:${n2.options.peerPort}`);
    await forced.stop();
    await startWith(n1, { flags });
    expect(await list()).toHaveLength(membersAfterRestart);
  });
});

describe('an encrypted cluster with authentication', () => {
  async function secured() {
    const key = secretFile(randomBytes(32).toString('hex'));
    const cluster = await started({ kind: 'hexkeep', flags: ['--partitions=2', `--encryption-key-file=${key}`] });
    const [n1, n2] = cluster.members as [Member, Member];
    for (const line of ['put k v', 'user add root:old', 'user grant-role root root', 'auth enable'])
      await ok(`${line} --endpoints=${n1.endpoint}`);
    const get = (member: Member, password: string) =>
      kvctl(`get k --endpoints=${member.endpoint} --user=root:${password}`);
    return {
      cluster,
      n1,
      n2,
      get,
      dataDir: `--data-dir=${n1.options.dataDir}`,
      keyFlag: `--data-encryption-key-file=${key}`,
    };
  }

  it("gets a new password for root from one member's directory, while the others serve", async () => {
    const { n1, n2, get, dataDir, keyFlag } = await secured();
    const reset = `reset-root-password ${dataDir} --root-password-file=${secretFile('new')}`;
    expect(await kvctl(`${reset} ${keyFlag}`)).toMatch(/^1 .*in use/);
    await n1.stop();
    expect(await kvctl(reset)).toMatch(/^1 .*--data-encryption-key-file/);
    await ok(`${reset} ${keyFlag}`);
    await ok(`put k written-meanwhile --endpoints=${n2.endpoint} --user=root:old`);
    const restarted = await startWith(n1, {});
    expect(await get(n2, 'new')).toBe('0 k\nwritten-meanwhile\n');
    expect(await get(n2, 'old')).toContain('authentication failed');
    await restarted.stop();
    expect(existsSync(join(n1.options.dataDir, 'member/root-password'))).toBe(false);
  });

  it('is saved without a password once it has stopped, and can be restored or forced', async () => {
    const { cluster, n1, n2, get, dataDir, keyFlag } = await secured();
    const file = join(cluster.folder, 'rescue.db');
    expect(await kvctl(`snapshot save ${file} ${dataDir} ${keyFlag}`)).toMatch(/^1 .*is in use: stop the member/);
    await Promise.all(cluster.members.map((member) => member.kill()));
    expect(await kvctl(`snapshot save ${file} ${dataDir}`)).toMatch(/^1 .*--data-encryption-key-file/);
    expect(await kvctl(`snapshot save ${cluster.folder} ${dataDir} ${keyFlag}`)).toMatch(/^1 .*is a directory/);
    await ok(`snapshot save ${file} ${dataDir} --data-dir=${n2.options.dataDir} ${keyFlag} --plaintext`);

    const restoredDir = join(cluster.folder, 'restored');
    const peer = `http://127.0.0.1:${n2.options.peerPort}`;
    const founding = `--name=n2 --initial-cluster=n2=${peer} --initial-advertise-peer-urls=${peer}`;
    await ok(
      `snapshot restore ${file} --data-dir=${restoredDir} ${founding} --root-password-file=${secretFile('new')}`,
    );
    await startWith(n2, { dataDir: restoredDir, initialCluster: `n2=${peer}`, flags: [] });
    expect(await get(n2, 'new')).toBe('0 k\nv\n');

    await startWith(n1, { flags: [...n1.options.flags, '--force-new-cluster'] });
    expect(await get(n1, 'old')).toBe('0 k\nv\n');
    expect(await kvctl(`get k --endpoints=${n1.endpoint}`)).toMatch(/^1 /);
  });
});

it('saves the rest only with --accept-data-loss if a partition is in no directory', async () => {
  const cluster = await started({ kind: 'hexkeep', flags: ['--partitions=6', '--replication-factor=1'] });
  const n1 = cluster.members[0] as Member;
  for (let i = 0; i < 12; i++) await ok(`put k${i} v --endpoints=${n1.endpoint}`);
  const save = `snapshot save ${cluster.folder}/rescue.db`;
  const [first, ...others] = cluster.members.map(({ options }) => `--data-dir=${options.dataDir}`);
  const removals = (): number => n1.log.split('removed the local replica').length - 1;
  await until('four partitions to leave the first member', () => removals() >= 4, 120_000);
  await Promise.all(cluster.members.map((member) => member.stop()));
  expect(await kvctl(`${save} ${first}`)).toMatch(/^1 .*no directory has partition .*--accept-data-loss/s);
  const keysAfter = async (flags: string, name: string): Promise<number> => {
    await ok(`${save} ${flags}`);
    const output = await ok(`snapshot restore ${cluster.folder}/rescue.db --data-dir=${cluster.folder}/${name}`);
    return Number(/keys (\d+)/.exec(output)?.[1]);
  };
  expect(await keysAfter(`${first} --accept-data-loss`, 'rest')).toBeLessThan(12);
  expect(await keysAfter([first, ...others].join(' '), 'whole')).toBe(12);
});

describe('a large snapshot', () => {
  const KEYS = 60_000;
  const file = join(temporaryFolder('large'), 'large.db');
  const source = join(temporaryFolder('large'), 'source');

  async function* blocks(): AsyncGenerator<SnapshotBlock> {
    const head = { ...SnapshotHead.empty(), revision: KEYS + 1, compactRevision: -1, partitions: 2 };
    yield { ...SnapshotBlock.empty(), head };
    for (let first = 2; first <= KEYS; first += 1_000) {
      const events = Array.from({ length: 1_000 }, (_, i) => {
        const revisions = { createRevision: first + i, modRevision: first + i, version: 1 };
        const kv = { ...KeyValue.empty(), key: Buffer.from(`k${first + i}`), value: randomBytes(200), ...revisions };
        return { ...SnapshotChange.empty(), kv };
      });
      yield { ...SnapshotBlock.empty(), events };
    }
  }

  beforeAll(async () => {
    await writeFile(file, encodeSnapshot(blocks()));
    await ok(`snapshot restore ${file} --data-dir=${source}`);
  });

  /** Sends the signal once `isUnderWay` holds. Returns the exit code or the signal, followed by standard error. */
  async function interrupted(line: string, signal: NodeJS.Signals, isUnderWay: () => boolean): Promise<string> {
    const child = spawn(process.execPath, [KVCTL, ...line.split(' ')], { stdio: ['ignore', 'ignore', 'pipe'] });
    track(child);
    const [closed, stderr] = [once(child, 'close'), child.stderr.toArray()];
    await until('the command is under way', () => isUnderWay() || undefined, 30_000);
    child.kill(signal);
    const [code, endedBy] = await closed;
    return `${code ?? endedBy} ${(await stderr).join('')}`;
  }

  it('is restored again after SIGINT and after kill -9, and kvd refuses the unfinished directory', async () => {
    const cluster = await Cluster.create({ kind: 'hexkeep', size: 1 });
    onTestFinished(() => cluster.close());
    const { dataDir } = (cluster.members[0] as Member).options;
    const line = `snapshot restore ${file} --data-dir=${dataDir}`;
    const isWriting = (): boolean => existsSync(join(dataDir, 'member/state'));
    expect(await interrupted(line, 'SIGINT', isWriting)).toContain('interrupted, and its files were removed');
    expect(readdirSync(cluster.folder)).toEqual([]);
    expect(await interrupted(line, 'SIGKILL', isWriting)).toBe('SIGKILL ');
    await expect(cluster.startAll()).rejects.toThrow('holds an interrupted restore');
    expect(await ok(line)).toContain(`keys ${KEYS}`);
    expect(await kvctl(line)).toMatch(/^1 .*is not empty/);
  });

  it('is saved again after SIGINT and after kill -9, which leaves no temporary files', async () => {
    const folder = temporaryFolder('saved');
    const line = `snapshot save ${folder}/f --data-dir=${source}`;
    mkdirSync(join(folder, 'f.part-other'));
    const isCopying = (): boolean => readdirSync(folder).some((name) => existsSync(join(folder, name, '0-data')));
    expect(await interrupted(line, 'SIGINT', isCopying)).toContain('no snapshot was saved');
    expect(readdirSync(folder)).toEqual(['f.part-other']);
    expect(await interrupted(line, 'SIGKILL', isCopying)).toBe('SIGKILL ');
    await ok(line);
    expect(readdirSync(folder).sort()).toEqual(['f', 'f.part-other']);
  });

  // Only root can mount a small file system. The sizes make a save fail while it copies, and while it writes the file.
  it.skipIf(process.getuid?.() !== 0).each([
    ['restore', 4],
    ['save', 4],
    ['save', 24],
  ])('leaves nothing behind when a %s fills a disk of %i MB', async (command, megabytes) => {
    const small = temporaryFolder('small');
    execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${megabytes}m,mode=700`, 'hexkeep-test', small]);
    onTestFinished(() => void execFileSync('umount', [small]));
    const line =
      command === 'save' ? `${small}/f --data-dir=${source}` : `${file} --data-dir=${small}/new --skip-space-check`;
    expect(await kvctl(`snapshot ${command} ${line}`)).toMatch(/^1 .*no space left/is);
    expect(readdirSync(small)).toEqual([]);
  });
});
