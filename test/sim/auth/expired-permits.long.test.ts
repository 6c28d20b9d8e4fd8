// What a client without retries sees of an expired authorization lease (docs/design/access.md).

import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { as, withUsers } from '../../../jepsen-lite/sim/users.js';
import { createApi } from '../../../src/server/api.js';
import { createMethods } from '../../../src/server/methods.js';
import { FakeCaller } from '../../support/fakes/call.js';

const key = Buffer.from('dir/boss/1');

/** Bob watches a key, observes its election and waits for a lock, all at one member. */
async function start(role = 'follower') {
  const cluster = new SimCluster(1, 3);
  await withUsers(cluster);
  const wait = <T>(work: Promise<T>): Promise<T> => cluster.world.wait(work, 30_000);
  const member = cluster.names.find((name) => (name === cluster.leader) === (role === 'leader')) as string;
  const others = cluster.names.filter((name) => name !== member);
  const endpoints = others.map((name) => `${name}:2379`);
  const root = cluster.client('root', { ...as('root'), endpoints, callTimeoutMs: 20_000 });
  const services = cluster.node(member)?.services ?? expect.fail('the member is down');
  const call = new FakeCaller(createMethods(createApi(services)));
  const login = { token: await wait(services.auth.authenticate('bob', as('bob').credentials.password)) };
  const watch = call.stream('/etcdserverpb.Watch/Watch', {}, login);
  const bound = call.stream('/etcdserverpb.Watch/Watch', {}, { ...login, hasleader: 'true' });
  for (const stream of [watch, bound]) stream.write({ createRequest: { key } });
  const observer = call.stream('/v3electionpb.Election/Observe', { name: Buffer.from('dir/boss') }, login);
  await wait(root.kv.put('dir/job/1', ''));
  const lock = call.unary('/v3lockpb.Lock/Lock', { name: Buffer.from('dir/job') }, login).then(() => 'held', String);
  await cluster.world.advance(500);
  const write = async (): Promise<void> => {
    for (const value of 'abc') await wait(root.kv.put(key, value));
    await wait(root.kv.delete('dir/job/1'));
  };
  const seen = (): string[] =>
    [watch.sent.flatMap(({ events }) => events), observer.sent].map((all) => all.map(({ kv }) => kv.value).join(''));
  return { cluster, wait, member, others, root, call, login, watch, bound, observer, lock, write, seen };
}

it.each(['follower', 'leader'])('a pause of a %s ends no call and refuses none', async (role) => {
  const { cluster, wait, member, call, login, watch, bound, observer, lock, write, seen } = await start(role);
  cluster.machine(member).freeze();
  await write();
  await cluster.world.advance(10_000);
  cluster.machine(member).thaw();
  watch.write({ createRequest: { key: Buffer.from('dir/other') } });
  const range = call.stream('/etcdserverpb.KV/RangeStream', { key }, login);
  await wait(call.unary('/etcdserverpb.KV/Put', { key: Buffer.from('dir/late') }, login));
  await cluster.world.advance(5_000);
  expect([watch, bound, observer].flatMap(({ status }) => status ?? [])).toEqual([]);
  expect(watch.sent.filter(({ created, canceled }) => created && !canceled)).toHaveLength(2);
  expect([seen(), await wait(lock), range.status?.code]).toEqual([['abc', 'abc'], 'held', 0]);
});

it('an isolated member refuses requests, but ends only the watches that require a leader', async () => {
  const { cluster, wait, member, others, call, login, bound, lock, write, seen } = await start();
  for (const other of others) cluster.network.cut(member, other);
  await write();
  await cluster.world.advance(20_000);
  const read = { key, serializable: true };
  expect(await call.refusal('/etcdserverpb.KV/Range', read, login)).toBe('14 etcdserver: no leader');
  expect(bound.status?.message).toBe('etcdserver: no leader');
  cluster.network.healAll();
  await cluster.world.advance(5_000);
  expect([seen(), await wait(lock)]).toEqual([['abc', 'abc'], 'held']);
});

it('responses that were held are dropped if the permission was revoked meanwhile', async () => {
  const { cluster, wait, member, root, watch, observer, lock, write, seen } = await start();
  cluster.machine(member).freeze();
  await write();
  await wait(root.roles.revoke('r', { prefix: 'dir/' }));
  cluster.machine(member).thaw();
  await cluster.world.advance(5_000);
  expect([seen(), watch.status?.code, observer.status?.code]).toEqual([['', ''], 14, 14]);
  expect(await wait(lock)).toContain('permission denied');
});

it('an observer outlasts the loss of a permission that it does not need', async () => {
  const { cluster, wait, root, write, seen } = await start();
  await wait(root.roles.grant('r', 'read', { prefix: 'dir/boss/' }));
  await wait(root.roles.revoke('r', { prefix: 'dir/' }));
  await write();
  await cluster.world.advance(500);
  expect(seen()[1]).toBe('abc');
});
