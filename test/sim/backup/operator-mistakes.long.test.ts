// `standby rejoin` after mistakes and double failures, and with a third cluster.

import { expect, it, vi } from 'vitest';
import { isToldOfCompaction } from '../../../jepsen-lite/search/recoveries/plain-watchers.js';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { restoreInPlace } from '../../../jepsen-lite/sim/restore-in-place.js';
import { saveSnapshot } from '../../../jepsen-lite/sim/saved-data.js';
import { StandbyService, StandbyStatus, SwitchoverStep } from '../../../proto/gen/standby.js';
import type { NodeConfig } from '../../../src/config.js';
import { errors } from '../../../src/errors.js';
import { type Rejoined, type RejoinOptions, rejoin } from '../../../src/remote-cluster/rejoin.js';
import { FORCE, operatorOf, promote, statusOf, type TwoSites, withStandby } from './two-sites.js';

const put = (cluster: SimCluster, key: string, value = ''): Promise<unknown> => operatorOf(cluster).kv.put(key, value);

async function keysOf(cluster: SimCluster): Promise<string[]> {
  const { kvs } = await operatorOf(cluster).kv.prefix('', { serializable: true });
  return kvs.map(({ key }) => String(Buffer.from(key)));
}

function rejoinAt(cluster: SimCluster, source?: SimCluster, options: Partial<RejoinOptions> = {}): Promise<Rejoined> {
  const connection = cluster.connection('operator');
  const saveSnapshot = async (file: AsyncIterable<Uint8Array>): Promise<void> => {
    for await (const _ of file);
  };
  const urls = source?.names.map((name) => `http://${name}:2379`) ?? [];
  return rejoin(connection, { source: urls, saveSnapshot, ...options }).finally(() => connection.close());
}

function thirdCluster(scene: TwoSites, config: Partial<NodeConfig> = {}): SimCluster {
  const third = new SimCluster(scene.other, 1, { partitions: 1, ...config });
  scene.thirds.push(third);
  return third;
}

it('loses no key if the primary starts empty with a --standby-of that names its own standby', () =>
  withStandby(async (scene, first, second) => {
    await promote(second);
    await put(second, 'eu/ride');
    await scene.sleep(500);
    scene.empty(second);
    for (const name of second.names) void second.start(name);
    await scene.sleep(15_000);
    expect((await statusOf(first)).obstacle).toContain('may hold data that the source has lost');
    await promote(first, FORCE);
    await put(first, 'eu/next');
    await rejoinAt(second, first);
    expect(await promote(second)).toMatchObject({ swapped: true });
    expect(await keysOf(second)).toEqual(['eu/next', 'eu/ride']);
  }));

it('promotes no half-loaded cluster, and loads it again after its source was restored meanwhile', () =>
  withStandby(async (scene, first, second) => {
    await put(first, 'eu/ride');
    await scene.sleep(500);
    scene.separate();
    await put(first, 'eu/lost');
    await promote(second, FORCE);
    const saved = await saveSnapshot(second);
    await put(second, 'eu/later');
    first.network.healAll();
    await scene.becomes(first, 'superseded');
    const stop = (): never => {
      scene.powerOff(second);
      throw new Error('the source is lost');
    };
    await expect(rejoinAt(first, second, { onLoading: stop })).rejects.toThrow('the source is lost');
    await expect(promote(first, FORCE)).rejects.toThrow('load is not complete');
    scene.setFlags(second);
    await restoreInPlace(second, saved, { continueAt: 5e9 });
    await scene.powerOn(second);
    await rejoinAt(first, second, { saveSnapshot: () => expect.fail('half a load was saved') });
    expect(await promote(first)).toMatchObject({ swapped: true });
    expect(await keysOf(first)).toEqual(['eu/ride']);
  }));

it("makes a copy of the primary's volumes a standby that can take over and hand back", () =>
  withStandby(async (scene, first, second) => {
    await put(first, 'eu/ride');
    const copy = thirdCluster(scene, { dataDir: '/n1', forceNewCluster: true, forceBumpRevision: 1_000 });
    copy.machine('t1').disk.restore(first.machine('n1').disk.snapshot());
    await scene.powerOn(copy);
    await put(copy, 'eu/test');
    await rejoinAt(copy, first);
    // The other standby must copy the skipped revisions, before the switchover brings it the rejoin's compaction.
    await scene.until(async () => (await statusOf(second)).revision > 1_000);
    expect(await promote(copy)).toMatchObject({ swapped: true });
    await put(copy, 'eu/moved');
    await scene.sleep(12_000);
    expect(await promote(first)).toMatchObject({ swapped: true });
    await scene.sleep(12_000);
    expect(await promote(second)).toMatchObject({ swapped: true });
    expect(await keysOf(second)).toEqual(['eu/moved', 'eu/ride']);
  }));

it('neither stops a primary nor takes its clients once its former standby serves another pair', () =>
  withStandby(async (scene, first, second) => {
    await put(first, 'eu/ride', 'real');
    const running = scene.regional();
    await running.kv.get('eu/ride');
    const unrelated = thirdCluster(scene);
    await scene.powerOn(unrelated);
    await put(unrelated, 'eu/ride', 'unrelated');
    await rejoinAt(second, unrelated);
    await promote(second);
    await scene.sleep(25_000);
    const rides = await Promise.all([running, scene.regional()].map(({ kv }) => kv.getText('eu/ride').catch(String)));
    await put(first, 'eu/next');
    expect(rides).toEqual(['real', 'real']);
  }));

it('replaces roles and leases that both clusters have changed under the same names and revisions', () =>
  withStandby(async (scene, first, second) => {
    scene.separate();
    await promote(second, FORCE);
    for (const [cluster, name, ttl] of [
      [first, 'lost', 900],
      [second, 'kept', 300],
    ] as const) {
      const { roles, lease, kv } = operatorOf(cluster);
      await roles.add(name);
      await lease.grant(ttl, { id: 7n });
      await kv.put(`eu/${name}`, '', { lease: 7n });
    }
    first.network.healAll();
    await rejoinAt(first);
    await promote(first);
    const { roles, lease } = operatorOf(first);
    expect(await roles.list()).toEqual(['kept']);
    const found = await lease.timeToLive(7n, { keys: true });
    expect(found?.grantedTtlSeconds).toBe(300);
    expect(found?.keys.map((key) => String(Buffer.from(key)))).toEqual(['eu/kept']);
  }));

it("makes a copy of the standby's volumes a standby that can take over", () =>
  withStandby(async (scene, first, second) => {
    await put(first, 'eu/ride');
    await scene.sleep(500);
    const copy = thirdCluster(scene, { dataDir: '/s1', forceNewCluster: true, forceBumpRevision: 1_000 });
    copy.machine('t1').disk.restore(second.machine('s1').disk.snapshot());
    await scene.powerOn(copy);
    await scene.until(async () => (await statusOf(copy)).obstacle.includes('copy of the volumes'));
    expect(await rejoinAt(copy, first)).toMatchObject({ wasFollowing: false });
    expect(await promote(copy)).toMatchObject({ swapped: true });
  }));

it('follows a detached cluster with --force, and then refuses its former clients', () =>
  withStandby(async (_, first, second) => {
    await promote(second, { ...FORCE, detach: true });
    await put(second, 'eu/drill');
    await rejoinAt(first, second, { force: true });
    expect(await keysOf(first)).toEqual(['eu/drill']);
    await expect(operatorOf(first).kv.get('eu/drill')).rejects.toSatisfy(errors.switchedOver.is);
  }));

it("cancels the source's watches at a drill's copy that is promoted during its rejoin", () =>
  withStandby(async (scene, first, second) => {
    await promote(second, { force: true, detach: true });
    const { revision: lost } = await operatorOf(first).kv.put('eu/ride', '');
    for (let i = 0; i < 5; i++) await put(second, 'eu/drill');
    const saveSnapshot = (): Promise<void> => Promise.reject(new Error('the disk is full'));
    await expect(rejoinAt(second, first, { saveSnapshot })).rejects.toThrow('the disk is full');
    scene.powerOff(first);
    const { warning } = await promote(second, { force: true, bumpByClock: true });
    expect(warning).toContain('since the clusters diverged.');
    await put(second, 'eu/next');
    expect(await isToldOfCompaction(operatorOf(second), 'eu/', lost + 1)).toBe(true);
  }));

it("cancels the successor's watches at a second standby that has gone on copying a superseded source", () =>
  withStandby(
    async (scene, first, second) => {
      const third = thirdCluster(scene);
      await scene.startStandby(third, first);
      await put(first, 'eu/shared');
      await promote(second, { quietMs: 100 });
      await scene.becomes(first, 'superseded');
      const { revision: lost } = await operatorOf(second).kv.put('eu/ride', '');
      // The source has stopped above all revisions that it may have assigned.
      await scene.until(async () => (await statusOf(third)).revision > lost);
      scene.powerOff(second);
      await promote(third, { force: true, bumpByClock: true });
      await put(third, 'eu/next');
      expect(await isToldOfCompaction(operatorOf(third), 'eu/', lost + 1)).toBe(true);
    },
    { partitions: 3 },
  ));

it('refuses a superseded cluster as the source of a standby', () =>
  withStandby(async (scene, first, second) => {
    const third = thirdCluster(scene);
    await scene.startStandby(third, first);
    await promote(second, FORCE);
    await expect(rejoinAt(third, first)).rejects.toThrow('does not serve');
  }));

it('raises a new source to the epoch of the cluster that joins it', () =>
  withStandby(async (scene, first, second) => {
    await promote(second);
    const third = thirdCluster(scene);
    await scene.powerOn(third);
    await rejoinAt(first, third, { force: true });
    for (const one of [first, third]) expect((await statusOf(one)).epoch).toBe(1);
  }));

it('lists the writes of a rolled-back source also if they have revisions that the standby has copied', () =>
  withStandby(async (scene, first, second) => {
    const { disk } = first.machine('n1');
    const volume = disk.snapshot();
    await put(first, 'eu/ride');
    await scene.sleep(500);
    scene.powerOff(first);
    disk.restore(volume);
    await scene.powerOn(first);
    for (const key of ['eu/lost-1', 'eu/lost-2']) await put(first, key);
    await scene.until(async () => (await statusOf(second)).obstacle !== '');
    await promote(second, FORCE);
    const listed: string[] = [];
    const save: RejoinOptions['save'] = async (changes) => {
      for await (const { events } of changes)
        for (const { kv } of events) listed.push(String(Buffer.from(kv?.key ?? [])));
    };
    await rejoinAt(first, second, { save });
    expect(listed).toEqual(['eu/lost-1', 'eu/lost-2']);
  }));

it('sends no step to a cluster that would reload before it is saved', () =>
  withStandby(async (_, __, second) => {
    const connection = second.connection('operator');
    const status = { ...StandbyStatus.empty(), state: 'following', problem: 'the source has compacted' };
    const unary = vi.spyOn(connection, 'unary').mockResolvedValue(status);
    const saveSnapshot = (): Promise<void> => Promise.reject(new Error('disk full'));
    await expect(rejoin(connection, { saveSnapshot, source: ['http://n1:2379'] })).rejects.toThrow('too old');
    await expect(rejoin(connection, { saveSnapshot })).rejects.toThrow(/too old.*upgrade finish/);
    expect(unary.mock.calls.map(([method]) => method)).toEqual([StandbyService.status, StandbyService.status]);
    connection.close();
  }));

it('keeps both clusters complete if each is rejoined to the other at once', () =>
  withStandby(async (scene, first, second) => {
    scene.setFlags(second);
    await restoreInPlace(second, await saveSnapshot(first), { continueAt: 5e9 });
    await scene.powerOn(second);
    await Promise.all([put(first, 'eu/first'), put(second, 'eu/second')]);
    // Each cluster finds the other serving, before either has stopped.
    scene.around = async (step, send) => {
      const response = await send();
      if (step === SwitchoverStep.PROBE) await scene.sleep(200);
      return response;
    };
    const both = [rejoinAt(first, second, { force: true }), rejoinAt(second, first)];
    await Promise.all(both.map((one) => expect(one).rejects.toThrow('not rejoined')));
    expect([await keysOf(first), await keysOf(second)]).toEqual([['eu/first'], ['eu/second']]);
    await promote(second, FORCE);
    await rejoinAt(first, second);
    expect(await keysOf(first)).toEqual(['eu/second']);
  }));

it('does not carry the epoch of a promotion to the lost primary through a second standby', () =>
  withStandby(async (scene, first, second) => {
    for (const cluster of [second, first]) await promote(cluster);
    const third = thirdCluster(scene);
    await scene.startStandby(third, first);
    scene.separate();
    await promote(second, FORCE);
    await put(second, 'eu/ride', 'real');
    await rejoinAt(third, second);
    await expect(rejoinAt(third, first)).rejects.toThrow('--force');
    first.network.healAll();
    await scene.becomes(first, 'superseded');
    expect(await scene.regional().kv.getText('eu/ride')).toBe('real');
  }));

it('protects a detached copy that has a standby of its own like any other primary', () =>
  withStandby(async (scene, first, second) => {
    await promote(second, { ...FORCE, detach: true });
    await scene.startStandby(thirdCluster(scene), second);
    scene.empty(first);
    await scene.powerOn(first);
    await expect(rejoinAt(second, first)).rejects.toThrow('has been emptied');
    await put(second, 'eu/ride');
  }));

it('keeps serving after a promotion, although an earlier rejoin still gets a response from its source', () =>
  withStandby(async (scene, first, second) => {
    scene.around = async (step, send) => {
      const response = await send();
      if (step === SwitchoverStep.PROBE) await scene.sleep(1_000);
      return response;
    };
    const earlier = rejoinAt(second, first).catch(String);
    await scene.sleep(200);
    await promote(second, FORCE);
    expect(await earlier).toContain('has replaced this command');
    await put(second, 'eu/ride');
  }));

it('lets a promotion cancel the confirmation of an earlier rejoin that still waits for its source', () =>
  withStandby(async (scene, first, second) => {
    await promote(second, { ...FORCE, detach: true });
    await put(second, 'eu/ride');
    let [isSaved, isPromoting] = [false, false];
    const saveSnapshot = async (file: AsyncIterable<Uint8Array>): Promise<void> => {
      for await (const _ of file);
      isSaved = true;
    };
    // The confirmation gets its response while the promotion waits for its own.
    scene.around = async (step, send) => {
      const delayMs = isPromoting ? 1_500 : isSaved && step === SwitchoverStep.PROBE ? 1_000 : 0;
      const response = await send();
      await scene.sleep(delayMs);
      return response;
    };
    const earlier = rejoinAt(second, first, { saveSnapshot }).catch(String);
    await scene.until(() => isSaved);
    await scene.sleep(300);
    isPromoting = true;
    await promote(second, FORCE);
    expect(await earlier).toContain('has replaced this command');
    expect(await keysOf(second)).toEqual(['eu/ride']);
    await put(second, 'eu/ride');
  }));

it('refuses the confirmation of a rejoin that arrives during a promotion', () =>
  withStandby(async (scene, first, second) => {
    await promote(second, { ...FORCE, detach: true });
    await put(second, 'eu/ride');
    let [isSaved, isPromoting, isSlow] = [false, false, false];
    const saveSnapshot = async (file: AsyncIterable<Uint8Array>): Promise<void> => {
      for await (const _ of file);
      isSaved = true;
      await scene.until(() => isPromoting);
      await scene.sleep(300);
      isSlow = false;
    };
    // Only the promotion waits for its source.
    scene.around = async (_step, send) => {
      const delayMs = isSlow ? 1_500 : 0;
      const response = await send();
      await scene.sleep(delayMs);
      return response;
    };
    const rejoin = rejoinAt(second, first, { saveSnapshot }).catch(String);
    await scene.until(() => isSaved);
    [isPromoting, isSlow] = [true, true];
    await promote(second, FORCE);
    expect(await rejoin).toContain('a promotion is in progress');
    expect(await keysOf(second)).toEqual(['eu/ride']);
  }));

it('refuses a caller that would save no snapshot, before it stops a standby', () =>
  withStandby(async (scene, first, second) => {
    const { kv } = operatorOf(first);
    scene.powerOff(second);
    await put(first, 'eu/ride');
    await kv.compact((await kv.put('eu/ride', '')).revision);
    await scene.powerOn(second);
    const firstStep = operatorOf(second).call(StandbyService.rejoin, {}, 'read');
    await expect(firstStep).rejects.toThrow(/would save no snapshot.*current kvctl/);
    expect((await statusOf(second)).state).toBe('following');
  }));
