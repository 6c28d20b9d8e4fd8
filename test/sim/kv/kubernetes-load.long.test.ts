// Kubernetes-shaped load on six members, with default settings. The simulator has no CPUs, so the test
// declares the leader of the pods' partition busy.

import { expect, it, vi } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { withLimits } from '../../../jepsen-lite/sim/tight-limits.js';
import { formatRule } from '../../../src/placement/routing/routing-rules.js';
import { sleep } from '../../../src/runtime/sleep.js';

const CALL_MS = 20_000;
const TYPES = ['pods', 'leases', 'events'];
/** Each writer has a type. Together they make about 130 writes per second, of which a split needs 100. */
const WRITERS = ['pods', 'pods', 'pods', 'leases', 'events'];
const PAUSE_MS = 200;
const BURST = 6;

async function separate(): Promise<void> {
  const cluster = new SimCluster(1, 6, { partitions: 0, grows: true });
  const { world } = cluster;
  await cluster.startAll();
  const routers = cluster.names.map((name) => cluster.node(name)!.services.router);
  const view = () => routers[0]!.routes.view;
  const homes = (): number[] => TYPES.map((type) => view().slots.partitionOf(Buffer.from(`/registry/${type}/`)));
  await world.until('a member without a replica', 60_000, () => routers.some(({ groups }) => !groups[0]!.isHere));
  for (const name of cluster.names) {
    const { maintenance } = cluster.client(`status-${name}`, { endpoints: [`${name}:2379`] });
    expect((await world.wait(maintenance.status(), CALL_MS)).errors).toEqual([]);
  }
  const client = cluster.client('c', { callTimeoutMs: CALL_MS });
  const { lease } = await world.wait(client.lease.session(3_600), CALL_MS);
  const { revision: start } = await world.wait(client.kv.put('start', ''), CALL_MS);

  const watches = cluster.names.flatMap((name) => {
    const { watch } = cluster.client(`watcher-${name}`, { endpoints: [`${name}:2379`] });
    return TYPES.map((type) => {
      const seen: number[] = [];
      const reading = async (): Promise<void> => {
        for await (const { events } of watch.prefix(`/registry/${type}/`, { startRevision: start, prevKv: true }))
          seen.push(...events.map(({ kv }) => kv?.modRevision ?? 0));
      };
      reading().catch(() => {});
      return { type, seen };
    });
  });
  await world.advance(1_000);
  const historyReads = routers.map(({ groups }) => vi.spyOn(groups[0]!.store, 'watchedHistory'));

  const written = new Map(TYPES.map((type) => [type, [] as number[]]));
  let [isStopped, count] = [false, 0];
  const write = async (type: string): Promise<void> => {
    const isEvent = type === 'events';
    const key = `/registry/${type}/default/object-${isEvent ? count++ : count++ % 101}`;
    written.get(type)!.push((await client.kv.put(key, 'value', isEvent ? { lease } : {})).revision);
  };
  const writers = WRITERS.map(async (type) => {
    while (!isStopped) await Promise.all([sleep(world, PAUSE_MS), ...Array.from({ length: BURST }, () => write(type))]);
  });

  await world.advance(15_000);
  expect(count).toBeGreaterThan(1_500);
  // The member without a replica gets the events from the leader's memory.
  expect(historyReads.flatMap(({ mock }) => mock.calls)).toEqual([]);

  await world.until('three partitions', 90_000, () => {
    for (const [i, name] of cluster.names.entries())
      cluster.machine(name).workload.busy = routers[i]!.groups[homes()[0]! - 1]!.leadership.isLeader ? 0.9 : 0;
    return new Set(homes()).size === TYPES.length && !view().table.pending;
  });
  expect(view().table.rules.map(formatRule)).toEqual(['/registry/ +1']);
  const compacted = written.get('pods')!.at(-1)!;
  await world.advance(1_000);
  await world.wait(client.kv.compact(compacted), CALL_MS);
  await world.advance(1_000);
  isStopped = true;
  await world.wait(Promise.all(writers), CALL_MS);
  await world.advance(500);
  for (const { type, seen } of watches) expect(seen).toEqual(written.get(type)!.sort((a, b) => a - b));
  cluster.closeClients();
  expect(cluster.failures).toEqual([]);
}

// The partitions may share members here, because three separate sets of five would make the test slow.
it('separates pods, leases and events, and every watch keeps up', () =>
  withLimits({ partitionSplitReplicasPerMemberMax: 3 }, separate));
