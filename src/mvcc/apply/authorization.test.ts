// Tests the authorization checks at apply time: the caller's role, whether permissions were revoked since the request
// was authorized (the fence), and the keys that a lease revocation may delete (U5 to U7).

import { beforeEach, describe, expect, it } from 'vitest';
import { Type as PermissionType } from '../../../proto/gen/permission.js';
import { Placement } from '../../../proto/gen/placement.js';
import { AlarmRequest, CompactionRequest, LeaseGrantRequest, PutRequest } from '../../../proto/gen/rpc.js';
import { TxnDecision } from '../../../proto/gen/txn.js';
import { ClusterVersionChange } from '../../../proto/gen/upgrade.js';
import type { Caller, UserChangeInit } from '../../../proto/gen/users.js';
import { EMPTY } from '../../../proto/wire.js';
import { encodeIncarnation } from '../../../test/support/fakes/cluster-version.js';
import { MemoryState } from '../../../test/support/fakes/memory-state.js';
import { Replica } from '../../../test/support/fakes/replica.js';
import { encodeLeaseLives, encodeOwnedGrant, encodeRegistration } from '../format/command.js';
import { type Interval, isKeyWithin, NO_END } from '../format/key-range.js';
import { CommandKind } from '../state-machine-types.js';
import { LeaseTable } from '../tables/lease-table.js';
import { encodeUserChange, UserAction } from '../tables/user-table.js';
import { encodeCheck, withCaller } from './authorization.js';

const SERVER: Caller = { user: '', since: 0, isServer: true };
const ANONYMOUS: Caller = { ...SERVER, isServer: false };
const STALE = 'etcdserver: revision of auth store is old';
const DENIED = 'etcdserver: permission denied';
const LEASE = 7n;

let replica: Replica;

const outcome = async (kind: CommandKind, payload: Uint8Array, fence = 0): Promise<string> =>
  (await replica.run(kind, payload, 0, fence)).error?.message ?? 'ok';
const change = (action: UserAction, init: Omit<UserChangeInit, 'action'>, caller = SERVER): Promise<string> =>
  outcome(CommandKind.changeUsers, withCaller(encodeUserChange(action, init), caller));
const put = (key: string, lease = 0n, fence = 0): Promise<string> =>
  outcome(CommandKind.put, PutRequest.encode({ key: Buffer.from(key), lease }), fence);
const permission = (permType: PermissionType, key = 'k') => ({
  role: 'r',
  permission: { permType, key: Buffer.from(key) },
});

async function enable(): Promise<void> {
  for (const user of ['root', 'admin']) {
    await change(UserAction.addUser, { user, password: 'old' });
    await change(UserAction.grantRole, { user, role: 'root' });
  }
  await change(UserAction.addRole, { role: 'r' });
  await change(UserAction.grantPermission, permission(PermissionType.READWRITE));
  await change(UserAction.grantRole, { user: 'admin', role: 'r' });
  await change(UserAction.enable, { secret: Buffer.from('s') });
}

async function restart(between?: (state: MemoryState) => Promise<void>): Promise<void> {
  await replica.store.close();
  await between?.(replica.state);
  replica = await Replica.on(replica.state);
}

beforeEach(async () => {
  replica = await Replica.on();
});

it('U5, U6: the caller and the fence are ignored while members of earlier releases may apply the log', async () => {
  await enable();
  expect(await change(UserAction.revokeRole, { user: 'admin', role: 'r' }, ANONYMOUS)).toBe('ok');
  expect([replica.store.users.fence, await put('k')]).toEqual([0, 'ok']);
});

describe('with authentication enabled', () => {
  beforeEach(async () => {
    await replica.run(CommandKind.changeMember, encodeIncarnation(1n));
    await enable();
  });

  it.each([
    ['users', CommandKind.changeUsers, encodeUserChange(UserAction.addRole, { role: 'new' })],
    ['an alarm', CommandKind.alarm, AlarmRequest.encode({})],
    ['a compaction', CommandKind.compact, CompactionRequest.encode({ revision: 1 })],
    ['the cluster version', CommandKind.raiseClusterVersion, ClusterVersionChange.encode({ clusterVersion: 6 })],
    ['members', CommandKind.changeMember, encodeIncarnation(1n)],
    ['placement', CommandKind.place, Placement.encode({ replicationFactor: 3 })],
  ])('U5: a command about %s requires the root role at apply time', async (_, kind, payload) => {
    const admin = { user: 'admin', since: replica.store.users.users.get('admin')?.since ?? 0, isServer: false };
    const run = (caller: Caller) => outcome(kind, withCaller(payload, caller));
    expect(await run(ANONYMOUS)).toBe('etcdserver: user name is empty');
    expect(await run(admin)).toBe('ok');
    await change(UserAction.revokeRole, { user: 'admin', role: 'root' });
    expect(await run(admin)).toBe(DENIED);
    await change(UserAction.grantRole, { user: 'admin', role: 'root' });
    await change(UserAction.changePassword, { user: 'admin', password: 'new' });
    expect(await run(admin)).toBe('etcdserver: invalid auth token');
  });

  it.each<[string, UserAction, Omit<UserChangeInit, 'action'>, string]>([
    ['a deleted user', UserAction.deleteUser, { user: 'admin' }, STALE],
    ['a new password', UserAction.changePassword, { user: 'admin', password: 'new' }, STALE],
    ['a revoked role', UserAction.revokeRole, { user: 'admin', role: 'r' }, STALE],
    ['a deleted role', UserAction.deleteRole, { role: 'r' }, STALE],
    ['a revoked permission', UserAction.revokePermission, permission(PermissionType.READ), STALE],
    ['a narrowed permission', UserAction.grantPermission, permission(PermissionType.READ), STALE],
    ['a repeated permission', UserAction.grantPermission, permission(PermissionType.READWRITE), 'ok'],
    ['a new permission', UserAction.grantPermission, permission(PermissionType.READ, 'other'), 'ok'],
    ['a new user', UserAction.addUser, { user: 'new' }, 'ok'],
  ])(
    'U6: a write that was authorized earlier is rejected only after a loss of permissions: %s',
    async (_, action, init, expected) => {
      const { fence } = replica.store.users;
      expect(await change(action, init)).toBe('ok');
      await restart();
      expect(await put('k', 0n, fence)).toBe(expected);
      expect(await put('k', 0n, replica.store.users.fence)).toBe('ok');
    },
  );

  it('U6: anonymous requests and transaction commits from before authentication was enabled are rejected', async () => {
    expect(await put('k')).toBe(STALE);
    expect(await outcome(CommandKind.leaseGrant, LeaseGrantRequest.encode({ ID: LEASE, TTL: 5 }))).toBe(STALE);
    const decide = (fenceBelow: number) =>
      outcome(CommandKind.txnDecide, TxnDecision.encode({ name: { term: 1, number: 1 }, fenceBelow }));
    const { fence } = replica.store.users;
    expect([await decide(fence), await decide(fence + 1)]).toEqual([STALE, 'ok']);
  });
});

it("U6: a partition's fence never decreases", async () => {
  for (const fence of [9, 4]) await outcome(CommandKind.raiseFence, EMPTY, fence);
  await restart();
  expect([await put('k', 0n, 8), await put('k', 0n, 9)]).toEqual([STALE, 'ok']);
});

describe('U7: permission-checked lease revocation', () => {
  const OWNER = { name: 'älice', revision: 3 };
  const LIFE = { id: LEASE, grantIndex: 1 };
  const check = (version: number) => encodeCheck({ ...LIFE, version, permitted: [{ start: 'a', end: 'b' }] });
  const grant = () => replica.run(CommandKind.leaseGrantOwned, encodeOwnedGrant({ ID: LEASE, TTL: 5 }, OWNER));

  it('a revocation deletes no key outside its permissions', async () => {
    await grant();
    for (const key of ['a1', 'b1']) await put(key, LEASE);
    expect(await outcome(CommandKind.leaseRevokeChecked, check(0))).toBe(DENIED);
    await put('b1');
    expect(await outcome(CommandKind.leaseRevokeChecked, check(0))).toBe('ok');
    expect(replica.store.keyCount).toBe(1);
  });

  it('a revocation is rejected if a partition has registered or reopened since its check', async () => {
    await grant();
    await replica.run(CommandKind.leaseRegister, encodeRegistration(2, [LIFE]));
    expect(await outcome(CommandKind.leaseRevokeChecked, check(0))).toContain('while it was checked');
    await replica.run(CommandKind.leaseRaiseVersion, check(0));
    await restart();
    expect(replica.store.lease(LEASE)).toMatchObject({ owner: OWNER, partitions: [2] });
    expect(await outcome(CommandKind.leaseRevokeChecked, check(1))).toContain('while it was checked');
    expect(await outcome(CommandKind.leaseRevokeChecked, check(2))).toBe('ok');
  });

  it('a lease stub that a revocation has closed accepts no new key until it is reopened at a higher lease version', async () => {
    await replica.run(CommandKind.leaseStub, encodeLeaseLives([LIFE]));
    await put('b1', LEASE);
    expect(await outcome(CommandKind.leaseCloseStub, check(1))).toBe(DENIED);
    await put('b1');
    await put('a1', LEASE);
    expect(await outcome(CommandKind.leaseCloseStub, check(1))).toBe('ok');
    await restart();
    await replica.run(CommandKind.leaseStub, encodeLeaseLives([LIFE]));
    await replica.run(CommandKind.leaseReopenStub, check(1));
    expect([await put('a1', LEASE), await put('b1', LEASE)]).toEqual(['ok', 'etcdserver: requested lease not found']);
    await replica.run(CommandKind.leaseReopenStub, check(2));
    expect(await put('b1', LEASE)).toBe('ok');
  });

  it('the index of a large lease finds a forbidden key exactly when there is one', () => {
    const table = new LeaseTable();
    table.grant(new MemoryState().batch(), LEASE, 5, 1);
    const permitted: Interval[] = [
      { start: 'b', end: 'c' },
      { start: 'd', end: 'd\0' },
      { start: 'f', end: NO_END },
    ];
    for (let i = 0; i < 500; i++) table.attach(LEASE, `${i % 2 === 0 ? 'b' : 'g'}${i}`);
    expect(table.keyOutside(LEASE, permitted)).toBeUndefined();
    for (const name of ['a', 'b', 'c', 'd', 'd\0', 'e', 'f', '\xff']) {
      table.attach(LEASE, name);
      expect([name, table.keyOutside(LEASE, permitted)]).toEqual([
        name,
        isKeyWithin(permitted, name) ? undefined : name,
      ]);
      table.detach(LEASE, name);
    }
    expect([table.keyOutside(LEASE, permitted.slice(0, 2)), table.keyOutside(LEASE, [])]).toEqual(['g1', 'b0']);
  });
});
