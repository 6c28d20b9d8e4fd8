// What placement rules allow for members and replicas (section L of docs/design/rules.md).

import type { MemberChange, PartitionRegions } from '../../../proto/gen/placement.js';
import { errors } from '../../errors.js';
import type { NodeId } from '../../raft/raft-types.js';
import { MemberAction, type MemberTableView } from './member-table.js';

interface Restrictions {
  readonly regions: ReadonlyMap<number, PartitionRegions>;
  readonly voters: ReadonlyMap<number, readonly NodeId[]>;
}

/** Whether a member in `region` may hold a replica of a partition with this restriction, or with none. */
export const mayHold = (restriction: PartitionRegions | undefined, region: string | undefined): boolean =>
  restriction === undefined || (region !== undefined && restriction.regions.includes(region));

/** The members that are meant to vote, and are not being removed. */
export const votingMembers = ({ members, leaving }: Pick<MemberTableView, 'members' | 'leaving'>): NodeId[] =>
  [...members.values()].filter(({ ID, isLearner }) => !isLearner && !leaving.has(ID)).map(({ ID }) => ID);

/**
 * L2: throws RpcError if the change would take a partition's data out of its regions, or leave it no member there. With
 * `allowsFirstRegion`, a member without a region may record any: a restore gives every member every partition.
 */
export function checkMemberChange(
  { action, member, located }: MemberChange,
  table: MemberTableView,
  { regions, voters }: Restrictions,
  allowsFirstRegion = false,
): void {
  if (allowsFirstRegion && located !== undefined && !table.regions.has(located.memberId)) return;
  for (const restriction of regions.values()) {
    const isInside = (id: NodeId): boolean => mayHold(restriction, table.regions.get(id));
    if (located !== undefined) {
      const { memberId, region } = located;
      if (region === (table.regions.get(memberId) ?? '') || mayHold(restriction, region)) continue;
      if (isInside(memberId) || voters.get(restriction.partition)?.includes(memberId)) throw errors.regionFixed();
    } else if (action === MemberAction.leave) {
      const inside = votingMembers(table).filter(isInside);
      if (inside.length === 1 && inside[0] === member?.ID) throw errors.lastMemberOfRegions();
    }
  }
}
