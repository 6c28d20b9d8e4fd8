// An etcd or Hexkeep member that exceeds its quota: what it refuses, what it still serves, and how it recovers.
// Needs: etcd

import { afterEach, expect, it } from 'vitest';
import { AlarmAction, AlarmType, KVService, LeaseService, MaintenanceService } from '../../proto/gen/rpc.js';
import { LockService } from '../../proto/gen/v3lock.js';
import { Cluster } from '../support/harness/cluster.js';
import type { Member } from '../support/harness/member.js';
import { CallError } from '../support/harness/rpc.js';

const QUOTA_BYTES = 4 * 1024 * 1024;
const VALUE = Buffer.alloc(64 * 1024, 'v');
const b = (text: string): Buffer => Buffer.from(text);
const NO_SPACE = '8 etcdserver: mvcc: database space exceeded';

let cluster: Cluster | undefined;
afterEach(() => cluster?.close());

it.each(['etcd', 'hexkeep'] as const)('%s: has one quota for all keys', { timeout: 60_000 }, async (kind) => {
  const flags = [`--quota-backend-bytes=${QUOTA_BYTES}`];
  // etcd updates its file size only when it commits a batch, and a fast machine far exceeds the quota within one batch.
  if (kind === 'etcd') flags.push('--backend-batch-limit=1');
  cluster = await Cluster.start({ kind, size: 1, flags });
  const caller = cluster.caller(cluster.members[0] as Member);
  const outcome = (work: Promise<unknown>): Promise<string> =>
    work.then(
      () => 'ok',
      (error) => (error instanceof CallError ? `${error.code} ${error.details}` : String(error)),
    );
  // Each key is hashed separately, so the keys spread over the partitions.
  const put = (i: number, value = VALUE): Promise<string> =>
    outcome(caller.unary(KVService.put, { key: b(`k${i}`), value }));

  let written = 0;
  let last = 'ok';
  while (last === 'ok' && written < 200) last = await put(written++);
  expect(last).toBe(NO_SPACE);
  // The bounds are loose because etcd counts the pages of its file.
  expect((written * VALUE.length) / QUOTA_BYTES).toBeGreaterThan(0.5);
  expect((written * VALUE.length) / QUOTA_BYTES).toBeLessThan(1.1);

  const { alarms } = await caller.unary(MaintenanceService.alarm, { action: AlarmAction.GET });
  expect(alarms.map(({ alarm }) => alarm)).toEqual([AlarmType.NOSPACE]);
  const small = Buffer.alloc(1);
  const refused = [
    put(0, small),
    put(500, small),
    outcome(
      caller.unary(KVService.txn, { success: [{ requestPut: { key: b('k1') } }, { requestPut: { key: b('k2') } }] }),
    ),
    outcome(caller.unary(LeaseService.leaseGrant, { TTL: 60 })),
    outcome(caller.unary(LockService.lock, { name: b('l') })),
  ];
  // etcd's lock service uses an internal client, which loses the status code.
  expect(await Promise.all(refused)).toEqual([NO_SPACE, NO_SPACE, NO_SPACE, NO_SPACE, NO_SPACE.replace('8', '2')]);

  expect(await outcome(caller.unary(KVService.range, { key: b('k1') }))).toBe('ok');
  const { header } = await caller.unary(KVService.deleteRange, { key: b('k'), rangeEnd: b('l') });
  const revision = header?.revision ?? 0;
  expect(await outcome(caller.unary(KVService.compact, { revision, physical: true }))).toBe('ok');
  expect(await outcome(caller.unary(MaintenanceService.defragment, {}))).toBe('ok');
  // Space is available again, but etcd's alarm stays until it is disarmed. Hexkeep's would end by itself after a while.
  if (kind === 'etcd') expect(await put(0, small)).toBe(NO_SPACE);
  for (const alarm of alarms)
    await caller.unary(MaintenanceService.alarm, { action: AlarmAction.DEACTIVATE, ...alarm });
  expect(await put(0, small)).toBe('ok');
});
