// One replica of one group. It passes requests, ticks and peer messages to the Raft core; ReadyHandler carries out the
// core's output. All work happens in `turn`, which the host runs once at the end of an event-loop tick.

import type { PeerCall } from '../../../proto/gen/peer.js';
import type { RoutingTable } from '../../../proto/gen/routing.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import { isBulkKind } from '../../mvcc/format/command-table.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import type { ApplyResult } from '../../mvcc/state-machine-types.js';
import { message } from '../../raft/message.js';
import {
  type ConfChange,
  type Message,
  MessageType,
  NO_NODE,
  type NodeId,
  type ProposeResult,
  type RaftCore,
  type RaftStatus,
} from '../../raft/raft-types.js';
import { beginWait } from '../../rpc/call-record.js';
import { type GroupHandle, type Leadership, type OpenWork, PeerMethod } from '../group-handle.js';
import { hasWarmAndCold, ticksUntilCampaign } from '../leadership/election-order.js';
import { FirstElection } from '../leadership/first-election.js';
import type { Reason } from '../leadership/ranking.js';
import { transferLeadership } from '../leadership/transfer.js';
import { Quiescence } from '../quiescence/quiescence.js';
import { ReadServer } from '../remote/read-server.js';
import { ReplicaReader } from '../remote/replica-reader.js';
import { ReplicaTiming } from '../timing/replica-timing.js';
import { LeaderClient } from '../transport/leader-client.js';
import type { ReplyFn } from '../transport/peer.js';
import type { GroupMessage } from '../transport/wire.js';
import type { ClosedRevision } from './closed-revision.js';
import { ForcedLog } from './forced-log.js';
import type { GroupHost } from './group-host.js';
import { checkMessage } from './peer-input.js';
import { screenWrite } from './placed-writes.js';
import { Presence } from './presence.js';
import { Proposals } from './proposals.js';
import { Proposer } from './propose.js';
import { GroupReads } from './read.js';
import { ReadyHandler } from './ready-handler.js';
import type { GroupParts, ReplicaShared } from './replica-context.js';
import { retryTimer } from './retry-timer.js';
import { RevisionAssigner } from './revision-assigner.js';

export class Group implements GroupHandle {
  readonly id: number;
  readonly store: MvccStore;
  readonly raftLog: GroupHandle['raftLog'];
  readonly #host: GroupHost<Group>;
  readonly #raft: RaftCore;
  readonly #parts: GroupParts;
  readonly proposals: Proposals;
  readonly #proposer: Proposer;
  /** Undefined if the state machine assigns revisions itself. */
  readonly assigner: RevisionAssigner | undefined;
  readonly reads: GroupReads;
  readonly closed: ClosedRevision;
  readonly #ready: ReadyHandler;
  readonly #presence: Presence;
  readonly #quiescence: Quiescence;
  readonly #leader: LeaderClient;
  readonly reader: ReplicaReader;
  readonly forced: ForcedLog;
  readonly timing: ReplicaTiming;
  /** The reasons for which this replica does not lead. */
  readonly #abstains = new Set<string>();
  readonly #leadershipListeners: ((l: Leadership) => void)[] = [];
  #openWork: OpenWork | undefined;
  #leadership: Leadership = { term: 0, leader: NO_NODE, isLeader: false, ready: false };
  #closed = false;
  /** True while `turn` hands commands and reads to the core, just before it takes the core's output. */
  #isFeedingCore = false;
  /**
   * True while the replicas differ without a majority. They could evaluate a client's write differently, and the receiver
   * of a snapshot would break the tie with a mere copy, so there are neither.
   */
  isTied = false;
  leaderChanges = 0;
  readonly firstElection: FirstElection;
  callLeader: GroupHandle['callLeader'];
  readonly setLeaderHandler: GroupHandle['setLeaderHandler'];
  readonly #now = (): number => this.#host.runtime.clock.monotonicMs();
  readonly isLeased = (): boolean => this.reads.isLeased();
  readonly confirmLeadership: GroupHandle['confirmLeadership'] = (fn) => this.reads.confirmLeadership(fn);
  readonly limitLog: ReadyHandler['limitLog'] = (shareOf) => this.#ready.limitLog(shareOf);
  readonly truncateLog: ReadyHandler['truncateLog'] = (index) => this.#ready.truncateLog(index);
  readonly confirmState: GroupHandle['confirmState'] = () => this.reads.confirmState();
  readonly whenApplied = (index: number): Promise<void> => this.reads.whenApplied(index);

  constructor(parts: GroupParts, host: GroupHost<Group>) {
    this.id = parts.id;
    this.store = parts.store;
    this.raftLog = parts.log;
    this.#host = host;
    this.#parts = parts;
    this.#raft = parts.raft;
    this.firstElection = new FirstElection(parts, host);
    const { requestRevisions: ask } = parts;
    const { rounds } = host;
    this.timing = new ReplicaTiming(parts, host.tracer, this.#now);
    const { spans } = this.timing;
    this.proposals = new Proposals(host.self, host.runtime.random, this.#now, ask && rounds);
    this.#leader = new LeaderClient(parts.id, parts.raft, host);
    this.callLeader = this.#leader.call;
    this.setLeaderHandler = this.#leader.setHandler;
    const append = (term: number, data: readonly Uint8Array[]): ProposeResult => {
      if (parts.raft.term !== term) return { ok: false, reason: 'notLeader' };
      if (host.disks.stall !== undefined) return { ok: false, reason: 'diskStalled' };
      const outcome = parts.raft.propose(data);
      if (outcome.ok) spans?.appended(data, outcome.firstIndex, term);
      // Not after a refusal: requeued commands wait for a timer, and scheduling now would cause a busy loop.
      if (outcome.ok) this.#scheduleOutput();
      return outcome;
    };
    const after = host.runtime.timers.after.bind(host.runtime.timers);
    const applied = (): number => parts.store.revision;
    const screen = (command: Uint8Array): Uint8Array => screenWrite(command, parts.store.routing);
    this.assigner = ask && new RevisionAssigner({ ask, append, after, rounds, spans, applied, screen });
    parts.store.standby.onChange(() => void (parts.store.standby.isReadOnly && this.assigner?.refuseAll()));
    const replica = {
      group: parts.id,
      raft: parts.raft,
      store: parts.store,
      leader: this.#leader,
      assigner: this.assigner,
      seen: host.seen,
      spans,
      now: this.#now,
      schedule: () => host.schedule(this),
      retryLater: retryTimer(host.runtime.timers, () => host.schedule(this)),
    };
    this.#proposer = new Proposer({ ...replica, proposals: this.proposals, rounds, append, isHere: () => this.isHere });
    this.reads = new GroupReads({
      ...replica,
      openWork: () => this.#openWork,
      scheduleOutput: () => this.#scheduleOutput(),
    });
    this.closed = this.reads.closed;
    this.#quiescence = new Quiescence({
      group: parts.id,
      raft: parts.raft,
      liveness: (node) => host.peer(node)?.liveness,
      hasWork: () => this.proposals.size + this.reads.size + (this.assigner?.size ?? 0) > 0,
      isInstalling: () => this.#ready.installer.busy,
      ticks: () => host.ticks,
      needsTicks: (needed) => host.needsTicks(this, needed),
      respondToLeader: (leader, term) => {
        const response = message(MessageType.heartbeatResponse, leader, term, { from: host.self });
        host.peer(leader)?.sendRaft(parts.id, response, 0);
      },
      idleBeats: host.beatsPerElection,
    });
    const shared: ReplicaShared = {
      proposals: this.proposals,
      reads: this.reads,
      quiescence: this.#quiescence,
      isClosed: () => this.#closed,
      take: (message) => {
        this.#step(message, 0);
        this.turn();
      },
      needsTicks: (needed) => host.needsTicks(this, needed),
    };
    this.#ready = new ReadyHandler(parts, host, {
      ...shared,
      timing: this.timing,
      withholdsState: () => this.#abstains.size > 0 || this.isTied,
      updateLeadership: () => this.#updateLeadership(),
      scheduleIfDue: () => this.#scheduleIfDue(),
    });
    this.#presence = new Presence(parts, host, {
      ...shared,
      leader: this.#leader,
      ready: this.#ready,
      schedule: replica.schedule,
    });
    this.forced = new ForcedLog(parts, { ...shared, self: host.self, timers: host.runtime.timers });
    // These get the whole group, so they come after its other components.
    this.reader = new ReplicaReader(this, host.seen);
    if (ask !== undefined) {
      const { self, seen, runtime, disks, pauses } = host;
      const makeRoom = async (bytes: number): Promise<boolean> => host.historyBound?.makeRoom(bytes) ?? false;
      new ReadServer({ group: this, self, seen, runtime, disks, pauses, makeRoom, groups: () => host.groups });
    }
    parts.store.onApplied((command, result) => this.proposals.completed(command.request, result));
  }

  // ---- called by services ----

  propose(...args: Parameters<GroupHandle['propose']>): Promise<ApplyResult> {
    const [kind, payload, timeoutMs = limits.requestTimeoutMs, onlyInTerm, entry] = args;
    if (this.#closed) return Promise.reject(errors.stopped());
    if (this.isTied && isBulkKind(kind)) return Promise.reject(errors.corrupt());
    this.#host.schedule(this);
    const nowMs = this.#now();
    const wait = beginWait('proposal', this.id, nowMs);
    return this.proposals.add(kind, payload, nowMs + timeoutMs, onlyInTerm, entry, wait);
  }

  readIndex(timeoutMs: number = limits.requestTimeoutMs): Promise<number> {
    if (this.#closed) return Promise.reject(errors.stopped());
    if (this.#presence.isGone) return Promise.reject(errors.replicaGone());
    this.#host.schedule(this);
    const nowMs = this.#now();
    return this.reads.add(nowMs + timeoutMs, beginWait('readIndex', this.id, nowMs));
  }

  /** Like readIndex, but also works while services still read from the leader. */
  async catchUp(): Promise<void> {
    this.#host.schedule(this);
    await this.reads.add(this.#now() + limits.requestTimeoutMs);
  }

  get storedTerm(): number {
    return this.#ready.storedTerm;
  }

  get isStagingSnapshot(): boolean {
    return this.#ready.installer.isStaging;
  }

  /** Changes whenever the state is replaced by a snapshot, or discarded. */
  get stateGeneration(): number {
    return this.#parts.state.generation;
  }

  /** Whether this replica leads, and a follower that responds still needs an entry up to `index`. */
  isLogNeededUpTo(index: number): boolean {
    return (this.#raft.needs?.neededAfter ?? index) < index;
  }

  get leadership(): Leadership {
    return this.#leadership;
  }

  onLeadership(fn: (l: Leadership) => void): void {
    this.#leadershipListeners.push(fn);
  }

  /** Registers a listener for when the applied state may have advanced. */
  onVisible(fn: () => void): void {
    this.#ready.onVisible(fn);
  }

  /** Makes the leader wait for `work` before it declares that no more writes come at or below a revision. */
  closingWaitsFor(work: OpenWork): void {
    this.#openWork = work;
  }

  transferLeadership(to: NodeId): Promise<void> {
    return transferLeadership(this, to, this.#parts, this.#host, () => this.#closed);
  }

  handOver(reason: Reason, among?: (node: NodeId) => boolean): Promise<void> {
    return this.#host.transfers.handOver(this, reason, among);
  }

  /** While true for any reason, this replica does not lead and sends none of its state. See RaftCore.abstain. */
  abstain(abstains: boolean, reason = 'corruption'): void {
    if (this.#abstains.has(reason) === abstains) return;
    this.#abstains[abstains ? 'add' : 'delete'](reason);
    this.#quiescence.wake();
    this.#raft.abstain(this.#abstains.size > 0);
    this.#host.schedule(this);
  }

  status(): RaftStatus {
    return this.#raft.status();
  }

  get voters(): readonly NodeId[] {
    return this.store.confState.voters;
  }

  /** At the leader, appends a configuration change, which takes effect when it is applied. */
  changeConf(changes: readonly ConfChange[]): ProposeResult {
    const outcome = changes.length === 0 ? this.#raft.proposeLeaveJoint() : this.#raft.proposeConfChange(changes);
    if (outcome.ok) this.#host.schedule(this);
    return outcome;
  }

  // ---- replica placement, which Presence documents ----

  get isHere(): boolean {
    return this.#presence.isHere;
  }

  get isQuiet(): boolean {
    return this.#presence.isQuiet;
  }

  onMoved(fn: () => void): void {
    this.#presence.onMoved(fn);
  }

  setElsewhere(members: readonly NodeId[] | undefined): void {
    this.#presence.setElsewhere(members);
  }

  setDormant(dormant: boolean): Promise<void> {
    return this.#presence.setDormant(dormant);
  }

  found(term: number, voters: readonly NodeId[], routing: RoutingTable | undefined): Promise<void> {
    return this.#presence.found(term, voters, routing);
  }

  discard(): Promise<void> {
    return this.#presence.discard();
  }

  // ---- called by the host ----

  /** Not called while the group is quiescent. */
  tick(): void {
    if (!this.#presence.isDormant) this.#raft.tick();
    this.#scheduleIfDue();
  }

  /** Schedules a pass only if the core, a command or a read has work. Most ticks and heartbeats leave none. */
  #scheduleIfDue(): void {
    const core = this.#raft.hasReady() || this.#raft.leaderReady !== this.#leadership.ready;
    if (core || this.proposals.hasUnplaced || this.reads.wantsRound) this.#host.schedule(this);
  }

  /** Schedules a pass for new output of the core, unless the running pass is about to take it. */
  #scheduleOutput(): void {
    if (!this.#isFeedingCore) this.#host.schedule(this);
  }

  /** Called once per heartbeat interval, before its tick, unless the group is quiescent. */
  beat(): void {
    this.#quiescence.beat();
  }

  /** Fails the requests whose deadline has passed. */
  expire(): void {
    const now = this.#now();
    this.proposals.expire(now, errors.timeout);
    this.reads.expire(now);
    this.timing.spans?.expire();
    this.#leader.checkLeader();
    this.#scheduleIfDue();
  }

  /** Called when more voters may be reachable: the node has started, a peer has connected, or the group is new. */
  connected(): void {
    if (this.#presence.isDormant) return;
    this.firstElection.stand();
    this.#host.schedule(this);
  }

  peerDown(id: NodeId): void {
    this.#raft.peerLost(id, this.#campaignTicks);
    this.#raft.reportUnreachable(id);
    this.#host.schedule(this);
  }

  /** A node with one group campaigns after a few random ticks (0), unless warm voters must precede cold ones. */
  get #campaignTicks(): number {
    const { candidacy } = this.firstElection;
    return this.#host.hostsMany || hasWarmAndCold(candidacy) ? ticksUntilCampaign(candidacy) : 0;
  }

  /** Throws RangeError unless `receive` can take the message. */
  check(message: Message): void {
    checkMessage(message, this.#raft);
  }

  receive({ message, quiet, traces }: GroupMessage): void {
    if (this.#presence.isDormant) return;
    if (traces !== undefined) this.timing.spans?.received(message.entries, traces);
    this.#step(message, quiet);
    this.#scheduleIfDue();
  }

  #step(message: Message, quiet: number): void {
    this.#quiescence.stepping(message, quiet);
    this.#raft.step(message);
    this.#quiescence.stepped(message, quiet);
  }

  receiveCall(from: NodeId, call: PeerCall, reply: ReplyFn): void {
    switch (call.method) {
      case PeerMethod.propose:
        return this.#proposer.serve(call, reply);
      case PeerMethod.readIndex:
        return this.reads.serve(call, reply);
      case PeerMethod.snapshotChunk:
        if (this.#presence.isDormant) return reply(errors.replicaBeingRemoved());
        return this.#ready.installer.chunkFrom(from, call, reply);
      default:
        if (this.#abstains.size > 0 && this.#raft.role === 'leader' && call.method !== PeerMethod.stateHash)
          return reply(errors.notLeaderOfTerm());
        return this.#leader.serve(call, reply);
    }
  }

  /** Does all of this replica's pending work synchronously. Asynchronous work calls `schedule` when it completes. */
  turn(): void {
    if (this.#closed || this.#ready.installer.busy) return;
    this.#isFeedingCore = true;
    if (this.proposals.hasUnplaced) this.#proposer.place();
    this.reads.turn();
    this.#isFeedingCore = false;
    const moreToCome = this.assigner?.hasRequestInFlight === true;
    while (this.#raft.hasReady() && !this.#ready.installer.busy) this.#ready.handle(this.#raft.ready(moreToCome));
    this.#updateLeadership();
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#leader.close();
    this.#quiescence.close();
    this.#ready.close();
    this.proposals.close();
    this.reads.close();
    await this.#ready.stopApplying();
    await this.store.close();
  }

  #updateLeadership(): void {
    const raft = this.#raft;
    const now = this.#leadership;
    const isLeader = raft.role === 'leader';
    const ready = raft.leaderReady;
    if (now.term === raft.term && now.leader === raft.leader && now.isLeader === isLeader && now.ready === ready)
      return;
    if (now.leader !== raft.leader) {
      this.leaderChanges++;
      this.firstElection.hasHadLeader = true;
      this.reads.leaderChanged();
    }
    this.#leadership = { term: raft.term, leader: raft.leader, isLeader, ready };
    this.assigner?.lead(isLeader ? raft.term : 0);
    // E7: a partition that the log shows as locked for a two-phase commit stays locked under the new leader.
    if (ready) this.assigner?.open(raft.term, this.store.revision, this.store.txns.prepared !== undefined);
    for (const listener of this.#leadershipListeners) listener(this.#leadership);
    if (this.#presence.isGone) this.reads.fail(errors.replicaGone);
  }
}
