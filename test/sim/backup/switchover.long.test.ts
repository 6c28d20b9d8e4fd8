// Operator mistakes around a switchover, and clients that it must stop. The search world `recoveries` has the rest.

import { expect, it, vi } from 'vitest';
import { ServerService } from '../../../proto/gen/hexkeep.js';
import { AlarmAction, AlarmType, KVService, LeaseService, MaintenanceService } from '../../../proto/gen/rpc.js';
import { LockService } from '../../../proto/gen/v3lock.js';
import { op, RegionalClient } from '../../../src/client/index.js';
import { errors } from '../../../src/errors.js';
import type { Node } from '../../../src/node/node.js';
import { operatorOf, promote, withStandby } from './two-sites.js';

/** A source that is stopped with alarms. */
const VERSION_8 = { partitions: 1, firstClusterVersion: 8 };

it.each([{ partitions: 1 }, VERSION_8])('does not give a waiter the lock at the former source, with %o', (config) =>
  withStandby(async (scene, source, standby) => {
    const client = operatorOf(source);
    const lock = async (TTL: number) => {
      const { ID } = await client.call(LeaseService.leaseGrant, { TTL }, 'write');
      return client.call(LockService.lock, { name: Buffer.from('lock'), lease: ID }, 'write');
    };
    await lock(5);
    const waiter = lock(60).catch(String);
    await scene.sleep(200);
    await promote(standby);
    expect(await waiter).toMatch(/switchover/);
  }, config),
);

it('ends the watches at the source also at a second attempt, after the first was given up', () =>
  withStandby(async (scene, source, standby) => {
    const alarm = (action: AlarmAction, memberID: bigint) =>
      operatorOf(source).call(MaintenanceService.alarm, { action, memberID, alarm: AlarmType.CORRUPT }, 'write');
    for (const id of [2n ** 64n - 1n, 0n]) await alarm(AlarmAction.ACTIVATE, id);
    await alarm(AlarmAction.DEACTIVATE, 0n);
    const cache = await operatorOf(source).cache('rides/', { onError: () => {} });
    const isCurrent = (): boolean => cache.sync.state === 'current';
    await scene.until(isCurrent);
    await promote(standby);
    await scene.sleep(3_000);
    expect(isCurrent()).toBe(false);
  }, VERSION_8));

it.each([VERSION_8, { partitions: 0, grows: true }])(
  'serves no outdated read at a member that was cut off during the switchover, with %o',
  (config) =>
    withStandby(
      async (scene, source, standby) => {
        await operatorOf(source).kv.put('ride', 'open');
        const late = source.names.find((name) => name !== source.leader) as string;
        const { kv } = source.client('app', { endpoints: [`${late}:2379`], callTimeoutMs: 20_000 });
        await kv.get('ride');
        for (const name of [...source.names, ...standby.names]) if (name !== late) source.network.cut(late, name);
        await promote(standby);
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

it.each([8, 9])(
  'serves no outdated read, with or without a replica, at a member of version %i whose system group lags',
  (firstClusterVersion) =>
    withStandby(
      async (scene, source, standby) => {
        await scene.until(() => source.isPlaced);
        const keys = [...'abcdefgh'];
        const late = source.names.find((name) => name !== source.leader) as string;
        const { router } = (source.node(late) as Node).services;
        expect(new Set(keys.map((key) => router.forKey(Buffer.from(key)).isHere)).size).toBe(2);
        await promote(standby);
        const client = source.client('app', { endpoints: [`${late}:2379`], callTimeoutMs: 300 });
        const staleRead = (key: string) => ({ key: Buffer.from(key), serializable: true });
        if (firstClusterVersion === 9)
          for (const key of keys) await client.call(KVService.range, staleRead(key), 'read');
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
      { partitions: 3, replicationFactor: 1, firstClusterVersion },
      3,
    ),
);

it('refuses a second standby of a source that has been switched over', () =>
  withStandby(async (scene, source, standby) => {
    await promote(standby);
    await scene.startStandby(standby, source);
    await expect(promote(standby)).rejects.toThrow(/another standby.*has not changed the source/);
  }, VERSION_8));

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

it.each([{ partitions: 1 }, VERSION_8])(
  'keeps a client that starts after a failback to an emptied cluster away from the former standby, with %o',
  (config) =>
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
    }, config),
);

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
