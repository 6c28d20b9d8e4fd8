// An encrypted ordered store on top of an inner store, which sees only encrypted records under numeric keys.
//
// Each write is encrypted as one record and added to an in-memory table. A full table is merged into a tree of pages;
// then one batch switches to the new root and deletes the merged write records. So a page that many writes touch is
// encrypted only once. After a crash the table is rebuilt from the remaining write records.

import { toName } from '../../bytes.js';
import { CorruptionError, DAMAGE_REMEDY, errors, invariant } from '../../errors.js';
import { limits } from '../../limits.js';
import type { KeyRange, OrderedStore, StoreBatch, StoreIterator, StoreSnapshot } from '../../runtime/ports.js';
import { coalesced, SerialQueue } from '../../runtime/serial.js';
import { ChangeList, offsetsIn } from './changes.js';
import { EncryptedFiles } from './encrypted-files.js';
import { EMPTY_LEAF, referredBy, referTo } from './leaf.js';
import { MemtableChange, Table } from './memtable.js';
import { loadFor, type Merged, type Merging, merge } from './merge.js';
import { MergedIterator } from './merged-iterator.js';
import { keyOf, numberIn, PAGE, Pages, RECENT, VALUE } from './page-cache.js';
import { reseal } from './reseal.js';
import type { Sealer } from './sealer.js';
import { renewSeparators } from './separators.js';
import { Inner, Ref } from './tree.js';
import { TreeIterator } from './tree-iterator.js';

export interface EncryptedStoreOptions {
  /** Size of the cache of decrypted pages. */
  readonly cacheBytes: number;
  /** Size at which the in-memory table is merged into the tree. */
  readonly tableBytes: number;
  /** Size of a tree node. Larger pages make a point read more expensive; smaller ones mean more pages. */
  readonly pageBytes: number;
}

/** The key of the root record. It sorts between recent writes and large values. */
export const TREE_KEY = Buffer.from('tree');
const FORMAT = 1;
/**
 * While the previous in-memory table is being merged, the new one may grow to this multiple of `tableBytes`. Then
 * writes wait.
 */
const TABLE_FACTOR = 2;
const EMPTY = new Ref(0, EMPTY_LEAF, 0);

/** The stored description of the current tree. */
export interface TreeRecord {
  readonly format: number;
  /** Page number of the root, or 0 if the tree is empty. */
  readonly page: number;
  readonly size: number;
  /** Number of the last write that is merged into the tree. */
  readonly version: number;
  readonly nextPage: number;
  readonly nextValue: number;
  /** Pages and large values that the tree no longer uses but readers of an older tree may still need. */
  readonly oldPages: readonly number[];
  readonly oldValues: readonly number[];
}

/** A point-in-time view of the store. */
interface View {
  readonly root: Ref;
  /** Sequence number of the tree. Each merge increments it. */
  readonly tree: number;
  /** The changes that are not merged into the tree, newest table first. */
  readonly tables: readonly Table[];
  /** Number of the last write that the view includes. */
  readonly version: number;
}

interface Write {
  readonly changes: ChangeList;
  readonly values: readonly (readonly [number: number, value: Buffer])[];
  readonly sync: boolean;
  readonly done: () => void;
  readonly failed: (error: unknown) => void;
}

export class EncryptedStore implements OrderedStore {
  readonly path: string;
  readonly files: EncryptedFiles;
  readonly #store: OrderedStore;
  readonly #sealer: Sealer;
  readonly #options: EncryptedStoreOptions;
  readonly #pages: Pages;
  #view: View = { root: EMPTY, tree: 0, tables: [new Table()], version: 0 };
  /** Number of the last write that is merged into the tree. */
  #merged = 0;
  #nextPage = 1;
  #nextValue = 1;
  /** Bytes written to the newest table. */
  #tableBytes = 0;
  /** Obsolete pages and values that await removal, with the number of the first tree that does not use them. */
  #old: { readonly tree: number; readonly pages: readonly number[]; readonly values: readonly number[] }[] = [];
  readonly #readers = new Set<Pick<View, 'tree'>>();
  #queue: Write[] = [];
  #running: Promise<void> | undefined;
  /**
   * Invariant: only a task of this queue changes the tree, or rewrites or removes a page or a large value. Two
   * concurrent merges would each drop the other's table, and re-encryption concurrent with a removal would restore the
   * removed record.
   */
  readonly #treeTasks = new SerialQueue();
  /** The pending or running merge of a full table. Never rejects. */
  #merging: Promise<void> | undefined;
  readonly #compact = coalesced(() => this.#compactOnce());
  #failure: unknown;
  #isClosing = false;
  /** The last write and the data key at the time of the last completed compaction. */
  #compacted = { version: 0, keyId: 0 };
  /** The tree of the last compaction, while the inner store still has pages of earlier trees that readers were using. */
  #unpurgedTree: number | undefined;

  private constructor(store: OrderedStore, sealer: Sealer, options: EncryptedStoreOptions) {
    this.path = store.path;
    this.files = new EncryptedFiles(store, sealer);
    this.#store = store;
    this.#sealer = sealer;
    this.#options = options;
    this.#pages = new Pages(store, sealer, options.cacheBytes);
  }

  /** Takes ownership of `store`. */
  static async open(store: OrderedStore, sealer: Sealer, options: EncryptedStoreOptions): Promise<EncryptedStore> {
    const opened = new EncryptedStore(store, sealer, options);
    await opened.#load();
    return opened;
  }

  // ---- opening ----

  async #load(): Promise<void> {
    const sealed = this.#store.getSync(TREE_KEY);
    if (sealed !== undefined) {
      const record = JSON.parse(this.#sealer.open(TREE_KEY, sealed, 'the root').toString()) as TreeRecord;
      const { page, size, version } = record;
      this.#view = { ...this.#view, root: page === 0 ? EMPTY : new Ref(page, undefined, size), version };
      this.#merged = version;
      this.#nextPage = record.nextPage;
      this.#nextValue = record.nextValue;
      await this.#remove(record.oldPages, record.oldValues);
    }
    await this.#replayRecentWrites();
    if (this.#view.version === 0 && sealed === undefined) await this.#refusePagesWithoutRoot();
    // Remove the pages that a merge wrote before a crash interrupted it.
    await this.#store.clear(keyOf(PAGE, this.#nextPage), keyOf(PAGE + 1, 0));
  }

  /**
   * Pages without a root mean corruption. An interrupted first merge leaves such pages too, but then its write records
   * still exist and this check is skipped.
   */
  async #refusePagesWithoutRoot(): Promise<void> {
    const pages = this.#store.iterate({ gte: keyOf(PAGE, 0), lt: keyOf(PAGE + 1, 0), limit: 1, keysOnly: true });
    const found = await pages.nextMany(1).finally(() => pages.close());
    if (found.length > 0)
      throw new CorruptionError(this.path, -1, 'the root record of the encrypted database is missing', DAMAGE_REMEDY);
  }

  async #remove(pages: readonly number[], values: readonly number[]): Promise<void> {
    const keys = [...pages.map((number) => keyOf(PAGE, number)), ...values.map((number) => keyOf(VALUE, number))];
    for (let at = 0; at < keys.length; at += limits.encryptedBatchRecords) {
      const batch = this.#store.batch();
      for (const key of keys.slice(at, at + limits.encryptedBatchRecords)) batch.del(key);
      await batch.write({ sync: false });
    }
  }

  async #replayRecentWrites(): Promise<void> {
    const recent = this.#store.iterate({ gte: keyOf(RECENT, 0), lt: keyOf(RECENT + 1, 0) });
    try {
      for (
        let writes = await recent.nextMany(limits.encryptedBatchRecords);
        writes.length > 0;
        writes = await recent.nextMany(limits.encryptedBatchRecords)
      ) {
        for (const [key, sealed] of writes) {
          const number = numberIn(key);
          if (number !== this.#view.version + 1) {
            const what = `write ${this.#view.version + 1} is missing: the next one stored is ${number}`;
            throw new CorruptionError(this.path, -1, what, DAMAGE_REMEDY);
          }
          this.#tableBytes += sealed.length;
          this.#apply([this.#sealer.open(key, sealed, `write ${number}`)]);
        }
      }
    } finally {
      await recent.close();
    }
  }

  // ---- reading ----

  getSync(key: Uint8Array): Uint8Array | undefined {
    return this.#find(this.#view, key);
  }

  #changed({ tables, version }: View, name: string): MemtableChange | undefined {
    for (const table of tables) {
      const entry = table.find(name, version);
      if (entry !== undefined) return entry;
    }
    return undefined;
  }

  #find(view: View, key: Uint8Array): Uint8Array | undefined {
    const entry = this.#changed(view, toName(key));
    if (entry !== undefined) {
      const { value } = entry;
      if (value === undefined) return undefined;
      return entry.isApart ? this.#pages.value(value) : Buffer.from(value);
    }
    let node = this.#pages.node(view.root);
    while (node instanceof Inner) node = this.#pages.node((node.children[node.search(key)] as { ref: Ref }).ref);
    const at = node.search(key);
    if (at === node.count || node.compare(at, key) !== 0) return undefined;
    const value = node.value(at);
    return node.isApart(at) ? this.#pages.value(value) : Buffer.from(value);
  }

  async getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    const view = this.#view;
    const release = this.#pin(view);
    try {
      const wanted = keys.map((key) => ({ key: Buffer.from(key), value: undefined, isApart: false }));
      wanted.sort((a, b) => Buffer.compare(a.key, b.key));
      // Load the pages into the cache asynchronously, so that the lookups below do not block on the disk.
      await loadFor(this.#pages, view.root, wanted);
      return keys.map((key) => this.#find(view, key));
    } finally {
      release();
    }
  }

  /** Keeps the view's pages from being removed until the returned function is called. */
  #pin({ tree }: View): () => void {
    const reader = { tree };
    this.#readers.add(reader);
    return () => this.#readers.delete(reader);
  }

  iterate(range: KeyRange): StoreIterator {
    return this.#iterate(this.#view, range, this.#pin(this.#view));
  }

  #iterate(view: View, range: KeyRange, release: () => void): StoreIterator {
    const tree = new TreeIterator(this.#pages, view.root, range);
    return new MergedIterator(this.#pages, tree, view.tables, range, view.version, release);
  }

  snapshot(): StoreSnapshot {
    const view = this.#view;
    const release = this.#pin(view);
    return {
      preloaded: (key) => this.#find(view, key),
      get: async (key) => this.#find(view, key),
      iterate: (range) => this.#iterate(view, range, this.#pin(view)),
      close: () => {
        release();
        return Promise.resolve();
      },
    };
  }

  /** Counts only the tree, not the unmerged changes. */
  approximateBytes(gte: Uint8Array, lt: Uint8Array): Promise<number> {
    return Promise.resolve(Math.max(0, Math.round(this.#bytesBelow(lt) - this.#bytesBelow(gte))));
  }

  #bytesBelow(key: Uint8Array): number {
    let bytes = 0;
    let ref = this.#view.root;
    let node = this.#pages.node(ref);
    while (node instanceof Inner) {
      const at = node.search(key);
      for (const child of node.children.slice(0, at)) bytes += child.ref.size;
      ref = (node.children[at] as { ref: Ref }).ref;
      node = this.#pages.node(ref);
    }
    return node.count === 0 ? bytes : bytes + (ref.size * node.search(key)) / node.count;
  }

  // ---- writing ----

  batch(): StoreBatch {
    const changes = new ChangeList();
    const values: [number, Buffer][] = [];
    const apartBytes = this.#options.pageBytes / 4;
    return {
      put: (key, value) => {
        if (value.length <= apartBytes) return changes.add(key, value);
        const number = this.#nextValue++;
        values.push([number, Buffer.from(value)]);
        changes.add(key, referTo(number, value.length), true);
      },
      del: (key) => changes.add(key, undefined),
      get length() {
        return changes.count;
      },
      write: ({ sync }) =>
        new Promise((done, failed) => {
          // Otherwise `#run` would end before it is stored in `#running`, and no later write would start it again.
          if (this.#failure !== undefined) return failed(this.#failure);
          this.#queue.push({ changes, values, sync, done, failed });
          this.#running ??= this.#run();
        }),
    };
  }

  /** Group commit: one write is in flight, and writes that arrive meanwhile form the next batch. */
  async #run(): Promise<void> {
    while (this.#queue.length > 0) {
      const taken = this.#queue;
      this.#queue = [];
      try {
        if (this.#failure !== undefined) throw this.#failure;
        await this.#write(taken);
        for (const { done } of taken) done();
      } catch (error) {
        this.#failure ??= error;
        for (const { failed } of taken) failed(error);
      }
    }
    this.#running = undefined;
  }

  async #write(writes: readonly Write[]): Promise<void> {
    const { tableBytes } = this.#options;
    if (this.#tableBytes > TABLE_FACTOR * tableBytes) await this.#merging;
    const sync = writes.some((write) => write.sync);
    const lists = writes.map(({ changes }) => changes.bytes).filter((bytes) => bytes.length > 0);
    const batch = this.#store.batch();
    if (lists.length === 0) return batch.write({ sync });
    const put = (place: Buffer, parts: readonly Uint8Array[]): void => {
      const sealed = this.#sealer.seal(place, parts);
      this.#tableBytes += sealed.length;
      batch.put(place, sealed);
    };
    put(keyOf(RECENT, this.#view.version + 1), lists);
    for (const [number, value] of writes.flatMap(({ values }) => values)) put(keyOf(VALUE, number), [value]);
    await batch.write({ sync });
    this.#apply(lists);
    if (this.#tableBytes > tableBytes) this.#merging ??= this.#mergeFullTable();
  }

  #apply(lists: readonly Buffer[]): void {
    const version = this.#view.version + 1;
    const [table] = this.#view.tables;
    for (const list of lists) {
      for (const at of offsetsIn(list)) {
        const change = new MemtableChange(list, at, version);
        table?.add(change);
        if (change.isApart && change.value !== undefined) {
          this.#nextValue = Math.max(this.#nextValue, referredBy(change.value) + 1);
        }
      }
    }
    this.#view = { ...this.#view, version };
  }

  // ---- merging changes into the tree ----

  /** Runs `task` in the queue of tree tasks, unless the store has failed or is closing by then. */
  #exclusively<T>(task: () => Promise<T>): Promise<T> {
    return this.#treeTasks.run(() => {
      if (this.#failure !== undefined) throw this.#failure;
      if (this.#isClosing) throw errors.stopped();
      return task();
    });
  }

  async #mergeFullTable(): Promise<void> {
    const mergeIfFull = async (): Promise<void> => {
      // A compaction may have merged the table while this task was queued.
      if (this.#tableBytes > this.#options.tableBytes) await this.#merge();
    };
    // Ignore a failed merge here: the next write reports the error.
    await this.#exclusively(mergeIfFull).catch(() => {});
    this.#merging = undefined;
  }

  /** Must run as a tree task. Reads and writes continue meanwhile. If the merge fails, all later writes fail. */
  async #merge(): Promise<void> {
    const { root, tables, version } = this.#view;
    invariant(tables.length === 1, 'concurrent merges of an encrypted store');
    const [full] = tables as [Table];
    this.#view = { ...this.#view, tables: [new Table(), full] };
    this.#tableBytes = 0;
    try {
      const merged = await merge(root, EMPTY, full.all(), this.#forMerge);
      if (!this.#isClosing)
        await this.#switchTree({ ...merged, values: [...merged.values, ...full.replacedValues()] }, version);
    } catch (error) {
      this.#failure ??= error;
      throw error;
    }
  }

  get #forMerge(): Merging {
    return {
      pages: this.#pages,
      store: this.#store,
      sealer: this.#sealer,
      pageBytes: this.#options.pageBytes,
      takePage: () => this.#nextPage++,
      isOver: () => this.#isClosing,
    };
  }

  /** Switches to a new tree that contains the writes up to `version`. */
  async #switchTree({ root = EMPTY, pages, values }: Merged, version: number): Promise<void> {
    const tree = this.#view.tree + 1;
    this.#old.push({ tree, pages, values });
    const record: TreeRecord = {
      format: FORMAT,
      page: root.page,
      size: root.size,
      version,
      nextPage: this.#nextPage,
      nextValue: this.#nextValue,
      oldPages: this.#old.flatMap((old) => old.pages),
      oldValues: this.#old.flatMap((old) => old.values),
    };
    const batch = this.#store.batch();
    batch.put(TREE_KEY, this.#sealer.seal(TREE_KEY, [Buffer.from(JSON.stringify(record))]));
    for (let number = this.#merged + 1; number <= version; number++) batch.del(keyOf(RECENT, number));
    await batch.write({ sync: false });
    this.#merged = version;
    this.#view = { ...this.#view, root, tree, tables: this.#view.tables.slice(0, 1) };
    await this.#removeOld();
  }

  /** Removes the obsolete pages and values that no reader needs any more. */
  async #removeOld(): Promise<void> {
    let oldest = this.#view.tree;
    for (const { tree } of this.#readers) oldest = Math.min(oldest, tree);
    const free = this.#old.filter(({ tree }) => tree <= oldest);
    this.#old = this.#old.slice(free.length);
    for (const { pages, values } of free) {
      for (const page of pages) this.#pages.forget(page);
      await this.#remove(pages, values);
    }
  }

  // ---- clearing, compaction and closing ----

  async clear(gte: Uint8Array, lt: Uint8Array): Promise<void> {
    for (let range: KeyRange = { gte, lt }; ;) {
      const keys = this.iterate({ ...range, keysOnly: true });
      const entries = await keys.nextMany(limits.encryptedBatchRecords);
      await keys.close();
      const last = entries.at(-1);
      if (last === undefined) return;
      // Starting at `gte` again would step over all deletions that are not merged into the tree yet.
      range = { gt: last[0], lt };
      const batch = this.batch();
      for (const [key] of entries) batch.del(key);
      await batch.write({ sync: false });
    }
  }

  /**
   * Compacts the whole store, because a key's place in the inner store is unrelated to its order. When it resolves, no record
   * is sealed with a data key older than the one that was current at the call.
   */
  compactRange(): Promise<void> {
    return this.#compact();
  }

  async #compactOnce(): Promise<void> {
    if (this.#isClosing) throw errors.stopped();
    const { keyId } = this.#sealer;
    // A write in flight may be sealed with an older key. Once it is in the table, the merge removes its record.
    await this.batch().write({ sync: false });
    const { version } = this.#view;
    if (this.#compacted.version === version && this.#compacted.keyId === keyId && this.#old.length === 0) return;
    await this.#exclusively(() => this.#merge());
    await this.#renewSeparators();
    const unpurgedTree = await this.#exclusively(async () => {
      await this.#removeOld();
      return this.#old.at(-1)?.tree;
    });
    if (keyId > 1 && this.#compacted.keyId !== keyId) {
      await this.#reseal(PAGE, this.#nextPage);
      await this.#reseal(VALUE, this.#nextValue);
    }
    if (this.#isClosing) throw errors.stopped();
    await this.#store.compactRange(keyOf(PAGE, 0), keyOf(VALUE + 1, 0));
    this.#compacted = { version, keyId };
    this.#unpurgedTree = unpurgedTree;
  }

  /** Works in short tasks, like `#reseal`. */
  async #renewSeparators(): Promise<void> {
    const step = async (from: Buffer): Promise<Buffer | undefined> => {
      const { merged, next } = await renewSeparators(this.#view.root, from, this.#forMerge);
      if (merged !== undefined) await this.#switchTree(merged, this.#merged);
      return next;
    };
    for (let next: Buffer | undefined = Buffer.alloc(0); next !== undefined;) {
      const from: Buffer = next;
      next = await this.#exclusively(() => step(from));
    }
  }

  async purge(): Promise<boolean> {
    const unpurged = this.#unpurgedTree;
    if (unpurged !== undefined) {
      if (this.#readers.values().some(({ tree }) => tree < unpurged)) return false;
      await this.#exclusively(() => this.#removeOld());
      await this.#store.compactRange(keyOf(PAGE, 0), keyOf(VALUE + 1, 0));
      if (this.#unpurgedTree === unpurged) this.#unpurgedTree = undefined;
    }
    return (await this.#store.purge?.()) ?? true;
  }

  /**
   * Re-encrypts the records numbered below `end` in short tasks, so that merges, and the writes that wait for them, can
   * run in between.
   */
  async #reseal(kind: number, end: number): Promise<void> {
    for (let next = 0; next < end;) {
      const range = { kind, from: next, end };
      next = await this.#exclusively(() => reseal(this.#store, this.#sealer, range));
    }
  }

  /** Interrupts a merge or a compaction. The next start replays the writes that were not merged. */
  async close(): Promise<void> {
    this.#isClosing = true;
    await this.#running;
    await this.#treeTasks.idle();
    await this.#store.close();
  }
}
