// Lets the calls of one event-loop tick share a request. Under load, a paced batcher also collects those of later ticks
// (linger.ts). A call waits for an earlier request only if the batcher has a limit on those in flight.

import { Code, clientErrors, errors, RpcError } from '../../../errors.js';
import { withCallerStack } from '../../base/caller-stack.js';
import { whenAborted } from '../../base/cancellation.js';
import type { ClientEnvironment } from '../../base/environment.js';
import { TXN_OPERATIONS_MAX } from '../../base/limits.js';
import { isRefused } from '../../base/timing.js';
import { inBackground } from '../../connection/direct-writes.js';
import type { CallOptions } from '../../connection/options.js';
import { isUsingReserve, usingReserve } from '../../connection/reserve-context.js';
import { Linger } from './linger.js';

/** Calls share a request only if their timeouts differ by less than this. */
const TIMEOUT_STEP_MS = 10;
/** A batch with a shorter timeout is never held back. */
const PACED_TIMEOUT_MS_MIN = 500;

export interface BatchRules {
  readonly callsMax: number;
  /** Further batches wait in their order, and take more calls meanwhile. */
  readonly inFlightMax: number;
  /** Whether a batch may wait for more calls under load. */
  readonly isPaced: boolean;
  /** Whether the calls of a request that has failed with `error` are sent again, each alone. */
  readonly isDivisible: (error: unknown) => boolean;
}

export const RULES_DEFAULT: BatchRules = {
  callsMax: TXN_OPERATIONS_MAX / 4,
  inFlightMax: Number.POSITIVE_INFINITY,
  isPaced: true,
  // The request had no effect, and a part of it may succeed. etcd applies the write that exceeds its quota.
  isDivisible: (error) =>
    isRefused(error) ||
    (error instanceof RpcError &&
      error.code === Code.resourceExhausted &&
      !error.retryable &&
      !errors.noSpace.is(error)),
};

/** For requests whose delay would hold up other work, such as the claims of a queue or the reads of an attempt. */
export const RULES_UNPACED: BatchRules = { ...RULES_DEFAULT, isPaced: false };

/** Only the calls with the same lease or path share a request. A call that is `alone` shares none. */
type Sharing = bigint | `${string}/` | 'alone';

interface Call<Item, Result> {
  readonly item: Item;
  readonly options: CallOptions;
  /** A handler that may use the reserve of a quota shares no request with a producer, which may not. */
  readonly hasReserve: boolean;
  resolve(result: Result): void;
  reject(error: unknown): void;
}

interface Batch<Item, Result> {
  /** What its calls have in common. Undefined if it takes no other call. */
  readonly group: string | undefined;
  readonly calls: Call<Item, Result>[];
  readonly admits?: Admission<Item> | undefined;
  /** Whether it has waited for calls beyond its own tick. */
  isHeld?: boolean;
}

/** Sends one request, and resolves to a result for each item. */
export type Send<Item, Result> = (items: readonly Item[], options: CallOptions) => Promise<readonly Result[]>;

/** Decides for one batch whether an item may join those that it has admitted. It must admit the first. */
export type Admission<Item> = (item: Item) => boolean;

export interface BatchSharing<Item> {
  /** Batchers that share it send in the same tick, which the server handles with one write to its log. */
  readonly linger?: Linger;
  /** An item that the open batch does not admit begins another. */
  readonly newAdmission?: () => Admission<Item>;
}

export class Batcher<Item, Result> {
  readonly #environment: ClientEnvironment;
  readonly #send: Send<Item, Result>;
  readonly #rules: BatchRules;
  readonly #linger: Linger | undefined;
  readonly #newAdmission: BatchSharing<Item>['newAdmission'];
  /** The batches that take more calls. Invariant: none has been sent, so a request starts after all its calls. */
  readonly #open = new Map<string | undefined, Batch<Item, Result>>();
  /** The batches whose tick has ended and that wait to be sent, each with the time from which its timeout counts. */
  readonly #due = new Map<Batch<Item, Result>, number>();
  #inFlight = 0;

  constructor(
    environment: ClientEnvironment,
    send: Send<Item, Result>,
    rules = RULES_DEFAULT,
    { linger, newAdmission }: BatchSharing<Item> = {},
  ) {
    this.#environment = environment;
    this.#send = send;
    this.#rules = rules;
    this.#linger = rules.isPaced ? (linger ?? new Linger(environment)) : undefined;
    this.#newAdmission = newAdmission;
  }

  /** Settles as a request for `item` alone would. If that is a write of the program, call `admitDirectWrite` first. */
  async add(item: Item, options: CallOptions, sharing: Sharing = 0n): Promise<Result> {
    let stopListening = (): void => {};
    try {
      if (options.signal?.aborted === true) throw clientErrors.canceled();
      return await new Promise<Result>((resolve, reject) => {
        stopListening = whenAborted(options.signal, () => reject(clientErrors.canceled()));
        const timeout = options.timeoutMs && Math.ceil(options.timeoutMs / TIMEOUT_STEP_MS);
        const hasReserve = isUsingReserve();
        const group = sharing === 'alone' ? undefined : `${sharing} ${timeout} ${hasReserve}`;
        this.#join(this.#batchOf(group, item), { item, options, hasReserve, resolve, reject });
      });
    } catch (error) {
      throw withCallerStack(error);
    } finally {
      stopListening();
    }
  }

  #batchOf(group: string | undefined, item: Item): Batch<Item, Result> {
    const open = this.#open.get(group);
    if (open !== undefined && open.calls.length < this.#rules.callsMax && open.admits?.(item) !== false) return open;
    const batch: Batch<Item, Result> = { group, calls: [], admits: this.#newAdmission?.() };
    batch.admits?.(item);
    if (group !== undefined) this.#open.set(group, batch);
    this.#environment.defer(() => this.#endTick(batch));
    return batch;
  }

  #join(batch: Batch<Item, Result>, call: Call<Item, Result>): void {
    const isFull = batch.calls.push(call) === this.#rules.callsMax;
    this.#linger?.arrive(this.#inFlight > 0, batch.isHeld === true);
    if (isFull && batch.isHeld) this.#environment.defer(() => this.#linger?.release());
  }

  #endTick(batch: Batch<Item, Result>): void {
    const beginMs = this.#environment.nowMs();
    const send = (): void => {
      this.#due.set(batch, beginMs);
      this.#sendDue();
    };
    batch.isHeld = this.#canWait(batch) && this.#linger?.hold(send) === true;
    if (batch.isHeld) return;
    // Batches leave in the order of their first calls.
    this.#linger?.release();
    send();
  }

  #canWait({ group, calls }: Batch<Item, Result>): boolean {
    const timeoutMs = calls[0]?.options.timeoutMs ?? Number.POSITIVE_INFINITY;
    return group !== undefined && calls.length < this.#rules.callsMax && timeoutMs >= PACED_TIMEOUT_MS_MIN;
  }

  #sendDue(): void {
    for (const [batch, beginMs] of this.#due) {
      if (this.#inFlight >= this.#rules.inFlightMax) return;
      this.#due.delete(batch);
      if (this.#open.get(batch.group) === batch) this.#open.delete(batch.group);
      const calls = batch.calls.filter(({ options }) => options.signal?.aborted !== true);
      if (calls[0] !== undefined) void this.#run(calls, calls[0], beginMs);
    }
  }

  /** The request has the options of the `first` call, and is cancelled when all its callers have given up. */
  async #run(calls: readonly Call<Item, Result>[], first: Call<Item, Result>, beginMs: number): Promise<void> {
    const options = { ...first.options };
    if (options.timeoutMs !== undefined) options.timeoutMs -= this.#environment.nowMs() - beginMs;
    const signals = new Set(calls.map((call) => call.options.signal));
    let stops: (() => void)[] = [];
    if (signals.size > 1) {
      const abandoned = new AbortController();
      options.signal = abandoned.signal;
      let left = signals.size;
      stops = [...signals].map((signal) => whenAborted(signal, () => --left === 0 && abandoned.abort()));
    }
    this.#inFlight++;
    try {
      const items = calls.map(({ item }) => item);
      const send = (): Promise<readonly Result[]> => inBackground(() => this.#send(items, options));
      const results = await (first.hasReserve ? usingReserve(send) : send());
      for (const [i, call] of calls.entries()) call.resolve(results[i] as Result);
    } catch (error) {
      const isDivided = calls.length > 1 && this.#rules.isDivisible(error);
      for (const call of calls) {
        if (isDivided) this.#due.set({ group: undefined, calls: [call] }, beginMs);
        else call.reject(error);
      }
    }
    for (const stop of stops) stop();
    this.#inFlight--;
    this.#sendDue();
  }
}
