// Tests which commands are applied while the sweep of a mass deletion is held up, and which wait for it.

import { afterEach, describe, expect, it, vi } from 'vitest';
import {
  DeleteRangeRequest,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  PutRequest,
  RangeRequest,
} from '../../../proto/gen/rpc.js';
import { MemoryState } from '../../../test/support/fakes/memory-state.js';
import { Replica } from '../../../test/support/fakes/replica.js';
import { NEVER, turn } from '../../../test/support/fakes/scheduler.js';
import { limits } from '../../limits.js';
import { encodeCheck } from '../apply/authorization.js';
import { encodeLeaseIds } from '../format/command.js';
import { CommandKind } from '../state-machine-types.js';
import { PendingDeletions } from './pending-deletions.js';

const usual = { ...limits };
afterEach(() => void Object.assign(limits, usual));

const [LEASE, OTHER] = [7n, 8n];
const DELETED = Array.from({ length: 10 }, (_, i) => `k${i}`);
const RANGE = { key: Buffer.from('k'), rangeEnd: Buffer.from('l') };
const ALL = { ...RangeRequest.empty(), key: Buffer.of(0), rangeEnd: Buffer.of(0) };
/** The keys that the caller of a checked revocation may write. */
const PERMITTED = [{ start: 'a', end: 'b' }];

/** A replica with two leases, and the keys `DELETED` with `LEASE`. A sweep stops after its first slice, until `resume`. */
async function scene() {
  Object.assign(limits, { massDeletionKeys: 5, massDeletionSliceKeys: 2 });
  let held: (() => void)[] | undefined = [];
  const timers = { ...NEVER, defer: (fn: () => void) => void (held?.push(fn) ?? setImmediate(fn)) };
  const replica = await Replica.on(new MemoryState(), false, { timers });
  const { store } = replica;
  const grant = (ID: bigint) => replica.run(CommandKind.leaseGrant, LeaseGrantRequest.encode({ ID, TTL: 9 }));
  const put = (key: string, lease = 0n) =>
    replica.run(CommandKind.put, PutRequest.encode({ key: Buffer.from(key), lease, prevKv: true }));
  for (const id of [LEASE, OTHER]) await grant(id);
  for (const key of DELETED) await put(key, LEASE);
  const resume = async (): Promise<void> => {
    const waiting = held ?? [];
    held = undefined;
    for (const fn of waiting) fn();
    await store.massDeletion;
  };
  const deleteRange = () => replica.run(CommandKind.deleteRange, DeleteRangeRequest.encode(RANGE));
  const keys = async (revision = 0) => (await store.range({ ...ALL, revision })).kvs.map(({ key }) => `${key}`);
  return { replica, store, grant, put, resume, deleteRange, keys };
}

async function isWaiting(promise: Promise<unknown>): Promise<boolean> {
  let isSettled = false;
  void promise.finally(() => (isSettled = true));
  for (let i = 0; i < 20; i++) await turn();
  return !isSettled;
}

describe('while a sweep is held up', () => {
  it.each([[[]], [['k5']], [['k4', 'k6']]])('a scan skips the deleted range, except for %j', async (again) => {
    Object.assign(limits, { mvccCacheBytesMax: 1, keyIndexBytesMax: 0 });
    const { store, put, resume, deleteRange, keys } = await scene();
    for (const key of ['a', 'z']) await put(key);
    await (await store.frozen()).close();
    await deleteRange();
    for (const key of again) await put(key);
    using hides = vi.spyOn(PendingDeletions.prototype, 'hides');
    expect(await keys()).toEqual(['a', ...again, 'z']);
    expect(hides.mock.results.filter(({ value }) => value)).toHaveLength(again.length === 2 ? 1 : 0);
    await resume();
  });

  it('puts and a lease expiry are applied, also in the deleted range', async () => {
    const { replica, store, put, resume, deleteRange, keys } = await scene();
    await put('k9', OTHER);
    expect(await deleteRange()).toMatchObject({ revision: 13, response: { deleteRange: { deleted: 10 } } });
    expect(await isWaiting(store.massDeletion as Promise<void>)).toBe(true);
    // The sweep has reached k0, but not k7 and k8.
    for (const [key, lease] of [
      ['a', OTHER],
      ['k0', 0n],
      ['k7', OTHER],
      ['k8', 0n],
    ] as const) {
      expect(await put(key, lease)).toMatchObject({ error: undefined, response: { put: { prevKv: undefined } } });
      expect(store.current(key)?.kv).toMatchObject({ version: 1, createRevision: store.revision });
    }
    expect(await keys()).toEqual(['a', 'k0', 'k7', 'k8']);
    // The lease's key k9 is deleted already, so it gets no second event.
    expect((await replica.run(CommandKind.leaseExpire, encodeLeaseIds([OTHER]))).revision).toBe(18);
    expect([await keys(), store.leaseCount]).toEqual([['k0', 'k8'], 1]);
    expect(await isWaiting(store.massDeletion as Promise<void>)).toBe(true);

    await resume();
    expect([await keys(12), await keys(13), await keys(), store.keyCount]).toEqual([DELETED, [], ['k0', 'k8'], 2]);
    const history = await store.history(13, 18, 99, false);
    expect(history.map(({ events }) => events.map(({ type, kv }) => `${type} ${kv.key}`))).toEqual([
      DELETED.map((key) => `delete ${key}`),
      ...['a', 'k0', 'k7', 'k8'].map((key) => [`put ${key}`]),
      ['delete a', 'delete k7'],
    ]);
  });

  it('a checked revocation waits, and is not refused because of deleted keys', async () => {
    const { replica, store, put, resume, deleteRange } = await scene();
    await put('a', LEASE);
    await deleteRange();
    const check = encodeCheck({ id: LEASE, grantIndex: 1, version: 0, permitted: PERMITTED });
    const revoked = replica.run(CommandKind.leaseRevokeChecked, check);
    expect([await isWaiting(revoked), store.leaseCount]).toEqual([true, 2]);
    await resume();
    expect([(await revoked).error, store.leaseCount, store.keyCount]).toEqual([undefined, 1, 0]);
  });

  it('a new grant of the lease that is being swept waits, but not that of another lease', async () => {
    const { replica, store, grant, put, resume, keys } = await scene();
    await replica.run(CommandKind.leaseRevoke, LeaseRevokeRequest.encode({ ID: LEASE }));
    expect((await grant(9n)).error).toBeUndefined();
    const granted = grant(LEASE);
    expect([await isWaiting(granted), store.lease(LEASE)]).toEqual([true, undefined]);
    await resume();
    expect((await granted).error).toBeUndefined();
    await put('k9', LEASE);
    expect([await keys(), store.leaseKeys(LEASE).map(String)]).toEqual([['k9'], ['k9']]);
  });

  it('the permission check of a lease sees only keys that exist', async () => {
    const { store, put, resume, deleteRange } = await scene();
    await deleteRange();
    await put('k5');
    expect(store.leaseKeyOutside(LEASE, PERMITTED)).toBeUndefined();
    await put('k9', LEASE);
    expect(store.leaseKeyOutside(LEASE, PERMITTED)).toBe('k9');
    expect(store.leaseKeyOutside(LEASE, [{ start: 'k9', end: 'l' }])).toBeUndefined();
    await put('k9', OTHER);
    expect([LEASE, OTHER].map((id) => store.leaseKeyOutside(id, PERMITTED))).toEqual([undefined, 'k9']);
    await resume();
  });
});
