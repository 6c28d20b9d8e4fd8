// The layout of release 0.1.0, in which every change is a LevelDB record. A member writes it until the upgrade is
// finished, so that it can be rolled back.

import { toName } from '../../../bytes.js';
import { CorruptionError, DAMAGE_REMEDY } from '../../../errors.js';
import { limits } from '../../../limits.js';
import type { StateBatch, StateGeneration, StateSnapshot } from '../../../storage/storage-types.js';
import type { DeferredDeletion } from '../../format/deferred-deletions.js';
import { BATCH_BYTES, batches, type Entry, unpinnedBatches, type View } from '../../format/feed.js';
import {
  type Change,
  type Current,
  currentKey,
  decodeCurrent,
  encodeChange,
  only,
  RECORD_LAYOUT_TAGS,
  rangesWithout,
  refOfCurrent,
  SEGMENT_LAYOUT_TAGS,
  sinceOf,
  Tag,
} from '../../format/state-records.js';
import { HistoryPins } from '../../state/history-pins.js';
import { findEntry } from '../find-entries.js';
import {
  type ChangeRef,
  type History,
  type HistoryEntry,
  type HistoryReader,
  isBefore,
  type Maintenance,
  type Position,
  refTo,
  type StoredChange,
} from '../history-types.js';
import { historyRecordOf, historyRecords, putHistoryRecord } from './history-records.js';
import { changeKey, decodeChangeRecord, readFromBlock, scanRecords, splitBlocks } from './version-blocks.js';

/** Previous versions that are looked up together. */
const PARALLEL_LOOKUPS = 32;
/** Bytes of changes that a removal reads in one event-loop tick, to learn their sizes. */
const SLICE_BYTES = 2 * 1024 * 1024;
const ALL = [{ revision: 0, sub: 0 }, Number.MAX_SAFE_INTEGER - 1] as const;

export class RecordHistory implements History {
  readonly keys = historyRecords;
  readonly isAlwaysReadable = false;
  readonly isUnwritten = false;
  readonly #disk: StateGeneration;
  readonly #readers = new HistoryPins();
  /** Counts the changes that were removed. */
  #removals = 0;

  constructor(disk: StateGeneration) {
    this.#disk = disk;
  }

  add(change: Change & Position, old: Current | null, batch: StateBatch): void {
    if (old !== null) putHistoryRecord(batch, change.kv.key, refOfCurrent(old));
    if (change.type === 'delete') putHistoryRecord(batch, change.kv.key, change, true);
    batch.put(changeKey(change.revision, change.sub), encodeChange(change));
  }

  reserve(): void {}

  unlink(old: Current, _: DeferredDeletion, batch: StateBatch): ChangeRef {
    const previous = refOfCurrent(old);
    putHistoryRecord(batch, old.kv.key, previous);
    return previous;
  }

  addDeferred(change: Change & Position, _: ChangeRef, __: DeferredDeletion, batch: StateBatch): void {
    this.add(change, null, batch);
  }

  /** No command is applied during a sweep in this layout, so a key is unlinked and added in the same flush. */
  async *unlinked(): AsyncGenerator<[]> {}

  readonly stored = (current: Current): Current => current;
  readonly withValue = this.stored;

  readonly later: History['later'] = (stored) => () => stored.kv;

  async write(): Promise<void> {}

  written(): void {}

  open(snapshot?: StateSnapshot): HistoryReader {
    const [view, removals] = [snapshot as StateSnapshot, this.#removals];
    return {
      keys: historyRecords,
      async *scan(from, to, countMax = limits.rangeBatchKeys) {
        for await (const records of scanRecords(view, from, to, countMax)) yield records.map(decodeChangeRecord);
      },
      read: (refs) => readChanges(view, refs),
      // A view serves one read in each event-loop tick, which on a busy member is slower than the writers. The live state
      // serves many, and has the same history until a removal.
      previousOf: async (changes) => {
        const found = this.#removals === removals ? await previousIn(this.#disk, changes) : [];
        return this.#removals === removals ? found : previousIn(view, changes);
      },
      export: () => singleRecords(view),
      close: this.#readers.take(),
    };
  }

  /**
   * Visits the old versions of each key in order, and removes those whose successor is at or below `to`. So what remains
   * of a key is always its newest versions, on which snapshots and release 0.1.0 rely.
   */
  async remove(to: number, work: Maintenance): Promise<void> {
    const disk = this.#disk;
    for await (const split of splitBlocks(disk, to)) {
      if (work.isCancelled()) return;
      split(work.batch);
      await work.flushed();
    }
    let bytesRead = 0;
    /** The scan's present batch shows all changes up to this revision. */
    let scanned = to;
    const judge = async (entry: HistoryEntry, next: HistoryEntry | undefined): Promise<void> => {
      const { key, revision, sub, tombstone } = entry;
      // What was put and deleted at the compaction revision stays, for watchers that start there.
      if (revision >= to) return;
      let replacedAt = tombstone ? to : this.#replacedAt(key, next);
      // The entry's successor may have been replaced, and so got its own entry, since the batch was read.
      if (replacedAt > scanned && next?.key.equals(key) !== true)
        replacedAt = (await this.#hasSuccessor(entry, to)) ? to : replacedAt;
      if (replacedAt > to || work.isCancelled()) return;
      this.#removals++;
      const bytes = disk.getSync(changeKey(revision, sub))?.length ?? 0;
      bytesRead += bytes;
      work.counters.sizeBytes -= bytes;
      work.batch.del(changeKey(revision, sub));
      work.batch.del(historyRecordOf(entry)[0]);
    };
    let last: HistoryEntry | undefined;
    for await (const records of unpinnedBatches(disk, only(Tag.history))) {
      if (work.isCancelled()) return;
      for (const entry of records.flatMap(historyRecords.decodeEntries)) {
        if (last !== undefined) await judge(last, entry);
        last = entry;
        if (bytesRead < SLICE_BYTES) continue;
        bytesRead = 0;
        await work.pause();
        if (work.isCancelled()) return;
      }
      if (work.isCancelled()) return;
      scanned = work.counters.revision;
      await work.flushed();
    }
    if (last !== undefined && !work.isCancelled()) await judge(last, undefined);
    if (work.isCancelled()) return;
    work.counters.removedRevision = to;
    // Any record makes the flush write the counters.
    work.batch.del(changeKey(0, 0));
    await work.flushed();
  }

  /** Whether the key has a later history entry at or below revision `to`. */
  async #hasSuccessor(entry: HistoryEntry, to: number): Promise<boolean> {
    const newest = await findEntry(this.#disk, historyRecords, entry.key, to);
    return newest !== undefined && isBefore(entry, newest);
  }

  /** The revision of the next version of a key, whose next history entry would be `next`. */
  #replacedAt(key: Buffer, next: HistoryEntry | undefined): number {
    if (next?.key.equals(key)) return next.revision;
    const record = this.#disk.getSync(currentKey(Tag.wholeCurrent, key));
    return record === undefined ? Number.POSITIVE_INFINITY : sinceOf(decodeCurrent(key, record));
  }

  async reclaim(): Promise<void> {}

  close(): Promise<void> {
    return this.#readers.released();
  }
}

async function readChanges(view: StateSnapshot, refs: readonly ChangeRef[]): Promise<StoredChange[]> {
  const changes: StoredChange[] = [];
  for (let bytes = 0; changes.length < refs.length && bytes < BATCH_BYTES; ) {
    const ref = refs[changes.length] as ChangeRef;
    const key = changeKey(ref.revision, ref.sub);
    // A change record is never modified, but a compaction may have removed it since the view was taken.
    const record = view.getLatest(key) ?? (await readFromBlock(view, ref)) ?? (await view.get(key));
    if (record === undefined)
      throw new CorruptionError('member/state', -1, `the change ${ref.revision}.${ref.sub} is missing`, DAMAGE_REMEDY);
    changes.push(decodeChangeRecord([key, record]));
    bytes += record.length;
  }
  return changes;
}

/** Most previous versions are among the changes themselves. Looking each up would be slow for a key that changes often. */
async function previousIn(view: View, changes: readonly StoredChange[]): Promise<(ChangeRef | undefined)[]> {
  const found: (ChangeRef | undefined | Promise<ChangeRef | undefined>)[] = [];
  const last = new Map<string, number>();
  let lookups: Promise<unknown>[] = [];
  for (const [i, { kv, revision, sub }] of changes.entries()) {
    const at = last.get(toName(kv.key));
    const earlier = at === undefined ? undefined : changes[at];
    last.set(toName(kv.key), i);
    // All changes of a key within one revision have the same previous version.
    if (earlier?.revision === revision) found.push(found[at as number]);
    else if (earlier !== undefined) found.push(earlier.type === 'put' ? refTo(earlier) : undefined);
    // Skip the lookup for a new key, which would make LevelDB scan all deleted records around it.
    else if (kv.version === 1 && (sub === 0 || changes[0]?.revision !== revision)) found.push(undefined);
    else {
      const lookup = findEntry(view, historyRecords, kv.key, revision - 1).then((entry) =>
        entry?.tombstone === false ? refTo(entry) : undefined,
      );
      found.push(lookup);
      if (lookups.push(lookup) < PARALLEL_LOOKUPS) continue;
      await Promise.all(lookups);
      lookups = [];
    }
  }
  return Promise.all(found);
}

/** Yields a state with one record per change and per version: the format that all earlier releases understand. */
async function* singleRecords(view: StateSnapshot): AsyncGenerator<readonly Entry[]> {
  for (const range of rangesWithout([...SEGMENT_LAYOUT_TAGS, ...RECORD_LAYOUT_TAGS]))
    yield* batches(view.iterate(range));
  yield* batches(view.iterate(only(Tag.wholeCurrent)));
  for await (const records of batches(view.iterate(only(Tag.history))))
    yield records.flatMap(historyRecords.decodeEntries).map(historyRecordOf);
  yield* scanRecords(view, ...ALL, limits.rangeBatchKeys);
}
