// Forced promotions, and the clusters that return after them (rules X1 to X3).

import { buffer } from 'node:stream/consumers';
import { expect, it, vi } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { ServerService, Standing } from '../../../proto/gen/hexkeep.js';
import { op } from '../../../src/client/index.js';
import { errors } from '../../../src/errors.js';
import { rejoin } from '../../../src/remote-cluster/rejoin.js';
import { clientUrlsOf, FORCE, operatorOf, promote, statusOf, type TwoSites, withStandby } from './two-sites.js';

it.each(['kept', 'emptied'])('keeps clients from a lost cluster that returns, if the first primary was %s', (way) =>
  withStandby(async (scene, first, second) => {
    await promote(second);
    if (way === 'emptied') await scene.startStandby(first, second);
    scene.powerOff(second);
    expect((await promote(first, FORCE)).epoch).toBe(2);
    const running = scene.regional();
    await running.kv.put('eu/ride', 'taken');
    // The cluster that returns cannot ask, and so serves.
    scene.separate();
    await scene.powerOn(second);
    await operatorOf(second).kv.put('eu/ride', 'lost');
    await scene.sleep(3_000);
    for (const { kv } of [running, scene.regional()]) expect(await kv.getText('eu/ride')).toBe('taken');
    first.network.healAll();
    await scene.becomes(second, 'superseded');
    await expect(operatorOf(second).kv.get('eu/ride')).rejects.toThrow(/switched over/);
    await expect(promote(second)).rejects.toThrow(/standby rejoin/);
  }),
);

it('serves no request at a returning cluster that can reach its promoted standby', () =>
  withStandby(
    async (scene, source, standby) => {
      scene.powerOff(source);
      await promote(standby, FORCE);
      scene.around = (_, send) => scene.sleep(500).then(send);
      await scene.powerOn(source);
      await expect(operatorOf(source).kv.put('ride', '')).rejects.toThrow(/switched over/);
    },
    { partitions: 2 },
  ));

it.each([
  ['waits for a slow partition', 300, ''],
  ['warns of a partition that does not stop', 5_000, expect.stringMatching(/may still accept writes/)],
])('the status of a superseded cluster %s', (_, delayMs, warning) =>
  withStandby(
    async (scene, source, standby) => {
      const groups = [...(source.node(source.names[0] as string)?.services.router.groups ?? [])];
      const slow = groups[1] as (typeof groups)[number];
      const propose = slow.propose.bind(slow);
      vi.spyOn(slow, 'propose').mockImplementation((...args) => scene.sleep(delayMs).then(() => propose(...args)));
      const promotion = promote(standby, FORCE);
      await scene.until(() => groups[0]?.store.standby.failover.superseded === true);
      expect(await statusOf(source)).toMatchObject({ state: 'superseded', warning });
      expect(slow.store.standby.isReadOnly).toBe(warning === '');
      await promotion;
      await scene.until(() => slow.store.standby.isReadOnly);
      expect(await statusOf(source)).toMatchObject({ state: 'superseded', warning: '' });
    },
    { partitions: 2 },
  ),
);

it('does not report a source as stopped while one of its partitions has not', () =>
  withStandby(
    async (scene, source, standby) => {
      const groups = [...(source.node(source.names[0] as string)?.services.router.groups ?? [])];
      const cut = groups[1] as (typeof groups)[number];
      const propose = vi.spyOn(cut, 'propose').mockImplementation(() => Promise.reject(errors.timeout()));
      expect((await promote(standby, FORCE)).source).toBe('unconfirmed');
      expect((await promote(standby, FORCE)).source).toBe('unconfirmed');
      expect(cut.store.standby.isReadOnly).toBe(false);
      propose.mockRestore();
      await scene.until(() => cut.store.standby.isReadOnly);
      expect((await promote(standby, FORCE)).source).toBe('stopped');
    },
    { partitions: 2 },
  ));

it('does not report a source as stopped from its public description, which does not show its partitions', () =>
  withStandby(
    async (scene, source, standby) => {
      const groups = [...(source.node(source.names[0] as string)?.services.router.groups ?? [])];
      const cut = groups[1] as (typeof groups)[number];
      vi.spyOn(cut, 'propose').mockImplementation(() => Promise.reject(errors.timeout()));
      await promote(standby, FORCE);
      scene.around = () => Promise.reject(errors.authFailed());
      expect((await promote(standby, FORCE)).source).toBe('unconfirmed');
      expect(cut.store.standby.isReadOnly).toBe(false);
    },
    { partitions: 2 },
  ));

it('stops a running source at a forced promotion, which another one takes back', () =>
  withStandby(async (scene, source, standby) => {
    const { kv, local } = scene.regional();
    await kv.put('eu/ride', 'open');
    expect((await promote(standby, FORCE)).warning).toMatch(/source has stopped serving/);
    await scene.becomes(source, 'superseded');
    await kv.put('eu/ride', 'drill');
    expect((await promote(source, FORCE)).warning).toMatch(/loses all changes at the source since/);
    await scene.becomes(standby, 'superseded');
    expect([await kv.getText('eu/ride'), local.hasFailedOver]).toEqual(['open', false]);
  }));

it('reports a second standby as unusable for as long as its source is superseded', () =>
  withStandby(async (scene, source, standby) => {
    const third = new SimCluster(standby, 1, { partitions: 1 });
    await scene.startStandby(third, source);
    await promote(standby, FORCE);
    await scene.sleep(11_000);
    expect((await statusOf(third)).obstacle).toMatch(/promoted in place of the source/);
    await promote(source, FORCE);
    await scene.sleep(11_000);
    expect((await statusOf(third)).obstacle).not.toMatch(/promoted in place of the source/);
    third.closeClients();
  }));

const standingOf = async (cluster: SimCluster) =>
  (await operatorOf(cluster).call(ServerService.describe, {}, 'read')).standing;

/** Detaches the first cluster, and resolves to a standby that has followed it since before that. */
async function detachWithStandby(scene: TwoSites, first: SimCluster, second: SimCluster): Promise<SimCluster> {
  const third = new SimCluster(second, 1, { partitions: 1 });
  scene.thirds.push(third);
  await operatorOf(first).kv.put('eu/ride', 'open');
  await scene.startStandby(third, first);
  await promote(second);
  await promote(first, { ...FORCE, detach: true, bumpRevision: 0, markCompacted: false });
  await scene.sleep(25_000);
  expect(await standingOf(first)).toBe(Standing.DETACHED);
  return third;
}

it('keeps a copy detached while an earlier standby follows it, and pairs it with a new one', () =>
  withStandby(async (scene, first, second) => {
    await scene.startStandby(await detachWithStandby(scene, first, second), first);
    expect(await standingOf(first)).toBe(Standing.PAIRED);
  }));

it('pairs a detached copy with an earlier standby that rejoins it', () =>
  withStandby(async (scene, first, second) => {
    const third = await detachWithStandby(scene, first, second);
    const saveSnapshot = async (file: AsyncIterable<Uint8Array>): Promise<void> => void (await buffer(file));
    const run = () => {
      const connection = third.connection('operator');
      return rejoin(connection, { source: clientUrlsOf(first), saveSnapshot }).finally(() => connection.close());
    };
    expect((await run()).wasFollowing).toBe(false);
    expect(await standingOf(first)).toBe(Standing.PAIRED);
    expect((await run()).wasFollowing).toBe(true);
  }));

it.each([
  ['a forced promotion', FORCE, 'superseded'],
  ['a promotion', {}, 'superseded'],
  ['a switchover', { switchover: true }, 'following'],
])('stops a detached copy at %s of an earlier standby', (_, request, state) =>
  withStandby(async (scene, first, second) => {
    await promote(await detachWithStandby(scene, first, second), request);
    await scene.sleep(3_000);
    expect((await statusOf(first)).state).toBe(state);
    await operatorOf(second).kv.put('eu/ride', 'real');
  }),
);

it('leaves the source and its clients alone if the promotion is detached', () =>
  withStandby(async (scene, first, second) => {
    await promote(second);
    await promote(first, { ...FORCE, detach: true });
    scene.powerOff(second);
    await scene.powerOn(second);
    const { kv, local } = scene.regional();
    await kv.put('eu/ride', 'real');
    await scene.sleep(7_000);
    await operatorOf(first).kv.put('eu/ride', 'drill');
    expect(await kv.getText('eu/ride')).toBe('real');
    expect(await statusOf(first)).toMatchObject({ state: 'promoted', epoch: 0 });
    expect(local.standbyProblem?.message).toMatch(/it is not a standby/);
  }));

it('fails a guard from before a switchover once the former primary is promoted by force', () =>
  withStandby(async (scene, first, second) => {
    const client = first.client('app');
    const lock = await client.lock.acquire('lock', await client.lease.session(60));
    await scene.sleep(100);
    await promote(second);
    scene.powerOff(second);
    await promote(first, FORCE);
    expect((await client.kv.txn().if(lock.guard()).do(op.put('ride', '')).commit()).succeeded).toBe(false);
  }));

it('holds a write that was never sent until the promotion, and reports once that no standby is left', () =>
  withStandby(async (scene, source, standby) => {
    scene.powerOff(source);
    const { kv } = scene.regional();
    const written = kv.put('eu/ride', '');
    await scene.sleep(8_000);
    const { revision } = await promote(standby, FORCE);
    expect((await written).revision).toBe(revision + 1);
    await scene.sleep(15_000);
    expect(scene.standbyProblems).toEqual([expect.stringMatching(/could not fail over.*no connection/)]);
  }));
