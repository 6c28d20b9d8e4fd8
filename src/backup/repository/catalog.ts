// Derives from the listing of one history its change log, its gaps and the ranges that can be restored.

import type { StoredObject } from '../../runtime/object-store.js';
import { agesIn, isStepBack } from './log-times.js';
import { isPartial, type Marker, type Missing, missingIn, parseMarker } from './missing-markers.js';
import { compareRuns, epochOf, type Full, type LogObject, parseDiverged, parseFull, parseLogObject } from './names.js';

/** The batches `from` to `to` of a log object. Its other batches are read from another log object, or were superseded. */
export interface Slice {
  readonly object: LogObject;
  readonly from: number;
  readonly to: number;
}

export interface Point {
  readonly revision: number;
  readonly timeMs: number;
}

/** A full snapshot and the uninterrupted log after it. Every point from `full` to `end` can be restored. */
export interface Range {
  readonly full: Full;
  /** Its slices are `log.slice(from, to)`. */
  readonly from: number;
  readonly to: number;
  readonly end: Point;
  /** What a restore to `end` lacks because partitions were unreachable. */
  readonly missing: readonly Missing[];
}

/** Every revision from `from` to `to` can be restored. */
export interface Span {
  readonly from: Point;
  readonly to: Point;
}

export interface Gap {
  readonly from: Point;
  readonly to: Point;
  /**
   * - `compacted`: the cluster compacted the changes before they were copied.
   * - `missing`: objects have disappeared from the target.
   * - `behind`: the log ends before a full snapshot. A running writer closes this gap.
   * - `diverged`: a release before 0.2.0 has appended to a history that the cluster had left. [compat:data]
   * - `restarted`: see `causeBeforeLog`.
   * - `damaged`: objects cannot be read, which no listing shows (damage.ts).
   */
  readonly cause: 'compacted' | 'missing' | 'behind' | 'diverged' | 'restarted' | 'damaged';
  /** The revisions between `from` and `to` that cannot be restored, both inclusive. There are none if only times are lost. */
  readonly firstRevision: number;
  readonly lastRevision: number;
}

export interface Catalog {
  readonly history: string;
  /** Oldest first, one for each full snapshot. */
  readonly ranges: readonly Range[];
  /** In order of sequence numbers, without overlap. */
  readonly log: readonly Slice[];
  /** The ranges, joined where they overlap. */
  readonly restorable: readonly Span[];
  /** Invariant: every revision from the backup's beginning to its newest one is in `restorable` or in a gap. */
  readonly gaps: readonly Gap[];
  /** All log objects, including those that are not part of `log`. */
  readonly logObjects: readonly LogObject[];
  /** Log objects whose batches are all in a larger log object of the same run. */
  readonly merged: readonly LogObject[];
  readonly markers: readonly (Marker & StoredObject)[];
  /** The cluster has gone back and left this timeline, so no writer may append to it. */
  readonly hasDiverged: boolean;
}

export const endOf = ({ object }: Slice): Point => ({ revision: object.revision, timeMs: object.toMs });

/** Whether two runs belong to different timelines. */
type AreApart = (runId: string, otherRunId: string) => boolean;

/** Ignores objects with unknown names. */
export function catalogOf(history: string, objects: readonly StoredObject[]): Catalog {
  const logObjects = objects.flatMap((object) => parseLogObject(object) ?? []);
  logObjects.sort((a, b) => a.first - b.first || b.last - a.last);
  const runs = new Map<string, LogObject[]>();
  const merged: LogObject[] = [];
  for (const object of logObjects) {
    const run = runs.getOrInsertComputed(object.run.id, () => []);
    (object.last <= (run.at(-1)?.last ?? -1) ? merged : run).push(object);
  }
  const log = logOf(runs);
  const lastEpoch = Math.min(...objects.flatMap((object) => parseDiverged(object) ?? []));
  const areApart: AreApart = (a, b) => epochOf(a) > lastEpoch !== epochOf(b) > lastEpoch;
  const fulls = objects.flatMap((object) => parseFull(object) ?? []);
  fulls.sort(
    (a, b) => a.revision - b.revision || a.seq - b.seq || a.timeMs - b.timeMs || compareRuns(a.runId, b.runId),
  );
  const markers = objects.flatMap((object) => parseMarker(object) ?? []);
  const ranges = fulls.map((full) => {
    const range = rangeOf(full, log, areApart);
    return { ...range, missing: missingIn(full, log[range.to - 1]?.to ?? -1, markers) };
  });
  const chains = chainsOf(ranges);
  const restorable = chains.map(({ first, furthest }) => ({ from: first.full, to: furthest.end }));
  const gaps = chains.flatMap(
    ({ furthest }, i) => gapAfter(furthest, chains[i + 1]?.first.full, { log, ranges, areApart }) ?? [],
  );
  const hasDiverged = Number.isFinite(lastEpoch);
  return { history, ranges, log, restorable, gaps, logObjects, merged, markers, hasDiverged };
}

/**
 * Follows the parents of the run that reaches furthest. An old leader may have written more after its successor began;
 * those batches are left out, because the successor copied the same changes.
 */
function logOf(runs: ReadonlyMap<string, readonly LogObject[]>): Slice[] {
  const tails = [...runs.values()].map((run) => run.at(-1) as LogObject);
  // A run that another has continued from its end has stopped, even if a wrong clock gave it later times.
  const starts = new Set(tails.map(({ run }) => `${run.parent} ${run.start}`));
  const hasStopped = ({ run, last }: LogObject): number => Number(starts.has(`${run.id} ${last + 1}`));
  tails.sort(
    (a, b) =>
      b.revision - a.revision || hasStopped(a) - hasStopped(b) || b.toMs - a.toMs || compareRuns(b.run.id, a.run.id),
  );
  const parts: Slice[][] = [];
  let end = Number.POSITIVE_INFINITY;
  for (let run = tails[0]?.run; run !== undefined;) {
    const slices: Slice[] = [];
    for (const object of runs.get(run.id) ?? []) {
      const from = Math.max(object.first, (slices.at(-1)?.to ?? -1) + 1);
      if (from < end) slices.push({ object, from, to: Math.min(object.last, end - 1) });
    }
    parts.push(slices);
    end = run.start;
    const parent = runs.get(run.parent)?.[0]?.run;
    // If the whole parent is missing, the runs before it are still useful.
    run = parent !== undefined && parent.start < end ? parent : tails.find((tail) => tail.run.start < end)?.run;
  }
  return parts.reverse().flat();
}

/** Ranges that overlap. */
interface Chain {
  readonly first: Range;
  furthest: Range;
}

function chainsOf(ranges: readonly Range[]): Chain[] {
  const chains: Chain[] = [];
  for (const range of ranges) {
    const chain = chains.at(-1);
    if (chain === undefined || !overlaps(chain.furthest, range)) chains.push({ first: range, furthest: range });
    else if ((range.end.revision - chain.furthest.end.revision || range.to - chain.furthest.to) >= 0)
      chain.furthest = range;
  }
  return chains;
}

/** The times decide only where the log is interrupted between the two, because a clock may have stepped. */
function overlaps(before: Range, next: Range): boolean {
  const isInterrupted = next.from >= before.to && next.to > before.to;
  return next.full.revision <= before.end.revision && (!isInterrupted || next.full.timeMs <= before.end.timeMs);
}

interface Listing {
  readonly log: readonly Slice[];
  readonly ranges: readonly Range[];
  readonly areApart: AreApart;
}

/** What cannot be restored between the end of a chain and the `next` snapshot, or else the end of the log. */
function gapAfter(before: Range, next: Full | undefined, listing: Listing): Gap | undefined {
  const { log } = listing;
  const { end: from } = before;
  const cause = causeAfter(before, next, listing);
  const firstRevision = from.revision + 1;
  // After `restarted`, the backup begins with the next snapshot, and nothing is lost.
  if (next !== undefined)
    return cause === 'restarted'
      ? undefined
      : { cause, from, to: next, firstRevision, lastRevision: next.revision - 1 };
  if (before.to === log.length) return undefined;
  const to = endOf(log.at(-1) as Slice);
  const isLater = (to.revision - from.revision || to.timeMs - from.timeMs) > 0;
  return isLater ? { cause, from, to, firstRevision, lastRevision: to.revision } : undefined;
}

function causeAfter({ full, to }: Range, next: Full | undefined, listing: Listing): Gap['cause'] {
  const { log, areApart } = listing;
  const [last, following] = [log[to - 1], log[to]];
  if (last === undefined) return causeBeforeLog(full, next, listing);
  if (following === undefined) {
    // A run begins with a snapshot only if it cannot continue the log.
    const beginsRun = next?.seq === last.to + 1 && epochOf(next.runId) > epochOf(last.object.run.id);
    return beginsRun ? 'compacted' : 'behind';
  }
  if (areApart(full.runId, following.object.run.id)) return 'diverged';
  return following.from === last.to + 1 ? 'compacted' : 'missing';
}

/**
 * Why a snapshot that no slice precedes does not lead into the log.
 *
 * Writers that find the target empty at the same time each begin with their own snapshot, in the same epoch, and only one
 * of their runs becomes the log. An older snapshot of another is then one more point that can be restored.
 */
function causeBeforeLog(full: Full, next: Full | undefined, { log: [first], ranges }: Listing): Gap['cause'] {
  const isLater = (runId: string): boolean => epochOf(runId) > epochOf(full.runId);
  if (first === undefined) {
    if (next === undefined || next.seq > 0) return 'behind';
    return isLater(next.runId) ? 'compacted' : 'restarted';
  }
  if (first.from > full.seq) return 'missing';
  const { run, after } = first.object;
  const starts = [run.id, ...ranges.filter((one) => one.full.revision === after).map((one) => one.full.runId)];
  return starts.every(isLater) ? 'compacted' : 'restarted';
}

/**
 * The first batch that may have changes which `full` lacks. Revisions cannot tell, because leases, users, limits and
 * rules have none. Starting too early is harmless.
 */
function entryOf(full: Full, log: readonly Slice[]): number {
  const own = log.findLast(({ object }) => object.run.id === full.runId);
  if (own !== undefined) return Math.min(full.seq, own.to + 1);
  // The snapshot's run is not part of the log. Every run begins by sending all state that has no revisions.
  const other = log.findLast(({ object }) => object.run.start <= full.seq && object.after <= full.revision);
  return other === undefined ? full.seq : Math.max(other.object.run.start, log[0]?.from ?? 0);
}

function rangeOf(full: Full, log: readonly Slice[], areApart: AreApart): Omit<Range, 'missing'> {
  const entry = entryOf(full, log);
  const found = log.findIndex(({ to }) => to >= entry);
  let from = found < 0 ? log.length : found;
  let to = from;
  let end: Point = { revision: full.revision, timeMs: full.timeMs };
  for (let next = entry; to < log.length; to++) {
    const slice = log[to] as Slice;
    if (slice.from > next || slice.object.after > end.revision || areApart(full.runId, slice.object.run.id)) break;
    next = slice.to + 1;
    // The log may lag behind the snapshot, which then includes its first slices.
    if (slice.object.revision >= full.revision) {
      const { revision, fromMs, toMs } = slice.object;
      const isSetBack = to > from && isStepBack((log[to - 1] as Slice).object.toMs, fromMs);
      end = {
        revision: Math.max(end.revision, revision),
        timeMs: isSetBack ? toMs : Math.max(end.timeMs, toMs),
      };
    } else if (from === to) from++;
  }
  return { full, from, to, end };
}

/**
 * Returns the objects that no point in the last `retentionMs` of the log needs, in the order in which they can be
 * removed. The newest full snapshot, the newest one with all partitions, and the end of the log are always kept.
 */
export function expired({ ranges, log, logObjects, markers }: Catalog, retentionMs: number): StoredObject[] {
  const ageOf = agesIn(log);
  const firstRecent = ranges.findIndex(({ from, full }) => ageOf(from, full.timeMs) < retentionMs);
  const lastComplete = ranges.findLastIndex((range) => !isPartial(range));
  const count = Math.min((firstRecent < 0 ? ranges.length : firstRecent) - 1, Math.max(0, lastComplete));
  if (count < 0) return [];
  // Keep one slice more than is needed, because it shows that nothing is missing before the next one.
  const firstKept = Math.max(0, Math.min(...ranges.slice(count).map(({ from }) => from)) - 1);
  const needed = new Set(log.slice(firstKept).map(({ object }) => object));
  // A superseded run goes too, or it would be taken for the parent of the oldest run that is left.
  const isOld = ({ first }: LogObject): boolean => first < (log[firstKept]?.from ?? 0);
  const oldestSeq = Math.min(...ranges.slice(count).map(({ full }) => full.seq));
  return [
    ...ranges.slice(0, count).map(({ full }) => full),
    ...logObjects.filter((s) => !needed.has(s) && isOld(s)),
    ...markers.filter(({ seq }) => seq < oldestSeq),
  ];
}
