// Snapshots of real clusters under load, and new clusters restored from them.

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { LimitsService } from '../../proto/gen/hexkeep.js';
import { Client, type Event, type KeyValue, op, when } from '../../src/client/index.js';
import { type Outcome, ResidentKvctl, run, type Tool } from '../kvctl/run.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { Cluster } from '../support/harness/cluster.js';
import type { Member } from '../support/harness/member.js';
import { until } from '../support/harness/wait.js';

const PARTITIONS = 8;
const ACCOUNTS = Array.from({ length: 10 }, (_, i) => `account-${i}`);
const TOTAL = 1_000;
const folder = temporaryFolder('snapshots');
const clusters: Cluster[] = [];
const resident = new ResidentKvctl();
let old: Cluster;
let client: Client;

beforeAll(async () => {
  old = await Cluster.start({ kind: 'hexkeep', flags: [`--partitions=${PARTITIONS}`] });
  client = new Client({ endpoints: old.endpoints });
}, 60_000);

afterAll(async () => {
  client.close();
  resident.close();
  await Promise.all([old, ...clusters].map((cluster) => cluster.close()));
  removeFolder(folder);
});

const file = (name: string): string => join(folder, name);

async function save(tool: Tool, name: string, member = old.members[0] as Member): Promise<Outcome> {
  // Without a quorum, the server's own timeouts take 9 to 10 s, so only the timeout of the test applies.
  const outcome = await run(tool, [`--endpoints=${member.endpoint}`, 'snapshot', 'save', file(name)], {
    isLasting: true,
  });
  expect([outcome.code, outcome.stdout]).toEqual([0, `Snapshot saved at ${file(name)}\n`]);
  return outcome;
}

/** The member's start flags that `kvctl snapshot restore` also takes. */
const FOUNDING = /^--(name|data-dir|initial-advertise-peer-urls|initial-cluster|initial-cluster-token)=/;

function restoreMember(member: Member, name: string, ...flags: string[]): Promise<Outcome> {
  const founding = member.args().filter((flag) => FOUNDING.test(flag));
  return resident.run(['snapshot', 'restore', file(name), ...founding, ...flags]);
}

/** Restores a new cluster. Without `partitions` it has as many partitions as the old one. */
async function restored(name: string, size: number, partitions?: number): Promise<Cluster> {
  const cluster = await Cluster.create({ kind: 'hexkeep', size });
  clusters.push(cluster);
  for (const member of cluster.members) {
    const flags = partitions === undefined ? [] : [`--partitions=${partitions}`];
    const { code, stderr } = await restoreMember(member, name, ...flags);
    expect([code, stderr]).toEqual([0, expect.stringContaining(`restored ${member.options.dataDir}: `)]);
  }
  await cluster.startAll();
  return cluster;
}

const identity = (dataDir: string): { clusterId: string; partitions: number } =>
  JSON.parse(readFileSync(join(dataDir, 'member', 'identity.json'), 'utf8'));

const balances = (kvs: readonly KeyValue[]): number => kvs.reduce((sum, { value }) => sum + Number(String(value)), 0);

/** Moves money between accounts, each in a partition of its own, until `saved` settles. */
async function transferWhile(saved: Promise<unknown>): Promise<number> {
  let [over, transfers] = [false, 0];
  const done = saved.finally(() => {
    over = true;
  });
  const worker = async (seed: number): Promise<void> => {
    for (let i = seed; !over; i += 3) {
      const [from, to] = [ACCOUNTS[i % ACCOUNTS.length] as string, ACCOUNTS[(i * 7 + 1) % ACCOUNTS.length] as string];
      if (from === to) continue;
      const [a, b] = await Promise.all([client.kv.get(from), client.kv.get(to)]);
      const [left, right] = [Number(String(a?.value)), Number(String(b?.value))];
      const moved = await client.kv
        .txn()
        .if(when.modRevision(from, '=', a?.modRevision ?? 0), when.modRevision(to, '=', b?.modRevision ?? 0))
        .do(op.put(from, String(left - 1)), op.put(to, String(right + 1)))
        .commit();
      if (moved.succeeded) transfers++;
    }
  };
  await Promise.all([done, worker(0), worker(1), worker(2)]);
  return transfers;
}

/**
 * The events in [from, to], sorted by key within each revision, because their delivery order depends on the
 * partitioning.
 */
async function eventsOf(of: Client, from: number, to: number): Promise<Event[]> {
  const events: Event[] = [];
  for await (const batch of of.watch.prefix('', { startRevision: from, prevKv: true })) {
    events.push(...batch.events.filter(({ kv }) => (kv?.modRevision ?? 0) <= to));
    if (batch.revision > to) break;
  }
  const order = ({ kv }: Event): string => `${String(kv?.modRevision).padStart(16, '0')} ${kv?.key}`;
  return events.sort((a, b) => (order(a) < order(b) ? -1 : 1));
}

describe('a snapshot that is saved during cross-partition transactions', () => {
  it('contains each transaction entirely or not at all, with any client and member', { timeout: 120_000 }, async () => {
    await client.kv
      .txn()
      .do(...ACCOUNTS.map((name) => op.put(name, String(TOTAL / ACCOUNTS.length))))
      .commit();
    const limit = { name: 'bank', prefix: Buffer.from('account-'), keys: 100 };
    await old.caller(old.members[0] as Member).unary(LimitsService.set, { limit });
    const saving = async (): Promise<void> => {
      for (const [i, member] of old.members.entries()) await save(i === 0 ? 'etcdctl' : 'kvctl', `bank-${i}`, member);
    };
    expect(await transferWhile(saving())).toBeGreaterThan(10);
    for (const i of old.members.keys()) {
      const cluster = await restored(`bank-${i}`, 1, 1 + i);
      using reader = new Client({ endpoints: cluster.endpoints });
      const { kvs } = await reader.kv.prefix('account-');
      expect([kvs.length, balances(kvs)]).toEqual([ACCOUNTS.length, TOTAL]);
      const { limits } = await cluster.caller(cluster.members[0] as Member).unary(LimitsService.list, {});
      expect(limits).toMatchObject([{ name: 'bank', keys: 100 }]);
      await cluster.close();
    }
  });
});

describe('a new cluster with another number of partitions', () => {
  let cluster: Cluster;
  let reader: Client;
  /** The snapshot's revision. */
  let revision = 0;
  const lease = 77n;

  beforeAll(async () => {
    await client.lease.grant(600, { id: lease });
    for (let i = 0; i < 300; i++) await client.kv.put(`k${i % 100}/x`, `v${i}`, i % 3 === 0 ? { lease } : {});
    await client.kv.deleteRange('k2', 'k3');
    revision = (await client.kv.put('last', '')).revision;
    await save('kvctl', 'all');
    await client.kv.put('last', 'later');
    cluster = await restored('all', 3, 3);
    reader = new Client({ endpoints: cluster.endpoints });
  }, 120_000);

  afterAll(() => reader.close());

  it('has the same keys, with their revisions, versions and leases', async () => {
    const [theirs, ours] = await Promise.all([client.kv.prefix('', { revision }), reader.kv.prefix('')]);
    expect(ours.kvs.length).toBeGreaterThan(90);
    expect(ours.kvs).toEqual(theirs.kvs);
    const status = await resident.run(['snapshot', 'status', file('all'), '-w', 'json']);
    expect(JSON.parse(status.stdout)).toMatchObject({ revision, totalSize: readFileSync(file('all')).length - 32 });
  });

  it('serves reads and watches from old revisions, and writes at newer ones', async () => {
    const middle = revision - 150;
    const [theirs, ours] = await Promise.all([
      client.kv.prefix('', { revision: middle }),
      reader.kv.prefix('', { revision: middle }),
    ]);
    expect(ours.kvs).toEqual(theirs.kvs);
    expect((await reader.kv.put('end', '')).revision).toBeGreaterThan(revision);
    expect(await eventsOf(reader, 2, revision)).toEqual(await eventsOf(client, 2, revision));
  });

  it('has the same leases, whose revocation deletes their keys in all partitions', async () => {
    const [theirs, ours] = await Promise.all([client, reader].map((of) => of.lease.timeToLive(lease, { keys: true })));
    expect(ours?.grantedTtlSeconds).toBe(600);
    expect(ours?.keys.map(String).sort()).toEqual(theirs?.keys.map(String).sort());
    await reader.lease.revoke(lease);
    expect((await reader.kv.prefix('k')).kvs.filter((kv) => kv.lease !== 0n)).toEqual([]);
    expect((await client.lease.timeToLive(lease)).ttlSeconds).toBeGreaterThan(0);
  });

  it('has a new cluster ID, and refuses a member that was not restored or is started under another identity', async () => {
    const member = cluster.members[0] as Member;
    const ids = await Promise.all([old.status(old.members[0] as Member), cluster.status(member)]);
    expect(ids[0]?.header?.clusterId).not.toBe(ids[1]?.header?.clusterId);
    await member.stop();
    const again = await restoreMember(member, 'all', '--partitions=3');
    expect([again.code, again.stderr]).toEqual([
      1,
      expect.stringMatching(/^Error: data-dir ".*n1" is not empty: choose another/),
    ]);
    const other = await resident.run([
      'snapshot',
      'restore',
      file('all'),
      ...member.args().filter((flag) => FOUNDING.test(flag) && !flag.startsWith('--data-dir')),
      `--data-dir=${file('two')}`,
      '--partitions=2',
    ]);
    expect(other.code).toBe(0);
    expect(identity(file('two')).clusterId).not.toBe(identity(member.options.dataDir).clusterId);
    member.start();
    await member.ready();
  });
});

describe('an invalid restore is refused', () => {
  const restore = (...args: string[]): Promise<Outcome> => resident.run(['snapshot', 'restore', ...args]);
  const damaged = (name: string, change: (bytes: Buffer) => Buffer): string => {
    writeFileSync(file(name), change(Buffer.from(readFileSync(file('bank-1')))));
    return file(name);
  };

  it.each<[string, () => string[], number, RegExp]>([
    ['no file', () => [], 128, /^Error: snapshot restore requires exactly one argument\n$/],
    ['a missing file', () => [file('none')], 1, /^Error: open .*none: no such file or directory\n$/],
    ['a folder', () => [folder], 1, /is a directory, not a snapshot/],
    [
      'a truncated file',
      () => [damaged('short', (b) => b.subarray(0, 600))],
      1,
      /short at offset \d+: the file is truncated\. Copy the file again/,
    ],
    [
      'a damaged file',
      () => [damaged('flip', (b) => b.fill(b.readUInt8(300) ^ 1, 300, 301))],
      1,
      /flip at offset \d+: it is damaged\. Copy the file again/,
    ],
    ['something else', () => [damaged('else', (b) => b.fill(0))], 1, /else is not a snapshot\n$/],
    [
      'other names',
      () => [file('bank-1'), '--name=x', '--initial-cluster=y=http://127.0.0.1:1'],
      1,
      /couldn't find local name "x" in the initial cluster configuration/,
    ],
    [
      'other URLs',
      () => [file('bank-1'), '--initial-cluster=default=http://127.0.0.1:1'],
      1,
      /--initial-cluster has default=http:\/\/127\.0\.0\.1:1 but missing from --initial-advertise-peer-urls/,
    ],
    ['a negative partition count', () => [file('bank-1'), '--partitions=-1'], 1, /--partitions: -1 is too small/],
    [
      'a bump alone',
      () => [file('bank-1'), '--bump-revision=5'],
      128,
      /--mark-compacted required if --bump-revision > 0/,
    ],
    ['a compaction alone', () => [file('bank-1'), '--mark-compacted'], 128, /only for use with --bump-revision > 0/],
    [
      'a negative revision bump',
      () => [file('bank-1'), '--bump-revision=-5', '--mark-compacted'],
      128,
      /the revision cannot be lowered/,
    ],
    [
      'a WAL directory inside the state directory',
      () => [file('bank-1'), `--wal-dir=${file('never')}/member/state`],
      1,
      /uses .* for other data/,
    ],
  ])('%s', async (_, args, code, message) => {
    const target = file('never');
    const outcome = await restore(...args(), `--data-dir=${target}`);
    expect([outcome.code, outcome.stdout, outcome.stderr]).toEqual([code, '', expect.stringMatching(message)]);
    expect(existsSync(target)).toBe(false);
  });
});

describe('a cluster that has lost its quorum', () => {
  // These tests run concurrently, because a member first waits for a quorum before it saves its local state.
  it.concurrent.each([1, 8])(
    "is restored from one member's local state: %i partitions",
    { timeout: 60_000 },
    async (partitions) => {
      const lost = await Cluster.start({ kind: 'hexkeep', flags: [`--partitions=${partitions}`] });
      clusters.push(lost);
      using writer = new Client({ endpoints: lost.endpoints });
      const { header } = await writer.kv
        .txn()
        .do(...ACCOUNTS.map((name) => op.put(name, '1')))
        .commit();
      const [left, ...dead] = lost.members as [Member, Member, Member];
      using survivor = new Client({ endpoints: [left.endpoint] });
      await until('the member that stays to know of the write in every partition', async () => {
        const { kvs } = await survivor.kv.prefix('account-', { serializable: true });
        return kvs.length === ACCOUNTS.length;
      });
      await Promise.all(dead.map((member) => member.kill()));
      expect((await save('kvctl', `lost-${partitions}`, left)).stderr).toBe(
        `Warning: the member has no quorum: the snapshot is of revision ${header?.revision}, and lacks any later writes, even acknowledged ones\n`,
      );
      const [found] = (await restored(`lost-${partitions}`, 1)).members as [Member];
      using reader = new Client({ endpoints: [found.endpoint] });
      expect(identity(found.options.dataDir).partitions).toBe(partitions);
      expect(balances((await reader.kv.prefix('account-')).kvs)).toBe(ACCOUNTS.length);
    },
  );
});
