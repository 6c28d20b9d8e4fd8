// Reports the placement rules, and whether each is in effect.

import { type PlacedPrefix, type PlacementRuleInit, PlacementState } from '../../../proto/gen/hexkeep.js';
import type { Standing } from '../../../proto/gen/remote.js';
import { FIRST_PARTITION } from '../../../proto/slots.js';
import { limits } from '../../limits.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import { mayHold } from '../../mvcc/tables/region-checks.js';
import { membersOf } from '../../raft/conf-change.js';
import { confOf, queryStanding } from '../replicas/partition-status.js';
import type { Router } from '../routing/router-types.js';
import { findPrefix } from './placed-prefixes.js';

type Store = GroupHandle['store'];

/** The rules, sorted by prefix. The read is linearizable. Rejects with RpcError. */
export async function listPlacements({
  system,
  groups,
}: Pick<Router, 'system' | 'groups'>): Promise<(PlacementRuleInit & PlacedPrefix)[]> {
  await system.readIndex();
  const { store } = system;
  const query = async (partition: number) => {
    const group = groups[partition - FIRST_PARTITION] as GroupHandle;
    return [partition, await queryStanding(group, limits.partitionStatusTimeoutMs).catch(() => undefined)] as const;
  };
  const standings = new Map(await Promise.all([...store.placement.regions.keys()].map(query)));
  const { placed, nextPlaced } = store.routing.table;
  const { members, regions } = store.memberTable;
  return (nextPlaced.length > placed.length ? nextPlaced : placed).map((rule) => {
    const standing = standings.get(rule.partition);
    const ids = standing === undefined ? store.placement.voters.get(rule.partition) : membersOf(confOf(standing));
    const replicas = [...(ids ?? [])].map((memberId) => ({
      memberId,
      name: members.get(memberId)?.name ?? '',
      region: regions.get(memberId) ?? '',
      leads: memberId === standing?.leaderMemberId,
    }));
    replicas.sort((a, b) => (a.name < b.name ? -1 : 1));
    return { ...store.placement.regions.get(rule.partition), ...rule, state: stateOf(rule, store, standing), replicas };
  });
}

function stateOf({ prefix, partition }: PlacedPrefix, store: Store, standing: Standing | undefined): PlacementState {
  const { pending, placed, nextPlaced, leaseRanges } = store.routing.table;
  if (pending && findPrefix(nextPlaced, prefix) === undefined) return PlacementState.REMOVING;
  if (standing === undefined) return PlacementState.UNREACHABLE;
  // L4: the last page's decision is kept until every former owner has applied it (E9), and so logs no more values.
  const isBeingDelivered = [...store.txns.decisions()].some(
    ({ route, parts }) => route?.pending === false && parts.some(({ group }) => group === partition),
  );
  const hasLeaseIds = leaseRanges.some((range) => range.active && range.partition === partition);
  if (findPrefix(placed, prefix) === undefined || isBeingDelivered || !hasLeaseIds) return PlacementState.MOVING_KEYS;
  const restriction = store.placement.regions.get(partition);
  const holders = [...membersOf(confOf(standing)), ...(store.placement.voters.get(partition) ?? [])];
  const isInside = holders.every((id) => mayHold(restriction, store.memberTable.regions.get(id)));
  return isInside ? PlacementState.IN_EFFECT : PlacementState.MOVING_REPLICAS;
}
