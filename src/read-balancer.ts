// Spreads the linearizable reads of one partition over its leader and those followers that respond about as fast.
// Members without a replica and the client library both use it.
//
// No read depends on a follower. A follower is first probed with a duplicate of a read that the leader serves. Once it is
// in use, a read that it fails or delays is sent to the leader too (a hedged request), and it must pass a probe again.

import { getOrAdd } from './collections.js';

/**
 * A follower is in use while its mean latency is at most twice the leader's. The allowed difference has these bounds, so
 * that it covers a round trip between zones but not one between regions.
 */
const SLOWER_MS = { least: 2, most: 20 } as const;
/** A single read is hedged after this multiple of the allowed mean. */
const HEDGE_FACTOR = 2;
const PROBE_PAUSE_MS = 250;
/** The weight of a new sample in a mean latency. */
const WEIGHT = 1 / 8;

interface Cancellable {
  cancel(): void;
}

export interface BalancerClock {
  nowMs(): number;
  after(ms: number, fn: () => void): Cancellable;
}

/** Sends the read to a follower, or to the leader if that is undefined. It must not throw synchronously. */
export type SendRead<Id, T> = (follower: Id | undefined) => Promise<T>;

interface Read {
  readonly sentMs: number;
  readonly hedge: () => void;
}

class Follower {
  /** Undefined while the follower is not in use. */
  meanMs: number | undefined;
  /** Infinite while a probe is in flight. */
  probeAtMs = Number.NEGATIVE_INFINITY;
  /** The reads that only this follower has, oldest first. Invariant: `timer` is set while there are any. */
  readonly reads = new Set<Read>();
  timer: Cancellable | undefined;
}

const newFollower = (): Follower => new Follower();
const meanOf = (meanMs: number | undefined, ms: number): number =>
  meanMs === undefined ? ms : meanMs + WEIGHT * (ms - meanMs);

export class ReadBalancer<Id> {
  readonly #clock: BalancerClock;
  readonly #followers = new Map<Id, Follower>();
  #leaderMs: number | undefined;
  #lowestMs = Number.POSITIVE_INFINITY;
  #queueMs = 0;
  #atLeader = 0;
  #turn = 0;

  constructor(clock: BalancerClock) {
    this.#clock = clock;
  }

  /** By how much the leader's latency exceeds its lowest, on average. Load raises this, but distance does not. */
  get leaderQueueMs(): number {
    return this.#queueMs;
  }

  /** The reads in flight at the leader. */
  get atLeader(): number {
    return this.#atLeader;
  }

  /** Sends a read to the replica with the fewest reads in flight. Rejects only with an error of the leader. */
  read<T>(followers: readonly Id[], send: SendRead<Id, T>): Promise<T> {
    let best: Id | undefined;
    let fewest = Number.POSITIVE_INFINITY;
    this.#turn = (this.#turn + 1) % (followers.length + 1);
    for (let i = 0; i <= followers.length; i++) {
      // The position after the last follower stands for the leader.
      const id = followers[(this.#turn + i) % (followers.length + 1)];
      const load = id === undefined ? this.#atLeader : this.#loadOrProbe(id, send);
      if (load >= fewest) continue;
      best = id;
      fewest = load;
    }
    return best === undefined ? this.#readLeader(send) : this.#readFollower(best, send);
  }

  get #acceptedMs(): number {
    const leaderMs = this.#leaderMs ?? 0;
    return leaderMs + Math.min(SLOWER_MS.least + leaderMs, SLOWER_MS.most);
  }

  /** Infinite for a follower that is not in use. */
  #loadOrProbe(id: Id, send: SendRead<Id, unknown>): number {
    const follower = getOrAdd(this.#followers, id, newFollower);
    if (follower.meanMs !== undefined) return follower.reads.size;
    const sentMs = this.#clock.nowMs();
    if (sentMs >= follower.probeAtMs && this.#leaderMs !== undefined) {
      follower.probeAtMs = Number.POSITIVE_INFINITY;
      send(id).then(
        () => this.#measured(follower, sentMs),
        () => this.#suspend(follower),
      );
    }
    return Number.POSITIVE_INFINITY;
  }

  #readLeader<T>(send: SendRead<Id, T>): Promise<T> {
    const sentMs = this.#clock.nowMs();
    const response = send(undefined);
    this.#atLeader++;
    response.then(
      () => {
        this.#atLeader--;
        const ms = this.#clock.nowMs() - sentMs;
        this.#leaderMs = meanOf(this.#leaderMs, ms);
        this.#lowestMs = Math.min(this.#lowestMs, ms);
        this.#queueMs = meanOf(this.#queueMs, ms - this.#lowestMs);
      },
      () => this.#atLeader--,
    );
    return response;
  }

  #readFollower<T>(id: Id, send: SendRead<Id, T>): Promise<T> {
    const follower = this.#followers.get(id) as Follower;
    return new Promise((resolve, reject) => {
      const read = { sentMs: this.#clock.nowMs(), hedge: () => void this.#readLeader(send).then(resolve, reject) };
      follower.reads.add(read);
      if (follower.timer === undefined) this.#watch(follower);
      send(id).then(
        (response) => {
          if (follower.reads.delete(read) && follower.meanMs !== undefined) this.#measured(follower, read.sentMs);
          if (follower.reads.size === 0) this.#watch(follower);
          resolve(response);
        },
        () => {
          if (follower.reads.delete(read)) this.#giveUp(follower, read);
          if (follower.reads.size === 0) this.#watch(follower);
        },
      );
    });
  }

  #measured(follower: Follower, sentMs: number): void {
    follower.meanMs = meanOf(follower.meanMs, this.#clock.nowMs() - sentMs);
    if (follower.meanMs > this.#acceptedMs) this.#suspend(follower);
  }

  #suspend(follower: Follower): void {
    follower.meanMs = undefined;
    follower.probeAtMs = this.#clock.nowMs() + PROBE_PAUSE_MS;
  }

  #giveUp(follower: Follower, read: Read): void {
    this.#suspend(follower);
    read.hedge();
  }

  /** Hedges the follower's overdue reads, and sets the timer for the next one, if there is one. */
  #watch(follower: Follower): void {
    follower.timer?.cancel();
    follower.timer = undefined;
    for (const read of follower.reads) {
      const leftMs = read.sentMs + HEDGE_FACTOR * this.#acceptedMs - this.#clock.nowMs();
      if (leftMs > 0) {
        follower.timer = this.#clock.after(Math.ceil(leftMs), () => this.#watch(follower));
        return;
      }
      follower.reads.delete(read);
      this.#giveUp(follower, read);
    }
  }
}
