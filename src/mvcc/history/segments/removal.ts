// Removes compacted changes from the segments, by marking them. It reads only the changes since the last compaction.
//
// Each change up to the compaction revision removes the version of an earlier revision that it replaced. A change below
// that revision also removes what is only needed to watch its own revision: itself if it is a deletion, a version that it
// replaced within the revision, and its anchor. `progress` has one position for each of the two rules. It is flushed with
// the marks and the size counter, so no change is removed twice.
//
// Invariant: the unmarked changes of a key are its newest ones, without gaps.

import { limits } from '../../../limits.js';
import { type ChangeRef, isBefore, type Maintenance, type Position, type StoredChange } from '../history-types.js';
import { deleteAnchor, isAnchor } from './anchors.js';
import { refOf } from './block.js';
import { Rests, SPEEDS } from './rests.js';
import { indexOfSegment, type Segment } from './segment.js';
import type { SegmentList } from './segment-list.js';
import { scanSegment } from './segment-reader.js';

/** Drops the rest of a change, which would keep its block in memory. */
const positionOf = ({ revision, sub }: Position): Position => ({ revision, sub });

/** See `History.remove`. */
export async function removeFromSegments(
  list: SegmentList,
  to: number,
  work: Maintenance,
  watched: number,
): Promise<void> {
  const { counters } = work;
  let { replaced, own } = list.progress;
  const marks = new Map<Segment, ChangeRef[]>();
  let marked = 0;
  let movedBytes = 0;
  const stepBytes = list.pace();
  const rests = new Rests(list, work, SPEEDS.removal);

  const mark = (ref: ChangeRef, isMovedOut = false): void => {
    marks.getOrInsertComputed(list.all[indexOfSegment(list.all, ref)] as Segment, () => []).push(ref);
    marked++;
    if (isMovedOut) movedBytes += ref.bytes;
  };

  const pass = (change: StoredChange): void => {
    const { revision, previous } = change;
    const isMovedOut = change.moved === true && change.type === 'delete';
    if (isBefore(replaced, change)) {
      if (previous !== undefined && previous.revision < revision) mark(previous, isMovedOut);
      replaced = change;
    }
    if (revision === watched || !isBefore(own, change)) return;
    // A link to a deletion has no size. The deletion removes itself.
    if (previous?.revision === revision && previous.bytes > 0) mark(previous);
    if (change.type === 'delete') mark(refOf(change), isMovedOut);
    if (isAnchor(change)) deleteAnchor(work.batch, change);
    own = change;
  };

  const endStep = (removedRevision: number): Promise<unknown> => {
    for (const [segment, refs] of marks) {
      counters.sizeBytes -= segment.liveBytes;
      segment.remove(refs, work.batch);
      counters.sizeBytes += segment.liveBytes;
      list.changed(segment);
    }
    list.drop([...marks.keys()].filter(({ liveBytes, isOpen }) => liveBytes === 0 && !isOpen));
    list.progress = { replaced: positionOf(replaced), own: positionOf(own) };
    list.changed();
    counters.removedRevision = Math.max(counters.removedRevision, removedRevision);
    counters.movedBytes = Math.max(0, (counters.movedBytes ?? 0) - movedBytes);
    movedBytes = 0;
    marks.clear();
    marked = 0;
    return work.flushed();
  };

  // No file is removed meanwhile, because garbage collection does not run at the same time.
  for (const segment of list.all.slice(indexOfSegment(list.all, own))) {
    if (segment.first.revision > to) break;
    for await (const changes of scanSegment(segment, list.disk, stepBytes, own)) {
      if (work.isCancelled()) return;
      for (const change of changes) if (change.revision <= to) pass(change);
      if ((changes.at(-1) as StoredChange).revision > to) break;
      if (marked >= limits.removalStepChanges) await endStep(replaced.revision - 1);
      else if (work.batch.length >= limits.flushRecords) await work.flushed();
      const rest = rests.after(changes);
      if (rest !== undefined) await rest;
    }
  }
  if (!work.isCancelled()) await endStep(to);
}
