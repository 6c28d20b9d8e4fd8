// The layout of release 0.1.0, in which every change is a LevelDB record. A member writes it until the upgrade is
// finished, so that it can be rolled back.

import { toName } from '../../../bytes.js';
import { CorruptionError, DAMAGE_REMEDY } from '../../../errors.js';
import { limits } from '../../../limits.js';
import type { StateBatch, StateGeneration, StateSnapshot } from '../../../storage/storage-types.js';
import type { DeferredDeletion } from '../../format/deferred-deletions.js';
import { batches, type Entry, type View } from '../../format/feed.js';
import {
  type Change,
  type Current,
  encodeChange,
  only,
  RECORD_LAYOUT_TAGS,
  rangesWithout,
  refOfCurrent,
  SEGMENT_LAYOUT_TAGS,
  Tag,
} from '../../format/state-records.js';
import { findEntry } from '../../history/find-entries.js';
import {
  type ChangeRef,
  type History,
  type HistoryReader,
  type Maintenance,
  type Position,
  refTo,
  type StoredChange,
} from '../../history/history-types.js';
import { HistoryPins } from '../../state/history-pins.js';
import { historyRecordOf, historyRecords, putHistoryRecord } from './history-records.js';
import { RecordRemoval } from './record-removal.js';
import { changeKey, decodeChangeRecord, readFromBlock, scanRecords } from './version-blocks.js';

const ALL = [{ revision: 0, sub: 0 }, Number.MAX_SAFE_INTEGER - 1] as const;

export class RecordHistory implements History {
  readonly keys = historyRecords;
  readonly isAlwaysReadable = false;
  readonly overwritesUnread = false;
  /** Release 0.1.0 would take the keys of later commands for deleted ones, if it found the sweep unfinished. [compat:data] */
  readonly sweepsBesideCommands = false;
  readonly hasOwnFiles = false;
  readonly isClosed = (): boolean => false;
  readonly isUnwritten = false;
  readonly #disk: StateGeneration;
  readonly #readers = new HistoryPins();
  readonly #removal: RecordRemoval;

  constructor(disk: StateGeneration) {
    this.#disk = disk;
    this.#removal = new RecordRemoval(disk);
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
    const [view, removals] = [snapshot as StateSnapshot, this.#removal.count];
    return {
      keys: historyRecords,
      async *scan(from, to, countMax = limits.rangeBatchKeys) {
        for await (const records of scanRecords(view, from, to, countMax)) yield records.map(decodeChangeRecord);
      },
      read: (refs) => readChanges(view, refs),
      // A view serves one read in each event-loop tick, which on a busy member is slower than the writers. The live state
      // serves many, and has the same history until a removal.
      previousOf: async (changes) => {
        const found = this.#removal.count === removals ? await previousIn(this.#disk, changes) : [];
        return this.#removal.count === removals ? found : previousIn(view, changes);
      },
      export: () => singleRecords(view),
      close: this.#readers.take(),
    };
  }

  remove(to: number, work: Maintenance): Promise<void> {
    return this.#removal.run(to, work);
  }

  async reclaim(): Promise<void> {}

  close(): Promise<void> {
    return this.#readers.released();
  }
}

async function readChanges(view: StateSnapshot, refs: readonly ChangeRef[]): Promise<StoredChange[]> {
  const changes: StoredChange[] = [];
  for (let bytes = 0; changes.length < refs.length && bytes < limits.scanBatchBytes; ) {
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
      if (lookups.push(lookup) < limits.recordLookupsMax) continue;
      await Promise.all(lookups);
      lookups = [];
    }
  }
  return Promise.all(found);
}

/**
 * Yields a state with one record per change and per version: the format that releases before 0.2.0 understand.
 * [compat:data]
 */
async function* singleRecords(view: StateSnapshot): AsyncGenerator<readonly Entry[]> {
  for (const range of rangesWithout([...SEGMENT_LAYOUT_TAGS, ...RECORD_LAYOUT_TAGS]))
    yield* batches(view.iterate(range));
  yield* batches(view.iterate(only(Tag.wholeCurrent)));
  for await (const records of batches(view.iterate(only(Tag.history))))
    yield records.flatMap(historyRecords.decodeEntries).map(historyRecordOf);
  yield* scanRecords(view, ...ALL, limits.rangeBatchKeys);
}
