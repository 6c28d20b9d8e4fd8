// Supports programs that pass their own runtime to `startNode`, with the disk interface of a release before 0.2.0. The
// operations that `Disk` has gained since then are built from the ones that such a disk has. [compat:program]

import { ConfigError, CorruptionError, errors } from '../../errors.js';
import type {
  Disk,
  DiskLock,
  DiskLog,
  OrderedStore,
  Runtime,
  StoreOptions,
  StoreSnapshot,
} from '../../runtime/ports.js';
import type { Places } from '../../storage/locked-directory.js';
import { openPagedFiles, pagesPath } from './paged-files.js';

export interface OwnStore extends Omit<OrderedStore, 'files'>, Partial<Pick<OrderedStore, 'files'>> {}

export interface OwnDisk extends Omit<Disk, 'openStore'> {
  openStore(path: string, options?: StoreOptions): Promise<OwnStore>;
}

/** A `Runtime` whose stores need not have block files. */
export interface OwnRuntime extends Omit<Runtime, 'disk'> {
  readonly disk: OwnDisk;
}

export interface BasicSnapshot extends Pick<StoreSnapshot, 'iterate' | 'close'> {
  getSync(key: Uint8Array): Uint8Array | undefined;
}

export interface BasicStore extends Omit<OrderedStore, 'snapshot' | 'files'> {
  snapshot(): BasicSnapshot;
}

export type BasicLog = Omit<DiskLog, 'retire'>;

export interface BasicDisk
  extends Pick<Disk, 'hasStore' | 'removeStore' | 'exists' | 'writeFile' | 'readFile' | 'remove' | 'usedBytes'> {
  openStore(path: string, options?: StoreOptions): Promise<BasicStore>;
  openLog(path: string, replay: (data: Uint8Array, batch: number) => void): Promise<BasicLog>;
}

/** A runtime whose disk has only the operations of the first release. See docs/reference/server.md for its limits. */
export interface BasicRuntime extends Omit<Runtime, 'disk'> {
  readonly disk: BasicDisk;
}

const isComplete = (disk: OwnDisk | BasicDisk): disk is OwnDisk =>
  (['lock', 'hasLog', 'clear'] as const).every((name) => typeof (disk as Partial<Disk>)[name] === 'function');

/** Throws ConfigError if a basic disk is combined with a WAL directory, whose other files `clear` would have to keep. */
export function completeRuntime(runtime: OwnRuntime | BasicRuntime, { walDir }: Places): Runtime {
  const { disk } = runtime;
  if (!isComplete(disk) && walDir !== undefined)
    throw new ConfigError('walDir requires a disk that implements lock, hasLog and clear');
  return { ...runtime, disk: withBlockFiles(isComplete(disk) ? disk : completeDisk(disk)) };
}

// The wrappers forward each call, because the given objects may be instances of classes with private fields.
const forwarded = (disk: OwnDisk | BasicDisk) =>
  ({
    hasStore: (path) => disk.hasStore(path),
    exists: (path) => disk.exists(path),
    writeFile: (path, data) => disk.writeFile(path, data),
    readFile: (path) => disk.readFile(path),
    remove: (path) => disk.remove(path),
    usedBytes: (path) => disk.usedBytes(path),
  }) satisfies Partial<Disk>;

function completeDisk(disk: BasicDisk): OwnDisk {
  return {
    ...forwarded(disk),
    lock: (path, stores) => lock(disk, path, stores),
    openStore: async (path, options) => completeStore(await disk.openStore(path, options)),
    removeStore: (path) => disk.removeStore(path),
    openLog: async (path, replay) => completeLog(await disk.openLog(path, replay)),
    hasLog: (path) => hasLog(disk, path),
    clear: (path) => clear(disk, path),
  };
}

function withBlockFiles(disk: OwnDisk): Disk {
  return {
    ...forwarded(disk),
    ...(disk.openReserve && { openReserve: disk.openReserve.bind(disk) }),
    ...(disk.folderInfo && { folderInfo: disk.folderInfo.bind(disk) }),
    temporaryFile: disk.temporaryFile?.bind(disk),
    ...(disk.moveStore && {
      async moveStore(from: string, to: string) {
        if (await disk.hasStore(pagesPath(from))) await disk.moveStore?.(pagesPath(from), pagesPath(to));
        await disk.moveStore?.(from, to);
      },
    }),
    lock: (path, stores) => disk.lock(path, stores),
    async openStore(path, options) {
      const store = await disk.openStore(path, options);
      if (store.files !== undefined) return store as OrderedStore;
      const { files, close } = await openPagedFiles(disk, path).catch(async (error: unknown) => {
        await store.close();
        throw error;
      });
      const snapshot: OrderedStore['snapshot'] = (preload) => store.snapshot(preload);
      return { ...forwardedStore(store), files, snapshot, close: () => close().finally(() => store.close()) };
    },
    async removeStore(path) {
      if (await disk.hasStore(pagesPath(path))) await disk.removeStore(pagesPath(path));
      await disk.removeStore(path);
    },
    openLog: (path, replay) => disk.openLog(path, replay),
    hasLog: (path) => disk.hasLog(path),
    async clear(path) {
      if (await disk.hasStore(pagesPath(path))) await disk.clear(pagesPath(path));
      await disk.clear(path);
    },
  };
}

/** An empty store serves as the lock, because `openStore` refuses a store that is in use. */
async function lock(disk: BasicDisk, path: string, stores: readonly string[]): Promise<DiskLock> {
  let held = await openUnlessCorrupt(disk, path);
  if (held === undefined) {
    await disk.removeStore(path);
    held = await disk.openStore(path);
  }
  let released: Promise<void> | undefined;
  const release = (): Promise<void> => (released ??= held.close());
  try {
    // Corruption of these stores is reported when they are opened for use.
    for (const store of stores) if (await disk.hasStore(store)) await (await openUnlessCorrupt(disk, store))?.close();
  } catch (error) {
    await release();
    throw error;
  }
  return { release };
}

async function openUnlessCorrupt(disk: BasicDisk, path: string): Promise<BasicStore | undefined> {
  try {
    return await disk.openStore(path);
  } catch (error) {
    if (error instanceof CorruptionError) return undefined;
    throw error;
  }
}

/** Opens the log to find out, so the log must not be open. */
async function hasLog(disk: BasicDisk, path: string): Promise<boolean> {
  if (!(await disk.exists(path))) return false;
  let hasBatch = false;
  const log = await disk.openLog(path, () => {
    hasBatch = true;
  });
  await log.close();
  return hasBatch;
}

/** A basic disk can remove a log only together with its folder. */
async function clear(disk: BasicDisk, path: string): Promise<void> {
  // A member with a complete disk keeps the encrypted data of a separate volume there.
  if (await disk.exists(`${path}/encrypted`))
    throw new ConfigError(`${path}/encrypted requires a disk that implements lock, hasLog and clear`);
  await disk.removeStore(path);
  await disk.remove(path);
}

function completeStore(store: BasicStore): OwnStore {
  const { files } = store as Pick<OwnStore, 'files'>;
  return { ...forwardedStore(store), ...(files && { files }), snapshot: () => completeSnapshot(store.snapshot()) };
}

function forwardedStore(store: Omit<BasicStore, 'snapshot'>): Omit<BasicStore, 'snapshot'> {
  return {
    path: store.path,
    getSync: (key) => store.getSync(key),
    getMany: (keys) => store.getMany(keys),
    batch: () => store.batch(),
    iterate: (range) => store.iterate(range),
    clear: (gte, lt) => store.clear(gte, lt),
    compactRange: (gte, lt) => store.compactRange(gte, lt),
    approximateBytes: (gte, lt) => store.approximateBytes(gte, lt),
    close: () => store.close(),
  };
}

function completeSnapshot(snapshot: BasicSnapshot): StoreSnapshot {
  return {
    preloaded: (key) => snapshot.getSync(key),
    get: async (key) => snapshot.getSync(key),
    iterate: (range) => snapshot.iterate(range),
    close: () => snapshot.close(),
  };
}

function completeLog(log: BasicLog): DiskLog {
  return {
    path: log.path,
    get next() {
      return log.next;
    },
    get segments() {
      return log.segments;
    },
    append: (data, sync, done) => log.append(data, sync, done),
    read: (batch) => log.read(batch),
    release: (batch) => log.release(batch),
    retire: (done) => done(errors.logNotRemovable()),
    close: () => log.close(),
  };
}
