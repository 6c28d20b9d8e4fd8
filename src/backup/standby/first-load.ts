// Loads a snapshot of the source into a new standby, or continues a load that was interrupted.

import { ChangeBatch } from '../../../proto/gen/changes.js';
import type { SnapshotBlock, SnapshotChange, SnapshotHead } from '../../../proto/gen/snapshot.js';
import { errors } from '../../errors.js';
import { addToChecksum, revisionOfEvent } from '../../mvcc/format/standby-commands.js';
import type { Copier } from './copier.js';

/**
 * An interrupted load has the events up to some revision. It continues from a newer snapshot only if that has the same
 * events up to there: a compaction may have removed a key together with its deletion.
 */
export async function firstLoad(
  copier: Copier,
  blocks: AsyncIterable<SnapshotBlock>,
  signal: AbortSignal,
): Promise<void> {
  const { store } = copier.partition;
  const loaded = { revision: store.revision, checksum: store.standby.checksum };
  let after = loaded.revision;
  let checksum = 0;
  let head: SnapshotHead | undefined;
  /** Events that are not copied yet. A revision may continue in the next block. */
  const pending: SnapshotChange[] = [];
  const copy = async (revision: number, fields: Partial<ChangeBatch>): Promise<void> => {
    signal.throwIfAborted();
    if (revision > after) checkSameStart();
    await copier.copy({ ...ChangeBatch.empty(), ...fields, after, revision });
    after = revision;
  };
  const checkSameStart = (): void => {
    if (checksum !== loaded.checksum)
      throw errors.standbyBehind('the first load was interrupted, and the source has compacted its history since');
  };
  for await (const block of blocks) {
    head ??= block.head;
    if (head === undefined) break;
    if (head.revision < loaded.revision) throw errors.standbyRejected("the source's snapshot is out of date");
    // Users come first: without them, anyone could add a member and receive the keys that are already loaded.
    if (block.head !== undefined) {
      await copy(after, { users: head.users });
      await copier.layout.adopt(head, signal);
    }
    if (block.leases.length > 0) await copy(after, { leases: block.leases });
    for (const event of block.events) {
      if (revisionOfEvent(event) <= loaded.revision) checksum = addToChecksum(checksum, event);
      else pending.push(event);
    }
    const last = pending.at(-1);
    const complete = last === undefined ? 0 : pending.findIndex((e) => revisionOfEvent(e) === revisionOfEvent(last));
    const events = pending.splice(0, complete);
    const newest = events.at(-1);
    if (newest !== undefined) await copy(revisionOfEvent(newest), { events });
  }
  if (head === undefined) throw errors.standbyRejected("the source's snapshot has no header");
  checkSameStart();
  const { limits, routing, timeMs } = head;
  await copy(head.revision, { events: pending, limits, routing, timeMs });
  await copier.finishLoad(head);
}
