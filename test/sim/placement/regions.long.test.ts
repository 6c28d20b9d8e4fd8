// Placement rules in a cluster whose regions are 80 ms apart (section L of docs/design/rules.md).

import { buffer } from 'node:stream/consumers';
import { expect } from 'vitest';
import { peerUrlOf } from '../../../jepsen-lite/sim/cluster.js';
import { MARK, type RegionsScene, ROUND_TRIP_MS } from '../../../jepsen-lite/sim/regions-scene.js';
import { AddResponse, PutRequest } from '../../../proto/gen/rpc.js';
import { type Client, op, textOf } from '../../../src/client/index.js';
import { errors } from '../../../src/errors.js';
import { CommandKind } from '../../../src/mvcc/state-machine-types.js';
import { EU, FIVE, REPLACE_AFTER_MS, regionsTest as test, VIENNA } from '../../support/harness/regions-test.js';

const replicasOf = async (scene: RegionsScene, { placement }: Client) =>
  (await scene.wait(placement.list()))[0]?.replicas ?? [];

test('keys move live, and later values stay in the region', FIVE, async (scene) => {
  const [near, far] = [scene.client('eu'), scene.client('us')];
  const keys = Array.from({ length: 20 }, (_, i) => `${VIENNA}${i}`);
  await scene.wait(Promise.all(keys.map((key) => near.kv.put(key, 'earlier'))));

  const seen: string[] = [];
  const watcher = far.watch.key(`${VIENNA}count`);
  void (async () => {
    for await (const { events } of watcher) seen.push(...events.map(({ kv }) => textOf(kv?.value as Uint8Array)));
  })().catch(() => {});
  await scene.cluster.world.advance(500);
  let [count, isMoving] = [0, true];
  const writing = (async () => {
    while (isMoving) await far.kv.put(`${VIENNA}count`, String(count++));
  })();
  await scene.wait(near.placement.set(VIENNA, { regions: ['eu'] }));
  isMoving = false;
  await scene.wait(writing);
  await scene.until('the watch has every write', () => seen.length >= count);
  expect(seen).toEqual(Array.from({ length: count }, (_, i) => String(i)));
  expect((await scene.wait(far.kv.prefix(VIENNA))).count).toBe(keys.length + 1);
  const [rule] = await scene.wait(far.placement.list());
  expect(rule?.state).toBe('in effect');
  expect(rule?.replicas.map(({ name }) => name)).toEqual(EU);

  for (const client of [near, far]) {
    const { id } = await scene.wait(client.lease.grant(60));
    await scene.wait(client.kv.put(`${VIENNA}a`, MARK, { lease: id }));
    await scene.wait(client.kv.put(`${VIENNA}a`, MARK, { prevKv: true }));
    const inside = client.kv.txn().do(op.put(`${VIENNA}b`, MARK), op.get(`${VIENNA}a`));
    await scene.wait(inside.commit());
    const across = client.kv.txn().do(op.put(`${VIENNA}c`, MARK), op.put('other', 'x'));
    await expect(scene.wait(across.commit())).rejects.toThrow(errors.placedKeyAcrossPartitions().message);
    const reading = client.kv.txn().do(op.get(`${VIENNA}a`), op.put('other', 'x'));
    await scene.wait(reading.commit());
    await scene.wait(client.kv.deletePrefix('cells/', { prevKv: true }));
  }
  await scene.wait(near.kv.put(`${VIENNA}a`, MARK));
  expect((await scene.wait(buffer(far.maintenance.snapshot()))).includes(MARK)).toBe(true);
  await scene.cluster.world.advance(3_000);
  expect(scene.writers()).toEqual(EU);

  await scene.wait(far.placement.remove(VIENNA));
  expect(await scene.wait(far.kv.getText(`${VIENNA}a`))).toBe(MARK);
  expect(scene.writers()).toEqual(scene.cluster.names);
  await scene.until('the restriction is lifted', () => scene.store.placement.regions.size === 0);
});

test('keep-alives and bounded-staleness reads stay in the region', FIVE, async (scene) => {
  const client = scene.client('eu');
  await scene.wait(client.placement.set(VIENNA, { regions: ['eu'] }));
  await scene.moveSequencer('n4');
  const { id } = await scene.wait(client.lease.grant(60, { home: VIENNA }));
  await scene.wait(client.kv.put(`${VIENNA}a`, 'x', { lease: id }));
  const renewals = await scene.latencies(30, () => client.lease.keepAliveOnce(id));
  const reads = await scene.latencies(100, () => client.kv.get(`${VIENNA}a`, { maxStalenessMs: 1_000 }));
  const writes = await scene.latencies(10, () => client.kv.put(`${VIENNA}a`, 'x'));
  expect(renewals.at(-1)).toBeLessThan(5);
  expect(reads.at(-1)).toBeLessThan(5);
  expect(writes.at(-1)).toBeLessThan(2 * ROUND_TRIP_MS + 10);
});

test('a member with an old routing table cannot get a value into another log', FIVE, async (scene) => {
  const client = scene.client('eu');
  const { router } = scene.services('n4');
  const old = router.routes;
  await scene.wait(client.placement.set(VIENNA, { regions: ['eu'] }));
  const payload = PutRequest.encode({ key: Buffer.from(`${VIENNA}a`), value: Buffer.from(MARK) });
  const { error } = await scene.wait(old.forKey(Buffer.from(VIENNA)).propose(CommandKind.put, payload));
  expect(errors.misrouted.is(error)).toBe(true);
  await scene.cluster.world.advance(2_000);
  expect(scene.writers()).toEqual([]);
});

test('the sum of a placed counter is not logged when another rule is removed', FIVE, async (scene) => {
  const client = scene.client('eu');
  await scene.wait(client.placement.set([VIENNA, 'rides/vienna/'], { regions: ['eu'] }));
  const add = () => scene.wait(client.kv.add(`${VIENNA}n`, 1, { idempotencyKey: 'once' }));
  const { responses } = await scene.wait(
    client.kv
      .txn()
      .do(op.add(`${VIENNA}big`, 2n ** 62n + 12345n))
      .commit(),
  );
  const sum = Buffer.from(AddResponse.encode({ sum: responses[0]?.responseAdd?.sum }));
  let isLogged = false;
  scene.cluster.machine('n4').disk.onData = (_path, data) => {
    isLogged ||= Buffer.from(data).includes(sum);
  };
  await add();
  const across = client.kv.txn().do(op.add(`${VIENNA}n`, 1), op.put('other', 'x'));
  await expect(scene.wait(across.commit())).rejects.toThrow(errors.placedKeyAcrossPartitions().message);
  await scene.wait(client.placement.remove('rides/vienna/'));
  await scene.cluster.world.advance(1_000);
  expect(isLogged).toBe(false);
  expect((await add()).sum).toBe(1n);
});

test('repair, learners and operators do not put a replica outside the regions', FIVE, async (scene) => {
  const { cluster } = scene;
  const client = scene.client('eu', ['n1', 'n2']);
  await scene.wait(client.placement.set(VIENNA, { regions: ['eu'] }));
  await scene.wait(client.kv.put(`${VIENNA}a`, MARK));
  const [n1, n2, n3, n4] = cluster.names.map((name) => scene.services(name).memberId) as [
    bigint,
    bigint,
    bigint,
    bigint,
  ];
  const move = scene.services().placement.move({ partition: 2, fromMember: n3, toMember: n4 });
  await expect(scene.wait(move)).rejects.toThrow('is outside the regions of partition 2');

  cluster.crash('n3');
  await cluster.world.advance(3 * REPLACE_AFTER_MS);
  await scene.wait(client.cluster.remove(n3));
  cluster.forget('n3');
  await scene.until('the replicas are placed', () => cluster.isPlaced);
  expect((await replicasOf(scene, client)).map(({ name }) => name)).toEqual(['n1', 'n2']);

  for (const [name, region] of [
    ['n6', 'us'],
    ['n7', 'eu'],
  ] as const) {
    const id = (await scene.wait(client.cluster.add([peerUrlOf(name)], { learner: true })))?.ID as bigint;
    cluster.addNode(name, id);
    scene.locate(name, region);
    void cluster.start(name);
    await scene.until('the learner has its replicas', () => cluster.isReady(name) && cluster.isPlaced);
    await cluster.world.advance(2_000);
    await scene.wait(client.cluster.promote(id));
    await cluster.world.advance(6_000);
  }
  expect((await replicasOf(scene, client)).map(({ name }) => name)).toEqual(['n1', 'n2', 'n7']);
  expect(scene.writers()).toEqual([...EU, 'n7']);

  const { memberId: n7 } = scene.services('n7');
  for (const [name, id] of [
    ['n7', n7],
    ['n2', n2],
  ] as const) {
    cluster.forget(name);
    await scene.wait(client.cluster.remove(id));
    await cluster.world.advance(6_000);
  }
  await expect(scene.wait(client.cluster.remove(n1))).rejects.toThrow('the last voting member in the regions');
});

test('a member cannot be restarted in another region', FIVE, async (scene) => {
  const { cluster } = scene;
  const client = scene.client('eu', ['n1']);
  await scene.wait(client.placement.set(VIENNA, { regions: ['eu'] }));
  cluster.crash('n3');
  await scene.wait(client.kv.put(`${VIENNA}a`, MARK));
  scene.locate('n3', 'us');
  await scene.wait(cluster.start('n3'));
  await expect(scene.wait(cluster.node('n3')?.ready as Promise<void>)).rejects.toThrow('start it with --region=eu');
  await cluster.world.advance(1_000);
  expect(cluster.failures.splice(0)).toEqual([expect.stringContaining('n3 stopped by itself: --region')]);
  expect(scene.writers()).toEqual(['n1', 'n2']);
});

test('a changed rule moves the replicas and the leader', FIVE, async (scene) => {
  const client = scene.client('eu');
  await scene.wait(client.placement.set(VIENNA, { regions: ['eu'] }));
  await scene.wait(client.kv.put(`${VIENNA}a`, MARK));
  for (const [leaderRegion, leader] of [
    ['us', 'n4'],
    ['ap', 'n5'],
  ] as const) {
    await scene.wait(client.placement.set(VIENNA, { regions: ['eu', leaderRegion], leaderRegion }));
    await scene.cluster.world.advance(15_000);
    const replicas = await replicasOf(scene, client);
    expect(replicas.filter(({ region }) => region !== 'eu')).toEqual([
      { name: leader, region: leaderRegion, leads: true },
    ]);
  }
  expect(await scene.wait(client.kv.getText(`${VIENNA}a`))).toBe(MARK);
});

test('a cut-off region keeps sessions and reads, but cannot write', [...FIVE, 'us', 'ap'], async (scene) => {
  const [inside, outside] = [scene.client('eu'), scene.client('us')];
  await scene.wait(inside.placement.set(VIENNA, { regions: ['eu'] }));
  const session = await scene.wait(inside.lease.session(2, { home: VIENNA }));
  await scene.wait(inside.kv.put(`${VIENNA}a`, MARK, { lease: session.lease }));
  await scene.wait(outside.kv.put('other', 'x'));
  scene.cutOff('eu');
  await scene.cluster.world.advance(5_000);
  for (const options of [{}, { serializable: true }, { maxStalenessMs: 1_000 }])
    expect(await scene.wait(inside.kv.getText(`${VIENNA}a`, options))).toBe(MARK);
  const brief = { timeoutMs: 2_000 };
  await expect(scene.wait(inside.kv.put(`${VIENNA}b`, MARK, brief))).rejects.toThrow('Deadline exceeded');
  await scene.wait(outside.kv.put('other', 'y'));
  await expect(scene.wait(outside.kv.get(`${VIENNA}a`, brief))).rejects.toThrow('Deadline exceeded');
  expect(session.alive).toBe(true);
  scene.cluster.network.healAll();
  await scene.cluster.world.advance(5_000);
  await scene.wait(inside.kv.put(`${VIENNA}b`, MARK));
  expect(await scene.wait(outside.kv.getText(`${VIENNA}a`))).toBe(MARK);
  expect(scene.writers()).toEqual(EU);
});
