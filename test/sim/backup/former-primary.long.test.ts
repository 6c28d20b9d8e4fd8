// What a cluster keeps, and what it must forget, when it follows the cluster that has taken over from it.

import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { PartitionsService, RoutingService } from '../../../proto/gen/hexkeep.js';
import { memberSource } from '../../../src/backup/changes/member-source.js';
import type { GroupHandle } from '../../../src/multiraft/group-handle.js';
import { StandbyPhase } from '../../../src/mvcc/tables/standby-table.js';
import type { Node } from '../../../src/node/node.js';
import { rejoin } from '../../../src/remote-cluster/rejoin.js';
import { RejoinScene } from './rejoin-scene.js';
import { clientUrlsOf, FORCE, operatorOf, promote, statusOf, withStandby } from './two-sites.js';

const GROWS = { partitions: 0, grows: true };
const servicesOf = (cluster: SimCluster) => (cluster.node(cluster.names[0] as string) as Node).services;

it("ends the change stream of a member's backup at a reload, which has no events", async () => {
  const scene = new RejoinScene(1, 1, { partitions: 1 });
  await scene.start();
  const changes = memberSource(servicesOf(scene.serving.cluster)).follow(1, new AbortController().signal);
  let failure = '';
  const read = async (): Promise<void> => {
    for await (const _ of changes);
  };
  read().catch((error: Error) => {
    failure = error.message;
  });
  await scene.promote({ force: true, bumpByClock: true });
  await scene.wait(scene.write(5));
  await scene.wait(scene.rejoin());
  await scene.expectEqual();
  expect(failure).toMatch(/compacted/);
});

it("continues the change stream of a standby's backup across its forced promotion", () =>
  withStandby(async (scene, first, second) => {
    await promote(second);
    await scene.sleep(2_000);
    const read = async (): Promise<void> => {
      for await (const { events } of memberSource(servicesOf(first)).follow(1, new AbortController().signal))
        if (events.length > 0) return;
    };
    const takeOver = async (): Promise<void> => {
      await scene.sleep(2_000);
      await promote(first, FORCE);
      await operatorOf(first).kv.put('ride', '');
    };
    await expect(Promise.all([read(), takeOver()])).resolves.toBeDefined();
  }));

it('reloads a second standby from a source that has rejoined', () =>
  withStandby(async (scene, first, second) => {
    const third = new SimCluster(second, 1, GROWS);
    await scene.startStandby(third, first);
    await promote(second, FORCE);
    await operatorOf(second).kv.put('ride', 'taken');
    await operatorOf(second).kv.put('fare', '12');
    for (const cluster of [first, third]) {
      const connection = cluster.connection('operator');
      await rejoin(connection, { saveSnapshot: async () => {} }).finally(() => connection.close());
    }
    expect(await operatorOf(third).kv.getText('ride')).toBe('taken');
    third.closeClients();
  }, GROWS));

it("takes its source's partitions before the keys if it rejoins with only a few", () =>
  withStandby(
    async (scene, source, standby) => {
      scene.empty(standby);
      scene.setFlags(standby);
      await scene.powerOn(standby);
      await operatorOf(standby).kv.put('stray', '');
      for (let i = 0; i < 30; i++) await operatorOf(source).kv.put(`${i}/ride`, 'open');
      const { router } = servicesOf(standby);
      const { store } = router.groups[0] as GroupHandle;
      let partitionsAfterLoad = 0;
      store.standby.onChange(() => {
        if (store.standby.phase === StandbyPhase.following && store.standby.failover.reloads)
          partitionsAfterLoad ||= router.inUse.length;
      });
      const connection = standby.connection('operator');
      const options = { source: clientUrlsOf(source), force: true, saveSnapshot: async () => {} };
      await rejoin(connection, options).finally(() => connection.close());
      expect(partitionsAfterLoad).toBe(3);
      const keysOf = async (cluster: SimCluster) =>
        (await operatorOf(cluster).kv.prefix('', { serializable: true })).kvs;
      expect(await keysOf(standby)).toEqual(await keysOf(source));
    },
    { partitions: 3 },
  ));

it('reloads a few keys from a divided source that is a standby, and cannot skip revisions', () =>
  withStandby(async (scene, first, second) => {
    const third = new SimCluster(second, 1, GROWS);
    scene.thirds.push(third);
    await operatorOf(first).kv.put('ride', 'open');
    await scene.startStandby(third, first);
    await promote(second);
    scene.powerOff(third);
    await operatorOf(second).call(PartitionsService.split, { from: 1, to: 2 }, 'once');
    await scene.sleep(3_000);
    const { kv } = operatorOf(second);
    await kv.put('ride', 'taken');
    await kv.compact((await kv.put('fare', '12')).revision);
    await scene.sleep(5_000);
    await scene.powerOn(third);
    const connection = third.connection('operator');
    const { wasFollowing } = await rejoin(connection, { saveSnapshot: async () => {} }).finally(() =>
      connection.close(),
    );
    expect(wasFollowing).toBe(false);
    expect(await operatorOf(third).kv.getText('ride')).toBe('taken');
  }, GROWS));

it('does not return to the layout of its last period as a standby', async () => {
  const scene = new RejoinScene(1, 1, GROWS);
  await scene.start();
  await scene.promote({ switchover: true });
  const { client, cluster } = scene.serving;
  await scene.wait(client.call(RoutingService.add, { rule: { prefix: Buffer.from('1/'), segments: 1 } }, 'once'));
  await scene.expectEqual();
  const { routing } = servicesOf(cluster).router.system.store;
  const { version } = routing.table;
  await scene.promote({ force: true, bumpByClock: true });
  await scene.wait(scene.rejoin());
  await scene.expectEqual();
  expect(routing.table.version).toBe(version);
});

it('keeps its placement rules and its factor while a smaller cluster without regions serves', () =>
  withStandby(async (scene, first, second) => {
    scene.powerOff(first);
    first.regions.set('n1', 'eu');
    await scene.powerOn(first);
    second.reconfigure({ replicationFactor: 1 });
    await scene.startStandby(second, first);
    const { placement, kv } = operatorOf(first);
    await placement.set('vienna/', { regions: ['eu'] });
    await kv.put('vienna/a', '');
    const { store } = servicesOf(first).router.system;
    const { replicationFactor } = store.placement;
    await promote(second);
    await operatorOf(second).call(PartitionsService.split, { from: 1, to: 2 }, 'once');
    await scene.sleep(4_000);
    const { warning } = await statusOf(first);
    await promote(first);
    expect.soft((await placement.list()).map(({ prefix }) => String(prefix))).toEqual(['vienna/']);
    expect.soft(store.placement.replicationFactor).toBe(replicationFactor);
    expect(warning).toContain('keeps its own partitions');
  }, GROWS));
