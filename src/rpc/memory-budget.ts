// One budget for all memory that a member holds on behalf of its callers. docs/design/memory-budget.md explains the shares.

import { errors, invariant, RpcError } from '../errors.js';
import { limits } from '../limits.js';
import type { ProcessMemory, Timer, Timers } from '../runtime/ports.js';

/**
 * A caller may hold this many times what remains free (the "dynamic threshold" of shared packet buffers). A lone caller
 * therefore gets 1/2 of the budget for new large requests, 2/3 for responses, 5/6 for the first bytes of large requests that
 * wait, and 7/8 for everything small.
 */
const Share = { arrival: 1, growth: 2, waiting: 5, small: 7 } as const;
/** This part of the budget is only for callers that hold less than `LIGHT_PART` of it. */
const RESERVED_PART = 1 / 32;
const LIGHT_PART = 1 / 256;
/** The most that a caller without a login may hold when authentication is enabled. */
const RESTRICTED_PART = 1 / 8;
/** An account can pass its share by memory that exists already. The excess does not reduce the shares of others. */
const COUNTED_PART = Share.small / (Share.small + 1);
/** Granted memory is filled at once, which takes time. An account that has grown by this much waits for the next tick. */
const TICK_BYTES = 8 * 1024 * 1024;
const ACCOUNTS_SWEPT_MIN = 1_024;

/** A quarter of the process's memory: caches, the Raft log and uncollected garbage need the rest. */
export const defaultBudgetBytes = (memory: ProcessMemory | undefined): number =>
  Math.floor(
    Math.min(limits.memoryBudgetBytesDefaultMax, ...(memory ? [memory.totalBytes / 4, memory.heapBytes / 2] : [])),
  );

interface Waiter {
  readonly hold: MemoryHold;
  readonly bytes: number;
  readonly resolve: () => void;
  readonly reject: (error: RpcError) => void;
}

/** What one user or one address holds. */
export class Account {
  bytes = 0;
  /** Open holds. The account is kept while there are any. */
  holds = 0;
  /** Calls in progress go before those that have not begun: they free memory when they finish. */
  readonly growing = new Set<Waiter>();
  readonly arriving = new Set<Waiter>();
  /** Whether a waiter was served, or a large message was moving, since the stall timer was set. */
  hasProgressed = false;
  /** Large requests that have their memory and are being received. */
  receiving = 0;
  /** Large writes that are being committed. However slow the disk is, they end and free their memory. */
  writing = 0;
  /** Granted to its calls in progress in this tick of the event loop. */
  tickBytes = 0;
  /** Large values that were read for it in this tick, before memory was granted for them. */
  tickReadBytes = 0;
  stallTimer: Timer | undefined;
  readonly isRestricted: boolean;

  constructor(isRestricted: boolean) {
    this.isRestricted = isRestricted;
  }
}

/**
 * Invariant: `bytes` is the sum of all open holds. Memory is only granted within `bytesMax`, except to one call at a time, which
 * may overdraw it by `bytesMax` more: calls that each hold a part of what they need would otherwise wait for each other.
 */
export class MemoryBudget {
  readonly bytesMax: number;
  bytes = 0;
  /** Requests that were refused, and requests that had to wait, since the start. */
  refused = 0;
  delayed = 0;
  readonly #timers: Pick<Timers, 'after' | 'defer'>;
  readonly #users = new Map<string, Account>();
  readonly #addresses = new Map<string, Account>();
  readonly #restricted = new Map<string, Account>();
  readonly #waiting = new Set<Account>();
  #sweepAt = ACCOUNTS_SWEPT_MIN;
  /** The sum of the accounts, each up to COUNTED_PART of the budget. */
  #countedBytes = 0;
  #overdrawn: MemoryHold | undefined;
  /** The part of that hold which is in no account. Invariant: zero exactly when there is none, once a grant is complete. */
  #overdraftBytes = 0;
  #lastPeer = '';
  #lastHost = '';

  constructor(bytesMax: number, timers: Pick<Timers, 'after' | 'defer'>) {
    this.bytesMax = bytesMax;
    this.#timers = timers;
  }

  forUser(name: string): MemoryHold {
    return this.#open(this.#users, name, false);
  }

  /** `peer`: `host:port`. All connections of a host share an account. `isRestricted`: the caller ought to have logged in. */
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
        this.#sweepAt = Math.max(ACCOUNTS_SWEPT_MIN, 2 * accounts.size);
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

  /** `bytes` may be negative. */
  change(hold: MemoryHold, bytes: number): void {
    const { account } = hold;
    hold.bytes += bytes;
    this.bytes += bytes;
    let rest = bytes;
    if (hold === this.#overdrawn) {
      const part = Math.max(bytes, -this.#overdraftBytes);
      this.#overdraftBytes += part;
      rest -= part;
      account.hasProgressed = true;
      if (this.#overdraftBytes === 0) this.#overdrawn = undefined;
    }
    const countedMax = Math.floor(this.bytesMax * COUNTED_PART);
    this.#countedBytes += Math.min(account.bytes + rest, countedMax) - Math.min(account.bytes, countedMax);
    account.bytes += rest;
    if (bytes < -limits.smallCallBytes) account.hasProgressed = true;
    if (bytes < 0 && this.#waiting.size > 0) this.#wake();
  }

  /** Undefined: granted at once. */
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
    if (isSliced && account.tickBytes >= TICK_BYTES) return false;
    if (hold !== this.#overdrawn && !this.fits(account, bytes, isArrival ? Share.arrival : Share.growth)) {
      if (this.#overdrawn !== undefined || account.isRestricted) return false;
      this.#overdrawn = hold;
    }
    this.change(hold, bytes);
    if (isSliced) this.#countInTick(account, bytes);
    return true;
  }

  countRead(account: Account, bytes: number): void {
    if (account.tickReadBytes === 0) {
      this.#timers.defer(() => {
        account.tickReadBytes = 0;
      });
    }
    account.tickReadBytes += bytes;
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

  /** The caller that holds least is served first. */
  #wake(): void {
    for (const account of [...this.#waiting].sort((a, b) => a.bytes - b.bytes)) {
      if (this.#serve(account.growing, false)) this.#serve(account.arriving, true);
    }
  }

  /** Whether the queue is empty afterwards. */
  #serve(queue: Set<Waiter>, isArrival: boolean): boolean {
    for (const waiter of queue) {
      if (!this.#grant(waiter.hold, waiter.bytes, isArrival)) return false;
      waiter.hold.account.hasProgressed = true;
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

  /** Requests wait as long as their queue moves. When it does not, the memory is held by something that lasts. */
  #watch(account: Account): void {
    account.hasProgressed = false;
    account.stallTimer = this.#timers.after(limits.memoryStallMs, () => {
      // A write that itself waits for memory is no reason to wait.
      if (account.hasProgressed || (account.writing > 0 && account.growing.size === 0)) return this.#watch(account);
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

/** What one call holds. Everything is returned when the transport has closed it and every `retain` is matched by a `release`. */
export class MemoryHold {
  readonly budget: MemoryBudget;
  readonly account: Account;
  /** Changed only by the budget, as `waiters` is. */
  bytes = 0;
  waiters: Set<Waiter> | undefined;
  #references = 1;
  #isClosed = false;

  constructor(budget: MemoryBudget, account: Account) {
    this.budget = budget;
    this.account = account;
  }

  /** For what is small or can not wait. False: nothing was taken, and the caller is to get `budget.refusal()`. */
  take(bytes: number): boolean {
    return this.#take(bytes, Share.small);
  }

  /** As `take`, for what arrives of a request while it waits for memory. It leaves room for the caller's keep-alives. */
  takeWhileWaiting(bytes: number): boolean {
    // These bytes share the link with the requests that have their memory, and delay them.
    if (this.account.receiving > 0) this.account.hasProgressed = true;
    return this.#take(bytes, Share.waiting);
  }

  #take(bytes: number, share: number): boolean {
    if (this.#references === 0 || !this.budget.fits(this.account, bytes, share)) return false;
    this.budget.change(this, bytes);
    return true;
  }

  /** For a request that has not been received yet. Undefined: granted; else wait. Rejects with RpcError. */
  reserve(bytes: number): Promise<void> | undefined {
    return this.#request(bytes, true);
  }

  /** As `reserve`, for a call in progress: its decoded request or its response. */
  grow(bytes: number): Promise<void> | undefined {
    return this.#request(bytes, false);
  }

  #request(bytes: number, isArrival: boolean): Promise<void> | undefined {
    if (this.#isClosed) return Promise.reject(errors.contextCanceled());
    // Small calls do not queue behind the large ones of their caller.
    if (this.bytes + bytes <= limits.smallCallBytes && this.take(bytes)) return undefined;
    return this.budget.request(this, bytes, isArrival);
  }

  /** Accounts for memory that exists already. `bytes` may be negative. */
  add(bytes: number): void {
    if (this.#references === 0 || bytes === 0) return;
    invariant(this.bytes + bytes >= 0, 'a call returned more memory than it held');
    this.budget.change(this, bytes);
  }

  /** A part of its request or response has been transferred: the caller's other requests have reason to keep waiting. */
  progressed(): void {
    if (this.bytes > limits.smallCallBytes) this.account.hasProgressed = true;
  }

  /** A large value was read synchronously for this call. */
  countRead(bytes: number): void {
    this.budget.countRead(this.account, bytes);
  }

  /** Whether as many large values were read for the caller as one tick of the event loop allows. */
  get isTickSpent(): boolean {
    return this.account.tickReadBytes >= TICK_BYTES;
  }

  /** A handler may keep its request after the caller has gone. */
  retain(): void {
    if (this.#references > 0) this.#references++;
  }

  release(): void {
    if (this.#references === 0 || --this.#references > 0) return;
    this.budget.change(this, -this.bytes);
    this.account.holds--;
  }

  /** The transport is done with the call: nothing waits for memory any more. Idempotent. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    if (this.waiters !== undefined && this.waiters.size > 0) this.budget.abandon(this.waiters);
    this.release();
  }
}
