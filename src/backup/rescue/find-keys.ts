// Finds the current versions of a salvaged group's keys. Each is stored twice: as a record, and as a change in a segment.
//
// A record that survived is current. Where records are lost, a key's newest change is current only if no later change can be
// missing, and no compaction has removed it: garbage collection may have dropped the deletion that followed it.

import { fromName, toName } from '../../bytes.js';
import { getDeferredDeletions } from '../../mvcc/format/deferred-deletions.js';
import { batches } from '../../mvcc/format/feed.js';
import { type Interval, isKeyWithin, NO_END } from '../../mvcc/format/key-range.js';
import {
  type Current,
  changeBytes,
  currentKey,
  decodeCurrent,
  getCounters,
  keyOfCurrent,
  metaKey,
  only,
  sinceOf,
  Tag,
} from '../../mvcc/format/state-records.js';
import { isBefore, type Position, type StoredChange } from '../../mvcc/history/history-types.js';
import { Block } from '../../mvcc/history/segments/block.js';
import { isPlaceholder } from '../../mvcc/history/segments/dead-blocks.js';
import { Segment } from '../../mvcc/history/segments/segment.js';
import type { StateGeneration } from '../../storage/storage-types.js';
import type { SalvagedGroup } from './salvaged-group.js';

export const EVERY_KEY: Interval = { start: '', end: NO_END };

/** A version without its value, which may be large. */
export interface Version extends Position {
  readonly name: string;
  readonly lease: bigint;
  /** Where its value is: in its record, or in a block. Undefined if it is lost. */
  place: 'record' | { readonly file: string; readonly block: number } | undefined;
}

interface Candidate extends Version {
  /** It is a deletion, or a compaction has removed it. */
  readonly isGone: boolean;
}

export interface FoundKeys {
  readonly current: Version[];
  /** Keys that exist, but whose value is lost. */
  readonly damaged: Version[];
  /** The newest versions that are left of keys which may have been changed or deleted since. */
  readonly unconfirmed: Version[];
  /** Other keys in these ranges may be missing. */
  readonly ranges: Interval[];
}

export async function readVersion(
  group: SalvagedGroup,
  tag: number,
  { name, revision, sub, place }: Version,
): Promise<Current> {
  const key = fromName(name);
  if (typeof place !== 'object') return decodeCurrent(key, group.getSync(currentKey(tag, key)) as Uint8Array);
  const { kv, moved } = await group.changeAt(place.file, place.block, revision, sub);
  return { kv, sub, came: moved ? revision : undefined };
}

type Visit = (change: StoredChange, place: Version['place'], isRemoved: boolean) => void;

/** Reads a file. `segment` is its description, if it has one and is in use. */
async function readFile(group: SalvagedGroup, file: string, segment: Segment | undefined, visit: Visit) {
  const [blocks, removed] = [await group.blocksOf(file), await segment?.removedIn(group)];
  let [liveBytes, missingUntil, isAfterGap] = [0, 0, false];
  for (let block = 0; block < (segment?.durable.number ?? blocks.length); block++) {
    const [stored, place] = [blocks[block], { file, block }];
    if (stored === undefined) [missingUntil, isAfterGap] = [segment?.lastRevision ?? 0, true];
    for (const change of stored === undefined ? [] : new Block(stored).all()) {
      if (isAfterGap) [missingUntil, isAfterGap] = [change.revision, false];
      const isRemoved = removed?.has(change) === true;
      if (!isRemoved) liveBytes += changeBytes(change);
      if (!isPlaceholder(change)) visit(change, place, isRemoved);
    }
  }
  const hasAllMarks = group.lostBelow(Buffer.of(Tag.removed)).length === 0;
  const isWhole = liveBytes === segment?.liveBytes && (hasAllMarks || missingUntil === 0);
  return { missingUntil: isWhole ? 0 : missingUntil, hasAllMarks: hasAllMarks || isWhole };
}

/** Visits the intact changes. Resolves to the revision after which a key's newest one is certainly current. */
async function readChanges(group: SalvagedGroup, isOutdated: boolean, visit: Visit): Promise<number> {
  const { sizeBytes, revision, compactRevision } = getCounters(group);
  const hasCounters = !isOutdated && !group.lacks(metaKey('counters'));
  const segments = new Map<string, Segment>();
  for await (const records of batches(group.iterate(only(Tag.segment)))) {
    // Neither a segment's description nor its marks are read through its generation.
    for (const one of records.map((record) => Segment.decode(record, {} as StateGeneration)))
      if (!one.isDropped) segments.set(one.file, one);
  }
  const describedBytes = [...segments.values()].reduce((sum, { liveBytes }) => sum + liveBytes, 0);
  const isListWhole =
    group.lostBelow(Buffer.of(Tag.segment)).length === 0 || (hasCounters && describedBytes === sizeBytes);
  if (!isOutdated && isListWhole) {
    let doubtfulUntil = 0;
    for (const [file, segment] of segments) {
      const { missingUntil, hasAllMarks } = await readFile(group, file, segment, visit);
      const removedUntil = hasCounters ? Math.min(compactRevision, segment.lastRevision) : segment.lastRevision;
      doubtfulUntil = Math.max(doubtfulUntil, missingUntil, hasAllMarks ? 0 : removedUntil);
    }
    return doubtfulUntil;
  }
  // Without a compaction, the size counter shows whether a change is missing. Files of interrupted flushes repeat some.
  const seen = hasCounters && compactRevision <= 0 ? new Map<number, Set<number>>() : undefined;
  let bytes = 0;
  for (const file of await group.files()) {
    await readFile(group, file, undefined, (change, place) => {
      if (hasCounters && change.revision > revision) return;
      const subs = seen?.get(change.revision) ?? new Set();
      if (!subs.has(change.sub)) bytes += changeBytes(change);
      seen?.set(change.revision, subs.add(change.sub));
      visit(change, place, false);
    });
  }
  return seen !== undefined && bytes === sizeBytes ? 0 : Number.POSITIVE_INFINITY;
}

/** `tag` is that of the current versions. If the state `isOutdated`, later writes are unknown, so no key is confirmed. */
export async function findKeys(group: SalvagedGroup, tag: number, isOutdated: boolean): Promise<FoundKeys> {
  const recorded = new Map<string, Version>();
  for await (const records of batches(group.iterate(only(tag)))) {
    for (const [key, record] of records) {
      const one = decodeCurrent(keyOfCurrent(key), record);
      const [name, place] = [toName(one.kv.key), one.separateBytes === undefined ? ('record' as const) : undefined];
      recorded.set(name, { name, revision: sinceOf(one), sub: one.sub, lease: one.kv.lease, place });
    }
  }
  const ranges = isOutdated ? [EVERY_KEY] : group.lostBelow(Buffer.of(tag));
  const candidates = new Map<string, Candidate>();
  const visit: Visit = (change, place, isRemoved) => {
    const { revision, sub, kv, type } = change;
    const name = toName(kv.key);
    const known = recorded.get(name);
    if (known?.revision === revision && known.sub === sub) known.place ??= place;
    if ((known !== undefined && !isOutdated) || !isKeyWithin(ranges, name)) return;
    const newest = candidates.get(name) ?? known;
    if (newest !== undefined && !isBefore(newest, change)) return;
    recorded.delete(name);
    candidates.set(name, { name, revision, sub, lease: kv.lease, place, isGone: isRemoved || type === 'delete' });
  };
  const doubtfulUntil = tag === Tag.current ? await readChanges(group, isOutdated, visit) : Number.POSITIVE_INFINITY;

  const deletions = getDeferredDeletions(group);
  const isDeleted = ({ name, revision, lease }: Version): boolean =>
    deletions.some(
      (one) =>
        revision < one.revision &&
        (one.leases.length > 0 ? one.leases.includes(lease) : one.start <= name && name < one.end),
    );
  const found: FoundKeys = { current: [], damaged: [], unconfirmed: [], ranges };
  for (const one of recorded.values())
    if (!isDeleted(one))
      (one.place === undefined ? found.damaged : isOutdated ? found.unconfirmed : found.current).push(one);
  for (const one of candidates.values())
    if (!one.isGone && !isDeleted(one)) (one.revision > doubtfulUntil ? found.current : found.unconfirmed).push(one);
  const isCounted =
    !isOutdated &&
    !group.lacks(metaKey('counters')) &&
    found.current.length + found.damaged.length === getCounters(group).keyCount;
  return isCounted || doubtfulUntil === 0 ? { ...found, unconfirmed: [], ranges: [] } : found;
}
