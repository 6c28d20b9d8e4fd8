// Converts a state that no store has open between segments and the records of release 0.1.0. Each layout has keys of its
// own in LevelDB, so the new one is built beside the old one from the changes. One write then switches to it, and the old
// one is removed.
//
// Invariant: until that write the old layout is complete, and after it the new one. A crash leaves parts of the other, which
// the next conversion removes.

import { toName } from '../../bytes.js';
import { invariant } from '../../errors.js';
import { limits } from '../../limits.js';
import { getDeferredDeletions } from '../../mvcc/format/deferred-deletions.js';
import { batches, firstOf, unpinnedBatches } from '../../mvcc/format/feed.js';
import {
  type Counters,
  getCounters,
  only,
  putCounters,
  RECORD_LAYOUT_TAGS,
  SEGMENT_LAYOUT_TAGS,
  Tag,
} from '../../mvcc/format/state-records.js';
import { isBefore } from '../../mvcc/history/history-types.js';
import { damaged } from '../../mvcc/history/segments/segment.js';
import { openHistory } from '../../mvcc/history/segments/segment-history.js';
import { SEGMENTS_KEY } from '../../mvcc/history/segments/segment-list.js';
import { StateBuilder } from '../../mvcc/history/state-builder.js';
import { openView } from '../../mvcc/state/state-view.js';
import type { StateBatch, StateGeneration } from '../../storage/storage-types.js';
import { RecordWriter } from './record-writer.js';
import { decodeChangeRecord, scanRecords } from './version-blocks.js';

const START = { revision: 0, sub: 0 };
const LAST_REVISION = Number.MAX_SAFE_INTEGER - 1;

export const hasSegments = (disk: Pick<StateGeneration, 'getSync'>): boolean =>
  disk.getSync(SEGMENTS_KEY) !== undefined;

/** Whether the state has anything in the layout of records, in use or left over. */
export const hasRecords = (disk: StateGeneration): Promise<boolean> => hasAnyOf(disk, RECORD_LAYOUT_TAGS);

/** A current state that has never had a change lacks segments, but may have a key index. */
const HISTORY_TAGS = SEGMENT_LAYOUT_TAGS.filter((tag) => tag !== Tag.bucket && tag !== Tag.bucketCounts);

/** Whether `convertToSegments` has work: the state has records, or a conversion to records has left a part of its segments. */
export const hasOldLayout = async (disk: StateGeneration): Promise<boolean> =>
  (await hasRecords(disk)) || (!hasSegments(disk) && hasAnyOf(disk, HISTORY_TAGS));

async function hasAnyOf(disk: StateGeneration, tags: readonly number[]): Promise<boolean> {
  for (const tag of tags) if ((await firstOf(disk, { ...only(tag), keysOnly: true })) !== undefined) return true;
  return false;
}

/**
 * Does nothing to a state that has only segments. It needs space for a second copy of the history. Rejects with
 * CorruptionError, or with the reason of `signal`.
 */
export async function convertToSegments(disk: StateGeneration, signal?: AbortSignal): Promise<void> {
  await removeUnusedLayout(disk);
  if (hasSegments(disk) || !(await hasRecords(disk))) return;
  const builder = new StateBuilder(disk);
  let unswept = getDeferredDeletions(disk);
  for await (const records of scanRecords(disk)) {
    signal?.throwIfAborted();
    for (const change of records.map(decodeChangeRecord)) {
      // The sweep of an interrupted mass deletion adds its remaining changes later, in a segment between these.
      if (unswept.some((deletion) => isBefore(deletion, change))) {
        builder.history.reserve();
        unswept = unswept.filter((deletion) => !isBefore(deletion, change));
      }
      const { type, kv, moved = false, revision, sub } = change;
      const name = toName(kv.key);
      // Even a key's first version may have a predecessor, because a restored history may lack the deletion.
      const old = builder.newest(name);
      builder.add({ type, name, sub, kv, old, moved, ...(moved && type === 'put' && { came: revision }) });
    }
    await builder.writeIfFull();
  }
  putBuiltCounters(disk, builder.batch, builder.counters, 0);
  builder.history.list.use();
  await builder.write();
  await builder.history.close();
  await removeUnusedLayout(disk);
}

/**
 * For a state with `uncountedKeys`, whose links and counters this corrects. The state must have no
 * unfinished mass deletion. Rejects with CorruptionError.
 */
export async function convertToRecords(disk: StateGeneration): Promise<void> {
  await removeUnusedLayout(disk);
  if (!hasSegments(disk)) return;
  invariant(getDeferredDeletions(disk).length === 0, 'a state with an unfinished deletion is converted to records');
  const writer = new RecordWriter(disk);
  const history = await openHistory(disk);
  const view = openView(disk, history);
  try {
    for await (const changes of view.history.scan(START, LAST_REVISION)) await writer.write(changes);
  } finally {
    await view.close();
    await history.close();
  }
  const batch = disk.batch();
  putBuiltCounters(disk, batch, writer.counters, await uncountedKeys(disk));
  batch.del(SEGMENTS_KEY);
  await disk.write(batch);
  await removeUnusedLayout(disk);
}

/**
 * How many more keys the segments have than the key counter says. Release 0.2.0 could replace a version that was already
 * deleted. Two changes then link to that version, so a removal would count it twice, and the key counter is too low.
 */
export async function uncountedKeys(disk: StateGeneration): Promise<number> {
  let count = -getCounters(disk).keyCount;
  for await (const { length } of batches(disk.iterate({ ...only(Tag.current), keysOnly: true }))) count += length;
  return Math.max(0, count);
}

/** Throws CorruptionError unless the changes have produced the keys that the state has. */
function putBuiltCounters(disk: StateGeneration, batch: StateBatch, built: Counters, uncounted: number): void {
  const known = getCounters(disk);
  const { keyCount, liveBytes, sizeBytes, movedBytes = 0 } = built;
  if (keyCount !== known.keyCount + uncounted || (uncounted === 0 && liveBytes !== known.liveBytes)) {
    const found = `the history has ${keyCount} keys of ${liveBytes} bytes`;
    throw disk.failed(damaged(`${found}, but the state has ${known.keyCount + uncounted} of ${known.liveBytes}`));
  }
  putCounters(batch, { ...known, keyCount, liveBytes, sizeBytes, movedBytes });
}

/** Removes the layout that a conversion has replaced, or the part of a new one that an interrupted conversion has built. */
export async function removeUnusedLayout(disk: StateGeneration): Promise<void> {
  for (const tag of hasSegments(disk) ? RECORD_LAYOUT_TAGS : SEGMENT_LAYOUT_TAGS) {
    const range = { ...only(tag), keysOnly: true };
    for await (const records of unpinnedBatches(disk, range, limits.builtStateWriteRecords)) {
      const batch = disk.batch();
      for (const [key] of records) batch.del(key);
      await disk.write(batch);
    }
  }
  const files = hasSegments(disk) ? [] : await disk.files.list();
  if (files.length === 0) return;
  await disk.sync();
  await disk.files.remove(files);
}
