// Reports the placement rules, and whether each is in effect.

import { type PlacedPrefix, type PlacementRuleInit, PlacementState } from '../../../proto/gen/hexkeep.js';
import type { PartitionRegions } from '../../../proto/gen/placement.js';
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

/** The response of a partition's leader. */
interface Report {
  readonly standing: Standing;
  /** The restriction that this leader and all later ones are known to follow, with no earlier change in progress. */
  readonly enforced: PartitionRegions | undefined;
}

/** The rules, sorted by prefix. The read is linearizable. Rejects with RpcError. */
export async function listPlacements({
  system,
  groups,
}: Pick<Router, 'system' | 'groups'>): Promise<(PlacementRuleInit & PlacedPrefix)[]> {
  await system.readIndex();
  const { store } = system;
  const query = async (partition: number) => {
    const group = groups[partition - FIRST_PARTITION] as GroupHandle;
    return [partition, await reportOf(group, store)] as const;
  };
  const reports = new Map(await Promise.all([...store.placement.regions.keys()].map(query)));
  const { placed, nextPlaced } = store.routing.table;
  const { members, regions } = store.memberTable;
  return (nextPlaced.length > placed.length ? nextPlaced : placed).map((rule) => {
    const report = reports.get(rule.partition);
    const standing = report?.standing;
    const ids = standing === undefined ? store.placement.voters.get(rule.partition) : membersOf(confOf(standing));
    const replicas = [...(ids ?? [])].map((memberId) => ({
      memberId,
      name: members.get(memberId)?.name ?? '',
      region: regions.get(memberId) ?? '',
      leads: memberId === standing?.leaderMemberId,
    }));
    replicas.sort((a, b) => (a.name < b.name ? -1 : 1));
    return { ...store.placement.regions.get(rule.partition), ...rule, state: stateOf(rule, store, report), replicas };
  });
}

/** Undefined if the partition's leader does not respond. */
async function reportOf(group: GroupHandle, store: Store): Promise<Report | undefined> {
  const restriction = store.placement.regions.get(group.id);
  const query = (tablesIndex: number): Promise<Standing | undefined> =>
    queryStanding(group, limits.partitionStatusTimeoutMs, { tablesIndex }).catch(() => undefined);
  // A leader with older tables refuses the first query. The second distinguishes it from one that is unreachable.
  const [current, any] = await Promise.all([query(store.appliedIndex), query(0)]);
  const standing = current ?? any;
  return standing && { standing, enforced: current && restriction };
}

function stateOf({ prefix, partition }: PlacedPrefix, store: Store, report: Report | undefined): PlacementState {
  const { pending, placed, nextPlaced, leaseRanges } = store.routing.table;
  if (pending && findPrefix(nextPlaced, prefix) === undefined) return PlacementState.REMOVING;
  if (report === undefined) return PlacementState.UNREACHABLE;
  // L4: the last page's decision is kept until every former owner has applied it (E9), and so logs no more values.
  const isBeingDelivered = [...store.txns.decisions()].some(
    ({ route, parts }) => route?.pending === false && parts.some(({ group }) => group === partition),
  );
  const hasLeaseIds = leaseRanges.some((range) => range.active && range.partition === partition);
  if (findPrefix(placed, prefix) === undefined || isBeingDelivered || !hasLeaseIds) return PlacementState.MOVING_KEYS;
  const restriction = store.placement.regions.get(partition);
  // L4: a leader that does not know the restriction yet may still add a replica outside the regions.
  if (report.enforced !== restriction) return PlacementState.MOVING_REPLICAS;
  const holders = [...membersOf(confOf(report.standing)), ...(store.placement.voters.get(partition) ?? [])];
  const isInside = holders.every((id) => mayHold(restriction, store.memberTable.regions.get(id)));
  return isInside ? PlacementState.IN_EFFECT : PlacementState.MOVING_REPLICAS;
}
