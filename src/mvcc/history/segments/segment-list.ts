// The segments of one group, in revision order.
//
// Invariants: a segment's blocks are durable before any record refers to them. Its file is removed only after the record
// that drops it is durable, and after every reader that could see it has closed. A file is never changed after the process
// that created it has ended, so whatever a crash leaves after its last recorded block is never read.

import { asBuffer, encodeDoubles } from '../../../bytes.js';
import { invariant } from '../../../errors.js';
import type { StateBatch, StateGeneration } from '../../../storage/storage-types.js';
import { batches } from '../../format/feed.js';
import { only, Tag } from '../../format/state-records.js';
import { isBefore, type Position } from '../history-types.js';
import { hasAllLiveChanges } from './dead-blocks.js';
import { OpenReaders } from './open-readers.js';
import { indexOfSegment, Segment } from './segment.js';

/** A state has this record from its first change on, unless it has the layout of release 0.1.0. */
export const SEGMENTS_KEY = Buffer.of(Tag.segmentList);
const START: Position = { revision: 0, sub: 0 };
/** Each byte that is written is read once by a removal, and about twice by garbage collection. */
const STEP_BYTES = { min: 128 * 1024, max: 4 * 1024 * 1024, perAdded: 4 };

export class SegmentList {
  readonly disk: StateGeneration;
  readonly readers = new OpenReaders();
  /** Replaced instead of changed, so that readers can keep it. */
  all: readonly Segment[] = [];
  /** `all` as of the last completed flush. */
  flushed: readonly Segment[] = [];
  #beingFlushed: readonly Segment[] = [];
  /** How far the removal has come (removal.ts). */
  progress = { replaced: START, own: START };
  /** Dropped segments whose files have not been handed to `purge`. */
  dropped: Segment[] = [];
  /** Files without records: those of flushes that a crash interrupted, and those that a purge could not remove. */
  #orphans: string[] = [];
  #failedRemovals = 0;
  readonly #changed = new Set<Segment>();
  #isChanged = false;
  /** False while a conversion or a restore fills the segments. */
  #isInUse = false;
  #nextId = 1;
  /** Counts the keys and values of new changes. */
  addedBytes = 0;
  isClosed = false;
  /** Resolves when the purges have ended that did not have to wait for a reader. */
  purged: Promise<void> = Promise.resolve();
  readonly #purges = new Set<Promise<void>>();

  constructor(disk: StateGeneration) {
    this.disk = disk;
  }

  /** Reads the descriptions of the segments, but none of their blocks. */
  async load(): Promise<void> {
    const { disk } = this;
    this.#isInUse = true;
    const record = disk.getSync(SEGMENTS_KEY);
    if (record === undefined) return this.#adopt(await disk.files.list());
    const field = (number: number): number => asBuffer(record).readDoubleLE(8 * number);
    this.#nextId = field(0);
    this.progress = { replaced: { revision: field(1), sub: field(2) }, own: { revision: field(3), sub: field(4) } };
    const files = new Set(await disk.files.list());
    const all: Segment[] = [];
    for await (const records of batches(disk.iterate(only(Tag.segment)))) {
      for (const segment of records.map((one) => Segment.decode(one, disk))) {
        const exists = files.delete(segment.file);
        (segment.isDropped ? this.dropped : all).push(segment);
        if (segment.isDropped) continue;
        // The read fails with an error that names the file.
        if (!exists && segment.liveBytes > 0) disk.files.readSync(segment.run(0));
        this.#declare(segment);
      }
    }
    this.#adopt([...files]);
    this.all = this.flushed = all.sort((a, b) => (isBefore(a.first, b.first) ? -1 : 1));
  }

  /** Leaves files without records to the next purge. Until then, no new segment may get one of their names. */
  #adopt(orphans: string[]): void {
    this.#orphans = orphans;
    for (const file of orphans) this.#nextId = Math.max(this.#nextId, Number(file) + 1 || 0);
  }

  #declare(segment: Segment): void {
    const isUnused = (): boolean => this.isClosed || segment.isDropped;
    const isDamageHarmless = async (): Promise<boolean> =>
      isUnused() || (await hasAllLiveChanges(segment, this.disk)) || isUnused();
    this.disk.files.declare(segment.file, segment.durable, isDamageHarmless);
  }

  /** Makes the segments the state's layout with the next flush. */
  use(): void {
    this.#isInUse = this.#isChanged = true;
  }

  /** The segment is not part of the list until it is inserted. */
  create(): Segment {
    return Segment.create(this.#nextId++, this.disk);
  }

  /** `segment` must have its first change. */
  insert(segment: Segment): void {
    const at = indexOfSegment(this.all, segment.first);
    const other = this.all[at];
    this.all = this.all.toSpliced(
      other !== undefined && isBefore(other.first, segment.first) ? at + 1 : at,
      0,
      segment,
    );
    this.changed(segment);
  }

  drop(segments: readonly Segment[]): void {
    for (const segment of segments) {
      segment.isDropped = true;
      this.dropped.push(segment);
      this.changed(segment);
    }
    if (segments.length > 0) this.all = this.all.filter(({ isDropped }) => !isDropped);
  }

  /** Includes a segment, or else only the list's own record, in the next flush. */
  changed(segment?: Segment): void {
    if (segment !== undefined) this.#changed.add(segment);
    this.#isChanged = true;
  }

  get isUnwritten(): boolean {
    return this.#isChanged;
  }

  async write(batch: StateBatch): Promise<void> {
    this.#beingFlushed = this.all;
    if (!this.#isChanged) return;
    const { replaced, own } = this.progress;
    const fields = [this.#nextId, replaced.revision, replaced.sub, own.revision, own.sub];
    if (this.#isInUse) batch.put(SEGMENTS_KEY, encodeDoubles(fields));
    const created = [...this.#changed].filter(({ durable }) => durable.number === 0);
    const writes = [...this.#changed].map((segment) => segment.write(batch));
    this.#changed.clear();
    this.#isChanged = false;
    // Wait for all of them even if one fails, so that none is still running when the store closes.
    await Promise.allSettled(writes);
    await Promise.all(writes);
    for (const segment of created) this.#declare(segment);
  }

  written(): void {
    this.flushed = this.#beingFlushed;
  }

  /**
   * Returns a function that gives the bytes for the next step of background work, which takes one event-loop tick. Steps are
   * short, so that clients hardly notice them, but grow with the writes, so that the work cannot fall behind.
   */
  pace(): () => number {
    let seen = this.addedBytes;
    return () => {
      const added = this.addedBytes - seen;
      seen = this.addedBytes;
      return Math.min(STEP_BYTES.max, Math.max(STEP_BYTES.min, STEP_BYTES.perAdded * added));
    };
  }

  hasOldKey(segment: Segment): boolean {
    return this.disk.files.hasOldKey(segment.run(0));
  }

  /** Keeps the files of all present segments, and returns the function that ends that. */
  addReader(): () => void {
    return this.readers.open(this.#nextId);
  }

  /**
   * Starts to remove the files and records of dropped segments, whose drop must have been flushed. That waits for the
   * present readers that can see them. The next purge retries files that could not be removed.
   */
  purge(): void {
    const byReaders = new Map<number, Segment[]>([[0, []]]);
    const recorded = new Set(this.dropped.length > 0 ? this.flushed : []);
    for (const segment of this.dropped.splice(0)) {
      invariant(!recorded.has(segment), `segment ${segment.id} is removed before its drop is flushed`);
      byReaders.getOrInsertComputed(this.readers.count(segment.id), () => []).push(segment);
    }
    for (const [readers, segments] of byReaders) {
      const purged = this.#purge(segments, this.#orphans.splice(0)).catch(() => {});
      if (readers === 0) this.purged = this.purged.then(() => purged);
      this.#purges.add(purged);
      void purged.then(() => this.#purges.delete(purged));
    }
  }

  /** Waits for the purges that have begun, also for their readers. Resolves to false if a file could not be removed. */
  async allPurged(): Promise<boolean> {
    const failures = this.#failedRemovals;
    await Promise.all(this.#purges);
    return this.#orphans.length === 0 && this.#failedRemovals === failures;
  }

  /** The same readers can see all of `segments`. */
  async #purge(segments: readonly Segment[], orphans: readonly string[]): Promise<void> {
    const { disk } = this;
    if (segments.length + orphans.length === 0) return;
    await Promise.all([segments[0] && this.readers.closed(segments[0].id), disk.sync()]);
    if (this.isClosed) return;
    const files = [...orphans, ...segments.map(({ file }) => file)];
    try {
      await disk.files.remove(files);
    } catch {
      // The store has logged the error.
      this.#failedRemovals++;
      const left = new Set(await disk.files.list());
      this.#orphans.push(...files.filter((file) => left.has(file)));
    }
    if (this.isClosed) return;
    const batch = disk.batch();
    for (const segment of segments) segment.deleteRecords(batch);
    await disk.write(batch);
  }
}
