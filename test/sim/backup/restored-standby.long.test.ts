// A standby that is restored, with and without --standby-of (rule X8), and what a rejoin checks first (rule X9).

import { describe, expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { restoreInPlace } from '../../../jepsen-lite/sim/restore-in-place.js';
import { type OpenSaved, saveSnapshot } from '../../../jepsen-lite/sim/saved-data.js';
import { SwitchoverStep } from '../../../proto/gen/standby.js';
import type { NodeConfig } from '../../../src/config.js';
import { errors } from '../../../src/errors.js';
import { type Rejoined, type RejoinOptions, rejoin } from '../../../src/remote-cluster/rejoin.js';
import { Health } from '../../../src/server/health.js';
import { Serving } from '../../../src/server/serving.js';
import { clientUrlsOf, FORCE, operatorOf, promote, statusOf, type TwoSites, withStandby } from './two-sites.js';

/** Like `--continue-at=auto`, it is further above the source than a member believes of a peer. */
const CONTINUE_AT = 2 ** 44;

const put = (cluster: SimCluster, key = 'eu/ride') => operatorOf(cluster).kv.put(key, 'real');

async function restore(scene: TwoSites, cluster: SimCluster, saved: OpenSaved, source?: SimCluster): Promise<void> {
  scene.setFlags(cluster, source);
  await restoreInPlace(cluster, saved, { continueAt: CONTINUE_AT });
  await scene.powerOn(cluster);
}

function rejoinAt(cluster: SimCluster, source?: SimCluster, options: Partial<RejoinOptions> = {}): Promise<Rejoined> {
  const connection = cluster.connection('operator');
  const saveSnapshot = async (file: AsyncIterable<Uint8Array>): Promise<void> => {
    for await (const _ of file);
  };
  const urls = source === undefined ? [] : clientUrlsOf(source);
  return rejoin(connection, { source: urls, saveSnapshot, ...options }).finally(() => connection.close());
}

async function thirdCluster(scene: TwoSites, size = 1, config: Partial<NodeConfig> = { partitions: 1 }) {
  const third = new SimCluster(scene.other, size, config);
  scene.thirds.push(third);
  await scene.powerOn(third);
  return third;
}

/** The result of the check `primary` in /readyz?for=clients. */
async function whyNotPrimary(cluster: SimCluster): Promise<string | undefined> {
  const { services } = cluster.node(cluster.names[0] as string) ?? expect.unreachable();
  const check = new Serving(services, new Health(services)).readinessFor.get('clients')?.['primary'];
  return (check ?? expect.unreachable())();
}

describe.each([0, 1, 2])('after %i switchovers', (switchovers) => {
  type Test = (scene: TwoSites, serving: SimCluster, idle: SimCluster, saved: OpenSaved) => Promise<void>;
  const inPair = (test: Test) =>
    withStandby(async (scene, first, second) => {
      let [serving, idle] = [first, second];
      for (let left = switchovers; left > 0; left--) {
        await promote(idle);
        [serving, idle] = [idle, serving];
      }
      await put(serving);
      await scene.sleep(500);
      await test(scene, serving, idle, await saveSnapshot(idle));
    });

  it('stays read-only with the flag, also without it after a restart, until it follows again', () =>
    inPair(async (scene, serving, idle, saved) => {
      await restore(scene, idle, saved, serving);
      await expect(put(idle)).rejects.toSatisfy(errors.standbyReadOnly.is);
      scene.powerOff(idle);
      scene.setFlags(idle);
      await scene.powerOn(idle);
      await expect(put(idle)).rejects.toSatisfy(errors.standbyReadOnly.is);
      expect(await statusOf(idle)).toMatchObject({ state: 'superseded', obstacle: expect.stringMatching(/restored/) });
      expect((await scene.regional().kv.put('eu/next', 'new')).revision).toBeLessThan(CONTINUE_AT);
      await expect(rejoinAt(idle)).rejects.toThrow('Name its source');
      const saveSnapshot = (): Promise<void> => Promise.reject(new Error('disk full'));
      await expect(rejoinAt(idle, serving, { saveSnapshot })).rejects.toThrow('disk full');
      await expect(operatorOf(idle).kv.get('eu/ride')).rejects.toSatisfy(errors.standbyRestored.is);
      await rejoinAt(idle, serving);
      expect(await operatorOf(idle).kv.getText('eu/next')).toBe('new');
      expect(await promote(idle)).toMatchObject({ swapped: true });
      expect(await operatorOf(idle).kv.getText('eu/next')).toBe('new');
    }));

  it('gets no new client without the flag while the source does not respond', () =>
    inPair(async (scene, serving, idle, saved) => {
      await restore(scene, idle, saved);
      expect(await whyNotPrimary(idle)).toMatch(/restored at other URLs/);
      scene.powerOff(serving);
      const { kv } = scene.regional();
      await expect(kv.put('eu/next', '', { timeoutMs: 5_000 })).rejects.toThrow('which may still serve');
      await scene.powerOn(serving);
      await expect(rejoinAt(serving, idle)).rejects.toThrow('was restored, and has not been promoted');
      await rejoinAt(idle, serving);
      await kv.put('eu/next', 'new');
      expect(await operatorOf(serving).kv.getText('eu/next')).toBe('new');
    }));

  it.for(['with', 'without'])('replaces a lost source after a promotion, %s the flag', (flag) =>
    inPair(async (scene, serving, idle, saved) => {
      const running = scene.regional();
      await running.kv.get('eu/ride');
      scene.powerOff(serving);
      await restore(scene, idle, saved, flag === 'with' ? serving : undefined);
      expect(await promote(idle, FORCE)).toMatchObject({ alreadyPromoted: false, epoch: switchovers + 1 });
      expect(await promote(idle, FORCE)).toMatchObject({ alreadyPromoted: true, epoch: switchovers + 1 });
      expect(await whyNotPrimary(idle)).toBeUndefined();
      for (const { kv } of [running, scene.regional()]) expect(await kv.getText('eu/ride')).toBe('real');
      scene.powerOff(idle);
      scene.setFlags(idle, serving);
      await scene.powerOn(idle);
      await scene.powerOn(serving);
      await expect(put(serving)).rejects.toSatisfy(errors.switchedOver.is);
      await rejoinAt(serving);
      expect(await promote(serving)).toMatchObject({ swapped: true });
    }),
  );

  it("serves the standby's data in the source's place without a promotion, while the standby is down", () =>
    inPair(async (scene, serving, idle, saved) => {
      scene.powerOff(idle);
      await restore(scene, serving, saved);
      expect(await whyNotPrimary(serving)).toBeUndefined();
      expect((await scene.regional().kv.put('eu/next', '')).revision).toBeGreaterThan(CONTINUE_AT);
    }));

  it('does not stop the source when a test restore with the flag is promoted', () =>
    inPair(async (scene, serving, _, saved) => {
      const copy = await thirdCluster(scene);
      await restore(scene, copy, saved, serving);
      await promote(copy, FORCE);
      await scene.sleep(12_000);
      await Promise.all([put(copy), put(serving)]);
    }));
});

it('serves linearizable reads after a drill that began before its rejoin', () =>
  withStandby(async (scene, first, second) => {
    await put(first);
    await restore(scene, second, await saveSnapshot(first), first);
    await promote(second, { force: true, detach: true });
    await rejoinAt(second, first);
    expect(await operatorOf(second).kv.getText('eu/ride')).toBe('real');
  }));

it("serves the lost source's data at new URLs beside its standby, and passes the probe for clients once that has rejoined", () =>
  withStandby(async (scene, first, second) => {
    await put(first);
    await scene.sleep(500);
    const saved = await saveSnapshot(first);
    scene.powerOff(first);
    const moved = await thirdCluster(scene);
    await restore(scene, moved, saved);
    expect(await scene.regional(moved).kv.getText('eu/ride')).toBe('real');
    await rejoinAt(second, moved);
    expect(await whyNotPrimary(moved)).toBeUndefined();
  }));

it('accepts a repeated rejoin while the standby copies a busy source that reports no role, as etcd', () =>
  withStandby(async (scene, first, second) => {
    await put(first);
    scene.around = async <T>(step: SwitchoverStep | undefined, send: () => Promise<T>): Promise<T> => {
      if (step !== SwitchoverStep.PROBE) return send();
      await put(first);
      await scene.sleep(500);
      return undefined as T;
    };
    expect(await rejoinAt(second, first)).toMatchObject({ wasFollowing: true });
  }));

it('does not empty a detached copy for a new cluster', () =>
  withStandby(async (scene, _, second) => {
    await promote(second, { force: true, detach: true });
    await put(second);
    await expect(rejoinAt(second, await thirdCluster(scene))).rejects.toThrow('is new or has been emptied');
    await put(second);
  }));

it('does not stop a restored cluster that has served when a member gets the flag', () =>
  withStandby(async (scene, first, second) => {
    await put(first);
    await restore(scene, second, await saveSnapshot(first));
    scene.powerOff(second);
    scene.setFlags(second, first);
    void second.start('s1');
    await scene.until(() => second.failures.length > 0);
    expect(second.failures.splice(0)).toEqual([expect.stringContaining('has already run without the flag')]);
    scene.powerOff(second);
    scene.setFlags(second);
    await scene.powerOn(second);
    await put(second);
  }));

it.for([{ partitions: 1 }, { partitions: 0, grows: true }, { partitions: 3 }])(
  'fails no request at a source with %o that must pass the revision of a restored standby',
  (config) =>
    withStandby(
      async (scene, first) => {
        await put(first);
        const standby = await thirdCluster(scene, 3, { partitions: 0 });
        await restore(scene, standby, await saveSnapshot(first), first);
        let isOver = false;
        const clients = first.names.map(async (name, i) => {
          const { kv } = first.client(`app${i}`, { endpoints: [`${name}:2379`], retryWrites: false });
          for (let last = 0; !isOver; await scene.sleep(5)) {
            const { revision } = await kv.put(`${i}/fare`, '');
            expect(revision).toBeGreaterThan(last);
            expect((await kv.get(`${i}/fare`))?.modRevision).toBe(revision);
            last = revision;
          }
        });
        const rejoined = rejoinAt(standby, first).finally(() => (isOver = true));
        await Promise.all([rejoined, ...clients]);
        expect((await put(first)).revision).toBeGreaterThan(CONTINUE_AT);
        expect(await promote(standby)).toMatchObject({ swapped: true });
      },
      config,
      3,
    ),
);

it.for([1, 3])(
  'stops a cluster that has never had a standby only if it has no keys, with %i partitions',
  (partitions) =>
    withStandby(async (scene, first, other) => {
      const production = await thirdCluster(scene, 1, { partitions });
      scene.empty(other);
      scene.setFlags(other);
      other.reconfigure({ partitions });
      await scene.powerOn(other);
      await put(production);
      await expect(rejoinAt(production, other)).rejects.toThrow('add --force');
      await put(other, 'test');
      for (const source of [other, first])
        await expect(rejoinAt(production, source)).rejects.toThrow('belongs to no pair');
      await put(production);
      await operatorOf(other).kv.delete('test');
      await rejoinAt(other, production);
      expect(await operatorOf(other).kv.getText('eu/ride', { serializable: true })).toBe('real');
    }),
);

it('keeps the last copy at a standby whose source has been emptied', () =>
  withStandby(async (scene, first, second) => {
    await put(first);
    await scene.sleep(500);
    scene.empty(first);
    await scene.powerOn(first);
    await expect(rejoinAt(second, first)).rejects.toThrow('has been emptied');
    expect(await operatorOf(second).kv.getText('eu/ride')).toBe('real');
  }));

it('does not begin a reload that would wait for the revisions of a source that is itself a standby', () =>
  withStandby(async (scene, first, second) => {
    const third = await thirdCluster(scene);
    await put(first);
    await scene.sleep(500);
    await restore(scene, third, await saveSnapshot(second), second);
    await expect(rejoinAt(third, second)).rejects.toThrow('cannot skip any');
    expect((await statusOf(third)).state).toBe('superseded');
    await rejoinAt(third, first);
  }));

it.each([
  { kept: 0, force: false },
  { kept: 0, force: true },
  { kept: 0, force: true, restarts: true },
  { kept: 21, force: false },
])(
  'checks a source that has become a standby after $kept writes, for 20 lost ones (forced: $force, restarted: $restarts)',
  ({ kept, force, restarts }) =>
    withStandby(
      async (scene, first, second) => {
        await put(first);
        await scene.sleep(1_000);
        scene.separate();
        for (let i = 0; i < 20; i++) await put(first, `lost/${i}`);
        await promote(second, { force: true });
        for (let i = 0; i < kept; i++) await put(second, `lost/${i}`);
        first.network.healAll();
        await scene.becomes(first, 'superseded');
        const third = new SimCluster(second, 1, { partitions: 1 });
        scene.thirds.push(third);
        await scene.startStandby(third, second);
        await promote(third);
        await scene.sleep(3_000);

        const restart = async (): Promise<void> => {
          scene.powerOff(first);
          await scene.powerOn(first);
        };
        const refused = rejoinAt(first, force ? second : undefined, { force, ...(restarts && { save: restart }) });
        await expect(refused).rejects.toThrow(
          force ? 'itself a standby' : 'Name the cluster that serves with --source',
        );
        expect((await statusOf(first)).state).toBe(force ? 'loading' : 'superseded');
        await rejoinAt(first, third);
        expect((await statusOf(first)).state).toBe('following');
      },
      { partitions: 1 },
    ),
);

it('does not stop a cluster whose snapshot could not be saved, because a partition has no quorum', () =>
  withStandby(async (scene, first) => {
    const third = await thirdCluster(scene, 3, { partitions: 3, replicationFactor: 1 });
    await scene.until(() => third.isPlaced);
    const [voter] = third.confOf(2)?.voters ?? [];
    const lost = third.names.find((name) => third.node(name)?.services.memberId === voter) ?? expect.unreachable();
    third.crash(lost);
    await expect(rejoinAt(third, first, { force: true })).rejects.toThrow('could not be saved');
    expect((await statusOf(third)).state).toBe('none');
  }));

it('lets the caller refuse before a standby stops copying, but not when the command is only repeated', () =>
  withStandby(async (scene, first, second) => {
    const beforeStop = (): never => expect.fail('the file exists');
    const third = await thirdCluster(scene);
    await expect(rejoinAt(second, third, { beforeStop })).rejects.toThrow('the file exists');
    for (const source of [first, undefined])
      expect(await rejoinAt(second, source, { beforeStop })).toMatchObject({ wasFollowing: true });
  }));

it('lets the caller refuse before it stops a standby that has not yet noticed that it cannot copy', () =>
  withStandby(async (scene, first, second) => {
    scene.powerOff(second);
    await put(first);
    await operatorOf(first).kv.compact((await put(first)).revision);
    const connecting = scene.sleep(2_000);
    scene.around = (step, send) => (step === SwitchoverStep.PROBE ? send() : connecting.then(send));
    await scene.powerOn(second);
    expect(await statusOf(second)).toMatchObject({ state: 'following', problem: '', obstacle: '' });
    const beforeStop = (): never => expect.fail('the file exists');
    await expect(rejoinAt(second, first, { beforeStop })).rejects.toThrow('the file exists');
    expect((await statusOf(second)).state).toBe('following');
  }));

it('takes the write of a new client from a loading standby to its source, once that responds', () =>
  withStandby(async (scene, first, second) => {
    await promote(second);
    scene.separate();
    scene.empty(first);
    scene.setFlags(first, second);
    await scene.powerOn(first);
    const refused = first.client('stock', { callTimeoutMs: 500, retryWrites: true }).kv.put('eu/refused', '');
    await expect(refused).rejects.toMatchObject({ message: errors.standbyLoading().message, retryable: true });
    for (const name of second.names) second.network.stall('app', name, 1_500);
    const { revision } = await scene.regional().kv.put('eu/next', 'new', { timeoutMs: 2_500 });
    expect((await operatorOf(second).kv.get('eu/next'))?.modRevision).toBe(revision);
  }));
