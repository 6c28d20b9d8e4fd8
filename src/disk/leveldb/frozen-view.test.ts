import { createRequire } from 'node:module';
import { expect, it, onTestFinished, vi } from 'vitest';
import { removeFolder, temporaryFolder } from '../os/temporary-folder.js';
import { openLevel } from './level-store.js';

const binding = createRequire(import.meta.url)('classic-level/binding.js');
const b = (text: string): Buffer => Buffer.from(text);

// A seek blocks the event loop while it skips over deleted records.
it('a reverse read seeks only within its range and to the fence', async () => {
  const folder = await temporaryFolder('frozen-view-');
  const store = await openLevel(folder, {}, false);
  const seeks = vi.spyOn(binding, 'iterator_seek');
  onTestFinished(async () => {
    seeks.mockRestore();
    await store.close();
    await removeFolder(folder);
  });
  const batch = store.batch();
  for (const key of 'klmoz') batch.put(b(key), b(key));
  await batch.write({ sync: false });
  const view = store.snapshot([], b('y'));
  expect(await view.iterate({ gte: b('l'), lte: b('n'), reverse: true }).nextMany(1)).toEqual([[b('m'), b('m')]]);
  expect(seeks.mock.calls.map(([, key]) => String(key))).toEqual(['n', 'm', 'y']);
  await view.close();
});
