// Sends requests from any node to a group's leader, and runs their handlers when this node is the leader.
//
// An active replica knows the leader. A node without one tries a peer, which either is the leader or returns a leader
// hint.

import type { PeerCall } from '../../../proto/gen/peer.js';
import { isFailedRead } from '../../errors/failed-reads.js';
import { Code, type ErrorKind, errors, RpcError } from '../../errors.js';
import { limits } from '../../limits.js';
import { NO_NODE, type NodeId, type RaftCore } from '../../raft/raft-types.js';
import { beginWait } from '../../rpc/call-record.js';
import type { TraceContext, Tracer } from '../../rpc/tracer.js';
import type { Runtime, Timer } from '../../runtime/ports.js';
import { retryPauses } from '../../runtime/retry.js';
import { sleep } from '../../runtime/sleep.js';
import type { DiskPolicy } from '../disk-policy.js';
import { type GroupHandle, type LeaderHandler, PeerMethod } from '../group-handle.js';
import { startPeerSpans, toPeerTraces } from '../timing/peer-spans.js';
import type { Peer, PeerResponseFn, ReplyFn } from './peer.js';
import { packNode, unpackNode } from './wire.js';

export interface LeaderClientHost {
  readonly self: NodeId;
  readonly runtime: Runtime;
  readonly peers: Iterable<Peer>;
  readonly tracer?: Tracer | undefined;
  readonly disks: Pick<DiskPolicy, 'readFailed'>;
  peer(id: NodeId): Peer | undefined;
}

interface Handler {
  readonly run: LeaderHandler;
  /** See GroupHandle.setLeaderHandler. */
  readonly keeps: ((body: Uint8Array) => boolean) | undefined;
}

interface InFlight {
  readonly peer: Peer;
  /** Whether the request fails instead of being retried if its outcome is unknown. */
  readonly once: boolean;
  readonly lost: () => void;
}

const isAny = (error: unknown, kinds: readonly ErrorKind[]): boolean => kinds.some((kind) => kind.is(error));
/** Errors after which the request can be retried at another leader, because it was not started. */
const NOT_STARTED = [errors.notLeaderOfTerm, errors.noLeader, errors.notLeader];
/** Errors after which another leader may serve the request, but it is unknown whether it was started. */
const UNCERTAIN = [errors.connectionLost, errors.leaderChanged];

/** Whether a leader may return `error` because an earlier attempt has succeeded, as in "member not found". */
const mayFollowSuccess = (method: PeerMethod, error: unknown): boolean =>
  (method === PeerMethod.changeMember && isAny(error, [errors.memberNotFound, errors.memberNotLearner])) ||
  (method === PeerMethod.placementMove && error instanceof RpcError && error.code === Code.failedPrecondition);

type LocalRaft = Pick<RaftCore, 'role' | 'leader' | 'term' | 'status'>;

export class LeaderClient {
  readonly #group: number;
  readonly #raft: LocalRaft;
  readonly #host: LeaderClientHost;
  readonly #handlers = new Map<PeerMethod, Handler>();
  /** The members known to hold active replicas; undefined if the local replica is active. */
  #elsewhere: readonly NodeId[] | undefined;
  /** The peer to try next: the latest leader hint, or the next peer in rotation. */
  #guess: NodeId = NO_NODE;
  #rotation = 0;
  readonly #inFlight = new Set<InFlight>();
  #closed = false;

  constructor(group: number, raft: LocalRaft, host: LeaderClientHost) {
    this.#group = group;
    this.#raft = raft;
    this.#host = host;
  }

  /** Sets the members that hold the group; undefined if the local replica is active. */
  set elsewhere(members: readonly NodeId[] | undefined) {
    if (this.#elsewhere === undefined) this.#guess = this.#raft.leader;
    this.#elsewhere = members;
  }

  readonly setHandler: GroupHandle['setLeaderHandler'] = (method, run, keeps) => {
    this.#handlers.set(method, { run, keeps });
  };

  close(): void {
    this.#closed = true;
  }

  /**
   * The leader that the local replica follows; undefined if this node leads, or the leader is unknown or unreachable.
   */
  get followed(): Peer | undefined {
    const { leader } = this.#raft;
    if (leader === NO_NODE || leader === this.#host.self) return undefined;
    const peer = this.#host.peer(leader);
    return peer?.up === true ? peer : undefined;
  }

  /** The leader or, without an active local replica, a peer that may know it. Undefined if there is no peer to try. */
  get peer(): Peer | undefined {
    if (this.#elsewhere === undefined || this.#raft.role === 'leader') return this.followed;
    return this.#pickPeer(this.#elsewhere);
  }

  #pickPeer(members: readonly NodeId[]): Peer | undefined {
    const guessed = this.#host.peer(this.#guess);
    if (guessed !== undefined && isReachable(guessed)) return guessed;
    const reachable = [...this.#host.peers].filter(isReachable);
    const able = reachable.filter(({ id }) => members.includes(id));
    const choice = able.length > 0 ? able : reachable;
    const next = choice[this.#rotation++ % choice.length];
    this.#guess = next?.id ?? NO_NODE;
    return next;
  }

  /** Takes the leader hint from the refusal of a node that is not the leader. */
  refused(body: Uint8Array): void {
    if (this.#elsewhere === undefined || body.length === 0) return;
    const leader = unpackNode(body);
    this.#guess = leader === this.#host.self ? NO_NODE : leader;
  }

  /**
   * Call periodically. Requests in flight to a peer that has gone silent are retried at other peers. Those that cannot
   * be retried, and those of operators, wait unless the peer has been replaced as leader.
   */
  checkLeader(): void {
    const { leader } = this.#raft;
    const isElsewhere = this.#elsewhere !== undefined;
    for (const { peer, once, lost } of this.#inFlight) {
      const isReplaced = !isElsewhere && !peer.up && leader !== NO_NODE && leader !== peer.id;
      if (isReplaced || (!once && isElsewhere && !isReachable(peer))) lost();
    }
  }

  /** See GroupHandle.callLeader. */
  readonly call: GroupHandle['callLeader'] = async (
    method,
    body,
    timeoutMs = limits.requestTimeoutMs,
    { once = false, keeper = NO_NODE, traces } = {},
  ) => {
    const { clock, timers } = this.#host.runtime;
    const nowMs = clock.monotonicMs();
    const deadline = nowMs + timeoutMs;
    const wait = beginWait(method, this.#group, nowMs);
    const parents = traces ?? (wait?.trace && [wait.trace]);
    let mayHaveRun = false;
    for (let first = keeper; ; first = NO_NODE) {
      if (this.#closed) throw errors.stopped();
      const guess = this.#guess;
      try {
        return await this.#callOnce(method, body, deadline, once, first, parents);
      } catch (error) {
        if (mayHaveRun && mayFollowSuccess(method, error)) throw errors.timeoutConnectionLost();
        const isUncertain = isAny(error, UNCERTAIN);
        mayHaveRun ||= isUncertain;
        if (!isUncertain && !isAny(error, NOT_STARTED)) throw error;
        if (once && isUncertain) throw errors.timeoutConnectionLost();
      } finally {
        if (wait !== undefined) wait.endedMs = clock.monotonicMs();
      }
      if (clock.monotonicMs() + retryPauses.requestMs >= deadline) throw errors.timeout();
      // Retry almost at once if there is a new peer to try.
      const hasHint = this.#elsewhere !== undefined && this.#guess !== guess && this.#guess !== NO_NODE;
      await sleep(timers, hasHint ? 1 : retryPauses.requestMs);
    }
  };

  #callOnce(
    method: PeerMethod,
    body: Uint8Array,
    deadlineMs: number,
    once: boolean,
    keeper: NodeId,
    traces: readonly TraceContext[] | undefined,
  ): Promise<Uint8Array> {
    const keeping = this.#host.peer(keeper);
    const isKept = keeping?.up === true;
    if (!isKept && this.#serves(method, body)) return this.#traced(method, body, traces);
    const peer = isKept ? keeping : this.peer;
    if (peer === undefined) return Promise.reject(errors.noLeader());
    const { clock, timers } = this.#host.runtime;
    return new Promise((resolve, reject) => {
      let timer: Timer | undefined;
      const request: InFlight = {
        peer,
        once,
        lost: () => end(() => reject(errors.connectionLost())),
      };
      const end = (settle: () => void): void => {
        timer?.cancel();
        this.#inFlight.delete(request);
        settle();
      };
      timer = timers.after(Math.max(0, deadlineMs - clock.monotonicMs()), () => end(() => reject(errors.timeout())));
      this.#inFlight.add(request);
      const onResponse: PeerResponseFn = (error, response) => {
        if (error === undefined) return end(() => resolve(response));
        if (errors.notLeaderOfTerm.is(error)) this.refused(response);
        end(() => reject(error));
      };
      peer.call(this.#group, method, this.#raft.term, body, onResponse, toPeerTraces(traces), !once);
    });
  }

  /** Handles a request from another node. */
  serve(call: PeerCall, reply: ReplyFn): void {
    this.#run(call.method as PeerMethod, call.body).then(
      (body) => reply(undefined, body),
      (error) => {
        // The sender may have no replica to read from, so it retries at this leader's successor.
        const isLeader = this.#raft.role === 'leader';
        if (isLeader && isFailedRead(error) && this.#host.disks.readFailed(this.#raft.status().conf))
          return reply(errors.leaderChanged());
        reply(error, errors.notLeaderOfTerm.is(error) ? packNode(this.#raft.leader) : undefined);
      },
    );
  }

  #serves(method: PeerMethod, body: Uint8Array): boolean {
    return this.#raft.role === 'leader' || this.#handlers.get(method)?.keeps?.(body) === true;
  }

  /** Runs a request of this node. The host starts the spans for requests of other nodes. */
  #traced(method: PeerMethod, body: Uint8Array, traces: readonly TraceContext[] | undefined): Promise<Uint8Array> {
    const { tracer, runtime } = this.#host;
    if (tracer === undefined || traces === undefined || traces.length === 0) return this.#run(method, body);
    const end = startPeerSpans(tracer, runtime.clock, { group: this.#group, method }, traces);
    const response = this.#run(method, body);
    response.then(() => end(), end);
    return response;
  }

  async #run(method: PeerMethod, body: Uint8Array): Promise<Uint8Array> {
    if (!this.#serves(method, body)) throw errors.notLeaderOfTerm();
    const handler = this.#handlers.get(method);
    if (handler === undefined) throw errors.unknownPeerMethod(method);
    return handler.run(body);
  }
}

const isReachable = (peer: Peer): boolean => peer.up && peer.liveness.liveTicks > 0;
