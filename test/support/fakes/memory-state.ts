// A group's applied state in memory, for testing the layers above storage.

import { CorruptionError, DAMAGE_REMEDY } from '../../../src/errors.js';
import type { BlockFiles, BlockPlace, BlockRun, KeyRange, StoreIterator } from '../../../src/runtime/ports.js';
import type {
  GroupState,
  StateBatch,
  StateGeneration,
  StateReplacement,
  StateSnapshot,
} from '../../../src/storage/storage-types.js';

const name = (key: Uint8Array): string => Buffer.from(key).toString('latin1');

class Batch implements StateBatch {
  readonly changes: [key: string, value: Uint8Array | undefined][] = [];

  put(key: Uint8Array, value: Uint8Array): void {
    this.changes.push([name(key), Buffer.from(value)]);
  }
  del(key: Uint8Array): void {
    this.changes.push([name(key), undefined]);
  }
  get length(): number {
    return this.changes.length;
  }
}

function iterate(entries: ReadonlyMap<string, Uint8Array>, range: KeyRange): StoreIterator {
  const { gte, gt, lt, lte } = range;
  let rest = [...entries]
    .filter(
      ([key]) =>
        (gte === undefined || key >= name(gte)) &&
        (gt === undefined || key > name(gt)) &&
        (lt === undefined || key < name(lt)) &&
        (lte === undefined || key <= name(lte)),
    )
    .sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0));
  if (range.reverse === true) rest.reverse();
  if (range.limit !== undefined) rest = rest.slice(0, range.limit);
  return {
    nextMany: async (count) => rest.splice(0, count).map(([key, value]) => [Buffer.from(key, 'latin1'), value]),
    close: async () => {},
  };
}

export class MemoryFiles implements BlockFiles {
  readonly blocks = new Map<string, Buffer[]>();
  blocksRead = 0;

  async append(file: string, at: BlockPlace, blocks: readonly Uint8Array[]): Promise<void> {
    const before = at.number === 0 ? [] : (this.blocks.get(file) ?? []);
    if (before.length !== at.number || bytesOf(before) !== at.offset) throw new Error(`${file}: not at the end`);
    this.blocks.set(file, [...before, ...blocks.map((block) => Buffer.from(block))]);
  }
  readSync(run: BlockRun): Buffer[] {
    return this.#read(run);
  }
  #read({ file, number, offset, lengths }: BlockRun): Buffer[] {
    const all = this.blocks.get(file);
    if (all === undefined) throw new CorruptionError(`segments/${file}`, -1, 'the file is missing', DAMAGE_REMEDY);
    const found = all.slice(number, number + lengths.length);
    if (bytesOf(all.slice(0, number)) !== offset || lengths.some((length, i) => found[i]?.length !== length))
      throw new Error(`${file}: no such blocks at ${number}`);
    this.blocksRead += found.length;
    return found.map((block) => Buffer.from(block));
  }
  async read(runs: readonly BlockRun[]): Promise<Buffer[][]> {
    await Promise.resolve();
    return runs.map((run) => this.#read(run));
  }
  async list(): Promise<string[]> {
    return [...this.blocks.keys()];
  }
  async remove(files: readonly string[]): Promise<void> {
    for (const file of files) this.blocks.delete(file);
  }
  declare(): void {}
  hasOldKey(): boolean {
    return false;
  }
  get bytes(): number {
    return bytesOf([...this.blocks.values()].flat());
  }
}

const bytesOf = (blocks: readonly Buffer[]): number => blocks.reduce((sum, { length }) => sum + length, 0);

export class MemoryState implements GroupState {
  readonly group = 1;
  generation = 0;
  appliedIndex = 0;
  appliedTerm = 0;
  files = new MemoryFiles();
  /** The errors for which a node would have stopped. */
  readonly failures: Error[] = [];
  #entries = new Map<string, Uint8Array>();

  /** What a crash would leave now. */
  copy<State extends MemoryState>(into: State): State {
    Object.assign(into, {
      generation: this.generation,
      appliedIndex: this.appliedIndex,
      appliedTerm: this.appliedTerm,
    });
    into.#entries = new Map(this.#entries);
    for (const [file, blocks] of this.files.blocks) into.files.blocks.set(file, blocks);
    return into;
  }

  /** Until the state is replaced, calls go to its own methods, which subclasses may override. */
  hold(): StateGeneration {
    const old = new MemoryState();
    old.#entries = this.#entries;
    const state = (): MemoryState => {
      if (old.#entries === this.#entries) return this;
      return Object.assign(old, this.#replacedAt.get(old.#entries));
    };
    return {
      files: this.files,
      getSync: (key) => state().getSync(key),
      iterate: (range) => state().iterate(range),
      snapshot: () => state().snapshot(),
      batch: () => this.batch(),
      write: (batch) => state().write(batch),
      sync: () => this.sync(),
      failed: (error) => {
        this.failures.push(error);
        return error;
      },
      release: () => {},
    };
  }

  readonly #replacedAt = new WeakMap<object, { appliedIndex: number; appliedTerm: number }>();

  getSync(key: Uint8Array): Uint8Array | undefined {
    return this.#entries.get(name(key));
  }
  async getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    return keys.map((key) => this.getSync(key));
  }
  iterate(range: KeyRange): StoreIterator {
    return iterate(this.#entries, range);
  }
  batch(): StateBatch {
    return new Batch();
  }
  async commit(batch: StateBatch, applied: { readonly index: number; readonly term: number }): Promise<void> {
    this.#store(batch);
    this.appliedIndex = applied.index;
    this.appliedTerm = applied.term;
  }
  async write(batch: StateBatch): Promise<void> {
    this.#store(batch);
  }
  #store(batch: StateBatch): void {
    for (const [key, value] of (batch as Batch).changes) {
      if (value === undefined) this.#entries.delete(key);
      else this.#entries.set(key, value);
    }
  }
  snapshot(): StateSnapshot {
    const frozen = new Map(this.#entries);
    const { generation } = this;
    return {
      appliedIndex: this.appliedIndex,
      appliedTerm: this.appliedTerm,
      get: async (key) => frozen.get(name(key)),
      getLatest: (key) => (this.generation === generation ? this.getSync(key) : frozen.get(name(key))),
      iterate: (range) => iterate(frozen, range),
      close: async () => {},
    };
  }
  async sync(): Promise<void> {}
  replace(): StateReplacement {
    const staged = new Map<string, Uint8Array>();
    const files = new MemoryFiles();
    return {
      append: (file, at, blocks) => files.append(file, at, blocks),
      put: async (pairs) => {
        for (const [key, value] of pairs) staged.set(name(key), value);
      },
      finish: async (applied) => {
        this.#replacedAt.set(this.#entries, { appliedIndex: this.appliedIndex, appliedTerm: this.appliedTerm });
        this.#entries = staged;
        this.files = files;
        this.generation++;
        this.appliedIndex = applied.index;
        this.appliedTerm = applied.term;
      },
      abort: async () => {},
    };
  }
  async approximateBytes(): Promise<number> {
    return 0;
  }
}

/** Reads complete a few event-loop ticks later, as they would from a disk. */
export class SlowState extends MemoryState {
  override iterate(range: KeyRange): StoreIterator {
    return slowly(super.iterate(range));
  }
  override snapshot(): StateSnapshot {
    const view = super.snapshot();
    return { ...view, iterate: (range) => slowly(view.iterate(range)) };
  }
}

const slowly = (iterator: StoreIterator): StoreIterator => ({
  nextMany: async (count) => {
    await new Promise((done) => setImmediate(done));
    return iterator.nextMany(count);
  },
  close: () => iterator.close(),
});
