// Removes compacted changes from the record layout. It reads only the changes since the last compaction, and the history
// records of their keys. Those are in key order, so it takes a round of changes, sorts their keys, and makes one pass.
//
// Invariant: the changes of a key are removed in order, so those that remain are its newest ones, without gaps. Snapshots
// and release 0.1.0 rely on that. After a crash, the change that caused a removal is therefore still there to be found.

import { fromName, toName } from '../../../bytes.js';
import { getOrAdd } from '../../../collections.js';
import { limits } from '../../../limits.js';
import type { StateGeneration } from '../../../storage/storage-types.js';
import { firstBatch, keyAfter, unpinnedBatches } from '../../format/feed.js';
import { historyKey, Tag } from '../../format/state-records.js';
import {
  type ChangeRef,
  type HistoryEntry,
  isBefore,
  type Maintenance,
  type Position,
} from '../../history/history-types.js';
import { historyRecords } from './history-records.js';
import { changeKey, decodeChangeRecord, splitBlocks } from './version-blocks.js';

/** Estimated memory for one change of a round, without its key. */
const CHANGE_BYTES = 200;

interface RoundChange extends ChangeRef {
  readonly isDeletion: boolean;
  /** A key that is new or has moved in follows a deletion at most, which removes itself. */
  readonly isCreation: boolean;
}

/** The changes of each key, in order. */
type Round = Map<string, RoundChange[]>;

/** Reads the history entries of ascending keys. Its reads grow while they serve many keys, and otherwise it seeks. */
class EntryCursor {
  readonly #disk: StateGeneration;
  readonly #end: Buffer;
  #unread: Buffer = Buffer.alloc(0);
  #entries: HistoryEntry[] = [];
  #at = 0;
  #used = 0;
  #isDone = false;

  constructor(disk: StateGeneration, end: Buffer) {
    this.#disk = disk;
    this.#end = end;
  }

  /** Takes the key's next entry before a position. Returns null if there is none, and undefined if `read` is needed. */
  take(key: Buffer, before: Position): HistoryEntry | null | undefined {
    while (this.#entries[this.#at]?.key.compare(key) === -1) this.#at++;
    const entry = this.#entries[this.#at];
    if (entry === undefined) return this.#isDone ? null : undefined;
    if (!entry.key.equals(key)) return null;
    this.#used++;
    if (!isBefore(entry, before)) return null;
    this.#at++;
    return entry;
  }

  async read(key: Buffer): Promise<void> {
    const start = historyKey(Tag.history, key, 0, 0);
    const gte = start.compare(this.#unread) > 0 ? start : this.#unread;
    const count = Math.min(Math.ceil(((this.#used + 1) * limits.seekCostRecords) / 2), limits.rangeBatchKeys);
    const records = await firstBatch(this.#disk, { gte, lt: this.#end }, count);
    const last = records.at(-1);
    if (last === undefined) this.#isDone = true;
    else this.#unread = keyAfter(last[0]);
    this.#entries = records.flatMap(historyRecords.decodeEntries);
    this.#at = this.#used = 0;
  }
}

/** Yields the changes of revisions `from` to `to`, each round with the last revision that it completes. */
async function* roundsOf(
  disk: StateGeneration,
  from: number,
  to: number,
  work: Maintenance,
): AsyncGenerator<[Round, number]> {
  let round: Round = new Map();
  let bytes = 0;
  for await (const records of unpinnedBatches(disk, { gte: changeKey(from, 0), lt: changeKey(to + 1, 0) })) {
    for (const record of records) {
      const { type, kv, moved, revision, sub } = decodeChangeRecord(record);
      const isCreation = type === 'put' && (kv.version === 1 || moved === true);
      const change = { revision, sub, bytes: record[1].length, isDeletion: type === 'delete', isCreation };
      getOrAdd(round, toName(kv.key), () => []).push(change);
      bytes += CHANGE_BYTES + kv.key.length;
      if (bytes < limits.recordRemovalRoundBytes) continue;
      yield [round, revision - 1];
      [round, bytes] = [new Map(), 0];
    }
    // The cached scans of an encrypted store do not yield to the event loop.
    await work.pause();
    if (work.isCancelled()) return;
  }
  yield [round, to];
}

export class RecordRemoval {
  /** Counts the changes that were removed. */
  count = 0;
  readonly #disk: StateGeneration;
  readonly #step = { changes: 0, bytesRead: 0 };

  constructor(disk: StateGeneration) {
    this.#disk = disk;
  }

  /** All changes up to revision `to` must be on disk. */
  async run(to: number, work: Maintenance): Promise<void> {
    const { counters } = work;
    for await (const split of splitBlocks(this.#disk, to)) {
      if (work.isCancelled()) return;
      split(work.batch);
      await work.flushed();
    }
    // The last removal has kept the changes of its own revision, for watchers that start there.
    for await (const [round, completed] of roundsOf(this.#disk, Math.max(0, counters.removedRevision), to, work)) {
      await this.#removeRound(round, to, work);
      if (work.isCancelled()) return;
      counters.removedRevision = Math.max(counters.removedRevision, completed);
      // Any record makes the flush write the counters.
      work.batch.del(changeKey(0, 0));
      await this.#endStep(work);
    }
  }

  async #removeRound(round: Round, to: number, work: Maintenance): Promise<void> {
    const names = [...round.keys()].sort();
    const older = new EntryCursor(this.#disk, historyKey(Tag.history, fromName(names.at(-1) ?? ''), to + 1, 0));
    for (const name of names) {
      const [key, changes] = [fromName(name), round.get(name) as RoundChange[]];
      const first = changes[0] as RoundChange;
      if (first.isCreation && changes.length === 1) continue;
      for (let entry = older.take(key, first); entry !== null; entry = older.take(key, first)) {
        if (work.isCancelled()) return;
        if (entry === undefined) await older.read(key);
        else if (entry.revision < to && this.#remove(key, entry, this.#sizeOf(entry), work)) await this.#endStep(work);
      }
      if (changes.at(-1)?.isDeletion === false) changes.pop();
      for (const change of changes) {
        if (work.isCancelled()) return;
        if (change.revision < to && this.#remove(key, change, change.bytes, work)) await this.#endStep(work);
      }
    }
  }

  #sizeOf({ revision, sub }: Position): number {
    const bytes = this.#disk.getSync(changeKey(revision, sub))?.length ?? 0;
    this.#step.bytesRead += bytes;
    return bytes;
  }

  /** Returns whether the step is full. */
  #remove(key: Buffer, { revision, sub }: Position, bytes: number, { batch, counters }: Maintenance): boolean {
    this.count++;
    counters.sizeBytes -= bytes;
    batch.del(changeKey(revision, sub));
    batch.del(historyKey(Tag.history, key, revision, sub));
    return (
      ++this.#step.changes >= limits.recordRemovalStepChanges || this.#step.bytesRead >= limits.recordRemovalSliceBytes
    );
  }

  #endStep(work: Maintenance): Promise<unknown> {
    this.#step.changes = this.#step.bytesRead = 0;
    return work.flushed();
  }
}
