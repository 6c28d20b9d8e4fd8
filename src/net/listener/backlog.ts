// What a caller has sent and this member has not read yet. It waits on the way, where nobody sees its age. So while more comes than is
// read, the caller gets a PING now and then: its answer stands in line behind all that was sent before.

import type { Socket } from 'node:net';
import { limits } from '../../limits.js';
import type { RpcMethod } from '../../rpc/handlers.js';
import type { ServerShared } from './listener-context.js';

/** What one read gives at most, over TLS a record of it: a shorter one is all that was there. */
const READ_BYTES = 64 * 1024;
const RECORD_BYTES = 16 * 1024;
const PING_EVERY_MS = 50;
const PINGS_MAX = 32;
/** Of the time of an event loop whose turns are long. */
const READING_SHARE = 0.3;
const TURN_MS_MAX = 200;
/** Of a caller's time: who has waited for less has not waited. */
const DRAINED_SHARE = 0.1;
/** After the last call that came too late, it is over. */
const CALM_MS = 1_000;
/** Whose calls soon come too late again, each time four times as long, up to this. */
const CALM_MS_MAX = 30_000;

/**
 * Node reads up to 2 MiB from a socket in one turn of the event loop, which is thousands of requests. So whoever has sent much waits
 * for the next turn: other members, and all other callers, have theirs in between.
 */
export class ReadingTurns {
  readonly #waiting = new Set<Socket>();
  /** When this turn began, if there was much to read in it. */
  #sinceMs: number | undefined;
  /** When the one before began, if it ended before all was read. */
  #formerMs: number | undefined;
  #allowedMs = 0;

  take(socket: Socket, nowMs: number): void {
    if (this.#sinceMs === undefined) {
      this.#sinceMs = nowMs;
      // Where turns are long, there are few: what is not read would grow old, and be answered too late.
      const turnMs = Math.min(nowMs - (this.#formerMs ?? nowMs), TURN_MS_MAX);
      this.#allowedMs = Math.max(limits.readingTurnMs, READING_SHARE * turnMs);
      setImmediate(this.#next);
    } else if (nowMs - this.#sinceMs > this.#allowedMs) {
      socket.pause();
      this.#waiting.add(socket);
    }
  }

  /** Whoever has paused it for another reason resumes it. */
  leave(socket: Socket): void {
    this.#waiting.delete(socket);
  }

  readonly #next = (): void => {
    this.#formerMs = this.#waiting.size > 0 ? this.#sinceMs : undefined;
    this.#sinceMs = undefined;
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const socket of waiting) socket.resume();
  };
}

/** Of one connection. */
export class Backlog {
  /** What is read now has waited for so long at least. */
  waitedMs = 0;
  readonly #socket: Socket;
  readonly #turns: ReadingTurns;
  readonly #ping: () => void;
  readonly #now: () => number;
  readonly #readBytes: number;
  /** When those were sent that are not answered. */
  readonly #pings: number[] = [];
  /** Since then there was always more to read. */
  #sinceMs: number | undefined;
  /** When the last call came too late; undefined: that is over. */
  #lateMs: number | undefined;
  #calmMs = CALM_MS;
  /** When it was over the last time. */
  #calmSinceMs = Number.NEGATIVE_INFINITY;
  /** Calls are refused until next to nothing waits. */
  #drains = false;
  /** Calls that are worked on, of those that may be refused. */
  #open = 0;

  constructor(socket: Socket, shared: Pick<ServerShared, 'reading' | 'now'>, ping: () => void) {
    this.#now = shared.now;
    this.#socket = socket;
    this.#turns = shared.reading;
    this.#ping = ping;
    this.#readBytes = 'encrypted' in socket ? RECORD_BYTES : READ_BYTES;
  }

  /** Before so many bytes are handled that were read at once. */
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
    if (this.#pings.length < PINGS_MAX && nowMs - last >= PING_EVERY_MS) {
      this.#pings.push(nowMs);
      this.#ping();
    }
    this.#turns.take(this.#socket, nowMs);
  }

  pinged(): void {
    this.#pings.shift();
  }

  /** Nothing more is read until the socket is resumed. */
  hold(): void {
    this.#turns.leave(this.#socket);
    this.#socket.pause();
  }

  /** In which a caller who is refused now may try again. */
  get retryAfterMs(): number {
    return this.waitedMs + 1;
  }

  /** A call was refused where it would have waited for others: that costs much more than to refuse it here. */
  overloaded(): void {
    this.#late(this.#now());
  }

  #late(nowMs: number): void {
    if (this.#lateMs === undefined) {
      const isSoon = nowMs - this.#calmSinceMs < 2 * this.#calmMs;
      this.#calmMs = isSoon ? Math.min(4 * this.#calmMs, CALM_MS_MAX) : CALM_MS;
    }
    this.#lateMs = nowMs;
  }

  /** A call is worked on. */
  began(method: RpcMethod): void {
    if (isBulk(method)) this.#open++;
  }

  ended(method: RpcMethod): void {
    if (isBulk(method)) this.#open--;
  }

  /**
   * Whether a call is refused that is read now: its answer would come too late, or there was too much to do a moment ago, and the others
   * of its kind are enough to keep this member busy. Once one comes too late, all are refused until next to nothing waits any more: else
   * each that comes later would have to wait as long, and be answered at the last moment or not at all. Without a deadline nobody gives
   * up, and no answer is late.
   */
  refuses(method: RpcMethod, timeoutMs: number | undefined): boolean {
    const waited = timeoutMs === undefined ? 0 : this.waitedMs / timeoutMs;
    if (waited <= limits.lateShare && this.#lateMs === undefined) return false;
    if (!isBulk(method)) return false;
    const nowMs = this.#now();
    if (waited > (this.#drains ? DRAINED_SHARE : limits.lateShare)) {
      this.#drains = true;
      this.#late(nowMs);
      return true;
    }
    this.#drains = false;
    if (nowMs - (this.#lateMs as number) > this.#calmMs) {
      this.#lateMs = undefined;
      this.#calmSinceMs = nowMs;
    }
    return this.#lateMs !== undefined && this.#open >= limits.overloadedCallsMax;
  }
}

/** Those that others are not hurt by when they are refused. Streams stay open for as long as their callers like, and say nothing of the load. */
const isBulk = (method: RpcMethod): boolean => method.kind === 'unary' && method.isBulk === true;
