// A client that stays open keeps no reference to the objects that have been closed.

import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

it('closed objects are collected, although their client, session, signal and streams live on', async () => {
  const cluster = new SimCluster(1, 1);
  const { world } = cluster;
  await cluster.startAll();
  const client = cluster.client('app');
  const { signal } = new AbortController();
  const shared = await world.wait(client.lease.session(), 5_000);
  const group = client.ownership.group('group');
  await world.wait(Promise.all([group.add(['cell']), client.watch.key('stays').ready]), 5_000);

  const closed = new Map<string, WeakRef<object>>();
  const use = async <T extends object>(name: string, opening: T | Promise<T>, close: (object: T) => unknown) => {
    const object = await opening;
    closed.set(name, new WeakRef(object));
    await client.kv.put('elsewhere', '');
    await close(object);
  };
  const close = (object: { close(): unknown }): unknown => object.close();
  const useAll = async (): Promise<void> => {
    await use('watch', client.watch.key('a', { signal }), close);
    await use('cache', client.cache('a/', { signal }), close);
    await use('namespace', client.namespace('a/'), close);
    await use('session', client.lease.session(10, { signal }), close);
    await use('session with a grace period', client.lease.session(10, { graceMs: 500 }), close);
    await use('lock', client.lock.acquire('lock', shared, { signal }), (lock) => lock.release());
    await use('leadership', client.election.campaign('election', '', shared, { signal }), (held) => held.resign());
    await use('counter', client.counter.mergeable('counter'), close);
    await use('registration', client.registry.register('service', 'a', 0), close);
    await use('instance list', client.registry.watch('service', { signal }), close);
    await use('directory', group.directory({ signal }), close);
    await use('router', group.router({ signal }), close);
    const joining = group.join({ name: 'a', session: () => client.lease.session() }, () => {});
    await use('worker', joining, (worker) => worker.leave());
    const stop = new AbortController();
    const handler = (): void => stop.abort();
    closed.set('handler of a queue', new WeakRef(handler));
    await client.queue.open('queue').enqueue(0);
    await client.queue.open('queue').work(shared, handler, { signal: stop.signal, onSync: handler });
  };
  await world.wait(useAll(), 60_000);
  // The simulator keeps cancelled timers until they are due.
  await world.advance(15_000);
  await new Promise((resolve) => setImmediate(resolve));
  collectGarbage();
  expect([...closed].flatMap(([name, reference]) => (reference.deref() === undefined ? [] : name))).toEqual([]);
  expect([shared.alive, signal.aborted]).toEqual([true, false]);
  cluster.closeClients();
});
