// A cluster that has grown from one partition spreads new leases over its partitions (rule F10).

import { expect, it } from 'vitest';
import { KEYS, leavesInSplit, SplittingCluster } from '../../../jepsen-lite/sim/splitting.js';
import { withLimits } from '../../../jepsen-lite/sim/tight-limits.js';
import { errors } from '../../../src/errors.js';
import { leaseIdIn } from '../../../src/mvcc/tables/lease-ranges.js';
import { sleep } from '../../../src/runtime/sleep.js';

const TTL = 600;

const activeRanges = ({ table }: SplittingCluster) => table.leaseRanges.filter(({ active }) => active);

async function split(splitting: SplittingCluster, to: number): Promise<void> {
  await splitting.split(1, to);
  await splitting.until('the partition has lease IDs', () => activeRanges(splitting).some((r) => r.partition === to));
}

async function grant(splitting: SplittingCluster, count: number, name = 'n1'): Promise<bigint[]> {
  const { lessor } = splitting.services(name);
  const granted = await splitting.wait(Promise.all(Array.from({ length: count }, () => lessor.grant(0n, TTL))));
  return granted.map(({ id }) => id);
}

const homeOf = (splitting: SplittingCluster, id: bigint): number => splitting.services().router.forLease(id).id;

it('spreads new leases, keeps old ones, and gives none to a merged partition', () =>
  withLimits({ partitionsGrownMax: 3 }, async () => {
    const splitting = await SplittingCluster.start(3);
    const old = await grant(splitting, 10);
    await split(splitting, 2);
    await split(splitting, 3);
    const spread = await grant(splitting, 90);
    for (const partition of [1, 2, 3]) {
      expect(spread.filter((id) => homeOf(splitting, id) === partition).length).toBeGreaterThan(15);
    }
    expect(old.map((id) => homeOf(splitting, id))).toEqual(old.map(() => 1));

    await splitting.wait(splitting.begin({ slots: { from: 3, to: 2, all: true } }));
    await splitting.until('the merge is done', () => splitting.table.slots.every(({ partition }) => partition !== 3));
    const later = await grant(splitting, 30);
    expect(new Set(later.map((id) => homeOf(splitting, id)))).toEqual(new Set([1, 2]));

    const { lessor } = splitting.services('n2');
    const all = [...old, ...spread, ...later];
    expect(new Set(await splitting.wait(lessor.list()))).toEqual(new Set(all));
    expect(await splitting.wait(Promise.all(all.map((id) => lessor.keepAlive(id))))).toEqual(all.map(() => TTL));
    const inMerged = spread.find((id) => homeOf(splitting, id) === 3) as bigint;
    const { kv } = splitting.cluster.client('c');
    for (const key of KEYS.slice(0, 10)) await splitting.wait(kv.put(key, 'leased', { lease: inMerged }));
    await splitting.wait(lessor.revoke(inMerged));
    expect((await splitting.wait(kv.prefix('k'))).count).toBe(KEYS.length - 10);
    splitting.cluster.closeClients();
    expect(splitting.cluster.failures).toEqual([]);
  }));

it('never assigns a range in which a lease exists', () =>
  withLimits({ partitionsGrownMax: 2 }, async () => {
    const first = await SplittingCluster.start(3);
    await split(first, 2);
    const usual = activeRanges(first)[0]?.prefix as number;
    first.cluster.closeClients();

    const splitting = await SplittingCluster.start(3);
    const { lessor } = splitting.services();
    const { id } = await splitting.wait(lessor.grant(leaseIdIn(usual, 7n), TTL));
    await split(splitting, 2);
    expect(splitting.table.leaseRanges.map(({ prefix }) => prefix === usual)).toEqual([false]);
    expect(await splitting.wait(lessor.keepAlive(id))).toBe(TTL);
    splitting.cluster.closeClients();
  }));

it('grants and renews leases while the first partition has no quorum', () =>
  withLimits({ partitionsGrownMax: 2 }, async () => {
    const splitting = await SplittingCluster.start(5);
    await split(splitting, 2);
    await splitting.place(1, ['n1', 'n4', 'n5']);
    await splitting.place(2, ['n1', 'n2', 'n3']);
    const ids = (await grant(splitting, 20)).filter((id) => homeOf(splitting, id) === 2);
    for (const name of ['n4', 'n5']) splitting.cluster.crash(name);
    await splitting.cluster.world.advance(5_000);
    ids.push(...(await grant(splitting, 20)));
    const { lessor } = splitting.services();
    expect(await splitting.wait(Promise.all(ids.map((id) => lessor.keepAlive(id))))).toEqual(ids.map(() => TTL));
    splitting.cluster.closeClients();
  }));

it.each([
  ['with', ['n1', 'n2', 'n4']],
  ['without', ['n1', 'n2', 'n3']],
])('a member %s a replica of the first partition waits until it knows the range', (_, voters) =>
  withLimits({ partitionsGrownMax: 2 }, async () => {
    const splitting = await SplittingCluster.start(4);
    await split(splitting, 2);
    await splitting.place(1, voters);
    const [id, revoked, keyed] = (await grant(splitting, 30)).filter((one) => homeOf(splitting, one) === 2) as [
      bigint,
      bigint,
      bigint,
    ];
    const { kv } = splitting.cluster.client('c', { endpoints: ['n4:2379'] });
    const [stays, leaves] = [false, true].map((is) => KEYS.find((key) => leavesInSplit(key) === is) as string);
    await splitting.wait(kv.put('keyed', 'v', { lease: keyed }));
    const { router, lessor } = splitting.services('n4');
    // For half a second, n4 looks for every lease in the first partition.
    const { forLease } = router;
    router.forLease = () => router.groups[0] as never;
    void sleep(splitting.cluster.world, 500).then(() => Object.assign(router, { forLease }));
    const outcomes = await splitting.wait(
      Promise.all([
        lessor.keepAlive(id),
        lessor.timeToLive(id, false).then(({ grantedTtlSeconds }) => grantedTtlSeconds),
        lessor.inspect(keyed, []).then(({ isPermitted }) => isPermitted),
        lessor.grant(id, TTL).catch((error) => errors.leaseExists.is(error)),
        lessor.revoke(revoked).then(() => lessor.keepAlive(revoked)),
        kv.put(stays as string, 'v', { lease: id }).then(() => 'stored'),
        kv.put(leaves as string, 'v', { lease: id }).then(() => 'stored'),
      ]),
    );
    expect(outcomes).toEqual([TTL, TTL, false, true, 0, 'stored', 'stored']);
    splitting.cluster.closeClients();
    expect(splitting.cluster.failures).toEqual([]);
  }),
);

it('a partition whose leader does not know the range keeps the keys of its leases', () =>
  withLimits({ partitionsGrownMax: 3, leaseStubCheckIntervalMs: 200 }, async () => {
    const splitting = await SplittingCluster.start(3);
    await split(splitting, 2);
    await split(splitting, 3);
    const id = (await grant(splitting, 30)).find((one) => homeOf(splitting, one) === 2) as bigint;
    const { kv } = splitting.cluster.client('c');
    for (const key of KEYS.slice(0, 20)) await splitting.wait(kv.put(key, 'leased', { lease: id }));
    for (const name of splitting.cluster.names) {
      const { router } = splitting.services(name);
      router.forLease = () => router.groups[0] as never;
    }
    await splitting.cluster.world.advance(2_000);
    expect((await splitting.wait(kv.prefix('k'))).count).toBe(KEYS.length);
    splitting.cluster.closeClients();
  }));
