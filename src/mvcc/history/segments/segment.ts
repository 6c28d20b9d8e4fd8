// A segment: a file of blocks whose changes are in revision order. LevelDB has its description:
//    G id                 its first and last position, and its sizes
//    I id, page           the first position and the length of 64 blocks
//    D id, number         positions of changes that a compaction has removed, but that are still in the file

import { asBuffer, encodeDoubles } from '../../../bytes.js';
import { firstIndex } from '../../../collections.js';
import { CorruptionError, DAMAGE_REMEDY, invariant } from '../../../errors.js';
import type { BlockPlace, BlockRun } from '../../../runtime/ports.js';
import type { StateBatch, StateGeneration } from '../../../storage/storage-types.js';
import { batches, firstOf, type StatePair, type View } from '../../format/feed.js';
import { type Change, changeBytes, Tag } from '../../format/state-records.js';
import { type ChangeRef, isBefore, type Position } from '../history-types.js';
import { BlockWriter } from './block.js';
import { KeySummary } from './key-summary.js';

const PAGE_BLOCKS = 64;
const INDEX_ENTRY_BYTES = 16;
const POSITION_BYTES = 12;

function recordKey(tag: number, id: number, number = 0): Buffer {
  const out = Buffer.allocUnsafe(11);
  out[0] = tag;
  out.writeUIntBE(id, 1, 6);
  out.writeUInt32BE(number, 7);
  return out;
}

export const damaged = (what: string): CorruptionError => new CorruptionError('member/state', -1, what, DAMAGE_REMEDY);

/** Where each block starts. `offsets` has one more element, the end of the last finished block. */
interface Index {
  readonly revisions: number[];
  readonly subs: number[];
  readonly offsets: number[];
}

/** The changes of a segment that no reader may see. */
export class Removed {
  readonly #positions = new Set<number | string>();
  last: Position = { revision: 0, sub: 0 };

  add(revision: number, sub: number): void {
    if (isBefore(this.last, { revision, sub })) this.last = { revision, sub };
    this.#positions.add(sub === 0 ? revision : `${revision}.${sub}`);
  }

  has({ revision, sub }: Position): boolean {
    return this.#positions.has(sub === 0 ? revision : `${revision}.${sub}`);
  }
}

export class Segment {
  readonly id: number;
  readonly file: string;
  /** It has all blocks of a segment that was created here since the start, and none of any other. */
  readonly summary = new KeySummary();
  readonly #disk: StateGeneration;
  first: Position = { revision: 0, sub: 0 };
  lastRevision = 0;
  #lastSub = 0;
  /** The `changeBytes` of all its changes, and of the removed ones. */
  bytes = 0;
  removedBytes = 0;
  #removedLists = 0;
  /** It is no longer part of the history. Its file and records remain until no reader needs them. */
  isDropped = false;
  /** The end of the blocks on disk. */
  durable: BlockPlace = { number: 0, offset: 0 };
  /** The finished blocks after `durable`. */
  #unwritten: Buffer[] = [];
  /** Defined while changes may be added. */
  #writer: BlockWriter | undefined;
  /** Loaded at the first read. */
  #index: Index | undefined;

  private constructor(id: number, disk: StateGeneration) {
    this.id = id;
    this.file = String(id);
    this.#disk = disk;
  }

  static create(id: number, disk: StateGeneration): Segment {
    const segment = new Segment(id, disk);
    segment.#writer = new BlockWriter();
    segment.#index = { revisions: [], subs: [], offsets: [0] };
    return segment;
  }

  static decode([key, record]: StatePair, disk: StateGeneration): Segment {
    const segment = new Segment(asBuffer(key).readUIntBE(1, 6), disk);
    const field = (number: number): number => asBuffer(record).readDoubleLE(8 * number);
    segment.first = { revision: field(0), sub: field(1) };
    [segment.lastRevision, segment.#lastSub] = [field(2), field(3)];
    [segment.bytes, segment.removedBytes, segment.#removedLists] = [field(4), field(5), field(6)];
    segment.durable = { number: field(7), offset: field(8) };
    segment.isDropped = field(9) === 1;
    return segment;
  }

  get isOpen(): boolean {
    return this.#writer !== undefined;
  }

  get liveBytes(): number {
    return this.bytes - this.removedBytes;
  }

  /** Includes an unfinished block. */
  get blocks(): number {
    return this.#index?.revisions.length ?? this.durable.number;
  }

  // ---- writing ----

  add(change: Change & Position, previous: ChangeRef | undefined): void {
    const writer = this.#writer as BlockWriter;
    const { revision, sub } = change;
    const isNext = revision > this.lastRevision || (revision === this.lastRevision && sub > this.#lastSub);
    if (!isNext) invariant(false, `the change ${revision}.${sub} is stored out of order`);
    const bytes = changeBytes(change);
    if (writer.isTooLarge(bytes)) this.#finishBlock();
    if (writer.isEmpty) {
      if (this.bytes === 0) this.first = { revision, sub };
      this.#loaded.revisions.push(revision);
      this.#loaded.subs.push(sub);
    }
    writer.add(change, previous, bytes);
    this.summary.add(this.blocks - 1, change.kv.key);
    this.lastRevision = revision;
    this.#lastSub = sub;
    this.bytes += bytes;
    if (writer.isFull) this.#finishBlock();
  }

  #finishBlock(): void {
    if (this.#writer?.isEmpty !== false) return;
    const block = this.#writer.finish();
    const { offsets } = this.#loaded;
    offsets.push((offsets.at(-1) as number) + block.length);
    this.#unwritten.push(block);
  }

  close(): void {
    this.#finishBlock();
    this.#writer = undefined;
  }

  /** Adds its records to `batch` at once, and resolves when the blocks that they describe are durable. */
  async write(batch: StateBatch): Promise<void> {
    this.#finishBlock();
    const blocks = this.#unwritten.slice();
    const end = { number: this.blocks, offset: this.#index?.offsets.at(-1) ?? this.durable.offset };
    this.#putRecords(batch, end, blocks.length > 0 ? this.durable.number : Number.POSITIVE_INFINITY);
    if (blocks.length === 0) return;
    await this.#disk.files.append(this.file, this.durable, blocks);
    this.durable = end;
    this.#unwritten = this.#unwritten.slice(blocks.length);
  }

  /** Puts its description, and the pages of its index from the block `from` on. */
  #putRecords(batch: Pick<StateBatch, 'put'>, end: BlockPlace, from: number): void {
    const { first, lastRevision, bytes, removedBytes, isDropped } = this;
    const fields = [first.revision, first.sub, lastRevision, this.#lastSub, bytes, removedBytes, this.#removedLists];
    fields.push(end.number, end.offset, Number(isDropped));
    batch.put(recordKey(Tag.segment, this.id), encodeDoubles(fields));
    for (let page = Math.floor(from / PAGE_BLOCKS); page * PAGE_BLOCKS < end.number; page++)
      batch.put(recordKey(Tag.blockIndex, this.id, page), this.#encodePage(page));
  }

  /** Makes it describe a copy whose blocks have other offsets, and returns the records that change. */
  relocate(offsets: number[]): StatePair[] {
    const { revisions, subs } = this.#loaded;
    const { number } = this.durable;
    this.#index = { revisions: revisions.slice(0, number), subs, offsets };
    this.durable = { number, offset: offsets[number] as number };
    const records: StatePair[] = [];
    this.#putRecords({ put: (key, value) => void records.push([key, value]) }, this.durable, 0);
    return records;
  }

  #encodePage(page: number): Buffer {
    const { revisions, subs, offsets } = this.#loaded;
    const out = Buffer.allocUnsafe(INDEX_ENTRY_BYTES * Math.min(PAGE_BLOCKS, this.blocks - page * PAGE_BLOCKS));
    for (let at = 0, block = page * PAGE_BLOCKS; at < out.length; at += INDEX_ENTRY_BYTES, block++) {
      out.writeDoubleLE(revisions[block] as number, at);
      out.writeUInt32LE(subs[block] as number, at + 8);
      out.writeUInt32LE((offsets[block + 1] as number) - (offsets[block] as number), at + 12);
    }
    return out;
  }

  /** Marks changes as removed. Each may be marked only once. */
  remove(refs: readonly ChangeRef[], batch: StateBatch): void {
    for (const { bytes } of refs) this.removedBytes += bytes;
    invariant(this.liveBytes >= 0, `more changes were removed from segment ${this.id} than it has`);
    // A closed segment without live changes is dropped in the same flush.
    if (this.liveBytes === 0 && !this.isOpen) return;
    const out = Buffer.allocUnsafe(POSITION_BYTES * refs.length);
    for (const [i, { revision, sub }] of refs.entries()) {
      out.writeDoubleLE(revision, POSITION_BYTES * i);
      out.writeUInt32LE(sub, POSITION_BYTES * i + 8);
    }
    batch.put(recordKey(Tag.removed, this.id, this.#removedLists++), out);
  }

  deleteRecords(batch: StateBatch): void {
    batch.del(recordKey(Tag.segment, this.id));
    for (let page = 0; page * PAGE_BLOCKS < this.blocks; page++) batch.del(recordKey(Tag.blockIndex, this.id, page));
    for (let list = 0; list < this.#removedLists; list++) batch.del(recordKey(Tag.removed, this.id, list));
  }

  // ---- reading ----

  get #loaded(): Index {
    if (this.#index !== undefined) return this.#index;
    const index: Index = { revisions: [], subs: [], offsets: [0] };
    for (let page = 0; page * PAGE_BLOCKS < this.durable.number; page++) {
      const record = this.#disk.getSync(recordKey(Tag.blockIndex, this.id, page));
      if (record === undefined) throw this.#disk.failed(damaged(`the index of segment ${this.id} is missing`));
      for (let at = 0, bytes = asBuffer(record); at < bytes.length; at += INDEX_ENTRY_BYTES) {
        index.revisions.push(bytes.readDoubleLE(at));
        index.subs.push(bytes.readUInt32LE(at + 8));
        index.offsets.push((index.offsets.at(-1) as number) + bytes.readUInt32LE(at + 12));
      }
    }
    this.#index = index;
    return index;
  }

  /** The number of the block that has this position, or would have it. */
  blockOf({ revision, sub }: Position): number {
    const { revisions, subs } = this.#loaded;
    const isPast = (block: number): boolean =>
      (revisions[block] as number) > revision || (revisions[block] === revision && (subs[block] as number) > sub);
    return Math.max(0, firstIndex(0, revisions.length, isPast) - 1);
  }

  /** Estimates the `changeBytes` of the changes after `revision`, as if its blocks, and their revisions, had equal sizes. */
  bytesAfter(revision: number): number {
    if (revision >= this.lastRevision) return 0;
    if (revision < this.first.revision) return this.bytes;
    const { revisions } = this.#loaded;
    const block = this.blockOf({ revision, sub: Number.POSITIVE_INFINITY });
    const [start, end] = [revisions[block] as number, revisions[block + 1] ?? this.lastRevision + 1];
    const blocksUpTo = block + (revision + 1 - start) / (end - start);
    return this.bytes * (1 - blocksUpTo / revisions.length);
  }

  firstOfBlock(number: number): Position {
    return { revision: this.#loaded.revisions[number] as number, sub: this.#loaded.subs[number] as number };
  }

  /** The segment as `view` describes it. It shares this one's index, whose records a purge may delete. */
  async storedIn(view: View): Promise<Segment | undefined> {
    const [key, index] = [recordKey(Tag.segment, this.id), this.#loaded];
    const record = await firstOf(view, { gte: key, lte: key });
    const stored = record && Segment.decode(record, this.#disk);
    if (stored !== undefined) stored.#index = index;
    return stored;
  }

  /** The stored form of a block that is not on disk yet; otherwise undefined. */
  inMemory(block: number): Buffer | undefined {
    if (block < this.durable.number) return undefined;
    return this.#unwritten[block - this.durable.number] ?? this.#writer?.copy();
  }

  /** Describes up to `countMax` blocks on disk, starting at `number`, until they have `bytesMax`. */
  run(number: number, countMax = 1, bytesMax = Number.POSITIVE_INFINITY): BlockRun {
    const { offsets } = this.#loaded;
    const offset = offsets[number] as number;
    const lengths: number[] = [];
    const end = Math.min(number + countMax, this.durable.number);
    for (let block = number; block < end && (offsets[block] as number) - offset < bytesMax; block++)
      lengths.push((offsets[block + 1] as number) - (offsets[block] as number));
    return { file: this.file, number, offset, lengths };
  }

  /** The changes that are removed in `view`. */
  async removedIn(view: View): Promise<Removed> {
    const removed = new Removed();
    if (this.#removedLists === 0) return removed;
    const range = { gte: recordKey(Tag.removed, this.id), lt: recordKey(Tag.removed, this.id, this.#removedLists) };
    for await (const records of batches(view.iterate({ ...range, limit: this.#removedLists }))) {
      for (const [, record] of records)
        for (let at = 0, bytes = asBuffer(record); at < bytes.length; at += POSITION_BYTES)
          removed.add(bytes.readDoubleLE(at), bytes.readUInt32LE(at + 8));
    }
    return removed;
  }
}

/** The index of the segment that has this position, or would have it. `segments` is sorted. */
export const indexOfSegment = (segments: readonly Segment[], position: Position): number =>
  Math.max(0, firstIndex(0, segments.length, (at) => isBefore(position, (segments[at] as Segment).first)) - 1);
