import { appendFileSync, readFileSync } from 'node:fs';
import { ClassicLevel } from 'classic-level';
import { expect, it, onTestFinished } from 'vitest';
import { removeFolder, temporaryFolder } from '../os/temporary-folder.js';
import { resetCompactionPointers } from './compaction-pointers.js';
import { currentIn } from './manifest-tail.js';

it('removes a deleted key that LevelDB would copy to every new manifest', async () => {
  const folder = await temporaryFolder('pointers-');
  onTestFinished(() => removeFolder(folder));
  const db = new ClassicLevel(folder);
  await db.put('kept', 'value');
  await db.put('secret', 'value');
  await db.compactRange('a', 'z');
  await db.del('secret');
  await db.compactRange('a', 'z');
  await db.close();
  const isInNextManifest = async (): Promise<boolean> => {
    await db.open();
    expect(await db.keys().all()).toEqual(['kept']);
    await db.close();
    return readFileSync(currentIn(folder)).includes('secret');
  };
  expect(await isInNextManifest()).toBe(true);
  // A record behind a torn one would make the manifest look damaged.
  appendFileSync(currentIn(folder), Buffer.of(1, 2, 3));
  expect(await resetCompactionPointers(folder)).toBe(false);
  expect(await isInNextManifest()).toBe(true);
  expect(await resetCompactionPointers(folder)).toBe(true);
  expect(await isInNextManifest()).toBe(false);
});
