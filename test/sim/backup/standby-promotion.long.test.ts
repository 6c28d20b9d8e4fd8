// Promotes a standby beside a source that still has clients.

import { expect, it } from 'vitest';
import { ChangeBatch } from '../../../proto/gen/changes.js';
import {
  AlarmAction,
  AlarmType,
  KVService,
  LeaseService,
  MaintenanceService,
  PutRequest,
} from '../../../proto/gen/rpc.js';
import type { NodeConfig } from '../../../src/config.js';
import { errors } from '../../../src/errors.js';
import { CommandKind } from '../../../src/mvcc/state-machine-types.js';
import { AUTO, STANDBYS, StandbyScene } from './standby-scene.js';

const QUIET_MS = 2_000;

it('refuses promotion if a write of the quiet period arrives only after it', async () => {
  const scene = new StandbyScene(1);
  const { source, writer, reader } = scene;
  await source.startAll(60_000);
  await scene.startAll();
  await scene.reaches(await scene.put('a'));
  scene.wrap = (real) => ({
    base: (signal) => real.base(signal),
    status: (signal) => real.status(signal),
    close: () => real.close(),
    async *follow(after, signal) {
      for await (const batch of real.follow(after, signal)) {
        if (batch.events.some(({ kv }) => Buffer.from(kv?.key ?? []).toString() === 'late')) {
          // The quiet period ends on an empty batch that the source could have sent just before the write.
          await new Promise<void>((resolve) => source.world.after(QUIET_MS, resolve));
          yield { ...ChangeBatch.empty(), after: batch.after, revision: batch.after, sourceRevision: batch.after };
        }
        yield batch;
      }
    },
  });
  source.world.after(QUIET_MS / 2, () => void writer.call(KVService.put, { key: Buffer.from('late') }, 'once'));
  await expect(scene.promote({ quietMs: QUIET_MS })).rejects.toThrow('still being written (key "late"');
  await scene.promote({ quietMs: QUIET_MS });
  expect((await scene.keysAt(reader)).map(({ key }) => key)).toEqual(['a', 'late']);
});

async function following(seed = 1, sourceConfig?: Partial<NodeConfig>): Promise<StandbyScene> {
  const scene = new StandbyScene(seed, AUTO, sourceConfig);
  await scene.source.startAll(60_000);
  await scene.startAll();
  await scene.reaches(await scene.put('a'));
  return scene;
}

it.each([
  [3, false],
  [60, false],
  [60, true],
])('refuses promotion while a client renews a lease of %i s (fenced: %s)', async (ttlSeconds, fenceSource) => {
  const scene = await following();
  const holder = scene.source.client('holder');
  const { lease: id } = await scene.wait(holder.lease.session(ttlSeconds));
  await scene.reaches(await scene.put('lock', id));
  const request = { quietMs: 25_000, timeoutMs: 55_000, fenceSource };
  const refusal = await scene.promote(request).then(() => '', String);
  expect(refusal).toContain(`a client still renews lease ${id.toString(16)} at the source`);
  expect(refusal.includes('kvctl alarm disarm')).toBe(fenceSource);
  scene.source.machine('holder').crash(true);
  expect(await scene.promote(request)).toMatchObject({ warning: '' });
});

it('is promoted in time although the source is slow to report its many leases', async () => {
  const scene = await following();
  const grant = () => scene.writer.call(LeaseService.leaseGrant, { TTL: 3_600 }, 'write');
  await scene.wait(Promise.all(Array.from({ length: 600 }, grant)));
  const { world } = scene.source;
  scene.wrapControl = (real) => ({
    ...real,
    async leaseTimes(ids, signal) {
      await new Promise<void>((resolve) => world.after(30 * ids.length, resolve));
      return real.leaseTimes(ids, signal);
    },
  });
  expect((await scene.promote()).warning).toContain('too many leases to check: 344 of them were left out');
});

it('accepts the longest quiet period and timeout that kvctl allows', async () => {
  const scene = await following();
  const request = { fenceSource: true, quietMs: 3_600_000, timeoutMs: 7_200_000 };
  expect(await scene.promote(request)).toMatchObject({ alreadyPromoted: false });
});

it('says so if the quiet period cannot show whether a lease is renewed', async () => {
  const scene = await following();
  await scene.wait(scene.writer.call(LeaseService.leaseGrant, { TTL: 3_600 }, 'write'));
  await scene.source.world.advance(3_000);
  expect((await scene.promote()).warning).toContain('whether a client renews 1 of the leases');
});

it.each([
  [1, { partitions: 1 }],
  [2, { partitions: 0, grows: true }],
  [3, { partitions: 4 }],
])('loses no write of clients that keep running at a fenced source (seed %i, %j)', async (seed, config) => {
  const scene = await following(seed, config);
  const { source, writer, reader } = scene;
  const keyOf = (name: string) => ({ key: Buffer.from(name) });
  for (let i = 0; i < 300; i += 100) {
    const success = Array.from({ length: 100 }, (_, j) => ({ requestPut: keyOf(`old/${i + j}`) }));
    await scene.wait(writer.call(KVService.txn, { success }, 'once'));
  }
  let isRunning = true;
  const refusals = new Set<string>();
  const clients = ['n1', 'n2', 'n3'].flatMap((name) => {
    const client = source.client(`at-${name}`, { endpoints: [`${name}:2379`] });
    const both = (i: number) => ['x', 'y', 'z'].map((prefix) => ({ requestPut: keyOf(`${prefix}/${name}/${i}`) }));
    return [
      (i: number) => client.call(KVService.put, keyOf(`new/${name}/${i}`), 'once'),
      (i: number) => client.call(KVService.deleteRange, keyOf(`old/${3 * i + Number(name[1]) - 1}`), 'once'),
      (i: number) => client.call(KVService.txn, { success: both(i) }, 'once'),
    ].map(async (write: (i: number) => Promise<unknown>) => {
      for (let i = 0; isRunning; i++) {
        await write(i).catch((error: Error) => refusals.add(error.message));
        await new Promise<void>((resolve) => source.world.after(refusals.size > 0 ? 200 : 10, resolve));
      }
    });
  });
  // As with a source without epochs, which is not superseded, only the fence stops the writes.
  scene.wrapControl = (control) => ({ ...control, exchange: async () => undefined });
  await source.world.advance(300);
  const startMs = source.world.nowMs;
  expect(await scene.promote({ fenceSource: true, quietMs: 25_000 })).toMatchObject({ warning: '' });
  expect(source.world.nowMs - startMs).toBeLessThan(5_000);
  await source.world.advance(1_000);
  isRunning = false;
  await scene.wait(Promise.all(clients));
  expect([...refusals]).toEqual([errors.corrupt().message]);
  expect(await scene.keysAt(reader)).toEqual(await scene.keysAt(writer));
  await expect(scene.wait(writer.call(LeaseService.leaseGrant, { TTL: 5 }, 'once'))).rejects.toSatisfy(
    errors.corrupt.is,
  );
  // A put from a member that has not applied the alarm yet.
  for (const group of source.node('n1')?.services.router.inUse ?? expect.unreachable()) {
    const { error } = await scene.wait(group.propose(CommandKind.put, PutRequest.encode(keyOf('delayed'))));
    expect(error).toSatisfy(errors.authRevisionOld.is);
  }
  await scene.put('own', 0n, reader);

  const disarm = { action: AlarmAction.DEACTIVATE, alarm: AlarmType.CORRUPT };
  await scene.wait(writer.call(MaintenanceService.alarm, disarm, 'write'));
  await source.world.advance(500);
  await scene.put('again');
});

it('does not fence the source for a standby that cannot catch up', async () => {
  const scene = await following();
  await expect(scene.promote({ fenceSource: true, force: true })).rejects.toThrow('conflicts with --force');
  scene.crash(...STANDBYS);
  await scene.put('b');
  const revision = await scene.put('c');
  await scene.wait(scene.writer.call(KVService.compact, { revision, physical: true }, 'write'));
  await scene.startAll();
  await expect(scene.promote({ fenceSource: true })).rejects.toThrow(/has compacted(?!.*disarm)/);
  await scene.put('d');
});
