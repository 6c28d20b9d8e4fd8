// Decides, from the reports of the surviving members, which partitions need a recovery and which replicas they keep.

import { createHash } from 'node:crypto';
import { RecoveredPartition, type RecoveryMember, type SurvivingReplica } from '../../../proto/gen/hexkeep.js';
import type { PartitionRegions, Recovery, RecoveryReport, ReplicaReport } from '../../../proto/gen/placement.js';
import { RoutingTable } from '../../../proto/gen/routing.js';
import { SLOTS } from '../../../proto/slots.js';
import { Code, errors } from '../../errors.js';
import { isRecovering } from '../../mvcc/tables/recovery-step.js';
import { mayHold } from '../../mvcc/tables/region-checks.js';
import { rankOf } from '../../mvcc/tables/routing-record.js';
import { NO_CONF } from '../../raft/conf-change.js';
import { isQuorum } from '../../raft/quorum.js';
import type { ConfState, NodeId } from '../../raft/raft-types.js';
import { changedPrefixes, placedIn } from '../regions/placed-prefixes.js';
import { sameRules } from '../routing/routing-rules.js';
import { RoutingView } from '../routing/routing-view.js';
import { AS_REQUESTED, refuseIfShort, type Shortage, SpaceLedger } from '../space/space-rule.js';

export interface Survivor extends RecoveryMember {
  readonly report: RecoveryReport;
  /** The member has a CORRUPT alarm, so its replicas are not kept. */
  readonly isCorrupt: boolean;
  /** It is no learner, and is not being removed. */
  readonly isVoting: boolean;
  readonly region: string | undefined;
}

export interface PlanInput {
  readonly survivors: readonly Survivor[];
  /** The partitions that have a group. */
  readonly existing: readonly number[];
  /** The latest recovery. If it is unfinished, the new one takes over its partitions. */
  readonly last: Recovery | undefined;
  /** The partitions that placement rules restrict. */
  readonly regions: ReadonlyMap<number, PartitionRegions>;
  /** Partitions without a surviving replica get their keys from a backup. Otherwise they start empty. */
  readonly restores: boolean;
  /** What the members store, with the lost partitions at the last known size of their keys. Default: no limits. */
  readonly ledger?: SpaceLedger | undefined;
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
  const intact = replicasOf(survivors, partition).filter(isIntact);
  if (intact.length === 0) refuse(`no intact replica of partition ${partition} is left: preview the recovery again`);
  return intact.map(positionOf);
}

const isIntact = ({ isCorrupt }: Pick<Survivor, 'isCorrupt'>): boolean => !isCorrupt;

function positionOf({ memberId, name, lastTerm, lastIndex, revision }: Replica): SurvivingReplica {
  return { memberId, name, lastTerm, lastIndex, revision };
}

/** The partitions to recover. Throws RpcError if one of them cannot be recovered. */
export function planRecovery(input: PlanInput): RecoveredPartition[] {
  const { survivors, existing, last, routes } = input;
  return existing.flatMap((partition): RecoveredPartition[] => {
    const isUnfinished = isRecovering(last, partition);
    const recreated = last?.partitions.find((one) => isUnfinished && one.partition === partition && one.founder);
    // P7: a replica that was being created may have only some of its keys. Until the last page is logged, the
    // running recovery awaits them all, and a repeated command must read the backup for it.
    const termMin = recreated === undefined ? 0 : (last?.term ?? 0);
    const replicas = replicasOf(survivors, partition).filter(({ term }) => term >= termMin && !recreated?.awaitsKeys);
    const conf = confOf([...replicas].sort((a, b) => b.appliedIndex - a.appliedIndex)[0]);
    const votes = (id: NodeId): boolean => replicas.some(({ memberId }) => memberId === id);
    if (replicas.length > 0 && isQuorum(conf, votes) && !isUnfinished) return [];
    const plan = {
      ...RecoveredPartition.empty(),
      partition,
      voters: [...new Set([...conf.voters, ...conf.votersOutgoing])],
      slots: slotsOf(routes, partition),
      prefixes: placedIn(routes.table, partition),
    };
    const intact = replicas.filter(isIntact);
    if (intact[0] === undefined) return [{ ...plan, ...planCreation(input, partition) }];
    // A replica that was created again has been frozen since, so it has no part in a move.
    if (recreated === undefined) checkRouting(input, partition, intact[0].routing ?? RoutingTable.empty());
    return [{ ...plan, replicas: intact.map(positionOf) }];
  });
}

/** Chooses the member that creates a partition again: the emptiest in the partition's regions, if any is left. */
function planCreation(input: PlanInput, partition: number): Partial<RecoveredPartition> {
  const { survivors, regions, restores, ledger = new SpaceLedger(undefined, []) } = input;
  const able = survivors.filter((one) => one.isVoting && isIntact(one));
  able.sort((a, b) => (a.memberId < b.memberId ? -1 : 1));
  const restriction = regions.get(partition);
  const inside = able.filter(({ region }) => mayHold(restriction, region));
  const allowed = inside.length > 0 ? inside : able;
  // In tenths of the quota, so that writes between the preview and its confirmation rarely change the plan.
  const fillOf = ({ memberId }: Survivor): number => Math.floor(10 * ledger.fillOf(memberId, [partition]));
  const shortageAt = (id: NodeId): Shortage | undefined =>
    restores ? ledger.shortage(id, [partition], AS_REQUESTED) : undefined;
  const roomy = allowed.filter(({ memberId }) => shortageAt(memberId) === undefined);
  const candidates = (roomy.length > 0 ? roomy : allowed).filter((one, _, all) =>
    all.every((other) => fillOf(one) <= fillOf(other)),
  );
  const { memberId, name } =
    candidates[partition % candidates.length] ??
    refuse(`no replica of partition ${partition} survives, and no intact voting member can create it again`);
  refuseIfShort(`the keys of partition ${partition}`, shortageAt(memberId));
  ledger.add(memberId, partition);
  const lostRegions = inside.length > 0 ? [] : (restriction?.regions ?? []);
  return { founder: { memberId, name }, lostRegions, restores, awaitsKeys: restores };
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

/**
 * Identifies what the operator confirms: the lost members, and the replica and log position that each partition keeps.
 * If a partition keeps none, the ID says what happens to its keys.
 */
export function planId(step: number, lost: readonly RecoveryMember[], plan: readonly RecoveredPartition[]): string {
  const kept = plan.map(({ partition, founder, replicas: [r] }) =>
    founder === undefined ? [partition, r?.memberId, r?.lastTerm, r?.lastIndex] : [partition, founder.memberId],
  );
  const text = [step, lost.map(({ memberId }) => memberId).sort(), ...kept].join(';');
  const recreated = plan.find(({ founder }) => founder !== undefined);
  const action = recreated === undefined ? '' : recreated.restores ? 'restore-' : 'give-up-';
  return action + createHash('sha256').update(text).digest('hex').slice(0, 12);
}
