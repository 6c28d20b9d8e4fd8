// Continuous backups in a directory, by kvd and by kvctl, and restores from them, with real processes.

import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { expect, it, onTestFinished } from 'vitest';
import { KVService, LeaseService } from '../../proto/gen/rpc.js';
import { limits } from '../../src/limits.js';
import { issue } from '../../src/net/tls/issue.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { Cluster } from '../support/harness/cluster.js';
import type { Member } from '../support/harness/member.js';
import { until } from '../support/harness/wait.js';
import { failingKvctl, kvctl, metricAt, startKvctl } from './backup-programs.js';

it('survives the loss of its writer, and restores three members to a time before a mistake', async () => {
  const target = temporaryFolder('backup');
  onTestFinished(() => removeFolder(target));
  await using cluster = await Cluster.start({ kind: 'hexkeep', flags: [`--backup-target=${target}`] });
  const writerOf = (revision: number): Promise<Member> =>
    until(`a backup of revision ${revision}`, async () => {
      const stored = await Promise.all(cluster.endpoints.map((at) => metricAt(at, 'hexkeep_backup_revision')));
      return cluster.members.find((_, i) => (stored[i] ?? 0) >= revision);
    });
  const files = (): string[] => readdirSync(target, { recursive: true, encoding: 'utf8' });
  await until('a full snapshot', () => files().some((name) => name.endsWith('.db')));
  const key = Buffer.from('config');
  const caller = cluster.caller(await cluster.leader());
  const { ID: lease } = await caller.unary(LeaseService.leaseGrant, { TTL: 600 });
  const revision = (await caller.unary(KVService.put, { key, value: key, lease })).header?.revision ?? 0;
  const writer = await writerOf(revision);
  const goodTime = new Date().toISOString();
  await writer.kill();
  // The writer may have been the leader, if leadership has moved.
  const survivor = cluster.caller(await cluster.leader());
  await writerOf((await survivor.unary(KVService.deleteRange, { key })).header?.revision ?? 0);
  await Promise.all(cluster.members.map((member) => member.kill()));

  const { histories } = JSON.parse(await kvctl(['backup', 'list', target, '-w', 'json']));
  expect(histories).toMatchObject([{ gaps: [], restorable: [{ to: { revision: revision + 1 } }] }]);
  expect(await kvctl(['backup', 'list', target])).toMatch(/restorable {2}\d{4}-.* to /);

  await using restored = await Cluster.create({ kind: 'hexkeep' });
  const restoreOf = (member: Member): string[] => [
    ...['backup', 'restore', target],
    ...member
      .args()
      .filter((flag) => /^--(name|data-dir|initial-(cluster|cluster-token|advertise-peer-urls))=/.test(flag)),
  ];
  const first = restored.members[0] as Member;
  const advice = await failingKvctl([...restoreOf(first), `--to-time=${goodTime}`]);
  const pinned = /--from-snapshot=\S+ --to-time=\S+/.exec(advice)?.[0].split(' ') ?? expect.unreachable(advice);
  expect(await failingKvctl([...restoreOf(first), '--to-time=2 days ago'])).toContain('the backup begins at');

  const object = join(target, files().find((name) => /log\/1\.\w+-0-0\.0-0-/.test(name)) as string);
  const intact = readFileSync(object);
  writeFileSync(object, intact.subarray(0, -1));
  expect(await failingKvctl(['backup', 'verify', target])).toContain(`${object} at offset`);
  expect(await failingKvctl([...restoreOf(first), ...pinned])).toContain('the file is truncated');
  expect(existsSync(first.options.dataDir)).toBe(false);
  writeFileSync(object, intact);

  for (const member of restored.members) await kvctl([...restoreOf(member), ...pinned]);
  await restored.startAll();
  let continued = 0;
  for (const member of restored.members) {
    const { kvs, header } = await restored.caller(member).unary(KVService.range, { key });
    continued = header?.revision ?? 0;
    expect(continued).toBeGreaterThan(1e13);
    const abandoned = restored.caller(member).unary(KVService.range, { key, revision: revision + 1 });
    await expect(abandoned).rejects.toThrow('compacted');
    expect(kvs).toMatchObject([{ value: key, modRevision: revision, lease }]);
  }

  // The restored cluster has no backup, so the target knows nothing of its writes.
  await first.kill();
  removeFolder(first.options.dataDir);
  const { stdout } = await startKvctl([...restoreOf(first), ...pinned, '-w', 'json']).ended;
  expect(JSON.parse(stdout).continuesAt).toBeGreaterThan(continued);
});

it('kvctl backs up with TLS and authentication, across a restart and a forced new cluster', async () => {
  const folder = temporaryFolder('backup');
  onTestFinished(() => removeFolder(folder));
  const valid = { notBefore: new Date(Date.now() - 60_000), notAfter: new Date(Date.now() + 3_600_000) };
  const ca = issue({ ...valid, commonName: 'CA', usages: ['ca'] });
  const own = issue({ ...valid, commonName: 'n1', hosts: ['127.0.0.1'], usages: ['server', 'client'] }, ca);
  const [caFile, certFile, keyFile] = [ca.cert, own.cert, own.key].map((text, i) => {
    writeFileSync(join(folder, `${i}.pem`), text);
    return join(folder, `${i}.pem`);
  });
  const flags = ['', 'peer-'].flatMap((of) => [`--${of}cert-file=${certFile}`, `--${of}key-file=${keyFile}`]);
  await using cluster = await Cluster.start({ kind: 'hexkeep', size: 1, scheme: 'https', ca: ca.cert, flags });
  const member = cluster.members[0] as Member;
  const connect = [`--endpoints=https://${member.endpoint}`, `--cacert=${caFile}`];
  const asRoot = [...connect, '--user=root:secret'];
  for (const name of ['root', 'reader']) await kvctl([...connect, 'user', 'add', `${name}:secret`]);
  await kvctl([...connect, 'auth', 'enable']);
  const target = join(folder, 'target');
  const run = ['backup', 'run', target];
  expect(await failingKvctl([...run, ...connect, '--user=reader:secret'])).toContain('permission denied');
  expect(existsSync(target)).toBe(false);

  const hasCopied = (pattern: RegExp, count = 1): Promise<boolean> => {
    const names = (): string[] => readdirSync(target, { recursive: true, encoding: 'utf8' });
    const isThere = (): boolean => existsSync(target) && names().filter((name) => pattern.test(name)).length >= count;
    return until(`an object like ${pattern}`, isThere, 60_000, 200);
  };
  const running = startKvctl([...run, ...asRoot]);
  await hasCopied(/\.db$/);
  await hasCopied(/\.log$/);
  await member.kill();
  await cluster.startAll();
  await kvctl([...asRoot, 'put', 'key', 'after the restart']);
  const changes = startKvctl(['changes', 'key', '--from-revision=2', ...asRoot]);
  await once(changes.child.stdout as Readable, 'data');
  await hasCopied(/-1-2-\d+-\d+\.log$/);

  await member.kill();
  flags.push('--force-new-cluster');
  await cluster.startAll();
  expect(await changes.ended).toMatchObject({ code: 1, stderr: expect.stringContaining('restored or replaced') });
  await hasCopied(/\.db$/, 2);
  running.child.kill('SIGTERM');
  expect(await running.ended).toMatchObject({ code: 0, stderr: expect.stringContaining('restored or replaced') });
  const { histories } = JSON.parse(await kvctl(['backup', 'list', target, '-w', 'json']));
  expect(histories).toMatchObject(Array(2).fill({ gaps: [], restorable: [{}] }));
  const ends = histories.map(
    ({ restorable }: { restorable: { to: { revision: number } }[] }) => restorable[0]?.to.revision,
  );
  expect([Math.min(...ends), Math.max(...ends) > 1e13]).toEqual([2, true]);
});

it('a timed compaction waits for a stopped backup, and verify reports the gap that a client has cut', async () => {
  const target = temporaryFolder('backup');
  onTestFinished(() => removeFolder(target));
  await using cluster = await Cluster.start({ kind: 'hexkeep', size: 1, flags: ['--auto-compaction-retention=1s'] });
  const { endpoint } = cluster.members[0] as Member;
  const at = `--endpoints=${endpoint}`;
  const caller = cluster.caller(await cluster.leader());
  const write = async (): Promise<void> => {
    for (let i = 0; i < 3; i++) await caller.unary(KVService.put, { key: Buffer.from('key') });
  };
  const names = (): string[] => readdirSync(target, { recursive: true, encoding: 'utf8' });
  const backUp = async (revision: number, snapshots: number): Promise<void> => {
    const { child, ended } = startKvctl(['backup', 'run', target, at]);
    const hasLog = (): boolean =>
      names().some((name) => name.endsWith('.log') && name.split('-').at(-3) === `${revision}`);
    await until('the backup', () => hasLog() && names().filter((name) => name.endsWith('.db')).length >= snapshots);
    child.kill('SIGTERM');
    await ended;
  };
  await backUp(1, 1);
  await write();
  const held = 'hexkeep_compaction_held_seconds{kind="backup"}';
  await until(
    'the compaction to wait',
    async () => (await metricAt(endpoint, held)) * 1_000 > limits.holdSilentMs + 1_000,
  );
  expect((await startKvctl(['doctor', at]).ended).stdout).toContain('Automatic compaction waits for the backup');
  await backUp(4, 1);
  expect(await kvctl(['backup', 'verify', target])).toContain('intact');

  const before = names();
  await write();
  await kvctl(['compaction', '7', at]);
  await backUp(7, 2);
  // The writer is lost between its snapshot and its first log object.
  for (const name of names()) if (name.endsWith('.log') && !before.includes(name)) rmSync(join(target, name));
  expect(await failingKvctl(['backup', 'verify', target])).toContain('so revisions 5 to 6 cannot be restored');
});
