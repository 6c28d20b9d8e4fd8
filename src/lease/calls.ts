// Calls about leases share messages: all of a turn go together.

import { errors } from '../errors.js';
import { limits } from '../limits.js';
import { unpackNumbers } from '../multiraft/transport/wire.js';
import type { GroupHandle, PeerMethod } from '../multiraft/types.js';
import { encodeLeaseIds } from '../mvcc/format/command.js';
import type { Router } from '../placement/types.js';
import type { Runtime, Timers } from '../runtime/ports.js';
import { sleep } from '../runtime/sleep.js';

/** Sends what is added in batches, some at the same time. */
export class Batches<T> {
  readonly #timers: Pick<Timers, 'defer'>;
  readonly #inFlightMax: number;
  readonly #send: (batch: readonly T[]) => Promise<void>;
  #waiting: T[] = [];
  #isScheduled = false;
  #inFlight = 0;

  /** `send` never rejects. */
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

interface Question {
  readonly id: bigint;
  readonly resolve: (figures: readonly number[]) => void;
  readonly reject: (error: unknown) => void;
}

/** Questions about leases to a group's leader. */
export class LeaderCalls {
  readonly #questions: Batches<Question>;
  #pending = 0;

  /** `figures`: how many numbers answer one ID. */
  constructor(
    group: GroupHandle,
    method: PeerMethod,
    figures: number,
    timers: Pick<Timers, 'defer'>,
    encode: (ids: readonly bigint[]) => Uint8Array = encodeLeaseIds,
  ) {
    this.#questions = new Batches(timers, limits.leaseMessagesInFlightMax, async (batch) => {
      try {
        const body = await group.callLeader(method, encode(batch.map(({ id }) => id)));
        const answer = unpackNumbers(body, batch.length * figures);
        batch.forEach(({ resolve }, i) => {
          resolve(answer.slice(i * figures, (i + 1) * figures));
        });
      } catch (error) {
        for (const { reject } of batch) reject(error);
      }
      this.#pending -= batch.length;
    });
  }

  /** Rejects with RpcError: tooManyRequests, or what callLeader rejects with. */
  ask(id: bigint): Promise<readonly number[]> {
    if (this.#pending >= limits.leaseCallsPendingMax) return Promise.reject(errors.tooManyRequests());
    this.#pending++;
    return new Promise((resolve, reject) => this.#questions.add({ id, resolve, reject }));
  }
}

/**
 * The same about leases of several homes, apart: a home that has no leader delays the answers about its own leases only.
 * One figure answers a question.
 */
export class HomeCalls {
  readonly #callsOf: (home: GroupHandle) => LeaderCalls;
  readonly #byHome = new Map<GroupHandle, LeaderCalls>();

  constructor(callsOf: (home: GroupHandle) => LeaderCalls) {
    this.#callsOf = callsOf;
  }

  async ask(home: GroupHandle, id: bigint): Promise<number> {
    let calls = this.#byHome.get(home);
    if (calls === undefined) {
      calls = this.#callsOf(home);
      this.#byHome.set(home, calls);
    }
    const [figure] = await calls.ask(id);
    return figure as number;
  }
}

/** Leases, apart by their home. */
export function byHome<T extends { readonly id: bigint }>(
  router: Pick<Router, 'forLease'>,
  leases: Iterable<T>,
): Map<GroupHandle, T[]> {
  const homes = new Map<GroupHandle, T[]>();
  for (const lease of leases) {
    const home = router.forLease(lease.id);
    const list = homes.get(home);
    if (list === undefined) homes.set(home, [lease]);
    else list.push(lease);
  }
  return homes;
}

/** Before a lease that is being revoked, or whose attachment was broken off, is asked about again. */
const ASK_AGAIN_MS = 20;

/** Rejects with timeout when `giveUpMs` has come. */
export async function pauseBeforeAsking({ clock, timers }: Pick<Runtime, 'clock' | 'timers'>, giveUpMs: number) {
  if (clock.monotonicMs() >= giveUpMs) throw errors.timeout();
  await sleep(timers, ASK_AGAIN_MS);
}
