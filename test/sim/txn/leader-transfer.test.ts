// The cluster moves the system group's leadership by itself, so a transfer must not fail any transaction.

import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { KVService } from '../../../proto/gen/rpc.js';
import type { Node } from '../../../src/node/reopening-node.js';

const WAIT_MS = 60_000;
const TRANSFERS = 30;

it('applies each transaction once, without an error, whichever of its steps meets a leadership transfer', async () => {
  const cluster = new SimCluster(1, 3, { partitions: 2 });
  await cluster.startAll();
  const { world, names } = cluster;
  const client = cluster.client('c');
  const keys = Array.from({ length: 8 }, (_, i) => Buffer.from(`${i}/key`));
  const success = keys.map((key) => ({ requestPut: { key } }));
  const transfer = async (): Promise<void> => {
    const members = names.map((name) => (cluster.node(name) as Node).services);
    const from = members.find(({ router }) => router.system.leadership.isLeader);
    const to = members.find((member) => member !== from);
    await from?.router.system.transferLeadership(to?.memberId ?? 0n);
  };
  for (let i = 0; i < TRANSFERS; i++) {
    const transferred = new Promise((resolve) => world.after(i / 4, () => resolve(transfer())));
    // Without an idempotency key, the client does not retry a write whose outcome is unknown.
    await world.wait(Promise.all([client.call(KVService.txn, { success }, 'write'), transferred]), WAIT_MS);
  }
  const { kvs } = await world.wait(client.kv.from('\0'), WAIT_MS);
  expect(kvs.map(({ version }) => version)).toEqual(keys.map(() => TRANSFERS));
});
