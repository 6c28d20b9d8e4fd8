// All groups of a node: one tick, one turn, one stream a peer.

import type { MemberAnswerInit, MemberQuery, PeerCall } from '../../proto/gen/peer.js';
import { SYSTEM_GROUP } from '../../proto/slots.js';
import { electionTicks, hasLeases, type NodeConfig, TICKS_PER_HEARTBEAT } from '../config.js';
import { Code, RpcError } from '../errors.js';
import { limits } from '../limits.js';
import type { NodeId } from '../raft/types.js';
import type { Random, Runtime, Timer } from '../runtime/ports.js';
import { ClosedRevisionBroadcast } from './closed-revision-broadcast.js';
import { LeaderBalancer, planHandOver } from './leadership/leader-balancer.js';
import { logLeaders } from './leadership/leader-log.js';
import type { Liveness } from './quiescence/liveness.js';
import { Group } from './replica/group.js';
import type { GroupParts } from './replica/parts.js';
import { SeenRevision } from './seen-revision.js';
import type { Peer } from './transport/peer.js';
import { type PeerAddress, Transport } from './transport/transport.js';
import type { GroupMessage } from './transport/wire.js';
import { PeerMethod } from './types.js';
import { WriteRounds } from './write-rounds.js';

const NOBODY: readonly Group[] = [];

export interface HostOptions {
  readonly self: NodeId;
  readonly clusterId: bigint;
  /** Of the cluster. */
  readonly partitions: number;
  readonly grows: boolean;
  readonly runtime: Runtime;
  readonly config: NodeConfig;
  /** Called once, when the node can not go on. */
  readonly onFailure: (error: Error) => void;
  /** Answers a node that is nobody's peer yet. */
  readonly onQuery: (query: MemberQuery) => MemberAnswerInit;
  /** A peer says that this member was removed. */
  readonly onRemoved: () => void;
}

export class MultiRaft {
  readonly self: NodeId;
  readonly runtime: Runtime;
  readonly transport: Transport;
  readonly seen = new SeenRevision();
  readonly rounds: WriteRounds;
  /** Election timeout. */
  readonly electionTicks: number;
  readonly #tickMs: number;
  readonly #options: HostOptions;
  readonly #groups = new Map<number, Group>();
  /** Groups that get ticks: those that are not quiet. */
  readonly #awake = new Set<Group>();
  /** Groups that have something to do at the end of this turn of the event loop. */
  #due = new Set<Group>();
  #scheduled = false;
  /** Groups are having their turns: what they send goes out right after. */
  #turning = false;
  #timer: Timer | undefined;
  #ticks = 0;
  #tickedAtMs = 0;
  /** Ticks from one call of the timer to the next. */
  #stride = 1;
  /** Ticks that the next call may stand for: of a pace that has changed since the last one, too. */
  #strideMax = 1;
  #onTick: ((lateMs: number) => void) | undefined;
  readonly #balancer: LeaderBalancer;
  readonly #broadcast: ClosedRevisionBroadcast;
  #leaving = false;
  #declinesLeadership = false;
  #failed = false;
  #closed = false;

  constructor(options: HostOptions) {
    this.self = options.self;
    this.runtime = options.runtime;
    this.#options = options;
    this.rounds = new WriteRounds(options.runtime);
    this.electionTicks = electionTicks(options.config);
    this.#tickMs = options.config.heartbeatMs / TICKS_PER_HEARTBEAT;
    this.transport = new Transport(
      {
        ...options,
        silentTicksMax: this.electionTicks,
        keepsPromises: hasLeases(options.config),
      },
      {
        raft: (received) => this.#raft(received),
        call: (from, call) => this.#call(from, call),
        selfBeat: () => ({ leading: this.leading, leaving: this.leaving, busy: this.busy }),
        up: () => this.#eachGroup((group) => group.connected()),
        down: (peer) => this.#eachGroup((group) => group.peerDown(peer)),
        wantsFlush: () => this.schedule(),
        query: (query) => options.onQuery(query),
        removed: () => options.onRemoved(),
      },
    );
    this.#balancer = new LeaderBalancer(this);
    this.#broadcast = new ClosedRevisionBroadcast(this);
  }

  get random(): Random {
    return this.runtime.random;
  }

  /** The others count the same connection from a moment later: so an election timeout more than etcd's rule asks for. */
  get healthyTicks(): number {
    return Math.ceil(limits.healthyAfterMs / this.#tickMs) + this.electionTicks;
  }

  /** This node is about to stop, or must not lead: the others hand no leadership to it. */
  get leaving(): boolean {
    return this.#leaving || this.#declinesLeadership;
  }

  /** Ticks of this node so far. */
  get ticks(): number {
    return this.#ticks;
  }

  /** Ticks since the moment at which all groups that this node leads sent heartbeats; 0 for one that is alone. */
  get heartbeatPhase(): number {
    return this.hostsMany ? this.#ticks % TICKS_PER_HEARTBEAT : 0;
  }

  /** Heartbeat intervals in an election timeout. */
  get beatsPerElection(): number {
    return Math.ceil(this.electionTicks / TICKS_PER_HEARTBEAT);
  }

  get isOfOne(): boolean {
    return this.#groups.get(SYSTEM_GROUP)?.store.routing.numbersItself === true;
  }

  /** More than one group. */
  get hostsMany(): boolean {
    return this.#groups.size > 1;
  }

  /** The share of time for which this node has worked lately, from 0 to 1. Undefined: leaders are not to go by it. */
  get busy(): number | undefined {
    return this.#options.config.gatherLeaders === false ? undefined : this.runtime.workload.busy;
  }

  /** Groups that this node leads. */
  get leading(): number {
    let count = 0;
    for (const group of this.#groups.values()) if (group.leadership.isLeader) count++;
    return count;
  }

  get groups(): Iterable<Group> {
    return this.#groups.values();
  }

  addGroup(parts: GroupParts): Group {
    const group = new Group(parts, this);
    this.#groups.set(parts.id, group);
    logLeaders(group, this.runtime.logger);
    if (!group.isQuiet) this.#awake.add(group);
    return group;
  }

  async start(listen: readonly string[], peers: readonly PeerAddress[]): Promise<void> {
    await this.transport.admission?.prepare();
    if (this.#closed) return;
    await this.transport.listen(listen);
    for (const peer of peers) this.transport.add(peer);
    this.#tickedAtMs = this.runtime.clock.monotonicMs();
    this.#setPace(1);
    this.#eachGroup((group) => group.connected());
  }

  peer(id: NodeId): Peer | undefined {
    return this.transport.peers.get(id);
  }

  get peers(): Iterable<Peer> {
    return this.transport.peers.values();
  }

  get livenesses(): Liveness[] {
    return [...this.transport.peers.values()].map((peer) => peer.liveness);
  }

  /** Undefined while `node` is not connected. */
  liveness(node: NodeId): Liveness | undefined {
    const peer = this.peer(node);
    return peer?.up === true ? peer.liveness : undefined;
  }

  moved(group: number, to: NodeId, error: unknown): void {
    const { logger } = this.runtime;
    const fields = { group, to: to.toString(16) };
    if (error === undefined) logger.info(fields, 'handed a group over to a node that leads fewer');
    else logger.info({ ...fields, error: String(error) }, 'a group was not handed over');
  }

  /** Tells the others that this node wants no more leadership: it is about to stop, or to be removed. */
  leave(): void {
    this.#leaving = true;
    for (const peer of this.peers) peer.beat();
  }

  /** Like `leave`, but it can be taken back. */
  declineLeadership(declines: boolean): void {
    this.#declinesLeadership = declines;
    for (const peer of this.peers) peer.beat();
  }

  /** Before a planned stop: every group that another node could lead is handed over. */
  async handOver(): Promise<void> {
    this.leave();
    const transfers = planHandOver(this).map(async ({ group, to }) => {
      await group.transferLeadership(to).catch((error: unknown) => {
        this.runtime.logger.warn({ group: group.id, error: String(error) }, 'leadership was not handed over');
      });
    });
    await Promise.all(transfers);
  }

  /** Whether the group is to get ticks. */
  needsTicks(group: Group, needed: boolean): void {
    if (needed) this.#awake.add(group);
    else this.#awake.delete(group);
    this.#pace();
  }

  /** Whatever happened in this turn of the event loop is handled together at its end; of `group`, too, if it is given. */
  schedule(group?: Group): void {
    if (group !== undefined) this.#due.add(group);
    if (this.#scheduled || this.#closed || (this.#turning && group === undefined)) return;
    this.#scheduled = true;
    this.runtime.timers.defer(() => {
      this.#scheduled = false;
      this.#turn();
    });
  }

  /** The node must stop: it can not vouch for its state any more. */
  fail(error: unknown): void {
    if (this.#failed) return;
    this.#failed = true;
    this.#closed = true;
    this.#timer?.cancel();
    this.rounds.close();
    this.#options.onFailure(error instanceof Error ? error : new Error(String(error)));
  }

  async close(): Promise<void> {
    this.#timer?.cancel();
    if (!this.#failed) this.#turn();
    this.#closed = true;
    this.rounds.close();
    await this.transport.close();
    await this.transport.admission?.close();
    await Promise.all([...this.#groups.values()].map((group) => group.close()));
  }

  /** For the metrics: how late ticks come. */
  onTick(fn: (lateMs: number) => void): void {
    this.#onTick = fn;
  }

  /**
   * While all groups are quiet, the ticks between two beats come together with the beat: else they would be most of what an
   * idle node does.
   */
  #pace(): void {
    const stride = this.hostsMany && this.#awake.size === 0 ? TICKS_PER_HEARTBEAT : 1;
    if (stride === this.#stride || this.#timer === undefined || this.#closed) return;
    this.#setPace(stride);
  }

  #setPace(stride: number): void {
    this.#stride = stride;
    this.#strideMax = Math.max(this.#strideMax, stride);
    this.#timer?.cancel();
    this.#timer = this.runtime.timers.every(stride * this.#tickMs, () => this.#advance());
  }

  /** A process that stood still makes up for no ticks: it can not know what it missed. */
  #advance(): void {
    if (this.#closed) return;
    const tickMs = this.#tickMs;
    const nowMs = this.runtime.clock.monotonicMs();
    const passedMs = nowMs - this.#tickedAtMs;
    this.#tickedAtMs = nowMs;
    this.#onTick?.(Math.max(0, passedMs - this.#stride * tickMs));
    const ticks = Math.min(this.#strideMax, Math.max(1, Math.round(passedMs / tickMs)));
    this.#strideMax = this.#stride;
    // Nobody was awake during the earlier ones.
    for (let i = 1; i < ticks; i++) this.#tick(NOBODY);
    this.#tick(this.#awake);
  }

  #tick(awake: Iterable<Group>): void {
    if (this.#closed) return;
    this.#ticks++;
    try {
      for (const peer of this.peers) peer.tick();
      const interval = this.#ticks % TICKS_PER_HEARTBEAT === 0;
      // A group that is alone gains nothing: beats between all nodes would cost more than its heartbeats.
      const beats = interval && this.hostsMany;
      if (beats) for (const group of awake) group.beat();
      for (const group of awake) group.tick();
      if (beats) this.#balancer.beat();
      if (beats) this.#broadcast.beat();
      // While the node is idle the next tick is that of the next beat.
      const isPatient = this.#awake.size > 0;
      if (beats) for (const peer of this.peers) peer.beat(isPatient);
      if (interval) for (const group of this.#groups.values()) group.expire();
    } catch (error) {
      this.fail(error);
    }
  }

  #turn(): void {
    if (this.#closed) return;
    const due = this.#due;
    this.#due = new Set();
    try {
      this.#turning = true;
      for (const group of due) group.turn();
      this.#turning = false;
      for (const peer of this.peers) peer.flush();
    } catch (error) {
      this.fail(error);
    }
  }

  #eachGroup(fn: (group: Group) => void): void {
    if (this.#closed) return;
    try {
      for (const group of this.#groups.values()) fn(group);
    } catch (error) {
      this.fail(error);
    }
  }

  #raft(received: GroupMessage): void {
    if (this.#closed) return;
    try {
      this.#groups.get(received.group)?.receive(received);
    } catch (error) {
      this.fail(error);
    }
  }

  #call(from: NodeId, call: PeerCall): void {
    if (this.#closed) return;
    const peer = this.peer(from);
    if (peer === undefined) return;
    const reply = peer.replier(call.id);
    const group = this.#groups.get(call.group);
    if (group === undefined) return reply(new RpcError(Code.notFound, `peer: no group ${call.group} here`));
    try {
      if (call.method === PeerMethod.notice) this.#broadcast.serve(from, call.body, reply);
      else group.receiveCall(from, call, reply);
    } catch (error) {
      // A malformed body is the caller's fault; anything else is a broken invariant here.
      if (error instanceof RpcError) return reply(error);
      this.fail(error);
    }
  }
}
