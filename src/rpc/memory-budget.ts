// One budget for all memory that a member holds on behalf of its callers. docs/design/limits.md explains the shares.

import { errors, invariant, RpcError } from '../errors.js';
import { limits } from '../limits.js';
import type { ProcessMemory, Timer, Timers } from '../runtime/ports.js';
import { StalledTransfers } from './stalled-transfers.js';

/**
 * A caller may use this many times the memory that remains free (the "dynamic threshold" of shared packet buffers). A
 * lone caller therefore gets 1/2 of the budget for new large requests, 2/3 for responses, 5/6 for the first bytes of
 * large requests that are waiting for memory, and 7/8 for all small allocations.
 */
const Share = { arrival: 1, growth: 2, waiting: 5, small: 7 } as const;
/** This fraction of the budget is reserved for callers that use at most `LIGHT_PART` of the budget. */
const RESERVED_PART = 1 / 32;
const LIGHT_PART = 1 / 256;
/** The largest fraction of the budget that an unauthenticated caller may use when authentication is enabled. */
const RESTRICTED_PART = 1 / 8;
/**
 * The largest fraction of the budget that one account counts for when free memory is computed. An account can exceed
 * its share when it is charged for memory that is already allocated, and that excess must not reduce the shares of
 * others.
 */
const COUNTED_PART = Share.small / (Share.small + 1);

/**
 * A quarter of the process's memory, but at most half of its heap and `memoryBudgetBytesDefaultMax`. Caches, the Raft
 * log and uncollected garbage need the rest. A small member gets less, because its code needs as much as a large one's.
 */
export function defaultBudgetBytes(memory: ProcessMemory | undefined): number {
  if (memory === undefined) return limits.memoryBudgetBytesDefaultMax;
  const { totalBytes, heapBytes } = memory;
  const small = Math.max(limits.memoryBudgetBytesMin, (totalBytes - limits.baseMemoryBytes) / 3);
  return Math.floor(Math.min(limits.memoryBudgetBytesDefaultMax, totalBytes / 4, heapBytes / 2, small));
}

interface Waiter {
  readonly hold: MemoryHold;
  readonly bytes: number;
  readonly resolve: () => void;
  readonly reject: (error: RpcError) => void;
}

/** The memory usage of one user or one client address. */
export class Account {
  bytes = 0;
  /** Number of unreleased MemoryHolds (one per call). The account is kept while there are any. */
  holds = 0;
  /**
   * Requests for memory from running calls (`growing`) and from calls not yet received (`arriving`). Running calls are
   * served first, because they free memory when they finish.
   */
  readonly growing = new Set<Waiter>();
  readonly arriving = new Set<Waiter>();
  /**
   * Increases whenever the account makes progress: a waiting request gets its memory, or a large message is being
   * transferred or is freed.
   */
  progress = 0;
  /** Number of large requests that have been granted memory and are being received. */
  receiving = 0;
  /**
   * Number of large writes that are being committed. However slow the disk is, they will finish and free their memory.
   */
  writing = 0;
  /** Bytes granted to this account's running calls in the current event-loop tick. */
  tickBytes = 0;
  stallTimer: Timer | undefined;
  readonly isRestricted: boolean;

  constructor(isRestricted: boolean) {
    this.isRestricted = isRestricted;
  }
}

/**
 * Invariant: `bytes` is the sum of the memory charged to all calls. Grants stay within `bytesMax`, except that one call
 * at a time may overdraw the budget by up to another `bytesMax`. Otherwise calls that each have part of the memory they
 * need could deadlock.
 */
export class MemoryBudget {
  readonly bytesMax: number;
  bytes = 0;
  /** Requests that were refused, and requests that had to wait, since the start. */
  refused = 0;
  delayed = 0;
  /** The transports register the large messages that wait for their clients. */
  readonly transfers: StalledTransfers;
  readonly #timers: Pick<Timers, 'after' | 'defer'>;
  readonly #users = new Map<string, Account>();
  readonly #addresses = new Map<string, Account>();
  readonly #restricted = new Map<string, Account>();
  readonly #waiting = new Set<Account>();
  #sweepAt = limits.memoryAccountsSweptMin;
  /** The sum of all accounts' bytes, with each account capped at COUNTED_PART of the budget. */
  #countedBytes = 0;
  #overdrawn: MemoryHold | undefined;
  /**
   * Bytes that the `#overdrawn` call holds beyond its share; they are charged to no account. Invariant: between grants,
   * this is zero exactly when no call is overdrawn.
   */
  #overdraftBytes = 0;
  #lastPeer = '';
  #lastHost = '';

  constructor(bytesMax: number, timers: Pick<Timers, 'after' | 'defer'>) {
    this.bytesMax = bytesMax;
    this.#timers = timers;
    this.transfers = new StalledTransfers(timers);
  }

  forUser(name: string): MemoryHold {
    return this.#open(this.#users, name, false);
  }

  /**
   * Starts tracking a call's memory on the account of its host, which all connections from that host share. `peer` is
   * `host:port`. `isRestricted`: authentication is enabled and the caller is not logged in, so it gets a smaller share.
   */
  forAddress(peer: string, isRestricted = false): MemoryHold {
    if (peer !== this.#lastPeer) {
      this.#lastPeer = peer;
      this.#lastHost = peer.replace(/:\d+$/, '');
    }
    return this.#open(isRestricted ? this.#restricted : this.#addresses, this.#lastHost, isRestricted);
  }

  #open(accounts: Map<string, Account>, name: string, isRestricted: boolean): MemoryHold {
    let account = accounts.get(name);
    if (account === undefined) {
      if (accounts.size >= this.#sweepAt) {
        for (const [key, { holds }] of accounts) if (holds === 0) accounts.delete(key);
        this.#sweepAt = Math.max(limits.memoryAccountsSweptMin, 2 * accounts.size);
      }
      account = new Account(isRestricted);
      accounts.set(name, account);
    }
    account.holds++;
    return new MemoryHold(this, account);
  }

  /** Counts a refusal and returns its error. */
  refusal(): RpcError {
    this.refused++;
    return errors.memoryExhausted(limits.memoryRetryMs);
  }

  // ---- for MemoryHold ----

  fits(account: Account, bytes: number, share: number): boolean {
    const max = this.bytesMax;
    const held = account.bytes + bytes;
    const free = max - this.#countedBytes - bytes - (held > max * LIGHT_PART ? max * RESERVED_PART : 0);
    if (account.isRestricted && held > (max * RESTRICTED_PART * share) / (share + 1)) return false;
    return held <= share * free;
  }

  /** Adds `bytes`, which may be negative, to a call's charge without checking any limit. */
  change(hold: MemoryHold, bytes: number): void {
    const { account } = hold;
    hold.bytes += bytes;
    this.bytes += bytes;
    let rest = bytes;
    if (hold === this.#overdrawn) {
      const part = Math.max(bytes, -this.#overdraftBytes);
      this.#overdraftBytes += part;
      rest -= part;
      hold.countProgress();
      if (this.#overdraftBytes === 0) this.#overdrawn = undefined;
    }
    const countedMax = Math.floor(this.bytesMax * COUNTED_PART);
    this.#countedBytes += Math.min(account.bytes + rest, countedMax) - Math.min(account.bytes, countedMax);
    account.bytes += rest;
    if (bytes < -limits.smallCallBytes) hold.countProgress();
    if (bytes < 0 && this.#waiting.size > 0) this.#wake();
  }

  /**
   * Requests `bytes` for a call. Returns undefined if they are granted at once; otherwise a promise that resolves on
   * the grant or rejects with RpcError.
   */
  request(hold: MemoryHold, bytes: number, isArrival: boolean): Promise<void> | undefined {
    const { account } = hold;
    const isOverdrawn = hold === this.#overdrawn;
    const isFirst = account.growing.size === 0 && (!isArrival || account.arriving.size === 0);
    if (bytes + (isOverdrawn ? this.#overdraftBytes : 0) > this.bytesMax) {
      this.refused++;
      return Promise.reject(errors.beyondMemoryBudget(this.bytesMax));
    }
    if (isOverdrawn) return void this.change(hold, bytes);
    if (isFirst && this.#grant(hold, bytes, isArrival)) return undefined;
    if (account.isRestricted) return Promise.reject(this.refusal());
    this.delayed++;
    return new Promise((resolve, reject) => {
      const waiter: Waiter = { hold, bytes, resolve, reject };
      (isArrival ? account.arriving : account.growing).add(waiter);
      hold.waiters ??= new Set();
      hold.waiters.add(waiter);
      this.#waiting.add(account);
      if (account.stallTimer === undefined) this.#watch(account);
    });
  }

  #grant(hold: MemoryHold, bytes: number, isArrival: boolean): boolean {
    const { account } = hold;
    const isSliced = !isArrival && !account.isRestricted;
    if (isSliced && account.tickBytes >= limits.memoryTickBytes) return false;
    if (hold !== this.#overdrawn && !this.fits(account, bytes, isArrival ? Share.arrival : Share.growth)) {
      if (this.#overdrawn !== undefined || account.isRestricted) return false;
      this.#overdrawn = hold;
    }
    this.change(hold, bytes);
    if (isSliced) this.#countInTick(account, bytes);
    return true;
  }

  #countInTick(account: Account, bytes: number): void {
    if (account.tickBytes === 0) {
      this.#timers.defer(() => {
        account.tickBytes = 0;
        if (this.#waiting.size > 0) this.#wake();
      });
    }
    account.tickBytes += bytes;
  }

  /** Grants memory to waiting requests, beginning with the account that uses the least. */
  #wake(): void {
    for (const account of [...this.#waiting].sort((a, b) => a.bytes - b.bytes)) {
      if (this.#serve(account.growing, false)) this.#serve(account.arriving, true);
    }
  }

  /** Grants the queued requests in order until one does not fit. Returns true if the queue is then empty. */
  #serve(queue: Set<Waiter>, isArrival: boolean): boolean {
    for (const waiter of queue) {
      if (!this.#grant(waiter.hold, waiter.bytes, isArrival)) return false;
      waiter.hold.countProgress();
      this.#remove(waiter);
      waiter.resolve();
    }
    return true;
  }

  #remove(waiter: Waiter): void {
    const { account, waiters } = waiter.hold;
    waiters?.delete(waiter);
    account.growing.delete(waiter);
    account.arriving.delete(waiter);
    if (account.growing.size + account.arriving.size > 0) return;
    this.#waiting.delete(account);
    account.stallTimer?.cancel();
    account.stallTimer = undefined;
  }

  /**
   * Starts the stall timer, which rejects the account's waiting requests if it makes no progress for `memoryStallMs`.
   * Stalled transfers are ended first. Other memory is in long-term use, so waiting would not help.
   * `stalledMs` have passed without progress already.
   */
  #watch(account: Account, stalledMs = 0): void {
    const { progress } = account;
    const ahead = this.#overdrawn?.account;
    const progressAhead = ahead?.progress;
    account.stallTimer = this.#timers.after(limits.memoryStallMs, () => {
      // A large write in flight will free memory, so keep waiting, unless a running call (possibly that write) is
      // itself waiting for memory.
      if (account.progress !== progress || (account.writing > 0 && account.growing.size === 0))
        return this.#watch(account);
      const { stallTimer } = account;
      let hasFreed = false;
      while (account.stallTimer === stallTimer && this.transfers.endOne()) hasFreed = true;
      // The memory that was freed has served all of the account's requests, which ended this timer.
      if (account.stallTimer !== stallTimer) return;
      if (hasFreed) return this.#watch(account);
      // A caller is not refused because another one has the overdraft and receives its response slowly.
      if (this.#overdrawn !== undefined && this.#overdrawn.account !== account) {
        const hasMoved = this.#overdrawn.account !== ahead || ahead.progress !== progressAhead;
        const waitedMs = hasMoved ? 0 : stalledMs + limits.memoryStallMs;
        if (waitedMs < limits.memoryTurnStallMs) return this.#watch(account, waitedMs);
      }
      for (const waiter of [...account.growing, ...account.arriving]) {
        this.#remove(waiter);
        waiter.reject(this.refusal());
      }
    });
  }

  abandon(waiters: Iterable<Waiter>): void {
    for (const waiter of [...waiters]) {
      this.#remove(waiter);
      waiter.reject(errors.contextCanceled());
    }
    if (this.#waiting.size > 0) this.#wake();
  }
}

const REFUSAL = errors.memoryExhausted(limits.memoryRetryMs).message;

/** Whether `error` came from `MemoryBudget.refusal`. */
export const isMemoryRefusal = (error: unknown): boolean => error instanceof RpcError && error.message === REFUSAL;

/**
 * The memory charged to one call. All of it is freed once the transport has called `close` and every `retain` is
 * matched by a `release`.
 */
export class MemoryHold {
  readonly budget: MemoryBudget;
  readonly account: Account;
  /** Bytes charged to this call. Only MemoryBudget may change `bytes` and `waiters`. */
  bytes = 0;
  waiters: Set<Waiter> | undefined;
  /** Whether the call keeps its request, and sends responses, until its client cancels it. */
  isEndless = false;
  #references = 1;
  #isClosed = false;

  constructor(budget: MemoryBudget, account: Account) {
    this.budget = budget;
    this.account = account;
  }

  /** Opens another hold on the same account, for a part of the call whose memory has a different lifetime. */
  fork(): MemoryHold {
    this.account.holds++;
    return new MemoryHold(this.budget, this.account);
  }

  /**
   * Charges `bytes` without waiting, for allocations that are small or cannot wait. Returns false, charging nothing, if
   * they do not fit; the request should then fail with `budget.refusal()`.
   */
  take(bytes: number): boolean {
    return this.#take(bytes, Share.small);
  }

  /**
   * Like `take`, for request data that arrives while the request waits for memory. Its lower limit leaves memory for
   * the caller's keep-alives.
   */
  takeWhileWaiting(bytes: number): boolean {
    // This data competes for bandwidth with the caller's large requests that are being received, so count it as
    // progress to avoid a false stall.
    if (this.account.receiving > 0) this.account.progress++;
    return this.#take(bytes, Share.waiting);
  }

  #take(bytes: number, share: number): boolean {
    if (this.#references === 0 || !this.budget.fits(this.account, bytes, share)) return false;
    this.budget.change(this, bytes);
    return true;
  }

  /**
   * Requests memory for a request that has not been received yet. Returns undefined if it is granted at once; otherwise
   * a promise that resolves on the grant or rejects with RpcError.
   */
  reserve(bytes: number): Promise<void> | undefined {
    return this.#request(bytes, true);
  }

  /** Like `reserve`, but for a running call: memory for its decoded request or its response. */
  grow(bytes: number): Promise<void> | undefined {
    return this.#request(bytes, false);
  }

  #request(bytes: number, isArrival: boolean): Promise<void> | undefined {
    if (this.#isClosed) return Promise.reject(errors.contextCanceled());
    // Small calls do not queue behind the large ones of their caller.
    if (this.bytes + bytes <= limits.smallCallBytes && this.take(bytes)) return undefined;
    return this.budget.request(this, bytes, isArrival);
  }

  /** Charges memory that is already allocated, without checking any limit. `bytes` may be negative. */
  add(bytes: number): void {
    if (this.#references === 0 || bytes === 0) return;
    invariant(this.bytes + bytes >= 0, 'a call returned more memory than it held');
    this.budget.change(this, bytes);
  }

  /**
   * Reports that part of this call's request or response was transferred. For a large call this counts as progress, so
   * the caller's requests that wait for memory are not rejected as stalled.
   */
  progressed(): void {
    if (this.bytes > limits.smallCallBytes) this.countProgress();
  }

  /** The traffic of an endless stream is not progress: it never brings the release of the stream's request any closer. */
  countProgress(): void {
    if (!this.isEndless || this.#references === 0) this.account.progress++;
  }

  /**
   * Keeps the memory charged until `release`, because a handler may still use its request after the client has
   * disconnected.
   */
  retain(): void {
    if (this.#references > 0) this.#references++;
  }

  release(): void {
    if (this.#references === 0 || --this.#references > 0) return;
    this.budget.change(this, -this.bytes);
    this.account.holds--;
  }

  /**
   * Called when the transport has finished with the call. Rejects its pending requests for memory and drops the
   * transport's reference. Idempotent.
   */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    if (this.waiters !== undefined && this.waiters.size > 0) this.budget.abandon(this.waiters);
    this.release();
  }
}
