// Plans the routing changes with which a standby takes its source's partitions.

import type { PartitionRegions } from '../../../proto/gen/placement.js';
import type { RoutingTable } from '../../../proto/gen/routing.js';
import type { SnapshotRouting } from '../../../proto/gen/snapshot.js';
import { evenRuns, FIRST_PARTITION, SlotMap } from '../../../proto/slots.js';
import { Numbering } from '../../mvcc/tables/routing-record.js';
import { retainedPast, tableAfterChange, tableAfterDrop } from '../../placement/migration/key-move.js';
import { changedPrefixes } from '../../placement/regions/placed-prefixes.js';
import { differing, parseRule } from '../../placement/routing/routing-rules.js';

export interface Layout extends Pick<RoutingTable, 'rules' | 'slots' | 'placed'> {
  readonly regions: ReadonlyMap<number, PartitionRegions>;
}

/** The layout of a standby with this table and at most `partitions` partitions. It keeps slots that it cannot take. */
export function layoutFor(source: SnapshotRouting, table: RoutingTable, partitions: number): Layout {
  // A snapshot's head may name neither slots nor the partitions of rules. Placed keys must stay in their regions even then.
  const rules = source.placement.map((rule, i) => ({ ...rule, partition: rule.partition || FIRST_PARTITION + 1 + i }));
  const placed = rules.flatMap(({ prefixes, partition }) => prefixes.map((prefix) => ({ prefix, partition })));
  // A source with one partition may have no revisions to spare for a merge.
  const undivided = rules.length > 0 ? evenRuns(1) : table.slots;
  const fits = source.slots.every(({ partition }) => partition <= partitions);
  // A fixed number of partitions may exceed the most to which a cluster grows.
  const folded = source.slots.map(({ first, partition }) => ({ first, partition: ((partition - 1) % partitions) + 1 }));
  return {
    rules: source.rules.map((text) => parseRule(text)),
    slots: source.slots.length === 0 ? undivided : fits || table.leaseHomes > 0 ? folded : table.slots,
    placed: placed.sort((a, b) => Buffer.compare(a.prefix, b.prefix)),
    regions: new Map(
      rules.map(({ partition, regions, leaderRegion }) => [partition, { partition, regions, leaderRegion }]),
    ),
  };
}

type Change = Partial<Pick<RoutingTable, 'next' | 'nextSlots' | 'nextPlaced'>>;

const pendingTable = (table: RoutingTable, change: Change): RoutingTable => ({
  ...table,
  version: table.version + 1,
  pending: true,
  next: table.rules,
  nextSlots: table.slots,
  nextPlaced: table.placed,
  ...change,
});

const DIVIDED = { numbering: Numbering.settled, holdersKnown: true, hasMoved: true } as const;

/** The table with the whole layout, for a standby without keys and leases. */
export const tableWith = (table: RoutingTable, { rules, slots, placed }: Layout): RoutingTable => ({
  ...tableAfterChange(pendingTable(table, { next: rules, nextSlots: slots, nextPlaced: placed }), []),
  ...DIVIDED,
});

/** One of the changes that an operator could request, so that the system group can finish it after a promotion. */
function nextChange(table: RoutingTable, layout: Layout, partitions: number): Change | undefined {
  const changed = changedPrefixes(table.placed, layout.placed);
  const removed = table.placed.find((rule) => changed.includes(rule));
  if (removed !== undefined) return { nextPlaced: table.placed.filter((rule) => rule !== removed) };
  if (differing(table.rules, layout.rules).length > 0) return { next: layout.rules };
  const [now, then] = [new SlotMap(partitions, [], table.slots), new SlotMap(partitions, [], layout.slots)];
  if ([...now.runs, ...then.runs].some(({ first }) => now.partitionOfSlot(first) !== then.partitionOfSlot(first)))
    return { nextSlots: layout.slots };
  return changed.length > 0 ? { nextPlaced: layout.placed } : undefined;
}

/** The successor of a table under which no keys are moving; undefined if it has the layout. */
export function nextTable(
  table: RoutingTable,
  layout: Layout,
  partitions: number,
  compactRevision: number,
): RoutingTable | undefined {
  const numbersItself = table.numbering === Numbering.first;
  // A demotion has interrupted this change.
  if (table.pending)
    return { ...tableAfterDrop(table), numbering: numbersItself ? Numbering.first : Numbering.settled };
  const change = nextChange(table, layout, partitions);
  if (change === undefined) return undefined;
  if (!numbersItself)
    return { ...pendingTable(table, change), ...DIVIDED, moving: true, past: retainedPast(table, compactRevision) };
  // Rules move no keys while there is one partition.
  if (change.next !== undefined) return tableAfterChange(pendingTable(table, change), table.past);
  return { ...table, version: table.version + 1, numbering: Numbering.settled };
}
