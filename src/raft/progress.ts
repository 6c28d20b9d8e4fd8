// The leader's replication state for one follower.

import type { NodeId, Progress } from './raft-types.js';

/** Unacknowledged append messages: their last indexes and sizes, oldest first. */
export class Inflights {
  #indexes: number[] = [];
  #bytes: number[] = [];
  #head = 0;
  totalBytes = 0;

  get count(): number {
    return this.#indexes.length - this.#head;
  }

  add(lastIndex: number, bytes: number): void {
    this.#indexes.push(lastIndex);
    this.#bytes.push(bytes);
    this.totalBytes += bytes;
  }

  /** Frees all messages up to `index`, which the follower has acknowledged. */
  freeUpTo(index: number): void {
    while (this.#head < this.#indexes.length && (this.#indexes[this.#head] as number) <= index) {
      this.totalBytes -= this.#bytes[this.#head] as number;
      this.#head++;
    }
    if (this.#head > 64 && this.#head * 2 > this.#indexes.length) this.#compact();
  }

  freeFirst(): void {
    if (this.count > 0) this.freeUpTo(this.#indexes[this.#head] as number);
  }

  reset(): void {
    this.#indexes = [];
    this.#bytes = [];
    this.#head = 0;
    this.totalBytes = 0;
  }

  #compact(): void {
    this.#indexes = this.#indexes.slice(this.#head);
    this.#bytes = this.#bytes.slice(this.#head);
    this.#head = 0;
  }
}

/**
 * States: `probe` (one append at a time until the logs are known to match), `replicate` (optimistic, pipelined),
 * `snapshot` (waiting for the host to transfer a snapshot).
 * Invariant: match < next.
 */
export class FollowerProgress {
  readonly id: NodeId;
  match = 0;
  next: number;
  state: Progress['state'] = 'probe';
  learner: boolean;
  /**
   * Leader tick of the follower's last response. Set only by a real response, because it decides which followers count
   * as active.
   */
  lastResponseTick = Number.NEGATIVE_INFINITY;
  /** Tick at which the follower last acknowledged new entries. */
  acknowledgedAtTick = Number.NEGATIVE_INFINITY;
  /** Tick at which check-quorum's grace period for this follower began. */
  awaitedSinceTick: number;
  /** In the probe state: an append is in flight. Wait for its response or for the next heartbeat response. */
  probeSent = false;
  /** The follower's disk was stalled at its last heartbeat response, so it is sent only heartbeats. */
  isStalled = false;
  pendingSnapshot = 0;
  /** Tick at which a snapshot was delivered. The follower is silent while it installs the snapshot. */
  deliveredAtTick = Number.NEGATIVE_INFINITY;
  /** Send an append even if it is empty: the response shows whether the logs still match. */
  verify = false;
  /** The last commit index sent to the follower. */
  sentCommit = 0;
  readonly inflights = new Inflights();

  constructor(id: NodeId, next: number, learner: boolean, nowTick: number) {
    this.id = id;
    this.awaitedSinceTick = nowTick;
    this.next = next;
    this.learner = learner;
  }

  becomeProbe(): void {
    this.next = this.state === 'snapshot' ? Math.max(this.match + 1, this.pendingSnapshot + 1) : this.match + 1;
    this.#enter('probe');
  }

  becomeReplicate(): void {
    this.#enter('replicate');
    this.next = this.match + 1;
  }

  becomeSnapshot(index: number): void {
    this.#enter('snapshot');
    this.pendingSnapshot = index;
  }

  #enter(state: Progress['state']): void {
    this.state = state;
    this.probeSent = false;
    this.pendingSnapshot = 0;
    // Messages sent in the previous state may have been lost.
    this.sentCommit = 0;
    this.inflights.reset();
  }

  /** Records that the follower has all entries up to `index`. Returns false if that was already known. */
  acknowledged(index: number): boolean {
    this.next = Math.max(this.next, index + 1);
    if (index <= this.match) return false;
    this.match = index;
    this.probeSent = false;
    return true;
  }

  /**
   * Handles a rejected append at index `rejected`; `hint` is where the logs may match. Returns false if the response is
   * stale.
   */
  rejected(rejected: number, hint: number): boolean {
    if (this.state === 'replicate') {
      if (rejected <= this.match) return false;
      this.next = this.match + 1;
      return true;
    }
    if (this.next - 1 !== rejected) return false;
    this.next = Math.max(Math.min(rejected, hint + 1), this.match + 1);
    this.probeSent = false;
    return true;
  }
}
