// Turns the pages in `segment-pages` into block files. Releases 0.2.0 to 0.6.0 kept the block files in that second store if a
// program's own disk had none:
//
//    n file              marks that the file exists
//    p file number       16 KiB of its frames, or its last bytes
//
// Blocks are copied as they are stored, below the encryption, so no key is needed.
//
// Invariant: the pages are complete until the file `segment-pages.copied` exists, and the block files are from then on.

import { FramedFiles, type RawFiles, type Span } from '../disk/blocks/framed-files.js';
import { encryptedPath } from '../disk/encryption/encrypted-disk.js';
import { StoreWrites } from '../disk/leveldb/write-order.js';
import { ConfigError, CorruptionError, DAMAGE_REMEDY, InvariantViolation } from '../errors.js';
import { batches } from '../mvcc/format/feed.js';
import { DAMAGED_FOLDER, type Disk, type OrderedStore, REPAIR_FOLDER, type StoreFiles } from '../runtime/ports.js';
import { formsOf, type LockedDirectory } from '../storage/locked-directory.js';

const PAGE_BYTES = 16 * 1024;

const pagesIn = (store: string): string => `${store}/segment-pages`;
const markerIn = (store: string): string => `${pagesIn(store)}.copied`;

/** Both forms of the state, and the stores that a repair keeps inside them. */
const storesOf = ({ state }: LockedDirectory): string[] =>
  formsOf(state).flatMap((form) => [`${form}/${DAMAGED_FOLDER}`, `${form}/${REPAIR_FOLDER}`, form]);

const hasPagesIn = async (store: string, disk: Disk): Promise<boolean> =>
  (await disk.exists(pagesIn(store))) || disk.exists(markerIn(store));

export async function hasBlockPages(directory: LockedDirectory): Promise<boolean> {
  for (const store of storesOf(directory)) if (await hasPagesIn(store, directory.disk)) return true;
  return false;
}

/** `isEncrypted` says which form of the state is authoritative. Rejects with CorruptionError or ConfigError. */
export async function migrateBlockPages(directory: LockedDirectory, isEncrypted: boolean): Promise<void> {
  const { disk } = directory;
  const state = isEncrypted ? encryptedPath(directory.state) : directory.state;
  // The pages beside the state may then be those of the damaged state, or a part of the new ones.
  if (await disk.hasStore(pagesIn(`${state}/${REPAIR_FOLDER}`)))
    throw new CorruptionError(pagesIn(state), -1, 'a repair of these block files was interrupted', DAMAGE_REMEDY);
  if ((await disk.hasStore(pagesIn(state))) && !(await disk.exists(markerIn(state)))) {
    await copyPages(state, disk);
    await disk.writeFile(markerIn(state), Buffer.alloc(0));
  }
  await removeBlockPages(directory);
}

/** Removes all pages. The caller has copied them, or has a complete replacement for the state. */
export async function removeBlockPages(directory: LockedDirectory): Promise<void> {
  const { disk } = directory;
  for (const store of storesOf(directory)) {
    if (!(await hasPagesIn(store, disk))) continue;
    await disk.clear(pagesIn(store));
    await disk.remove(markerIn(store));
  }
}

async function copyPages(state: string, disk: Disk): Promise<void> {
  const store = await disk.openStore(state);
  try {
    const pages = await disk.openStore(pagesIn(state));
    const source = new FramedFiles(new PagedFiles(pages), new StoreWrites(async () => {}));
    await copyFiles(source, store.files, state).finally(() => pages.close());
  } finally {
    await store.close();
  }
}

async function copyFiles(source: StoreFiles, target: StoreFiles, state: string): Promise<void> {
  const begun = new Set(await target.list());
  for (const file of await source.list()) {
    const blocks = await source.intactBlocks(file);
    // An interrupted copy has left the first blocks of the file. Other blocks come from a start with another disk.
    const found = begun.has(file) ? await target.intactBlocks(file) : [];
    if (!found.every((block, number) => blocks[number]?.equals(block) === true)) {
      throw new ConfigError(
        `${state} has two versions of the block file ${file}: if the member last ran on a disk whose stores have block files, delete ${pagesIn(state)}, and otherwise the block files`,
      );
    }
    await target.append(file, { number: 0, offset: 0 }, blocks);
  }
}

const READ_ONLY = 'the pages of block files are only read';

class PagedFiles implements RawFiles {
  readonly path: string;
  readonly #store: OrderedStore;

  constructor(store: OrderedStore) {
    this.path = store.path;
    this.#store = store;
  }

  readSync({ file, at, bytes }: Span): Buffer {
    const pages: Uint8Array[] = [];
    for (let number = Math.floor(at / PAGE_BYTES); number * PAGE_BYTES < at + bytes; number++) {
      const page = this.#store.getSync(Buffer.from(`p${file} ${number}`));
      if (page === undefined) break;
      pages.push(page);
    }
    return Buffer.concat(pages).subarray(at % PAGE_BYTES, (at % PAGE_BYTES) + bytes);
  }

  async read<T>(spans: readonly Span[], decode: (data: Buffer, index: number) => T): Promise<T[]> {
    return spans.map((span, index) => decode(this.readSync(span), index));
  }

  async list(): Promise<string[]> {
    const names: string[] = [];
    for await (const records of batches(this.#store.iterate({ gte: Buffer.from('n'), lt: Buffer.from('n~') })))
      for (const [key] of records) names.push(Buffer.from(key).toString('latin1', 1));
    return names;
  }

  append(): never {
    throw new InvariantViolation(READ_ONLY);
  }

  remove(): never {
    throw new InvariantViolation(READ_ONLY);
  }
}
