import { afterEach, expect, it } from 'vitest';
import { Type as PermissionType } from '../../proto/gen/permission.js';
import { FakeCaller } from '../../test/support/fakes/call.js';
import { FakeNode } from '../../test/support/fakes/node.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import { UserAction } from '../mvcc/tables/user-table.js';
import { createMetrics } from '../observability/metrics.js';
import { createApi } from './api.js';
import { createMethods } from './methods.js';

const usual = { ...limits };
afterEach(() => void Object.assign(limits, usual));

/** A keep-alive stream of the user `writer`. All leases belong to `owner`, and `isPermitted` tells about their keys. */
async function renewing(owner: string | undefined, isPermitted = (): boolean => true) {
  const node = await FakeNode.create();
  const call = new FakeCaller(createMethods(createApi(node.services)));
  const { auth, lessor } = node.services;
  const inspect = () => ({
    isPermitted: isPermitted(),
    owner: owner === undefined ? owner : { name: owner, revision: 0 },
  });
  Object.assign(lessor, { inspectHere: inspect, inspect: async () => inspect() });
  for (const user of ['root', 'writer']) {
    const password = await auth.hashOf({ password: user, hashedPassword: '' });
    await auth.change(UserAction.addUser, { user, password });
    await auth.change(UserAction.addRole, { role: user });
    await auth.change(UserAction.grantRole, { user, role: user });
  }
  const permission = { permType: PermissionType.WRITE, key: Buffer.of(0), rangeEnd: Buffer.of(0) };
  await auth.change(UserAction.grantPermission, { role: 'writer', permission });
  await auth.enable();
  const token = await auth.authenticate('writer', 'writer');
  const stream = call.stream('/etcdserverpb.Lease/LeaseKeepAlive', {}, { token });
  const renew = async (ID: bigint): Promise<void> => {
    node.leases.set(ID, 10);
    stream.write({ ID });
    await node.scheduler.settle();
  };
  return { node, stream, renew };
}

it.each(['anna', undefined])('checks the keys of a lease of %s at every renewal', async (owner) => {
  let isPermitted = true;
  const { stream, renew } = await renewing(owner, () => isPermitted);
  await renew(5n);
  isPermitted = false;
  await renew(5n);
  expect([stream.sent.length, stream.status?.code]).toEqual([1, errors.permissionDenied().code]);
});

it('counts the checked leases that a stream drops from its full cache', async () => {
  Object.assign(limits, { leasesCheckedMax: 2 });
  const { node, renew } = await renewing('writer');
  for (const ID of [5n, 6n, 5n, 7n]) await renew(ID);
  const text = await createMetrics(node.services, { process: false }).text();
  expect(text).toContain('hexkeep_cache_evictions_total{kind="lease_permissions"} 2\n');
});
