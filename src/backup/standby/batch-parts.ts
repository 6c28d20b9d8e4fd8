// Divides a batch of the source among the partitions of a standby.

import { ChangeBatch } from '../../../proto/gen/changes.js';
import type { KeyValue } from '../../../proto/gen/kv.js';
import type { SnapshotChange } from '../../../proto/gen/snapshot.js';
import { StandbyPart } from '../../../proto/gen/standby_log.js';
import { limits } from '../../limits.js';
import { type GroupHandle, PeerMethod } from '../../multiraft/group-handle.js';
import { unpackNumbers } from '../../multiraft/transport/wire.js';
import { encodeLeaseIds } from '../../mvcc/format/command.js';
import { COPIED_GRANT_INDEX, type Part, revisionOfEvent } from '../../mvcc/format/standby-commands.js';
import type { Router } from '../../placement/routing/router-types.js';

/** An event of a key move names its partition. Any other goes to the owner of its key. */
export interface RoutedChange extends SnapshotChange {
  readonly partition?: number;
}

export type RoutedBatch = Omit<ChangeBatch, 'events'> & { readonly events: RoutedChange[] };

/** The first partition always has a part, because it keeps the position. */
export async function divide(batch: RoutedBatch, router: Router): Promise<Map<GroupHandle, Part>> {
  const { after, revision, hasAllLeases, timeMs, compactRevision, events } = batch;
  const parts = new Map<GroupHandle, Part>();
  const partOf = (group: GroupHandle): Part =>
    parts.getOrInsertComputed(group, () => ({
      ...ChangeBatch.empty(),
      ...StandbyPart.empty(),
      after,
      revision,
      hasAllLeases,
    }));
  Object.assign(partOf(router.groups[0] as GroupHandle), { timeMs, compactRevision });
  if (hasAllLeases) for (const group of router.inUse) partOf(group);
  for (const lease of batch.leases) partOf(router.forLease(lease.ID)).leases.push(lease);
  for (const id of batch.endedLeases) partOf(router.forLease(id)).endedLeases.push(id);
  /** By home and lease, the other partitions that get keys of the lease. */
  const holders = new Map<GroupHandle, Map<bigint, Set<GroupHandle>>>();
  let [last, sub] = [0, 0];
  for (const event of events) {
    const { type, kv, came, partition } = event;
    const { key, lease } = kv as KeyValue;
    const group = partition === undefined ? router.forKey(key) : (router.groups[partition - 1] as GroupHandle);
    // Watches merge the events of a revision by these numbers.
    sub = revisionOfEvent(event) === last ? sub + 1 : 0;
    last = revisionOfEvent(event);
    partOf(group).events.push({ type, kv, sub, came });
    if (lease === 0n || router.forLease(lease) === group) continue;
    const ofHome = holders.getOrInsertComputed(router.forLease(lease), () => new Map<bigint, Set<GroupHandle>>());
    ofHome.getOrInsertComputed(lease, () => new Set<GroupHandle>()).add(group);
  }
  // F1: the registration and the stub take effect together with the key.
  for (const [home, ofHome] of holders) {
    const grantIndexes = await grantIndexesAt(home, [...ofHome.keys()]);
    for (const [i, [lease, groups]] of [...ofHome].entries()) {
      for (const group of groups) {
        const holder = { lease, incarnation: grantIndexes[i] as number, partition: group.id };
        partOf(home).registrations.push(holder);
        partOf(group).stubs.push(holder);
      }
    }
  }
  return parts;
}

/** A lease that the home lacks is granted by this batch, or has ended. */
async function grantIndexesAt(home: GroupHandle, ids: bigint[]): Promise<number[]> {
  const found: number[] = [];
  while (ids.length > 0) {
    const some = ids.splice(0, limits.leaseCallsPerMessageMax);
    const response = await home.callLeader(PeerMethod.leaseIncarnation, encodeLeaseIds(some));
    found.push(...unpackNumbers(response, some.length).map((one) => (one > 0 ? one : COPIED_GRANT_INDEX)));
  }
  return found;
}
