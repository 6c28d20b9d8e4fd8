import type { Socket } from 'node:net';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { KVService, LeaseService, WatchService } from '../../../proto/gen/rpc.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import type { RpcMethod } from '../../rpc/handlers.js';
import { Backlog, ReadingTurns } from './backlog.js';

const handler = () => ({});
const put: RpcMethod = { kind: 'unary', ...KVService.put, isBulk: true, handler };
const revoke: RpcMethod = { kind: 'unary', ...LeaseService.leaseRevoke, handler };
const watch: RpcMethod = { kind: 'bidi', ...WatchService.watch, handler() {} };

const READ_BYTES = 64 * 1024;
/** Of requests of 200 bytes. */
const REQUESTS_PER_READ = 300;
/** What an event loop does for a request, ms: reads it, answers it; or refuses it. */
const READ_MS = 0.2;
const ANSWER_MS = 0.3;
const REFUSE_MS = 0.03;
const PER_SECOND = 1_000 / (READ_MS + ANSWER_MS);
const SYNC_MS = 3;

let later: (() => void)[] = [];
let nowMs = 0;
beforeEach(() => {
  later = [];
  nowMs = 0;
  vi.stubGlobal('setImmediate', (fn: () => void) => later.push(fn));
});
afterEach(() => vi.unstubAllGlobals());

/** One connection, and the pings on it that are not answered. */
function connect() {
  const socket = {
    isPaused: false,
    pause() {
      this.isPaused = true;
    },
    resume() {
      this.isPaused = false;
    },
  };
  const pings: number[] = [];
  const backlog = new Backlog(socket as unknown as Socket, { reading: new ReadingTurns(), now: () => nowMs }, () =>
    pings.push(nowMs),
  );
  return { socket, pings, backlog };
}

/** What is read there now was sent so long ago. */
function waitedFor(ms: number): Backlog {
  const { backlog } = connect();
  backlog.read(READ_BYTES);
  nowMs = ms;
  backlog.read(READ_BYTES);
  return backlog;
}

interface Load {
  readonly perSecond?: number;
  readonly inFlight?: number;
  readonly timeoutMs: number;
  readonly seconds: number;
}

/** A server whose event loop is all that it has, and a caller who sends on without regard. */
function serve({ perSecond = 0, inFlight = 0, timeoutMs, seconds }: Load) {
  const { socket, pings, backlog } = connect();
  /** When each was sent; undefined: the answer to a ping. */
  let wire: (number | undefined)[] = [];
  let open: { readonly sentMs: number; readonly readyMs: number }[] = [];
  let [sent, good, refused] = [0, 0, 0];
  let longestTurnMs = 0;
  const send = (): void => {
    const due = perSecond > 0 ? (nowMs * perSecond) / 1_000 : good + refused + inFlight;
    for (; sent < due; sent++) wire.push(perSecond > 0 ? (sent * 1_000) / perSecond : nowMs);
    for (const _ of pings.splice(0)) wire.push(undefined);
  };
  while (nowMs < seconds * 1_000) {
    const beganMs = nowMs;
    for (let reads = 0; reads < 32 && !socket.isPaused; reads++) {
      send();
      const chunk = wire.slice(0, REQUESTS_PER_READ);
      wire = wire.slice(chunk.length);
      if (chunk.length === 0) break;
      backlog.read(chunk.length === REQUESTS_PER_READ ? READ_BYTES : 1);
      for (const sentMs of chunk) {
        if (sentMs === undefined) backlog.pinged();
        else if (backlog.refuses(put, timeoutMs)) {
          nowMs += REFUSE_MS;
          refused++;
        } else {
          backlog.began(put);
          nowMs += READ_MS;
          open.push({ sentMs, readyMs: beganMs + SYNC_MS });
        }
      }
      if (chunk.length < REQUESTS_PER_READ) break;
    }
    const ready = open.filter(({ readyMs }) => readyMs <= nowMs);
    open = open.filter(({ readyMs }) => readyMs > nowMs);
    for (const { sentMs } of ready) {
      nowMs += ANSWER_MS;
      backlog.ended(put);
      if (nowMs - sentMs < timeoutMs) good++;
    }
    for (const fn of later.splice(0)) fn();
    longestTurnMs = Math.max(longestTurnMs, nowMs - beganMs);
    if (nowMs === beganMs) nowMs += 0.5;
  }
  return { good: good / seconds / PER_SECOND, refused, longestTurnMs };
}

describe('a backlog', () => {
  it('keeps most of the throughput when a caller asks for three times as much', () => {
    const { good, refused } = serve({ perSecond: 3 * PER_SECOND, timeoutMs: 1_000, seconds: 30 });
    expect(good).toBeGreaterThan(0.8);
    expect(refused).toBeGreaterThan(0);
  });

  it('refuses no burst that is answered in time', () => {
    const { good, refused } = serve({ inFlight: 5_000, timeoutMs: 10_000, seconds: 10 });
    expect(refused).toBe(0);
    expect(good).toBeGreaterThan(0.95);
  });

  it('gives others their turn in between', () => {
    const { longestTurnMs } = serve({ inFlight: 5_000, timeoutMs: 10_000, seconds: 5 });
    // Two reads with their answers, and not thirty-two.
    expect(longestTurnMs).toBeLessThan(3 * REQUESTS_PER_READ * (READ_MS + ANSWER_MS));
  });

  it('knows how long what it reads has waited, once the caller answers a ping', () => {
    const { backlog, pings } = connect();
    backlog.read(READ_BYTES);
    expect([pings.length, backlog.waitedMs]).toEqual([1, 0]);
    nowMs = 700;
    backlog.read(READ_BYTES);
    expect(backlog.waitedMs).toBe(700);
    expect(errors.overloaded(backlog.retryAfterMs).retryAfterMs).toBe(800);
    // That was all: whoever is slow to answer a ping has sent nothing meanwhile.
    backlog.read(1);
    expect(backlog.waitedMs).toBe(0);
  });

  it('lets leases go before puts and gets', () => {
    const backlog = waitedFor(700);
    expect(backlog.refuses(put, 1_000)).toBe(true);
    expect(backlog.refuses(revoke, 1_000)).toBe(false);
    // There is too much to do, not too late for this one.
    for (let i = 1; i < limits.overloadedCallsMax; i++) backlog.began(put);
    expect(backlog.refuses(put, 10_000)).toBe(false);
    backlog.began(put);
    expect(backlog.refuses(put, 10_000)).toBe(true);
  });

  it('refuses nobody any more when no call has come too late for a second, whoever has many open', () => {
    const backlog = waitedFor(700);
    expect(backlog.refuses(put, 1_000)).toBe(true);
    backlog.read(1);
    for (let i = 0; i < 2 * limits.overloadedCallsMax; i++) backlog.began(watch);
    expect(backlog.refuses(put, 1_000)).toBe(false);
    for (let i = 0; i < 2 * limits.overloadedCallsMax; i++) backlog.began(put);
    const refused: number[] = [];
    for (; nowMs < 5_000; nowMs += 100) if (backlog.refuses(put, 1_000)) refused.push(nowMs);
    expect(refused.at(-1)).toBe(1_700);
  });

  it('refuses for longer each time that calls soon come too late again, and begins anew after a quiet time', () => {
    const { backlog } = connect();
    for (let i = 0; i < 2 * limits.overloadedCallsMax; i++) backlog.began(put);
    const refusedMs = (): number => {
      const sinceMs = nowMs;
      backlog.overloaded();
      while (backlog.refuses(put, 10_000)) nowMs += 100;
      return nowMs - sinceMs;
    };
    const times = Array.from({ length: 5 }, refusedMs);
    expect(times).toEqual([1_100, 4_100, 16_100, 30_100, 30_100]);
    nowMs += 60_100;
    expect(refusedMs()).toBe(1_100);
  });

  it('once calls come too late, refuses all until next to nothing waits', () => {
    const backlog = waitedFor(700);
    expect(backlog.refuses(put, 1_000)).toBe(true);
    backlog.pinged();
    nowMs = 800;
    backlog.read(READ_BYTES);
    nowMs = 1_000;
    backlog.read(READ_BYTES);
    expect([backlog.waitedMs, backlog.refuses(put, 1_000)]).toEqual([300, true]);
    backlog.read(1);
    expect(backlog.refuses(put, 1_000)).toBe(false);
  });

  it('admits fewer after a call was refused where it would have waited for others', () => {
    const { backlog } = connect();
    for (let i = 0; i < 2 * limits.overloadedCallsMax; i++) backlog.began(put);
    expect(backlog.refuses(put, 10_000)).toBe(false);
    backlog.overloaded();
    expect(backlog.refuses(put, 10_000)).toBe(true);
    for (let i = 0; i <= limits.overloadedCallsMax; i++) backlog.ended(put);
    expect(backlog.refuses(put, 10_000)).toBe(false);
  });

  it('refuses no call without a deadline for the time that it has waited', () => {
    const { backlog } = connect();
    backlog.read(READ_BYTES);
    nowMs = 60_000;
    backlog.read(READ_BYTES);
    expect([backlog.waitedMs, backlog.refuses(put, undefined)]).toEqual([60_000, false]);
  });

  it('reads nothing more from a caller who does not read, when others have had their turn', () => {
    const { socket, backlog } = connect();
    backlog.read(READ_BYTES);
    nowMs = 2 * limits.readingTurnMs;
    backlog.read(READ_BYTES);
    expect(socket.isPaused).toBe(true);
    backlog.hold();
    for (const fn of later.splice(0)) fn();
    expect(socket.isPaused).toBe(true);
  });
});
