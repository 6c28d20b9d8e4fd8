// Writes with idempotency keys, seen by clients of a whole cluster (section G of docs/design/rules.md).

import { describe, expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { op, when } from '../../../src/client/index.js';
import { limits } from '../../../src/limits.js';

const KEYS = ['k1', 'k2', 'k3', 'k4', 'k5', 'k6'];
const CALL_MS = 10_000;

async function started(partitions: number): Promise<SimCluster> {
  const cluster = new SimCluster(3, 3, { partitions });
  await cluster.startAll();
  return cluster;
}

/** Number of idempotency records in a node's groups. */
function idempotencyRecordsAt(cluster: SimCluster, name: string): number {
  const router = cluster.node(name)?.services.router;
  if (router === undefined) throw new Error(`${name} does not run`);
  const groups = new Set([router.system, ...router.groups]);
  return [...groups].reduce((sum, { store }) => sum + store.idempotency.callers, 0);
}

describe.each([1, 4])('a retried write, with %i partitions', (partitions) => {
  it('has no effect if the first attempt had none', async () => {
    const cluster = await started(partitions);
    const { world } = cluster;
    const { kv } = cluster.client('c');
    const cleanUp = () => world.wait(kv.deletePrefix('k', { idempotencyKey: 'clean up' }), CALL_MS);
    const create = () => {
      const txn = kv
        .txn()
        .if(when.exists('k1'))
        .do(...KEYS.map((key) => op.put(key, 'late')));
      return world.wait(txn.commit({ idempotencyKey: 'create' }), CALL_MS);
    };
    const first = [await cleanUp(), await create()] as const;
    await world.wait(kv.put('k1', 'mine'), CALL_MS);
    // The idempotency record survives restarts and leader changes.
    for (const name of cluster.names) {
      cluster.crash(name);
      void cluster.start(name);
      await world.until('it serves', 20_000, () => cluster.serves(name));
    }
    const again = [await cleanUp(), await create()] as const;
    expect([first[0].deleted, first[1].succeeded]).toEqual([0, false]);
    expect([again[0].deleted, again[1].succeeded]).toEqual([0, false]);
    expect([again[0].revision, again[1].header?.revision]).toEqual([first[0].revision, first[1].header?.revision]);
    const { kvs } = await world.wait(kv.prefix('k'), CALL_MS);
    cluster.closeClients();
    expect(kvs.map(({ value }) => Buffer.from(value).toString())).toEqual(['mine']);
  });

  it('joins the first attempt while that is in flight on another member', async () => {
    const cluster = await started(partitions);
    const { world } = cluster;
    const add = (name: string) => {
      const { kv } = cluster.client(name, { endpoints: [`${name}:2379`] });
      return kv
        .txn()
        .do(...KEYS.map((key) => op.put(key, 'x')))
        .commit({ idempotencyKey: 'add' });
    };
    const answers = await world.wait(Promise.all(cluster.names.map(add)), CALL_MS);
    expect(new Set(answers.map(({ header }) => header?.revision)).size).toBe(1);
    const { kvs } = await world.wait(cluster.client('c').kv.prefix('k'), CALL_MS);
    cluster.closeClients();
    expect(kvs.map(({ version }) => version)).toEqual(KEYS.map(() => 1));
  });

  it('has its idempotency record deleted on every member after the retention time', async () => {
    const cluster = await started(partitions);
    const { world } = cluster;
    const { kv } = cluster.client('c');
    const puts = KEYS.map((key) => op.put(key, 'x'));
    await world.wait(
      kv
        .txn()
        .do(...puts)
        .commit({ idempotencyKey: 'all' }),
      CALL_MS,
    );
    await world.wait(kv.put('k1', 'x', { idempotencyKey: 'one' }), CALL_MS);
    cluster.closeClients();
    await world.advance(limits.idempotencyRetentionMs / 2);
    expect(cluster.names.map((name) => idempotencyRecordsAt(cluster, name))).toEqual([2, 2, 2]);
    await world.advance(limits.idempotencyRetentionMs);
    // The next leader also knows the age of the records.
    const { leader } = cluster;
    cluster.crash(leader as string);
    await world.advance(limits.idempotencyRetentionMs);
    const others = cluster.names.filter((name) => name !== leader);
    expect(others.map((name) => idempotencyRecordsAt(cluster, name))).toEqual([0, 0]);
  });
});
