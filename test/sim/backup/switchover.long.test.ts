// Operator mistakes around a switchover, and clients that it must stop. The search world `recoveries` has the rest.

import { expect, it, vi } from 'vitest';
import type { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { ServerService } from '../../../proto/gen/hexkeep.js';
import { AlarmAction, AlarmType, KVService, LeaseService, MaintenanceService } from '../../../proto/gen/rpc.js';
import { ExchangeResponse } from '../../../proto/gen/standby.js';
import { LockService } from '../../../proto/gen/v3lock.js';
import { op, RegionalClient } from '../../../src/client/index.js';
import { errors } from '../../../src/errors.js';
import { switchoverMarkOf, WHOLE_CLUSTER } from '../../../src/mvcc/apply/corrupt-alarm.js';
import type { Node } from '../../../src/node/node.js';
import { FORCE, operatorOf, promote, statusOf, type TwoSites, withStandby } from './two-sites.js';

const alarmAt = (cluster: SimCluster, action: AlarmAction, memberID: bigint): Promise<unknown> =>
  operatorOf(cluster).call(MaintenanceService.alarm, { action, memberID, alarm: AlarmType.CORRUPT }, 'write');

const MARK_AND_FENCE = [switchoverMarkOf(1n), WHOLE_CLUSTER];

async function mark(source: SimCluster): Promise<void> {
  for (const id of MARK_AND_FENCE) await alarmAt(source, AlarmAction.ACTIVATE, id);
}

/** The clusters respond to each other like those below cluster version 9. */
function hideRoles(scene: TwoSites): void {
  scene.around = async <T>() => ExchangeResponse.empty() as T;
}

/** A standby below cluster version 9 stops its source by alarms, and tells it nothing else. */
const WAYS = ['roles', 'alarms'] as const;

async function switchOverBy(way: (typeof WAYS)[number], source: SimCluster, standby: SimCluster): Promise<void> {
  if (way === 'alarms') await mark(source);
  await promote(standby, way === 'alarms' ? { force: true, detach: true } : { switchover: true });
}

it.each(WAYS)('does not give a waiter the lock at a source that %s have stopped', (way) =>
  withStandby(async (scene, source, standby) => {
    const client = operatorOf(source);
    const lock = async (TTL: number) => {
      const { ID } = await client.call(LeaseService.leaseGrant, { TTL }, 'write');
      return client.call(LockService.lock, { name: Buffer.from('lock'), lease: ID }, 'write');
    };
    await lock(5);
    const waiter = lock(60).catch(String);
    await scene.sleep(200);
    await switchOverBy(way, source, standby);
    expect(await waiter).toMatch(/switchover/);
  }),
);

it('ends the watches at the source also at a second attempt, after the first was given up', () =>
  withStandby(async (scene, source) => {
    await mark(source);
    await alarmAt(source, AlarmAction.DEACTIVATE, WHOLE_CLUSTER);
    const cache = await operatorOf(source).cache('rides/', { onError: () => {} });
    const isCurrent = (): boolean => cache.sync.state === 'current';
    await scene.until(isCurrent);
    await mark(source);
    await scene.sleep(3_000);
    expect(isCurrent()).toBe(false);
  }));

it.each([
  ['alarms', { partitions: 1 }],
  ['roles', { partitions: 0, grows: true }],
] as const)('serves no outdated read at a member that was cut off during a switchover by %s, with %o', (way, config) =>
  withStandby(
    async (scene, source, standby) => {
      await operatorOf(source).kv.put('ride', 'open');
      const late = source.names.find((name) => name !== source.leader) as string;
      const { kv } = source.client('app', { endpoints: [`${late}:2379`], callTimeoutMs: 20_000 });
      await kv.get('ride');
      for (const name of [...source.names, ...standby.names]) if (name !== late) source.network.cut(late, name);
      await switchOverBy(way, source, standby);
      await operatorOf(standby).kv.put('ride', 'taken');
      const reads = [kv.get('ride'), kv.get('ride', { maxStalenessMs: 1 }), kv.txn().do(op.get('ride')).commit()];
      const outcomes = Promise.all(reads.map((read) => read.catch(String)));
      await scene.sleep(50);
      source.network.healAll();
      expect(await outcomes).toEqual(reads.map(() => expect.stringMatching(/switched over/)));
    },
    config,
    3,
  ),
);

it.each(WAYS)(
  'serves no outdated read, with or without a replica, at a member whose system group lags behind the %s',
  (way) =>
    withStandby(
      async (scene, source, standby) => {
        await scene.until(() => source.isPlaced);
        const keys = [...'abcdefgh'];
        const late = source.names.find((name) => name !== source.leader) as string;
        const { router } = (source.node(late) as Node).services;
        expect(new Set(keys.map((key) => router.forKey(Buffer.from(key)).isHere)).size).toBe(2);
        await switchOverBy(way, source, standby);
        const client = source.client('app', { endpoints: [`${late}:2379`], callTimeoutMs: 300 });
        const staleRead = (key: string) => ({ key: Buffer.from(key), serializable: true });
        if (way === 'roles') for (const key of keys) await client.call(KVService.range, staleRead(key), 'read');
        // The member sees the system group's state from before the switchover, and cannot catch up.
        const { system } = router;
        vi.spyOn(system.store, 'alarms', 'get').mockReturnValue([]);
        vi.spyOn(system.store.standby, 'isReadOnly', 'get').mockReturnValue(false);
        Object.assign(system.store.users, { fence: 0 });
        vi.spyOn(system, 'readIndex').mockRejectedValue(errors.noLeader());
        for (const key of keys) {
          await expect(client.kv.get(key)).rejects.toThrow(/switched over|no leader/);
          // The branch that does not run makes the transaction linearizable.
          const mixed = {
            success: [{ requestRange: staleRead(key) }],
            failure: [{ requestRange: { key: Buffer.from(key) } }],
          };
          await expect(client.call(KVService.txn, mixed, 'read')).rejects.toThrow(/switched over|no leader/);
        }
      },
      { partitions: 3, replicationFactor: 1 },
      3,
    ),
);

it('refuses a source that alarms have stopped, which stays stopped until they are disarmed', () =>
  withStandby(async (scene, source, standby) => {
    await mark(source);
    scene.powerOff(source);
    await scene.powerOn(source);
    await expect(promote(standby)).rejects.toThrow(/with alarms.*another standby.*disarm.*has not changed the source/);
    await expect(operatorOf(source).kv.get('ride')).rejects.toSatisfy(errors.switchedOver.is);
    await expect(operatorOf(standby).kv.put('ride', '')).rejects.toSatisfy(errors.standbyReadOnly.is);
    for (const id of MARK_AND_FENCE) await alarmAt(source, AlarmAction.DEACTIVATE, id);
    expect(await promote(standby)).toMatchObject({ swapped: true });
  }));

it('refuses a source without a role before it changes anything, and the promotion that it names succeeds', () =>
  withStandby(async (scene, source, standby) => {
    hideRoles(scene);
    await expect(promote(standby)).rejects.toThrow(
      /below cluster version 9.*--fence-source.*has not changed the source/,
    );
    await operatorOf(source).kv.put('ride', '');
    expect((await statusOf(standby)).state).toBe('following');
    await promote(standby, { fenceSource: true });
    expect((await operatorOf(standby).kv.prefix('ride')).count).toBe(1);
    await expect(operatorOf(source).kv.put('ride', '')).rejects.toSatisfy(errors.corrupt.is);
  }));

it('promotes by force beside a source without a role, and reports that it still serves', () =>
  withStandby(async (scene, _, standby) => {
    hideRoles(scene);
    const warning = expect.stringContaining('will not stop by itself');
    expect(await promote(standby, FORCE)).toMatchObject({ source: 'serving', warning });
    await operatorOf(standby).kv.put('ride', '');
  }));

it('refuses a source that is itself a standby', () =>
  withStandby(async (scene, source, standby) => {
    await scene.startStandby(source, standby);
    await expect(promote(source)).rejects.toThrow(/itself a standby.*has not changed the source/);
  }));

it('switches over while the source is written without a pause, and loses nothing', () =>
  withStandby(
    async (scene, source, standby) => {
      const client = operatorOf(source);
      let written = 0;
      const write = async (): Promise<void> => {
        for (;;) await client.kv.put(`${scene.nextId()}/ride`, '').then(() => written++);
      };
      const writers = Array.from({ length: 8 }, () => write().catch(String));
      await scene.sleep(100);
      await promote(standby, { switchover: true, timeoutMs: 3_000 });
      for (const error of await Promise.all(writers)) expect(error).toMatch(/switched over|read-only/);
      expect((await operatorOf(standby).kv.prefix('')).count).toBe(written);
    },
    { partitions: 2 },
  ));

it('keeps a client that starts after a failback to an emptied cluster away from the former standby', () =>
  withStandby(async (scene, source, standby) => {
    await promote(standby);
    await scene.startStandby(source, standby);
    await promote(source);
    expect((await operatorOf(standby).call(ServerService.describe, {}, 'read')).promoted).toBe(false);
    await expect(operatorOf(standby).kv.get('eu/ride')).rejects.toThrow(/has been switched over/);
    const { endpoints } = standby.connectionOptions('app');
    const eu = { ...source.connectionOptions('app'), standby: endpoints, prefixes: ['eu/'] };
    using regions = new RegionalClient({ local: 'eu', regions: { eu } });
    await regions.kv.put('eu/ride', '');
    expect(regions.local.hasFailedOver).toBe(false);
  }));

it("refuses a forced promotion by a clock that contradicts the source's, and names the flag that confirms it", () =>
  withStandby(async (scene, source, standby) => {
    await operatorOf(source).kv.put('ride', '');
    await scene.sleep(1_000);
    for (const name of source.names) source.crash(name);
    const [name] = standby.names as [string];
    standby.crash(name);
    standby.world.epochMs = Date.UTC(2080, 0);
    void standby.start(name);
    await scene.until(() => standby.isReady(name));
    const request = { force: true, bumpRevision: 1_000_000_000, bumpByClock: true };
    await expect(promote(standby, request)).rejects.toThrow(/shows 2080.*from 2027.*--bump-revision=\d+/);
    expect(await promote(standby, { force: true, bumpRevision: 10 })).toMatchObject({ revision: 12 });
  }));

it('changes nothing while the source is unreachable, and switches over when it is back', () =>
  withStandby(async (scene, source, standby) => {
    const [name] = source.names as [string];
    source.crash(name);
    await expect(promote(standby)).rejects.toThrow(/not switched over.*has not changed the source/);
    await expect(operatorOf(standby).kv.put('ride', '')).rejects.toThrow(/read-only/);
    void source.start(name);
    await scene.until(() => source.isReady(name));
    await operatorOf(source).kv.put('ride', '');
    await promote(standby);
    expect((await operatorOf(standby).kv.prefix('ride')).count).toBe(1);
  }));
