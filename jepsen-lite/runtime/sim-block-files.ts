// The simulated raw files under a store's block files. After a crash, an append in flight may have left any of its
// sectors. After a power failure, removed files may be back.

import { BLOCKS_FOLDER, type RawFiles, type Span } from '../../src/disk/blocks/framed-files.js';
import { errors } from '../../src/errors.js';
import type { SimDiskBehaviour } from './disk-behaviour.js';

/** Small, so that even short blocks are torn. */
const SECTOR_BYTES = 64;

interface Append {
  readonly file: string;
  readonly at: number;
  readonly data: Buffer;
}

/** The on-disk content of a store's block files. It outlives the process that has the store open. */
export class SimBlockData {
  /** The buffers are never changed, so copies of a disk share them. */
  readonly files = new Map<string, Buffer>();
  /** Files whose removal is not durable yet. */
  readonly #removed = new Map<string, Buffer>();
  /** Appends in flight. */
  readonly unsettled = new Set<Append>();

  put({ file, at, data }: Append): void {
    this.#removed.delete(file);
    const before = this.files.get(file);
    if (at === 0 || before !== undefined)
      this.files.set(file, Buffer.concat([before?.subarray(0, at) ?? data.subarray(0, 0), data]));
  }

  /** Makes the removals durable. */
  syncFolder(): void {
    this.#removed.clear();
  }

  remove(file: string): void {
    const data = this.files.get(file);
    if (data !== undefined) this.#removed.set(file, data);
    this.files.delete(file);
  }

  /** `keep` chooses a number from 0 to `most`. */
  crash(powerFails: boolean, keep: (most: number) => number): void {
    for (const append of this.unsettled) {
      if (keep(2) === 0) continue;
      const data = Buffer.from(keep(1) === 0 ? append.data : append.data.subarray(0, keep(append.data.length)));
      for (let at = 0; powerFails && at < data.length; at += SECTOR_BYTES)
        if (keep(3) === 0) data.fill(0, at, Math.min(data.length, at + SECTOR_BYTES));
      this.put({ ...append, data });
    }
    this.unsettled.clear();
    if (!powerFails) return;
    for (const [file, data] of this.#removed) if (keep(1) === 0) this.files.set(file, data);
    this.syncFolder();
  }

  /** Flips a bit. Returns a function that flips it back, unless the file has been removed or replaced by then. */
  flip(file: string, at: number, mask: number): () => void {
    const old = this.files.get(file) as Buffer;
    const bad = Buffer.from(old);
    bad[at] = (bad[at] as number) ^ mask;
    this.files.set(file, bad);
    return () => {
      for (const files of [this.files, this.#removed]) {
        const now = files.get(file);
        if (now?.subarray(0, bad.length).equals(bad)) files.set(file, Buffer.concat([old, now.subarray(bad.length)]));
      }
    };
  }
}

export class SimRawFiles implements RawFiles {
  readonly path: string;
  readonly #store: string;
  readonly #data: SimBlockData;
  readonly #behaviour: SimDiskBehaviour;
  readonly #state: () => 'open' | 'closed' | 'dead';

  /** `state` is that of the store in the folder `store`. It is dead once its process has crashed. */
  constructor(store: string, data: SimBlockData, behaviour: SimDiskBehaviour, state: () => 'open' | 'closed' | 'dead') {
    this.path = `${store}/${BLOCKS_FOLDER}`;
    this.#store = store;
    this.#data = data;
    this.#behaviour = behaviour;
    this.#state = state;
  }

  append(file: string, at: number, data: Buffer): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#state() === 'dead') return;
      this.#refuseIfClosed();
      const append = { file, at, data };
      this.#behaviour.onData?.(this.path, data);
      this.#data.unsettled.add(append);
      this.#behaviour.write(this.#store, 1, data.length, true, (outcome, error) => {
        this.#data.unsettled.delete(append);
        if (this.#state() === 'closed') return reject(errors.stopped());
        this.#data.put(outcome === 'lost' ? { file, at, data: data.subarray(0, data.length >> 1) } : append);
        if (error !== undefined) return reject(error);
        if (at === 0) this.#data.syncFolder();
        resolve();
      });
    });
  }

  readSync({ file, at, bytes }: Span): Buffer | undefined {
    this.#refuseIfClosed();
    this.#behaviour.checkRead?.();
    const { files } = this.#data;
    const data = files.has(file) ? files.get(this.#behaviour.misdirect(file, () => [...files.keys()])) : undefined;
    return data && Buffer.from(data.subarray(at, at + bytes));
  }

  /** As on a real disk, the files are read some time after the call, so a file that is removed meanwhile is missing. */
  async read<T>(spans: readonly Span[], decode: (data: Buffer | undefined, index: number) => T): Promise<T[]> {
    if (this.#state() === 'dead') return new Promise(() => {});
    await this.#behaviour.read(undefined);
    return spans.map((span, i) => decode(this.readSync(span), i));
  }

  list(): Promise<string[]> {
    return Promise.resolve([...this.#data.files.keys()]);
  }

  remove(files: readonly string[]): Promise<void> {
    if (this.#state() === 'open') for (const file of files) this.#data.remove(file);
    return this.#behaviour.read(undefined);
  }

  #refuseIfClosed(): void {
    if (this.#state() === 'closed') throw errors.stopped();
  }
}
