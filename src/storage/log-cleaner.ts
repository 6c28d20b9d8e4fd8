// Gives segments of the log back. What quiet groups still need of the oldest one is written again, behind the rest: so the
// log takes about twice what is needed of it, however few groups write.

import type { DiskLog } from '../runtime/ports.js';
import type { LiveBytes, LogPlaces } from './log-places.js';
import { entriesIn, RecordKind, type RecordWriter, recordsOf } from './log-records.js';

/** Of a step, however small they are: each is a call to the system. */
const STEP_BATCHES = 64;
const SEGMENTS_MIN = 3;

/** What a group needs of a batch: entries from `first` on; undefined: its hard state, or where its log begins. */
interface Needed {
  readonly group: number;
  readonly first: number | undefined;
}

export class LogCleaner {
  readonly #log: DiskLog;
  readonly #groups: ReadonlyMap<number, LogPlaces>;
  readonly #live: LiveBytes;
  /** Of the oldest segment: batches that hold something that is needed. */
  #work: (readonly [batch: number, needed: Needed[]])[] = [];
  #segments = 0;
  /** Batches below this one are rewritten however little of them is waste; 0: none. */
  #forcedEnd = 0;

  constructor(log: DiskLog, groups: ReadonlyMap<number, LogPlaces>, live: LiveBytes) {
    this.#log = log;
    this.#groups = groups;
    this.#live = live;
  }

  /** Rewrites all that is needed of the batches below `end`, which is the first batch of a segment. */
  force(end: number): void {
    this.#forcedEnd = end;
  }

  get isForced(): boolean {
    return this.#forcedEnd > 0;
  }

  /** Releases what it can. True: something should be written again. */
  isDue(): boolean {
    if (this.#work.length > 0) return true;
    if (this.isForced) return this.#planForced();
    const { segments } = this.#log;
    if (segments.length !== this.#segments) this.#release();
    if (segments.length < SEGMENTS_MIN || !this.#isWasteful()) return false;
    this.#release();
    if (segments.length < SEGMENTS_MIN || !this.#isWasteful()) return false;
    this.#plan((segments[1] as { first: number }).first);
    return this.#work.length > 0;
  }

  /** Always true: the last step has nothing to rewrite, but its batch makes the last release durable. */
  #planForced(): boolean {
    this.#release();
    const [oldest, next] = this.#log.segments;
    if (oldest !== undefined && next !== undefined && oldest.first < this.#forcedEnd) this.#plan(next.first);
    else this.#forcedEnd = 0;
    return true;
  }

  /** Less than half of what is full is needed. */
  #isWasteful(): boolean {
    const { segments } = this.#log;
    let bytes = 0;
    for (let i = 0; i < segments.length - 1; i++) bytes += (segments[i] as { bytes: number }).bytes;
    return bytes > 2 * this.#live.bytes;
  }

  #release(): void {
    let lowest = this.#log.next;
    for (const places of this.#groups.values()) lowest = Math.min(lowest, places.lowest);
    this.#log.release(lowest);
    this.#segments = this.#log.segments.length;
  }

  #plan(end: number): void {
    const work = new Map<number, Needed[]>();
    const add = (batch: number, group: number, first: number | undefined): void => {
      const needed = work.get(batch);
      if (needed === undefined) work.set(batch, [{ group, first }]);
      else needed.push({ group, first });
    };
    for (const [group, places] of this.#groups) {
      if (places.lowest >= end) continue;
      for (const batch of new Set([places.hardState, places.point])) {
        if (batch > 0 && batch < end) add(batch, group, undefined);
      }
      places.runsBefore(end, (first, batch) => add(batch, group, first));
    }
    // From the end: the oldest one is taken first.
    this.#work = [...work].sort(([a], [b]) => b - a);
  }

  /** Writes some of it again: what is needed of the next old batches, until they come to `bytes`. */
  fill(writer: RecordWriter, batch: number, bytes: number): void {
    /** Of each group: the lowest and the highest entry that was moved. */
    const moved = new Map<LogPlaces, readonly [number, number]>();
    for (let batches = 0, read = 0; batches < STEP_BATCHES && read < bytes; ) {
      const [old, all] = this.#work.pop() ?? [0, []];
      if (old === 0) break;
      if (!all.some((needed) => this.#isStillIn(old, needed))) continue;
      const data = this.#log.read(old);
      batches++;
      read += data.length;
      for (const { group, first } of all) {
        const places = this.#groups.get(group) as LogPlaces;
        if (first === undefined) moveHead(data, { group, places, old, writer, batch });
        else {
          const last = moveEntries(data, first, { group, places, old, writer, batch });
          const [lowest, highest] = moved.get(places) ?? [first, last];
          moved.set(places, [Math.min(lowest, first), Math.max(highest, last)]);
        }
      }
    }
    for (const [places, [lowest, highest]] of moved) places.merge(lowest, highest);
  }

  /** Since the plan was made it may have been cut off, or replaced. */
  #isStillIn(batch: number, { group, first }: Needed): boolean {
    const places = this.#groups.get(group) as LogPlaces;
    if (first !== undefined) return places.runAt(first)?.batch === batch;
    return places.hardState === batch || places.point === batch;
  }
}

interface Move {
  readonly group: number;
  readonly places: LogPlaces;
  readonly old: number;
  readonly writer: RecordWriter;
  readonly batch: number;
}

/** What has been replaced since stays behind. */
function moveHead(data: Uint8Array, { group, places, old, writer, batch }: Move): void {
  const records = [...recordsOf(data)].filter((record) => record.group === group);
  const hardState = records.findLast(({ kind }) => kind === RecordKind.hardState);
  if (places.hardState === old && hardState !== undefined) {
    places.putHardState(batch, writer.copy(RecordKind.hardState, group, hardState.body));
  }
  const point = records.findLast(({ kind }) => kind === RecordKind.point || kind === RecordKind.restart);
  if (places.point === old && point !== undefined) {
    places.putPoint(batch, writer.copy(RecordKind.point, group, point.body));
  }
}

/** Returns the last entry of the run; `first` when that is gone. */
function moveEntries(data: Uint8Array, first: number, { group, places, old, writer, batch }: Move): number {
  const run = places.runAt(first);
  if (run === undefined || run.batch !== old) return first;
  for (let index = run.first; index <= run.last; ) {
    const entries = entriesIn(data, group, index, run.last);
    if (entries.length === 0) break;
    const bytes = writer.entries(group, entries, 0, entries.length, RecordKind.moved);
    places.move(index, index + entries.length - 1, batch, bytes);
    index += entries.length;
  }
  return run.last;
}
