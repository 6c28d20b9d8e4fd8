// Estimates how long a client's requests wait before this member reads them, and sheds load when they wait too long.
//
// Unread requests sit in socket buffers, where their age is invisible. So while data arrives faster than it is read,
// the client is sent periodic PINGs. Each acknowledgement queues behind everything that the client sent before it.

import type { Socket } from 'node:net';
import { limits } from '../../limits.js';
import type { RpcMethod } from '../../rpc/handlers.js';

/**
 * The most that one socket read returns; over TLS it is one record. A shorter read means that the socket is drained.
 */
const READ_BYTES = 64 * 1024;
const RECORD_BYTES = 16 * 1024;
const PING_EVERY_MS = 50;
const PINGS_MAX = 32;
/** When event-loop ticks are long, reading may take this fraction of the previous tick's duration. */
const READING_SHARE = 0.3;
const TICK_MS_MAX = 200;
/** The backlog counts as drained once requests wait less than this fraction of their timeout. */
const DRAINED_SHARE = 0.1;
/** The overload state ends this long after the last call that was rejected for waiting too long or for overload. */
const COOLDOWN_MS = 1_000;
/** If overload returns soon after it ended, the cooldown is quadrupled, up to this limit. */
const COOLDOWN_MS_MAX = 30_000;

/**
 * Limits the time spent reading in each event-loop tick. Node reads up to 2 MiB from a socket per tick, which is
 * thousands of requests. A busy socket is therefore paused until the next tick, so that peers and other clients are
 * served in between.
 */
export class ReadScheduler {
  readonly #waiting = new Set<Socket>();
  /** Time of the first full-size read in this tick; undefined if there was none. */
  #sinceMs: number | undefined;
  /** `#sinceMs` of the previous tick, if that tick ended with sockets paused. */
  #previousSinceMs: number | undefined;
  #allowedMs = 0;

  take(socket: Socket, nowMs: number): void {
    if (this.#sinceMs === undefined) {
      this.#sinceMs = nowMs;
      // Long ticks are infrequent, so each must read more. Otherwise unread requests would age and get their responses
      // too late.
      const tickMs = Math.min(nowMs - (this.#previousSinceMs ?? nowMs), TICK_MS_MAX);
      this.#allowedMs = Math.max(limits.readBudgetMs, READING_SHARE * tickMs);
      setImmediate(this.#next);
    } else if (nowMs - this.#sinceMs > this.#allowedMs) {
      socket.pause();
      this.#waiting.add(socket);
    }
  }

  /** Cancels the automatic resume of a socket. The caller pauses it for another reason and must resume it. */
  leave(socket: Socket): void {
    this.#waiting.delete(socket);
  }

  readonly #next = (): void => {
    this.#previousSinceMs = this.#waiting.size > 0 ? this.#sinceMs : undefined;
    this.#sinceMs = undefined;
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const socket of waiting) socket.resume();
  };
}

/** Tracks the read backlog and overload state of one connection. */
export class Backlog {
  /** Lower bound on how long the data now being read has waited. */
  waitedMs = 0;
  readonly #socket: Socket;
  readonly #scheduler: ReadScheduler;
  readonly #ping: () => void;
  readonly #now: () => number;
  readonly #readBytes: number;
  /** Send times of the unacknowledged PINGs, oldest first. */
  readonly #pings: number[] = [];
  /** Time since which every read has been full-size; undefined if the socket was drained. */
  #sinceMs: number | undefined;
  /**
   * When a call was last rejected for waiting too long or for overload; undefined if the connection is not overloaded.
   */
  #lateMs: number | undefined;
  #cooldownMs = COOLDOWN_MS;
  /** When the last overload ended. */
  #overloadEndedMs = Number.NEGATIVE_INFINITY;
  /** True while key-value (bulk) calls are rejected until the backlog is almost empty. */
  #isDraining = false;
  /** Number of key-value reads and writes ("bulk" calls) in flight. Only these are rejected under overload. */
  #bulkInFlight = 0;

  constructor(socket: Socket, shared: { readonly reading: ReadScheduler; now(): number }, ping: () => void) {
    this.#now = shared.now;
    this.#socket = socket;
    this.#scheduler = shared.reading;
    this.#ping = ping;
    this.#readBytes = 'encrypted' in socket ? RECORD_BYTES : READ_BYTES;
  }

  /** Call this with the size of each socket read, before processing its data. */
  read(bytes: number): void {
    if (bytes < this.#readBytes) {
      this.#sinceMs = undefined;
      this.waitedMs = 0;
      return;
    }
    const nowMs = this.#now();
    this.#sinceMs ??= nowMs;
    this.waitedMs = nowMs - Math.max(this.#pings[0] ?? nowMs, this.#sinceMs);
    const last = this.#pings.at(-1) ?? Number.NEGATIVE_INFINITY;
    if (this.#pings.length < PINGS_MAX && nowMs - last >= PING_EVERY_MS) this.ping();
    this.#scheduler.take(this.#socket, nowMs);
  }

  /** Every PING of the connection is sent here, because acknowledgements are matched by their order. */
  ping(): void {
    this.#pings.push(this.#now());
    this.#ping();
  }

  pinged(): void {
    this.#pings.shift();
  }

  /** Stops reading until the caller resumes the socket. */
  hold(): void {
    this.#scheduler.leave(this.#socket);
    this.#socket.pause();
  }

  /** How long a client that is rejected now should wait before it retries. */
  get retryAfterMs(): number {
    return this.waitedMs + 1;
  }

  /** Reports that a handler rejected a call for overload. Rejecting calls here, before they start, is much cheaper. */
  overloaded(): void {
    this.#recordLateCall(this.#now());
  }

  #recordLateCall(nowMs: number): void {
    if (this.#lateMs === undefined) {
      const isSoon = nowMs - this.#overloadEndedMs < 2 * this.#cooldownMs;
      this.#cooldownMs = isSoon ? Math.min(4 * this.#cooldownMs, COOLDOWN_MS_MAX) : COOLDOWN_MS;
    }
    this.#lateMs = nowMs;
  }

  /** Records that a call has started. */
  began(method: RpcMethod): void {
    if (isBulk(method)) this.#bulkInFlight++;
  }

  ended(method: RpcMethod): void {
    if (isBulk(method)) this.#bulkInFlight--;
  }

  /**
   * Whether to reject a call that is being read now. Only key-value ("bulk") calls are rejected: if they have already
   * waited too much of their timeout, or if the connection was recently overloaded and enough of them are in flight to
   * keep this member busy.
   *
   * After one late call, rejection continues until the backlog is almost empty. Otherwise every later call would wait
   * just as long and finish at its deadline or miss it. A call without a deadline is never late.
   */
  refuses(method: RpcMethod, timeoutMs: number | undefined): boolean {
    const waited = timeoutMs === undefined ? 0 : this.waitedMs / timeoutMs;
    if (waited <= limits.shedTimeoutFraction && this.#lateMs === undefined) return false;
    if (!isBulk(method)) return false;
    const nowMs = this.#now();
    if (waited > (this.#isDraining ? DRAINED_SHARE : limits.shedTimeoutFraction)) {
      this.#isDraining = true;
      this.#recordLateCall(nowMs);
      return true;
    }
    this.#isDraining = false;
    if (nowMs - (this.#lateMs as number) > this.#cooldownMs) {
      this.#lateMs = undefined;
      this.#overloadEndedMs = nowMs;
    }
    return this.#lateMs !== undefined && this.#bulkInFlight >= limits.overloadedCallsMax;
  }
}

/**
 * Whether the method is a unary key-value read or write, which can be rejected without harming other calls. Streams are
 * excluded: they stay open as long as their clients like, so their number does not indicate load.
 */
const isBulk = (method: RpcMethod): boolean => method.kind === 'unary' && method.isBulk === true;
