// Decides, from the reports of the surviving members, which partitions need a recovery and which replicas they keep.

import { createHash } from 'node:crypto';
import type { RecoveredPartition, RecoveryMember, SurvivingReplica } from '../../../proto/gen/hexkeep.js';
import type { RecoveryReport, ReplicaReport } from '../../../proto/gen/placement.js';
import { RoutingTable } from '../../../proto/gen/routing.js';
import { SLOTS } from '../../../proto/slots.js';
import { Code, errors } from '../../errors.js';
import { rankOf } from '../../mvcc/tables/routing-record.js';
import { NO_CONF } from '../../raft/conf-change.js';
import { isQuorum } from '../../raft/quorum.js';
import type { ConfState, NodeId } from '../../raft/raft-types.js';
import { changedPrefixes } from '../regions/placed-prefixes.js';
import { sameRules } from '../routing/routing-rules.js';
import { RoutingView } from '../routing/routing-view.js';

export interface Survivor extends RecoveryMember {
  readonly report: RecoveryReport;
  /** The member has a CORRUPT alarm, so its replicas are not kept. */
  readonly isCorrupt: boolean;
}

export interface PlanInput {
  readonly survivors: readonly Survivor[];
  /** The partitions that have a group. */
  readonly existing: readonly number[];
  /** The partitions of an unfinished recovery, which the new one takes over. */
  readonly unfinished: readonly number[];
  readonly routes: RoutingView;
  /** The cluster's number of partitions. */
  readonly partitions: number;
}

type Replica = ReplicaReport & Omit<Survivor, 'report'>;

export function refuse(reason: string): never {
  throw errors.placementRejected(Code.failedPrecondition, reason);
}

const confOf = (replica: Replica | undefined): ConfState => replica?.configuration ?? NO_CONF;

/** The replicas of a partition that hold state, with the most up-to-date log first, as in a Raft election. */
function replicasOf(survivors: readonly Survivor[], partition: number): Replica[] {
  return survivors
    .flatMap(({ report, ...member }) =>
      report.replicas.filter((one) => one.partition === partition).map((one) => ({ ...one, ...member })),
    )
    .filter((replica) => confOf(replica).voters.length > 0)
    .sort((a, b) => b.lastTerm - a.lastTerm || b.lastIndex - a.lastIndex || (a.memberId < b.memberId ? -1 : 1));
}

/** The replicas that a partition may be restarted from, best first. Throws RpcError if there is none. */
export function rankReplicas(survivors: readonly Survivor[], partition: number): SurvivingReplica[] {
  return intactOf(replicasOf(survivors, partition), partition).map(
    ({ memberId, name, lastTerm, lastIndex, revision }) => ({ memberId, name, lastTerm, lastIndex, revision }),
  );
}

function intactOf(replicas: readonly Replica[], partition: number): Replica[] {
  const intact = replicas.filter(({ isCorrupt }) => !isCorrupt);
  if (intact.length > 0) return intact;
  return refuse(
    `no intact replica of partition ${partition} survives: start one of its members again, or restore a backup`,
  );
}

/** The partitions to recover. Throws RpcError if one of them cannot be recovered. */
export function planRecovery(input: PlanInput): RecoveredPartition[] {
  const { survivors, existing, unfinished, routes } = input;
  return existing.flatMap((partition) => {
    const replicas = replicasOf(survivors, partition);
    const conf = confOf([...replicas].sort((a, b) => b.appliedIndex - a.appliedIndex)[0]);
    const votes = (id: NodeId): boolean => replicas.some(({ memberId }) => memberId === id);
    if (replicas.length > 0 && isQuorum(conf, votes) && !unfinished.includes(partition)) return [];
    const [best] = intactOf(replicas, partition);
    checkRouting(input, partition, best?.routing ?? RoutingTable.empty());
    const voters = [...new Set([...conf.voters, ...conf.votersOutgoing])];
    return [{ partition, voters, replicas: rankReplicas(survivors, partition), slots: slotsOf(routes, partition) }];
  });
}

/** P6: refuses a replica that may lack a page of a key move. Its keys would be in two partitions, or in none. */
function checkRouting({ routes, partitions }: PlanInput, partition: number, own: RoutingTable): void {
  const { table } = routes;
  if (table.moving) {
    refuse(
      `keys are moving between partitions: wait for the move to finish; if it needs partition ${partition}, start one of the lost members again, or restore a backup`,
    );
  }
  if (!table.hasMoved || rankOf(own) >= rankOf(table)) return;
  const before = new RoutingView(partitions, own);
  const neverOwned = !before.owners.includes(partition) && routes.heldUntil(partition) === 0;
  // Across two changes, keys may have left the partition and returned.
  const missesOneChange = table.version - leaseVersionsBetween(own, table) <= own.version + (own.pending ? 0 : 1);
  const hasSameKeys =
    sameRules(own.rules, table.rules) &&
    changedPrefixes(own.placed, table.placed).length === 0 &&
    slotsOf(before, partition).join() === slotsOf(routes, partition).join();
  if (neverOwned || (missesOneChange && hasSameKeys)) return;
  refuse(
    `the surviving replicas of partition ${partition} have missed a move of its keys: start one of the lost members again, or restore a backup`,
  );
}

/**
 * A lower bound on the versions after `older` that only assign lease IDs (F10), and so move no keys. A range is reserved
 * in one version and activated in another.
 */
function leaseVersionsBetween(older: RoutingTable, newer: RoutingTable): number {
  const steps = ({ leaseRanges }: RoutingTable, partition: number): number => {
    const range = leaseRanges.find((one) => one.partition === partition);
    return range === undefined ? 0 : range.active ? 2 : 1;
  };
  return Math.max(0, ...newer.leaseRanges.map(({ partition }) => steps(newer, partition) - steps(older, partition)));
}

/** A partition's slots, as pairs of first and last slot. */
function slotsOf({ slots }: RoutingView, partition: number): number[] {
  const pairs: number[] = [];
  for (let slot = 0; slot < SLOTS; slot++) {
    if (slots.partitionOfSlot(slot) !== partition) continue;
    if (pairs.at(-1) === slot - 1) pairs[pairs.length - 1] = slot;
    else pairs.push(slot, slot);
  }
  return pairs;
}

/** Identifies what the operator confirms: the lost members, and the replica and log position that each partition keeps. */
export function planId(step: number, lost: readonly RecoveryMember[], plan: readonly RecoveredPartition[]): string {
  const kept = plan.map(({ partition, replicas: [r] }) => [partition, r?.memberId, r?.lastTerm, r?.lastIndex]);
  const text = [step, lost.map(({ memberId }) => memberId).sort(), ...kept].join(';');
  return createHash('sha256').update(text).digest('hex').slice(0, 12);
}
