// Computes the state hashes of this member's replicas, for local and peer requests. All groups share one time budget.

import type { StateHashRequest, StateHashResponse } from '../../proto/gen/divergence.js';
import { CorruptionError, errors } from '../errors.js';
import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import type { NodeId } from '../raft/raft-types.js';
import { poll } from '../runtime/poll.js';
import type { Runtime } from '../runtime/ports.js';
import { sleep } from '../runtime/sleep.js';
import { HASH_FORMAT, hashReplica, NO_HASHES } from './state-hash.js';

const APPLY_POLL_MS = 50;
/**
 * Hashing pauses between slices of work to limit its load. Pauses are skipped until they add up to this, so that a
 * small state is hashed without delay.
 */
const BURST_MS = 5_000;

const DAMAGED = 'damaged ';
export const isDamaged = ({ keys }: StateHashResponse): boolean => Buffer.from(keys).includes(DAMAGED);

type HashedGroup = Pick<GroupHandle, 'id' | 'store'>;

export class Hasher {
  readonly #self: NodeId;
  readonly #runtime: Pick<Runtime, 'clock' | 'timers' | 'logger'>;
  /** Hashes in progress, by group and request. Members that start together request the same hash. */
  readonly #pending = new Map<string, Promise<StateHashResponse>>();
  /**
   * The last queued slice of hashing work. Invariant: one slice runs at a time, followed by its pause. Slices of
   * different hashes interleave, so a large hash cannot block the others.
   */
  #lastSlice: Promise<unknown> = Promise.resolve();
  /** Monotonic time at which all slices so far would have ended if no pause had been skipped. */
  #pausedUntilMs = Number.NEGATIVE_INFINITY;
  /** Urgent hashes in progress. They wait for the pauses of the others too, so all pauses are short meanwhile. */
  #urgent = 0;
  #isClosed = false;
  /** Total time spent hashing, without the pauses between slices of work. */
  busyMs = 0;

  constructor(self: NodeId, runtime: Pick<Runtime, 'clock' | 'timers' | 'logger'>) {
    this.#self = self;
    this.#runtime = runtime;
  }

  /** Never rejects: hashes that cannot be computed are empty. */
  hash(group: HashedGroup, request: StateHashRequest): Promise<StateHashResponse> {
    const name = `${group.id} ${request.index} ${request.revision} ${request.compactRevision} ${request.urgent}`;
    if (request.format !== HASH_FORMAT) return Promise.resolve(NO_HASHES);
    const running = this.#pending.get(name);
    if (running !== undefined) return running;
    if (this.#pending.size >= limits.hashRequestsPendingMax) return Promise.resolve(NO_HASHES);
    const hashes = this.#compute(group, request).finally(() => this.#pending.delete(name));
    this.#pending.set(name, hashes);
    return hashes;
  }

  close(): void {
    this.#isClosed = true;
  }

  async #compute({ id, store }: HashedGroup, request: StateHashRequest): Promise<StateHashResponse> {
    const { logger } = this.#runtime;
    const isApplied = (): boolean => store.appliedIndex >= request.index;
    if (!isApplied())
      await poll(this.#runtime, () => isApplied() || this.#isClosed, APPLY_POLL_MS, limits.hashApplyTimeoutMs);
    if (!isApplied()) return NO_HASHES;
    if (request.urgent) this.#urgent++;
    try {
      return await hashReplica(store, request, (slice) => this.#pace(slice));
    } catch (error) {
      if (this.#isClosed) return NO_HASHES;
      logger.warn({ group: id, error: String(error) }, 'computing the state hash failed');
      // Return a value unique to this member, so a damaged replica matches no other, not even another damaged one.
      return error instanceof CorruptionError
        ? { ...NO_HASHES, keys: Buffer.from(`${DAMAGED}${this.#self}`) }
        : NO_HASHES;
    } finally {
      if (request.urgent) this.#urgent--;
    }
  }

  #pace<T>(slice: () => Promise<T>): Promise<T> {
    const { clock, timers } = this.#runtime;
    let pauseMs = 0;
    const result = this.#lastSlice.then(async () => {
      if (this.#isClosed) throw errors.stopped();
      const beganMs = clock.monotonicMs();
      try {
        return await slice();
      } finally {
        pauseMs = this.#pauseAfter(beganMs);
      }
    });
    const pause = (): Promise<void> | undefined =>
      this.#isClosed || pauseMs <= 0 ? undefined : sleep(timers, pauseMs);
    this.#lastSlice = result.then(pause, pause);
    return result;
  }

  /**
   * Returns the pause to take after a slice. Elapsed time includes disk and event-loop waits, so a busy member hashes
   * more slowly.
   */
  #pauseAfter(beganMs: number): number {
    const nowMs = this.#runtime.clock.monotonicMs();
    const tookMs = nowMs - beganMs;
    this.busyMs += tookMs;
    const owedMs = Math.min(tookMs * (this.#urgent > 0 ? 1 : limits.hashPauseFactor), limits.hashPauseMsMax);
    this.#pausedUntilMs = Math.max(this.#pausedUntilMs, beganMs) + tookMs + owedMs;
    return this.#pausedUntilMs - nowMs - BURST_MS;
  }
}
