// The counter recipes and the service registry against real servers.

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Client, Code } from '../../src/client/index.js';
import { run } from '../kvctl/run.js';
import { Cluster } from '../support/harness/cluster.js';

const times = <T>(count: number, make: (i: number) => T): T[] => Array.from({ length: count }, (_, i) => make(i));
const WITHIN = { timeout: 15_000 };

describe.each(['etcd', 'hexkeep'] as const)('%s', (kind) => {
  let cluster: Cluster;
  let clients: [Client, Client];

  beforeAll(async () => {
    cluster = await Cluster.start({ kind, size: 1 });
    clients = [new Client({ endpoints: cluster.endpoints }), new Client({ endpoints: cluster.endpoints })];
  });

  afterAll(async () => {
    for (const client of clients) client.close();
    await cluster.close();
  });

  it(
    kind === 'etcd' ? 'says that it has no atomic add' : 'adds through the library, kvctl and the gateway',
    async () => {
      const added = await clients[0].kv.add('plain', 2).catch((error: unknown) => error);
      const command = await run('kvctl', [`--endpoints=${cluster.endpoints[0]}`, 'add', 'plain']);
      if (kind === 'etcd') {
        expect(added).toMatchObject({ code: Code.unimplemented });
        expect(command).toMatchObject({ code: 1, stderr: expect.stringContaining('no atomic add') });
        expect(await clients[0].kv.get('plain')).toBeUndefined();
        return;
      }
      expect([added, command]).toMatchObject([{ sum: 2n }, { code: 0, stdout: '3\n' }]);
      const body = JSON.stringify({ success: [{ request_add: { key: btoa('plain'), delta: '-4' } }] });
      const response = await fetch(`http://${cluster.endpoints[0]}/v3/kv/txn`, { method: 'POST', body });
      expect(await response.json()).toMatchObject({ responses: [{ response_add: { sum: '-1' } }] });
    },
  );

  it('counts concurrent adds, respects bounds and keeps a lease', async () => {
    const { id: lease } = await clients[0].lease.grant(60);
    await clients[0].kv.put('n', '0', { lease });
    const sums = await Promise.all(clients.flatMap(({ counter }) => times(10, () => counter.open('n').add())));
    expect(sums.sort((a, b) => a - b)).toEqual(times(20, (i) => i + 1));
    await expect(clients[0].counter.open('n').add(-21, { min: 0 })).rejects.toMatchObject({ code: Code.outOfRange });
    expect(await clients[0].kv.get('n')).toMatchObject({ value: Buffer.from('20'), lease });
  });

  it('hands out unique numbers', async () => {
    const sequences = clients.map(({ counter }) => counter.sequence('ids', { blockSize: 7 }));
    expect(new Set(await Promise.all(sequences.flatMap((ids) => times(30, () => ids.next())))).size).toBe(60);
  });

  it('limits the rate, and opens a new window', async () => {
    const limiters = clients.map(({ counter }) => counter.rateLimiter('rate', { limit: 3, windowSeconds: 5 }));
    const startMs = performance.now();
    const granted = await Promise.all(limiters.flatMap((limiter) => times(4, () => limiter.tryAcquire())));
    expect(granted.filter(Boolean)).toHaveLength(3);
    await limiters[0]?.acquire(3, { timeoutMs: 15_000 });
    expect(performance.now() - startMs).toBeGreaterThan(5_000);
  });

  it('merges the counts of a running and a crashed process', async () => {
    const crashed = clients[0].counter.mergeable('drivers');
    crashed.add(5);
    await crashed.flush();
    crashed.abandon();
    const running = clients[1].counter.mergeable('drivers', { syncMs: 20, foldAfterMs: 50 });
    running.add(-2);
    await expect.poll(() => clients[0].kv.getText('drivers/base'), WITHIN).toMatch(/^5 0\n/);
    await running.close();
    expect([running.value, (await clients[0].kv.prefix('drivers/')).count]).toEqual([3, 1]);
  });

  it('lists an instance again after its lease is revoked, and not after it closes', async () => {
    using live = await clients[1].registry.watch('api');
    const registration = await clients[0].registry.register('api', 'a', { port: 1 }, { ttlSeconds: 5 });
    await registration.update({ port: 2 });
    const before = await clients[1].kv.get('api/a');
    await clients[1].lease.revoke(before?.lease ?? 0n);
    await expect.poll(() => live.instances[0]?.revision ?? 0, WITHIN).toBeGreaterThan(before?.modRevision ?? 0);
    expect(live.instances).toMatchObject([{ id: 'a', info: { port: 2 } }]);
    await registration.close();
    await expect.poll(() => live.instances, WITHIN).toEqual([]);
  });
});
