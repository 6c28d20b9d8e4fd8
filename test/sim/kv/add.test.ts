// Atomic adds, seen by clients of a whole cluster.

import { describe, expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { Code, op, textOf, when } from '../../../src/client/index.js';

const KEYS = ['k1', 'k2', 'k3', 'k4', 'k5', 'k6'];
const WAIT_MS = 60_000;

describe.each([1, 4])('with %i partitions', (partitions) => {
  it('concurrent transactions of adds are atomic, and applied once although the leader crashes', async () => {
    const cluster = new SimCluster(2, 3, { partitions });
    await cluster.startAll();
    const { world } = cluster;
    const { kv } = cluster.client('c', { retryWrites: true, callTimeoutMs: 30_000 }).namespace('app-');
    const addToAll = async (): Promise<number> => {
      const { responses } = await kv
        .txn()
        .do(...KEYS.map((key) => op.add(key, 1)))
        .commit();
      const sums = new Set(responses.map(({ responseAdd }) => Number(responseAdd?.sum)));
      expect(sums.size).toBe(1);
      return [...sums][0] as number;
    };
    const sums: number[] = [];
    const work = async (): Promise<void> => {
      for (let i = 0; i < 10; i++) if (sums.push(await addToAll()) === 20) cluster.crash(cluster.leader as string);
    };
    await world.wait(Promise.all(Array.from({ length: 5 }, work)), WAIT_MS);
    expect(sums.sort((a, b) => a - b)).toEqual(Array.from({ length: 50 }, (_, i) => i + 1));

    const overdraft = kv.txn().do(...KEYS.map((key) => op.add(key, key === 'k6' ? -51 : 1, { min: 0 })));
    await expect(world.wait(overdraft.commit(), WAIT_MS)).rejects.toMatchObject({ code: Code.outOfRange });
    const { kvs } = await world.wait(kv.prefix('k'), WAIT_MS);
    expect(kvs.map(({ value }) => textOf(value))).toEqual(KEYS.map(() => '50'));
    cluster.closeClients();
    expect(cluster.failures).toEqual([]);
  });

  it('a watch sees an add as a put, and a repeated idempotency key returns the first sum', async () => {
    const cluster = new SimCluster(3, 3, { partitions });
    await cluster.startAll();
    const client = cluster.client('c');
    const run = async (): Promise<void> => {
      const first = await client.kv.add('n', 2n ** 60n, { idempotencyKey: 'a' });
      await client.kv.txn().if(when.missing('n')).else(op.add('n', 1)).commit();
      expect(await client.kv.add('n', 2n ** 60n, { idempotencyKey: 'a' })).toEqual(first);
      const values: string[] = [];
      for await (const { events } of client.watch.prefix('n', { startRevision: first.revision })) {
        if (values.push(...events.map(({ kv }) => textOf(kv?.value as Uint8Array))) === 2) break;
      }
      expect(values).toEqual([`${2n ** 60n}`, `${2n ** 60n + 1n}`]);
    };
    await cluster.world.wait(run(), WAIT_MS);
    cluster.closeClients();
  });
});
