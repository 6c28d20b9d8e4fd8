// Chooses the ID of a new lease, and with it the partition that stores the lease.

import { FIRST_PARTITION } from '../../proto/slots.js';
import { leaseIdIn, leaseRangeOf } from '../mvcc/tables/lease-ranges.js';
import type { Router } from '../placement/routing/router-types.js';
import { NO_NODE } from '../raft/raft-types.js';
import type { Runtime } from '../runtime/ports.js';

const POSITIVE = (1n << 63n) - 1n;

/**
 * The ID prefixes of the partitions that should get new leases: those that own slots, and if possible have a leader.
 * Undefined stands for the first partition, which has all IDs outside the ranges.
 */
function candidates({ routes: { view }, groups }: Router): (number | undefined)[] {
  const all = [
    { partition: FIRST_PARTITION, prefix: undefined },
    ...view.table.leaseRanges.filter(({ active }) => active),
  ];
  const owners = all.filter(({ partition }) => view.slots.owners.includes(partition));
  const usable = owners.length > 0 ? owners : all;
  const led = usable.filter(({ partition }) => groups[partition - FIRST_PARTITION]?.leadership.leader !== NO_NODE);
  return (led.length > 0 ? led : usable).map(({ prefix }) => prefix);
}

/** Returns a positive ID that no local replica knows. */
export function pickLeaseId(router: Router, random: Runtime['random']): bigint {
  const { table } = router.routes.view;
  const prefixes = table.leaseRanges.length === 0 ? [undefined] : candidates(router);
  const prefix = prefixes[prefixes.length === 1 ? 0 : Number(random.uint64() % BigInt(prefixes.length))];
  for (;;) {
    const bits = random.uint64() & POSITIVE;
    const id = prefix === undefined ? bits : leaseIdIn(prefix, bits);
    if (id === 0n || (prefix === undefined && leaseRangeOf(table, id) !== undefined)) continue;
    if (router.forLease(id).store.lease(id) === undefined) return id;
  }
}
