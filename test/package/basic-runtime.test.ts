// A member runs on a disk that has only the operations of the first release.

import { existsSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { Client } from '../../src/client/index.js';
import { identityFileIn } from '../../src/data-directory/member-identity.js';
import type { BasicDisk, BasicLog, BasicStore } from '../../src/node/compat/basic-runtime.js';
import {
  ConfigError,
  CorruptionError,
  createFront,
  createNodeConfig,
  type Node,
  type NodeOptions,
  openRuntime,
  startNode,
} from '../../src/node/index.js';
import type { Disk, OrderedStore } from '../../src/runtime/ports.js';
import { removeFolder, temporaryFolder } from '../support/harness/cleanup.js';
import { until } from '../support/harness/wait.js';

const folder = temporaryFolder('basic-runtime');
afterAll(() => removeFolder(folder));

/** Binds the named methods of `source`. No other member exists in the result. */
function only<T extends object, K extends keyof T>(source: T, ...names: K[]): Pick<T, K> {
  const entries = names.map((name) => [name, (source[name] as () => unknown).bind(source)]);
  return Object.fromEntries(entries);
}

/** Every key that any store has written, in hex. A snapshot preloads them all, to offer `getSync`. */
const written = new Set<string>();
const hex = (key: Uint8Array): string => Buffer.from(key).toString('hex');

function basicStore(store: OrderedStore): BasicStore {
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

function basicDisk(disk: Disk): BasicDisk {
  return {
    ...only(disk, 'hasStore', 'removeStore', 'exists', 'writeFile', 'readFile', 'remove', 'usedBytes'),
    openStore: async (path, options) => basicStore(await disk.openStore(path, options)),
    async openLog(path, replay): Promise<BasicLog> {
      const log = await disk.openLog(path, replay);
      return {
        ...only(log, 'append', 'read', 'release', 'close'),
        path,
        get next() {
          return log.next;
        },
        get segments() {
          return log.segments;
        },
      };
    },
  };
}

const KEEPS_LOG = 'cannot remove log files';

async function start(name: string, options: Partial<NodeOptions> = {}): Promise<Node> {
  const urls = ['http://127.0.0.1:0'];
  const dataDir = join(folder, name);
  const config = createNodeConfig({ dataDir, listenClientUrls: urls, listenPeerUrls: urls, ...options });
  const runtime = await openRuntime(config, { logLevel: 'fatal', logDestination: 'stderr' });
  return startNode(config, { ...runtime, disk: basicDisk(runtime.disk) }, { createFront, processMetrics: false });
}

/** Starts a member, uses it and stops it. */
async function use<T>(name: string, options: Partial<NodeOptions>, fn: (client: Client) => Promise<T>): Promise<T> {
  const node = await start(name, options);
  try {
    await node.ready;
    const client = new Client({ endpoints: node.clientAddresses });
    return await fn(client).finally(() => client.close());
  } finally {
    await node.stop();
  }
}

const read = async (client: Client): Promise<string> => String((await client.kv.get('a'))?.value);
const keys = async (): Promise<Uint8Array[]> => [Buffer.alloc(32, 1)];

describe('a member on a basic disk', () => {
  it('keeps its data through restarts, encryption and decryption, and saves a snapshot', async () => {
    await use('data', {}, (client) => client.kv.put('a', 'stored value'));
    expect(await use('data', { encryption: { keys } }, read)).toBe('stored value');
    expect(existsSync(join(folder, 'data/member/log'))).toBe(false);
    await use('data', { encryption: { keys, isOff: true } }, async (client) => {
      expect(await read(client)).toBe('stored value');
      const pieces: Uint8Array[] = [];
      for await (const piece of client.maintenance.snapshot()) pieces.push(piece);
      expect(Buffer.concat(pieces).includes('stored value')).toBe(true);
    });
  });

  it('reports no erasure after a compaction, because it keeps the log files', async () => {
    await use('compacted', {}, async (client) => {
      const { revision } = await client.kv.put('a', 'before');
      await client.maintenance.defragment();
      await client.kv.compact(revision);
      await expect(client.maintenance.defragment()).rejects.toThrow(KEEPS_LOG);
      await client.kv.put('a', 'after');
    });
    expect(await use('compacted', {}, read)).toBe('after');
  });

  it('fails a defragmentation after a key rotation, because it keeps the log files', async () => {
    let rotate = (_: boolean): void => {};
    const onChange = (fn: typeof rotate): void => {
      rotate = fn;
    };
    await use('rotated', { encryption: { keys, onChange } }, async (client) => {
      await client.kv.put('a', 'before');
      rotate(true);
      await until('the failure', async () =>
        String(await client.maintenance.defragment().catch(String)).includes(KEEPS_LOG),
      );
    });
    expect(await use('rotated', { encryption: { keys } }, read)).toBe('before');
  });

  it('refuses a data directory that is in use', async () => {
    await use('locked', {}, () => expect(start('locked')).rejects.toThrow(/member.lock.* in use/));
  });

  it('refuses a log without an identity', async () => {
    await use('ownerless', {}, read);
    for (const path of [identityFileIn(join(folder, 'ownerless')), join(folder, 'ownerless/member/state')])
      rmSync(path, { recursive: true });
    await expect(start('ownerless')).rejects.toThrow(CorruptionError);
  });

  it('refuses the layouts in which it would remove data together with a folder', async () => {
    await expect(start('wal', { walDir: join(folder, 'wal-dir') })).rejects.toThrow(ConfigError);
    await use('nested', {}, read);
    const nested = join(folder, 'nested/member/state/encrypted');
    mkdirSync(nested);
    await expect(start('nested', { encryption: { keys } })).rejects.toThrow(`${nested} requires a disk`);
    expect(existsSync(nested)).toBe(true);
  });
});
