// When an outbox's consumer rests, on a simulated cluster.

import { expect, it } from 'vitest';
import { inScene, type Scene } from './recipe-scene.js';

/** An outbox whose messages hold the time of their `add`, and a consumer that records their delays, batch by batch. */
async function consumed({ client, session, cluster, sleep }: Scene, onMessage = (): void => {}) {
  const { world } = cluster;
  const outbox = client.outbox.open<number>('o');
  const batches: number[][] = [];
  let deliveredMs = 0;
  const stop = new AbortController();
  const consuming = outbox.consume(
    session,
    ({ value }) => {
      // The messages of a batch are delivered at the same simulated time.
      if (world.nowMs !== deliveredMs) batches.push([]);
      deliveredMs = world.nowMs;
      batches.at(-1)?.push(deliveredMs - value);
      onMessage();
    },
    { signal: stop.signal, batchMax: 64 },
  );
  await sleep(500);
  const end = async (): Promise<void> => {
    stop.abort();
    await consuming;
  };
  return { batches, add: (): Promise<void> => outbox.add(world.nowMs), end };
}

it('takes larger batches under load, and delivers a lone message at once before and after it', () =>
  inScene(async (scene) => {
    const { batches, add, end } = await consumed(scene);
    const loneMs = async (): Promise<number> => {
      await add();
      await scene.sleep(300);
      return batches.splice(0).at(-1)?.[0] as number;
    };
    const beforeMs = await loneMs();
    const adds: Promise<void>[] = [];
    for (let i = 0; i < 400; i++) {
      adds.push(add());
      await scene.sleep(10 * scene.cluster.world.random.float());
    }
    await Promise.all(adds);
    await scene.sleep(300);
    const delays = batches.flat();
    expect(delays).toHaveLength(400);
    expect(batches.length).toBeLessThan(150);
    expect(Math.max(...delays)).toBeLessThan(100 + 2 * beforeMs);
    expect(await loneMs()).toBeLessThan(2 * beforeMs);
    await end();
  }));

it.each([1, 8])('rarely rests for %i producers that wait for each delivery', (producers) =>
  inScene(async (scene) => {
    let isRunning = true;
    const adds: Promise<void>[] = [];
    const { batches, add, end } = await consumed(scene, () => void (isRunning && adds.push(add())));
    for (let i = 0; i < producers; i++) adds.push(add());
    await scene.sleep(3_000);
    isRunning = false;
    await Promise.all(adds);
    await end();
    const delays = batches.flat();
    expect(delays.filter((ms) => ms > 40).length).toBeLessThan(0.05 * delays.length);
  }),
);
