// Compares the descriptions of segments with their blocks, and the links between changes with their order.

import { toName } from '../../src/bytes.js';
import { batches, type StatePair, type View } from '../../src/mvcc/format/feed.js';
import { changeBytes, only, type RecordRange, Tag } from '../../src/mvcc/format/state-records.js';
import { type ChangeRef, isBefore, type Position, type StoredChange } from '../../src/mvcc/history/history-types.js';
import { decodeAnchor, isAnchor } from '../../src/mvcc/history/segments/anchors.js';
import { Block, refOf } from '../../src/mvcc/history/segments/block.js';
import { isPlaceholder } from '../../src/mvcc/history/segments/dead-blocks.js';
import { Segment } from '../../src/mvcc/history/segments/segment.js';
import type { StateGeneration } from '../../src/storage/storage-types.js';
import { nameOf, type StoreReport } from './report.js';

export async function recordsIn(view: View, range: RecordRange): Promise<StatePair[]> {
  const records: StatePair[] = [];
  for await (const batch of batches(view.iterate(range))) records.push(...batch);
  return records;
}

export const bytesOf = (changes: readonly StoredChange[]): number =>
  changes.reduce((sum, change) => sum + changeBytes(change), 0);

const placeOf = (at: Position | undefined): string => (at === undefined ? 'none' : `${at.revision}.${at.sub}`);
const describeRef = (ref: ChangeRef | undefined): string => `${placeOf(ref)} (${ref?.bytes ?? 0} bytes)`;

/** A watch that catches up would miss the changes of a key that its span lacks. */
function checkSummary({ id, summary }: Segment, byBlock: readonly StoredChange[][], report: StoreReport): void {
  for (const [block, changes] of byBlock.entries()) {
    const span = summary.spanOf(block);
    if (span === undefined) continue;
    for (const name of changes.map(nameOf)) {
      if (!span.prefixes.some((prefix) => name.startsWith(prefix)))
        report.problems.push(`the key summary of segment ${id} lacks ${name} in block ${block}`);
    }
  }
}

/** Returns the changes that are not removed, in order. `inUse` are the replica's own segments, which have the key summaries. */
export async function checkSegments(
  view: View,
  disk: StateGeneration,
  inUse: readonly Segment[],
  report: StoreReport,
): Promise<StoredChange[]> {
  const segments = (await recordsIn(view, only(Tag.segment)))
    .map((record) => Segment.decode(record, disk))
    .filter(({ isDropped }) => !isDropped)
    .sort((a, b) => (isBefore(a.first, b.first) ? -1 : 1));
  const live: StoredChange[][] = [];
  let last: Position = { revision: 0, sub: 0 };
  for (const segment of segments) {
    const [blocks = []] = await disk.files.read([segment.run(0, segment.durable.number)]);
    const byBlock = blocks.map((block) => new Block(block).all());
    const changes = byBlock.flat();
    const used = inUse.find(({ id }) => id === segment.id);
    if (used !== undefined) checkSummary(used, byBlock, report);
    const removed = await segment.removedIn(view);
    const kept = changes.filter((change) => !removed.has(change));
    const of = `of segment ${segment.id}`;
    // The description still counts the changes that a placeholder has replaced.
    const found = { bytes: bytesOf(changes), lastRevision: changes.at(-1)?.revision ?? 0 };
    if (changes.some(isPlaceholder)) found.bytes = Math.max(found.bytes, segment.bytes);
    if (byBlock.at(-1)?.some(isPlaceholder)) found.lastRevision = Math.max(found.lastRevision, segment.lastRevision);
    report.expect(`the size ${of}`, segment.bytes, found.bytes);
    report.expect(`the live size ${of}`, segment.liveBytes, bytesOf(kept));
    report.expect(`the start ${of}`, placeOf(segment.first), placeOf(changes[0]));
    report.expect(`the last revision ${of}`, segment.lastRevision, found.lastRevision);
    for (const change of changes) {
      if (!isBefore(last, change)) report.problems.push(`the change ${placeOf(change)} follows ${placeOf(last)}`);
      last = change;
    }
    report.comparisons += changes.length;
    live.push(kept);
  }
  return live.flat();
}

/** `changes` must have no gaps of unfinished deletions. */
export async function checkLinks(
  view: View,
  changes: readonly StoredChange[],
  compactRevision: number,
  report: StoreReport,
): Promise<void> {
  const newest = new Map<string, StoredChange>();
  const anchors = new Map<string, string>();
  for (const change of changes) {
    const [name, { revision, previous }] = [nameOf(change), change];
    const before = newest.get(name);
    newest.set(name, change);
    if (isAnchor(change)) anchors.set(`${name} at ${revision}`, describeRef(previous));
    // The previous change may have been removed. A link to a deletion is optional, and has no size.
    if (before === undefined ? revision <= compactRevision : before.type === 'delete' && previous?.bytes === 0)
      continue;
    const expected = before?.type === 'put' ? refOf(before) : undefined;
    report.expect(`the link of the change ${placeOf(change)}`, describeRef(previous), describeRef(expected));
  }
  const entries = (await recordsIn(view, only(Tag.anchor))).map(decodeAnchor);
  const stored = new Map(entries.map((one) => [`${toName(one.key)} at ${one.revision}`, describeRef(one.previous)]));
  for (const change of changes) {
    const place = `${nameOf(change)} at ${change.revision}`;
    if (change.revision > compactRevision)
      report.expect(`the anchor of ${place}`, stored.get(place), anchors.get(place));
  }
}
