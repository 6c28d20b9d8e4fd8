// Reads changes from a fixed list of segments. Their files stay on disk until the reader is closed.

import { limits } from '../../../limits.js';
import type { BlockRun } from '../../../runtime/ports.js';
import type { StateGeneration, StateSnapshot } from '../../../storage/storage-types.js';
import type { StatePair } from '../../format/feed.js';
import { type ChangeRef, type HistoryReader, isBefore, type Position, type StoredChange } from '../history-types.js';
import { Block } from './block.js';
import { blockReader, type Unused } from './dead-blocks.js';
import { damaged, indexOfSegment, type Removed, type Segment } from './segment.js';
import { exportSegments } from './segment-transfer.js';

function found(block: Block | undefined, position: Position, disk: StateGeneration): StoredChange {
  const change = block?.find(position);
  if (change === undefined) throw disk.failed(damaged(`the change ${position.revision}.${position.sub} is missing`));
  return change;
}

/** Reads one change on the event loop. */
export function readChangeSync(segments: readonly Segment[], position: Position, disk: StateGeneration): StoredChange {
  const segment = segments[indexOfSegment(segments, position)];
  if (segment === undefined) return found(undefined, position, disk);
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
): AsyncGenerator<StoredChange[]> {
  const read = blockReader(segment, disk, unused);
  for (let number = segment.blockOf(from); number < segment.blocks; ) {
    const inMemory = segment.inMemory(number);
    const bytes = inMemory ? 0 : stepBytes();
    const run = (): BlockRun => segment.run(number, Math.ceil(bytes / limits.segmentBlockBytes), bytes);
    const stored = inMemory ? [inMemory] : await read(run());
    number += stored.length;
    // One block at a time, because the run is bounded only by its compressed size.
    for (const block of stored) yield new Block(block).all();
  }
}

export class SegmentReader implements HistoryReader {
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

  async *scan(from: Position, to: number, countMax: number = limits.rangeBatchKeys): AsyncGenerator<StoredChange[]> {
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
      if (segment.first.revision > to) break;
      if (segment.lastRevision < from.revision) continue;
      const removed: Removed | undefined = this.#view && (await segment.removedIn(this.#view));
      for await (const changes of scanSegment(segment, this.#disk, stepBytes, from, unused)) {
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
    const segments = this.#segments;
    /** The index in `stored` of each block, by segment and block number. */
    const slots = new Map<Segment, Map<number, number>>();
    const stored: (Buffer | undefined)[] = [];
    const runs: BlockRun[] = [];
    const slotOfRef: number[] = [];
    for (
      let bytes = 0;
      slotOfRef.length < refs.length && bytes < limits.scanBatchBytes && stored.length < limits.segmentReadBlocksMax;
    ) {
      const ref = refs[slotOfRef.length] as ChangeRef;
      const segment = segments[indexOfSegment(segments, ref)];
      if (segment === undefined) return [found(undefined, ref, this.#disk)];
      const number = segment.blockOf(ref);
      const ofSegment = slots.get(segment) ?? new Map<number, number>();
      if (!ofSegment.has(number)) {
        slots.set(segment, ofSegment.set(number, stored.length));
        stored.push(segment.inMemory(number));
        if (stored.at(-1) === undefined) runs.push(segment.run(number));
      }
      slotOfRef.push(ofSegment.get(number) as number);
      bytes += ref.bytes;
    }
    const read = runs.length > 0 ? await this.#disk.files.read(runs) : [];
    let next = 0;
    const blocks = stored.map((block) => new Block(block ?? (read[next++]?.[0] as Buffer)));
    return slotOfRef.map((slot, i) => found(blocks[slot], refs[i] as ChangeRef, this.#disk));
  }

  export(): AsyncGenerator<readonly StatePair[]> {
    return exportSegments(this.#view as StateSnapshot, this.#disk);
  }
}
