// Spreads repeatable requests to one partition over its leader and those followers that respond about as fast. Members
// without a replica and the client library both use it.
//
// No request depends on a follower. A follower is first probed, while others serve the requests. Once it is in use, a
// request that it fails or delays is sent to the leader too (a hedged request), and it must pass a probe again.

/**
 * A follower is in use while its mean latency is at most twice the leader's. The allowed difference has these bounds, so
 * that it covers a round trip between zones but not one between regions.
 */
const SLOWER_MS = { least: 2, most: 20 } as const;
/** A single request is hedged after this multiple of the allowed mean. */
const HEDGE_FACTOR = 2;
/** Without requests at the leader, its mean may be that of a slow predecessor. A request is then hedged after this time. */
const IDLE_HEDGE_MS = 200;
const PROBE_PAUSE_MS = 100;
/** A mean latency covers about this many round trips, however many requests share each of them. */
const MEAN_ROUND_TRIPS = 8;

interface Cancellable {
  cancel(): void;
}

export interface BalancerClock {
  nowMs(): number;
  after(ms: number, fn: () => void): Cancellable;
}

/** Sends the request to a follower, or to the leader if that is undefined. It must not throw synchronously. */
export type SendTo<Id, T> = (follower: Id | undefined) => Promise<T>;

interface Pending {
  readonly sentMs: number;
  readonly hedge: () => void;
}

class Follower {
  /** Undefined while the follower is not in use. */
  meanMs: number | undefined;
  /** Infinite while a probe is in flight. */
  probeAtMs = Number.NEGATIVE_INFINITY;
  /** The requests that only this follower has, oldest first. Invariant: `timer` is set while there are any. */
  readonly requests = new Set<Pending>();
  timer: Cancellable | undefined;
}

const newFollower = (): Follower => new Follower();
const meanOf = (meanMs: number | undefined, ms: number, sharing: number): number =>
  meanMs === undefined ? ms : meanMs + (ms - meanMs) / (MEAN_ROUND_TRIPS * sharing);

export class ReplicaBalancer<Id> {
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

  /** The requests in flight at the leader. */
  get atLeader(): number {
    return this.#atLeader;
  }

  /**
   * Sends a request to the replica with the fewest in flight. Rejects only with an error of the leader. By default, a probe
   * is a duplicate of the request.
   */
  send<T>(followers: readonly Id[], send: SendTo<Id, T>, probe: (id: Id) => Promise<unknown> = send): Promise<T> {
    let best: Id | undefined;
    let fewest = Number.POSITIVE_INFINITY;
    this.#turn = (this.#turn + 1) % (followers.length + 1);
    for (let i = 0; i <= followers.length; i++) {
      // The position after the last follower stands for the leader.
      const id = followers[(this.#turn + i) % (followers.length + 1)];
      const load = id === undefined ? this.#atLeader : this.#loadOrProbe(id, probe);
      if (load >= fewest) continue;
      best = id;
      fewest = load;
    }
    return best === undefined ? this.#toLeader(send) : this.#toFollower(best, send);
  }

  get #acceptedMs(): number {
    const leaderMs = this.#leaderMs ?? 0;
    return leaderMs + Math.min(SLOWER_MS.least + leaderMs, SLOWER_MS.most);
  }

  /** Infinite for a follower that is not in use. */
  #loadOrProbe(id: Id, probe: (id: Id) => Promise<unknown>): number {
    const follower = this.#followers.getOrInsertComputed(id, newFollower);
    if (follower.meanMs !== undefined) return follower.requests.size;
    const sentMs = this.#clock.nowMs();
    if (sentMs >= follower.probeAtMs && this.#leaderMs !== undefined) {
      follower.probeAtMs = Number.POSITIVE_INFINITY;
      probe(id).then(
        () => this.#measured(follower, sentMs),
        () => this.#suspend(follower),
      );
    }
    return Number.POSITIVE_INFINITY;
  }

  #toLeader<T>(send: SendTo<Id, T>): Promise<T> {
    const sentMs = this.#clock.nowMs();
    const response = send(undefined);
    const sharing = ++this.#atLeader;
    response.then(
      () => {
        this.#atLeader--;
        const ms = this.#clock.nowMs() - sentMs;
        this.#leaderMs = meanOf(this.#leaderMs, ms, sharing);
        this.#lowestMs = Math.min(this.#lowestMs, ms);
        this.#queueMs = meanOf(this.#queueMs, ms - this.#lowestMs, sharing);
      },
      () => this.#atLeader--,
    );
    return response;
  }

  #toFollower<T>(id: Id, send: SendTo<Id, T>): Promise<T> {
    const follower = this.#followers.get(id) as Follower;
    return new Promise((resolve, reject) => {
      let isPending = true;
      const hedge = (): void =>
        void this.#toLeader(send).then((response) => {
          // A pause of the leader delays its followers too, so only one that the leader overtakes is at fault.
          if (isPending) this.#suspend(follower);
          resolve(response);
        }, reject);
      const request = { sentMs: this.#clock.nowMs(), hedge };
      const sharing = follower.requests.add(request).size;
      if (follower.timer === undefined) this.#watch(follower);
      send(id).then(
        (response) => {
          isPending = false;
          this.#remove(follower, request);
          if (follower.meanMs !== undefined) this.#measured(follower, request.sentMs, sharing);
          resolve(response);
        },
        () => {
          this.#suspend(follower);
          if (this.#remove(follower, request)) hedge();
        },
      );
    });
  }

  /** Returns false if the request has been hedged. */
  #remove(follower: Follower, request: Pending): boolean {
    const wasWaiting = follower.requests.delete(request);
    if (follower.requests.size === 0) this.#watch(follower);
    return wasWaiting;
  }

  #measured(follower: Follower, sentMs: number, sharing = 1): void {
    follower.meanMs = meanOf(follower.meanMs, this.#clock.nowMs() - sentMs, sharing);
    if (follower.meanMs > this.#acceptedMs) this.#suspend(follower);
  }

  #suspend(follower: Follower): void {
    follower.meanMs = undefined;
    follower.probeAtMs = this.#clock.nowMs() + PROBE_PAUSE_MS;
  }

  /** Hedges the follower's overdue requests, and sets the timer for the next one, if there is one. */
  #watch(follower: Follower): void {
    follower.timer?.cancel();
    follower.timer = undefined;
    for (const request of follower.requests) {
      const usualMs = HEDGE_FACTOR * this.#acceptedMs;
      const delayMs = this.#atLeader === 0 ? Math.min(usualMs, IDLE_HEDGE_MS) : usualMs;
      const leftMs = Math.min(request.sentMs + delayMs - this.#clock.nowMs(), IDLE_HEDGE_MS);
      if (leftMs > 0) {
        follower.timer = this.#clock.after(Math.ceil(leftMs), () => this.#watch(follower));
        return;
      }
      follower.requests.delete(request);
      request.hedge();
    }
  }
}
