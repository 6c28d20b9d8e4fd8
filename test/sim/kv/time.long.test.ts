// The map from time to revision in simulated clusters.

import { describe, expect, it } from 'vitest';
import { SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { RoutingEdit } from '../../../proto/gen/routing.js';
import { TimeService } from '../../../proto/gen/time.js';
import type { NodeConfig } from '../../../src/config.js';
import { PeerMethod } from '../../../src/multiraft/group-handle.js';

const WAIT_MS = 60_000;

async function scene(size: number, config: Partial<NodeConfig>) {
  const cluster = new SimCluster(1, size, config);
  await cluster.startAll();
  await cluster.world.until('replicas are placed', WAIT_MS, () => cluster.isPlaced);
  await cluster.world.advance(5_000);
  const wait = <T>(promise: Promise<T>): Promise<T> => cluster.world.wait(promise, WAIT_MS);
  const router = (name = 'n1') =>
    (cluster.node(name) ?? expect.unreachable(`${name} is down: ${cluster.failures}`)).services.router;
  const client = cluster.client('writer', { retryWrites: true, callTimeoutMs: 20_000 });
  return { cluster, wait, router, client, now: (): number => Math.floor(cluster.world.nowMs) };
}

describe('the map from time to revision', () => {
  it.each([
    ['one partition', 3, { partitions: 1 }],
    ['a split', 3, { partitions: 0, grows: true }],
    ['partitions without a local replica', 4, { partitions: 2, replicationFactor: 3 }],
  ] as const)('is safe, as precise as it says and equal on all members: %s', async (name, size, config) => {
    const { cluster, wait, router, client, now } = await scene(size, config);
    const writes: { beganMs: number; endedMs: number; revision: number }[] = [];
    const deletions = new Map<string, number>();
    for (let i = 0; i < 24; i++) {
      const beganMs = now();
      const { revision } = await wait(client.kv.put(`k${i}`, ''));
      writes.push({ beganMs, endedMs: now() + 1, revision });
      if (i % 2 === 0) deletions.set(`k${i}`, (await wait(client.kv.delete(`k${i}`))).revision);
      await cluster.world.advance(i % 4 === 0 ? 3_000 : 300);
      if (i === 12 && name === 'a split')
        await wait(
          router().system.callLeader(PeerMethod.routingChange, RoutingEdit.encode({ slots: { from: 1, to: 2 } })),
        );
      if (i % 8 !== 7) continue;
      const restarted = cluster.names[i >> 3] as string;
      cluster.crash(restarted);
      await cluster.world.advance(4_000);
      await wait(cluster.start(restarted));
      await cluster.world.advance(4_000);
    }
    for (let timeMs = writes[0]?.beganMs ?? 0; timeMs < (writes.at(-1)?.endedMs ?? 0); timeMs += 700) {
      const { revision, uncertaintyMs } = (await wait(client.time.revisionAt(timeMs))) ?? expect.unreachable();
      expect(writes.filter((w) => w.beganMs > timeMs && w.revision <= revision)).toEqual([]);
      expect(writes.filter((w) => w.endedMs < timeMs - uncertaintyMs && w.revision > revision)).toEqual([]);
    }
    const { beganMs, revision } = writes[2] ?? expect.unreachable();
    const { earliestMs, latestMs } = (await wait(client.time.of(revision))) ?? expect.unreachable();
    expect([latestMs >= beganMs, latestMs - earliestMs <= 1_001]).toEqual([true, true]);
    expect([await wait(client.time.revisionAt(0)), await wait(client.time.of(2 ** 50))]).toEqual([
      undefined,
      undefined,
    ]);
    for (const [key, deleted] of deletions) {
      const find = (at: number) =>
        wait(client.call(TimeService.lastDeletion, { key: Buffer.from(key), revision: at }, 'read'));
      expect([(await find(2 ** 50)).revision, (await find(1)).revision]).toEqual([deleted, 0]);
    }
    await cluster.world.advance(20_000);
    const idle = () => cluster.names.map((n) => router(n).system.store.appliedIndex);
    const before = idle();
    await cluster.world.advance(10_000);
    expect(idle()).toEqual(before);
    for (const n of cluster.names)
      expect(router(n).system.store.times.samples).toEqual(router().system.store.times.samples);
    expect(cluster.failures).toEqual([]);
  });

  it('takes no revision, ignores a short step, and names the revisions that a long one makes ambiguous', async () => {
    const { cluster, wait, router, client, now } = await scene(1, { partitions: 1 });
    const write = async (offsetMs: number, forMs = 2_000): Promise<number | undefined> => {
      cluster.machine('n1').clock.wallOffsetMs = offsetMs;
      await wait(client.kv.put('k', ''));
      await cluster.world.advance(forMs);
      return router().system.store.times.last?.revision;
    };
    expect([await write(0), await write(-5_000), await write(0)]).toEqual([2, 2, 4]);
    expect([await write(1e10), await write(0)]).toEqual([4, 6]);
    const beforeMs = now();
    expect(await wait(client.time.revisionAt(beforeMs))).toEqual({ revision: 6, uncertaintyMs: 0 });
    expect([await write(1e10, 70_000), await write(0, 70_000)]).toEqual([7, 8]);
    expect(await wait(client.time.revisionAt(now()))).toEqual({ revision: 8, uncertaintyMs: 0 });
    await expect(wait(client.time.revisionAt(beforeMs + 30_000))).rejects.toThrow('choose revision 6 or 7');
  });

  it('keeps the map while the only clock is far behind', async () => {
    const { cluster, wait, client, now } = await scene(1, { partitions: 1 });
    const times: number[] = [];
    for (let i = 0; i < 3; i++) {
      await wait(client.kv.put('k', ''));
      await cluster.world.advance(40_000);
      times.push(now() - 10_000);
    }
    const { clock } = cluster.machine('n1');
    clock.wallOffsetMs = -1e10;
    await wait(client.kv.put('k', ''));
    await cluster.world.advance(700_000);
    await expect(wait(client.time.revisionAt(times[0] ?? 0))).rejects.toThrow('choose revision 2 or 5');
  });

  it("uses the other members' clocks if the leader's is wrong, and follows a step of all at once", async () => {
    const { cluster, wait, client, now } = await scene(3, { partitions: 1 });
    const errorOfWrite = async (): Promise<number> => {
      const writtenMs = now();
      const { revision } = await wait(client.kv.put('k', ''));
      await cluster.world.advance(2_000);
      return Math.round((((await wait(client.time.of(revision)))?.latestMs ?? 0) - writtenMs) / 10_000) * 10;
    };
    cluster.machine(cluster.leader ?? '').clock.wallOffsetMs = 1e10;
    await cluster.world.advance(70_000);
    expect(Math.abs(await errorOfWrite())).toBe(0);
    for (const name of cluster.names) cluster.machine(name).clock.wallOffsetMs = 500_000;
    await cluster.world.advance(3_000);
    expect(await errorOfWrite()).toBe(500);
  });
});
