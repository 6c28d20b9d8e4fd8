// One replica of one group: joins the consensus core, its log, its state machine and the peers.
// All work happens in `turn`, which the host runs once at the end of an event-loop turn.

import type { PeerCall } from '../../../proto/gen/peer.js';
import type { RoutingTable } from '../../../proto/gen/routing.js';
import { Code, errors, invariant, RpcError } from '../../errors.js';
import { limits } from '../../limits.js';
import type { MvccStore } from '../../mvcc/store.js';
import type { ApplyResult } from '../../mvcc/types.js';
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
  type Ready,
  type SnapshotMeta,
} from '../../raft/types.js';
import { poll } from '../../runtime/poll.js';
import type { MultiRaft } from '../host.js';
import { ticksToStand } from '../leadership/election-order.js';
import { FirstElection } from '../leadership/first-election.js';
import { Quiescence } from '../quiescence/quiescence.js';
import { ReadServer } from '../remote/read-server.js';
import { ReplicaReader } from '../remote/replica-reader.js';
import { LeaderClient, RETRY_MS } from '../transport/leader-client.js';
import type { Peer, ReplyFn } from '../transport/peer.js';
import type { GroupMessage } from '../transport/wire.js';
import { type GroupHandle, type Leadership, type OpenWork, PeerMethod } from '../types.js';
import type { ClosedRevision } from './closed-revision.js';
import type { GroupParts } from './parts.js';
import { Proposals, Proposer } from './propose.js';
import { GroupReads } from './read.js';
import { Appender, Applier } from './replicate.js';
import { RevisionAssigner } from './revision-assigner.js';
import { Installer, SnapshotSender } from './snapshot.js';

export class Group implements GroupHandle {
  readonly id: number;
  readonly store: MvccStore;
  readonly #host: MultiRaft;
  readonly #raft: RaftCore;
  readonly #parts: GroupParts;
  readonly proposals: Proposals;
  readonly #proposer: Proposer;
  /** Undefined: the state machine gives writes their revisions. */
  readonly assigner: RevisionAssigner | undefined;
  readonly reads: GroupReads;
  readonly closed: ClosedRevision;
  readonly #applier: Applier;
  readonly #appender: Appender;
  readonly #snapshots: SnapshotSender;
  readonly #installer: Installer;
  readonly #quiescence: Quiescence;
  readonly #leader: LeaderClient;
  readonly reader: ReplicaReader;
  /** The replica takes part, and serves this node's services. */
  #here = true;
  #dormant = false;
  #abstains = false;
  readonly #movedListeners: (() => void)[] = [];
  readonly #leadershipListeners: ((l: Leadership) => void)[] = [];
  readonly #visibleListeners: (() => void)[] = [];
  #openWork: OpenWork | undefined;
  #leadership: Leadership = { term: 0, leader: NO_NODE, isLeader: false, ready: false };
  #appliedTerm: number;
  #retryArmed = false;
  #closed = false;
  leaderChanges = 0;
  readonly firstElection: FirstElection;
  callLeader: GroupHandle['callLeader'];
  readonly setLeaderHandler: GroupHandle['setLeaderHandler'];
  readonly isLeased = (): boolean => this.reads.isLeased();
  readonly confirmState = (): Promise<void> => this.reads.confirmState();
  readonly whenApplied = (index: number): Promise<void> => this.reads.whenApplied(index);

  constructor(parts: GroupParts, host: MultiRaft) {
    this.id = parts.id;
    this.store = parts.store;
    this.#host = host;
    this.#parts = parts;
    this.#raft = parts.raft;
    this.#appliedTerm = parts.store.appliedTerm;
    this.firstElection = new FirstElection(parts, host);
    const { askRevisions } = parts;
    const { rounds } = host;
    this.proposals = new Proposals(host.self, host.runtime.random, () => this.#now(), askRevisions && rounds);
    this.#leader = new LeaderClient(parts.id, parts.raft, host);
    this.callLeader = this.#leader.call;
    this.setLeaderHandler = this.#leader.setHandler;
    this.reader = new ReplicaReader(this, host.seen);
    if (askRevisions !== undefined) {
      const { self, seen, runtime } = host;
      new ReadServer({ group: this, self, seen, runtime, groups: () => host.groups });
    }
    const append = (term: number, data: readonly Uint8Array[]): ProposeResult => {
      if (parts.raft.term !== term) return { ok: false, reason: 'notLeader' };
      const outcome = parts.raft.propose(data);
      // Not after a refusal: what is put back waits for a timer, and a turn of its own would go round in circles.
      if (outcome.ok) host.schedule(this);
      return outcome;
    };
    const after = host.runtime.timers.after.bind(host.runtime.timers);
    this.assigner =
      askRevisions &&
      new RevisionAssigner({ ask: askRevisions, append, after, rounds, applied: () => parts.store.revision });
    const replica = {
      group: parts.id,
      raft: parts.raft,
      store: parts.store,
      leader: this.#leader,
      assigner: this.assigner,
      seen: host.seen,
      now: () => this.#now(),
      schedule: () => host.schedule(this),
      retryLater: () => this.#retryLater(),
    };
    this.#proposer = new Proposer({ ...replica, proposals: this.proposals, rounds, append, isHere: () => this.#here });
    this.reads = new GroupReads({ ...replica, openWork: () => this.#openWork });
    this.closed = this.reads.closed;
    this.#applier = new Applier(parts.raft, parts.store, {
      visible: () => this.#applied(),
      // Its voters must be able to elect each other by it, whatever of the commit index is lost when all of them fail.
      configured: () => parts.state.sync(),
      failed: (error) => host.fail(error),
    });
    this.#snapshots = new SnapshotSender(parts.id, parts.store, host.runtime);
    this.#appender = new Appender(parts, {
      send: (message) => this.#send(message),
      stepped: () => this.#scheduleIfDue(),
      fail: (error) => host.fail(error),
    });
    this.#installer = new Installer(parts, {
      self: host.self,
      timers: host.runtime.timers,
      take: (message) => {
        this.#step(message, 0);
        this.turn();
      },
      drain: () => this.#applier.drain(),
    });
    this.#quiescence = new Quiescence({
      group: parts.id,
      raft: parts.raft,
      liveness: (node) => host.peer(node)?.liveness,
      hasWork: () => this.proposals.size + this.reads.size + (this.assigner?.size ?? 0) > 0,
      isInstalling: () => this.#installer.busy,
      ticks: () => host.ticks,
      needsTicks: (needed) => host.needsTicks(this, needed),
      answerLeader: (leader, term) => {
        const answer = message(MessageType.heartbeatResponse, leader, term, { from: host.self });
        host.peer(leader)?.sendRaft(parts.id, answer, 0);
      },
      idleBeats: host.beatsPerElection,
    });
    parts.store.onApplied((command, result) => this.proposals.answered(command.request, result));
  }

  // ---- what services call ----

  propose(...asked: Parameters<GroupHandle['propose']>): Promise<ApplyResult> {
    const [kind, payload, timeoutMs = limits.requestTimeoutMs, onlyInTerm, entry] = asked;
    if (this.#closed) return Promise.reject(errors.stopped());
    this.#host.schedule(this);
    return this.proposals.add(kind, payload, this.#now() + timeoutMs, onlyInTerm, entry);
  }

  readIndex(timeoutMs: number = limits.requestTimeoutMs): Promise<number> {
    if (this.#closed) return Promise.reject(errors.stopped());
    if (this.#isGone) return Promise.reject(errors.replicaGone());
    this.#host.schedule(this);
    return this.reads.add(this.#now() + timeoutMs);
  }

  confirmLeadership(): Promise<void> {
    return this.reads.confirmLeadership();
  }

  get leadership(): Leadership {
    return this.#leadership;
  }

  onLeadership(fn: (l: Leadership) => void): void {
    this.#leadershipListeners.push(fn);
  }

  /** Called whenever the applied state may have moved on. */
  onVisible(fn: () => void): void {
    this.#visibleListeners.push(fn);
  }

  /** From now on closing a revision waits for `work`, too. */
  closingWaitsFor(work: OpenWork): void {
    this.#openWork = work;
  }

  async transferLeadership(to: NodeId): Promise<void> {
    if (!this.#leadership.isLeader) throw errors.notLeader();
    const isVoter = this.#raft.status().conf.voters.includes(to);
    if (!isVoter || to === this.#host.self) throw errors.badLeaderTransferee();
    if (!this.#raft.transferLeadership(to).ok) throw errors.notLeader();
    this.#host.schedule(this);
    const hasEnded = (): boolean => this.#leadership.leader === to || this.#closed;
    if (!(await poll(this.#host.runtime, hasEnded, 5, this.#parts.electionMs * 2))) throw errors.timeout();
    if (this.#leadership.leader !== to) throw errors.stopped();
  }

  /** While true, this replica does not lead and gives none of its state to other members. See RaftCore.abstain. */
  abstain(abstains: boolean): void {
    if (this.#abstains === abstains) return;
    this.#abstains = abstains;
    this.#quiescence.wake();
    this.#raft.abstain(abstains);
    this.#host.schedule(this);
  }

  status(): RaftStatus {
    return this.#raft.status();
  }

  get voters(): readonly NodeId[] {
    return this.store.confState.voters;
  }

  /** At the leader: appends a change of the configuration, which takes effect when it is applied. */
  changeConf(changes: readonly ConfChange[]): ProposeResult {
    const outcome = changes.length === 0 ? this.#raft.proposeLeaveJoint() : this.#raft.proposeConfChange(changes);
    if (outcome.ok) this.#host.schedule(this);
    return outcome;
  }

  // ---- where the group is ----

  get isHere(): boolean {
    return this.#here;
  }

  onMoved(fn: () => void): void {
    this.#movedListeners.push(fn);
  }

  /** Undefined: the replica here takes part and has caught up. Else the members that hold the group, as far as is known. */
  setElsewhere(members: readonly NodeId[] | undefined): void {
    this.#leader.elsewhere = members;
    if (this.#here === (members === undefined)) return;
    this.#here = members === undefined;
    if (this.#isGone) this.reads.fail(errors.replicaGone);
    this.#host.schedule(this);
    for (const listener of this.#movedListeners) listener();
  }

  /** As readIndex, also while services read elsewhere. */
  async catchUp(): Promise<void> {
    this.#host.schedule(this);
    await this.reads.add(this.#now() + limits.requestTimeoutMs);
  }

  /**
   * While true the replica takes nothing in: it answers nobody, so that nothing more is counted on it. Resolves when
   * nothing that it took in before is still to be written or answered.
   */
  async setDormant(dormant: boolean): Promise<void> {
    this.#dormant = dormant;
    this.#host.needsTicks(this, !this.isQuiet);
    // A leader that is silent and gets no ticks would believe for ever that it leads: a higher term deposes it.
    if (dormant && this.#raft.role === 'leader') {
      this.#step(message(MessageType.heartbeatResponse, this.#host.self, this.#raft.term + 1, { from: NO_NODE }), 0);
      this.turn();
    }
    const isIdle = (): boolean => (this.#appender.isIdle && this.#installer.isIdle) || this.#closed;
    if (dormant) await poll(this.#host.runtime, isIdle, 1);
  }

  /** M14: turns an empty, dormant replica into one of the first voters of a new group. Resolves when that is on disk. */
  found(term: number, voters: readonly NodeId[], routing: RoutingTable | undefined): Promise<void> {
    const isEmpty = this.#raft.lastIndex === 0 && this.#raft.term < term;
    invariant(this.#dormant && isEmpty, `group ${this.id}: a replica that takes part was to found the group`);
    return this.#installer.installFirst(term, voters, routing);
  }

  /** Removes this node's replica. The group must not count on it (M10 of docs/design/rules.md). */
  async discard(): Promise<void> {
    const isIdle = this.#appender.isIdle && this.#installer.isIdle;
    invariant(this.#dormant && this.#isGone && isIdle, `group ${this.id}: a copy in use was to go`);
    this.#installer.busy = true;
    this.#quiescence.wake();
    const { term, vote } = this.#raft.status();
    await this.#installer.discard({ term, vote, commit: 0 });
    this.proposals.superseded(errors.timeoutConnectionLost);
    this.#raft.forget();
    this.#appender.forget();
    this.#appliedTerm = 0;
    this.#host.needsTicks(this, false);
    this.#installer.installed();
    this.#host.schedule(this);
  }

  /** A leader reads its own state until it has handed over. */
  get #isGone(): boolean {
    return !this.#here && this.#raft.role !== 'leader';
  }

  // ---- what the host calls ----

  /** Not while the group is quiet. */
  tick(): void {
    if (!this.#dormant) this.#raft.tick();
    this.#scheduleIfDue();
  }

  /** Most ticks, and most answers to heartbeats, leave nothing to do. What waits for a leader that takes it always does. */
  #scheduleIfDue(): void {
    const core = this.#raft.hasReady() || this.#raft.leaderReady !== this.#leadership.ready;
    if (core || this.proposals.hasUnplaced || this.reads.wantsRound) this.#host.schedule(this);
  }

  /** Once a heartbeat interval, before its tick; not while the group is quiet. */
  beat(): void {
    this.#quiescence.beat();
  }

  /** It gets no ticks: it has agreed to that, or has nothing of the group, or is dormant. */
  get isQuiet(): boolean {
    return this.#dormant || this.#quiescence.isQuiet || this.store.confState.voters.length === 0;
  }

  /** Gives up on what has waited past its deadline. */
  expire(): void {
    const now = this.#now();
    this.proposals.expire(now, errors.timeout);
    this.reads.expire(now);
    this.#leader.look();
    this.#scheduleIfDue();
  }

  /** More voters may be reachable: the node has started, a peer has connected, or the group is new. */
  connected(): void {
    if (this.#dormant) return;
    this.firstElection.stand();
    this.#host.schedule(this);
  }

  peerDown(id: NodeId): void {
    this.#raft.peerLost(id, this.#host.hostsMany ? ticksToStand(this.firstElection.candidacy) : 0);
    this.#raft.reportUnreachable(id);
    this.#host.schedule(this);
  }

  receive({ message, quiet }: GroupMessage): void {
    if (this.#dormant) return;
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
        if (this.#dormant) return reply(new RpcError(Code.aborted, 'peer: this replica is going'));
        return this.#installer.chunkFrom(from, call, reply);
      default:
        if (this.#abstains && this.#raft.role === 'leader' && call.method !== PeerMethod.stateHash)
          return reply(errors.notLeaderOfTerm());
        return this.#leader.serve(call, reply);
    }
  }

  /** Everything that this replica has to do now. Synchronous; what takes time comes back by `schedule`. */
  turn(): void {
    if (this.#closed || this.#installer.busy) return;
    if (this.proposals.hasUnplaced) this.#proposer.place();
    this.reads.turn();
    const moreToCome = this.assigner?.isAsking === true;
    while (this.#raft.hasReady() && !this.#installer.busy) this.#handle(this.#raft.ready(moreToCome));
    this.#updateLeadership();
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#leader.close();
    this.#quiescence.close();
    this.#appender.close();
    this.#installer.close();
    this.proposals.close();
    this.reads.close();
    await this.#applier.stop();
    await this.store.close();
  }

  // ---- the core's output ----

  /** Append, send, apply: what the core has decided. */
  #handle(rd: Ready): void {
    this.#quiescence.handling(rd);
    if (rd.softState !== undefined) this.#updateLeadership();
    for (const message of rd.messages) this.#send(message);
    if (rd.snapshot !== undefined) {
      this.#installer.busy = true;
      this.#install(rd, rd.snapshot).catch((error) => {
        if (!this.#closed) this.#host.fail(error);
      });
      return;
    }
    this.#appender.append(rd);
    this.#applier.add(rd.committed);
    this.reads.ended(rd);
  }

  #send(message: Message): void {
    const peer = this.#host.peer(message.to);
    if (message.type === MessageType.snapshot) return this.#sendSnapshot(message.to, peer);
    const sent = peer?.sendRaft(this.id, message, this.#quiescence.numberFor(message)) ?? false;
    if (!sent && message.type === MessageType.append) this.#raft.reportUnreachable(message.to);
  }

  #sendSnapshot(to: NodeId, peer: Peer | undefined): void {
    this.#snapshots.send(this.#abstains ? undefined : peer, this.#raft.term).then(
      (ok) => {
        if (this.#closed) return;
        this.#raft.reportSnapshot(to, ok);
        this.#scheduleIfDue();
      },
      (error) => this.#host.fail(error),
    );
  }

  /** State first, log second. */
  async #install(rd: Ready, meta: SnapshotMeta): Promise<void> {
    await this.#installer.install(meta);
    this.proposals.superseded(errors.timeoutConnectionLost);
    this.#appender.restart(rd, meta, () => {
      this.#host.needsTicks(this, true);
      this.#installer.installed();
      this.#applier.add(rd.committed);
      this.reads.ended(rd);
      this.#applied();
    });
  }

  /** The visible state may have moved on. */
  #applied(): void {
    const { appliedIndex, appliedTerm } = this.store;
    this.#raft.applied(appliedIndex);
    this.reads.applied(appliedIndex, appliedTerm);
    this.#host.seen.learn(this.store.revision);
    if (appliedTerm > this.#appliedTerm) {
      this.#appliedTerm = appliedTerm;
      this.proposals.termApplied(appliedTerm);
    }
    this.#appender.cut();
    for (const listener of this.#visibleListeners) listener();
    this.#scheduleIfDue();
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
    // E7: what is prepared in the log stays so under the next leader.
    if (ready) this.assigner?.open(raft.term, this.store.revision, this.store.txns.prepared !== undefined);
    for (const listener of this.#leadershipListeners) listener(this.#leadership);
    if (this.#isGone) this.reads.fail(errors.replicaGone);
  }

  #now(): number {
    return this.#host.runtime.clock.monotonicMs();
  }

  #retryLater(): void {
    if (this.#retryArmed) return;
    this.#retryArmed = true;
    this.#host.runtime.timers.after(RETRY_MS, () => {
      this.#retryArmed = false;
      this.#host.schedule(this);
    });
  }
}
