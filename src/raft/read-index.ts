// A leader's ReadIndex rounds (thesis 6.4). A round confirms leadership for every read requested before its heartbeats
// were sent. An acknowledgement of a later round also counts for earlier ones.

import { isQuorum } from './quorum.js';
import type { ConfState, NodeId, ReadState } from './raft-types.js';

interface Round {
  readonly number: number;
  readonly index: number;
  readonly contexts: readonly number[];
  readonly acks: Set<NodeId>;
}

export class ReadRounds {
  readonly #pendingMax: number;
  #queued: number[] = [];
  #rounds: Round[] = [];
  #nextNumber = 1;
  #size = 0;
  #lastQuorum: ReadonlySet<NodeId> = new Set();

  constructor(pendingMax: number) {
    this.#pendingMax = pendingMax;
  }

  get hasNewRequests(): boolean {
    return this.#queued.length > 0;
  }

  /** Number of pending reads. */
  get size(): number {
    return this.#size;
  }

  /** Number of the newest pending round, or 0 if there is none. Periodic heartbeats repeat it. */
  get newest(): number {
    return this.#rounds.at(-1)?.number ?? 0;
  }

  /** The members whose acknowledgements confirmed the last round. They were the fastest of those that were asked. */
  get lastQuorum(): ReadonlySet<NodeId> {
    return this.#lastQuorum;
  }

  /** Queues a read for the next round. Returns false if too many reads are pending. */
  request(context: number): boolean {
    if (this.#size >= this.#pendingMax) return false;
    this.#size++;
    this.#queued.push(context);
    return true;
  }

  /** Starts a round for the queued reads at the current commit index. Returns the round's number. */
  begin(self: NodeId, commit: number): number {
    const number = this.#nextNumber++;
    this.#rounds.push({ number, index: commit, contexts: this.#queued, acks: new Set([self]) });
    this.#queued = [];
    return number;
  }

  acknowledged(from: NodeId, number: number): void {
    for (const round of this.#rounds) {
      if (round.number > number) break;
      round.acks.add(from);
    }
  }

  /** Removes and returns the reads of all rounds that a quorum has confirmed. */
  confirmed(conf: ConfState): ReadState[] {
    let last = -1;
    this.#rounds.forEach((round, i) => {
      if (isQuorum(conf, (id) => round.acks.has(id))) last = i;
    });
    const states: ReadState[] = [];
    for (const round of this.#rounds.splice(0, last + 1)) {
      this.#lastQuorum = round.acks;
      for (const context of round.contexts) states.push({ context, index: round.index });
    }
    this.#size -= states.length;
    return states;
  }

  /** Removes and returns all pending reads. Called when leadership is lost. */
  drop(): number[] {
    const contexts = this.#rounds.flatMap((r) => [...r.contexts]).concat(this.#queued);
    this.#rounds = [];
    this.#queued = [];
    this.#size = 0;
    return contexts;
  }
}
