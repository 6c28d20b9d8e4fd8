// Copies, restores and recoveries beside a pair of clusters (rules X2, X3, X6 and X7).

import { describe, expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { sourceAt } from '../../../jepsen-lite/sim/node-deps.js';
import { restoreInPlace } from '../../../jepsen-lite/sim/restore-in-place.js';
import { type OpenSaved, saveSnapshot, startBackup } from '../../../jepsen-lite/sim/saved-data.js';
import { AuthService } from '../../../proto/gen/auth.js';
import { DiagnosticsService } from '../../../proto/gen/diagnostics.js';
import { StandbyService } from '../../../proto/gen/standby.js';
import { errors } from '../../../src/errors.js';
import { startNode } from '../../../src/node/node.js';
import { FORCE, operatorOf, promote, statusOf, type TwoSites, withStandby } from './two-sites.js';

const CONTINUE_AT = 5_000_000_000;
const FORCED = { forceNewCluster: true, forceBumpRevision: 1_000 };

type Test = (scene: TwoSites, serving: SimCluster, idle: SimCluster) => Promise<void>;

async function restore(scene: TwoSites, cluster: SimCluster, snapshot: OpenSaved): Promise<void> {
  scene.setFlags(cluster);
  await restoreInPlace(cluster, snapshot, { continueAt: CONTINUE_AT });
  await scene.powerOn(cluster);
}

async function startEmpty(scene: TwoSites, cluster: SimCluster): Promise<void> {
  scene.empty(cluster);
  scene.setFlags(cluster);
  await scene.powerOn(cluster);
}

/** A third cluster on a copy of the volume of `original`. It is not started yet. */
function copyOf(scene: TwoSites, original: SimCluster): SimCluster {
  const [name = ''] = original.names;
  const copy = new SimCluster(scene.other, 1, { partitions: 1, dataDir: `/${name}`, ...FORCED });
  copy.machine('t1').disk.restore(original.machine(name).disk.snapshot());
  scene.thirds.push(copy);
  return copy;
}

const serves = (cluster: SimCluster): Promise<unknown> => operatorOf(cluster).kv.put('eu/probe', '');

describe.each([0, 1, 2])('after %i switchovers', (switchovers) => {
  const inPair = (test: Test) => () =>
    withStandby(async (scene, first, second) => {
      let [serving, idle] = [first, second];
      for (let left = switchovers; left > 0; left--) {
        await promote(idle);
        [serving, idle] = [idle, serving];
      }
      await operatorOf(serving).kv.put('eu/ride', 'real');
      await scene.sleep(500);
      await test(scene, serving, idle);
    });

  it.for(['runs', 'is down'])('promotes a copy of the standby only as a detached one, while the standby %s', (state) =>
    inPair(async (scene, serving, idle) => {
      const copy = copyOf(scene, idle);
      if (state === 'is down') scene.powerOff(idle);
      await scene.powerOn(copy);
      await expect(promote(copy, FORCE)).rejects.toThrow(/copy of the volumes/);
      await expect(promote(copy)).rejects.toThrow(/copy of the volumes/);
      await promote(copy, { ...FORCE, detach: true });
      await scene.powerOn(idle);
      await Promise.all([serves(serving), serves(copy)]);
      expect(await promote(idle)).toMatchObject({ swapped: true });
    })(),
  );

  it(
    'keeps serving beside a copy that was promoted out of its reach, and both say so until that is detached',
    inPair(async (scene, serving, idle) => {
      const copy = copyOf(scene, idle);
      serving.network.cut('t1', serving.names[0] ?? '');
      await scene.powerOn(copy);
      expect(await promote(copy, FORCE)).toMatchObject({ source: 'unreachable' });
      serving.network.healAll();
      await scene.sleep(15_000);
      for (const one of [serving, copy]) expect((await statusOf(one)).conflict).toMatch(/both accept writes/);
      const { findings } = await operatorOf(serving).call(DiagnosticsService.doctor, {}, 'read');
      expect(findings.map(({ check }) => check)).toContain('standby');
      expect(await promote(copy, FORCE)).toMatchObject({ alreadyPromoted: true, source: 'serving' });
      await expect(promote(serving, { ...FORCE, detach: true })).rejects.toThrow(/has a standby/);
      await promote(copy, { ...FORCE, detach: true });
      await scene.sleep(31_000);
      for (const one of [serving, copy]) expect((await statusOf(one)).conflict).toBe('');
      await Promise.all([serves(serving), serves(copy)]);
    }),
  );

  it(
    'gives no client to a detached standby, also while the primary is down',
    inPair(async (scene, serving, idle) => {
      await promote(idle, { ...FORCE, detach: true });
      await operatorOf(idle).kv.put('eu/ride', 'drill');
      scene.powerOff(serving);
      const read = scene.regional().kv.getText('eu/ride');
      await scene.sleep(5_000);
      await scene.powerOn(serving);
      expect(await read).toBe('real');
    }),
  );

  it.for(['forced', 'restored'])('stops a source that was %s in its place, at a forced promotion', (way) =>
    inPair(async (scene, serving, idle) => {
      if (way === 'restored') await restore(scene, serving, await saveSnapshot(serving));
      else {
        scene.powerOff(serving);
        serving.reconfigure(FORCED);
        await scene.powerOn(serving);
      }
      await scene.until(async () => /restored or recovered/.test((await statusOf(idle)).obstacle));
      expect(await promote(idle, FORCE)).toMatchObject({ source: 'stopped', epoch: switchovers + 1 });
      await expect(serves(serving)).rejects.toSatisfy(errors.switchedOver.is);
    })(),
  );

  it(
    'lets a standby that was forced in its place take over',
    inPair(async (scene, _, idle) => {
      scene.powerOff(idle);
      idle.reconfigure(FORCED);
      await scene.powerOn(idle);
      expect(await promote(idle, FORCE)).toMatchObject({ source: 'stopped' });
    }),
  );

  it.for(['has seen the restore', 'is down'])(
    'keeps the epoch and the clients at a restore, while the standby %s',
    (state) =>
      inPair(async (scene, serving, idle) => {
        if (state === 'is down') scene.powerOff(idle);
        await restore(scene, serving, await saveSnapshot(serving));
        await scene.sleep(12_000);
        expect((await statusOf(serving)).epoch).toBe(switchovers);
        expect((await scene.regional().kv.put('eu/next', '')).revision).toBeGreaterThan(CONTINUE_AT);
        await startEmpty(scene, idle);
        expect((await scene.regional().kv.put('eu/next', '')).revision).toBeGreaterThan(CONTINUE_AT);
      })(),
  );

  it(
    'keeps old and new clients from an emptied primary until the standby is promoted, and reports that it serves',
    inPair(async (scene, serving, idle) => {
      const running = scene.regional();
      await running.kv.get('eu/ride');
      await startEmpty(scene, serving);
      const reads = [running, scene.regional()].map(({ kv }) => kv.getText('eu/ride'));
      await scene.sleep(3_000);
      expect(await promote(idle, FORCE)).toMatchObject({ source: 'serving' });
      expect(await Promise.all(reads)).toEqual(['real', 'real']);
      await scene.sleep(3_000);
      for (const one of [serving, idle]) expect((await statusOf(one)).conflict).toMatch(/both accept writes/);
    }),
  );

  it(
    'keeps running clients at the primary if its standby is restored, and lets new ones wait until only one serves',
    inPair(async (scene, serving, idle) => {
      const running = scene.regional();
      await running.kv.get('eu/ride');
      await restore(scene, idle, await saveSnapshot(serving));
      await scene.sleep(25_000);
      for (const one of [serving, idle]) expect((await statusOf(one)).conflict).toMatch(/both accept writes/);
      expect((await running.kv.put('eu/next', '')).revision).toBeLessThan(CONTINUE_AT);
      const { kv } = scene.regional();
      await expect(kv.put('eu/next', '', { timeoutMs: 2_000 })).rejects.toThrow(/both clusters/);
      scene.powerOff(idle);
      expect((await kv.put('eu/next', '')).revision).toBeLessThan(CONTINUE_AT);
    }),
  );

  it(
    'stops a lost cluster that returns after its successor has been restored',
    inPair(async (scene, serving, idle) => {
      scene.powerOff(serving);
      await promote(idle, FORCE);
      await restore(scene, idle, await saveSnapshot(idle));
      await scene.powerOn(serving);
      await expect(serves(serving)).rejects.toSatisfy(errors.switchedOver.is);
      expect((await scene.regional().kv.put('eu/next', '')).revision).toBeGreaterThan(CONTINUE_AT);
    }),
  );

  it(
    'stops a lost cluster that returns although neither can log in at the other',
    inPair(async (scene, serving, idle) => {
      scene.powerOff(serving);
      await promote(idle, FORCE);
      scene.around = () => Promise.reject(errors.authFailed());
      await scene.powerOn(serving);
      await expect(serves(serving)).rejects.toSatisfy(errors.switchedOver.is);
    }),
  );
});

it('keeps the epoch in a restore from a backup whose full snapshot is older than the promotion', () =>
  withStandby(async (scene, first, second) => {
    const finishBackup = startBackup(second);
    await scene.sleep(5_000);
    scene.powerOff(first);
    await promote(second, { force: true });
    await serves(second);
    await restore(scene, second, await finishBackup());
    expect((await statusOf(second)).epoch).toBe(1);
    await scene.powerOn(first);
    await expect(serves(first)).rejects.toSatisfy(errors.switchedOver.is);
  }));

it('says that a cluster is a detached copy, and does not report a switchover to it', () =>
  withStandby(async (_, __, second) => {
    await promote(second, { force: true, detach: true });
    expect((await statusOf(second)).warning).toContain('detached copy');
    for (const request of [{ switchover: true }, { fenceSource: true }, {}])
      await expect(promote(second, request)).rejects.toThrow('detached copy');
    await expect(operatorOf(second).call(StandbyService.rejoin, { savesSnapshot: true }, 'read')).rejects.toThrow(
      'detached copy',
    );
    expect(await promote(second, { force: true, detach: true })).toMatchObject({ alreadyPromoted: true });
  }));

it('takes the epoch of the standby after a restore from before the last promotion', () =>
  withStandby(async (scene, first, second) => {
    const snapshot = await saveSnapshot(first);
    await promote(second);
    await restore(scene, second, snapshot);
    await scene.until(async () => (await statusOf(second)).epoch === 1);
    expect((await scene.regional().kv.put('eu/next', '')).revision).toBeGreaterThan(CONTINUE_AT);
  }));

it('reports a cluster in the place of the standby, whose snapshot names neither of the present clusters', () =>
  withStandby(async (scene, first, second) => {
    const third = new SimCluster(second, 1, { partitions: 1 });
    scene.thirds.push(third);
    await scene.powerOn(third);
    await restore(scene, second, await saveSnapshot(third));
    await scene.sleep(25_000);
    for (const one of [first, second]) expect((await statusOf(one)).conflict).toMatch(/both accept writes/);
  }));

it('does not take itself for a counterpart whose advertised URLs lead to it, as the default ones do', () =>
  withStandby(async (scene, first, second) => {
    for (const cluster of [first, second]) {
      scene.powerOff(cluster);
      cluster.reconfigure({ advertiseClientUrls: ['http://localhost:2379'] });
      cluster.startNode = (config, runtime, deps) =>
        startNode(config, runtime, {
          ...deps,
          standbyOf: cluster === second ? sourceAt(first, runtime) : undefined,
          counterpartAt: (urls) => ({ ...sourceAt(cluster, runtime), urls }),
        });
      await scene.powerOn(cluster);
    }
    await scene.sleep(15_000);
    scene.powerOff(second);
    await scene.sleep(25_000);
    expect((await statusOf(first)).conflict).toBe('');
    scene.powerOff(first);
    await scene.powerOn(second);
    await scene.sleep(5_000);
    expect((await statusOf(second)).obstacle).toBe('');
    expect((await promote(second, FORCE)).source).toBe('unreachable');
  }));

it('does not yield to a copy that it has stored while its standby was down', () =>
  withStandby(async (scene, source, standby) => {
    await serves(source);
    await scene.sleep(500);
    scene.powerOff(standby);
    const copy = copyOf(scene, standby);
    copy.reconfigure({ forceNewCluster: false });
    await scene.powerOn(copy);
    await scene.sleep(45_000);
    expect(source.node('n1')?.services.router.system.store.standby.failover.standbys).toHaveLength(2);
    await scene.powerOn(standby);
    source.network.cut('t1', 'n1');
    await scene.sleep(3_000);
    await promote(copy, FORCE);
    source.network.healAll();
    await scene.sleep(35_000);
    await serves(source);
    expect((await statusOf(source)).conflict).toMatch(/both accept writes/);
  }));

it('starts a former primary with a root password as a standby, while its source has no login and is down', () =>
  withStandby(async (scene, first, second) => {
    await promote(second);
    for (const cluster of [first, second]) scene.powerOff(cluster);
    first.startNode = (config, runtime, deps) => startNode(config, runtime, { ...deps, rootPassword: 'secret' });
    await scene.powerOn(first);
    expect((await operatorOf(first).call(AuthService.authStatus, {}, 'read')).enabled).toBe(false);
  }));

it.for([
  [3_000, 'stopped'],
  [20_000, 'unconfirmed'],
] as const)(
  'reports a source that needs %i ms for an exchange as %s, and does not wait to serve',
  ([delayMs, source]) =>
    withStandby(async (scene, _, second) => {
      scene.around = (_step, send) => scene.sleep(delayMs).then(send);
      const promoted = promote(second, FORCE);
      await scene.sleep(2_200);
      await serves(second);
      expect(await promoted).toMatchObject({ source });
    }),
);

it('continues above a source that it reaches, also if a restore has put that ahead of the clock', () =>
  withStandby(async (scene, first, second) => {
    const continueAt = 1e14;
    await restoreInPlace(first, await saveSnapshot(first), { continueAt });
    await scene.powerOn(first);
    expect((await promote(second, { ...FORCE, bumpByClock: true })).revision).toBeGreaterThan(continueAt);
  }));
