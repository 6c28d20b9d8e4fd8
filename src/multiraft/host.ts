// Runs all Raft groups of a node. The groups share one tick timer, one processing pass per event-loop tick and one
// stream per peer.

import type { BeatInit, PeerCall, SpaceReport } from '../../proto/gen/peer.js';
import { FIRST_PARTITION, SYSTEM_GROUP } from '../../proto/slots.js';
import { electionTicks, hasLeases, type NodeConfig, TICKS_PER_HEARTBEAT, upgradeFinishAfterMs } from '../config.js';
import { errors, InvariantViolation, RpcError } from '../errors.js';
import { limits } from '../limits.js';
import { MessageType, type NodeId } from '../raft/raft-types.js';
import type { Tracer } from '../rpc/tracer.js';
import type { Random, Runtime, Timer } from '../runtime/ports.js';
import type { DiskMonitor } from '../storage/disk-monitor.js';
import type { LogBudget } from '../storage/log-budget.js';
import { ClosedRevisionBroadcast } from './closed-revision-broadcast.js';
import { DiskPolicy } from './disk-policy.js';
import { PeerMethod } from './group-handle.js';
import { Connectivity } from './leadership/connectivity.js';
import { LeaderBalancer } from './leadership/leader-balancer.js';
import { logLeaders } from './leadership/leader-log.js';
import type { SpareVoters } from './leadership/spare-voters.js';
import { TransferDriver } from './leadership/transfer-driver.js';
import { TransferRequests } from './leadership/transfer-requests.js';
import { Pauses } from './pauses.js';
import type { Liveness } from './quiescence/liveness.js';
import { Group } from './replica/group.js';
import type { GroupHost } from './replica/group-host.js';
import type { GroupParts } from './replica/replica-context.js';
import { SeenRevision } from './seen-revision.js';
import { startPeerSpans } from './timing/peer-spans.js';
import type { Peer, ReplyFn } from './transport/peer.js';
import { type PeerAddress, Transport, type TransportEvents } from './transport/transport.js';
import type { GroupMessage } from './transport/wire.js';
import { WriteRounds } from './write-rounds.js';

const NO_GROUPS: readonly Group[] = [];

export interface HostOptions {
  readonly self: NodeId;
  readonly clusterId: bigint;
  /** The cluster's number of partitions. */
  readonly partitions: number;
  readonly grows: boolean;
  readonly runtime: Runtime;
  readonly config: NodeConfig;
  readonly disk: DiskMonitor;
  readonly logBudget: LogBudget;
  /** Undefined unless tracing is enabled. */
  readonly tracer?: Tracer | undefined;
  /** Called once, on a fatal error. */
  readonly onFailure: (error: Error) => void;
  /** Responds to a query from a node that need not be a peer. */
  readonly onQuery: TransportEvents['query'];
  /** Called when a peer reports that this member was removed. */
  readonly onRemoved: TransportEvents['removed'];
}

export class MultiRaft implements GroupHost<Group> {
  readonly self: NodeId;
  readonly runtime: Runtime;
  readonly transport: Transport;
  readonly tracer: Tracer | undefined;
  readonly seen = new SeenRevision();
  readonly rounds: WriteRounds;
  readonly disks: DiskPolicy;
  readonly pauses: Pauses;
  readonly links: Connectivity = new Connectivity(this);
  /** Set when the node's services are created. */
  spareVoters: SpareVoters | undefined;
  space: { readonly recent: SpaceReport } | undefined;
  historyBound: GroupHost<Group>['historyBound'];
  readonly transfers: TransferDriver = new TransferDriver(this);
  /** The election timeout in Raft ticks. */
  readonly electionTicks: number;
  readonly #tickMs: number;
  readonly #transferRequests: TransferRequests;
  readonly #options: HostOptions;
  readonly #groups = new Map<number, Group>();
  /** Groups that get ticks, which are those that are not quiescent. */
  readonly #awake = new Set<Group>();
  /** Groups that have work to do at the end of this event-loop tick. */
  #due = new Set<Group>();
  #scheduled = false;
  /** True while groups are being processed. Their messages are flushed right afterwards. */
  #isProcessing = false;
  #timer: Timer | undefined;
  #ticks = 0;
  /** When a routing change was last seen to be pending. */
  #routingPendingMs = Number.NEGATIVE_INFINITY;
  #tickedAtMs = 0;
  /** Raft ticks per timer firing. */
  #stride = 1;
  /** The largest stride in use since the last firing. */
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
    this.tracer = options.tracer;
    this.#options = options;
    this.pauses = new Pauses(options.runtime.clock);
    this.rounds = new WriteRounds(options.runtime);
    this.electionTicks = electionTicks(options.config);
    this.disks = new DiskPolicy(this, options.disk);
    this.#tickMs = options.config.heartbeatMs / TICKS_PER_HEARTBEAT;
    this.#transferRequests = new TransferRequests(options.runtime, options.config);
    this.transport = new Transport(
      {
        ...options,
        silentTicksMax: this.electionTicks,
        silenceMs: options.config.electionMs,
        keepsPromises: hasLeases(options.config),
        finishAfterMs: upgradeFinishAfterMs(options.config),
      },
      {
        raft: (received) => this.#raft(received),
        call: (from, call) => this.#call(from, call),
        beatFor: (liveness) => this.#beatFor(liveness),
        up: () => this.#eachGroup((group) => group.connected()),
        down: (peer) => this.#eachGroup((group) => group.peerDown(peer)),
        wantsFlush: () => this.schedule(),
        query: options.onQuery,
        removed: options.onRemoved,
      },
    );
    this.#balancer = new LeaderBalancer(this, this.transfers);
    this.#broadcast = new ClosedRevisionBroadcast(this);
  }

  get random(): Random {
    return this.runtime.random;
  }

  /**
   * How long a peer must have been connected to count as healthy. It is an election timeout more than etcd's rule
   * requires, because other nodes may start counting slightly later.
   */
  get healthyTicks(): number {
    return Math.ceil(limits.healthyAfterMs / this.#tickMs) + this.electionTicks;
  }

  /** True if this node is about to stop or must not lead. Other nodes then transfer no leadership to it. */
  get leaving(): boolean {
    return this.#leaving || this.#declinesLeadership || this.disks.declinesLeadership;
  }

  /** Raft ticks since this node started. */
  get ticks(): number {
    return this.#ticks;
  }

  /**
   * Ticks since all groups that this node leads last sent their heartbeats together; always 0 on a node with one group.
   */
  get heartbeatPhase(): number {
    return this.hostsMany ? this.#ticks % TICKS_PER_HEARTBEAT : 0;
  }

  /** Heartbeat intervals per election timeout. */
  get beatsPerElection(): number {
    return Math.ceil(this.electionTicks / TICKS_PER_HEARTBEAT);
  }

  get isSinglePartition(): boolean {
    return this.#groups.get(SYSTEM_GROUP)?.store.routing.numbersItself === true;
  }

  /** A second split begins at one of the next load samples. */
  get isChangingRouting(): boolean {
    return (
      this.runtime.clock.monotonicMs() - this.#routingPendingMs < limits.growthSamplesToSplit * limits.growthSampleMs
    );
  }

  /** Whether this node hosts more than one group. */
  get hostsMany(): boolean {
    return this.#groups.size > 1;
  }

  /** This node's recent utilization, from 0 to 1; undefined if leader balancing must ignore load. */
  get busy(): number | undefined {
    return this.#options.config.gatherLeaders === false ? undefined : this.runtime.workload.busy;
  }

  /** The number of groups that this node leads. */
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
    // The process may open another node, which needs the port.
    if (this.#closed) return this.transport.close();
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

  /**
   * S14: the seconds for which this node or a peer remains cold after its start, rounded up. It is 0 for a warm member
   * and for one that is not connected.
   */
  coldSeconds(node: NodeId): number {
    const peer = this.peer(node);
    if (node !== this.self && peer?.up !== true) return 0;
    const uptimeMs = this.runtime.clock.monotonicMs() - (peer ?? this.transport).runsSinceMs;
    return Math.max(0, Math.ceil((limits.coldAfterStartMs - uptimeMs) / 1_000));
  }

  /** L5: whether `node` is outside the region that a placement rule or the sequencer's pin prefers for the leader. */
  isOutsideLeaderRegion(group: number, node: NodeId): boolean {
    const store = this.#groups.get(SYSTEM_GROUP)?.store;
    const isSequencer = group === SYSTEM_GROUP || (group === FIRST_PARTITION && this.isSinglePartition);
    const wanted =
      (isSequencer ? store?.placement.sequencerRegion : store?.placement.regions.get(group)?.leaderRegion) ?? '';
    return wanted !== '' && store?.memberTable.regions.get(node) !== wanted;
  }

  /** Tells peers to transfer no more leadership to this node, because it is about to stop or be removed. */
  leave(): void {
    this.#leaving = true;
    for (const peer of this.peers) peer.beat();
  }

  /** Like `leave`, but reversible. */
  declineLeadership(declines: boolean): void {
    this.#declinesLeadership = declines;
    for (const peer of this.peers) peer.beat();
  }

  /** Before a planned stop, transfers leadership of every group that another node could lead. */
  async handOver(): Promise<void> {
    this.leave();
    await this.transfers.handOverAll();
  }

  /** Starts or stops Raft ticks for the group. */
  needsTicks(group: Group, needed: boolean): void {
    if (needed) this.#awake.add(group);
    else this.#awake.delete(group);
    this.#pace();
  }

  /**
   * Schedules a processing pass at the end of this event-loop tick, which does the pending work of `group` (if given)
   * and flushes messages to peers.
   */
  schedule(group?: Group): void {
    if (group !== undefined) this.#due.add(group);
    if (this.#scheduled || this.#closed || (this.#isProcessing && group === undefined)) return;
    this.#scheduled = true;
    this.runtime.timers.defer(() => {
      this.#scheduled = false;
      this.#process();
    });
  }

  /** Stops the node after a fatal error, because its state can no longer be trusted. */
  fail(error: unknown): void {
    if (this.#failed) return;
    this.#failed = true;
    this.#closed = true;
    this.#timer?.cancel();
    this.rounds.close();
    this.#options.onFailure(Error.isError(error) ? error : new Error(String(error)));
  }

  async close(): Promise<void> {
    this.#timer?.cancel();
    if (!this.#failed) this.#process();
    this.#closed = true;
    this.rounds.close();
    await this.transport.close();
    await this.transport.admission?.close();
    await Promise.all([...this.#groups.values()].map((group) => group.close()));
  }

  /** Sets the listener that reports to the metrics how late each tick is. */
  onTick(fn: (lateMs: number) => void): void {
    this.#onTick = fn;
  }

  /**
   * While all groups are quiescent, the timer fires only once per heartbeat interval and runs that interval's ticks
   * together. Otherwise ticks would be most of an idle node's work.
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

  /**
   * Runs the ticks that are due. A late timer catches up by one heartbeat interval, so that a busy leader sends
   * heartbeats in every event-loop tick. It skips the rest, since a paused process has not read its messages yet.
   */
  #advance(): void {
    if (this.#closed) return;
    const tickMs = this.#tickMs;
    const nowMs = this.runtime.clock.monotonicMs();
    const passedMs = nowMs - this.#tickedAtMs;
    this.#tickedAtMs = nowMs;
    this.#onTick?.(Math.max(0, passedMs - this.#stride * tickMs));
    const wasIdle = this.#strideMax > 1;
    this.#strideMax = this.#stride;
    const ticks = Math.min(TICKS_PER_HEARTBEAT, (wasIdle ? Math.round : Math.floor)(passedMs / tickMs));
    this.pauses.tick(Math.max(1, ticks) * tickMs, TICKS_PER_HEARTBEAT * tickMs);
    for (let i = 1; i < ticks; i++) this.#tick(wasIdle ? NO_GROUPS : this.#awake);
    this.#tick(this.#awake);
  }

  #tick(awake: Iterable<Group>): void {
    if (this.#closed) return;
    this.#ticks++;
    try {
      this.transport.tick(this.#tickMs);
      const interval = this.#ticks % TICKS_PER_HEARTBEAT === 0;
      if (interval) this.disks.beat();
      if (interval) this.#limitLogs();
      if (interval) this.links.beat();
      if (interval) this.transfers.beat();
      // Node heartbeats replace those of idle groups. A node with one group sends none: between all nodes they would
      // cost more than the group's own heartbeats.
      const beats = interval && this.hostsMany;
      if (beats) for (const group of awake) group.beat();
      for (const group of awake) group.tick();
      if (beats && this.#groups.get(SYSTEM_GROUP)?.store.routing.table.pending)
        this.#routingPendingMs = this.runtime.clock.monotonicMs();
      if (beats) this.#balancer.beat();
      if (beats) this.#broadcast.beat();
      // An idle node does not tick again before the next heartbeat, so it cannot defer sending this one.
      const isPatient = this.#awake.size > 0;
      // Even with one group, a node repeats that it declines leadership, because a peer forgets that when it reconnects.
      if (beats || (interval && this.leaving)) for (const peer of this.peers) peer.beat(isPatient);
      if (interval) for (const group of this.#groups.values()) group.expire();
    } catch (error) {
      this.fail(error);
    }
  }

  #limitLogs(): void {
    const shareOf = this.#options.logBudget.check();
    if (shareOf !== undefined) for (const group of this.#groups.values()) group.limitLog(shareOf);
  }

  get #hasCongestedLink(): boolean {
    for (const { up, stream } of this.peers) if (up && stream?.hasBacklog === true) return true;
    return false;
  }

  get isAnyLinkCongested(): boolean {
    return this.#hasCongestedLink || this.livenesses.some(({ congested }) => congested);
  }

  #beatFor(liveness: Liveness): BeatInit {
    const beat = liveness.beat(this.leading, this.leaving, this.busy, this.disks.state);
    const report = this.space?.recent;
    const space = report === liveness.sentSpace ? undefined : report;
    liveness.sentSpace = report;
    return { ...beat, space, links: this.links.reportFor(liveness), congested: this.#hasCongestedLink };
  }

  #process(): void {
    if (this.#closed) return;
    const due = this.#due;
    this.#due = new Set();
    try {
      this.#isProcessing = true;
      for (const group of due) group.turn();
      this.#isProcessing = false;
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
    // The entries would pile up in memory. The leader sends them again once the disk has recovered.
    if (this.disks.stall !== undefined && received.message.type === MessageType.append) return;
    const group = this.#groups.get(received.group);
    const isTransfer = group !== undefined && received.message.type === MessageType.timeoutNow;
    if (isTransfer && !this.#transferRequests.accept(received, this.peer(received.message.from))) return;
    // Outside the `try`, so that a flaw ends the peer's stream and not this node.
    group?.check(received.message);
    try {
      group?.receive(received);
    } catch (error) {
      this.fail(error);
    }
  }

  /** Records spans for a request that traced client requests wait for. Proposals have spans of their own (WriteSpans). */
  #traced(call: PeerCall, reply: ReplyFn): ReplyFn {
    const { tracer } = this;
    if (tracer === undefined || call.traces.length === 0 || call.method === PeerMethod.propose) return reply;
    const end = startPeerSpans(tracer, this.runtime.clock, call, call.traces);
    return (error, body, isPatient) => {
      end(error);
      reply(error, body, isPatient);
    };
  }

  #call(from: NodeId, call: PeerCall): void {
    if (this.#closed) return;
    const peer = this.peer(from);
    if (peer === undefined) return;
    const group = this.#groups.get(call.group);
    const reply = this.#traced(call, peer.replier(call.id, call.group, call.method));
    if (group === undefined) return reply(errors.unknownGroup(call.group));
    try {
      if (call.method === PeerMethod.notice) this.#broadcast.serve(from, call.body, reply);
      else group.receiveCall(from, call, reply);
    } catch (error) {
      if (error instanceof RpcError) return reply(error);
      // A body that cannot be decoded ends the peer's stream.
      if (!(error instanceof InvariantViolation)) throw error;
      this.fail(error);
    }
  }
}
