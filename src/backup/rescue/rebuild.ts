// Builds a replica's state anew from a salvaged store: its confirmed keys without their history, and its other records.

import { fromName } from '../../bytes.js';
import { firstIndex } from '../../collections.js';
import { systemGroupOf } from '../../data-directory/member-identity.js';
import { putDeferredDeletions } from '../../mvcc/format/deferred-deletions.js';
import { batches, firstOf } from '../../mvcc/format/feed.js';
import { type Interval, mergeIntervals } from '../../mvcc/format/key-range.js';
import {
  attachmentKey,
  type Current,
  getCounters,
  idempotencyRecordRange,
  leaseRange,
  metaKey,
  only,
  putCounters,
  stubRange,
  Tag,
  txnRange,
} from '../../mvcc/format/state-records.js';
import { isBefore } from '../../mvcc/history/history-types.js';
import { SEGMENTS_KEY } from '../../mvcc/history/segments/segment-list.js';
import { StateBuilder } from '../../mvcc/history/state-builder.js';
import { ATTACHED } from '../../mvcc/tables/lease-table.js';
import type { OrderedStore, Salvage } from '../../runtime/ports.js';
import { APPLIED_KEY, decodePosition, type Position } from '../../storage/prefixed-records.js';
import type { GroupLog, GroupState } from '../../storage/storage-types.js';
import { commandsFrom, type StoppedReplica } from '../offline/stopped-replica.js';
import { type FoundKeys, findKeys, readVersion, type Version } from './find-keys.js';
import { type Effects, effectsOf, keysOf, SkippedWrites } from './logged-writes.js';
import { SalvagedGroup } from './salvaged-group.js';

/** What a rebuilt replica lacks. */
export interface ReplicaLoss extends Omit<FoundKeys, 'current'> {
  /** The last entry that may be applied. */
  readonly lastIndex: number;
  readonly skipped: SkippedWrites;
  readonly mayLackLeases: boolean;
  /** Whether the change that has enabled authentication may be lost. */
  readonly mayLackLogin: boolean;
  /** What else may be lost, for the operator. */
  readonly notes: readonly string[];
  read(version: Version): Promise<Current>;
}

const TABLES = [leaseRange, only(metaKey('')[0] as number), stubRange, txnRange, idempotencyRecordRange];
const SYSTEM_TABLES = {
  users: 'all users and roles',
  limits: 'all rate limits and quotas',
  routing: 'the routing rules',
  placement: 'the placement rules',
};

/** The tag of the current versions. Undefined if a conversion has left both layouts, and the record that decides is lost. */
async function currentTagOf(group: SalvagedGroup, lacksWrites: boolean): Promise<number | undefined> {
  if (group.getSync(SEGMENTS_KEY) !== undefined) return Tag.current;
  if (!(lacksWrites || group.lacks(SEGMENTS_KEY)) || (await group.files()).length === 0) return Tag.wholeCurrent;
  return (await firstOf(group, only(Tag.wholeCurrent))) === undefined ? Tag.current : undefined;
}

function dependenceOn({ damaged, ranges }: FoundKeys): (effects: Effects) => boolean {
  const lost = mergeIntervals([...ranges, ...damaged.map(({ name }) => ({ start: name, end: `${name}\0` }))]);
  const mayBeLeased = ranges.length > 0 || damaged.some(({ lease }) => lease !== 0n);
  const overlaps = ({ start, end }: Interval): boolean =>
    (lost[firstIndex(0, lost.length, (at) => (lost[at] as Interval).end > start)]?.start ?? end) < end;
  return ({ writes, reads = [], revokes = false, isUnknown = false }) =>
    (isUnknown && lost.length > 0) || (revokes && mayBeLeased) || [...writes, ...reads].map(keysOf).some(overlaps);
}

/** Divides the entries from `first` on at the first one that cannot be applied. */
function divideLog(log: GroupLog, first: number, isDependent: (effects: Effects) => boolean) {
  const skipped = new SkippedWrites();
  let lastIndex = log.lastIndex;
  for (const command of commandsFrom(log, first)) {
    const effects = effectsOf(command);
    if (command.index <= lastIndex && isDependent(effects)) lastIndex = command.index - 1;
    if (command.index > lastIndex) skipped.add(effects);
  }
  return { skipped, lastIndex };
}

async function writeState(
  state: GroupState,
  group: SalvagedGroup,
  versions: Version[],
  read: ReplicaLoss['read'],
  applied: Position,
): Promise<void> {
  const disk = state.hold();
  const builder = new StateBuilder(disk);
  for (const range of TABLES) {
    for await (const records of batches(group.iterate(range))) {
      for (const [key, value] of records) builder.batch.put(key, value);
      await builder.writeIfFull();
    }
  }
  for (const version of versions.sort((a, b) => (isBefore(a, b) ? -1 : 1))) {
    const [{ name }, { kv, sub, came }] = [version, await read(version)];
    builder.add({ type: 'put', name, sub, kv, old: null, ...(came === undefined ? {} : { moved: true, came }) });
    if (kv.lease !== 0n) builder.batch.put(attachmentKey(kv.lease, fromName(name)), ATTACHED);
    await builder.writeIfFull();
  }
  const [stored, { keyCount, sizeBytes, liveBytes }] = [getCounters(group), builder.counters];
  const revision = Math.max(stored.revision, versions.at(-1)?.revision ?? 0);
  putCounters(builder.batch, { ...stored, revision, keyCount, sizeBytes, liveBytes });
  putDeferredDeletions(builder.batch, []);
  builder.history.list.use();
  await builder.write((batch) => state.commit(batch, applied));
  disk.release();
}

/** Fills the replica's state, which must be empty. Resolves to undefined if applying its log then restores everything. */
export async function rebuild(
  replica: StoppedReplica,
  store: OrderedStore,
  salvage: Salvage,
): Promise<ReplicaLoss | undefined> {
  const { log, state, identity } = replica;
  const group = new SalvagedGroup(store, salvage, await store.files.list(), replica.group, log.snapshot().generation);
  const [applied, isAppliedLost] = [decodePosition(group.getSync(APPLIED_KEY)), group.lacks(APPLIED_KEY)];
  // The state is ahead of the log if a crash has interrupted the installation of a snapshot.
  const isAhead = applied.index >= log.firstIndex && log.term(applied.index) !== applied.term;
  if (log.firstIndex === 1 && !isAhead) return undefined;

  const lacksWrites =
    group.isIncomplete || (isAppliedLost ? salvage.mayBeOutdated : applied.index < log.firstIndex - 1);
  const tag = await currentTagOf(group, lacksWrites);
  const isOutdated = tag === undefined || lacksWrites;
  const found = await findKeys(group, tag ?? Tag.current, isOutdated);
  const read = (version: Version): Promise<Current> => readVersion(group, tag ?? Tag.current, version);
  const index = Math.max(applied.index, log.firstIndex - 1);
  await writeState(state, group, found.current, read, { ...applied, index });

  const lacksTables = isOutdated || isAppliedLost || TABLES.some(({ gte }) => group.lostBelow(gte).length > 0);
  const { skipped, lastIndex } = isAhead
    ? { skipped: new SkippedWrites(), lastIndex: index }
    : divideLog(log, index + 1, lacksTables ? () => true : dependenceOn(found));
  const { damaged, unconfirmed, ranges } = found;
  if (!lacksTables && !isAhead && damaged.length + ranges.length === 0) return undefined;

  const isBehind = isOutdated || (!isAhead && lastIndex < log.lastIndex);
  const mayLackLeases = isBehind || group.lostBelow(leaseRange.gte).length > 0;
  const notes = mayLackLeases ? ['leases'] : [];
  if (replica.group === systemGroupOf(identity)) {
    for (const [name, note] of Object.entries(SYSTEM_TABLES)) if (group.lacks(metaKey(name))) notes.push(note);
    if (isBehind) notes.push('recent changes to users, roles, limits and rules');
  }
  if (found.current.length > 0 && group.lacks(metaKey('deletions')))
    notes.push('the rest of a deletion of many keys, if one was running when the member stopped');
  const mayLackLogin = isOutdated || group.mayBeOutdated(metaKey('users')) || skipped.mayChangeUsers;
  return { damaged, unconfirmed, ranges, lastIndex, skipped, mayLackLeases, mayLackLogin, notes, read };
}
