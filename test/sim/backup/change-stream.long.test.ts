// The change stream of a simulated cluster, in process and through the Changes service.

import { afterEach, describe, expect, it, vi } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import type { ChangeBatch } from '../../../proto/gen/changes.js';
import { RoutingEdit } from '../../../proto/gen/routing.js';
import { KVService } from '../../../proto/gen/rpc.js';
import type { SnapshotBlock } from '../../../proto/gen/snapshot.js';
import { memberSource } from '../../../src/backup/changes/member-source.js';
import { replay } from '../../../src/backup/changes/replay.js';
import type { ChangeSource } from '../../../src/backup/changes/source.js';
import type { NodeConfig } from '../../../src/config.js';
import { errors } from '../../../src/errors.js';
import { limits } from '../../../src/limits.js';
import { PeerMethod } from '../../../src/multiraft/group-handle.js';
import { remoteSource } from '../../../src/remote-cluster/remote-source.js';

const WAIT_MS = 60_000;
const usual = { ...limits };
afterEach(() => void Object.assign(limits, usual));

async function all<T>(items: AsyncIterable<T>): Promise<T[]> {
  const found: T[] = [];
  for await (const item of items) found.push(item);
  return found;
}

async function scene(size: number, config: Partial<NodeConfig>) {
  const cluster = new SimCluster(1, size, config);
  await cluster.startAll();
  await cluster.world.until('replicas are placed', WAIT_MS, () => cluster.isPlaced);
  const wait = <T>(promise: Promise<T>): Promise<T> => cluster.world.wait(promise, WAIT_MS);
  const services = (name = 'n1') => (cluster.node(name) ?? expect.unreachable(`${name} is down`)).services;
  const client = cluster.client('writer', { retryWrites: true, callTimeoutMs: 20_000 });
  const put = async (key: string, lease = 0n, value = Buffer.from(key)): Promise<number> =>
    (await wait(client.call(KVService.put, { key: Buffer.from(key), value, lease }, 'once'))).header?.revision ?? 0;
  const { signal } = new AbortController();
  const follow = (source: ChangeSource, after: number) => {
    const seen = { batches: [] as ChangeBatch[], error: undefined as unknown };
    const read = async (): Promise<void> => {
      for await (const batch of source.follow(after, signal)) seen.batches.push(batch);
    };
    read().catch((error: unknown) => Object.assign(seen, { error }));
    return seen;
  };
  return { cluster, wait, services, client, put, signal, follow };
}

const leasesOf = (blocks: readonly SnapshotBlock[]) => blocks.flatMap(({ leases }) => leases);
const eventsOf = (blocks: readonly Pick<SnapshotBlock, 'events'>[]): string[] =>
  blocks
    .flatMap(({ events }) => events.filter(({ came }) => came === 0))
    .map(({ type, kv }) => `${kv?.modRevision} ${type} ${kv?.key} ${kv?.lease}`);

describe('a base and its replayed changes equal a later snapshot', () => {
  it.each([
    ['one partition', 3, { partitions: 1 }],
    ['a split', 3, { partitions: 8, grows: true }],
    ['partitions without a local replica', 4, { partitions: 2, replicationFactor: 3 }],
  ] as const)('%s', async (name, size, config) => {
    Object.assign(limits, { leaseListPageLeases: 2 });
    const { cluster, wait, services, client, put, signal, follow } = await scene(size, config);
    const home = cluster.names.find((n) => services(n).router.inUse.some(({ isHere }) => !isHere)) ?? 'n1';
    const { lessor, router } = services(home);
    const source = memberSource(services(home));
    for (const id of [1n, 2n, 3n, 4n]) await wait(lessor.grant(id, 600));
    await put('old', 1n);
    const base = await wait(all(source.base(signal)));
    await wait(lessor.revoke(1n));
    const terms = (): number =>
      router.groups.reduce(
        (sum, _, i) => sum + Math.max(...cluster.names.map((n) => services(n).router.groups[i]?.leadership.term ?? 0)),
        0,
      );
    const termsBefore = terms();
    const seen = follow(source, base[0]?.head?.revision ?? 0);
    await cluster.world.advance(2_000);
    for (let id = 5n; id <= 12n; id++) {
      await wait(lessor.grantExactly(id, 600_250));
      await put(`k${id}`, id);
      if (id % 4n < 2n) await wait(lessor.revoke(id));
      if (id % 8n < 2n) await wait(lessor.grant(id, 700));
      if (id === 8n && name === 'a split') {
        await wait(
          router.system.callLeader(PeerMethod.routingChange, RoutingEdit.encode({ slots: { from: 1, to: 2 } })),
        );
      }
    }
    await wait(client.users.add('alice', 'secret'));
    await cluster.world.advance(5_000);
    await put('last');
    await cluster.world.advance(3_000);

    const blocks = async function* (): AsyncGenerator<SnapshotBlock, void, void> {
      yield* base;
    };
    const batches = async function* (): AsyncGenerator<ChangeBatch> {
      yield* seen.batches;
    };
    const replayed = await all(replay({ blocks }, batches, 'latest').blocks());
    const later = await wait(all(source.base(signal)));
    expect(seen.error).toBeUndefined();
    expect(router.inUse.length > 1).toBe(name !== 'one partition');
    expect(eventsOf(replayed)).toEqual(eventsOf(later));
    expect(leasesOf(replayed)).toEqual(leasesOf(later));
    expect(replayed[0]?.head?.users?.users.map((user) => user.name)).toEqual(['alice']);
    // All leases are listed at the start, and at most once more for each new leader, whose journal is new.
    const listings = seen.batches.filter(({ hasAllLeases }) => hasAllLeases);
    expect(listings.length).toBeLessThanOrEqual(1 + terms() - termsBefore);
    // Every key's lease is known when the key is put, and until the key is deleted.
    const known = new Set(leasesOf(base).map(({ ID }) => ID));
    const attached = new Map<string, bigint>();
    for (const { leases, events, endedLeases } of seen.batches) {
      for (const { ID } of leases) known.add(ID);
      for (const { kv } of events) attached.set(String(kv?.key), kv?.lease ?? 0n);
      for (const id of endedLeases) known.delete(id);
      expect([...attached.values()].filter((id) => id !== 0n && !known.has(id))).toEqual([]);
    }
    expect(cluster.failures).toEqual([]);
  });
});

describe('the change stream', () => {
  it('dates changes that it reads from history to within a second', async () => {
    const { cluster, services, put, follow } = await scene(1, { partitions: 1 });
    const { clock } = services().runtime;
    const written: { revision: number; atMs: number }[] = [];
    for (let i = 0; i < 4; i++) {
      await cluster.world.advance(3_000);
      written.push({ atMs: clock.wallMs(), revision: await put('k') });
    }
    await cluster.world.advance(10_000);
    const seen = follow(memberSource(services()), 1);
    await cluster.world.advance(500);
    for (const { revision, atMs } of written) {
      const lateMs = (seen.batches.find((batch) => batch.revision >= revision)?.timeMs ?? 0) - atMs;
      expect(lateMs).toBeGreaterThanOrEqual(0);
      expect(lateMs).toBeLessThan(1_100);
    }
  });

  it('continues on another member, without gaps or repeats', async () => {
    const { cluster, put, follow } = await scene(3, { partitions: 1 });
    const seen = follow(remoteSource(cluster.connectionOptions('reader')), 1);
    const written: number[] = [];
    for (const name of cluster.names) {
      written.push(await put('large', 0n, Buffer.alloc(2 * limits.snapshotChunkBytes)));
      cluster.crash(name);
      written.push(await put(name));
      await cluster.world.advance(12_000);
      await cluster.world.wait(cluster.start(name), WAIT_MS);
      await cluster.world.advance(2_000);
    }
    expect(seen.error).toBeUndefined();
    expect(seen.batches.flatMap(({ events }) => events.map(({ kv }) => kv?.modRevision))).toEqual(written);
  });

  it('rejects compacted and future revisions, other clusters and incarnations, and users other than root', async () => {
    const { cluster, wait, client, put, signal } = await scene(1, { partitions: 1 });
    const options = cluster.connectionOptions('reader');
    const failure = (source: ChangeSource, after: number) =>
      wait(
        source
          .follow(after, signal)
          .next()
          .catch((error: unknown) => error),
      );
    await put('a');
    await put('a');
    await wait(client.kv.compact(await put('a')));
    const { clusterId, revision } = await wait(remoteSource(options).status(signal));
    expect(await failure(remoteSource(options), 1)).toSatisfy(errors.compacted.is);
    expect(await failure(remoteSource(options), revision + 1)).toSatisfy(errors.futureRevision.is);
    for (const other of [{ clusterId: 7n }, { clusterId, incarnation: 7n }]) {
      expect(await failure(remoteSource(options, other), revision)).toSatisfy(errors.changesOfOtherCluster.is);
    }
    for (const name of ['root', 'alice']) await wait(client.users.add(name, 'secret'));
    await wait(client.users.grantRole('root', 'root'));
    await wait(client.users.enable());
    const as = (username: string) => remoteSource({ ...options, credentials: { username, password: 'secret' } });
    expect(await failure(as('alice'), revision)).toSatisfy(errors.permissionDenied.is);
    expect(await failure(as('root'), revision)).toMatchObject({ value: { users: { enabled: true } } });
    expect(eventsOf(await wait(all(as('root').base(signal))))).toContain(`${revision} 0 a 0`);
  });

  it('does not queue without bound for a slow consumer, which fails if its history is compacted', async () => {
    Object.assign(limits, { watchStreamBufferBytesMax: 1, watchBlockedStreamsBytes: 1 });
    const { wait, services, client, put, signal } = await scene(1, { partitions: 1 });
    const [early, late] = [1, 2].map(() => memberSource(services()).follow(1, signal));
    const readUpTo = async (stream: typeof early, revision: number): Promise<ChangeBatch[]> => {
      const batches: ChangeBatch[] = [];
      while ((batches.at(-1)?.revision ?? 0) < revision) batches.push((await stream?.next())?.value as ChangeBatch);
      return batches;
    };
    await wait(Promise.all([readUpTo(early, 1), readUpTo(late, 1)]));
    let revision = 0;
    for (let i = 0; i < 20; i++) revision = await put(`k${i}`);
    expect(eventsOf(await wait(readUpTo(early, revision)))).toHaveLength(20);
    await wait(client.kv.compact(revision));
    expect(await wait(readUpTo(late, revision).catch((error: unknown) => error))).toSatisfy(errors.compacted.is);
  });
});

it('a base has the users that changed while it waited for its revision', async () => {
  const { wait, services, client, put, signal } = await scene(1, { partitions: 1 });
  const { reader } = services().router.system;
  let revision = 0;
  // A stream sends this user below the base's revision, in a batch that a replay skips.
  const changeUsersFirst = async (): Promise<number> => {
    await client.users.add('alice', 'secret');
    revision = (await client.kv.put('later', '')).revision;
    return reader.closedRevision();
  };
  await put('first');
  vi.spyOn(reader, 'closedRevision').mockImplementationOnce(changeUsersFirst);
  const [first] = await wait(all(memberSource(services()).base(signal)));
  expect(first?.head).toMatchObject({ revision, users: { users: [{ name: 'alice' }] } });
});

it('a replay from a base inside a round has the leases of its keys', async () => {
  Object.assign(limits, { changeBatchBytes: 1 });
  const { cluster, wait, services, put, signal, follow } = await scene(1, { partitions: 1 });
  const source = memberSource(services());
  for (const key of ['skipped', 'in the base']) await put(key);
  const base = await wait(all(source.base(signal)));
  await wait(services().lessor.grant(7n, 600));
  const revision = await put('leased', 7n);
  await put('later');
  // One round sends these four revisions, each in its own batch.
  const seen = follow(source, 1);
  await cluster.world.advance(500);
  const blocks = async function* (): AsyncGenerator<SnapshotBlock, void, void> {
    yield* base;
  };
  const batches = async function* (): AsyncGenerator<ChangeBatch> {
    yield* seen.batches;
  };
  const replayed = await all(replay({ blocks }, batches, { revision }).blocks());
  expect(leasesOf(replayed)).toMatchObject([{ ID: 7n }]);
});
