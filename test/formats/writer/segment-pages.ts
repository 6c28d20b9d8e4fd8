// Writes a data directory with a `BasicRuntime`, whose stores have no block files.

import { join } from 'node:path';
import type { Disk, OrderedStore } from '../../../src/runtime/ports.js';
import { cachedBuild } from '../../support/harness/release.js';
import { contentsOf, historyOf } from '../answers.js';
import { connect, Fixture } from '../fixture.js';
import { type ExpectedOfOwnDisk, only, startOnOwnDisk } from '../own-disk.js';
import { freeze } from './archive.js';
import { writeFirstKeys, writeHistory, writeLastKeys } from './contents.js';
import { releaseOf } from './earlier-release.js';

/** Every key that any store has written, in hex. A snapshot preloads them all, to offer `getSync`. */
const written = new Set<string>();
const hex = (key: Uint8Array): string => Buffer.from(key).toString('hex');

function basicStore(store: OrderedStore): object {
  return {
    ...only(store, 'getSync', 'getMany', 'iterate', 'clear', 'compactRange', 'approximateBytes', 'close'),
    path: store.path,
    batch() {
      const batch = store.batch();
      const put = batch.put.bind(batch);
      batch.put = (key, value) => {
        written.add(hex(key));
        put(key, value);
      };
      return batch;
    },
    snapshot() {
      const keys = new Set(written);
      const snapshot = store.snapshot([...keys].map((key) => Buffer.from(key, 'hex')));
      const getSync = (key: Uint8Array) => (keys.has(hex(key)) ? snapshot.preloaded(key) : undefined);
      return { ...only(snapshot, 'iterate', 'close'), getSync };
    },
  };
}

const basicDisk = (disk: Disk): object => ({
  ...only(disk, 'hasStore', 'removeStore', 'exists', 'writeFile', 'readFile', 'remove', 'usedBytes', 'openLog'),
  openStore: async (...args: Parameters<Disk['openStore']>) => basicStore(await disk.openStore(...args)),
});

export async function writeSegmentPages(name: string, commit: string): Promise<void> {
  const release = await releaseOf(commit);
  const server = await import(join(await cachedBuild(commit), 'dist', 'src', 'node', 'index.js'));
  await using fixture = new Fixture();
  {
    await using member = await startOnOwnDisk(server, fixture, basicDisk);
    using client = connect(release, [member]);
    await writeFirstKeys(client);
    await writeHistory(release, client);
    await writeLastKeys(release, client);
  }
  await freeze(fixture, name, async (copy): Promise<ExpectedOfOwnDisk> => {
    await using member = await startOnOwnDisk(server, copy, basicDisk);
    using client = connect(release, [member]);
    const contents = await contentsOf(release, client);
    return { contents, history: await historyOf(release, client, contents.revision) };
  });
}
