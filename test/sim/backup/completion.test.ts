import { expect, it } from 'vitest';
import { peerUrlOf, SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import { simListener } from '../../../jepsen-lite/sim/listener.js';
import { AuthService } from '../../../proto/gen/auth.js';
import { COMPLETION_MS_MAX } from '../../../src/backup/continuous/completion.js';
import { MemoryStore } from '../../../src/backup/repository/memory-store.js';
import { Repository } from '../../../src/backup/repository/repository.js';
import { openBackup } from '../../../src/backup/repository/restore-point.js';
import { startNode } from '../../../src/node/node.js';
import { createNodeConfig } from '../../../src/node/node-config.js';

const WAIT_MS = 60_000;

/** A cluster with a backup, in which every member has a client that writes until its member stops. */
async function busy(
  seed: number,
  size: number,
  partitions: number,
  { idleMs, busyMs } = { idleMs: 2_000, busyMs: 700 },
) {
  const cluster = new SimCluster(seed, size);
  const { world, names } = cluster;
  const store = new MemoryStore();
  const repository = new Repository(store, { random: world.randomOf('backup') });
  const initialCluster = names.map((name) => ({ name, peerUrls: [peerUrlOf(name)] }));
  const starting = names.map((name) => {
    const urls = { listenClientUrls: [`http://${name}:2379`], listenPeerUrls: [peerUrlOf(name)] };
    const config = createNodeConfig({ name, dataDir: `/${name}`, initialCluster, partitions, ...urls });
    const runtime = cluster.machine(name).runtime();
    return startNode(config, runtime, {
      createFront: simListener(runtime),
      processMetrics: false,
      backup: { repository },
    });
  });
  const nodes = await world.wait(Promise.all(starting), WAIT_MS);
  await world.wait(Promise.all(nodes.map(({ ready }) => ready)), WAIT_MS);
  await world.advance(idleMs);
  const clients = names.map((name) => cluster.client(`to-${name}`, { endpoints: [`${name}:2379`] }));
  const written = { revision: 0, pauses: false };
  for (const [i, { kv }] of clients.entries()) {
    void (async () => {
      while (!written.pauses) {
        const { revision } = await kv.put(`k${i}`, '');
        written.revision = Math.max(written.revision, revision);
        await new Promise<void>((resolve) => world.after(20, resolve));
      }
    })().catch(() => {});
  }
  await world.advance(busyMs);
  return {
    world,
    store,
    clients,
    written,
    beginStop: (index: number): void => void nodes[index]?.stop(),
    /** Stops these members at once, and returns how long that took. */
    async stop(...indexes: number[]): Promise<number> {
      const startMs = world.nowMs;
      await world.wait(Promise.all(indexes.map((i) => nodes[i]?.stop())), WAIT_MS);
      return world.nowMs - startMs;
    },
    async end() {
      const blocks = (await openBackup(repository, {}, new AbortController().signal)).source.blocks();
      return (await blocks.next()).value?.head;
    },
  };
}

it.each([
  [1, 1, 1],
  [2, 3, 1],
  [3, 3, 2],
])('a cluster that stops at once has all its writes in the backup (seed %i, %i members)', async (seed, size, parts) => {
  const scene = await busy(seed, size, parts);
  expect(await scene.stop(...Array(size).keys())).toBeLessThan(3_000);
  expect(scene.written.revision).toBeGreaterThan(20);
  expect((await scene.end())?.revision).toBeGreaterThanOrEqual(scene.written.revision);
});

it.each([1, 3].flatMap((size) => [100, 200, 300, 400, 600].map((busyMs) => [size, busyMs] as const)))(
  'a cluster of %i that stops %i ms after its start has all its writes in the backup',
  async (size, busyMs) => {
    const scene = await busy(size + busyMs, size, 1, { idleMs: 0, busyMs });
    expect(await scene.stop(...Array(size).keys())).toBeLessThan(3_000);
    expect(scene.written.revision).toBeGreaterThan(1);
    expect((await scene.end())?.revision).toBeGreaterThanOrEqual(scene.written.revision);
  },
);

it.each([0, 1, 2])(
  'a cluster that stops soon after its start, while member %i hands over, has all its writes in the backup',
  async (first) => {
    const scene = await busy(1, 3, 1, { idleMs: 0, busyMs: 100 });
    scene.beginStop(first);
    await scene.world.advance(1);
    await scene.stop(0, 1, 2);
    expect(scene.written.revision).toBeGreaterThan(1);
    expect((await scene.end())?.revision).toBeGreaterThanOrEqual(scene.written.revision);
  },
);

it('a member does not wait for the later writes of the others, nor for a quorum that has gone', async () => {
  const scene = await busy(4, 3, 1);
  expect(await scene.stop(0)).toBeLessThan(3_000);
  scene.written.pauses = true;
  await scene.world.advance(30);
  for (const i of [1, 2]) expect(await scene.stop(i)).toBeLessThan(3_000);
  expect((await scene.end())?.revision).toBeGreaterThanOrEqual(scene.written.revision);
});

it('a stop waits for changes that have no revision', async () => {
  const scene = await busy(5, 1, 1);
  scene.written.pauses = true;
  await scene.world.advance(2_000);
  await scene.world.wait(
    scene.clients[0]?.call(AuthService.roleAdd, { name: 'late' }, 'write') ?? expect.unreachable(),
    WAIT_MS,
  );
  await scene.stop(0);
  expect((await scene.end())?.users?.roles).toMatchObject([{ name: 'late' }]);
});

it('a target that hangs delays a stop only for a limited time', async () => {
  const scene = await busy(6, 1, 1);
  scene.store.before = () => new Promise(() => {});
  const tookMs = await scene.stop(0);
  expect(tookMs).toBeGreaterThanOrEqual(COMPLETION_MS_MAX);
  expect(tookMs).toBeLessThan(COMPLETION_MS_MAX + 2_000);
});
