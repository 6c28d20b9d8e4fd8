// Switchovers that swap the roles, or give up (rules X4 and X5).

import { expect, it } from 'vitest';
import { DiagnosticsService, Severity } from '../../../proto/gen/diagnostics.js';
import { ServerService } from '../../../proto/gen/hexkeep.js';
import { KVService, LeaseService, MaintenanceService } from '../../../proto/gen/rpc.js';
import { StandbyService, SwitchoverStep } from '../../../proto/gen/standby.js';
import { type ClusterIdentity, formatIdentity } from '../../../proto/identity.js';
import { INCARNATION } from '../../../proto/metadata.js';
import { EndpointsConnection } from '../../../src/client/connection/connection.js';
import { op } from '../../../src/client/index.js';
import { errors } from '../../../src/errors.js';
import type { GroupHandle } from '../../../src/multiraft/group-handle.js';
import { operatorOf, promote, statusOf, withStandby } from './two-sites.js';

it.each([{ partitions: 1 }, { partitions: 0, grows: true }, { partitions: 3 }])(
  'keeps sessions, guards, watches and idempotency records over several swaps, with %o',
  (config) =>
    withStandby(async (scene, first, second) => {
      const { kv, local, watch } = scene.regional();
      const lock = await local.lock.acquire('eu/lock', await local.lease.session(5));
      const fares = watch.key('eu/fare', { startRevision: 1 })[Symbol.asyncIterator]();
      const charge = (ride: number) =>
        kv
          .txn()
          .if(lock.guard())
          .do(op.add('eu/fare', 12))
          .commit({ idempotencyKey: `ride ${ride}` });
      for (let epoch = 1; epoch <= 4; epoch++) {
        const [from, to] = epoch % 2 === 1 ? [first, second] : [second, first];
        await charge(epoch);
        expect((await fares.next()).value?.events).toHaveLength(1);
        const [done, repeated] = await Promise.all([promote(to), promote(to)]);
        expect(done).toMatchObject({ epoch, swapped: true, warning: '', alreadyPromoted: false });
        expect(repeated).toEqual(done);
        expect(done.pauseMs).toBeLessThan(500);
        for (let ride = 1; ride <= epoch; ride++) await charge(ride);
        expect((await kv.get('eu/fare'))?.version).toBe(epoch);
        const { revision } = await kv.put('eu/ride', '');
        await scene.sleep(500);
        expect(await statusOf(from)).toMatchObject({ state: 'following', epoch, problem: '', revision });
      }
      expect(scene.standbyProblems).toEqual([]);
    }, config),
);

it('serves only serializable reads at the former primary, which has no alarm', () =>
  withStandby(async (_, source, standby) => {
    const client = operatorOf(source);
    const { ID } = await client.call(LeaseService.leaseGrant, { TTL: 60 }, 'write');
    await client.kv.put('ride', '');
    await promote(standby);
    await expect(client.kv.get('ride')).rejects.toThrow(/switched over/);
    await expect(client.call(LeaseService.leaseTimeToLive, { ID }, 'read')).rejects.toThrow(/switched over/);
    expect((await client.call(KVService.range, { key: Buffer.from('ride'), serializable: true }, 'read')).count).toBe(
      1,
    );
    expect((await client.call(MaintenanceService.alarm, {}, 'read')).alarms).toEqual([]);
  }));

it('resumes the source in time for its sessions if the standby is cut off during the pause', () =>
  withStandby(
    async (scene, source, standby) => {
      const { kv, local } = scene.regional();
      const lock = await local.lock.acquire('eu/lock', await local.lease.session(10));
      const holds = async () => (await kv.txn().if(lock.guard()).do(op.put('eu/ride', '')).commit()).succeeded;
      const { around } = scene;
      scene.around = (step, send) => send().finally(() => step === SwitchoverStep.PAUSE && scene.separate());
      await expect(promote(standby)).rejects.toThrow(/limit of 5000 ms.*resumes by itself/);
      expect([await holds(), lock.signal.aborted, local.hasFailedOver]).toEqual([true, false, false]);
      expect(await statusOf(source)).toMatchObject({ state: 'none', epoch: 0 });
      scene.around = around;
      source.network.healAll();
      await promote(standby);
      expect([await holds(), local.hasFailedOver]).toEqual([true, true]);
    },
    { partitions: 2 },
  ));

it('resumes the source in time if one of its partitions stops responding as the pause begins', () =>
  withStandby(
    async (scene, source, standby) => {
      const second = source.node('n1')?.services.router.groups[1] as GroupHandle;
      second.propose = (_, __, timeoutMs = 7_000) =>
        scene.sleep(timeoutMs).then(() => Promise.reject(errors.timeout()));
      const beganMs = source.world.nowMs;
      const failure = promote(standby, { switchover: true, maxPauseMs: 1_000 }).catch(String);
      await scene.becomes(source, 'paused');
      await scene.until(() => source.node('n1')?.services.router.system.store.standby.isReadOnly === false);
      expect(source.world.nowMs - beganMs).toBeLessThan(3_000);
      expect(await failure).toMatch(/not switched over/);
    },
    { partitions: 2 },
  ));

it('does not hand over once the source has resumed', () =>
  withStandby(async (scene, source, standby) => {
    scene.around = async (step, send) => {
      if (step === SwitchoverStep.HAND_OVER) await scene.sleep(1_500);
      return send();
    };
    await expect(promote(standby, { switchover: true, maxPauseMs: 1_000 })).rejects.toThrow(/limit of 1000 ms/);
    await operatorOf(source).kv.put('ride', '');
    await expect(operatorOf(standby).kv.put('ride', '')).rejects.toThrow(/read-only/);
  }));

it.each([
  ['PAUSE', 'none', 'following'],
  ['HAND_OVER', 'following', 'promoted'],
] as const)('needs no operator if both clusters lose power after %s', (name, ofSource, ofStandby) =>
  withStandby(
    async (scene, source, standby) => {
      const { kv } = scene.regional();
      await kv.put('eu/ride', 'open');
      const isReached = new Promise<void>((resolve) => {
        scene.around = (step, send) =>
          send().finally(() => step === SwitchoverStep[name] && new Promise(() => resolve()));
      });
      void promote(standby, { switchover: true, maxPauseMs: 2_000 }).catch(() => {});
      await isReached;
      standby.closeClients();
      for (const cluster of [source, standby]) scene.powerOff(cluster);
      for (const cluster of [source, standby]) await scene.powerOn(cluster);
      await scene.becomes(source, ofSource);
      await scene.becomes(standby, ofStandby);
      expect(await kv.getText('eu/ride')).toBe('open');
    },
    { partitions: 2 },
  ),
);

it('says before the pause that the source could not follow', () =>
  withStandby(async (scene, source, standby) => {
    scene.around = (step, send) => (step === SwitchoverStep.PROBE ? Promise.reject(errors.permissionDenied()) : send());
    const refusal = /cannot follow.*permission denied.*--standby-.*has not changed the source/;
    await expect(promote(standby, { switchover: true, requireSwap: true })).rejects.toThrow(refusal);
    await operatorOf(source).kv.put('ride', '');
    expect(await promote(standby)).toMatchObject({ swapped: false, warning: expect.stringMatching(/cannot follow/) });
  }));

it.each([
  ['has lost its position', /compacted/, {}],
  ['has no space', /quota/, { quotaBytes: 100_000 }],
])('reports a standby that %s, and does not switch over to it', (name, cause, config) =>
  withStandby(async (scene, source, standby) => {
    const { kv } = operatorOf(source);
    scene.powerOff(standby);
    for (const key of 'abc') await kv.put(key, Buffer.alloc(100_000));
    if (name === 'has lost its position') await kv.compact(4);
    standby.reconfigure(config);
    await scene.powerOn(standby);
    await scene.sleep(3_000);
    expect((await statusOf(standby)).obstacle).toMatch(cause);
    const { findings } = await operatorOf(standby).call(DiagnosticsService.doctor, {}, 'read');
    expect(findings.find(({ check }) => check === 'standby')?.severity).toBe(Severity.CRITICAL);
    await expect(promote(standby)).rejects.toThrow(/could not take over.*has not changed the source/);
  }),
);

it("does not end a client's history at a member that has missed a switchover and the failback", () =>
  withStandby(
    async (scene, first, second) => {
      const late = first.names.find((name) => name !== first.leader) as string;
      for (const name of [...first.names, ...second.names]) if (name !== late) first.network.cut(late, name);
      await promote(second);
      const identity = await operatorOf(second).call(ServerService.describe, {}, 'read');
      await first
        .client('app', { endpoints: [`${first.leader}:2379`], callTimeoutMs: 60_000 })
        .call(StandbyService.promote, { switchover: true }, 'read');
      const connection = new EndpointsConnection(
        first.connectionOptions('app', { endpoints: [`${late}:2379`], callTimeoutMs: 30_000 }),
      );
      const put = (of: ClusterIdentity) =>
        connection.unary(KVService.put, { key: Buffer.from('ride') }, 'write', {
          metadata: { [INCARNATION]: formatIdentity(of) },
        });
      await Promise.all([put(identity), scene.sleep(100).then(() => first.network.healAll())]);
      await expect(put({ ...identity, incarnationId: 7n })).rejects.toSatisfy(errors.otherIncarnation.is);
      connection.close();
    },
    { partitions: 1 },
    3,
  ));
