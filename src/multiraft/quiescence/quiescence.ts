// An idle group becomes quiescent: its replicas stop ticking, and node heartbeats replace the group's own. The Raft
// core is unaware of this. It just gets no ticks, and an incoming message wakes the replica before the core sees it.
// See rules Q1 to Q7 of docs/design/rules.md.

import { invariant } from '../../errors.js';
import { type Message, MessageType, NO_NODE, type NodeId, type RaftCore, type Ready } from '../../raft/raft-types.js';
import type { Liveness, Relying } from './liveness.js';

export interface QuiescenceHost {
  readonly group: number;
  readonly raft: RaftCore;
  /** Undefined if `node` is not connected. */
  liveness(node: NodeId): Liveness | undefined;
  /** Whether the group has pending work that the Raft core does not know about. */
  hasWork(): boolean;
  /** Whether a snapshot is being installed. Meanwhile a follower cannot tell which entries it has. */
  isInstalling(): boolean;
  /** Raft ticks since the node started. */
  ticks(): number;
  /** Starts or stops Raft ticks for the group. */
  needsTicks(needed: boolean): void;
  /** Tells the leader that this replica is awake. */
  respondToLeader(leader: NodeId, term: number): void;
  /** Idle heartbeat intervals after which the leader offers quiescence. */
  readonly idleBeats: number;
}

/** The quiescence offer that a follower has accepted. */
interface Agreement {
  readonly leader: NodeId;
  readonly term: number;
  readonly offer: number;
  readonly sinceTick: number;
}

export class Quiescence implements Relying {
  readonly id: number;
  readonly #host: QuiescenceHost;
  /** Leader: consecutive idle heartbeat intervals. */
  #idleBeats = 0;
  #worked = false;
  /**
   * Leader: the number of the offer to become quiescent that heartbeats carry, or 0 for none. Responses to other offers
   * are ignored (Q2).
   */
  #offer = 0;
  #offerTerm = 0;
  #offers = 0;
  /**
   * Leader: followers that agreed to become quiescent. Invariant: the group is in `Liveness.leads` of exactly these
   * peers.
   */
  readonly #agreed = new Set<NodeId>();
  /**
   * Follower: the leader's offer to become quiescent, once accepted. Invariant: it is set exactly when the group is in
   * `Liveness.follows` of the leader's node.
   */
  #agreement: Agreement | undefined;
  #asleep = false;
  /** Follower: whether the core had unhandled output, such as vote requests, when the latest offer arrived. */
  #hadOutput = false;

  constructor(host: QuiescenceHost) {
    this.id = host.group;
    this.#host = host;
  }

  /** Whether the replica is quiescent, and so gets no ticks. */
  get isQuiet(): boolean {
    return this.#asleep;
  }

  /**
   * Call before the core handles a peer's message; wakes the replica if needed (Q6). `number` identifies the leader's
   * offer to become quiescent, which a heartbeat or its response may carry; 0 for none.
   */
  stepping(m: Message, number: number): void {
    this.#hadOutput = number !== 0 && this.#agreement === undefined && this.#host.raft.hasReady();
    if (m.type === MessageType.heartbeat && this.#isRepeated(m, number)) return;
    if (m.type === MessageType.heartbeatResponse && number !== 0 && m.term === this.#host.raft.term) return;
    this.wake(m.from);
  }

  /** Call after the core has handled the message. */
  stepped(m: Message, number: number): void {
    if (m.type === MessageType.heartbeat) this.#offered(m, number);
    else if (m.type === MessageType.heartbeatResponse) this.#onHeartbeatResponse(m.from, m.term, number);
  }

  /** The number of the offer to become quiescent, to send with an outgoing heartbeat or its response; 0 for none. */
  numberFor(message: Message): number {
    if (message.type === MessageType.heartbeat) return message.context === 0 ? this.#offer : 0;
    if (message.type !== MessageType.heartbeatResponse) return 0;
    return this.#agreement?.leader === message.to ? this.#agreement.offer : 0;
  }

  // ---- leader ----

  /** Called once per heartbeat interval while the replica is awake, before the tick that sends the heartbeats. */
  beat(): void {
    const { raft, idleBeats } = this.#host;
    if (raft.role !== 'leader') return;
    const idle = !this.#worked && raft.settled && !this.#host.hasWork();
    this.#worked = false;
    if (!idle) return this.#withdraw();
    if (++this.#idleBeats < idleBeats) return;
    if (this.#offer === 0) {
      this.#offer = ++this.#offers;
      this.#offerTerm = raft.term;
    }
    this.#sleepIfAllAgree();
  }

  /**
   * Handles a follower's heartbeat response. `offer` is the number of the quiescence offer that it accepted, or 0 if it
   * is awake.
   */
  #onHeartbeatResponse(from: NodeId, term: number, offer: number): void {
    const { raft } = this.#host;
    // Q2: only the current offer to become quiescent counts. The follower may have woken since it accepted an older
    // one.
    const agrees = offer !== 0 && offer === this.#offer && term === this.#offerTerm && raft.role === 'leader';
    if (agrees) {
      const liveness = this.#host.liveness(from);
      if (liveness?.isConfirmed !== true || !raft.followers.includes(from)) return;
      this.#agreed.add(from);
      liveness.leads.add(this, term);
      this.#sleepIfAllAgree();
    } else if (offer === 0 && this.#agreed.delete(from)) this.#host.liveness(from)?.leads.remove(this);
  }

  /**
   * Q1: the leader becomes quiescent once every follower has the whole log, knows that it is committed, and has
   * accepted the offer.
   */
  #sleepIfAllAgree(): void {
    const { raft } = this.#host;
    if (this.#asleep || this.#worked || !raft.settled || this.#host.hasWork()) return;
    if (!raft.followers.every((id) => this.#agreed.has(id))) return;
    // Otherwise the loss of that follower's stream would not wake this leader.
    const isRecorded = raft.followers.every((id) => this.#host.liveness(id)?.leads.has(this) !== false);
    invariant(isRecorded, `group ${this.id} would be quiescent with a follower whose ledger lacks it`);
    this.#asleep = true;
    this.#host.needsTicks(false);
  }

  /**
   * Q6: call before the host processes a Ready. Anything other than an idle leader's heartbeats ends the quiescence.
   */
  handling(rd: Ready): void {
    const { raft } = this.#host;
    if (this.#agreement !== undefined) {
      const onlyHeartbeatResponses = rd.messages.every((m) => m.type === MessageType.heartbeatResponse);
      invariant(
        onlyHeartbeatResponses && rd.entries.length === 0,
        `group ${this.id} is quiescent but has pending work`,
      );
      return;
    }
    const over = this.#offer !== 0 && (raft.role !== 'leader' || raft.term !== this.#offerTerm);
    if (!over && !isWork(rd) && !(this.#asleep && rd.messages.length > 0)) return;
    this.#worked = true;
    this.#withdraw();
  }

  #withdraw(): void {
    this.#idleBeats = 0;
    if (this.#offer === 0) return;
    this.#offer = 0;
    for (const id of this.#agreed) this.#host.liveness(id)?.leads.remove(this);
    this.#agreed.clear();
    if (this.#agreement === undefined) this.#wakeUp(0);
  }

  // ---- follower ----

  /**
   * Handles the offer in a heartbeat that the core has processed. Q1: the follower accepts only if its log ends at the
   * leader's commit index and is fully applied, because an unapplied configuration change may let it complete an
   * earlier leadership transfer.
   */
  #offered({ from, term, commit }: Message, offer: number): void {
    const { raft } = this.#host;
    if (offer === 0) return;
    const follows = raft.role === 'follower' && raft.term === term && raft.leader === from;
    const isAll = raft.commit === commit && raft.lastIndex === commit && raft.status().applied === commit;
    const same = isAll && !this.#hadOutput && !this.#host.isInstalling();
    const liveness = this.#host.liveness(from);
    if (!follows || !same || liveness?.isConfirmed !== true) return this.wake(from);
    // Otherwise the group would stay in the ledger of the earlier leader's node.
    invariant((this.#agreement?.leader ?? from) === from, `group ${this.id} would be quiescent under two leaders`);
    // Withdraw any offer to become quiescent that this node made when it was the leader.
    this.#withdraw();
    this.#agreement = { leader: from, term, offer, sinceTick: this.#host.ticks() };
    liveness.follows.add(this, term);
    if (this.#asleep) return;
    this.#asleep = true;
    this.#host.needsTicks(false);
  }

  /**
   * Whether a heartbeat only repeats an offer from the leader that this replica has agreed with. The replica then stays
   * quiescent.
   */
  #isRepeated({ from, term, context }: Message, offer: number): boolean {
    const agreed = this.#agreement;
    return offer !== 0 && context === 0 && agreed?.leader === from && agreed.term === term;
  }

  // ---- both roles ----

  /**
   * Wakes the replica. Q4: the election timer resumes from when the leader was last confirmed. `from` is the sender of
   * the waking message.
   */
  wake(from: NodeId = NO_NODE): void {
    const agreed = this.#agreement;
    if (agreed === undefined) {
      if (this.#asleep) this.#withdraw();
      return;
    }
    this.#leave(agreed, this.#host.liveness(agreed.leader)?.silentTicks ?? Number.POSITIVE_INFINITY);
    // Notify the leader, which would otherwise not know that this replica needs heartbeats again.
    if (from !== agreed.leader) this.#host.respondToLeader(agreed.leader, agreed.term);
  }

  unconfirmed(silentTicks: number): void {
    const agreed = this.#agreement;
    if (agreed === undefined) return this.#withdraw();
    this.#leave(agreed, silentTicks);
    this.#host.respondToLeader(agreed.leader, agreed.term);
  }

  #leave(agreed: Agreement, silentTicks: number): void {
    this.#agreement = undefined;
    this.#host.liveness(agreed.leader)?.follows.remove(this);
    // The leader repeats its quiescence offer in heartbeats until all followers accept. So the leader has been silent
    // at most since this replica accepted.
    this.#wakeUp(Math.min(silentTicks, this.#host.ticks() - agreed.sinceTick));
  }

  #wakeUp(silentTicks: number): void {
    if (!this.#asleep) return;
    this.#asleep = false;
    this.#host.raft.resume(silentTicks);
    this.#host.needsTicks(true);
  }

  /** Ends all agreements when the replica closes, without restarting its ticks. */
  close(): void {
    this.#asleep = false;
    this.#withdraw();
    if (this.#agreement !== undefined) this.#leave(this.#agreement, 0);
  }
}

/** Whether a Ready holds more than plain heartbeats: new or committed entries, ReadIndex rounds or other messages. */
function isWork(rd: Ready): boolean {
  return (
    rd.entries.length > 0 ||
    rd.committed.length > 0 ||
    rd.readStates.length > 0 ||
    rd.readsDropped.length > 0 ||
    rd.messages.some((m) => m.type !== MessageType.heartbeat || m.context !== 0)
  );
}
