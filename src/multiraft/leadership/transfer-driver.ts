// Gives this node's groups away. It collects the facts from which ranking.ts chooses a successor, starts the transfer,
// and records and logs the outcome. It acts by itself on a broken link (S10 of docs/design/rules.md). Balancing, a
// planned stop, the reconfigurer, `move-leader` and the Raft core call it.

import { FIRST_PARTITION, SYSTEM_GROUP } from '../../../proto/slots.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import { isJoint } from '../../raft/conf-change.js';
import { DISK_FLAGS, NO_NODE, type NodeId, type RaftStatus } from '../../raft/raft-types.js';
import type { Runtime } from '../../runtime/ports.js';
import { type DiskPolicy, syncMsOf } from '../disk-policy.js';
import type { GroupHandle } from '../group-handle.js';
import type { Liveness } from '../quiescence/liveness.js';
import type { Connectivity } from './connectivity.js';
import { votersOf } from './gathering.js';
import { type Candidate, type Condition, type Reason, successor } from './ranking.js';
import type { SpareVoters } from './spare-voters.js';
import { TransferBackoff } from './transfer-backoff.js';

/** A group that this node may lead. */
export interface LedGroup extends Pick<GroupHandle, 'id' | 'leadership' | 'status' | 'transferLeadership'> {
  readonly isQuiet: boolean;
  readonly voters: readonly NodeId[];
}

/** MultiRaft documents the members. */
export interface TransferHost {
  readonly self: NodeId;
  readonly groups: Iterable<LedGroup>;
  readonly hostsMany: boolean;
  /** True while the first partition holds all keys and assigns its own revisions. */
  readonly isSinglePartition: boolean;
  readonly busy: number | undefined;
  readonly beatsPerElection: number;
  readonly electionTicks: number;
  readonly healthyTicks: number;
  readonly disks: Pick<DiskPolicy, 'stateOf'>;
  readonly links: Pick<Connectivity, 'cutBeats' | 'cuts' | 'unreliableLinks'>;
  readonly spareVoters?: Pick<SpareVoters, 'of'> | undefined;
  readonly runtime: Pick<Runtime, 'logger'>;
  liveness(node: NodeId): Liveness | undefined;
  coldSeconds(node: NodeId): number;
  peer(node: NodeId): { readonly stream: { readonly hasBacklog: boolean } | undefined } | undefined;
  isOutsideLeaderRegion(group: number, node: NodeId): boolean;
}

/** What a caller adds to the ranking. */
export interface Preference {
  /** The members that would serve the caller's purpose. Default: all. */
  readonly among?: ((node: NodeId) => boolean) | undefined;
  /** See Candidate.load. */
  readonly load?: (node: NodeId) => number;
}

export interface Move {
  readonly group: LedGroup;
  readonly to: NodeId;
}

/** A term in which this node leads a group. */
export interface Tenure {
  readonly term: number;
  /** The group's previous leader, if known. */
  readonly from: NodeId;
  /** Heartbeat intervals since the term began. */
  beats: number;
  /** The value of `beats` when the latest transfer of this term failed; 0 if none has. */
  failedAtBeat: number;
  /** The Raft core shows no transfer while a spare voter is promoted, or while a timed-out one may still succeed. */
  isTransferring: boolean;
}

/**
 * S2 and S3: election timeouts for which a target must have been reachable, and a group undisturbed, before a transfer
 * that can wait. A new leader may have been given the group to remove its predecessor's replica, and a failed transfer
 * has just blocked the group's writes.
 */
const STEADY_ELECTIONS = 3;

export class TransferDriver {
  readonly #host: TransferHost;
  readonly #backoff: TransferBackoff;
  readonly #tenures = new Map<number, Tenure>();
  /** For each group, the last leader other than this node. */
  readonly #previousLeaders = new Map<number, NodeId>();

  constructor(host: TransferHost) {
    this.#host = host;
    this.#backoff = new TransferBackoff(host);
  }

  /** The groups that this node led at the last heartbeat interval. */
  get tenures(): ReadonlyMap<number, Readonly<Tenure>> {
    return this.#tenures;
  }

  /** Called once per heartbeat interval. */
  beat(): void {
    this.#backoff.beat();
    this.#noteTenures();
    if (!this.#hasBrokenLink) return;
    // All groups move at once, because requests may be waiting for each.
    const groups = [...this.#host.groups].filter((group) => this.isSteady(group));
    for (const move of this.#plan(groups, 'brokenLink')) void this.carryOut(move, 'brokenLink').catch(() => {});
  }

  #noteTenures(): void {
    for (const { id, leadership } of this.#host.groups) {
      const { term, leader, isLeader } = leadership;
      const tenure = this.#tenures.get(id);
      if (!isLeader) {
        this.#tenures.delete(id);
        if (leader !== NO_NODE) this.#previousLeaders.set(id, leader);
      } else if (tenure?.term !== term) {
        const from = this.#previousLeaders.get(id) ?? NO_NODE;
        this.#tenures.set(id, { term, from, beats: 0, failedAtBeat: 0, isTransferring: false });
      } else tenure.beats++;
    }
  }

  get #hasBrokenLink(): boolean {
    const { links, beatsPerElection, hostsMany } = this.#host;
    if (links.cutBeats === 0) return false;
    // If this node is the only leader, as in etcd, every member that reaches it serves all requests.
    const leadsBoth = this.#tenures.has(SYSTEM_GROUP) && this.#tenures.has(FIRST_PARTITION);
    const isSoleLeader = !hostsMany || (this.#host.isSinglePartition && leadsBoth);
    const elections = isSoleLeader ? limits.linkSoleLeaderElections : limits.linkBrokenElections;
    return links.cutBeats >= elections * beatsPerElection;
  }

  /** S3: whether this node leads the group, and its leader and voters are not changing and have not just changed. */
  isSteady(group: LedGroup, status: RaftStatus = group.status()): boolean {
    const tenure = this.#tenures.get(group.id);
    if (tenure === undefined || tenure.isTransferring) return false;
    if (tenure.beats - tenure.failedAtBeat < STEADY_ELECTIONS * this.#host.beatsPerElection) return false;
    return status.transferee === NO_NODE && !isJoint(status.conf);
  }

  // ---- choosing ----

  /** The voters and spare voters of a group, including this node. */
  possibleLeaders({ id, voters }: LedGroup): NodeId[] {
    return [...voters, ...(this.#host.spareVoters?.of(id) ?? [])];
  }

  /** The member that should lead `group` after this node; undefined if none qualifies. */
  choose(group: LedGroup, reason: Reason, { among = () => true, load }: Preference = {}): NodeId | undefined {
    const { self } = this.#host;
    const nodes = this.possibleLeaders(group).filter((node) => node !== self && among(node));
    if (nodes.length === 0) return undefined;
    const status = group.status();
    const candidates = nodes.flatMap((node) => this.#candidate(group.id, status, node, load) ?? []);
    return successor(reason, this.#conditionOf(self), candidates);
  }

  /** Undefined if `node` does not respond. A transfer to it would time out, and block the group's writes meanwhile. */
  #candidate(group: number, status: RaftStatus, node: NodeId, load: Preference['load']): Candidate | undefined {
    const host = this.#host;
    const [liveness, progress] = [host.liveness(node), status.progress.get(node)];
    if (liveness === undefined || progress === undefined) return undefined;
    // A group that has just woken has not heard its followers yet, and a node with one group sends no node heartbeats.
    if (liveness.liveTicks === 0 && !progress.recentlyActive) return undefined;
    // S4: the system group's leader refuses membership changes until it has been connected to the members for some
    // seconds (etcd's rule).
    const steadyTicks = Math.max(STEADY_ELECTIONS * host.electionTicks, group === SYSTEM_GROUP ? host.healthyTicks : 0);
    return {
      id: node,
      ...this.#conditionOf(node),
      diskFlags: liveness.disk & DISK_FLAGS,
      isReplicating: progress.state === 'replicate',
      missingEntries: Math.max(0, status.commit - progress.match),
      hasBacklog: host.peer(node)?.stream?.hasBacklog === true,
      declines: liveness.leaving,
      failedTransfers: this.#backoff.failuresOf(node),
      isNewlyConnected: host.hostsMany && liveness.liveTicks < steadyTicks,
      isOutsideRegion: host.isOutsideLeaderRegion(group, node),
      isSpare: progress.learner,
      load: load?.(node) ?? liveness.leading,
    };
  }

  #conditionOf(node: NodeId): Condition {
    const { links, disks } = this.#host;
    return {
      cutLinks: links.cuts(node),
      unreliableLinks: links.unreliableLinks(node),
      slowSyncMs: syncMsOf(disks.stateOf(node) ?? 0),
      coldSeconds: this.#host.coldSeconds(node),
    };
  }

  /**
   * Chooses successors for groups that move at once, so that balancing has little to correct afterwards. Groups for
   * which no member qualifies are omitted.
   */
  #plan(groups: readonly LedGroup[], reason: Reason): Move[] {
    const host = this.#host;
    const moves: Move[] = [];
    /** The groups that each target gets, which its heartbeats do not report yet. */
    const given = new Map<NodeId, number>();
    const leads = (node: NodeId): number => (host.liveness(node)?.leading ?? 0) + (given.get(node) ?? 0);
    /** S6: with leader gathering, partitions with the same voters go where the first of them goes. */
    const places = new Map<string, NodeId>();
    for (const group of groups) {
      const gathers = host.busy !== undefined && group.id !== SYSTEM_GROUP;
      const place = gathers ? places.get(votersOf(group.voters)) : undefined;
      const load = (node: NodeId): number => (node === place ? 0 : leads(node));
      // S5: with one partition in use, all groups go to the same node if they can.
      const first = host.isSinglePartition ? moves[0]?.to : undefined;
      const to =
        this.choose(group, reason, { among: (node) => node === first }) ?? this.choose(group, reason, { load });
      if (to === undefined) continue;
      if (gathers && place === undefined) places.set(votersOf(group.voters), to);
      given.set(to, (given.get(to) ?? 0) + 1);
      moves.push({ group, to });
    }
    return moves;
  }

  // ---- transferring ----

  /** Before a planned stop, transfers every group that another node could lead, so that the stop causes no election. */
  async handOverAll(): Promise<void> {
    const groups = [...this.#host.groups].filter(({ leadership }) => leadership.isLeader);
    await Promise.allSettled(this.#plan(groups, 'shutdown').map((move) => this.carryOut(move, 'shutdown')));
  }

  /** Implements GroupHandle.handOver. */
  async handOver(group: LedGroup, reason: Reason, among?: Preference['among']): Promise<void> {
    if (!group.leadership.isLeader) throw errors.notLeader();
    const to = this.choose(group, reason, { among });
    if (to === undefined) throw errors.badLeaderTransferee();
    await this.carryOut({ group, to }, reason);
  }

  /** Resolves when the target leads. A failure is logged and counted against the target, and then rejects. */
  async carryOut({ group, to }: Move, reason: Reason): Promise<void> {
    const { logger } = this.#host.runtime;
    const fields = { group: group.id, to: to.toString(16), reason };
    const tenure = this.#tenures.get(group.id);
    if (tenure !== undefined) tenure.isTransferring = true;
    try {
      await group.transferLeadership(to);
      this.#backoff.transferred(to);
      logger.info(fields, 'transferred leadership');
    } catch (error) {
      this.#backoff.failed(to);
      if (tenure !== undefined) tenure.failedAtBeat = tenure.beats;
      logger[reason === 'balancing' ? 'info' : 'warn'](
        { ...fields, error: String(error) },
        'leadership transfer failed',
      );
      throw error;
    } finally {
      if (tenure !== undefined) tenure.isTransferring = false;
    }
  }
}
