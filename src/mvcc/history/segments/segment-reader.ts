// Reads changes from a fixed list of segments. Their files stay on disk until the reader is closed.

import { limits } from '../../../limits.js';
import type { BlockRun } from '../../../runtime/ports.js';
import type { StateGeneration, StateSnapshot } from '../../../storage/storage-types.js';
import type { StatePair, View } from '../../format/feed.js';
import {
  type ChangeFilter,
  type ChangeRef,
  type HistoryReader,
  isBefore,
  type Position,
  type Rewound,
  type StoredChange,
} from '../history-types.js';
import { Block } from './block.js';
import { blockReader, type Unused } from './dead-blocks.js';
import { type BlockSource, rewind } from './rewind.js';
import { damaged, indexOfSegment, type Removed, type Segment } from './segment.js';
import { exportSegments } from './segment-transfer.js';

function missing({ revision, sub }: Position, disk: StateGeneration): never {
  throw disk.failed(damaged(`the change ${revision}.${sub} is missing`));
}

const found = (block: Block, position: Position, disk: StateGeneration): StoredChange =>
  block.find(position) ?? missing(position, disk);

/** A block of a segment that is being read. */
interface Slot {
  readonly number: number;
  block: Block | undefined;
}

/** Reads one change on the event loop. */
export function readChangeSync(segments: readonly Segment[], position: Position, disk: StateGeneration): StoredChange {
  const segment = segments[indexOfSegment(segments, position)];
  if (segment === undefined) return missing(position, disk);
  const number = segment.blockOf(position);
  const stored = segment.inMemory(number) ?? (disk.files.readSync(segment.run(number))[0] as Buffer);
  return found(new Block(stored), position, disk);
}

/** Yields the changes of one segment, starting with the block that has `from`. `stepBytes` gives the size of each read. */
export async function* scanSegment(
  segment: Segment,
  disk: StateGeneration,
  stepBytes: () => number,
  from: Position = segment.first,
  unused: Unused = { view: disk },
  filter?: ChangeFilter,
): AsyncGenerator<StoredChange[]> {
  const read = blockReader(segment, disk, unused);
  for (let number = segment.blockOf(from); number < segment.blocks;) {
    const span = filter && segment.summary.spanOf(number);
    if (span !== undefined && !filter?.mayAccept(segment.firstOfBlock(number), span.prefixes)) {
      number = span.end;
      continue;
    }
    const inMemory = segment.inMemory(number);
    const bytes = inMemory ? 0 : stepBytes();
    const run = (): BlockRun => segment.run(number, Math.ceil(bytes / limits.segmentBlockBytes), bytes);
    const stored = inMemory ? [inMemory] : await read(run());
    number += stored.length;
    // One block at a time, because the run is bounded only by its compressed size.
    for (const block of stored) {
      const changes = new Block(block).all(filter);
      if (changes.length > 0) yield changes;
      if (filter?.hasEnded) return;
    }
  }
}

export class SegmentReader implements HistoryReader, BlockSource {
  readonly #segments: readonly Segment[];
  readonly #disk: StateGeneration;
  /** Without a view, removed changes are not hidden, so only changes from the compaction revision on may be scanned. */
  readonly #view: StateSnapshot | undefined;
  readonly close: () => void;

  constructor(segments: readonly Segment[], disk: StateGeneration, view: StateSnapshot | undefined, close: () => void) {
    this.#segments = segments;
    this.#disk = disk;
    this.#view = view;
    this.close = close;
  }

  async *scan(
    from: Position,
    to: number,
    countMax: number = limits.rangeBatchKeys,
    filter?: ChangeFilter,
  ): AsyncGenerator<StoredChange[]> {
    const segments = this.#segments;
    const unused = this.#view === undefined ? { view: this.#disk, before: from } : { view: this.#view };
    let out: StoredChange[] = [];
    let bytes = 0;
    // Many scans are short, so the reads start with one block.
    let step = limits.segmentBlockBytes / 2;
    const stepBytes = (): number => {
      step = Math.min(limits.scanBatchBytes, 2 * step);
      return step;
    };
    for (let at = indexOfSegment(segments, from); at < segments.length; at++) {
      const segment = segments[at] as Segment;
      if (segment.first.revision > to || filter?.hasEnded) break;
      if (segment.lastRevision < from.revision) continue;
      const removed: Removed | undefined = this.#view && (await segment.removedIn(this.#view));
      for await (const changes of scanSegment(segment, this.#disk, stepBytes, from, unused, filter)) {
        for (const change of changes) {
          if (change.revision > to || isBefore(change, from) || removed?.has(change)) continue;
          bytes += change.kv.value.length;
          if (out.push(change) < countMax && bytes < limits.scanBatchBytes) continue;
          yield out;
          [out, bytes] = [[], 0];
        }
        if ((changes.at(-1) as StoredChange).revision > to) break;
      }
    }
    if (out.length > 0) yield out;
  }

  async read(refs: readonly ChangeRef[]): Promise<StoredChange[]> {
    return (await this.blocksOf(refs)).map((block, i) => this.changeIn(block, refs[i] as ChangeRef));
  }

  rewind(searches: readonly Rewound[], revision: number): Promise<void> {
    return rewind(this, searches, revision);
  }

  get anchors(): View {
    return this.#view ?? this.#disk;
  }

  changeIn(block: Block, position: Position): StoredChange {
    return found(block, position, this.#disk);
  }

  isFlushed(position: Position): boolean {
    const segment = this.#segmentOf(position);
    return segment.blockOf(position) < segment.durable.number;
  }

  #segmentOf(position: Position): Segment {
    return this.#segments[indexOfSegment(this.#segments, position)] ?? missing(position, this.#disk);
  }

  async blocksOf(refs: readonly ChangeRef[]): Promise<Block[]> {
    const slots = new Map<Segment, Map<number, Slot>>();
    const slotOfRef: Slot[] = [];
    let [bytes, count] = [0, 0];
    for (const ref of refs) {
      const segment = this.#segmentOf(ref);
      const number = segment.blockOf(ref);
      const ofSegment = slots.getOrInsertComputed(segment, () => new Map<number, Slot>());
      if (!ofSegment.has(number)) {
        if (++count > limits.segmentReadBlocksMax) break;
        ofSegment.set(number, { number, block: undefined });
      }
      slotOfRef.push(ofSegment.get(number) as Slot);
      bytes += ref.bytes;
      if (bytes >= limits.scanBatchBytes) break;
    }
    const runs: BlockRun[] = [];
    const unread: Slot[] = [];
    for (const [segment, ofSegment] of slots) {
      for (const slot of [...ofSegment.values()].sort((a, b) => a.number - b.number)) {
        const stored = segment.inMemory(slot.number);
        if (stored !== undefined) slot.block = new Block(stored);
        else unread.push(slot);
        if (stored !== undefined || ofSegment.has(slot.number - 1)) continue;
        // Adjacent blocks share one read.
        let length = 1;
        while (ofSegment.has(slot.number + length)) length++;
        runs.push(segment.run(slot.number, length));
      }
    }
    const read = runs.length > 0 ? (await this.#disk.files.read(runs)).flat() : [];
    for (const [i, slot] of unread.entries()) slot.block = new Block(read[i] as Buffer);
    return slotOfRef.map(({ block }) => block as Block);
  }

  blocksFrom(position: Position): (count: number) => Promise<Buffer[] | undefined> {
    let at = indexOfSegment(this.#segments, position);
    let number: number | undefined;
    return async (count) => {
      const segment = this.#segments[at];
      if (segment === undefined) return undefined;
      number ??= segment.blockOf(position);
      const inMemory = segment.inMemory(number);
      const run = segment.run(number, count, count * limits.segmentBlockBytes);
      // A damaged block may be dead. If it is not, the search that needs it reports the damage.
      const [stored = []] = inMemory ? [[inMemory]] : await this.#disk.files.read([run], true);
      number += stored.length;
      if (number >= segment.blocks) [at, number] = [at + 1, 0];
      return stored.filter(({ length }) => length > 0);
    };
  }

  export(): AsyncGenerator<readonly StatePair[]> {
    return exportSegments(this.#view as StateSnapshot, this.#disk);
  }
}
