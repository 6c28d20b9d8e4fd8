// Whether a node's replica of a group is in use, and how it is founded, made dormant and discarded when replicas move.

import type { RoutingTable } from '../../../proto/gen/routing.js';
import { errors, invariant } from '../../errors.js';
import { message } from '../../raft/message.js';
import { MessageType, NO_NODE, type NodeId } from '../../raft/raft-types.js';
import { poll } from '../../runtime/poll.js';
import type { LeaderClient, LeaderClientHost } from '../transport/leader-client.js';
import type { ReadyHandler } from './ready-handler.js';
import type { GroupParts, ReplicaShared } from './replica-context.js';

type Parts = Pick<GroupParts, 'id' | 'raft' | 'store'>;
type Host = Pick<LeaderClientHost, 'self' | 'runtime'>;

interface Replica extends ReplicaShared {
  readonly leader: LeaderClient;
  readonly ready: ReadyHandler;
  readonly schedule: () => void;
}

export class Presence {
  readonly #parts: Parts;
  readonly #host: Host;
  readonly #replica: Replica;
  readonly #movedListeners: (() => void)[] = [];
  #isHere = true;
  #isDormant = false;

  constructor(parts: Parts, host: Host, replica: Replica) {
    this.#parts = parts;
    this.#host = host;
    this.#replica = replica;
  }

  /** Whether the local replica is active and serves this node's services. */
  get isHere(): boolean {
    return this.#isHere;
  }

  /** A leader keeps reading its own state until it has transferred leadership. */
  get isGone(): boolean {
    return !this.#isHere && this.#parts.raft.role !== 'leader';
  }

  /** A dormant replica ignores all messages, so the group cannot count it towards new commits or votes. */
  get isDormant(): boolean {
    return this.#isDormant;
  }

  /** Whether the replica gets no ticks, because it is quiescent, empty or dormant. */
  get isQuiet(): boolean {
    return this.#isDormant || this.#replica.quiescence.isQuiet || this.#parts.store.confState.voters.length === 0;
  }

  onMoved(fn: () => void): void {
    this.#movedListeners.push(fn);
  }

  /** Sets the members known to have a replica. Pass undefined once the local replica is active and has caught up. */
  setElsewhere(members: readonly NodeId[] | undefined): void {
    const { leader, reads, schedule } = this.#replica;
    leader.elsewhere = members;
    if (this.#isHere === (members === undefined)) return;
    this.#isHere = members === undefined;
    if (this.isGone) reads.fail(errors.replicaGone);
    schedule();
    for (const listener of this.#movedListeners) listener();
  }

  /** With `dormant` true, resolves when the writes and responses for earlier messages are done. */
  async setDormant(dormant: boolean): Promise<void> {
    const { raft } = this.#parts;
    const { ready, needsTicks, take, isClosed } = this.#replica;
    this.#isDormant = dormant;
    needsTicks(!this.isQuiet);
    // A leader without messages or ticks would never step down, so depose it with a higher term.
    if (dormant && raft.role === 'leader')
      take(message(MessageType.heartbeatResponse, this.#host.self, raft.term + 1, { from: NO_NODE }));
    if (dormant) await poll(this.#host.runtime, () => ready.isIdle || isClosed(), 1);
  }

  /** M14: makes an empty, dormant replica one of the first voters of a new group. Resolves when that is on disk. */
  found(term: number, voters: readonly NodeId[], routing: RoutingTable | undefined): Promise<void> {
    const { id, raft } = this.#parts;
    const isEmpty = raft.lastIndex === 0 && raft.term < term;
    invariant(this.#isDormant && isEmpty, `group ${id}: only an empty, dormant replica can bootstrap the group`);
    return this.#replica.ready.installer.installFirst(term, voters, routing);
  }

  /** Removes this node's replica. The group must no longer depend on it (M10 of docs/design/rules.md). */
  async discard(): Promise<void> {
    const { id, raft } = this.#parts;
    const { ready, quiescence, proposals, needsTicks, schedule } = this.#replica;
    invariant(this.#isDormant && this.isGone && ready.isIdle, `group ${id}: cannot discard a replica in use`);
    ready.installer.busy = true;
    quiescence.wake();
    const { term, vote } = raft.status();
    await ready.installer.discard({ term, vote, commit: 0 });
    proposals.superseded(errors.timeoutConnectionLost);
    raft.forget();
    ready.forget();
    needsTicks(false);
    ready.installer.installed();
    schedule();
  }
}
