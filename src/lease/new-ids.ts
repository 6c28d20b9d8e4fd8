// Chooses the ID of a new lease, and with it the partition that stores the lease.

import { FIRST_PARTITION } from '../../proto/slots.js';
import { leaseIdIn, leaseRangeOf } from '../mvcc/tables/lease-ranges.js';
import type { Router } from '../placement/routing/router-types.js';
import { NO_NODE } from '../raft/raft-types.js';
import type { Runtime } from '../runtime/ports.js';

const POSITIVE = (1n << 63n) - 1n;

/**
 * The ID prefixes of the partitions that should get new leases. Undefined stands for the first partition, which has all
 * IDs outside the ranges. The list is never empty: each preference, in order, applies only if a remaining partition
 * meets it. For example, the owners of slots may have no IDs yet.
 */
function candidates({ routes: { view }, groups }: Router): (number | undefined)[] {
  const preferences = [
    (partition: number) => !view.placedOwners.includes(partition),
    (partition: number) => view.slots.slotOwners.includes(partition),
    (partition: number) => groups[partition - FIRST_PARTITION]?.leadership.leader !== NO_NODE,
  ];
  let homes = [
    { partition: FIRST_PARTITION, prefix: undefined },
    ...view.table.leaseRanges.filter(({ active }) => active),
  ];
  for (const isPreferred of preferences) {
    const preferred = homes.filter(({ partition }) => isPreferred(partition));
    if (preferred.length > 0) homes = preferred;
  }
  return homes.map(({ prefix }) => prefix);
}

/** The ID prefix of the partition in which a placement rule keeps `key`, if there is one and it has its IDs yet. */
function placedPrefix({ routes: { view } }: Router, key: Uint8Array): number | undefined {
  const placedIn = view.confinedTo(key);
  return view.table.leaseRanges.find(({ partition, active }) => active && partition === placedIn)?.prefix;
}

export const hasPlacedLeases = (router: Router, key: Uint8Array): boolean => placedPrefix(router, key) !== undefined;

/**
 * Returns a positive ID that no local replica knows. If a placement rule covers the key `home`, the ID belongs to the
 * rule's partition.
 */
export function pickLeaseId(router: Router, random: Runtime['random'], home?: Uint8Array): bigint {
  const { table } = router.routes.view;
  const placed = home && placedPrefix(router, home);
  const prefixes = placed !== undefined || table.leaseRanges.length === 0 ? [placed] : candidates(router);
  const prefix = prefixes[prefixes.length === 1 ? 0 : Number(random.uint64() % BigInt(prefixes.length))];
  for (;;) {
    const bits = random.uint64() & POSITIVE;
    const id = prefix === undefined ? bits : leaseIdIn(prefix, bits);
    if (id === 0n || (prefix === undefined && leaseRangeOf(table, id) !== undefined)) continue;
    if (router.forLease(id).store.lease(id) === undefined) return id;
  }
}
