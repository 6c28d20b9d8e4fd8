import { expect, it } from 'vitest';
import { ALL_SEEDS, seeds } from '../../test/support/seeds.js';
import { SimDisk } from './sim-disk.js';
import { SimWorld } from './sim-world.js';

const KEYS_MAX = 60;
const VALUE = Buffer.alloc(400);

it('a power failure leaves a prefix of the writes that includes the last synced one', async () => {
  let [lost, switched] = [0, 0];
  for (const seed of seeds(300)) {
    const world = new SimWorld(seed);
    const disk = new SimDisk(world);
    const store = await disk.openStore('s');
    const count = 1 + world.random.below(KEYS_MAX);
    let synced = 0;
    for (let i = 1; i <= count; i++) {
      const batch = store.batch();
      batch.put(Buffer.from([i]), VALUE);
      const sync = world.random.float() < 0.1;
      await world.wait(batch.write({ sync }), 1_000);
      if (sync) synced = i;
    }
    disk.crash();
    const left = [...disk.contents('s').keys()].map((key) => key.charCodeAt(0)).sort((a, b) => a - b);
    expect(left, `seed ${seed}`).toEqual(Array.from({ length: left.length }, (_, i) => i + 1));
    expect(left.length, `seed ${seed}`).toBeGreaterThanOrEqual(synced);
    if (left.length < count) lost++;
    if (count * VALUE.length > 4_000) switched++;
  }
  if (!ALL_SEEDS) return;
  // The test is only meaningful if many runs lost writes and switched logs.
  expect(lost).toBeGreaterThan(50);
  expect(switched).toBeGreaterThan(50);
});
