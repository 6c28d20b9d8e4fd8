// The partitions and the routing table with which a restored cluster starts (docs/design/backup.md).

import type { SlotRun } from '../../proto/gen/hexkeep.js';
import { RoutingTable } from '../../proto/gen/routing.js';
import type { SnapshotHead, SnapshotPlacement } from '../../proto/gen/snapshot.js';
import { evenRuns, FIRST_PARTITION, SLOTS, SlotMap } from '../../proto/slots.js';
import { ConfigError, invariant } from '../errors.js';
import { firstTable, Numbering } from '../mvcc/tables/routing-record.js';
import { quoted } from '../placement/regions/placement-plan.js';
import { parseRules } from '../placement/routing/routing-rules.js';

export interface LayoutOptions {
  /** With `grows`, the most that the cluster can have. */
  readonly partitions: number;
  readonly grows: boolean;
  /** Default: the snapshot's. */
  readonly routingRules?: readonly string[] | undefined;
  readonly dropsPlacement?: boolean | undefined;
}

export interface FirstLayout {
  readonly grows: boolean;
  readonly table: RoutingTable | undefined;
  readonly slots: SlotMap;
  /** The placement rules, with their partitions in the new cluster. */
  readonly placed: readonly SnapshotPlacement[];
  /** The partitions that have a group, in order. With `grows`, the others get one with their first keys. */
  readonly groups: readonly number[];
}

/** As in `"vienna/" in eu; "boston/", "austin/" in us-east, us-west`. */
export const placementText = (rules: readonly SnapshotPlacement[]): string =>
  rules.map(({ prefixes, regions }) => `${prefixes.map(quoted).join(', ')} in ${regions.join(', ')}`).join('; ');

/** The numbers from 1 to `partitions` that none of `used` has. */
export function freePartitions(partitions: number, used: readonly { readonly partition: number }[]): number[] {
  const all = Array.from({ length: partitions }, (_, i) => FIRST_PARTITION + i);
  return all.filter((number) => !used.some(({ partition }) => partition === number));
}

/** The source's slot table. Empty if it has none that is valid in a cluster with this many partitions. */
export function sourceRunsOf({ routing }: SnapshotHead, partitions: number): readonly SlotRun[] {
  const runs = routing?.slots ?? [];
  const isOrdered = runs.every(({ first }, i) => first < SLOTS && first > (runs[i - 1]?.first ?? -1));
  const areKnown = runs.every(({ partition }) => partition >= FIRST_PARTITION && partition <= partitions);
  return runs[0]?.first === 0 && isOrdered && areKnown ? runs : [];
}

/** A rule keeps its partition if that is free. Snapshots of releases before 0.4.0 name none. [compat:data] */
function numbered(
  rules: readonly SnapshotPlacement[],
  runs: readonly SlotRun[],
  partitions: number,
): SnapshotPlacement[] {
  const free = freePartitions(partitions, [{ partition: FIRST_PARTITION }, ...runs]);
  return rules.map((rule) => {
    const [partition] = free.splice(Math.max(0, free.indexOf(rule.partition)), 1);
    invariant(partition !== undefined, 'the placement rules need more partitions than a cluster can have');
    return { ...rule, partition };
  });
}

/**
 * Divides the slots as `cut` says. The default is the source's division, unless the options partition the cluster in
 * another way. Throws ConfigError if the cluster cannot have the placement rules.
 */
export function firstLayout(head: SnapshotHead, options: LayoutOptions, cut?: readonly SlotRun[]): FirstLayout {
  const { partitions, grows, routingRules = head.routing?.rules ?? [] } = options;
  const rules = options.dropsPlacement === true ? [] : (head.routing?.placement ?? []);
  if (rules.length > 0 && !grows) {
    throw new ConfigError(
      `the placement rules (${placementText(rules)}) need --partitions auto: use that, or add --drop-placement-rules to let any member store these keys`,
    );
  }
  const isLikeSource = grows === head.grows && (grows || partitions === head.partitions);
  const initial = evenRuns(grows ? 1 : partitions);
  const given = cut ?? (isLikeSource ? sourceRunsOf(head, partitions) : []);
  const runs = given.length > 0 ? [...given] : initial;
  const placed = numbered(rules, runs, partitions);
  const prefixes = placed
    .flatMap(({ prefixes, partition }) => prefixes.map((prefix) => ({ prefix, partition })))
    .sort((a, b) => Buffer.compare(a.prefix, b.prefix));
  const first = firstTable(parseRules(routingRules.join()), grows);
  const slots = new SlotMap(partitions, first?.rules, runs, prefixes);
  const groups = grows ? [...new Set([FIRST_PARTITION, ...slots.owners])] : freePartitions(partitions, []);
  const layout = { grows, slots, placed, groups };
  if (placed.length === 0 && JSON.stringify(runs) === JSON.stringify(initial)) return { ...layout, table: first };
  const ranges = grows ? (head.routing?.leaseRanges ?? []) : [];
  const table = {
    ...(first ?? RoutingTable.empty()),
    // Several partitions need the sequencer. The version is above that of the table with which new groups begin.
    version: (first?.version ?? 0) + 1,
    numbering: Numbering.settled,
    holdersKnown: true,
    slots: runs,
    placed: prefixes,
    leaseRanges: ranges.filter(({ partition }) => groups.includes(partition)).map((one) => ({ ...one, active: true })),
  };
  return { ...layout, table };
}
