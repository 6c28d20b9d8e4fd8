// A standby keeps its leases through restarts, however old they are, and gives each its full TTL at promotion.

import { expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { encodePieces, encodeSource, encodeStep } from '../../../src/mvcc/format/standby-commands.js';
import { CommandKind } from '../../../src/mvcc/state-machine-types.js';

it.each([false, true])('expires leases only after promotion (automatic partitioning: %s)', async (grows) => {
  // From version 9 on, the leader would log roles of its own between these commands.
  const cluster = new SimCluster(1, 3, { firstClusterVersion: 8, ...(grows && { grows, partitions: 0 }) });
  const { world } = cluster;
  const groupOf = (name: string) => cluster.node(name)?.services.router.groups[0] ?? expect.fail(`${name} is down`);
  const run = async (kind: CommandKind, payload: Uint8Array): Promise<void> => {
    const proposed = groupOf('n1').propose(kind, payload);
    expect((await world.wait(proposed, 5_000)).error).toBeUndefined();
  };
  const expectEverywhere = (revision: number, keyCount: number): void => {
    for (const { store } of cluster.names.map(groupOf))
      expect([store.revision, store.keyCount]).toEqual([revision, keyCount]);
  };
  await cluster.startAll();
  await run(CommandKind.standbyBegin, encodeSource(1n));
  const kv = { key: Buffer.from('k'), createRevision: 9, modRevision: 9, version: 1, lease: 7n };
  const batch = { after: 1, revision: 9, events: [{ kv }], leases: [{ ID: 7n, ttl: 5 }] };
  for (const piece of encodePieces(0, batch, 8)) await run(CommandKind.standbyChanges, piece);
  await run(CommandKind.standbyLoaded, encodeStep(1, 0));
  for (const name of cluster.names) cluster.crash(name);
  await cluster.startAll();
  await world.advance(20_000);
  expectEverywhere(9, 1);

  await run(CommandKind.standbyPromote, encodeStep(1, 0));
  await world.advance(4_500);
  expectEverywhere(9, 1);
  await world.advance(1_500);
  expectEverywhere(10, 0);
  expect(cluster.failures).toEqual([]);
});
