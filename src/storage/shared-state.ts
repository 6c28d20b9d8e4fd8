// The applied state of all groups, in one LevelDB. A group's keys have the prefix [group u32][generation u32], and the
// key [group u32][0xffffffff] holds the active generation. A snapshot from another node is written to a new generation,
// which one synced record then activates.

import { asBuffer } from '../bytes.js';
import { CorruptionError, invariant } from '../errors.js';
import { limits } from '../limits.js';
import { Holders } from '../runtime/holders.js';
import type { KeyRange, Logger, OrderedStore, Runtime, StoreBatch, StoreIterator } from '../runtime/ports.js';
import { SerialQueue } from '../runtime/serial.js';
import { generationFiles, removeGenerationFiles } from './generation-files.js';
import { KeySpace, prefixOf } from './key-space.js';
import {
  APPLIED_KEY,
  decodePosition,
  encodePosition,
  type Position,
  PrefixBatch,
  prefixIterator,
  prefixSnapshot,
  readRecord,
  type Source,
} from './prefixed-records.js';
import { SpareMemory } from './spare-memory.js';
import type {
  GroupState,
  StateBatch,
  StateGeneration,
  StateReplacement,
  StateSnapshot,
  WriteProgress,
} from './storage-types.js';

/** Rejects with CorruptionError or ConfigError if the folder is damaged or unusable. */
export async function openStateStore(
  runtime: Pick<Runtime, 'disk'> & Partial<Pick<Runtime, 'logger'>>,
  path: string,
  openTablesMax?: number,
): Promise<StateStore> {
  let state: StateStore | undefined;
  const store = await runtime.disk.openStore(path, {
    cacheBytes: limits.stateCacheBytes,
    writeBufferBytes: limits.stateWriteBufferBytes,
    openTablesMax,
    patient: true,
    staggered: true,
    // Damage that is found before `state` is set is reported again in the next round of the scrub.
    onDamage: (error) => state?.fail(error),
  });
  state = new StateStore(store, runtime.logger);
  return state;
}

/**
 * All groups write through this class. After a failed write the store rejects all later ones, so that no write follows
 * a gap. The node must then stop, even if the writer could continue; the data on disk is consistent, and the log holds
 * the rest. The node must also stop when a read or the scrub finds corruption, because other keys may be affected.
 */
export class StateStore implements WriteProgress {
  steps = 0;
  #writesInFlight = 0;
  #hold: ((error: unknown) => Promise<void> | undefined) | undefined;
  readonly #store: OrderedStore;
  readonly #logger: Logger | undefined;
  readonly #open: StoredGroupState[] = [];
  readonly spareCache = new SpareMemory(limits.spareCacheFactor * limits.mvccCacheBytesMax);
  readonly rewrites = new SerialQueue();
  #onFailure: ((error: Error) => void) | undefined;
  #onWrite: ((written: Promise<void>) => void) | undefined;

  constructor(store: OrderedStore, logger?: Logger) {
    this.#store = store;
    this.#logger = logger;
  }

  /** Registers a listener that is called once, at the first failed write or corruption in any group. */
  onFailure(fn: (error: Error) => void): void {
    this.#onFailure = fn;
  }

  /**
   * If `hold` returns a promise for the error of a write, that write stays pending until the promise resolves, and the
   * failure listener is not called. The store can still be read.
   */
  holdFailedWrites(hold: (error: unknown) => Promise<void> | undefined): void {
    this.#hold = hold;
  }

  get isWriting(): boolean {
    return this.#writesInFlight > 0;
  }

  /** `fn` receives each batch write when it starts, for metrics. */
  onWrite(fn: (written: Promise<void>) => void): void {
    this.#onWrite = fn;
  }

  /**
   * Reclaims the space of the removed records of all groups. Safe to run concurrently with any other call. Rejects if the store
   * is closed meanwhile.
   */
  async compactAll(): Promise<void> {
    // Wait for queued removals of generations, so that the compaction reclaims their space too.
    await Promise.all(this.#open.map((state) => state.queued()));
    await this.#store.compactRange(prefixOf(0, 0), prefixOf(GROUP_MAX, POINTER_GENERATION)).catch(this.#rewriteFailed);
  }

  /** See `OrderedStore.purge`. */
  async purge(): Promise<boolean> {
    return (await this.#store.purge?.().catch(this.#rewriteFailed)) ?? true;
  }

  readonly #rewriteFailed = (error: unknown): never => {
    // The store has failed if the disk was full. The operator gets the error at once.
    void this.#hold?.(error);
    return this.readFailed(error);
  };

  /**
   * Removes all generations but the active ones. Resolves to false if one is still being read or filled. Rejects if a file
   * cannot be removed.
   */
  async removeInactive(): Promise<boolean> {
    if (this.#open.some((state) => state.usesInactive)) return false;
    await Promise.all(this.#open.map((state) => state.removeInactive()));
    return true;
  }

  /** `firstIndex` is the first entry of the group's log, if it has a log. */
  async openGroup(group: number, firstIndex = 1): Promise<GroupState> {
    const state = new StoredGroupState(group, this.#store, this);
    await state.load(firstIndex);
    this.#open.push(state);
    return state;
  }

  /** Yields the active generation of each group that has records. Unlike `openGroup`, it writes and removes nothing. */
  async *activeGenerations(): AsyncGenerator<StateGeneration> {
    for (let group = 0; group <= GROUP_MAX; group++) {
      const iterator = this.#store.iterate({ gte: prefixOf(group, 0), limit: 1, keysOnly: true });
      const [first] = await iterator.nextMany(1).finally(() => iterator.close());
      if (first === undefined) return;
      group = asBuffer(first[0]).readUInt32BE(0);
      const state = new StoredGroupState(group, this.#store, this);
      state.readGeneration();
      yield state.hold();
    }
  }

  async close(): Promise<void> {
    // Writes that arrive after the close fail, but must not be reported as a store failure.
    this.#onFailure = undefined;
    await Promise.all(this.#open.map((state) => state.idle()));
    await this.#store.close();
  }

  /** Writes a batch and reports a failure. Like `clear`, it is for use by group states. */
  write(batch: StoreBatch, options: { readonly sync: boolean }): Promise<void> {
    const written = batch.write(options);
    this.#onWrite?.(written);
    return this.written(written);
  }

  /** Follows a write of records or blocks, and reports its failure. */
  written(written: Promise<void>): Promise<void> {
    this.#writesInFlight++;
    written.then(this.#ended, this.#ended);
    return written.catch((error) => this.#failed(error));
  }

  /** Follows a removal of block files, and logs its failure. A file that stays only takes space. */
  removed(removal: Promise<void>): Promise<void> {
    removal.catch((error: unknown) => {
      this.#logger?.warn(
        { reason: String(error) },
        'failed to remove an unused segment file; it still takes disk space',
      );
    });
    return removal;
  }

  readonly #ended = (): void => {
    this.#writesInFlight--;
    this.steps++;
  };

  clear(gte: Uint8Array, lt: Uint8Array): Promise<void> {
    return this.#store.clear(gte, lt).catch((error) => this.#failed(error));
  }

  /** Rethrows the error of a read, after reporting it if it is corruption. For use by group states. */
  readonly readFailed = (error: unknown): never => {
    if (error instanceof CorruptionError) this.fail(error);
    throw error;
  };

  #failed(error: unknown): Promise<never> {
    const held = this.#hold?.(error);
    if (held !== undefined) return held.then(() => Promise.reject(error));
    this.fail(Error.isError(error) ? error : new Error(String(error)));
    throw error;
  }

  /** Reports that the store cannot be trusted any more. */
  fail(error: Error): void {
    const report = this.#onFailure;
    this.#onFailure = undefined;
    report?.(error);
  }
}

type Owner = Pick<
  StateStore,
  'write' | 'written' | 'removed' | 'fail' | 'clear' | 'readFailed' | 'spareCache' | 'rewrites'
>;

const GROUP_MAX = 0xffffffff;
export const POINTER_GENERATION = 0xffffffff;
const NO_NAME = Buffer.alloc(0);
const UPGRADE_BATCH_RECORDS = 1_000;

class StoredGroupState implements GroupState {
  readonly group: number;
  readonly #store: OrderedStore;
  readonly #writer: Owner;
  readonly #source: Source;
  #generation = 0;
  #space: KeySpace;
  /** The key space of the record that holds the active generation. That record has an empty name. */
  readonly #pointer: KeySpace;
  #applied: Position = { index: 0, term: 0 };
  #committing = false;
  /** The open views of the active generation. They read the live store, so its removal must wait for them. */
  #views = new Holders<object>();
  /**
   * Invariant: only a task of this queue writes, clears or activates an inactive generation. So a late removal cannot
   * hit the records of the next replacement, which has the same generation number as an aborted one.
   */
  readonly #staging = new SerialQueue();
  /** Identifies the only state replacement (snapshot installation) that may still write. Undefined if there is none. */
  #replacement: symbol | undefined;
  /** The replaced generations whose removal has not been queued yet. */
  #replacedInUse = 0;

  constructor(group: number, store: OrderedStore, writer: Owner) {
    this.group = group;
    this.#store = store;
    this.#writer = writer;
    this.#source = { path: store.path, readFailed: writer.readFailed };
    this.#space = new KeySpace(group, 0);
    this.#pointer = new KeySpace(group, POINTER_GENERATION);
  }

  /** Throws CorruptionError. */
  readGeneration(): void {
    const pointer = this.#store.getSync(this.#pointer.prefix);
    if (pointer !== undefined) this.#use(this.#pointer.unseal(this.#store.path, NO_NAME, pointer).readUInt32LE(0));
  }

  /** Reads the active generation and its applied position. Throws CorruptionError. */
  async load(firstIndex: number): Promise<void> {
    this.readGeneration();
    await this.#upgradeChecksums();
    this.#applied = decodePosition(this.getSync(APPLIED_KEY));
    // A state that ends before its log is damaged. It may have lost the record that activated another generation.
    if (this.#applied.index < firstIndex - 1) return;
    // Remove other generations, which a crash may have left behind.
    this.#clear(0, this.#generation);
    this.#clear(this.#generation + 1, POINTER_GENERATION);
  }

  /** Rewrites a state from an early release, whose checksums did not cover group and generation. */
  async #upgradeChecksums(): Promise<void> {
    const { path } = this.#store;
    const old = new KeySpace(this.group, this.#generation, 0);
    const position = this.#store.getSync(old.key(APPLIED_KEY));
    if (position === undefined || old.verified(APPLIED_KEY, position) === undefined) return;
    const replacement = this.replace();
    const iterator = prefixIterator(this.#source, this.#store, old, {});
    for (let pairs = await iterator.nextMany(UPGRADE_BATCH_RECORDS); pairs.length > 0;) {
      await replacement.put(pairs);
      pairs = await iterator.nextMany(UPGRADE_BATCH_RECORDS);
    }
    await iterator.close();
    await replacement.finish(decodePosition(old.unseal(path, APPLIED_KEY, position)));
  }

  get spareCache(): SpareMemory {
    return this.#writer.spareCache;
  }

  get generation(): number {
    return this.#generation;
  }

  get appliedIndex(): number {
    return this.#applied.index;
  }

  get appliedTerm(): number {
    return this.#applied.term;
  }

  #use(generation: number): void {
    this.#generation = generation;
    this.#views = new Holders();
    this.#space = new KeySpace(this.group, generation);
  }

  #clear(from: number, to: number): void {
    if (from >= to) return;
    // The error is ignored here, because `StateStore` reports a failed write to the node, and logs a failed removal.
    this.#queueClear(from, to).catch(() => {});
  }

  #queueClear(from: number, to: number): Promise<void> {
    return this.#staging.run(async () => {
      await this.#writer.clear(prefixOf(this.group, from), prefixOf(this.group, to));
      await this.#writer.removed(removeGenerationFiles(this.#store.files, this.group, from, to));
    });
  }

  getSync(key: Uint8Array): Uint8Array | undefined {
    return readRecord(this.#source, this.#store, this.#space, key);
  }

  async getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    const space = this.#space;
    try {
      const all = await this.#store.getMany(keys.map((key) => space.key(key)));
      return all.map((stored, i) => stored && space.unseal(this.#store.path, keys[i] as Uint8Array, stored));
    } catch (error) {
      return this.#source.readFailed(error);
    }
  }

  iterate(range: KeyRange): StoreIterator {
    return prefixIterator(this.#source, this.#store, this.#space, range);
  }

  batch(): StateBatch {
    return new PrefixBatch(this.#store.batch(), this.#space);
  }

  async commit(batch: StateBatch, applied: Position): Promise<void> {
    invariant(!this.#committing, 'concurrent commits in one group');
    invariant(
      applied.index >= this.#applied.index,
      `applied index would go from ${this.#applied.index} to ${applied.index}`,
    );
    this.#committing = true;
    batch.put(APPLIED_KEY, encodePosition(applied));
    await this.#writer.write((batch as PrefixBatch).inner, { sync: false });
    this.#applied = applied;
    this.#committing = false;
  }

  async write(batch: StateBatch): Promise<void> {
    if (batch.length > 0) await this.#writer.write((batch as PrefixBatch).inner, { sync: false });
  }

  snapshot(): StateSnapshot {
    return prefixSnapshot(this.#source, this.#store, this.#space, this.#views);
  }

  hold(): StateGeneration {
    const [store, source, writer, space, views] = [this.#store, this.#source, this.#writer, this.#space, this.#views];
    const generation: StateGeneration = {
      spareCache: writer.spareCache,
      rewrites: writer.rewrites,
      files: generationFiles(store.files, this.group, this.#generation, writer),
      getSync: (key) => readRecord(source, store, space, key),
      iterate: (range) => prefixIterator(source, store, space, range),
      snapshot: () => prefixSnapshot(source, store, space, views),
      batch: () => new PrefixBatch(store.batch(), space),
      write: (batch) => this.write(batch),
      sync: () => this.sync(),
      failed: (error) => {
        writer.fail(error);
        return error;
      },
      release: () => views.release(generation),
    };
    views.add(generation);
    return generation;
  }

  async sync(): Promise<void> {
    // An empty synced batch makes all earlier writes durable. It must not write the generation pointer, because it may
    // complete after the state has been replaced.
    await this.#writer.write(this.#store.batch(), { sync: true });
  }

  /** Durably records the active generation, which also makes all earlier writes durable. */
  async #persistGeneration(): Promise<void> {
    const batch = this.#store.batch();
    const pointer = Buffer.allocUnsafe(4);
    pointer.writeUInt32LE(this.#generation);
    this.#pointer.put(batch, NO_NAME, pointer);
    await this.#writer.write(batch, { sync: true });
  }

  replace(generation = this.#generation + 1): StateReplacement {
    invariant(generation > this.#generation || this.#applied.index === 0, 'a replacement would overwrite the state');
    const token = Symbol('replacement');
    this.#replacement = token;
    const cleared = this.#queueClear(generation, generation + 1);
    cleared.catch(() => {});
    const space = new KeySpace(this.group, generation);
    const checkActive = (): void => {
      if (this.#replacement !== token) throw new Error(`the replacement of the state of group ${this.group} has ended`);
    };
    const write = async (pairs: readonly (readonly [Uint8Array, Uint8Array])[]): Promise<void> => {
      await cleared;
      checkActive();
      const batch = new PrefixBatch(this.#store.batch(), space);
      for (const [key, value] of pairs) batch.put(key, value);
      if (batch.length > 0) await this.#writer.write(batch.inner, { sync: false });
    };
    return {
      put: (pairs) => this.#staging.run(() => write(pairs)),
      append: (file, at, blocks) =>
        this.#staging.run(async () => {
          await write([]);
          await generationFiles(this.#store.files, this.group, generation, this.#writer).append(file, at, blocks);
        }),
      finish: (applied) =>
        this.#staging.run(async () => {
          await write([[APPLIED_KEY, encodePosition(applied)]]);
          checkActive();
          this.#replacement = undefined;
          const [old, oldViews] = [this.#generation, this.#views];
          this.#use(generation);
          this.#applied = applied;
          this.#replacedInUse++;
          await this.#persistGeneration();
          oldViews.whenNone(() => {
            this.#replacedInUse--;
            this.#clear(old, generation);
          });
        }),
      abort: async () => {
        if (this.#replacement !== token) return;
        this.#replacement = undefined;
        this.#clear(generation, generation + 1);
        await cleared;
      },
    };
  }

  approximateBytes(): Promise<number> {
    return this.#store.approximateBytes(this.#space.prefix, prefixOf(this.group, this.#generation + 1));
  }

  /** Whether a replacement is being filled, or a replaced generation still has readers. */
  get usesInactive(): boolean {
    return this.#replacement !== undefined || this.#replacedInUse > 0;
  }

  /** Repeats the removals, because one may have failed. */
  async removeInactive(): Promise<void> {
    invariant(!this.usesInactive, 'a generation is removed while it is in use');
    const generation = this.#generation;
    await Promise.all([
      generation > 0 && this.#queueClear(0, generation),
      this.#queueClear(generation + 1, POINTER_GENERATION),
    ]);
  }

  /** Resolves when the removals and steps of a replacement that are queued now have ended. */
  queued(): Promise<void> {
    return this.#staging.run(async () => {});
  }

  /** Resolves when no removal or step of a replacement is running or queued. */
  idle(): Promise<void> {
    return this.#staging.idle();
  }
}
