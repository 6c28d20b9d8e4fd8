// Gives each partition that owns slots a range of lease IDs, so that a cluster that has grown from one partition spreads
// its new leases. It runs on the system group's leader (rule F10 of docs/design/rules.md).

import type { LeaseRange, RoutingTable } from '../../../proto/gen/routing.js';
import { FIRST_PARTITION } from '../../../proto/slots.js';
import { crc32 } from '../../checksum.js';
import { limits } from '../../limits.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import type { Jobs } from '../../multiraft/jobs.js';
import type { LeaderTerm } from '../../multiraft/leadership/leader-term.js';
import { LEASE_PREFIXES, prefixOfLease } from '../../mvcc/tables/lease-ranges.js';
import { isRecovering } from '../../mvcc/tables/recovery-step.js';
import { AGAIN } from '../../runtime/retry.js';

/** What lease spreading needs from the driver of routing changes. */
export interface TableChanges {
  /** Runs `work` when no other routing change is being started. */
  exclusively(work: (term: LeaderTerm) => Promise<void>): Promise<void>;
  /** Logs `table` as the successor of `before`, and starts sending it to the partitions. */
  publish(before: RoutingTable, table: RoutingTable, term: LeaderTerm): Promise<void>;
  /** Has the first partition apply `table`. Resolves to the reserved prefixes that its leases use. */
  usedPrefixes(table: RoutingTable): Promise<readonly number[]>;
}

/** The partitions that own slots or placed prefixes and still need an active range. Empty while a routing change is pending. */
function partitionsWithoutRange({ leaseHomes, pending, slots, placed, leaseRanges }: RoutingTable): number[] {
  if (leaseHomes === 0 || pending) return [];
  const done = new Set([FIRST_PARTITION, ...leaseRanges.filter(({ active }) => active).map((one) => one.partition)]);
  return [...new Set([...slots, ...placed].map(({ partition }) => partition))].filter(
    (partition) => !done.has(partition),
  );
}

const isComplete = (table: RoutingTable): boolean =>
  table.pending || (partitionsWithoutRange(table).length === 0 && table.leaseRanges.every(({ active }) => active));

/** Adds a reserved range for each of `partitions`. The table's version varies the prefixes between attempts. */
function withReservations({ leaseRanges, version }: RoutingTable, partitions: readonly number[]): LeaseRange[] {
  const ranges = [...leaseRanges];
  for (const partition of partitions) {
    let prefix = crc32(`${version} ${partition}`) % LEASE_PREFIXES;
    // Prefix 0 has the small IDs that clients choose.
    while (prefix === 0 || ranges.some((range) => range.prefix === prefix)) prefix = (prefix + 1) % LEASE_PREFIXES;
    ranges.push({ prefix, partition, active: false });
  }
  return ranges;
}

/** The reserved prefixes of the replica's routing table that its leases use. */
export function usedLeasePrefixes({ store }: Pick<GroupHandle, 'store'>): number[] {
  const reserved = new Set(store.routing.table.leaseRanges.filter(({ active }) => !active).map(({ prefix }) => prefix));
  const used = new Set<number>();
  for (const { id } of store.leases()) if (reserved.has(prefixOfLease(id))) used.add(prefixOfLease(id));
  return [...used];
}

/** Returns the function to call after each change of the routing table. */
export function startLeaseSpreading({ store }: GroupHandle, jobs: Jobs, changes: TableChanges): () => void {
  /** Activates the reserved ranges that no lease uses and drops the others, or else reserves the missing ranges. */
  const step = async (term: LeaderTerm): Promise<void> => {
    const { table } = store.routing;
    if (isComplete(table)) return;
    let leaseRanges: LeaseRange[];
    if (table.leaseRanges.every(({ active }) => active)) {
      leaseRanges = withReservations(table, partitionsWithoutRange(table));
    } else {
      const used = await changes.usedPrefixes(table);
      const free = table.leaseRanges.filter(({ prefix, active }) => active || !used.includes(prefix));
      leaseRanges = free.map((range) => ({ ...range, active: true }));
    }
    await changes.publish(table, { ...table, version: table.version + 1, leaseRanges }, term);
  };
  return jobs.onDemand({
    name: 'lease-spreading',
    intervalMs: limits.allPartitionsTimeoutMs,
    due: () => !isComplete(store.routing.table),
    run: () => (isRecovering(store.placement.recovery) ? AGAIN : changes.exclusively(step)),
  });
}
