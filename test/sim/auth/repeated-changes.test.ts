// Deployment jobs repeat administrative requests. One that changes nothing must disturb no client.

import { expect, it, onTestFinished, vi } from 'vitest';
import { enableAuthentication, JWT_CONFIG } from '../../../jepsen-lite/sim/authentication.js';
import { peerUrlOf, SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { Exchange } from '../../../jepsen-lite/workloads/exchange.js';
import { Type as PermissionType } from '../../../proto/gen/permission.js';
import { AlarmAction, AlarmType } from '../../../proto/gen/rpc.js';
import { RPCS } from '../../../proto/gen/rpcs.js';
import type { MethodDescriptor } from '../../../proto/wire.js';
import { errors } from '../../../src/errors.js';
import { UserTable } from '../../../src/mvcc/tables/user-table.js';
import type { Node } from '../../../src/node/reopening-node.js';

type Request = readonly [name: keyof typeof RPCS, fields: object];

const WAIT_MS = 60_000;
const key = Buffer.from('job/config');
const JOB = { name: 'job', password: 'unchanged' };
const GRANT = { name: 'job', perm: { permType: PermissionType.READWRITE, key } };

const SETUP: readonly Request[] = [
  ['Auth.userAdd', JOB],
  ['Auth.userAdd', { name: 'by-certificate', options: { noPassword: true } }],
  ['Auth.roleAdd', { name: 'job' }],
];

const REPEATABLE: readonly Request[] = [
  ['Auth.userChangePassword', JOB],
  ['Auth.userChangePassword', { name: 'by-certificate', password: 'ignored' }],
  ['Auth.roleGrantPermission', GRANT],
  ['Auth.userGrantRole', { user: 'job', role: 'job' }],
  ['Auth.authEnable', {}],
  ['Limits.set', { limit: { name: 'job', prefix: Buffer.from('job/'), keys: 10, watches: 1 } }],
  ['Maintenance.alarm', { action: AlarmAction.DEACTIVATE, alarm: AlarmType.NOSPACE }],
  ['Maintenance.alarm', { action: AlarmAction.DEACTIVATE, alarm: AlarmType.CORRUPT }],
  ['Routing.add', { rule: { prefix: Buffer.from('rides/'), segments: 1 } }],
  ['Placement.set', { prefixes: [Buffer.from('vienna/')], regions: ['eu'] }],
  ['Placement.pinSequencer', { region: 'eu' }],
  ['Partitions.balance', {}],
  ['Upgrade.finish', {}],
];

async function start() {
  const cluster = new SimCluster(1, 3, { ...JWT_CONFIG, partitions: 0, grows: true, region: 'eu' });
  await cluster.startAll();
  await enableAuthentication(cluster);
  const admin = cluster.connection('admin');
  const send = async (requests: readonly Request[]): Promise<void> => {
    for (const [name, fields] of requests) {
      const method = RPCS[name] as unknown as MethodDescriptor<object, object, object, object>;
      await cluster.world.wait(admin.unary(method, fields, 'write', { timeoutMs: WAIT_MS }), WAIT_MS);
    }
  };
  await send(SETUP);
  const { services } = cluster.node('n1') as Node;
  return { cluster, services, send };
}

it('repeated requests end no stream or token, and cause no election or change of routes', async () => {
  const { cluster, services, send } = await start();
  const { world } = cluster;
  const { system, groups } = services.router;
  const requests: Request[] = [
    ...REPEATABLE,
    ['Cluster.memberUpdate', { ID: services.memberId, peerURLs: [peerUrlOf('n1')] }],
  ];
  const state = () => ({
    users: [system.store.users.revision, system.store.users.fence],
    routes: services.router.routes.view.rank,
    groups: [system, ...groups].map((group) => [group.leadership.term, group.status().conf]),
  });
  await send(requests);
  await world.advance(20_000);
  const job = cluster.connection('job', { credentials: { username: JOB.name, password: JOB.password } });
  const watch = new Exchange(job, RPCS['Watch.watch']);
  await world.wait(watch.next({ createRequest: { key } }), WAIT_MS);
  const before = state();

  await send([...requests, ['KV.put', { key }]]);
  await world.advance(5_000);
  expect(state()).toEqual(before);
  expect((await world.wait(watch.next(), WAIT_MS)).events).toHaveLength(1);
  expect(cluster.failures).toEqual([]);
});

it('a repeated alarm that stops all writes invalidates no token', async () => {
  const { services, send } = await start();
  const { store } = services.router.system;
  const alarm = { memberID: 0n, alarm: AlarmType.CORRUPT };
  const activate: Request = ['Maintenance.alarm', { ...alarm, action: AlarmAction.ACTIVATE }];
  const { revision } = store.users;
  await send([activate, activate, ['Auth.authStatus', {}]]);
  expect([store.users.revision, store.alarms]).toEqual([revision + 1, [alarm]]);
  await expect(send([['KV.put', { key }]])).rejects.toThrow('corrupt cluster');
});

it('neither a password change nor its repetition succeeds before every partition has the fence', async () => {
  const { cluster, send } = await start();
  onTestFinished(() => void vi.restoreAllMocks());
  // The first mock keeps the background job from raising the fence.
  vi.spyOn(UserTable.prototype, 'raiseFence').mockImplementation(() => {});
  for (const name of cluster.names)
    vi.spyOn((cluster.node(name) as Node).services.router.main, 'propose').mockRejectedValue(errors.corrupt());
  const change: Request = ['Auth.userChangePassword', { ...JOB, password: 'other' }];
  await expect(send([change])).rejects.toThrow(errors.corrupt().message);
  await expect(send([change])).rejects.toThrow(errors.corrupt().message);
});

it('a request that differs from the stored state takes effect', async () => {
  const { services, send } = await start();
  const { users } = services.router.system.store;
  await send([['Auth.roleGrantPermission', GRANT]]);
  const { revision } = users;
  await send([
    ['Auth.userChangePassword', { ...JOB, password: 'other' }],
    ['Auth.userChangePassword', JOB],
    ['Auth.roleGrantPermission', { ...GRANT, perm: { permType: PermissionType.READ, key } }],
    ['Auth.roleGrantPermission', { ...GRANT, perm: { key, rangeEnd: Buffer.from('k') } }],
    // This read waits for n1 to apply the changes.
    ['Auth.authStatus', {}],
  ]);
  expect(users.revision).toBe(revision + 4);
});
