// Batches lease requests to group leaders: all requests of one event-loop tick share a message.

import { errors } from '../errors.js';
import { limits } from '../limits.js';
import type { GroupHandle, PeerMethod } from '../multiraft/group-handle.js';
import { unpackNumbers } from '../multiraft/transport/wire.js';
import { encodeLeaseIds } from '../mvcc/format/command.js';
import type { Router } from '../placement/routing/router-types.js';
import type { Runtime, Timers } from '../runtime/ports.js';
import { type Attempt, retry, retryPauses } from '../runtime/retry.js';

/** Collects items and sends them in batches, with up to `inFlightMax` batches in flight. */
export class Batches<T> {
  readonly #timers: Pick<Timers, 'defer'>;
  readonly #inFlightMax: number;
  readonly #send: (batch: readonly T[]) => Promise<void>;
  #waiting: T[] = [];
  #isScheduled = false;
  #inFlight = 0;

  /** `send` must not reject. */
  constructor(timers: Pick<Timers, 'defer'>, inFlightMax: number, send: (batch: readonly T[]) => Promise<void>) {
    this.#timers = timers;
    this.#inFlightMax = inFlightMax;
    this.#send = send;
  }

  add(item: T): void {
    this.#waiting.push(item);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled || this.#waiting.length === 0 || this.#inFlight >= this.#inFlightMax) return;
    this.#isScheduled = true;
    this.#timers.defer(() => {
      this.#isScheduled = false;
      void this.#sendNext();
    });
  }

  async #sendNext(): Promise<void> {
    const batch = this.#waiting.splice(0, limits.leaseCallsPerMessageMax);
    this.#inFlight++;
    this.#schedule();
    await this.#send(batch);
    this.#inFlight--;
    this.#schedule();
  }
}

interface PendingRequest {
  readonly id: bigint;
  readonly resolve: (figures: readonly number[]) => void;
  readonly reject: (error: unknown) => void;
}

/** Batched per-lease requests of one method to a group's leader. */
export class LeaderCalls {
  readonly #requests: Batches<PendingRequest>;
  #pending = 0;

  /** `figures` is the count of numbers per lease ID in the response. */
  constructor(
    group: GroupHandle,
    method: PeerMethod,
    figures: number,
    timers: Pick<Timers, 'defer'>,
    encode: (ids: readonly bigint[]) => Uint8Array = encodeLeaseIds,
  ) {
    this.#requests = new Batches(timers, limits.leaseMessagesInFlightMax, async (batch) => {
      try {
        const body = await group.callLeader(method, encode(batch.map(({ id }) => id)));
        const numbers = unpackNumbers(body, batch.length * figures);
        batch.forEach(({ resolve }, i) => {
          resolve(numbers.slice(i * figures, (i + 1) * figures));
        });
      } catch (error) {
        for (const { reject } of batch) reject(error);
      }
      this.#pending -= batch.length;
    });
  }

  /**
   * Resolves to the response's numbers for this lease. Rejects with tooManyRequests or with the RpcError of callLeader.
   */
  ask(id: bigint): Promise<readonly number[]> {
    if (this.#pending >= limits.leaseCallsPendingMax) return Promise.reject(errors.tooManyRequests());
    this.#pending++;
    return new Promise((resolve, reject) => this.#requests.add({ id, resolve, reject }));
  }
}

/**
 * One LeaderCalls per home partition (the partition that stores a lease), so that a partition without a leader delays
 * only the requests for its own leases. The response has one number per lease.
 */
export class HomeCalls {
  readonly #callsOf: (home: GroupHandle) => LeaderCalls;
  readonly #byHome = new Map<GroupHandle, LeaderCalls>();

  constructor(callsOf: (home: GroupHandle) => LeaderCalls) {
    this.#callsOf = callsOf;
  }

  async ask(home: GroupHandle, id: bigint): Promise<number> {
    const [figure] = await this.#byHome.getOrInsertComputed(home, () => this.#callsOf(home)).ask(id);
    return figure as number;
  }
}

/** Groups leases by the partition that stores them (their home). */
export function byHome<T extends { readonly id: bigint }>(
  router: Pick<Router, 'forLease'>,
  leases: Iterable<T>,
): Map<GroupHandle, T[]> {
  const homes = new Map<GroupHandle, T[]>();
  for (const lease of leases) homes.getOrInsertComputed(router.forLease(lease.id), (): T[] => []).push(lease);
  return homes;
}

/** Repeats `attempt` while it resolves to AGAIN. Rejects with its error, or with timeout once the deadline has passed. */
export const untilDecided = <T>(
  runtime: Pick<Runtime, 'clock' | 'timers'>,
  attempt: Attempt<T>,
  deadlineMs = runtime.clock.monotonicMs() + limits.requestTimeoutMs,
): Promise<T> => retry(runtime, { pauseMs: retryPauses.requestMs, deadlineMs, retries: () => false }, attempt);
