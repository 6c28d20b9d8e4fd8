// G6: the first attempt of a write waits at a paused member until the idempotency record of its retry has expired.

import { expect, it, vi } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { type Client, op } from '../../../src/client/index.js';
import { limits } from '../../../src/limits.js';
import { CommandKind } from '../../../src/mvcc/state-machine-types.js';
import type { Node } from '../../../src/node/node.js';
import { sleep } from '../../../src/runtime/sleep.js';

it.each([
  ['a client', 3, { partitions: 1 }],
  ['a member without a replica', 4, { partitions: 2, replicationFactor: 3 }],
])('does not apply an old attempt from %s when a member resumes', async (_, size, config) => {
  const cluster = new SimCluster(1, size, { ...config, heartbeatMs: 400, electionMs: 2_000 });
  const { world, names } = cluster;
  const wait = <T>(promise: Promise<T>): Promise<T> => world.wait(promise, 200_000);
  const groupAt = (name: string) => (cluster.node(name) as Node).services.router.forKey(Buffer.from('fare'));
  await cluster.startAll();
  await world.until('the replicas are placed', 60_000, () => cluster.isPlaced);
  const clients = new Map(
    names.map((name) => [name, cluster.client('app', { endpoints: [`${name}:2379`], callTimeoutMs: 8_000 })]),
  );
  const charge = (at: string, idempotencyKey: string) =>
    wait((clients.get(at) as Client).kv.txn().do(op.add('fare', 12)).commit({ idempotencyKey }));
  const fareAt = (name: string) => wait((clients.get(name) as Client).kv.getText('fare'));
  for (const name of names) await fareAt(name);
  const paused = names.find((name) => groupAt(name).leadership.isLeader) as string;
  const other = names.find((name) => name !== paused && groupAt(name).isHere) as string;

  cluster.machine(paused).freeze();
  await charge(names.find((name) => !groupAt(name).isHere) ?? paused, 'ride 1').catch(() => {});
  await charge(other, 'ride 1');
  await world.until('the record expires', 150_000, () => groupAt(other).store.idempotency.callers === 0);
  const propose = vi.spyOn(groupAt(paused), 'propose');
  cluster.machine(paused).thaw();
  await wait(sleep(world, limits.requestTimeoutMs));
  expect(await fareAt(other)).toBe('12');
  // A proposal might be lost with the member's old connections, and so leave the fare right by chance.
  expect(propose.mock.calls.map(([kind]) => kind)).not.toContain(CommandKind.once);

  await charge(paused, 'ride 2');
  expect(await fareAt(other)).toBe('24');
  cluster.closeClients();
  expect(cluster.failures).toEqual([]);
});
