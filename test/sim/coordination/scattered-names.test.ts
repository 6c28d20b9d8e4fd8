// Locks and elections whose candidates are in several partitions still have one holder at a time, in order of arrival.

import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { ElectionService } from '../../../proto/gen/v3election.js';
import { LockService } from '../../../proto/gen/v3lock.js';
import type { Client } from '../../../src/client/index.js';

const LEASES = [1n, 2n, 3n, 4n];
const name = Buffer.alloc(0);
const keyOf = (lease: bigint): Buffer => Buffer.from(`/${lease.toString(16)}`);

it('the empty name has one lock holder and one leader', async () => {
  const cluster = new SimCluster(7, 3, { partitions: 4 });
  const { world } = cluster;
  await cluster.startAll();
  const router = cluster.node('n1')?.services.router;
  expect(new Set(LEASES.map((lease) => router?.forKey(keyOf(lease)).id)).size).toBeGreaterThan(2);

  const held: bigint[] = [];
  const clients: Client[] = LEASES.map((lease) => cluster.client(`c${lease}`));
  const [first] = clients as [Client];
  const leader = async (): Promise<string> => {
    const { kv } = await world.wait(first.call(ElectionService.leader, { name }, 'read'), 5_000);
    return Buffer.from(kv?.key ?? '').toString();
  };
  for (const [i, client] of clients.entries()) {
    const lease = LEASES[i] as bigint;
    await world.wait(client.lease.grant(600, { id: lease }), 5_000);
    const options = { timeoutMs: 600_000 };
    void client.call(LockService.lock, { name, lease }, 'write', options).then(() => held.push(lease));
    await world.advance(300);
  }
  for (const [i, lease] of LEASES.entries()) {
    expect(held).toEqual(LEASES.slice(0, i + 1));
    expect(await leader()).toBe(keyOf(lease).toString());
    await world.wait(first.call(LockService.unlock, { key: keyOf(lease) }, 'write'), 5_000);
    await world.advance(300);
  }
  await expect(leader()).rejects.toThrow('election: no leader');
  cluster.closeClients();
});
