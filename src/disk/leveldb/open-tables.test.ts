import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { removeFolder, temporaryFolder } from '../os/temporary-folder.js';
import { openLevel } from './level-store.js';

const TABLES = 100;
/** LevelDB's smallest write buffer. Each larger value gets a table of its own. */
const BUFFER_BYTES = 64 * 1024;

it('maps at most openTablesMax tables into memory', async () => {
  const folder = await temporaryFolder('tables-');
  const options = { writeBufferBytes: BUFFER_BYTES, compression: false };
  const keys = Array.from({ length: TABLES }, (_, i) => Buffer.of(1, i));
  const mappedAfterReads = async (openTablesMax?: number): Promise<number> => {
    const store = await openLevel(folder, { ...options, openTablesMax }, false);
    for (const key of keys) expect(store.getSync(key)).toHaveLength(BUFFER_BYTES);
    const maps = readFileSync('/proc/self/maps', 'utf8').split('\n');
    await store.close();
    return maps.filter((line) => line.includes(folder)).length;
  };
  try {
    const store = await openLevel(folder, options, false);
    for (const key of keys) {
      const batch = store.batch();
      batch.put(key, Buffer.alloc(BUFFER_BYTES));
      await batch.write({ sync: false });
    }
    await store.close();
    expect(await mappedAfterReads(64)).toBeLessThanOrEqual(64);
    expect(await mappedAfterReads()).toBeGreaterThan(64);
  } finally {
    await removeFolder(folder);
  }
});
