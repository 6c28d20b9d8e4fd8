// Simulates only placement, on groups without consensus: members join, leave, fail and return, the replication factor
// changes, and replicas catch up at random times. In the end every replica must be in place, and no step may have
// broken a rule (step-rules.ts stops a node that would break one).

import { MemberChange, Placement as PlacementChange } from '../../proto/gen/placement.js';
import { Standing } from '../../proto/gen/remote.js';
import { Member } from '../../proto/gen/rpc.js';
import { errors } from '../../src/errors.js';
import { CommandKind } from '../../src/mvcc/state-machine-types.js';
import { encodeMemberChange, MemberAction, MemberTable } from '../../src/mvcc/tables/member-table.js';
import { PlacementTable } from '../../src/mvcc/tables/registry.js';
import { Placement } from '../../src/placement/placement.js';
import { isSettled } from '../../src/placement/replicas/planner.js';
import type { PlacedGroup } from '../../src/placement/replicas/reconfigurer.js';
import type { MovableGroup } from '../../src/placement/replicas/replica-lifecycle.js';
import { changeConf, encodeConfChange, isJoint, membersOf, NO_CONF } from '../../src/raft/conf-change.js';
import type { ConfState, NodeId } from '../../src/raft/raft-types.js';
import { openStateStore } from '../../src/storage/shared-state.js';
import type { GroupState } from '../../src/storage/storage-types.js';
import type { FaultKind } from '../nemesis/types.js';
import type { SimRandom } from '../runtime/random.js';
import { SimNetwork } from '../runtime/sim-network.js';
import { SimNode } from '../runtime/sim-node.js';
import { SimWorld } from '../runtime/sim-world.js';
import { type SeedSummary, summaryOf } from './summary.js';

const INTERVAL_MS = 100;
const PARTITIONS = 6;
const FACTOR_MAX = 3;
const FOUNDERS_MAX = 5;
const MEMBERS_MAX = 8;
const SYSTEM_VOTERS = 5;
const ROUNDS = 60;
const ROUNDS_PER_DISTURBANCE = 4;
/** Probability per round that a member is lost permanently, if one can be spared. */
const LOSSES = 0.05;
const NOTICED = 0.2;
/** Rounds within which placement must converge once all members are back. */
const LAST_ROUNDS_MAX = 200;

interface Node {
  readonly machine: SimNode;
  up: boolean;
  /** True if the node never returns. */
  lost: boolean;
  placement: Placement | undefined;
}

interface FakeGroup {
  readonly id: number;
  conf: ConfState;
  leader: NodeId;
  term: number;
  /** Replicas that have caught up. */
  readonly caught: Set<NodeId>;
  /** Nodes that have the group's log and state on disk, whether or not they are in its configuration. */
  readonly stored: Set<NodeId>;
}

const url = (id: NodeId): string => `http://n${id}:2380`;

/** Every member has a replica of the system group, but only a limited number of them vote. */
function unsettledSystem(conf: ConfState, members: readonly NodeId[]): string[] {
  const copies = membersOf(conf);
  const isRight =
    !isJoint(conf) &&
    conf.voters.length === Math.min(members.length, SYSTEM_VOTERS) &&
    copies.size === members.length &&
    members.every((member) => copies.has(member));
  return isRight ? [] : [`the system group: ${conf.voters} | ${conf.learners}, members ${members}`];
}

class PlacementWorld {
  readonly #world: SimWorld;
  readonly #network: SimNetwork;
  readonly #random: SimRandom;
  readonly #lossRandom: SimRandom;
  /** The member that is lost but not yet removed. */
  #lostMember: NodeId | undefined;
  readonly #state: GroupState;
  readonly table = new MemberTable();
  readonly #placement = new PlacementTable();
  readonly #nodes = new Map<NodeId, Node>();
  readonly groups: FakeGroup[];
  readonly failures: string[] = [];
  readonly faults: Record<string, number> = {};
  #factor: number;
  #next: bigint;

  static async open(seed: number): Promise<PlacementWorld> {
    const world = new SimWorld(seed);
    const network = new SimNetwork(world);
    const stores = await openStateStore(new SimNode('tables', world, network).runtime(), 'state');
    return new PlacementWorld(world, network, await stores.openGroup(0));
  }

  private constructor(world: SimWorld, network: SimNetwork, state: GroupState) {
    this.#world = world;
    this.#network = network;
    this.#state = state;
    this.#random = world.randomOf('placement');
    this.#lossRandom = world.randomOf('losses');
    this.#factor = 1 + this.#random.below(FACTOR_MAX);
    const size = 1 + this.#random.below(FOUNDERS_MAX);
    const founders = Array.from({ length: size }, (_, i) => BigInt(i + 1));
    this.#next = BigInt(size + 1);
    this.table.load(this.#state);
    this.table.seed(
      this.#state.batch(),
      founders.map((ID) => ({ ...Member.empty(), ID, peerURLs: [url(ID)] })),
    );
    this.groups = Array.from({ length: PARTITIONS + 1 }, (_, id) => ({
      id,
      conf: { ...NO_CONF, voters: founders },
      leader: founders[id % size] as NodeId,
      term: 1,
      caught: new Set(founders),
      stored: new Set(founders),
    }));
    for (const id of founders) this.#start(id);
  }

  #start(id: NodeId): void {
    const machine = new SimNode(`n${id}`, this.#world, this.#network);
    const node: Node = { machine, up: true, lost: false, placement: undefined };
    this.#nodes.set(id, node);
    const [system, ...groups] = this.groups.map((group) => this.#handle(id, group));
    node.placement = new Placement({
      groups,
      system: system as PlacedGroup,
      owners: () => groups.map((group) => group.id),
      self: id,
      runtime: machine.runtime(),
      intervalMs: INTERVAL_MS,
      replicationFactor: this.#factor,
      replaceAfterMs: 1_000,
      isConnected: (other) => this.#isUp(other),
      fail: (error) => void this.failures.push(String(error)),
    });
  }

  #isUp(id: NodeId): boolean {
    return this.#nodes.get(id)?.up === true;
  }

  /**
   * One node's view of a group. A node without a replica keeps its last known configuration; the leader's changes apply
   * at once.
   */
  #handle(self: NodeId, group: FakeGroup): PlacedGroup & MovableGroup {
    let seen = group.stored.has(self) ? group.conf : NO_CONF;
    let isHere = true;
    let isDormant = false;
    const leads = (): boolean => group.leader === self && this.#isUp(self);
    const { table: memberTable } = this;
    const placement = this.#placement;
    return {
      id: group.id,
      store: {
        memberTable,
        placement,
        // As in a cluster with a fixed number of partitions: no partition assigns its own revisions, and no routing
        // change is pending.
        routing: { numbersItself: false, table: { pending: false } },
        alarms: [],
        appliedIndex: 1,
        get members() {
          return memberTable.members;
        },
        get confState() {
          if (!isDormant && membersOf(group.conf).has(self)) {
            seen = group.conf;
            group.stored.add(self);
          }
          return seen;
        },
      },
      get leadership() {
        return { term: group.term, leader: group.leader, isLeader: leads(), ready: leads() };
      },
      get isHere() {
        return isHere;
      },
      setElsewhere: (members: readonly NodeId[] | undefined) => {
        isHere = members === undefined;
      },
      catchUp: async () => {
        if (!group.caught.has(self)) throw errors.timeout();
      },
      setDormant: async (dormant: boolean) => {
        isDormant = dormant;
      },
      discard: async () => {
        if (membersOf(group.conf).has(self))
          this.failures.push(`${self} discards group ${group.id}, of which it is still a member`);
        seen = NO_CONF;
        group.stored.delete(self);
      },
      confirmLeadership: async () => {},
      // All nodes share the same tables, so there is nothing to wait for.
      readIndex: async () => 0,
      callLeader: async () => {
        if (!this.#isUp(group.leader)) throw errors.noLeader();
        return Standing.encode({ configuration: group.conf, leaderMemberId: group.leader, term: group.term });
      },
      setLeaderHandler: () => {},
      status: () => {
        const progress = [...membersOf(group.conf)].map((id) => {
          const position = group.caught.has(id) ? { match: 10, state: 'replicate' } : { match: 0, state: 'probe' };
          return [id, { ...position, recentlyActive: this.#isUp(id) }] as const;
        });
        return { conf: group.conf, term: group.term, commit: 10, progress: new Map(progress) };
      },
      changeConf: (changes: Parameters<PlacedGroup['changeConf']>[0]) => {
        group.conf = changeConf(group.conf, encodeConfChange(changes, true));
        return { ok: true, term: group.term, firstIndex: 1 };
      },
      handOver: async (_: unknown, among: (id: NodeId) => boolean) => {
        const to = group.conf.voters.find((id) => among(id) && this.#isUp(id));
        if (to !== undefined) this.#lead(group, to);
      },
      propose: async (kind: CommandKind, payload: Uint8Array) => {
        const batch = this.#state.batch();
        if (kind === CommandKind.place) placement.change(batch, PlacementChange.decode(payload));
        else memberTable.change(batch, MemberChange.decode(payload));
        return { error: undefined };
      },
    } as unknown as PlacedGroup & MovableGroup;
  }

  #lead(group: FakeGroup, id: NodeId): void {
    group.leader = id;
    group.term++;
  }

  #change(action: MemberAction, id: NodeId): void {
    const change = encodeMemberChange(action, { ID: id, peerURLs: [url(id)] }, { learnersMax: 1 });
    this.table.change(this.#state.batch(), MemberChange.decode(change));
  }

  get simulatedMs(): number {
    return this.#world.nowMs;
  }

  async run(): Promise<void> {
    for (let i = 0; i < ROUNDS; i++) {
      if (i % ROUNDS_PER_DISTURBANCE === 0) this.#disturb();
      if (this.#lossRandom.float() < LOSSES) this.#lose();
      if (this.#lossRandom.float() < NOTICED) this.#removeLost();
      await this.#round(0.4, 0.05);
    }
    this.#reviveAll();
    this.#removeLost();
    for (let i = 0; i < LAST_ROUNDS_MAX && this.#unsettled().length > 0; i++) await this.#round(0.8, 0);
    this.failures.push(...this.#unsettled());
  }

  /** Applies a random disturbance, but never one that could cost a group its quorum permanently. */
  #disturb(): void {
    const random = this.#random;
    const staying = [...this.table.members.keys()].filter((id) => !this.table.leaving.has(id));
    const any = staying[random.below(staying.length)] as NodeId;
    const down = [...this.#nodes.values()].filter((n) => !n.up).length;
    const dice = random.float();
    if (dice < 0.25 && staying.length < MEMBERS_MAX) {
      const id = this.#next++;
      this.#change(MemberAction.add, id);
      this.#start(id);
      this.#count('extraMember');
    } else if (dice < 0.45 && staying.length > 2 && down === 0) {
      this.#change(MemberAction.leave, any);
      this.#count('loseMember');
    } else if (dice < 0.6 && down === 0) {
      this.#setUp(any, false);
      this.#count('freeze');
    } else if (dice < 0.7) {
      this.#factor = 1 + random.below(FACTOR_MAX);
      const change = PlacementChange.encode({ replicationFactor: this.#factor });
      this.#placement.change(this.#state.batch(), PlacementChange.decode(change));
      this.#count('refactor');
    } else this.#reviveAll();
  }

  /** Permanently stops a member that no group needs for its quorum, such as one that is still to become a voter. */
  #lose(): void {
    const isAway = [...this.#nodes.values()].some((n) => !n.up);
    if (isAway || this.table.leaving.size > 0 || this.#lostMember !== undefined) return;
    const candidates = [...this.table.members.keys()].filter((id) => this.groups.every((g) => this.#canLose(g, id)));
    if (candidates.length === 0) return;
    const id = candidates[this.#lossRandom.below(candidates.length)] as NodeId;
    this.#setUp(id, false);
    (this.#nodes.get(id) as Node).lost = true;
    this.#lostMember = id;
    this.#count('loseMember');
  }

  /** Starts the removal of the lost member, as an operator would on noticing the loss. */
  #removeLost(): void {
    if (this.#lostMember !== undefined) this.#change(MemberAction.leave, this.#lostMember);
    this.#lostMember = undefined;
  }

  /** Whether both the current and the planned voters have a quorum without this member. */
  #canLose({ id, conf }: FakeGroup, member: NodeId): boolean {
    const counts = conf.voters.includes(member) || conf.votersOutgoing.includes(member);
    const decided = this.#placement.voters.get(id) ?? [];
    return (
      !counts ||
      [conf.voters, conf.votersOutgoing, decided].every((v) => !v.includes(member) || v.length - 1 > v.length / 2)
    );
  }

  #count(fault: FaultKind): void {
    this.faults[fault] = (this.faults[fault] ?? 0) + 1;
  }

  #setUp(id: NodeId, up: boolean): void {
    const node = this.#nodes.get(id) as Node;
    if (node.up === up || node.lost) return;
    node.up = up;
    if (up) node.machine.thaw();
    else node.machine.freeze();
  }

  #reviveAll(): void {
    for (const id of this.#nodes.keys()) this.#setUp(id, true);
  }

  /**
   * Runs one round. `catches` is the probability that a replica catches up, `elects` that of a spontaneous election.
   */
  async #round(catches: number, elects: number): Promise<void> {
    for (const group of this.groups) {
      for (const id of membersOf(group.conf))
        if (this.#random.float() < catches && this.#isUp(id)) group.caught.add(id);
      for (const id of group.caught) if (!membersOf(group.conf).has(id)) group.caught.delete(id);
      const candidates = group.conf.voters.filter((id) => this.#isUp(id));
      const mayElect = candidates.length > group.conf.voters.length / 2;
      if (mayElect && (!candidates.includes(group.leader) || this.#random.float() < elects))
        this.#lead(group, candidates[this.#random.below(candidates.length)] as NodeId);
    }
    // A removed member's process stops.
    for (const id of this.table.removed) {
      this.#nodes.get(id)?.placement?.close();
      this.#nodes.delete(id);
      for (const group of this.groups) group.stored.delete(id);
    }
    await this.#world.advance(INTERVAL_MS);
  }

  /** Describes everything that has not converged yet. */
  #unsettled(): string[] {
    const members = [...this.table.members.keys()];
    const factor = Math.min(this.#factor, members.length);
    const loads = new Map(members.map((id) => [id, 0]));
    const wrong = this.groups.flatMap(({ id, conf, stored }) => {
      if (id === 0) return unsettledSystem(conf, members);
      const voters = this.#placement.voters.get(id) ?? [];
      for (const voter of voters) loads.set(voter, (loads.get(voter) ?? 0) + 1);
      const copies = membersOf(conf);
      const right =
        isSettled(conf, voters) &&
        voters.length === factor &&
        copies.size === voters.length &&
        members.every((member) => stored.has(member) === copies.has(member));
      return right ? [] : [`group ${id}: ${conf.voters} | ${conf.learners}, stored ${[...stored]}, wanted ${voters}`];
    });
    if (this.table.leaving.size > 0) wrong.push(`${[...this.table.leaving]} are still leaving`);
    if (Math.max(...loads.values()) - Math.min(...loads.values()) > 1) wrong.push(`uneven: ${[...loads.values()]}`);
    return wrong;
  }
}

export async function runPlacement(seed: number): Promise<SeedSummary> {
  const begin = performance.now();
  const world = await PlacementWorld.open(seed);
  await world.run();
  const { failures: problems, faults, simulatedMs } = world;
  return summaryOf('placement', 'misplaced', seed, begin, { problems, faults, simulatedMs });
}
