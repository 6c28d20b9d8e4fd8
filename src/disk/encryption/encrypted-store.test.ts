import { expect, it, vi } from 'vitest';
import { SimDisk } from '../../../jepsen-lite/runtime/sim-disk.js';
import { SimWorld } from '../../../jepsen-lite/runtime/sim-world.js';
import { EncryptedStore } from './encrypted-store.js';
import { Table } from './memtable.js';
import { Sealer } from './sealer.js';

it('clears a range with a constant number of steps per key', async () => {
  const world = new SimWorld(1);
  const key = { id: 1, secret: Buffer.alloc(32, 7) };
  const sealer = new Sealer({ current: key, find: () => key }, world.randomOf('test'), 'store', '/store');
  const sizes = { pageBytes: 8_192, tableBytes: 1e7, cacheBytes: 1e6 };
  const inner = await new SimDisk(world).openStore('/store');
  const store = await world.wait(EncryptedStore.open(inner, sealer, sizes), 60_000);
  const keys = 10_000;
  const batch = store.batch();
  for (const name of ['a', 'c', ...Array.from({ length: keys }, (_, i) => `b${i}`)])
    batch.put(Buffer.from(name), Buffer.of(1));
  await world.wait(batch.write({ sync: false }), 60_000);

  const steps = vi.spyOn(Table.prototype, 'find');
  await world.wait(store.clear(Buffer.from('b'), Buffer.from('c')), 60_000);
  const { length } = steps.mock.calls;
  steps.mockRestore();
  expect(length).toBeLessThan(1.1 * keys);
  const left = await world.wait(store.iterate({}).nextMany(10), 60_000);
  expect(left.map(([name]) => String(name))).toEqual(['a', 'c']);
});
