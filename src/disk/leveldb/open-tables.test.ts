import { existsSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { expect, it } from 'vitest';
import { removeFolder, temporaryFolder } from '../os/temporary-folder.js';
import { openLevel } from './level-store.js';

const TABLES = 100;
/** LevelDB's smallest write buffer. Each larger value gets a table of its own. */
const BUFFER_BYTES = 64 * 1024;

it('keeps at most openTablesMax tables open, as mappings or as descriptors', async () => {
  const folder = await temporaryFolder('tables-');
  const options = { writeBufferBytes: BUFFER_BYTES, compression: false };
  const keys = Array.from({ length: TABLES }, (_, i) => Buffer.of(1, i));
  const openAfterReads = async (openTablesMax?: number): Promise<number> => {
    const store = await openLevel(folder, { ...options, openTablesMax }, false);
    for (const key of keys) expect(store.getSync(key)).toHaveLength(BUFFER_BYTES);
    const maps = readFileSync('/proc/self/maps', 'utf8').split('\n');
    const links = readdirSync('/proc/self/fd').map((fd) => `/proc/self/fd/${fd}`);
    const open = links.flatMap((link) => (existsSync(link) ? readlinkSync(link) : []));
    await store.close();
    return [...maps, ...open].filter((line) => line.includes(folder) && line.endsWith('.ldb')).length;
  };
  try {
    const store = await openLevel(folder, options, false);
    for (const key of keys) {
      const batch = store.batch();
      batch.put(key, Buffer.alloc(BUFFER_BYTES));
      await batch.write({ sync: false });
    }
    await store.close();
    expect(await openAfterReads(64)).toBeLessThanOrEqual(64);
    expect(await openAfterReads()).toBeGreaterThan(64);
  } finally {
    await removeFolder(folder);
  }
});
