// Checks that data directories written by earlier releases open without data loss. The fixtures are:
// - `alone`, `given-a-snapshot`: from the oldest supported release. Their logs record no generation of the applied
//   state, and their LevelDB files have no sync marks.
// - `log-in-files`: has the log in segment files. `encrypted` is the same with encryption at rest.
// - `changes-in-blocks`: has two keys that were overwritten many times between two flushes of the state.
// - `created-group`: format 5, with a random cluster instance ID (incarnation), the files that tie log and state to
//   their directory (stamps), and a partition whose group was created by a split.
// - `undelivered`, `undelivered-flushed`: format 5. A transaction over both partitions is decided, but neither partition has
//   learned of it. In the first, the decision and six earlier puts are only in the log.
// - `unswept`: format 5. A transaction between two puts has deleted 2,050 keys, of which 500 are swept.
// - `stored-version`: format 6, with a stored cluster version and an idempotency record that omits a large read.
// - `segments`, `segments-encrypted`: format 7. They have several segments, values with and without a copy in LevelDB,
//   anchors, compacted changes that are not collected yet, and a mass deletion whose sweep is unfinished.
// - `staged`, `staged-flushed`: format 8, after a split. A transaction is decided, but its changes are only staged in
//   the two partitions: in their logs, or in their state.
// - `standby`, `standby-flushed`: format 9. A switchover has made a cluster with two partitions the standby, in epoch 1.
//   It has then copied a lease and a transaction that both have keys in the two partitions.
// - `buckets-flushed`: format 9, with the counts of the key index in two records. Its buckets had at most 8 keys. Of the
//   keys k/1000 to k/1399, those from k/1100 to k/1149 were deleted, which left unused slots.
// - `reserve`: format 10. Its log has a NOSPACE alarm, and then a lease and a transaction that use the reserve of the quota.
// Each comes from a single-member cluster that was killed. The exceptions are `*-flushed`, which were stopped, and
// `given-a-snapshot`, which comes from one of three members after it received a snapshot from the leader.

import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { checkStore } from '../../jepsen-lite/checking/store.js';
import { PartitionsService } from '../../proto/gen/hexkeep.js';
import { RangeRequest } from '../../proto/gen/rpc.js';
import { StandbyService } from '../../proto/gen/standby.js';
import { Client, op } from '../../src/client/index.js';
import { RealDisk } from '../../src/disk/real-disk.js';
import { OLDEST_CLUSTER_VERSION } from '../../src/features.js';
import { migrateLog } from '../../src/migrations/level-log.js';
import { migrateState } from '../../src/migrations/old-state.js';
import { reconcile } from '../../src/multiraft/replica/reconcile.js';
import { openMvcc } from '../../src/mvcc/state-machine.js';
import { freePorts } from '../../src/net/free-ports.js';
import { openLogStore } from '../../src/storage/shared-log.js';
import { openStateStore } from '../../src/storage/shared-state.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { Member } from '../support/harness/member.js';
import { ROOT } from '../support/harness/paths.js';

const folder = temporaryFolder('formats');
afterAll(() => removeFolder(folder));

function unpacked(name: string): string {
  const dataDir = mkdtempSync(join(folder, name));
  execFileSync('tar', ['-C', dataDir, '-xzf', join(ROOT, 'test', 'formats', `${name}.tgz`)]);
  return dataDir;
}

const keyFile = join(folder, 'key');
writeFileSync(keyFile, 'hexkeep-test-key-000000000000000', { mode: 0o600 });
const encryptionOf = (name: string): string[] =>
  name.endsWith('encrypted') ? [`--encryption-key-file=${keyFile}`] : [];

async function started(name: string, flags: readonly string[]): Promise<Member> {
  const [clientPort = 0, peerPort = 0] = await freePorts(2);
  const peerUrl = 'http://127.0.0.1:2380';
  const member = new Member({
    kind: 'hexkeep',
    name: 'm0',
    clientPort,
    peerPort,
    dataDir: unpacked(name),
    initialCluster: `m0=${peerUrl}`,
    token: 'format',
    flags: [`--initial-advertise-peer-urls=${peerUrl}`, ...flags],
    nodeOptions: [],
  });
  member.start();
  await member.ready();
  return member;
}

async function expectConverted(member: Member, client: Client): Promise<void> {
  expect(member.log).toContain('converted the data to segments');
  expect((await client.maintenance.status()).details).toMatchObject({ clusterVersion: OLDEST_CLUSTER_VERSION });
}

it.each(['alone', 'log-in-files', 'encrypted', 'changes-in-blocks'])(
  '%s: a member that was killed serves its keys, their history and its leases',
  async (name) => {
    const member = await started(name, ['--partitions=2', ...encryptionOf(name)]);
    const client = new Client({ endpoints: [member.endpoint] });
    const { kv, lease } = client;
    const shown = async (prefix: string): Promise<string[]> =>
      (await kv.prefix(prefix)).kvs.map(({ key, value }) => `${Buffer.from(key)} ${Buffer.from(value)}`);
    const old = [10, 11, 12, 2, 4, 5, 6, 7, 8, 9].map((k) => `a/${k} value 3`);
    const expectContents = async (): Promise<void> => {
      expect(await shown('a/')).toEqual(['a/1 last', ...old, 'a/both 1', 'a/leased x'].sort());
      expect(await shown('c/')).toEqual(['c/1 one', 'c/2 two', 'c/both 2', 'c/leased y']);
      expect(await kv.getText('a/1', { revision: 42 })).toBe('value 3');
      await expect(kv.getText('a/1', { revision: 30 })).rejects.toThrow('compacted');
      if (name === 'changes-in-blocks') {
        const past = [100_002, 100_051, 100_131, 100_201].map((revision) => kv.getText('d/1', { revision }));
        expect((await Promise.all(past)).map((text) => text?.split(' x')[0])).toEqual([
          undefined,
          'value 49',
          'value 129',
          'value 199',
        ]);
      }
    };
    await expectConverted(member, client);
    await expectContents();
    const [id = 0n] = await lease.list();
    const { keys } = await lease.timeToLive(id, { keys: true });
    expect(keys.map((key) => Buffer.from(key).toString()).sort()).toEqual(['a/leased', 'c/leased']);
    await lease.revoke(id);
    expect([await kv.get('a/leased'), await kv.get('c/leased')]).toEqual([undefined, undefined]);
    client.close();
    expect(await member.stop()).toBe(0);
  },
);

it('created-group: a member keeps its incarnation, and the keys, history and leases of both partitions', async () => {
  const member = await started('created-group', []);
  using client = new Client({ endpoints: [member.endpoint] });
  const keys = [...'abcdef'].map((folder) => `${folder}/1`);
  for (const key of keys) {
    expect([await client.kv.getText(key, { revision: 9 }), await client.kv.getText(key)]).toEqual(['first', 'second']);
  }
  const { partitions } = await client.call(PartitionsService.list, {}, 'read');
  const withGroup = partitions.filter(({ voters }) => voters.length > 0);
  expect(withGroup.map(({ number, keys }) => `${number}: ${keys}`)).toEqual(['0: 0', '1: 3', '2: 5']);
  const identity = () => JSON.parse(readFileSync(join(member.options.dataDir, 'member', 'identity.json'), 'utf8'));
  const lineage = { incarnation: '9a35bce1d40d4905' };
  expect(identity()).toMatchObject({ format: OLDEST_CLUSTER_VERSION, lineage });
  const [id = 0n] = await client.lease.list();
  await client.lease.revoke(id);
  expect([await client.kv.get('a/leased'), await client.kv.get('c/leased')]).toEqual([undefined, undefined]);
  expect(await member.stop()).toBe(0);
  expect(identity()).toMatchObject({ format: OLDEST_CLUSTER_VERSION, lineage });
});

it.each(['undelivered', 'undelivered-flushed'])(
  '%s: a member applies its log, and delivers the decision once',
  async (name) => {
    const member = await started(name, []);
    using client = new Client({ endpoints: [member.endpoint] });
    await expectConverted(member, client);
    const shown = async (revision: number): Promise<string[]> =>
      (await client.kv.from('\0', { revision })).kvs.map(({ key, value, version }) => `${key} ${value} ${version}`);
    const written = [...'bcdef'].map((folder) => `${folder}/1`);
    expect(await shown(100_007)).toEqual(['a/1', ...written].map((key) => `${key} logged 2`));
    const retry = client.kv.txn().do(...written.map((key) => op.put(key, 'decided')), op.delete('a/1'));
    expect((await retry.commit({ idempotencyKey: 'undelivered' })).header?.revision).toBe(100_008);
    expect(await shown(0)).toEqual(written.map((key) => `${key} decided 3`));
    expect(await member.stop()).toBe(0);
  },
);

it('unswept: a member finishes the deletion after the conversion, and its events stay in order', async () => {
  const member = await started('unswept', []);
  using client = new Client({ endpoints: [member.endpoint] });
  expect(member.log).toMatch(/converted the data to segments.*finishing an interrupted deletion/s);
  const keys = (from: number, to: number): string[] => Array.from({ length: to - from }, (_, i) => `m/${from + i}`);
  const keysAt = async (revision: number) =>
    (await client.kv.prefix('m/', { revision })).kvs.map(({ key }) => `${key}`);
  expect([await keysAt(22), await keysAt(0)]).toEqual([keys(1_000, 3_100), ['m/', ...keys(3_050, 3_100), 'm/z']]);
  expect(await member.stop()).toBe(0);
  const states = await openStateStore({ disk: new RealDisk() }, `${member.options.dataDir}/member/state`);
  const changed: string[] = [];
  for (const group of [1, 2]) {
    const store = await openMvcc({ self: 1n, state: await states.openGroup(group), quotaBytes: 0, sequenced: true });
    for (const { events } of await store.history(23, 23, 1e9, true))
      changed.push(...events.map(({ kv }) => `${kv.key}`));
    expect((await checkStore(store)).problems).toEqual([]);
    await store.close();
  }
  await states.close();
  expect(changed).toEqual(['m/', ...keys(1_000, 3_050), 'm/z']);
});

it('stored-version: a member completes the response of a retry from history', async () => {
  const member = await started('stored-version', []);
  using client = new Client({ endpoints: [member.endpoint] });
  await expectConverted(member, client);
  const retry = client.kv.txn().do(op.put('written', 'once'), op.prefix('k/'));
  const { header, responses } = await retry.commit({ idempotencyKey: 'large-read' });
  expect([header?.revision, responses[1]?.responseRange?.kvs.length]).toEqual([13, 1_100]);
  expect([(await client.kv.get('written'))?.version, await client.kv.getText('k/later')]).toEqual([1, 'v']);
  expect(await member.stop()).toBe(0);
});

it.each(['segments', 'segments-encrypted'])(
  '%s: a member finishes its deletion, and serves every version',
  async (name) => {
    const member = await started(name, encryptionOf(name));
    using client = new Client({ endpoints: [member.endpoint] });
    const { kv, lease } = client;
    expect(member.log).toContain('finishing an interrupted deletion of many keys');
    const expectContents = async (): Promise<void> => {
      for (let version = 1; version <= 40; version++) {
        expect(await kv.getText(`large/${version}`)).toBe(`large ${version}`.padEnd(2_000));
        const past = kv.getText('hot', { revision: 2 * version });
        if (version < 5) await expect(past).rejects.toThrow('compacted');
        else expect(await past).toBe(`hot ${version}`.padEnd(2_000));
      }
      const texts = [
        kv.getText('small'),
        kv.getText('gone', { revision: 83 }),
        kv.getText('gone'),
        kv.getText('m/210'),
      ];
      expect(await Promise.all(texts)).toEqual(['small', 'gone', undefined, 'again']);
      const counts = [86, 87, 88].map(async (revision) => (await kv.prefix('m/', { revision })).kvs.length);
      expect(await Promise.all(counts)).toEqual([120, 0, 1]);
    };
    await expectContents();
    // This collects the compacted changes.
    await client.maintenance.defragment();
    await expectContents();
    const [id = 0n] = await lease.list();
    expect((await kv.get('leased'))?.lease).toBe(id);
    await lease.revoke(id);
    expect(await kv.get('leased')).toBeUndefined();
    expect(await member.stop()).toBe(0);
    expect(member.log).not.toContain('converting');
  },
);

it.each(['staged', 'staged-flushed'])('%s: a member completes a decided transaction exactly once', async (name) => {
  const member = await started(name, []);
  using client = new Client({ endpoints: [member.endpoint] });
  const shown = async (revision: number): Promise<string[]> =>
    (await client.kv.from('\0', { revision })).kvs.map(
      ({ key, value, version }) => `${Buffer.from(key)} ${Buffer.from(value)} ${version}`,
    );
  const written = [...'bcdef'].map((folder) => `${folder}/1`);
  expect(await shown(0)).toEqual(written.map((key) => `${key} second 2`));
  expect(await shown(17)).toEqual(['a/1', ...written].map((key) => `${key} first 1`));
  const retry = client.kv.txn().do(...written.map((key) => op.put(key, 'second')), op.delete('a/1'));
  expect((await retry.commit({ idempotencyKey: 'staged' })).header?.revision).toBe(18);
  expect(await shown(0)).toEqual(written.map((key) => `${key} second 2`));
  expect(await member.stop()).toBe(0);
});

it('staged-flushed: the state of both partitions has the staged changes', async () => {
  const states = await openStateStore({ disk: new RealDisk() }, `${unpacked('staged-flushed')}/member/state`);
  for (const group of [1, 2]) {
    const store = await openMvcc({ self: 1n, state: await states.openGroup(group), quotaBytes: 0, sequenced: true });
    expect(store.txns.staged).toMatchObject({ isFinal: false });
    await store.close();
  }
  await states.close();
});

it.each(['standby', 'standby-flushed'])(
  '%s: a member keeps its role and its epoch, and can take over',
  async (name) => {
    // With a TLS flag, the member does not dial the stored http:// URL of its source, which is not this test's.
    const member = await started(name, [`--standby-trusted-ca-file=${keyFile}`]);
    using client = new Client({ endpoints: [member.endpoint] });
    const { kv, lease } = client;
    expect(await client.call(StandbyService.status, {}, 'read')).toMatchObject({ state: 'following', epoch: 1 });
    expect(await client.call(StandbyService.promote, { force: true }, 'write')).toMatchObject({ epoch: 2 });
    const { partitions } = await client.call(PartitionsService.list, {}, 'read');
    expect(partitions.filter(({ slots }) => slots > 0).map(({ keys }) => keys)).toEqual([3, 5]);
    for (const key of [...'abcdef'].map((folder) => `${folder}/1`))
      expect([await kv.getText(key, { revision: 2 }), await kv.getText(key)]).toEqual(['first', 'second']);
    const [id = 0n] = await lease.list();
    await lease.revoke(id);
    expect([await kv.get('a/leased'), await kv.get('c/leased')]).toEqual([undefined, undefined]);
    expect(await member.stop()).toBe(0);
  },
);

it('buckets-flushed: the stored counts are used, and match the keys', async () => {
  const states = await openStateStore({ disk: new RealDisk() }, `${unpacked('buckets-flushed')}/member/state`);
  const store = await openMvcc({ self: 1n, state: await states.openGroup(1), quotaBytes: 0, sequenced: true });
  const [key, rangeEnd] = [Buffer.from('k/1050'), Buffer.from('k/1350')];
  expect(store.countMax(key, rangeEnd)).toBeLessThanOrEqual(250 + 2 * 8);
  expect(await store.range({ ...RangeRequest.empty(), key, rangeEnd, countOnly: true })).toMatchObject({ count: 250 });
  expect((await checkStore(store)).problems).toEqual([]);
  await store.close();
  await states.close();
});

it('reserve: a member applies the writes that its log has after the NOSPACE alarm', async () => {
  const member = await started('reserve', []);
  using client = new Client({ endpoints: [member.endpoint] });
  const [lease] = await client.lease.list();
  expect(await client.kv.get('reserved')).toMatchObject({ value: Buffer.from('yes'), modRevision: 3, lease });
  expect(await client.kv.get('refused')).toBeUndefined();
  expect(await member.stop()).toBe(0);
});

it('a member with data from before users existed sets the root password', async () => {
  const file = join(folder, 'password');
  writeFileSync(file, 'secret', { mode: 0o600 });
  const member = await started('alone', [`--auth-root-password-file=${file}`]);
  using client = new Client({ endpoints: [member.endpoint], credentials: { username: 'root', password: 'secret' } });
  expect(await client.users.list()).toEqual(['root']);
  expect(await member.stop()).toBe(0);
});

it('a snapshot received from the leader is accepted as the starting point of the log', async () => {
  const disk = new RealDisk();
  const dataDir = unpacked('given-a-snapshot');
  for (const start of ['first', 'second']) {
    await migrateLog(dataDir, disk);
    const logs = await openLogStore(
      { disk, clock: { monotonicMs: () => 0, wallMs: () => 0 } },
      `${dataDir}/member/log`,
    );
    const states = await openStateStore({ disk }, `${dataDir}/member/state`);
    const [log, state] = [await logs.openGroup(2), await states.openGroup(2)];
    await migrateState(state);
    const store = await openMvcc({ self: 1n, state, quotaBytes: 0, sequenced: true });
    await reconcile({ log, state, confState: store.confState, mayLoseEnd: false });
    expect([start, log.snapshot().generation, log.lastIndex, state.appliedIndex]).toEqual([start, 1, 61, 61]);
    expect(store.current('a/1')?.kv.value.toString()).toBe('last');
    expect([store.current('a/3'), store.keyCount]).toEqual([null, 26]);
    await store.close();
    await logs.close();
    await states.close();
  }
});
