// Turns a base snapshot and the changes after it into a snapshot at a later revision (docs/design/backup.md).

import type { ChangeBatch } from '../../../proto/gen/changes.js';
import { SnapshotBlock, SnapshotChange, type SnapshotHead, type SnapshotLease } from '../../../proto/gen/snapshot.js';
import { limits } from '../../limits.js';
import { unlessEmpty } from '../head-tables.js';
import type { SnapshotSource } from '../snapshot-source.js';
import { timeText } from '../time-text.js';
import { joinMissing } from './missing.js';

/** With `timeMs`, the result has no write that was made after that time. */
export type ReplayTarget = { readonly revision: number } | { readonly timeMs: number } | 'latest';

/** The snapshot and the batches cannot produce the target: it is outside them, or they have a gap or are malformed. */
export class ReplayError extends Error {
  override readonly name = 'ReplayError';
}

type Batches = () => AsyncIterable<ChangeBatch>;

/**
 * `batches` is called twice, because the head and the leases precede the changes, and must yield the same batches both
 * times. They may begin before the base and continue past the target. Memory holds the leases and one batch. The
 * result's `blocks` throws ReplayError; a gap is reported before the first block.
 */
export function replay(base: SnapshotSource, batches: Batches, target: ReplayTarget): SnapshotSource {
  return { blocks: () => replayed(base, batches, target) };
}

async function* replayed(
  base: SnapshotSource,
  batches: Batches,
  target: ReplayTarget,
): AsyncGenerator<SnapshotBlock, void, void> {
  const blocks = base.blocks();
  try {
    let next = await blocks.next();
    const first = next.value?.head;
    if (first === undefined) throw new ReplayError('the base snapshot has no header block');
    const leases = new Map<bigint, SnapshotLease>();
    for (; next.done !== true; next = await blocks.next()) {
      for (const lease of next.value.leases) leases.set(lease.ID, lease);
      if (next.value.events.length > 0) break;
    }
    const head = await headAt(first, leases, batches, target);
    yield { ...SnapshotBlock.empty(), head };
    const sorted = [...leases.values()].sort((a, b) => (BigInt.asUintN(64, a.ID) < BigInt.asUintN(64, b.ID) ? -1 : 1));
    for (let at = 0; at < sorted.length; at += limits.snapshotBlockRecords) {
      yield { head: undefined, leases: sorted.slice(at, at + limits.snapshotBlockRecords), events: [] };
    }
    for (; next.done !== true; next = await blocks.next()) {
      yield { head: undefined, leases: [], events: next.value.events };
    }
    yield* changesUpTo(head.revision, first.revision, batches);
  } finally {
    await blocks.return();
  }
}

const revisionOf = ({ kv }: SnapshotChange): number => kv?.modRevision ?? 0;

/** Yields the batches that reach the revision `from` or a later one. Throws ReplayError for a gap or a bad batch. */
async function* contiguous(batches: Batches, from: number): AsyncGenerator<ChangeBatch & { readonly done: number }> {
  let done = from;
  for await (const batch of batches()) {
    // A writer that resumes may repeat batches.
    if (batch.revision < done) continue;
    if (batch.after > done) {
      throw new ReplayError(`the change log has a gap: revisions ${done + 1} to ${batch.after} are missing`);
    }
    let lowest = batch.after + 1;
    for (const event of batch.events) {
      if (revisionOf(event) < lowest || revisionOf(event) > batch.revision) {
        throw new ReplayError(`the changes after revision ${batch.after} are not in revision order`);
      }
      lowest = revisionOf(event);
    }
    yield { ...batch, done };
    done = batch.revision;
  }
}

/** The first pass: finds the head at the target, and updates `leases` to that point. */
async function headAt(
  base: SnapshotHead,
  leases: Map<bigint, SnapshotLease>,
  batches: Batches,
  target: ReplayTarget,
): Promise<SnapshotHead> {
  const { revision = Number.POSITIVE_INFINITY, timeMs = Number.POSITIVE_INFINITY }: Partial<SnapshotHead> =
    target === 'latest' ? {} : target;
  if (revision < base.revision) {
    throw new ReplayError(`revision ${revision} is older than the base snapshot, which has revision ${base.revision}`);
  }
  if (timeMs < base.timeMs) {
    throw new ReplayError(`${timeText(timeMs)} is before the base snapshot of ${timeText(base.timeMs)}`);
  }
  if (revision === base.revision) return base;
  let head = base;
  for await (const batch of contiguous(batches, base.revision)) {
    if (batch.timeMs > timeMs) return head;
    if (batch.missing.length > 0 && batch.revision > batch.done) {
      const missing = batch.missing.map((one) => ({ ...one, after: batch.done }));
      head = { ...head, missing: joinMissing([...head.missing, ...missing]) };
    }
    if (batch.revision > revision) {
      // The rest of the batch may be newer than the target. A lease without keys is harmless, a missing one is not.
      for (const lease of batch.leases) if (!leases.has(lease.ID)) leases.set(lease.ID, lease);
      const attached = new Set(batch.events.filter((e) => revisionOf(e) <= revision).map(({ kv }) => kv?.lease));
      for (const lease of batch.leases) if (attached.has(lease.ID)) leases.set(lease.ID, lease);
      return { ...head, revision };
    }
    if (batch.hasAllLeases) leases.clear();
    for (const lease of batch.leases) leases.set(lease.ID, lease);
    for (const id of batch.endedLeases) leases.delete(id);
    head = headAfter(head, batch);
    // Stop here, so that the result does not depend on the rest of the log, which may grow or have a gap.
    if (head.revision === revision) return head;
  }
  if (target === 'latest' || head.timeMs === timeMs) return head;
  const wanted = 'revision' in target ? `revision ${revision}` : timeText(timeMs);
  throw new ReplayError(
    `the change log ends at revision ${head.revision} (${timeText(head.timeMs)}), before ${wanted}`,
  );
}

/** A compaction changes only the head: the result still has the compacted versions, and a restore removes them. */
function headAfter(head: SnapshotHead, batch: ChangeBatch): SnapshotHead {
  const { revision, timeMs, users, limits, routing } = batch;
  return {
    ...head,
    revision,
    compactRevision: Math.max(head.compactRevision, Math.min(revision, batch.compactRevision || -1)),
    timeMs: Math.max(head.timeMs, timeMs),
    // A batch that overlaps the base may have older tables. A head omits tables that have never changed.
    // etcd's users can change without a new auth revision.
    users: users !== undefined && users.revision >= (head.users?.revision ?? 2) ? users : head.users,
    limits: limits !== undefined && limits.revision > (head.limits?.revision ?? 0) ? limits : head.limits,
    routing: routing === undefined ? head.routing : unlessEmpty(routing),
    // X6: the base may be hours older than the last promotion.
    epoch: Math.max(head.epoch, batch.epoch),
    // The change stream does not say which cluster has been promoted.
    primaryUrlHashes: batch.epoch > head.epoch ? [] : head.primaryUrlHashes,
  };
}

/** The second pass: yields the changes in (`from`, `to`]. */
async function* changesUpTo(to: number, from: number, batches: Batches): AsyncGenerator<SnapshotBlock> {
  if (to === from) return;
  let events: SnapshotChange[] = [];
  let bytes = 0;
  for await (const batch of contiguous(batches, from)) {
    for (const event of batch.events) {
      if (revisionOf(event) <= batch.done || revisionOf(event) > to) continue;
      events.push(event);
      bytes += SnapshotChange.encode(event).length;
      if (events.length < limits.snapshotBlockRecords && bytes < limits.snapshotChunkBytes) continue;
      yield { head: undefined, leases: [], events };
      events = [];
      bytes = 0;
    }
    if (batch.revision < to) continue;
    if (events.length > 0) yield { head: undefined, leases: [], events };
    return;
  }
  throw new ReplayError(`the change log changed while it was read: it no longer reaches revision ${to}`);
}
