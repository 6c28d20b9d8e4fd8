// One group's records and segment files in a salvaged store.

import { EMPTY } from '../../../proto/wire.js';
import { toName } from '../../bytes.js';
import { type Interval, mergeIntervals, NO_END } from '../../mvcc/format/key-range.js';
import type { StoredChange } from '../../mvcc/history/history-types.js';
import { Block } from '../../mvcc/history/segments/block.js';
import type { KeyRange, OrderedStore, Salvage, StoreIterator } from '../../runtime/ports.js';
import { filePrefixOf, filesWithPrefix } from '../../storage/generation-files.js';
import { KeySpace } from '../../storage/key-space.js';
import { prefixIterator, readRecord, type Source } from '../../storage/prefixed-records.js';
import { POINTER_GENERATION } from '../../storage/shared-state.js';

/** The parts of `intervals` that start with `prefix`, without it. */
function below(intervals: readonly Interval[], prefix: string): Interval[] {
  return intervals
    .filter(({ start, end }) => start < prefix + NO_END && end > prefix)
    .map(({ start, end }) => ({
      start: start.startsWith(prefix) ? start.slice(prefix.length) : '',
      end: end.startsWith(prefix) ? end.slice(prefix.length) : NO_END,
    }));
}

export class SalvagedGroup {
  /** The writes that activated this generation are lost, so its records may be incomplete. */
  readonly isIncomplete: boolean;
  readonly #store: OrderedStore;
  readonly #source: Source;
  readonly #space: KeySpace;
  readonly #filePrefix: string;
  readonly #lost: readonly Interval[];
  #lastRead: { readonly file: string; readonly blocks: readonly (Buffer | undefined)[] } | undefined;

  /** `loggedGeneration` is the generation that the group's log continues. `files` are those of the whole store. */
  constructor(store: OrderedStore, { lost }: Salvage, files: readonly string[], group: number, loggedGeneration = 0) {
    this.#store = store;
    this.#source = {
      path: store.path,
      readFailed: (error) => {
        throw error;
      },
    };
    const pointerSpace = new KeySpace(group, POINTER_GENERATION);
    const pointer = readRecord(this.#source, store, pointerSpace, EMPTY);
    const fallback = below(lost, toName(pointerSpace.prefix)).length > 0 ? loggedGeneration : 0;
    const stored = pointer === undefined ? fallback : Buffer.from(pointer).readUInt32LE(0);
    this.isIncomplete =
      stored < loggedGeneration && filesWithPrefix(files, filePrefixOf(group, loggedGeneration)).length > 0;
    const generation = this.isIncomplete ? loggedGeneration : stored;
    this.#space = new KeySpace(group, generation);
    this.#filePrefix = filePrefixOf(group, generation);
    this.#lost = below(mergeIntervals(lost), toName(this.#space.prefix));
  }

  getSync(key: Uint8Array): Uint8Array | undefined {
    return readRecord(this.#source, this.#store, this.#space, key);
  }

  iterate(range: KeyRange): StoreIterator {
    return prefixIterator(this.#source, this.#store, this.#space, range);
  }

  /** The ranges in which records with this prefix may be missing, without the prefix. */
  lostBelow(prefix: Uint8Array): Interval[] {
    return below(this.#lost, toName(prefix));
  }

  /** Whether a newer version of a record, or its only one, may be lost. */
  mayBeOutdated(key: Uint8Array): boolean {
    return this.lostBelow(key)[0]?.start === '';
  }

  /** Whether a record is missing, but may have existed. */
  lacks(key: Uint8Array): boolean {
    return this.mayBeOutdated(key) && this.getSync(key) === undefined;
  }

  async files(): Promise<string[]> {
    return filesWithPrefix(await this.#store.files.list(), this.#filePrefix);
  }

  /** The intact blocks of a file, by number. */
  async blocksOf(file: string): Promise<readonly (Buffer | undefined)[]> {
    if (this.#lastRead?.file !== file)
      this.#lastRead = { file, blocks: (await this.#store.files.salvageBlocks?.(this.#filePrefix + file)) ?? [] };
    return this.#lastRead.blocks;
  }

  async changeAt(file: string, block: number, revision: number, sub: number): Promise<StoredChange> {
    return new Block((await this.blocksOf(file))[block] as Buffer).find({ revision, sub }) as StoredChange;
  }
}
