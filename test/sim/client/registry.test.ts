// The service registry on a simulated cluster.

import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import type { Client, Instance } from '../../../src/client/index.js';
import { sleep } from '../../../src/runtime/sleep.js';

interface Scene {
  readonly a: Client;
  readonly b: Client;
  readonly cluster: SimCluster;
  sleep(ms: number): Promise<void>;
}

const scene = (body: (scene: Scene) => Promise<void>) => async (): Promise<void> => {
  const cluster = new SimCluster(1, 1, { partitions: 2 });
  await cluster.startAll();
  const [a, b] = [cluster.client('a'), cluster.client('b')];
  try {
    await cluster.world.wait(body({ a, b, cluster, sleep: (ms) => sleep(cluster.world, ms) }), 300_000);
  } finally {
    cluster.closeClients();
  }
};

const TTL = { ttlSeconds: 2 };
const textOf = (instances: readonly Instance[]): string => instances.map(({ id, info }) => `${id}=${info}`).join(' ');

it(
  'a live list follows registrations, updates and closes, and skips foreign keys',
  scene(async ({ a, b, sleep }) => {
    const { registry } = a.namespace('app/');
    await Promise.all([a.kv.put('app/api/broken', '{'), a.kv.put('app/api/v2/x', '1')]);
    const live = await b.namespace('app/').registry.watch('api');
    const seen: string[] = [];
    live.onChange((instances) => seen.push(textOf(instances)));
    const second = await registry.register('api', 'y', 1);
    await registry.register('api', 'x', 1);
    expect(await second.update(2)).toBe(true);
    expect(textOf(await registry.list('api'))).toBe('x=1 y=2');
    await second.close();
    await sleep(500);
    expect([seen, second.registered]).toEqual([['y=1', 'x=1 y=1', 'x=1 y=2', 'x=1'], false]);
    await expect(second.update(3)).rejects.toThrow('closed');
    await expect(registry.register('api', 'a/b', 1)).rejects.toThrow('id');
    await expect(registry.register('api/', 'a', 1)).rejects.toThrow('service');
    await expect(registry.register('api', 'a', undefined)).rejects.toThrow('info');
  }),
);

it(
  'an instance returns after a lost session and after its key was deleted, but not after its client closed',
  scene(async ({ a, b, cluster, sleep }) => {
    const registration = await a.registry.register('api', 'x', 1, TTL);
    const listed = async (): Promise<string> => textOf(await b.registry.list('api'));
    cluster.network.cut('a', 'n1');
    await expect(registration.update(2)).rejects.toThrow();
    await sleep(5_000);
    expect(await listed()).toBe('');
    cluster.network.healAll();
    await sleep(15_000);
    expect([await listed(), registration.registered]).toEqual(['x=2', true]);
    await b.kv.delete('api/x');
    await sleep(200);
    expect(await listed()).toBe('x=2');
    a.close();
    await sleep(3_000);
    expect([await listed(), await b.lease.list()]).toEqual(['', []]);
  }),
);

it(
  'an outage of the store that is longer than the TTL removes no instance',
  scene(async ({ a, b, cluster, sleep }) => {
    await a.registry.register('api', 'x', 1, { ttlSeconds: 5 });
    const before = await b.registry.list('api');
    cluster.crash('n1');
    await sleep(20_000);
    void cluster.start('n1');
    await sleep(20_000);
    expect(await b.registry.list('api')).toEqual(before);
  }),
);

it(
  'of two registrations with one ID, the later is listed until it closes',
  scene(async ({ a, b, sleep }) => {
    const older = await a.registry.register('api', 'x', 'old', TTL);
    const newer = await b.registry.register('api', 'x', 'new', TTL);
    const before = await b.registry.list('api');
    expect(await older.update('older')).toBe(false);
    await sleep(5_000);
    expect([await b.registry.list('api'), textOf(before), newer.registered]).toEqual([before, 'x=new', true]);
    await newer.close();
    await sleep(200);
    expect([textOf(await b.registry.list('api')), older.registered]).toEqual(['x=older', true]);
  }),
);
