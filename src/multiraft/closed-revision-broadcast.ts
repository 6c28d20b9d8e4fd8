// A revision is closed in a group when the group will apply no more writes at or below it. Each group's leader
// broadcasts its closed revision to all nodes (D4 of docs/design/rules.md), so that every node can read several
// partitions at one revision without a round trip.
//
// Each peer gets at most one message per heartbeat interval for all groups together, and none if there is nothing new.
// The broadcast wakes no quiescent group: the leader confirms its leadership by asking peers for their term outside
// Raft.

import { Notice, NoticeAnswer } from '../../proto/gen/peer.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import type { MvccStore } from '../mvcc/state-machine.js';
import { isQuorum } from '../raft/quorum.js';
import type { NodeId } from '../raft/raft-types.js';
import { type Leadership, PeerMethod } from './group-handle.js';
import type { GroupReads, ReadPoint, Round } from './replica/read.js';
import type { SeenRevision } from './seen-revision.js';
import type { Peer, ReplyFn } from './transport/peer.js';

export interface BroadcastGroup {
  readonly id: number;
  readonly leadership: Leadership;
  readonly store: Pick<MvccStore, 'revision' | 'confState'>;
  readonly reads: Pick<GroupReads, 'closesRevisions' | 'countsRevisions' | 'closeRevision' | 'isIn' | 'closed'>;
}

export interface BroadcastHost {
  readonly self: NodeId;
  readonly seen: SeenRevision;
  readonly groups: Iterable<BroadcastGroup>;
  readonly peers: Iterable<Pick<Peer, 'id' | 'up' | 'upSinceMs' | 'call'>>;
}

type NoticePeer = BroadcastHost['peers'] extends Iterable<infer P> ? P : never;

/**
 * A leader's attempt, still in progress, to close a revision: to guarantee that its group gets no more writes at or
 * below it.
 */
interface Closing {
  readonly group: BroadcastGroup;
  readonly term: number;
  /** Peers that confirmed `term` after the revision was chosen. */
  readonly confirmedBy: Set<NodeId>;
  /** The pending leadership confirmation; undefined once a quorum has confirmed. */
  round: Round | undefined;
}

interface Closed extends ReadPoint {
  readonly number: number;
}

/**
 * What was sent to a peer on one stream. A new stream may lead to a restarted process, so it starts with a new state.
 */
interface PeerProgress {
  readonly sinceMs: number;
  /** Sequence number of the last closed revision sent to the peer. */
  upTo: number;
  /** The highest revision that the peer is known to have seen. */
  known: number;
  /**
   * Messages awaiting a response. A response may be delayed until the peer's next heartbeat, so the next message does
   * not wait for it.
   */
  inFlight: number;
}

const NO_GROUP = 0;
const CLOSED_NUMBERS = 3;
const LED_NUMBERS = 2;
/** Maximum number of messages in flight to one peer. */
const IN_FLIGHT_MAX = 2;

export class ClosedRevisionBroadcast {
  readonly #host: BroadcastHost;
  /** Keyed by group ID. */
  readonly #closing = new Map<number, Closing>();
  readonly #closed = new Map<number, Closed>();
  #lastClosed = 0;
  #beats = 0;
  readonly #progress = new Map<NodeId, PeerProgress>();

  constructor(host: BroadcastHost) {
    this.#host = host;
  }

  /** Called once per heartbeat interval. */
  beat(): void {
    for (const group of this.#host.groups) if (group.reads.closesRevisions) this.#renew(group);
    const peers = [...this.#host.peers];
    const turns = Math.ceil(peers.length / limits.closedRevisionPeersPerBeat);
    const known = this.#announced;
    this.#beats++;
    peers.forEach((peer, i) => {
      if (i % turns === this.#beats % turns) this.#notify(peer, known);
    });
  }

  /** A5: while replicas count revisions themselves, members without one follow the count of the leader alone. */
  get #announced(): number {
    const { seen, groups } = this.#host;
    const isFollower = ({ reads, leadership }: BroadcastGroup): boolean =>
      reads.countsRevisions && !leadership.isLeader;
    return !seen.believesPeers && [...groups].some(isFollower) ? 0 : seen.revision;
  }

  /**
   * Closes the highest revision that this node has seen (rules out further writes at or below it), unless it is already
   * closed or an attempt is in progress.
   */
  #renew(group: BroadcastGroup): void {
    const { id, leadership, store } = group;
    const { ready, term } = leadership;
    const closing = this.#closing.get(id);
    if (closing !== undefined) {
      if (!ready || closing.term !== term) closing.round?.dropped();
      return;
    }
    // Forget the closed revision of an earlier term, because it depends on log entries that may never commit. A new
    // term closes revisions again.
    if (!ready) return void this.#closed.delete(id);
    const held = Math.max(store.revision, this.#closed.get(id)?.revision ?? 0);
    if (held < this.#host.seen.revision) this.#close(group, term);
  }

  #close(group: BroadcastGroup, term: number): void {
    const closing: Closing = { group, term, confirmedBy: new Set(), round: undefined };
    this.#closing.set(group.id, closing);
    const over = (): boolean => this.#closing.delete(group.id);
    const started = group.reads.closeRevision(
      {
        made: (point) => {
          over();
          this.#closed.set(group.id, { ...point, number: ++this.#lastClosed });
          group.reads.closed.told(point.index, point.revision);
        },
        failed: over,
      },
      (round) => {
        closing.round = round;
        return true;
      },
    );
    if (started) this.#count(closing);
    else over();
  }

  /**
   * Completes the confirmation once a quorum has responded. B4.3: only requests sent after the revision was chosen
   * count.
   */
  #count(closing: Closing): void {
    const { group, confirmedBy, round } = closing;
    const isConfirmed = (id: NodeId): boolean => id === this.#host.self || confirmedBy.has(id);
    if (round === undefined || !isQuorum(group.store.confState, isConfirmed)) return;
    closing.round = undefined;
    round.confirmed(0);
  }

  /**
   * Sends newly closed revisions, and confirmation requests for those being closed, in the same frame as the
   * heartbeats.
   */
  #notify(peer: NoticePeer, known: number): void {
    const progress = this.#progressOf(peer);
    if (!peer.up || progress.inFlight === IN_FLIGHT_MAX) return;
    const newlyClosed = [...this.#closed].filter(([, { number }]) => number > progress.upTo);
    const toConfirm = [...this.#closing.values()].filter((closing) => needsConfirmationFrom(peer.id, closing));
    if (newlyClosed.length === 0 && toConfirm.length === 0 && known <= progress.known) return;
    const before = { upTo: progress.upTo, known: progress.known };
    progress.inFlight++;
    progress.upTo = this.#lastClosed;
    progress.known = Math.max(progress.known, known);
    const body = Notice.encode({
      known,
      claims: newlyClosed.flatMap(([group, { index, revision }]) => [group, index, revision]),
      led: toConfirm.flatMap(({ group, term }) => [group.id, term]),
    });
    peer.call(NO_GROUP, PeerMethod.notice, 0, body, (error, response) => {
      progress.inFlight--;
      if (error !== undefined) {
        progress.upTo = Math.min(progress.upTo, before.upTo);
        progress.known = Math.min(progress.known, before.known);
        return;
      }
      this.#onResponse(peer.id, toConfirm, new Set(NoticeAnswer.decode(response).confirmed));
    });
  }

  #onResponse(from: NodeId, toConfirm: readonly Closing[], confirmed: ReadonlySet<number>): void {
    for (const closing of toConfirm) {
      if (!confirmed.has(closing.group.id)) continue;
      closing.confirmedBy.add(from);
      this.#count(closing);
    }
  }

  #progressOf({ id, upSinceMs }: NoticePeer): PeerProgress {
    let progress = this.#progress.get(id);
    if (progress?.sinceMs !== upSinceMs) {
      progress = { sinceMs: upSinceMs, upTo: 0, known: 0, inFlight: 0 };
      this.#progress.set(id, progress);
    }
    return progress;
  }

  /** Handles a peer's notice. Throws RpcError for a malformed body. */
  serve(from: NodeId, body: Uint8Array, reply: ReplyFn): void {
    const { known, claims, led } = Notice.decode(body);
    if (claims.length % CLOSED_NUMBERS !== 0 || led.length % LED_NUMBERS !== 0) {
      throw errors.malformedPeerNotice();
    }
    this.#host.seen.hear(known);
    const progress = this.#progress.get(from);
    if (progress !== undefined) progress.known = Math.max(progress.known, known);
    const groups = new Map([...this.#host.groups].map((group) => [group.id, group.reads]));
    for (let at = 0; at < claims.length; at += CLOSED_NUMBERS) {
      const [group = 0, index = 0, revision = 0] = claims.slice(at, at + CLOSED_NUMBERS);
      groups.get(group)?.closed.told(index, Math.min(revision, known));
    }
    const confirmed: number[] = [];
    for (let at = 0; at < led.length; at += LED_NUMBERS) {
      const [group = 0, term = 0] = led.slice(at, at + LED_NUMBERS);
      if (groups.get(group)?.isIn(term) === true) confirmed.push(group);
    }
    // The response is urgent only if the sender needs it to confirm its leadership. Otherwise it may wait for the next
    // frame.
    reply(undefined, NoticeAnswer.encode({ confirmed }), led.length === 0);
  }
}

const needsConfirmationFrom = (peer: NodeId, { group, round, confirmedBy }: Closing): boolean => {
  const { voters, votersOutgoing } = group.store.confState;
  return round !== undefined && !confirmedBy.has(peer) && (voters.includes(peer) || votersOutgoing.includes(peer));
};
