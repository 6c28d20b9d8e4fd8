// Writes a data directory with a `BasicRuntime`, whose stores have no block files.

import { join } from 'node:path';
import type * as Server from '../../../src/node/index.js';
import type { Disk, OrderedStore } from '../../../src/runtime/ports.js';
import { cachedBuild } from '../../support/harness/release.js';
import { contentsOf, type ExpectedOfMember, historyOf } from '../answers.js';
import { connect, Fixture, MEMBERS } from '../fixture.js';
import { freeze } from './archive.js';
import { writeFirstKeys, writeHistory, writeLastKeys } from './contents.js';
import { releaseOf } from './earlier-release.js';

/** An object that has the named methods of `source`, and nothing else. */
function only<T extends object, K extends keyof T>(source: T, ...names: K[]): Pick<T, K> {
  return Object.fromEntries(names.map((name) => [name, (source[name] as () => unknown).bind(source)])) as Pick<T, K>;
}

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

/** Runs a member in this process, with the entry point `hexkeep/server` of the earlier release. */
async function start(server: typeof Server, { folder }: Fixture): Promise<AsyncDisposable & { endpoint: string }> {
  const config = server.createNodeConfig({
    dataDir: join(folder, MEMBERS[0]),
    listenClientUrls: ['http://127.0.0.1:0'],
    listenPeerUrls: ['http://127.0.0.1:0'],
    advertiseClientUrls: ['unix://n1.client'],
    advertisePeerUrls: ['unix://n1.peer'],
    partitions: 2,
  });
  const runtime = await server.openRuntime(config, { logLevel: 'fatal', logDestination: 'stderr' });
  const basic = { ...runtime, disk: basicDisk(runtime.disk) as Disk };
  const node = await server.startNode(config, basic, { createFront: server.createFront, processMetrics: false });
  await node.ready;
  return { endpoint: node.clientAddresses[0] as string, [Symbol.asyncDispose]: () => node.stop() };
}

export async function writeSegmentPages(name: string, commit: string): Promise<void> {
  const release = await releaseOf(commit);
  const server = await import(join(await cachedBuild(commit), 'dist', 'src', 'node', 'index.js'));
  await using fixture = new Fixture();
  {
    await using member = await start(server, fixture);
    using client = connect(release, [member]);
    await writeFirstKeys(client);
    await writeHistory(release, client);
    await writeLastKeys(release, client);
  }
  await freeze(fixture, name, async (copy): Promise<ExpectedOfMember> => {
    await using member = await start(server, copy);
    using client = connect(release, [member]);
    const contents = await contentsOf(release, client);
    return { contents, history: await historyOf(release, client, contents.revision) };
  });
}
