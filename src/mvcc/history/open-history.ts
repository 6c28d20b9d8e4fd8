// Opens the layout that a state uses, and removes what a conversion has left of the other one.

import { limits } from '../../limits.js';
import type { OrderedStore } from '../../runtime/ports.js';
import { StateStore } from '../../storage/shared-state.js';
import type { StateBatch, StateGeneration } from '../../storage/storage-types.js';
import { RecordHistory } from '../compat/records/record-history.js';
import { firstOf, unpinnedBatches } from '../format/feed.js';
import { only, RECORD_LAYOUT_TAGS, SEGMENT_LAYOUT_TAGS } from '../format/state-records.js';
import type { History, Maintenance } from './history-types.js';
import { SegmentHistory } from './segments/segment-history.js';
import { SEGMENTS_KEY } from './segments/segment-list.js';

export type Layout = 'segments' | 'records';

export const layoutIn = (disk: Pick<StateGeneration, 'getSync'>): Layout =>
  disk.getSync(SEGMENTS_KEY) === undefined ? 'records' : 'segments';

export const layoutOf = (history: History): Layout => (history instanceof SegmentHistory ? 'segments' : 'records');

/** An empty history, which is not the state's layout until `useHistory`. */
export const newHistory = (layout: Layout, disk: StateGeneration): History =>
  layout === 'segments' ? new SegmentHistory(disk) : new RecordHistory(disk);

export async function openHistory(disk: StateGeneration): Promise<History> {
  const history = newHistory(layoutIn(disk), disk);
  if (history instanceof SegmentHistory) await history.list.load(disk.getSync(SEGMENTS_KEY) as Uint8Array);
  return history;
}

/** Declares the segments of all groups, for a store that no member has open. Rejects if a segment's file is missing. */
export async function declareSegments(store: OrderedStore): Promise<void> {
  for await (const disk of new StateStore(store).activeGenerations()) await openHistory(disk);
}

/** Makes `history` the state's layout, with the flush that writes `batch`. */
export function useHistory(history: History, batch: StateBatch): void {
  if (history instanceof SegmentHistory) history.list.use();
  else batch.del(SEGMENTS_KEY);
}

const tagsBesides = (layout: Layout): readonly number[] =>
  layout === 'segments' ? RECORD_LAYOUT_TAGS : SEGMENT_LAYOUT_TAGS;

/** Whether a conversion has left anything that is not part of `layout`. */
export async function hasLeftovers(disk: StateGeneration, layout: Layout): Promise<boolean> {
  for (const tag of tagsBesides(layout))
    if ((await firstOf(disk, { ...only(tag), keysOnly: true })) !== undefined) return true;
  return layout === 'records' && (await disk.files.list()).length > 0;
}

/** `layout` must be the state's layout on disk, and the other one must have no readers. Resolves to false if it was cancelled. */
export async function removeLeftovers(
  disk: StateGeneration,
  layout: Layout,
  work: Pick<Maintenance, 'isCancelled'>,
): Promise<boolean> {
  for (const tag of tagsBesides(layout)) {
    for await (const records of unpinnedBatches(
      disk,
      { ...only(tag), keysOnly: true },
      limits.conversionWriteRecords,
    )) {
      if (work.isCancelled()) return false;
      const batch = disk.batch();
      for (const [key] of records) batch.del(key);
      await disk.write(batch);
    }
  }
  if (layout === 'segments') return true;
  await disk.sync();
  await disk.files.remove(await disk.files.list());
  return true;
}
