// The operator's placement requests (ring, show, move, balance). Each is forwarded to the responsible leader.

import {
  PartitionBalanceRequest,
  type PartitionBalanceRequestInit,
  PartitionBalanceResponse,
  type PartitionBalanceResponseInit,
  PartitionMoveRequest,
  PartitionMoveResponse,
  PartitionRingResponse,
  type PartitionRingResponseInit,
  PartitionShowResponse,
  type PartitionShowResponseInit,
} from '../../proto/gen/hexkeep.js';
import { Placement, type PlacementInit } from '../../proto/gen/placement.js';
import type { Caller } from '../../proto/gen/users.js';
import { Code, errors } from '../errors.js';
import { type GroupHandle, PeerMethod } from '../multiraft/group-handle.js';
import { callerIn, withCaller } from '../mvcc/apply/authorization.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { mayHold } from '../mvcc/tables/region-checks.js';
import { membersOf, NO_CONF } from '../raft/conf-change.js';
import type { ConfState, NodeId } from '../raft/raft-types.js';
import type { Place } from './replicas/assignment.js';
import type { PartitionGroups } from './replicas/partition-groups.js';
import type { PartitionStatusCache } from './replicas/partition-status.js';
import type { PlacementDriver } from './replicas/placement-driver.js';
import { isSettled, ledgerInFlight, targetsOf } from './replicas/planner.js';
import { followingMembers, setByOperator, shownFactor } from './replicas/replication-factor.js';
import { Ring } from './replicas/ring.js';
import { checkPlanFits } from './space/shortfalls.js';
import { AS_REQUESTED, refuseIfShort } from './space/space-rule.js';

export interface OperationsOptions {
  /** The partitions' groups. */
  readonly groups: readonly GroupHandle[];
  readonly system: GroupHandle;
  /** Partitions that have keys, or are about to. */
  readonly owners: () => readonly number[];
  readonly existing: Pick<PartitionGroups, 'has' | 'among'>;
  readonly self: NodeId;
  /** Undefined if the cluster has a single partition. */
  readonly driver: PlacementDriver | undefined;
  /** This member's `--replication-factor`; undefined: it is not set. */
  readonly replicationFactor: number | undefined;
  readonly isConnected: (id: NodeId) => boolean;
  readonly standings: Pick<PartitionStatusCache, 'conf' | 'leader'>;
}

const NOTHING = Buffer.alloc(0);
const hex = (id: NodeId): string => id.toString(16);
const zonesOf = (places: readonly Place[]): string =>
  places.map(({ id, zone, region }) => `${hex(id)} in "${region === undefined ? '' : `${region}/`}${zone}"`).join(', ');
const refuse = (code: Code, why: string): never => {
  throw errors.placementRejected(code, why);
};

export class PlacementOperations {
  readonly #options: OperationsOptions;

  constructor(options: OperationsOptions) {
    this.#options = options;
    const { system, groups } = options;
    system.setLeaderHandler(PeerMethod.placementRing, () => PartitionRingResponse.encode(this.#ring()));
    system.setLeaderHandler(PeerMethod.placementMove, async (body) =>
      PartitionMoveResponse.encode({ wanted: await this.#move(PartitionMoveRequest.decode(body), callerIn(body)) }),
    );
    system.setLeaderHandler(PeerMethod.placementBalance, async (body) =>
      PartitionBalanceResponse.encode(await this.#balance(PartitionBalanceRequest.decode(body), callerIn(body))),
    );
    for (const group of groups) {
      group.setLeaderHandler(PeerMethod.replicas, () => PartitionShowResponse.encode(this.#replicas(group)));
    }
  }

  // ---- on the member that receives the request ----

  async ring(): Promise<PartitionRingResponse> {
    return PartitionRingResponse.decode(await this.#options.system.callLeader(PeerMethod.placementRing, NOTHING));
  }

  async show(partition: number): Promise<PartitionShowResponse> {
    const { system, existing } = this.#options;
    const group = this.#group(partition);
    if (!existing.has(partition)) await system.readIndex();
    if (!existing.has(partition)) return { ...PartitionShowResponse.empty(), partition };
    return PartitionShowResponse.decode(await group.callLeader(PeerMethod.replicas, NOTHING));
  }

  async move(request: PartitionMoveRequest, caller?: Caller): Promise<PartitionMoveResponse> {
    const body = withCaller(PartitionMoveRequest.encode(request), caller);
    return PartitionMoveResponse.decode(await this.#options.system.callLeader(PeerMethod.placementMove, body));
  }

  async balance(request: PartitionBalanceRequestInit, caller?: Caller): Promise<PartitionBalanceResponse> {
    const body = withCaller(PartitionBalanceRequest.encode(request), caller);
    return PartitionBalanceResponse.decode(await this.#options.system.callLeader(PeerMethod.placementBalance, body));
  }

  #group(partition: number): GroupHandle {
    const { groups } = this.#options;
    const last = groups.length;
    const group = groups.find((g) => g.id === partition);
    return group ?? refuse(Code.notFound, `there is no partition ${partition}: partitions are numbered 1 to ${last}`);
  }

  // ---- on a partition's leader ----

  #replicas(group: GroupHandle): PartitionShowResponseInit {
    const { system, self } = this.#options;
    const { members, zones, regions } = system.store.memberTable;
    const { conf, progress, commit, lastIndex } = group.status();
    const wanted = system.store.placement.voters.get(group.id) ?? conf.voters;
    const ids = [...new Set([...membersOf(conf), ...wanted])].sort((a, b) => (a < b ? -1 : 1));
    return {
      partition: group.id,
      leaderMemberId: self,
      commitIndex: commit,
      replicas: ids.map((memberId) => ({
        memberId,
        name: members.get(memberId)?.name ?? '',
        zone: zones.get(memberId) ?? '',
        region: regions.get(memberId) ?? '',
        votes: conf.voters.includes(memberId),
        wanted: wanted.includes(memberId),
        matchIndex: memberId === self ? lastIndex : (progress.get(memberId)?.match ?? 0),
        active: memberId === self || progress.get(memberId)?.recentlyActive === true,
      })),
    };
  }

  // ---- on the system group's leader ----

  #ring(): PartitionRingResponseInit {
    const { system, groups, driver, existing } = this.#options;
    const { placement, memberTable, confState } = system.store;
    const targets = driver === undefined ? undefined : this.#targets(driver, placement.replicationFactor);
    const partitions = groups.map((group) => {
      const { voters } = this.#conf(group);
      const wanted = existing.has(group.id) ? (placement.voters.get(group.id) ?? voters) : [];
      const target = targets?.get(group.id) ?? wanted;
      const [number, leaderMemberId] = [group.id, this.#options.standings.leader(group)];
      return { number, position: Ring.positionOf(number), leaderMemberId, voters, wanted, target };
    });
    // Count only partitions that own keys; empty ones put no load on a member.
    const owners = this.#options.owners();
    const owning = partitions.filter(({ number }) => owners.includes(number));
    const places = new Map(driver?.view().places.map((p) => [p.id, p]));
    const ids = new Set([...memberTable.members.keys(), ...membersOf(confState)]);
    return {
      replicationFactor: shownFactor(placement, places.size),
      members: [...ids].map((memberId) => ({
        memberId,
        name: memberTable.members.get(memberId)?.name ?? '',
        zone: memberTable.zones.get(memberId) ?? '',
        region: memberTable.regions.get(memberId) ?? '',
        replicas: owning.filter((p) => p.wanted.includes(memberId)).length,
        leads: owning.filter((p) => p.leaderMemberId === memberId).length,
        down: places.get(memberId)?.down ?? false,
      })),
      partitions: partitions
        .sort((a, b) => a.position - b.position)
        .map((p) => ({ ...p, voters: [...p.voters], wanted: [...p.wanted], target: [...p.target] })),
    };
  }

  #conf(group: GroupHandle): ConfState {
    const { existing, standings } = this.#options;
    return existing.has(group.id) ? (standings.conf(group) ?? NO_CONF) : NO_CONF;
  }

  #targets(driver: PlacementDriver, factor: number): Map<number, NodeId[]> {
    const view = driver.view();
    return targetsOf(view, factor === 0 ? view.replicationFactor : factor);
  }

  #driver(): PlacementDriver {
    const { driver, system } = this.#options;
    const why = 'every member holds the only partition: replica placement requires --partitions 2 or more';
    if (driver === undefined) return refuse(Code.failedPrecondition, why);
    if (!system.leadership.ready) throw errors.notLeader();
    return driver;
  }

  async #move(
    { partition, fromMember, toMember }: PartitionMoveRequest,
    caller: Caller | undefined,
  ): Promise<NodeId[]> {
    const driver = this.#driver();
    const { system } = this.#options;
    const group = this.#group(partition);
    if (!this.#options.existing.has(partition)) {
      refuse(
        Code.failedPrecondition,
        `partition ${partition} has no replicas: they are created when it first gets keys`,
      );
    }
    const conf = this.#conf(group);
    const wanted = system.store.placement.voters.get(partition) ?? conf.voters;
    if (!isSettled(conf, wanted)) {
      refuse(
        Code.failedPrecondition,
        `a replica of partition ${partition} is moving already: wait for the move to finish, see "kvctl partition show ${partition}"`,
      );
    }
    if (!wanted.includes(fromMember)) {
      const voterIds = wanted.map(hex).join(', ');
      refuse(
        Code.failedPrecondition,
        `member ${hex(fromMember)} is not a voter of partition ${partition}: the voters are ${voterIds}`,
      );
    }
    this.#checkDestination(partition, wanted, toMember);
    refuseIfShort(
      `partition ${partition}`,
      ledgerInFlight(driver.view()).shortage(toMember, [partition], AS_REQUESTED),
    );
    const voters = wanted.map((id) => (id === fromMember ? toMember : id)).sort((a, b) => (a < b ? -1 : 1));
    this.#checkStable(driver, partition, voters);
    await this.#write({ partitions: [{ partition, voters, pinned: true }] }, caller);
    return voters;
  }

  #checkDestination(partition: number, wanted: readonly NodeId[], id: NodeId): void {
    const { system, self, isConnected } = this.#options;
    const { members, leaving, regions } = system.store.memberTable;
    const member = members.get(id);
    if (member === undefined) throw errors.memberNotFound();
    const reject = (why: string): never => refuse(Code.failedPrecondition, `member ${hex(id)} ${why}`);
    if (wanted.includes(id)) reject(`is already a voter of partition ${partition}: choose another`);
    const restriction = system.store.placement.regions.get(partition);
    if (!mayHold(restriction, regions.get(id)))
      reject(`is outside the regions of partition ${partition}: choose a member in ${restriction?.regions.join(', ')}`);
    if (leaving.has(id)) reject('is being removed: choose another');
    if (member.isLearner) reject(`is a learner: promote it with "kvctl member promote ${hex(id)}", or choose another`);
    if (id !== self && !isConnected(id)) reject('is down: start it, or choose another');
  }

  /** Rejects a manual replica move that automatic placement would undo. */
  #checkStable(driver: PlacementDriver, partition: number, voters: readonly NodeId[]): void {
    const view = driver.view();
    const { replicationFactor } = view.table;
    const table = {
      ...view.table,
      replicationFactor,
      voters: new Map([...view.table.voters, [partition, voters]]),
      pinned: new Set([...view.table.pinned, partition]),
    };
    const target = targetsOf({ ...view, table }, replicationFactor).get(partition) ?? [];
    if (target.join() === voters.join()) return;
    const zones = zonesOf(view.places);
    refuse(
      Code.failedPrecondition,
      `partition ${partition} would be moved again, to ${target.map(hex).join(', ')}, because replicas are spread evenly over zones (${zones}): choose a member of another zone`,
    );
  }

  async #balance(request: PartitionBalanceRequest, caller: Caller | undefined): Promise<PartitionBalanceResponseInit> {
    const { replicationFactor } = request;
    const { placement } = this.#options.system.store;
    const driver = this.#driver();
    const view = driver.view();
    const { places, table } = view;
    if (replicationFactor > places.length) {
      refuse(
        Code.invalidArgument,
        `a replication factor of ${replicationFactor} needs that many voting members: the cluster has ${places.length}`,
      );
    }
    const change = this.#factorChange(request);
    const factor = change?.replicationFactor ?? 0;
    if (factor > table.replicationFactor)
      checkPlanFits({ ...view, table: { ...table, replicationFactor: factor } }, () => true);
    driver.forgive();
    const unpinned = [...table.pinned].map((partition) => ({
      partition,
      voters: [...(table.voters.get(partition) ?? [])],
      pinned: false,
    }));
    if (change !== undefined || unpinned.length > 0) await this.#write({ ...change, partitions: unpinned }, caller);
    let toMove = 0;
    for (const [partition, ids] of this.#targets(driver, placement.replicationFactor)) {
      const wanted = table.voters.get(partition) ?? [];
      toMove += ids.filter((id) => !wanted.includes(id)).length;
    }
    return { replicationFactor: shownFactor(placement, places.length), replicasToMove: toMove };
  }

  #factorChange({ replicationFactor, followMembers }: PartitionBalanceRequest): PlacementInit | undefined {
    if (replicationFactor === 0 && !followMembers) return undefined;
    if (replicationFactor > 0 && followMembers) {
      refuse(Code.invalidArgument, 'the replication factor is either a number or follows the member count, not both');
    }
    if (!followMembers) return setByOperator(replicationFactor);
    if (this.#options.replicationFactor !== undefined) {
      refuse(
        Code.failedPrecondition,
        'the replication factor is set by --replication-factor: restart the members without that flag first',
      );
    }
    return followingMembers();
  }

  async #write(change: PlacementInit, caller: Caller | undefined): Promise<void> {
    const { system } = this.#options;
    const { error } = await system.propose(
      CommandKind.place,
      withCaller(Placement.encode(change), caller),
      undefined,
      system.leadership.term,
    );
    if (error !== undefined) throw error;
  }
}
