// Models group leadership without Raft or messages: only which node leads which group, and the node heartbeats that
// report it.

import { seeded } from '../../../jepsen-lite/raft/cluster.js';
import { Beat } from '../../../proto/gen/peer.js';
import { LeaderBalancer, type LeaderBalancerHost } from '../../../src/multiraft/leadership/leader-balancer.js';
import { type LedGroup, TransferDriver } from '../../../src/multiraft/leadership/transfer-driver.js';
import { Liveness } from '../../../src/multiraft/quiescence/liveness.js';
import { NO_NODE, type NodeId, type Progress, type RaftStatus } from '../../../src/raft/raft-types.js';
import type { Logger } from '../../../src/runtime/ports.js';

export const BEATS_PER_ELECTION = 10;
const TICKS_PER_BEAT = 4;
const ELECTION_TICKS = BEATS_PER_ELECTION * TICKS_PER_BEAT;
export const HEALTHY_BEATS = 50;
const MATCH = 5;
const QUIET: Logger = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {}, child: () => QUIET };

export interface TestGroup {
  readonly id: number;
  readonly voters: readonly NodeId[];
  leader: NodeId;
  term: number;
  isJoint: boolean;
  isQuiet: boolean;
  transferee: NodeId;
  /** Voters whose log is behind. */
  readonly behind: Set<NodeId>;
  /** Voters that have not acknowledged the latest entries yet. */
  readonly probed: Set<NodeId>;
}

/**
 * Simulated nodes whose heartbeats only report which groups they lead. Leadership transfers between them complete at
 * once.
 */
export class Nodes {
  readonly ids: readonly NodeId[];
  readonly groups: TestGroup[] = [];
  readonly moves: string[] = [];
  readonly leaving = new Set<NodeId>();
  readonly down = new Set<NodeId>();
  /** Each node's load. Undefined simulates members of a release that does not report load. */
  busy: ((node: NodeId) => number) | undefined;
  readonly #liveness = new Map<string, Liveness>();
  readonly #drivers = new Map<NodeId, TransferDriver>();
  readonly #balancers = new Map<NodeId, LeaderBalancer>();
  /** The number of each node's cut links, all of which have long been broken. */
  readonly cuts = new Map<NodeId, number>();
  /** Nodes that seem sound, but to which transfers fail. */
  readonly failing = new Set<NodeId>();
  isOutsideLeaderRegion: (group: number, node: NodeId) => boolean = () => false;
  /** While true, leadership transfers fail. */
  broken = false;
  /** While true, elections take longer than a heartbeat, and the group has no leader meanwhile. */
  isSlow = false;
  readonly #elected: (() => void)[] = [];
  isSinglePartition = false;
  isChangingRouting = false;

  constructor(count: number, seed = 1) {
    const random = seeded(seed);
    this.ids = Array.from({ length: count }, (_, i) => BigInt(i + 1));
    for (const self of this.ids) {
      for (const other of this.ids)
        if (other !== self) this.#liveness.set(`${self} ${other}`, new Liveness(ELECTION_TICKS));
      const host = this.#hostOf(self, (bound) => random.below(bound));
      this.#drivers.set(self, new TransferDriver(host));
      this.#balancers.set(self, new LeaderBalancer(host, this.driver(self)));
    }
  }

  driver(self: NodeId): TransferDriver {
    return this.#drivers.get(self) as TransferDriver;
  }

  #hostOf(self: NodeId, below: (bound: number) => number): LeaderBalancerHost {
    const cuts = (node: NodeId): number => this.cuts.get(node) ?? 0;
    const nodes = this;
    return {
      self,
      beatsPerElection: BEATS_PER_ELECTION,
      electionTicks: ELECTION_TICKS,
      healthyTicks: HEALTHY_BEATS * TICKS_PER_BEAT,
      random: { below, float: () => 0, uint64: () => 0n },
      get leaving() {
        return nodes.leaving.has(self);
      },
      get isSinglePartition() {
        return nodes.isSinglePartition;
      },
      get isChangingRouting() {
        return nodes.isChangingRouting;
      },
      get busy() {
        return nodes.busy?.(self);
      },
      get groups() {
        return nodes.groups.map((group) => nodes.seenBy(self, group));
      },
      get livenesses() {
        return nodes.ids.filter((id) => id !== self).map((id) => nodes.liveness(self, id));
      },
      liveness: (node) => (this.down.has(node) ? undefined : this.liveness(self, node)),
      links: {
        get cutBeats() {
          return cuts(self) > 0 ? Number.POSITIVE_INFINITY : 0;
        },
        cuts,
        unreliableLinks: cuts,
      },
      coldSeconds: () => 0,
      peer: () => undefined,
      disks: { stateOf: () => 0 },
      hostsMany: true,
      isAnyLinkCongested: false,
      isOutsideLeaderRegion: (group, node) => this.isOutsideLeaderRegion(group, node),
      runtime: { logger: QUIET },
    };
  }

  liveness(self: NodeId, other: NodeId): Liveness {
    return this.#liveness.get(`${self} ${other}`) as Liveness;
  }

  /** Adds `counts[i]` groups led by node i, with all nodes as voters. */
  lead(...counts: number[]): void {
    counts.forEach((count, i) => {
      for (let n = 0; n < count; n++) this.add(this.ids[i] as NodeId, this.ids);
    });
  }

  add(leader: NodeId, voters: readonly NodeId[]): TestGroup {
    const group: TestGroup = {
      id: this.groups.length,
      voters,
      leader,
      term: 1,
      isJoint: false,
      isQuiet: true,
      transferee: NO_NODE,
      behind: new Set(),
      probed: new Set(),
    };
    this.groups.push(group);
    return group;
  }

  seenBy(self: NodeId, group: TestGroup): LedGroup {
    const isLeader = group.leader === self;
    const progress = (id: NodeId): Progress => ({
      match: group.behind.has(id) ? MATCH - 1 : MATCH,
      next: MATCH + 1,
      state: group.probed.has(id) ? 'probe' : 'replicate',
      recentlyActive: true,
      learner: false,
      inflight: 0,
      pendingSnapshot: 0,
    });
    const status = (): RaftStatus =>
      ({
        transferee: group.transferee,
        commit: MATCH,
        conf: { voters: group.voters, votersOutgoing: group.isJoint ? group.voters : [] },
        progress: new Map(group.voters.filter((id) => id !== self).map((id) => [id, progress(id)])),
      }) as unknown as RaftStatus;
    return {
      id: group.id,
      leadership: { term: group.term, leader: group.leader, isLeader, ready: isLeader },
      isQuiet: group.isQuiet,
      voters: group.voters,
      status,
      transferLeadership: async (to) => {
        this.moves.push(`${group.id}: ${self} -> ${to}`);
        if (this.broken || this.failing.has(to)) throw new Error('no');
        group.term++;
        group.leader = this.isSlow ? NO_NODE : to;
        if (this.isSlow) this.#elected.push(() => Object.assign(group, { leader: to }));
      },
    };
  }

  get counts(): number[] {
    return this.ids.map((id) => this.groups.filter((group) => group.leader === id).length);
  }

  async beats(count: number): Promise<void> {
    for (let i = 0; i < count; i++) {
      const elected = this.#elected.splice(0);
      for (const self of this.ids) {
        if (this.down.has(self)) continue;
        this.driver(self).beat();
        this.#balancers.get(self)?.beat();
        this.#tellOthers(self);
      }
      await new Promise<void>((resolve) => setImmediate(resolve));
      for (const begin of elected) begin();
    }
  }

  #tellOthers(from: NodeId): void {
    const leading = this.groups.filter((group) => group.leader === from).length;
    const busy = this.busy === undefined ? 0 : 1 + Math.round(100 * this.busy(from));
    const beat = Beat.decode(Beat.encode({ leading, leaving: this.leaving.has(from), busy }));
    for (const to of this.ids) {
      if (to === from) continue;
      const liveness = this.liveness(to, from);
      for (let tick = 0; tick < TICKS_PER_BEAT; tick++) liveness.tick();
      liveness.heard(beat);
    }
  }
}
