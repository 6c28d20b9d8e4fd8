// What a standby takes from its source besides the keys, and what it refuses to load.

import { afterEach, beforeEach, expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { simEnvironment } from '../../../jepsen-lite/sim/environment.js';
import { MARK } from '../../../jepsen-lite/sim/regions-scene.js';
import { KVService } from '../../../proto/gen/rpc.js';
import { StandbyService } from '../../../proto/gen/standby.js';
import type { ChangeSource } from '../../../src/backup/changes/source.js';
import type { NodeConfig } from '../../../src/config.js';
import { limits } from '../../../src/limits.js';
import type { Node } from '../../../src/node/node.js';
import { remoteSource } from '../../../src/remote-cluster/remote-source.js';

const GROWS = { partitions: 0, grows: true };
const ALL = { key: Buffer.of(0), rangeEnd: Buffer.of(0) };
const usual = { ...limits };
beforeEach(() => void Object.assign(limits, { partitionsGrownMax: 4 }));
afterEach(() => void Object.assign(limits, usual));

/** Like etcd, the result names neither its slots nor its sizes. */
function withoutLayout(source: ChangeSource): ChangeSource {
  return {
    follow: (...args) => source.follow(...args),
    status: (signal) => source.status(signal),
    close: () => source.close(),
    async *base(signal) {
      for await (const { head, ...rest } of source.base(signal))
        yield { ...rest, head: head && { ...head, sizes: [], routing: undefined } };
    },
  };
}

/** Both clusters have two members, and the source one replica. */
async function pair(
  sourceConfig: Partial<NodeConfig>,
  config: Partial<NodeConfig> = {},
  regions: string[] = [],
  adapt = (source: ChangeSource) => source,
) {
  const source = new SimCluster(1, 2, { replicationFactor: 1, ...sourceConfig });
  const standby = new SimCluster(source, 2, { ...GROWS, ...config });
  for (const [i, region] of regions.entries())
    (i < 2 ? source : standby).regions.set(`${i < 2 ? 'n' : 's'}${(i % 2) + 1}`, region);
  const { startNode } = standby;
  standby.startNode = (own, runtime, deps) => {
    const options = {
      ...source.connectionOptions('writer'),
      environment: simEnvironment(standby.machine(own.name).runtime()),
    };
    return startNode(own, runtime, {
      ...deps,
      standbyOf: { urls: [], open: async () => adapt(remoteSource(options)) },
    });
  };
  await source.startAll();
  await source.world.until('the replicas are placed', 20_000, () => source.isPlaced);
  const [writer, reader] = [source.client('writer'), standby.client('reader')];
  const wait = <T>(promise: Promise<T>): Promise<T> => source.world.wait(promise, 30_000);
  const statusAfter = async (ms: number) => {
    await source.world.advance(ms);
    return wait(reader.call(StandbyService.status, {}, 'read'));
  };
  const routerOf = (name: string) => (standby.node(name) as Node).services.router;
  const fill = async (): Promise<void> => {
    for (let i = 0; i < 40; i++) await wait(writer.kv.put(`key${i}/`, Buffer.alloc(3_500)));
  };
  return { standby, writer, reader, wait, statusAfter, routerOf, fill };
}

it('holds more than one quota, with the partitions and the replication factor of its source', async () => {
  const { standby, reader, wait, statusAfter, routerOf, fill } = await pair({ partitions: 2 }, { quotaBytes: 110_000 });
  await fill();
  await standby.startAll();
  expect(await statusAfter(5_000)).toMatchObject({ state: 'following', problem: '' });
  const held = standby.names.map((name) => routerOf(name).inUse.filter(({ isHere }) => isHere));
  expect(held.map(({ length }) => length)).toEqual([1, 1]);
  expect(held.flat().reduce((sum, { store }) => sum + store.keyCount, 0)).toBe(40);
  const { revision } = await wait(reader.call(StandbyService.promote, { force: true }, 'read'));
  expect((await wait(reader.kv.put('new', ''))).revision).toBeGreaterThan(revision);
});

it('loads no key if the source does not fit', async () => {
  const { standby, statusAfter, routerOf, fill } = await pair({ partitions: 2 }, { quotaBytes: 50_000 });
  await fill();
  await standby.startAll();
  const { state, revision, obstacle } = await statusAfter(2_000);
  expect([state, revision, routerOf('s1').inUse.length]).toEqual(['loading', 1, 1]);
  expect(obstacle).toMatch(/does not fit: .*raise --quota-backend-bytes/);
});

it.each([
  { quotaBytes: 1_000_000, partitions: 1 },
  { quotaBytes: 110_000, partitions: 2 },
])('divides a source without a layout only as far as it must: %j', async ({ quotaBytes, partitions }) => {
  const own = { quotaBytes, replicationFactor: 1 };
  const { standby, writer, reader, wait, statusAfter, routerOf, fill } = await pair(GROWS, own, [], withoutLayout);
  await fill();
  const { id: lease } = await wait(writer.lease.grant(600));
  for (let i = 0; i < 8; i++) await wait(writer.kv.put(`before${i}/`, '', { lease }));
  await standby.startAll();
  expect(await statusAfter(5_000)).toMatchObject({ state: 'following', problem: '', obstacle: '' });
  for (let i = 0; i < 8; i++) await wait(writer.kv.put(`after${i}/`, '', { lease }));
  expect(await statusAfter(2_000)).toMatchObject({ problem: '', obstacle: '', warning: '' });
  expect(routerOf('s1').inUse).toHaveLength(partitions);
  const keysAt = async (client: typeof reader) => (await wait(client.call(KVService.range, ALL, 'read'))).kvs;
  expect(await keysAt(reader)).toEqual(await keysAt(writer));
  await wait(reader.call(StandbyService.promote, { force: true }, 'read'));
  await wait(reader.lease.revoke(lease));
  expect(await keysAt(reader)).toHaveLength(40);
});

it('loads no key if a source without a layout does not fit', async () => {
  const { standby, statusAfter, fill } = await pair(
    GROWS,
    { quotaBytes: 50_000, replicationFactor: 1 },
    [],
    withoutLayout,
  );
  await fill();
  await standby.startAll();
  expect(await statusAfter(2_000)).toMatchObject({ revision: 1, obstacle: expect.stringContaining('does not fit') });
});

it('keeps placed values in their region during the load, and follows later rules', async () => {
  const { standby, writer, reader, wait, statusAfter } = await pair(GROWS, {}, ['eu', 'us', 'us', 'eu']);
  const marked = new Set<string>();
  for (const name of standby.names)
    standby.machine(name).disk.onData = (_, data) => void (Buffer.from(data).includes(MARK) && marked.add(name));
  await wait(writer.placement.set('vienna/', { regions: ['eu'] }));
  await wait(writer.kv.put('vienna/a', MARK));
  await wait(writer.kv.put('boston/a', 'public'));
  await standby.startAll();
  await statusAfter(4_000);
  await wait(writer.placement.set('graz/', { regions: ['eu'] }));
  await wait(writer.kv.put('graz/a', MARK));
  await wait(writer.placement.set('boston/', { regions: ['us'] }));
  const rules = async (): Promise<string[]> => {
    await statusAfter(4_000);
    return (await wait(reader.placement.list())).map(
      ({ prefix, replicas }) => `${prefix} ${replicas.map(({ name }) => name)}`,
    );
  };
  expect(await rules()).toEqual(['boston/ s1', 'graz/ s2', 'vienna/ s2']);
  await wait(writer.placement.remove('boston/'));
  expect(await rules()).toEqual(['graz/ s2', 'vienna/ s2']);
  expect(await wait(Promise.all(['graz/a', 'boston/a'].map((key) => reader.kv.getText(key))))).toEqual([
    String(MARK),
    'public',
  ]);
  expect([...marked]).toEqual(['s2']);
});

it.each([
  { own: ['us', 'us'], state: 'loading' },
  { own: [], state: 'following' },
])("is $state with the regions $own, outside those of the source's rule", async ({ own, state }) => {
  const { standby, writer, wait, statusAfter } = await pair(GROWS, {}, ['eu', 'us', ...own]);
  await wait(writer.placement.set('vienna/', { regions: ['eu'] }));
  await standby.startAll();
  const status = await statusAfter(3_000);
  expect(status.state).toBe(state);
  if (state === 'loading') expect(status.problem).toMatch(/"vienna\/" in eu\) need members in those regions/);
});

it.each([false, true])('is forced to one member, and copies on unless a partition lags (%s)', async (lags) => {
  const { standby, writer, reader, wait, statusAfter, routerOf } = await pair(
    { partitions: 2 },
    { replicationFactor: 2 },
  );
  await standby.startAll();
  await statusAfter(3_000);
  await wait(writer.kv.put('before', 'a'));
  await statusAfter(1_000);
  if (lags) {
    // The entries of this partition are acknowledged without reaching the survivor.
    const lost = async () => ({ index: 0, term: 0, revision: 0, error: undefined, response: { kind: 'none' } });
    for (const name of standby.names) Object.assign(routerOf(name).groups[1] as object, { propose: lost });
    await wait(writer.kv.put('missed', 'b'));
    await statusAfter(1_000);
  }
  standby.crash('s1');
  standby.retire('s2');
  standby.forget('s2');
  standby.reconfigure({ forceNewCluster: true });
  await standby.startAll();
  await wait(writer.kv.put('after', 'c'));
  expect((await statusAfter(3_000)).problem).toMatch(lags ? /has left gaps/ : /^$/);
  const values = await wait(Promise.all(['before', 'after'].map((key) => reader.kv.getText(key))));
  expect(values).toEqual(['a', lags ? undefined : 'c']);
});
