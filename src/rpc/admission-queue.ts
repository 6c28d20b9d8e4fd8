// Decides when a request may begin its work, whether it came by gRPC, in a pipeline, as JSON or from another member.
//
// Its cost is estimated once. That gives it a class, and a share of the capacity of that class:
//
//   class          requests                                           at the same time
//   (none)         gets, small writes, keep-alives, Raft's messages   all; they never wait here
//   shortRead      ranges with a small response; the gets of a        all
//                  caller that has read many large values in a tick
//   lookup         other reads of single keys, as in a transaction    responses of half the memory budget
//   scan           ranges                                             responses of half the memory budget
//   longScan       ranges over `longScanKeys` local keys or more      the same, but only `longScansMax`
//   largeWrite     writes above `largeMessageBytes`                   requests of `largeWritesBytesMax`
//   readingWrite   other writes whose response may be that large      responses of half the memory budget
//   login, hash    logins; hashes of the state                        a few
//
// A request waits here at most once for each attempt, and for one of three reasons:
//   1. Its class is full. The caller with the least running work goes next, and one without any does not wait for this.
//   2. It is a long scan, and `longScansMax` others are running.
//   3. It reads a range or is a short read, and this event-loop tick has started enough of those (runtime/tick-budget.ts).
//
// Outside this queue, a request waits for load in these places:
//   - Before it is decoded, its connection waits for the tick's time for input.
//   - At any time it may wait for memory (memory-budget.ts).
//   - A watch that exceeds a rate limit is delayed (server/interceptor.ts).
//   - While a leader is busy, a write waits for the next round of writes (multiraft/write-rounds.ts).
//   - A long response yields between its slices (kv/range-encoder.ts).
//
// It waits for other members in these:
//   - If the authorization lease has expired, requests and responses wait for its renewal (server/access.ts).
//   - Before a quota or a lack of space refuses a write, the figures are confirmed (server/unconfirmed.ts, kv/writes.ts).
//   - Consensus and routing make it wait for a leader, for a batch or a round of ReadIndex, for capacity in the leader's
//     window of proposals, and for a change of the routes. That window alone bounds the writes that other members have
//     admitted and forwarded.
//
// Members cannot deadlock, although an admitted read may wait for another member. A forwarded read is admitted only for
// its local work, takes none of the long scans' places, and has its partition as its caller. So by reason 1 it waits at
// most for other forwarded reads, which wait only for the disk, and for each only `longScanBlockingMs`. Classes never
// wait for each other.

import { errors } from '../errors.js';
import { limits } from '../limits.js';
import type { Timer, Timers } from '../runtime/ports.js';
import { type TickQueue, tickBudgetOf } from '../runtime/tick-budget.js';
import { isPromise } from '../value-kinds.js';
import { onBehalfOf } from './call-record.js';
import { FairQueue, type Ticket, WHOLE_WEIGHT } from './fair-queue.js';
import type { CallContext } from './handlers.js';

/** This many requests that collect their response may run at once, however large the data is. */
const COLLECTING_MIN = 3;

/** Tells whether a request would wait for a partition that has no leader. */
type IsStalled = () => boolean;

export interface ReadEstimate {
  /** The keys that it scans in local replicas. */
  readonly keys: number;
  /** The largest possible response. */
  readonly bytes: number;
  readonly hasRange: boolean;
  /** Whether it holds only one batch of keys that is not charged to the memory budget. */
  readonly isStreamed: boolean;
  readonly isStalled?: IsStalled | undefined;
}

/** A read of one value that takes one step, or is part of a batch. Report the value's size with `countValue`. */
export const GET: ReadEstimate = { keys: 0, bytes: 0, hasRange: false, isStreamed: false };

export interface WriteEstimate {
  readonly requestBytes: number;
  /** The largest possible response. */
  readonly responseBytes: number;
  /** Whether it may wait indefinitely, as a lock request does. */
  readonly waits: boolean;
  readonly isStalled: IsStalled;
}

type Call = Pick<CallContext, 'memory' | 'record' | 'onCancel'>;
type Work<T> = () => T | Promise<T>;

class RequestClass extends FairQueue<Request> {
  /** Whether its requests begin within the tick budget. */
  readonly isPaced: boolean;
  /** A class of the same capacity for requests that are stalled when their turn comes, so that they block no others. */
  stalled: RequestClass | undefined;

  constructor(isPaced: boolean) {
    super();
    this.isPaced = isPaced;
  }
}

interface Request extends Ticket {
  class: RequestClass;
  isStalled: IsStalled | undefined;
  needsPlace: boolean;
  /** Set while it waits. */
  resume: (() => void) | undefined;
  /** Its weight is returned after this time even if it has not ended. */
  heldMsMax: number | undefined;
}

/** `share` is the fraction of the class's capacity that the request takes. */
const requestOf = (to: RequestClass, share: number, caller: object, isStalled?: IsStalled): Request => ({
  caller,
  weight: Math.max(1, Math.floor(share * WHOLE_WEIGHT)),
  class: to,
  isStalled,
  needsPlace: false,
  resume: undefined,
  heldMsMax: undefined,
});

/** Calls without a memory account count as one caller. */
const ANYONE = {};
const callerOf = ({ memory }: Call): object => memory?.account ?? ANYONE;

/** The share of half the memory budget that `bytes` take. At least `concurrentMin` requests fit, whatever their size. */
function memoryShare(bytes: number, { memory }: Call, concurrentMin: number): number {
  const budgetBytes = memory?.budget.bytesMax ?? limits.memoryBudgetBytesDefaultMax;
  return Math.min(bytes / (budgetBytes / 2), 1 / concurrentMin);
}

export class AdmissionQueue {
  readonly #timers: Timers;
  readonly #starts: TickQueue;
  readonly #classes = {
    shortRead: new RequestClass(true),
    lookup: new RequestClass(false),
    scan: new RequestClass(true),
    longScan: new RequestClass(true),
    largeWrite: new RequestClass(false),
    readingWrite: new RequestClass(false),
    login: new RequestClass(false),
    hash: new RequestClass(false),
  };
  /** The classes that may have waiting requests. The one that was served last is at the end. */
  readonly #blocked = new Set<RequestClass>();
  /** The running long scans that hold one of the `longScansMax` places, oldest first. */
  readonly #places = new Set<Request>();
  /** Set while all places are taken. */
  #placesTimer: Timer | undefined;
  /** By caller, the bytes of large values that gets have read in this tick. */
  readonly #valueBytes = new Map<object, number>();
  #awaitsTick = false;
  #isAdvancing = false;

  constructor(timers: Timers) {
    this.#timers = timers;
    this.#starts = tickBudgetOf(timers).reads;
  }

  // ---- the decision ----
  // Each method runs `work`, at once if possible. It rejects without running it if the call is cancelled first.

  read<T>(estimate: ReadEstimate, call: Call, work: Work<T>): T | Promise<T> {
    const isGet = !estimate.hasRange && estimate.bytes <= limits.largeMessageBytes;
    if (isGet && (this.#valueBytes.get(callerOf(call)) ?? 0) < limits.memoryTickBytes) return work();
    const request = this.#requestToRead(estimate, call, callerOf(call), 0);
    // A scan decodes its batches outside the tick budget. Many long ones at once would make long ticks, would all finish
    // at the very end, and would keep their batches alive long enough for the garbage collector to copy them.
    request.needsPlace = request.class === this.#classes.longScan;
    return this.#admit(request, call, work);
  }

  /** A batch of gets for another member. It is admitted like one get whose value is the response. */
  forwardedGets(partition: object, work: () => Uint8Array): Uint8Array | Promise<Uint8Array> {
    const counted = (): Uint8Array => {
      const response = work();
      if (response.length > limits.largeMessageBytes) this.#countValue(partition, response.length);
      return response;
    };
    const mayPass = (this.#valueBytes.get(partition) ?? 0) < limits.memoryTickBytes;
    return mayPass ? counted() : this.forwardedRead(GET, partition, counted);
  }

  /** A read for another member. `work` must not wait for any member. Rejects with timeout once its sender has given up. */
  async forwardedRead<T>(estimate: ReadEstimate, partition: object, work: Work<T>): Promise<T> {
    let timer: Timer | undefined;
    const call: Call = {
      onCancel: (cancel) => {
        timer = this.#timers.after(limits.requestTimeoutMs, () => cancel(false));
      },
    };
    const request = this.#requestToRead(estimate, call, partition, 1 / limits.longScansMax);
    // The reads of all clients are one caller here, so a slow one would otherwise make the others time out.
    request.heldMsMax = limits.longScanBlockingMs;
    try {
      return await this.#admit(request, call, work);
    } catch (error) {
      throw errors.contextCanceled.is(error) ? errors.timeout() : error;
    } finally {
      timer?.cancel();
    }
  }

  #requestToRead(estimate: ReadEstimate, call: Call, caller: object, longShareMin: number): Request {
    const { keys, bytes, hasRange, isStreamed, isStalled } = estimate;
    const { shortRead, lookup, scan, longScan } = this.#classes;
    // A response is in memory twice: as it was read, and encoded.
    const share = memoryShare(2 * bytes, call, isStreamed ? limits.streamedScansMin : COLLECTING_MIN);
    if (keys >= limits.longScanKeys) return requestOf(longScan, Math.max(share, longShareMin), caller);
    if (bytes <= limits.largeMessageBytes) return requestOf(shortRead, 0, caller);
    return requestOf(hasRange ? scan : lookup, share, caller, isStalled);
  }

  /** Reports a large value that a GET has read. Its size was unknown before, and it may have come from the disk. */
  countValue(call: Call, bytes: number): void {
    this.#countValue(callerOf(call), bytes);
  }

  #countValue(caller: object, bytes: number): void {
    if (this.#valueBytes.size === 0) this.#timers.defer(() => this.#valueBytes.clear());
    this.#valueBytes.set(caller, (this.#valueBytes.get(caller) ?? 0) + bytes);
  }

  /**
   * A burst of large writes would fill the Raft log's queues, which heartbeats and all other writes share. And previous
   * values and small reads are collected when a write is applied, and cannot wait for memory then.
   */
  write<T>(
    { requestBytes, responseBytes, waits, isStalled }: WriteEstimate,
    call: Call,
    work: Work<T>,
  ): T | Promise<T> {
    const { largeWrite, readingWrite } = this.#classes;
    const share = memoryShare(responseBytes, call, COLLECTING_MIN);
    const request =
      requestBytes > limits.largeMessageBytes
        ? requestOf(largeWrite, Math.max(share, requestBytes / limits.largeWritesBytesMax), callerOf(call), isStalled)
        : requestOf(readingWrite, share, callerOf(call), isStalled);
    if (waits) request.heldMsMax = limits.largeWriteWaitingMs;
    return this.#admit(request, call, work);
  }

  /** One caller must not fill the queue of the threads that hash passwords. Also rejects with tooManyRequests. */
  login<T>(call: Call, work: Work<T>): T | Promise<T> {
    const { login } = this.#classes;
    if (login.waitingOf(callerOf(call)) >= limits.passwordHashesWaitingMax)
      return Promise.reject(errors.tooManyRequests());
    return this.#admit(requestOf(login, 1 / (2 * limits.passwordHashesMax), callerOf(call)), call, work);
  }

  /** A hash scans the whole state, and holds a batch of values meanwhile. */
  hash<T>(call: Call, work: Work<T>): T | Promise<T> {
    return this.#admit(requestOf(this.#classes.hash, 1 / limits.stateHashRequestsMax, callerOf(call)), call, work);
  }

  // ---- the wait ----

  #admit<T>(request: Request, call: Call, work: Work<T>): T | Promise<T> {
    const isNext = request.class.admits(request) && this.#hasPlace(request) && request.isStalled?.() !== true;
    if (isNext && (!request.class.isPaced || this.#starts.tryBegin())) return this.#run(request, work);
    return new Promise((resolve, reject) => {
      request.resume = () => {
        try {
          resolve(onBehalfOf(call.record, () => this.#run(request, work), undefined, undefined));
        } catch (error) {
          reject(error);
        }
      };
      this.#enqueue(request);
      call.onCancel(() => {
        if (!request.class.remove(request)) return;
        reject(errors.contextCanceled());
        this.#advance();
      });
      this.#advance();
    });
  }

  #enqueue(request: Request): void {
    request.class.add(request);
    this.#blocked.add(request.class);
  }

  /** Starts waiting requests while any may begin. `hasTurn` is true if the tick budget has already counted one start. */
  #advance(hasTurn = false): void {
    // Work that ends synchronously calls this again. The running loop sees what it has freed.
    if (this.#isAdvancing) return;
    this.#isAdvancing = true;
    let mayStart = hasTurn;
    for (let hasMoved = true; hasMoved;) {
      hasMoved = false;
      for (const from of [...this.#blocked]) {
        if (!from.hasWaiting) this.#blocked.delete(from);
        const request = from.next(this.#hasPlace);
        if (request === undefined) continue;
        const isStalled = request.isStalled?.() === true;
        if (from.isPaced && !isStalled) {
          if (!mayStart && !this.#tryStart(hasTurn)) continue;
          mayStart = false;
        }
        hasMoved = true;
        from.remove(request);
        this.#blocked.delete(from);
        if (from.hasWaiting) this.#blocked.add(from);
        if (isStalled) this.#divert(request);
        else request.resume?.();
      }
    }
    this.#isAdvancing = false;
  }

  /** Counts a start in this tick's budget. If that is used up, the queue advances again in a later tick. */
  #tryStart(hasTurn: boolean): boolean {
    if (hasTurn ? this.#starts.tryContinue() : this.#starts.tryBegin()) return true;
    if (this.#awaitsTick) return false;
    this.#awaitsTick = true;
    this.#starts.enqueue(() => {
      this.#awaitsTick = false;
      this.#advance(true);
    });
    return false;
  }

  #divert(request: Request): void {
    request.class.stalled ??= new RequestClass(request.class.isPaced);
    request.class = request.class.stalled;
    request.isStalled = undefined;
    this.#enqueue(request);
  }

  #run<T>(request: Request, work: Work<T>): T | Promise<T> {
    request.resume = undefined;
    request.class.begin(request);
    if (request.needsPlace) this.#takePlace(request);
    let result: T | Promise<T> | undefined;
    try {
      result = work();
      return result;
    } finally {
      if (isPromise(result)) this.#endAfter(request, result);
      else {
        if (request.class.isPaced) this.#starts.ended();
        this.#end(request);
      }
    }
  }

  #endAfter(request: Request, result: Promise<unknown>): void {
    let hasEnded = false;
    const end = (): void => {
      if (hasEnded) return;
      hasEnded = true;
      timer?.cancel();
      this.#end(request);
    };
    const timer = request.heldMsMax === undefined ? undefined : this.#timers.after(request.heldMsMax, end);
    result.then(end, end);
  }

  #end(request: Request): void {
    request.class.end(request);
    if (request.needsPlace) this.#freePlace(request);
    if (this.#blocked.size > 0) this.#advance();
  }

  // ---- the places of long scans ----

  readonly #hasPlace = ({ needsPlace }: Request): boolean => !needsPlace || this.#places.size < limits.longScansMax;

  /**
   * If no long scan ends for `longScanBlockingMs`, the oldest gives up its place, but keeps its weight. A scan's own
   * duration must not decide that, or a member that is short of CPU would run ever more scans.
   */
  #takePlace(request: Request): void {
    if (this.#places.add(request).size < limits.longScansMax) return;
    this.#placesTimer = this.#timers.after(limits.longScanBlockingMs, () => {
      const [oldest = request] = this.#places;
      this.#freePlace(oldest);
      this.#advance();
    });
  }

  #freePlace(request: Request): void {
    if (this.#places.delete(request)) this.#placesTimer?.cancel();
  }
}

const queues = new WeakMap<Timers, AdmissionQueue>();

/** The queue of the event loop behind `timers`. Like the tick budget, it is shared by all members of a real process. */
export const admissionQueueOf = (timers: Timers): AdmissionQueue =>
  queues.getOrInsertComputed(timers, () => new AdmissionQueue(timers));
