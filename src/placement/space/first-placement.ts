// Places partitions of known sizes on members that hold nothing yet, for a restore or the first load of a standby. Pure
// and independent of the order of its inputs, so members that plan separately agree.

import type { PartitionRegions } from '../../../proto/gen/placement.js';
import { bytesText } from '../../bytes.js';
import { mayHold } from '../../mvcc/tables/region-checks.js';
import { NO_CONF, sortedIds } from '../../raft/conf-change.js';
import type { NodeId } from '../../raft/raft-types.js';
import { crowdingOf, lowest, type Place } from '../replicas/assignment.js';
import { targetsOf } from '../replicas/planner.js';
import { Fill, type MemberSpace, SpaceLedger, type SpaceView, shortageOf } from './space-rule.js';

export interface PlannedMember extends Place, MemberSpace {}

export interface FirstPlacementOptions {
  readonly members: readonly PlannedMember[];
  readonly replicationFactor: number;
  /** The restrictions of placement rules, by partition. */
  readonly regions?: ReadonlyMap<number, PartitionRegions> | undefined;
  /** The bytes of each partition that needs voters. */
  readonly sizes: ReadonlyMap<number, number>;
}

export type FirstPlacement =
  | { readonly voters: ReadonlyMap<number, readonly NodeId[]>; readonly problem?: undefined }
  | { readonly voters?: undefined; readonly problem: string };

/** Returns the voters of each partition, or a sentence that says what does not fit. */
export function firstPlacement(options: FirstPlacementOptions): FirstPlacement {
  const { replicationFactor, regions = new Map<number, PartitionRegions>() } = options;
  const members = [...options.members].sort((a, b) => (a.id < b.id ? -1 : 1));
  const numbers = [...options.sizes.keys()].sort((a, b) => a - b);
  const homeless = numbers.find((number) => !members.some(({ region }) => mayHold(regions.get(number), region)));
  if (homeless !== undefined)
    return { problem: `partition ${homeless} needs a member in region ${regions.get(homeless)?.regions.join(' or ')}` };
  const space: SpaceView = {
    members: new Map(members.map((member) => [member.id, member])),
    sizes: new Map([...options.sizes].map(([number, countedBytes]) => [number, { countedBytes, copiesBytes: 0 }])),
  };
  // The running cluster would leave this placement as it is.
  const even = targetsOf(
    {
      table: { replicationFactor, voters: new Map(), pinned: new Set(), regions },
      places: members.map((member) => ({ ...member, down: false })),
      present: new Set(space.members.keys()),
      partitions: numbers.map((number) => ({ number, conf: NO_CONF })),
      replicationFactor,
    },
    replicationFactor,
  );
  const ledger = new SpaceLedger(space, even);
  const fits = (fill: number): boolean => members.every((m) => !shortageOf(m.id, m, ledger.storedBy(m.id), fill));
  if (fits(Fill.normal)) return { voters: even };
  const packed = pack({ ...options, members }, space);
  return packed.problem !== undefined && fits(1) ? { voters: even } : packed;
}

/** Places restricted and large partitions first, each on the emptiest members of different zones. */
function pack({ members, replicationFactor, regions, sizes }: FirstPlacementOptions, space: SpaceView): FirstPlacement {
  const ledger = new SpaceLedger(space, []);
  const voters = new Map<number, NodeId[]>();
  const isFree = (number: number): number => Number(regions?.has(number) !== true);
  const ordered = [...sizes].sort(([a, aBytes], [b, bBytes]) => isFree(a) - isFree(b) || bBytes - aBytes || a - b);
  for (const [number, bytes] of ordered) {
    const allowed = members.filter(({ region }) => mayHold(regions?.get(number), region));
    const wanted = Math.min(replicationFactor, allowed.length);
    const chosen: Place[] = [];
    while (chosen.length < wanted) {
      const able = allowed.filter(
        (m) => !chosen.includes(m) && !shortageOf(m.id, m, ledger.storedBy(m.id, [number]), 1),
      );
      const best = lowest(able, (member) => 2 * crowdingOf(member, chosen) + ledger.fillOf(member.id, [number]));
      if (best === undefined) {
        const lack = `partition ${number} (${bytesText(bytes)}) fits on only ${chosen.length} of the ${wanted} members that it needs`;
        return { problem: `${lack}: add members, or raise --quota-backend-bytes and the size of their volumes` };
      }
      chosen.push(best);
      ledger.add(best.id, number);
    }
    voters.set(number, sortedIds(chosen.map(({ id }) => id)));
  }
  return { voters };
}
