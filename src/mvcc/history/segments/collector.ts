// Garbage collection: replaces neighbouring segments by one that has only their live changes. The changes keep their
// positions and their order, so no key's record is read or rewritten.

import { invariant } from '../../../errors.js';
import { limits } from '../../../limits.js';
import type { Maintenance } from '../history-types.js';
import { Rests, SPEEDS } from './rests.js';
import type { Segment } from './segment.js';
import type { SegmentList } from './segment-list.js';
import { scanSegment } from './segment-reader.js';

/** Garbage is collected while it exceeds this share of all segments. A byte is then copied about once. */
const GARBAGE_SHARE_MAX = 1 / 3;
/** Beyond this share it does not yield to the next compaction, so that frequent ones cannot starve it. */
const GARBAGE_SHARE_URGENT = 0.4;

const garbageShare = ({ removedBytes, bytes }: Segment): number => removedBytes / bytes;
const garbageShareOfAll = (all: readonly Segment[]): number =>
  all.reduce((sum, one) => sum + one.removedBytes, 0) / all.reduce((sum, one) => sum + one.bytes, 1);
const isShort = ({ liveBytes }: Segment): boolean => liveBytes < limits.segmentBytes / 4;

/** The index of the segment that should be rewritten first, or -1. */
function mostWasteful(segments: readonly Segment[], isEligible: (segment: Segment) => boolean): number {
  let [best, bytes, garbage, shortRun] = [-1, 0, 0, 0];
  for (const [at, segment] of segments.entries()) {
    bytes += segment.bytes;
    shortRun = isEligible(segment) && isShort(segment) ? shortRun + 1 : 0;
    if (shortRun === limits.shortSegmentsMerged) return at - 1;
    if (!isEligible(segment)) continue;
    garbage += segment.removedBytes;
    if (best < 0 || garbageShare(segment) > garbageShare(segments[best] as Segment)) best = at;
  }
  return garbage > Math.max(GARBAGE_SHARE_MAX * bytes, limits.segmentBytes / 4) ? best : -1;
}

/** Adds the neighbours that are worth copying too, as far as they fit into one segment. */
function withNeighbours(segments: readonly Segment[], at: number, isEligible: (one: Segment) => boolean): Segment[] {
  const run = [segments[at] as Segment];
  let bytes = (segments[at] as Segment).liveBytes;
  const joins = (segment: Segment | undefined): segment is Segment =>
    segment !== undefined &&
    isEligible(segment) &&
    (isShort(segment) || garbageShare(segment) > GARBAGE_SHARE_MAX) &&
    bytes + segment.liveBytes <= limits.segmentBytes;
  for (const step of [-1, 1]) {
    for (let next = at + step, segment = segments[next]; joins(segment); next += step, segment = segments[next]) {
      if (step < 0) run.unshift(segment);
      else run.push(segment);
      bytes += segment.liveBytes;
    }
  }
  return run;
}

/** Removal must not run at the same time. `isDue` selects segments that are rewritten whatever it costs. */
export async function collect(
  list: SegmentList,
  work: Maintenance,
  mustYield: () => boolean,
  isDue?: (segment: Segment) => boolean,
): Promise<void> {
  // Segments on both sides of an unfinished deletion must not be merged, because its changes belong between them.
  const isEligible = ({ isOpen, lastRevision }: Segment): boolean => !isOpen && lastRevision < work.unfinishedRevision;
  const rests = new Rests(list, work, SPEEDS.collection);
  while (!work.isCancelled()) {
    const { all } = list;
    if (mustYield() && garbageShareOfAll(all) < GARBAGE_SHARE_URGENT) return;
    const at = isDue ? all.findIndex((one) => isEligible(one) && isDue(one)) : mostWasteful(all, isEligible);
    if (at < 0) return;
    const sources = withNeighbours(all, at, isEligible);
    const task = (): Promise<void> => rewrite(list, sources, work, rests);
    await (list.disk.rewrites?.run(task) ?? task());
  }
}

async function rewrite(list: SegmentList, sources: readonly Segment[], work: Maintenance, rests: Rests): Promise<void> {
  if (work.isCancelled()) return;
  const [merged, stepBytes] = [list.create(), list.pace()];
  for (const source of sources) {
    const removed = await source.removedIn(list.disk);
    for await (const changes of scanSegment(source, list.disk, stepBytes)) {
      if (work.isCancelled()) return;
      for (const change of changes) if (!removed.has(change)) merged.add(change, change.previous);
      const rest = rests.after(changes);
      if (rest !== undefined) await rest;
    }
  }
  merged.close();
  if (work.isCancelled()) return;
  const liveBytes = sources.reduce((sum, source) => sum + source.liveBytes, 0);
  invariant(merged.bytes === liveBytes, `garbage collection found ${merged.bytes} live bytes instead of ${liveBytes}`);
  list.drop(sources);
  if (merged.bytes > 0) list.insert(merged);
  await work.flushed();
  if (!work.isCancelled()) list.purge();
}
