// Paces the end of leases by the number of their keys. Every replica applies the log in order, and a linearizable read
// waits for that. So the deletions must wait before they enter the log, where other requests can still pass them.
//
// A lease takes a *turn*, which lasts until its keys are deleted and then as long again. That leaves time for other
// requests, and for followers that apply more slowly. Leases of different sizes have separate lanes, so a session never
// waits for the turn of a large lease.
//
// Invariant: a turn begins only if its lane is empty, or if the lane's turns then stay within its capacity.

import { errors } from '../errors.js';
import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { NO_NODE } from '../raft/raft-types.js';
import type { Runtime, Timer } from '../runtime/ports.js';
import { EndQueue } from './end-queue.js';

type Partition = Pick<GroupHandle, 'store' | 'isHere' | 'leadership'>;

/** A lease that is to be ended. */
export interface Ending {
  /** The keys that would be deleted now. It is called again when the turn begins. */
  keys(): number;
  /** The lease's TTL or grace period. Shorter ones go first. */
  readonly ttlMs: number;
  /** The partitions that have its keys. */
  readonly groups: readonly Partition[];
}

interface Waiting {
  readonly ending: Ending;
  readonly sinceMs: number;
  /** Starts the work, and resolves when it has succeeded or failed. */
  readonly start: () => Promise<unknown>;
  readonly reject: (error: unknown) => void;
}

interface Turn {
  readonly weight: number;
  endMs: number;
}

type TurnRuntime = Pick<Runtime, 'clock' | 'timers'>;

/** A lease is small if this many of its size fit into a lane. */
const SMALL_PER_LANE = 10;
/** Turns at a time for leases whose keys are swept. The log waits for the sweeps beyond `pendingDeletionsSearchedMax`. */
const SWEPT_PER_LANE = 2;
/** A lease is huge if it has more than this many times the keys of the largest lease that is not swept. */
const HUGE_FACTOR = 10;

const lacksLeader = ({ isHere, leadership }: Partition): boolean => isHere && leadership.leader === NO_NODE;

export class Turns {
  readonly #small: Lane;
  readonly #large: Lane;
  /** For leases whose entry only hides the keys, which a sweep then removes (mvcc/state/deletion-sweep.ts). */
  readonly #swept: Lane;
  /** Their sweeps take many seconds, for which a session with thousands of keys must not wait. */
  readonly #huge: Lane;

  constructor(runtime: TurnRuntime) {
    this.#small = new Lane(runtime, limits.leaseSmallTurnMsMax, false);
    this.#large = new Lane(runtime, limits.leaseLargeTurnMsMax, false);
    this.#swept = new Lane(runtime, limits.leaseSweptTurnMsMax, true);
    this.#huge = new Lane(runtime, limits.leaseSweptTurnMsMax, true);
  }

  /** Runs `work`, which deletes the lease's keys, in its turn. That may be at once. Rejects like `work`, or with stopped. */
  run<T>(ending: Ending, work: () => Promise<T>): Promise<T> {
    const keys = ending.keys();
    return keys === 0 ? work() : this.#laneFor(keys).run(ending, keys, work);
  }

  #laneFor(keys: number): Lane {
    if (keys <= Math.ceil(limits.leaseTurnKeys / SMALL_PER_LANE)) return this.#small;
    const largeKeysMax = Math.max(limits.leaseTurnKeys, limits.massDeletionKeys);
    if (keys <= largeKeysMax) return this.#large;
    return keys <= largeKeysMax * HUGE_FACTOR ? this.#swept : this.#huge;
  }

  close(): void {
    for (const lane of [this.#small, this.#large, this.#swept, this.#huge]) lane.close();
  }
}

class Lane {
  readonly #runtime: TurnRuntime;
  readonly #workMsMax: number;
  readonly #isSwept: boolean;
  readonly #waiting = new EndQueue<Waiting>();
  /** Turns that have ended are removed only when their capacity is needed, so a lane with capacity needs no timer. */
  readonly #turns = new Set<Turn>();
  /** Invariant: the sum of the weights in `#turns`. */
  #weight = 0;
  /** Invariant: no turn in `#turns` ends earlier. */
  #firstEndMs = Number.POSITIVE_INFINITY;
  #timer: Timer | undefined;
  #wakeAtMs = Number.POSITIVE_INFINITY;
  #isClosed = false;

  constructor(runtime: TurnRuntime, workMsMax: number, isSwept: boolean) {
    this.#runtime = runtime;
    this.#workMsMax = workMsMax;
    this.#isSwept = isSwept;
  }

  run<T>(ending: Ending, keys: number, work: () => Promise<T>): Promise<T> {
    if (this.#isClosed) return Promise.reject(errors.stopped());
    return new Promise((resolve, reject) => {
      const start = async (): Promise<void> => resolve(await work());
      const waiting = { ending, sinceMs: this.#nowMs(), start, reject };
      this.#waiting.push(waiting, { keys, ttlMs: ending.ttlMs });
      this.#admit();
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    while (!this.#waiting.isEmpty) this.#waiting.shift()?.reject(errors.stopped());
  }

  #nowMs(): number {
    return this.#runtime.clock.monotonicMs();
  }

  #admit(): void {
    const nowMs = this.#nowMs();
    for (let next = this.#waiting.peek(); next !== undefined; next = this.#waiting.peek()) {
      const keys = Math.max(1, next.ending.keys());
      const weight = this.#isSwept ? 1 : keys;
      const capacity = this.#capacityAfter(nowMs - next.sinceMs);
      if (this.#weight + weight > capacity) this.#removeEnded(nowMs);
      if (this.#weight > 0 && this.#weight + weight > capacity) return this.#wakeAtFirstEnd();
      this.#waiting.shift();
      void this.#take(next, keys, weight);
    }
  }

  /** It grows with the wait, because otherwise clients could keep attaching keys faster than they are deleted. */
  #capacityAfter(waitedMs: number): number {
    return this.#isSwept
      ? SWEPT_PER_LANE
      : limits.leaseTurnKeys * (1 + Math.floor(waitedMs / limits.leaseTurnGrowthMs));
  }

  async #take({ ending, start, reject }: Waiting, keys: number, weight: number): Promise<void> {
    const beganMs = this.#nowMs();
    const shortestMs = keys * limits.leaseTurnMsPerKeyMin;
    // A partition without a quorum must not delay the others. So a turn also ends if its work does not, and does not wait
    // at all for work that lacks a leader.
    const isStalled = ending.groups.some(lacksLeader);
    const longestMs = isStalled ? Math.min(shortestMs, this.#workMsMax) : this.#workMsMax;
    const turn: Turn = { weight, endMs: beganMs + longestMs };
    this.#turns.add(turn);
    this.#weight += weight;
    this.#firstEndMs = Math.min(this.#firstEndMs, turn.endMs);
    await start().catch(reject);
    if (isStalled) return;
    if (this.#isSwept) {
      // A sweep needs no quorum, so it needs no time limit.
      turn.endMs = Number.POSITIVE_INFINITY;
      await Promise.allSettled(ending.groups.map(({ store }) => store.massDeletion));
    }
    const nowMs = this.#nowMs();
    // The time per key stands in for a sweep that this member cannot see, because it has no replica.
    const restMs = Math.min(nowMs - beganMs, limits.leaseTurnRestMsMax);
    turn.endMs = Math.max(nowMs + restMs, beganMs + shortestMs);
    this.#firstEndMs = Math.min(this.#firstEndMs, turn.endMs);
    if (!this.#waiting.isEmpty) this.#wakeAtFirstEnd();
  }

  #removeEnded(nowMs: number): void {
    if (nowMs < this.#firstEndMs) return;
    this.#firstEndMs = Number.POSITIVE_INFINITY;
    for (const turn of this.#turns) {
      if (turn.endMs > nowMs) {
        this.#firstEndMs = Math.min(this.#firstEndMs, turn.endMs);
        continue;
      }
      this.#turns.delete(turn);
      this.#weight -= turn.weight;
    }
  }

  #wakeAtFirstEnd(): void {
    if (this.#firstEndMs >= this.#wakeAtMs) return;
    this.#timer?.cancel();
    this.#wakeAtMs = this.#firstEndMs;
    this.#timer = this.#runtime.timers.after(Math.max(1, Math.ceil(this.#wakeAtMs - this.#nowMs())), () => {
      this.#wakeAtMs = Number.POSITIVE_INFINITY;
      this.#admit();
    });
  }
}
