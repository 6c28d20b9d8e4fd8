// The partitions, routing table and placement with which a restored cluster starts (docs/design/backup.md).

import { Placement } from '../../proto/gen/placement.js';
import type { RoutingTable } from '../../proto/gen/routing.js';
import type { SnapshotPlacement } from '../../proto/gen/snapshot.js';
import { FIRST_PARTITION } from '../../proto/slots.js';
import { ConfigError, invariant } from '../errors.js';
import { firstTable, Numbering } from '../mvcc/tables/routing-record.js';
import { quoted } from '../placement/regions/placement-plan.js';
import { parseRules } from '../placement/routing/routing-rules.js';

export interface LayoutOptions {
  readonly partitions: number;
  readonly grows?: boolean | undefined;
  readonly routingRules?: readonly string[] | undefined;
  readonly placement?: readonly SnapshotPlacement[] | undefined;
}

export interface FirstLayout {
  readonly table: RoutingTable | undefined;
  /** Undefined without placement rules. */
  readonly placement: Placement | undefined;
  /** The partitions up to this one have a group. With automatic partitioning, the others get one with their first keys. */
  readonly lastPartition: number;
}

/** As in `"vienna/" in eu; "boston/", "austin/" in us-east, us-west`. */
export const placementText = (rules: readonly SnapshotPlacement[]): string =>
  rules.map(({ prefixes, regions }) => `${prefixes.map(quoted).join(', ')} in ${regions.join(', ')}`).join('; ');

/** Throws ConfigError if the cluster cannot have the placement rules. */
export function firstLayout({ partitions, grows = false, routingRules, placement = [] }: LayoutOptions): FirstLayout {
  const table = firstTable(parseRules(routingRules?.join() ?? ''), grows);
  if (placement.length === 0)
    return { table, placement: undefined, lastPartition: grows ? FIRST_PARTITION : partitions };
  if (!grows || table === undefined) {
    throw new ConfigError(
      `the placement rules (${placementText(placement)}) need --partitions auto: use that, or add --drop-placement-rules to let any member store these keys`,
    );
  }
  const rules = placement.map((rule, i) => ({ ...rule, partition: FIRST_PARTITION + 1 + i }));
  const lastPartition = FIRST_PARTITION + rules.length;
  invariant(lastPartition <= partitions, 'the placement rules need more partitions than a cluster can have');
  const placed = rules.flatMap(({ prefixes, partition }) => prefixes.map((prefix) => ({ prefix, partition })));
  placed.sort((a, b) => Buffer.compare(a.prefix, b.prefix));
  return {
    // Several partitions need the sequencer. The version is above that of the table with which new groups begin.
    table: { ...table, version: table.version + 1, numbering: Numbering.settled, holdersKnown: true, placed },
    placement: {
      ...Placement.empty(),
      // The restore writes these groups, so no member has to found them.
      created: rules.map(({ partition }) => ({ partition, founders: [] })),
      regions: rules.map(({ partition, regions, leaderRegion }) => ({ partition, regions, leaderRegion })),
    },
    lastPartition,
  };
}
