// Block files for a disk of a release before 0.2.0, whose stores have none. They are kept as pages in a second store,
// which is created at the first append. [compat:program]

import { FramedFiles, type RawFiles, type Span } from '../../disk/blocks/framed-files.js';
import { StoreWrites } from '../../disk/leveldb/write-order.js';
import type { OrderedStore, StoreFiles } from '../../runtime/ports.js';
import { SerialQueue } from '../../runtime/serial.js';

const PAGE_BYTES = 16 * 1024;

type PageStore = Pick<OrderedStore, 'getSync' | 'batch' | 'iterate' | 'clear' | 'close'>;

interface PageDisk {
  hasStore(path: string): Promise<boolean>;
  openStore(path: string): Promise<PageStore>;
}

/** The folder of the second store. */
export const pagesPath = (store: string): string => `${store}/segment-pages`;

/** A file's keys are its name, which marks that it exists, and one for each page. */
const nameKey = (file: string): Buffer => Buffer.from(`n${file}`);
const pageKey = (file: string, page: number): Buffer => Buffer.from(`p${file} ${page}`);

export async function openPagedFiles(
  disk: PageDisk,
  store: string,
): Promise<{ files: StoreFiles; close(): Promise<void> }> {
  const path = pagesPath(store);
  const raw = new PagedFiles(disk, path, (await disk.hasStore(path)) ? await disk.openStore(path) : undefined);
  return { files: new FramedFiles(raw, new StoreWrites(async () => {})), close: () => raw.close() };
}

class PagedFiles implements RawFiles {
  readonly path: string;
  readonly #disk: PageDisk;
  readonly #changes = new SerialQueue();
  #store: PageStore | undefined;

  constructor(disk: PageDisk, path: string, store: PageStore | undefined) {
    this.path = path;
    this.#disk = disk;
    this.#store = store;
  }

  append(file: string, at: number, data: Buffer): Promise<void> {
    return this.#changes.run(async () => {
      this.#store ??= await this.#disk.openStore(this.path);
      if (at === 0) await this.#remove(file);
      const first = Math.floor(at / PAGE_BYTES);
      const head = this.readSync({ file, at: first * PAGE_BYTES, bytes: at % PAGE_BYTES });
      const pages = head === undefined ? data : Buffer.concat([head, data]);
      const batch = this.#store.batch();
      batch.put(nameKey(file), nameKey(file));
      for (let i = 0; i * PAGE_BYTES < pages.length; i++)
        batch.put(pageKey(file, first + i), pages.subarray(i * PAGE_BYTES, (i + 1) * PAGE_BYTES));
      await batch.write({ sync: true });
    });
  }

  readSync({ file, at, bytes }: Span): Buffer | undefined {
    if (this.#store?.getSync(nameKey(file)) === undefined) return undefined;
    const pages: Uint8Array[] = [];
    for (let number = Math.floor(at / PAGE_BYTES); number * PAGE_BYTES < at + bytes; number++) {
      const page = this.#store.getSync(pageKey(file, number));
      if (page === undefined) break;
      pages.push(page);
    }
    return Buffer.concat(pages).subarray(at % PAGE_BYTES, (at % PAGE_BYTES) + bytes);
  }

  async read<T>(spans: readonly Span[], decode: (data: Buffer | undefined, index: number) => T): Promise<T[]> {
    // A basic disk has no timers. An asynchronous read of its store lets the event loop run.
    await this.#names(1);
    return spans.map((span, i) => decode(this.readSync(span), i));
  }

  list(): Promise<string[]> {
    return this.#names(Number.POSITIVE_INFINITY);
  }

  async #names(countMax: number): Promise<string[]> {
    const iterator = this.#store?.iterate({ gte: nameKey(''), lt: nameKey('~') });
    const names: string[] = [];
    try {
      while (iterator !== undefined && names.length < countMax) {
        const entries = await iterator.nextMany(Math.min(countMax, 1_000));
        if (entries.length === 0) break;
        for (const [key] of entries) names.push(Buffer.from(key).toString('latin1', 1));
      }
    } finally {
      await iterator?.close();
    }
    return names;
  }

  async remove(files: readonly string[]): Promise<void> {
    await Promise.all(files.map((file) => this.#changes.run(() => this.#remove(file))));
  }

  /** The name goes last, so that a file whose removal a crash has interrupted is still listed. */
  async #remove(file: string): Promise<void> {
    await this.#store?.clear(Buffer.from(`p${file} `), Buffer.from(`p${file}!`));
    await this.#store?.clear(nameKey(file), nameKey(`${file}\0`));
  }

  close(): Promise<void> {
    return this.#changes.run(async () => this.#store?.close());
  }
}
