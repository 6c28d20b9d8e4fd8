import { beforeEach, expect, it, type MockInstance, vi } from 'vitest';
import { KVService, RangeRequest } from '../../proto/gen/rpc.js';
import { FakeCaller, FakeContext } from '../../test/support/fakes/call.js';
import { FakeNode } from '../../test/support/fakes/node.js';
import { errors } from '../errors.js';
import { UserAction } from '../mvcc/tables/user-table.js';
import { CallRecord } from '../rpc/call-record.js';
import type { RpcMethod } from '../rpc/handlers.js';
import { MemoryBudget } from '../rpc/memory-budget.js';
import type { RecordFile } from '../runtime/ports.js';
import { createApi } from './api.js';
import { Audit } from './audit/audit.js';
import { createMethods } from './methods.js';

const TTL_SECONDS = 5;

let node: FakeNode;
let identify: MockInstance;
let records: string[];
let call: FakeCaller;
/** Runs a get that has arrived, and has been charged to its user's memory account. */
let serve: () => Promise<unknown>;

beforeEach(async () => {
  node = await FakeNode.create({ authToken: { ttlSeconds: TTL_SECONDS } });
  const { auth, runtime } = node.services;
  records = [];
  const file = { write: (record: string) => void records.push(record) } as unknown as RecordFile;
  const api = createApi(node.services, new Audit(node.services, file, 'verb=read,renew'));
  const methods = createMethods(api, undefined, new MemoryBudget(2 ** 28, runtime.timers));
  call = new FakeCaller(methods);
  const range = methods.find(({ path }) => path === KVService.range.path) as RpcMethod & { kind: 'unary' };
  const password = await auth.hashOf({ password: 'secret', hashedPassword: '' });
  await auth.change(UserAction.addRole, { role: 'root' });
  for (const user of ['root', 'anna']) {
    await auth.change(UserAction.addUser, { user, password });
    await auth.change(UserAction.grantRole, { user, role: 'root' });
  }
  await auth.enable();
  const raw = RangeRequest.encode({ key: Buffer.from('k') });
  const caller = new FakeContext(raw, { token: await auth.authenticate('anna', 'secret') });
  const context = Object.assign(caller, { record: new CallRecord(range, caller, runtime.clock.monotonicMs()) });
  identify = vi.spyOn(auth, 'identify');
  range.gate?.open(context).close();
  serve = async () => range.handler(RangeRequest.decode(raw), context);
});

it('identifies the caller once for the memory budget, the audit log and authorization', async () => {
  await serve();
  expect(identify).toHaveBeenCalledTimes(1);
  expect(records.map((record) => JSON.parse(record))).toMatchObject([{ user: 'anna', code: 'OK' }]);
});

it('rejects a call whose token expired while it waited', async () => {
  await node.scheduler.advance(1_000 * TTL_SECONDS + 1);
  await expect(serve()).rejects.toThrow(errors.invalidAuthToken().message);
});

it('rejects a call whose user was deleted while it waited', async () => {
  await node.services.auth.change(UserAction.deleteUser, { user: 'anna' });
  await expect(serve()).rejects.toThrow(errors.invalidAuthToken().message);
});

it('rejects a call whose user lost the permission while it waited', async () => {
  await node.services.auth.change(UserAction.revokeRole, { user: 'anna', role: 'root' });
  await expect(serve()).rejects.toThrow(errors.permissionDenied().message);
});

it.each(['/etcdserverpb.Lease/LeaseKeepAlive', '/hexkeep.v1.Sessions/Keep'])(
  'each renewal on %s needs a valid token, and extends it',
  async (path) => {
    const metadata = { token: await node.services.auth.authenticate('anna', 'secret') };
    node.leases.set(5n, 10);
    const renew = async (stream: ReturnType<FakeCaller['stream']>, afterMs: number): Promise<unknown[]> => {
      await node.scheduler.advance(afterMs);
      stream.write({ ID: 5n, lease: 5n });
      await node.scheduler.settle();
      return [stream.sent.length, stream.status?.code];
    };
    const open = call.stream(path, {}, metadata);
    for (const count of [1, 2, 3]) expect(await renew(open, 1_000 * TTL_SECONDS - 1)).toEqual([count, undefined]);
    expect(await renew(call.stream(path, {}, metadata), 0)).toEqual([1, undefined]);
    const { code } = errors.invalidAuthToken();
    expect(await renew(open, 1_000 * TTL_SECONDS + 1)).toEqual([3, code]);
    expect(await renew(call.stream(path, {}, metadata), 0)).toEqual([0, code]);
  },
);
