// Loads a snapshot of the source into a new standby, or continues a load that was interrupted.

import { ChangeBatch } from '../../../proto/gen/changes.js';
import type { SnapshotBlock, SnapshotChange, SnapshotHead } from '../../../proto/gen/snapshot.js';
import { errors } from '../../errors.js';
import { addToChecksum, revisionOfEvent } from '../../mvcc/format/standby-commands.js';
import type { ChangeSource } from '../changes/source.js';
import { withHead } from '../snapshot-source.js';
import type { Copier } from './copier.js';

/** Whether the standby has copied no key yet, so that it can still choose its partitions. */
const isEmpty = ({ partition }: Copier): boolean => partition.store.revision <= 1;

/**
 * Loads the source's snapshot. One that does not name its partitions' sizes is first read for these, because a standby must
 * know before its first key whether the data fits, and how to divide it. `onProgress` is called whenever keys have been stored.
 */
export async function firstLoad(
  copier: Copier,
  source: Pick<ChangeSource, 'base'>,
  signal: AbortSignal,
  onProgress: () => void = () => {},
): Promise<void> {
  const snapshot = { blocks: () => source.base(signal) };
  const measured = await withHead(snapshot, async (head, blocks) => {
    if (head.sizes.length === 0 && isEmpty(copier)) return copier.layout.measure(head, blocks);
    await load(copier, head, blocks, head, signal, onProgress);
    return undefined;
  });
  if (measured !== undefined)
    await withHead(snapshot, (head, blocks) => load(copier, head, blocks, measured, signal, onProgress));
}

/**
 * An interrupted load has the events up to some revision. It continues from a newer snapshot only if that has the same
 * events up to there: a compaction may have removed a key together with its deletion.
 */
async function load(
  copier: Copier,
  head: SnapshotHead,
  blocks: AsyncIterable<SnapshotBlock>,
  layout: SnapshotHead,
  signal: AbortSignal,
  onProgress: () => void,
): Promise<void> {
  const { store } = copier.partition;
  const loaded = { revision: store.revision, checksum: store.standby.checksum };
  let after = loaded.revision;
  let checksum = 0;
  /** Events that are not copied yet. A revision may continue in the next block. */
  const pending: SnapshotChange[] = [];
  const copy = async (revision: number, fields: Partial<ChangeBatch>): Promise<void> => {
    signal.throwIfAborted();
    if (revision > after) checkSameStart();
    await copier.copy({ ...ChangeBatch.empty(), ...fields, after, revision });
    if (revision > after) onProgress();
    after = revision;
  };
  const checkSameStart = (): void => {
    if (checksum !== loaded.checksum)
      throw errors.standbyBehind('the first load was interrupted, and the source has compacted its history since');
  };
  if (head.revision < loaded.revision) throw errors.standbyRejected("the source's snapshot is out of date");
  // Users come first: without them, anyone could add a member and receive the keys that are already loaded.
  await copy(after, { users: head.users });
  if (isEmpty(copier)) await copier.layout.adopt(layout, signal);
  for await (const block of blocks) {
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
  checkSameStart();
  const { limits, routing, timeMs } = head;
  await copy(head.revision, { events: pending, limits, routing, timeMs });
  signal.throwIfAborted();
  await copier.finishLoad(head);
}
