// Ranges of lease IDs that a cluster with automatic partitioning assigns to partitions other than the first (rule F10).
// A range is the set of IDs with the same leading bits, its prefix.

import type { LeaseRange, RoutingTable } from '../../../proto/gen/routing.js';

const RANDOM_BITS = 42n;
/** Prefixes are below this number, so that the IDs of a range are positive. */
export const LEASE_PREFIXES = 2 ** (63 - Number(RANDOM_BITS));

export const prefixOfLease = (id: bigint): number => Number(BigInt.asUintN(64, id) >> RANDOM_BITS);

/** The ID in a range that has the low bits of `random`. */
export const leaseIdIn = (prefix: number, random: bigint): bigint =>
  (BigInt(prefix) << RANDOM_BITS) | BigInt.asUintN(Number(RANDOM_BITS), random);

/** The reserved or active range that contains `id`. */
export function leaseRangeOf({ leaseRanges }: Pick<RoutingTable, 'leaseRanges'>, id: bigint): LeaseRange | undefined {
  if (leaseRanges.length === 0) return undefined;
  const prefix = prefixOfLease(id);
  return leaseRanges.find((range) => range.prefix === prefix);
}
