// The way from any node to a group's leader: calls there, and their handlers where this node leads.
//
// A replica that takes part knows who leads. A node without one asks somebody, who leads or says who does.

import type { PeerCall } from '../../../proto/gen/peer.js';
import { Code, type ErrorKind, errors, RpcError } from '../../errors.js';
import { limits } from '../../limits.js';
import { NO_NODE, type NodeId, type RaftCore } from '../../raft/types.js';
import type { Timer } from '../../runtime/ports.js';
import { sleep } from '../../runtime/sleep.js';
import type { MultiRaft } from '../host.js';
import type { GroupHandle, LeaderHandler, PeerMethod } from '../types.js';
import type { Peer, ReplyFn } from './peer.js';
import { packNode, unpackNode } from './wire.js';

type Host = Pick<MultiRaft, 'self' | 'runtime' | 'peers' | 'peer'>;

interface Handler {
  readonly run: LeaderHandler;
  /** See GroupHandle.setLeaderHandler. */
  readonly keeps: ((body: Uint8Array) => boolean) | undefined;
}

/** A call without an answer, which may as well be asked of somebody else. */
interface Asked {
  readonly peer: Peer;
  readonly lost: () => void;
}

const isAny = (error: unknown, kinds: readonly ErrorKind[]): boolean => kinds.some((kind) => kind.is(error));
/** Another leader may do it: nothing has begun. */
const UNTOUCHED = [errors.notLeaderOfTerm, errors.noLeader, errors.notLeader];
/** Another leader may do it: whether anything has begun is open. */
const UNCERTAIN = [errors.connectionLost, errors.leaderChanged];

/** Pause before something refused for want of a leader is tried again without news of one. */
export const RETRY_MS = 20;

export class LeaderClient {
  readonly #group: number;
  readonly #raft: Pick<RaftCore, 'role' | 'leader' | 'term'>;
  readonly #host: Host;
  readonly #handlers = new Map<PeerMethod, Handler>();
  /** Undefined: the replica here takes part. Else the members that have one that does, as far as is known. */
  #elsewhere: readonly NodeId[] | undefined;
  /** Who leads, or knows: as somebody said, or the next to be asked. */
  #guess: NodeId = NO_NODE;
  #turn = 0;
  readonly #asked = new Set<Asked>();
  #closed = false;

  constructor(group: number, raft: Pick<RaftCore, 'role' | 'leader' | 'term'>, host: Host) {
    this.#group = group;
    this.#raft = raft;
    this.#host = host;
  }

  /** Where the group is, if not here. */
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

  /** The leader that the replica here follows. Undefined while this node leads, or the leader can not be reached. */
  get followed(): Peer | undefined {
    const { leader } = this.#raft;
    if (leader === NO_NODE || leader === this.#host.self) return undefined;
    const peer = this.#host.peer(leader);
    return peer?.up === true ? peer : undefined;
  }

  /** The leader, or, where the replica here takes no part, who may know it. Undefined: nobody can be asked. */
  get peer(): Peer | undefined {
    if (this.#elsewhere === undefined || this.#raft.role === 'leader') return this.followed;
    return this.#knowing(this.#elsewhere);
  }

  #knowing(members: readonly NodeId[]): Peer | undefined {
    const guessed = this.#host.peer(this.#guess);
    if (guessed !== undefined && isHeard(guessed)) return guessed;
    const heard = [...this.#host.peers].filter(isHeard);
    const able = heard.filter(({ id }) => members.includes(id));
    const choice = able.length > 0 ? able : heard;
    const next = choice[this.#turn++ % choice.length];
    this.#guess = next?.id ?? NO_NODE;
    return next;
  }

  /** Somebody does not lead, and says who does. */
  refused(body: Uint8Array): void {
    if (this.#elsewhere === undefined || body.length === 0) return;
    const leader = unpackNode(body);
    this.#guess = leader === this.#host.self ? NO_NODE : leader;
  }

  /** To be called now and then: what was asked of a node that is not heard of any more is asked of others. */
  look(): void {
    if (this.#elsewhere === undefined) return;
    for (const { peer, lost } of [...this.#asked]) if (!isHeard(peer)) lost();
  }

  /** See GroupHandle.callLeader. */
  readonly call: GroupHandle['callLeader'] = async (
    method,
    body,
    timeoutMs = limits.requestTimeoutMs,
    once = false,
    keeper = NO_NODE,
  ) => {
    const { clock, timers } = this.#host.runtime;
    const deadline = clock.monotonicMs() + timeoutMs;
    for (let first = keeper; ; first = NO_NODE) {
      if (this.#closed) throw errors.stopped();
      const guess = this.#guess;
      try {
        return await this.#callOnce(method, body, deadline, once, first);
      } catch (error) {
        const isUncertain = isAny(error, UNCERTAIN);
        if (!isUncertain && !isAny(error, UNTOUCHED)) throw error;
        if (once && isUncertain) throw errors.timeoutConnectionLost();
      }
      if (clock.monotonicMs() + RETRY_MS >= deadline) throw errors.timeout();
      // Somebody has just said whom to ask.
      const told = this.#elsewhere !== undefined && this.#guess !== guess && this.#guess !== NO_NODE;
      await sleep(timers, told ? 1 : RETRY_MS);
    }
  };

  #callOnce(
    method: PeerMethod,
    body: Uint8Array,
    deadlineMs: number,
    once: boolean,
    keeper: NodeId,
  ): Promise<Uint8Array> {
    const keeping = this.#host.peer(keeper);
    const isKept = keeping?.up === true;
    if (!isKept && this.#serves(method, body)) return this.#run(method, body);
    const peer = isKept ? keeping : this.peer;
    if (peer === undefined) return Promise.reject(errors.noLeader());
    const { clock, timers } = this.#host.runtime;
    return new Promise((resolve, reject) => {
      let timer: Timer | undefined;
      const asked: Asked = {
        peer,
        lost: () => end(() => reject(errors.connectionLost())),
      };
      const end = (settle: () => void): void => {
        timer?.cancel();
        this.#asked.delete(asked);
        settle();
      };
      timer = timers.after(Math.max(0, deadlineMs - clock.monotonicMs()), () => end(() => reject(errors.timeout())));
      if (!once) this.#asked.add(asked);
      peer.call(this.#group, method, this.#raft.term, body, (error, answer) => {
        if (error === undefined) return end(() => resolve(answer));
        if (errors.notLeaderOfTerm.is(error)) this.refused(answer);
        end(() => reject(error));
      });
    });
  }

  /** A call from another node. */
  serve(call: PeerCall, reply: ReplyFn): void {
    this.#run(call.method as PeerMethod, call.body).then(
      (body) => reply(undefined, body),
      (error) => reply(error, errors.notLeaderOfTerm.is(error) ? packNode(this.#raft.leader) : undefined),
    );
  }

  #serves(method: PeerMethod, body: Uint8Array): boolean {
    return this.#raft.role === 'leader' || this.#handlers.get(method)?.keeps?.(body) === true;
  }

  async #run(method: PeerMethod, body: Uint8Array): Promise<Uint8Array> {
    if (!this.#serves(method, body)) throw errors.notLeaderOfTerm();
    const handler = this.#handlers.get(method);
    if (handler === undefined) throw new RpcError(Code.unimplemented, `peer: unknown method ${method}`);
    return handler.run(body);
  }
}

const isHeard = (peer: Peer): boolean => peer.up && peer.liveness.heardTicks > 0;
