// The Raft log of one group. Reads include submitted writes that are not on disk yet.

import { CorruptionError, DAMAGE_REMEDY, invariant } from '../errors.js';
import { limits } from '../limits.js';
import type { Entry, HardState } from '../raft/raft-types.js';
import { NO_NODE } from '../raft/raft-types.js';
import { type EntryCache, GroupEntries } from './entry-cache.js';
import type { LogLocations } from './log-index.js';
import { entriesIn, RecordKind, type RecordWriter } from './log-records.js';
import type { GroupLog, LogPoint, LogWrite } from './storage-types.js';
import type { Terms } from './terms.js';

const NO_SNAPSHOT: LogPoint = {
  index: 0,
  term: 0,
  id: 0,
  generation: 0,
  confState: { voters: [], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false },
};

/** The result of replaying a group's records. */
export interface StoredGroup {
  readonly places: LogLocations;
  readonly terms: Terms;
  hardState: HardState | undefined;
  point: LogPoint | undefined;
}

/** Writes records into the batch with the given number. */
export type Fill = (writer: RecordWriter, batch: number) => void;

/** What a group's log needs from the write-ahead log that all groups share (`LogStore`). */
export interface SharedLog {
  readonly path: string;
  submit(fill: Fill, sync: boolean, done: () => void): void;
  read(batch: number): Uint8Array;
}

/** Throws CorruptionError if the group's log has a gap or lacks committed entries. */
export function checkStored(path: string, group: number, { places, hardState, point }: StoredGroup): void {
  const damaged = (what: string): never => {
    throw new CorruptionError(path, -1, `group ${group}: ${what}`, DAMAGE_REMEDY);
  };
  const begin = point?.index ?? 0;
  // A discarded group has no entries. Drop any that a release before 0.1.0 left behind. [compat:data]
  if (point?.index === 0) places.truncateFrom(0);
  const gap = places.firstGapAfter(begin);
  if (gap !== undefined) damaged(`log entry ${gap[0]} is missing: the next one stored is ${gap[1]}`);
  const last = Math.max(begin, places.lastIndex);
  const commit = hardState?.commit ?? 0;
  if (commit > last) {
    damaged(`the log ends at entry ${last}, but entries up to ${commit} were committed: its end is lost`);
  }
}

/** Invariant: entries (snapshot.index, lastIndex] are all stored, each under its own index. */
export class StoredGroupLog implements GroupLog {
  readonly group: number;
  readonly #file: SharedLog;
  /**
   * Locations of the records that are already in a batch. The other fields also reflect writes that are still queued.
   */
  readonly #places: LogLocations;
  readonly #recent: GroupEntries;
  readonly #terms: Terms;
  #hardState: HardState;
  #snapshot: LogPoint;
  #lastIndex: number;
  /** For each pending write, in order, the index of its last entry that no later write has replaced. */
  #writing: { last: number }[] = [];

  /** Throws CorruptionError if the group's log has a gap or lacks committed entries. */
  constructor(group: number, file: SharedLog, stored: StoredGroup, cache: EntryCache) {
    this.group = group;
    this.#file = file;
    this.#places = stored.places;
    this.#terms = stored.terms;
    this.#hardState = stored.hardState ?? { term: 0, vote: NO_NODE, commit: 0 };
    this.#snapshot = stored.point ?? NO_SNAPSHOT;
    checkStored(file.path, group, stored);
    this.#lastIndex = Math.max(this.#snapshot.index, this.#places.lastIndex);
    this.#recent = new GroupEntries(cache);
    this.#recent.written = this.#lastIndex;
  }

  #damaged(what: string): never {
    throw new CorruptionError(this.#file.path, -1, what, DAMAGE_REMEDY);
  }

  get hardState(): HardState {
    return this.#hardState;
  }

  /** A stored snapshot point with index 0 marks a discarded group. All other stored points have a higher index. */
  get isDiscarded(): boolean {
    return this.#snapshot !== NO_SNAPSHOT && this.#snapshot.index === 0;
  }

  get firstIndex(): number {
    return this.#snapshot.index + 1;
  }

  get lastIndex(): number {
    return this.#lastIndex;
  }

  get bytes(): number {
    return this.#places.bytes;
  }

  indexLeaving(bytes: number): number {
    return this.#places.indexLeaving(bytes);
  }

  snapshot(): LogPoint {
    return this.#snapshot;
  }

  term(index: number): number | undefined {
    if (index === this.#snapshot.index) return this.#snapshot.term;
    if (index < this.#snapshot.index || index > this.#lastIndex) return undefined;
    return this.#terms.at(index);
  }

  entries(lo: number, hi: number, bytesMax: number): readonly Entry[] {
    invariant(lo >= this.firstIndex && hi <= this.#lastIndex + 1, `entries [${lo}, ${hi}) are not in the log`);
    const out: Entry[] = [];
    let bytes = 0;
    let stored: readonly Entry[] = [];
    let storedFrom = 0;
    let batches = 0;
    for (let index = lo; index < hi; index++) {
      let entry = this.#recent.get(index) ?? stored[index - storedFrom];
      if (entry === undefined) {
        if (++batches > limits.logBatchesReadMax && Number.isFinite(bytesMax)) break;
        stored = this.#read(index, hi - 1);
        storedFrom = index;
        entry = stored[0] as Entry;
      }
      bytes += entry.data.length;
      if (bytes > bytesMax && out.length > 0) break;
      out.push(entry);
    }
    return out;
  }

  mustRead(index: number): boolean {
    return this.#recent.get(index) === undefined;
  }

  /**
   * Reads from disk at least one entry, starting at `index` and ending at `to` or at the end of its run in the batch.
   */
  #read(index: number, to: number): readonly Entry[] {
    const run = this.#places.runAt(index);
    const isThere = run !== undefined && run.first <= index;
    const found = isThere ? entriesIn(this.#file.read(run.batch), this.group, index, Math.min(to, run.last)) : [];
    if (found.length === 0) this.#damaged(`group ${this.group}: log entry ${index} is missing`);
    return found;
  }

  submit(write: LogWrite, sync: boolean, done: () => void): void {
    const { entries, hardState, snapshot } = write;
    if (snapshot !== undefined) this.#restart(snapshot);
    if (hardState !== undefined) this.#hardState = hardState;
    const first = entries[0];
    if (first !== undefined) {
      if (first.index <= this.#lastIndex) this.#truncateFrom(first.index);
      this.#remember(entries);
    }
    const written = { last: this.#lastIndex };
    this.#writing.push(written);
    this.#file.submit(
      (writer, batch) => this.#fill(writer, batch, write),
      sync,
      () => {
        this.#writing.shift();
        this.#recent.written = Math.max(this.#recent.written, written.last);
        done();
      },
    );
  }

  #remember(entries: readonly Entry[]): void {
    for (const { index, term } of entries) {
      invariant(index === this.#lastIndex + 1, `entry ${index} does not follow ${this.#lastIndex}`);
      this.#terms.append(index, term);
      this.#lastIndex = index;
    }
    this.#recent.append(entries);
  }

  /** Records that entries after `index` in pending writes have been replaced. */
  #replaceAfter(index: number): void {
    for (const write of this.#writing) write.last = Math.min(write.last, index);
  }

  /** Empties the log, which then continues after the snapshot. */
  #restart(snapshot: LogPoint): void {
    this.#recent.truncateFrom(0);
    this.#replaceAfter(snapshot.index);
    this.#terms.reset();
    this.#snapshot = snapshot;
    this.#lastIndex = snapshot.index;
  }

  /** Removes the entries from `index` on, before they are replaced. */
  #truncateFrom(index: number): void {
    invariant(index > this.#snapshot.index, `entry ${index} is below the snapshot point`);
    this.#recent.truncateFrom(index);
    this.#replaceAfter(index - 1);
    this.#terms.truncateFrom(index);
    this.#lastIndex = index - 1;
  }

  #fill(writer: RecordWriter, batch: number, { entries, hardState, snapshot }: LogWrite): void {
    if (snapshot !== undefined) {
      this.#places.truncateFrom(0);
      this.#places.putPoint(batch, writer.point(this.group, snapshot, RecordKind.restart));
    }
    for (let from = 0, to = 0; from < entries.length; from = to) {
      const { index, term } = entries[from] as Entry;
      while (entries[to]?.term === term) to++;
      const bytes = writer.entries(this.group, entries, from, to, RecordKind.entries);
      this.#places.append(index, index + to - from - 1, batch, bytes);
    }
    if (hardState !== undefined) this.#places.putHardState(batch, writer.hardState(this.group, hardState));
  }

  release(index: number): void {
    this.#recent.dropUpTo(index);
  }

  truncatePrefix(meta: LogPoint): void {
    if (meta.index <= this.#snapshot.index) return;
    invariant(meta.index <= this.#lastIndex, `cannot compact at ${meta.index}: the log ends at ${this.#lastIndex}`);
    this.#recent.dropUpTo(meta.index);
    this.#terms.dropUpTo(meta.index);
    this.#putPoint(meta, () => {});
  }

  continueFromGeneration(generation: number): Promise<void> {
    invariant(this.#snapshot.index > 0, 'a log without a snapshot point cannot change its state generation');
    return new Promise((done) => this.#putPoint({ ...this.#snapshot, generation }, done));
  }

  #putPoint(point: LogPoint, done: () => void): void {
    this.#snapshot = point;
    const fill: Fill = (writer, batch) => {
      this.#places.dropUpTo(point.index);
      this.#places.putPoint(batch, writer.point(this.group, point, RecordKind.point));
    };
    this.#file.submit(fill, true, done);
  }
}
