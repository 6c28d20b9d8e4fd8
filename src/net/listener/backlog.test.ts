import type { Socket } from 'node:net';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { KVService, LeaseService, WatchService } from '../../../proto/gen/rpc.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import type { RpcMethod } from '../../rpc/handlers.js';
import { Backlog, ReadScheduler } from './backlog.js';

const handler = () => ({});
const put: RpcMethod = { kind: 'unary', ...KVService.put, isBulk: true, handler };
const revoke: RpcMethod = { kind: 'unary', ...LeaseService.leaseRevoke, handler };
const watch: RpcMethod = { kind: 'bidi', ...WatchService.watch, handler() {} };

const READ_BYTES = 64 * 1024;
/** Assumes requests of 200 bytes. */
const REQUESTS_PER_READ = 300;
/** Event-loop time in milliseconds to read a request, to respond to it, and to reject it. */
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

/** Creates a connection and a list of its unacknowledged PINGs. */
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
  const backlog = new Backlog(socket as unknown as Socket, { reading: new ReadScheduler(), now: () => nowMs }, () =>
    pings.push(nowMs),
  );
  return { socket, pings, backlog };
}

/** Creates a backlog whose current data was sent `ms` ago. */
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

/** Simulates a server limited only by its event loop, and a client that never backs off. */
function serve({ perSecond = 0, inFlight = 0, timeoutMs, seconds }: Load) {
  const { socket, pings, backlog } = connect();
  /** Send time of each unread request; undefined marks a PING acknowledgement. */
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

describe('Backlog', () => {
  it('keeps most of its throughput when the load is three times its capacity', () => {
    const { good, refused } = serve({ perSecond: 3 * PER_SECOND, timeoutMs: 1_000, seconds: 30 });
    expect(good).toBeGreaterThan(0.8);
    expect(refused).toBeGreaterThan(0);
  });

  it('does not reject a burst that can be served in time', () => {
    const { good, refused } = serve({ inFlight: 5_000, timeoutMs: 10_000, seconds: 10 });
    expect(refused).toBe(0);
    expect(good).toBeGreaterThan(0.95);
  });

  it('yields to other work between reads', () => {
    const { longestTurnMs } = serve({ inFlight: 5_000, timeoutMs: 10_000, seconds: 5 });
    // A tick handles two reads and their responses, not thirty-two.
    expect(longestTurnMs).toBeLessThan(3 * REQUESTS_PER_READ * (READ_MS + ANSWER_MS));
  });

  it('measures how long data has waited, using PING acknowledgements', () => {
    const { backlog, pings } = connect();
    backlog.read(READ_BYTES);
    expect([pings.length, backlog.waitedMs]).toEqual([1, 0]);
    nowMs = 700;
    backlog.read(READ_BYTES);
    expect(backlog.waitedMs).toBe(700);
    expect(errors.overloaded(backlog.retryAfterMs).retryAfterMs).toBe(800);
    // A short read means that the socket is drained, so a slow PING acknowledgement does not indicate a backlog.
    backlog.read(1);
    expect(backlog.waitedMs).toBe(0);
  });

  it('admits lease requests while it rejects puts and gets', () => {
    const backlog = waitedFor(700);
    expect(backlog.refuses(put, 1_000)).toBe(true);
    expect(backlog.refuses(revoke, 1_000)).toBe(false);
    // This call is not late, so it is rejected only if too many calls are in flight.
    for (let i = 1; i < limits.overloadedCallsMax; i++) backlog.began(put);
    expect(backlog.refuses(put, 10_000)).toBe(false);
    backlog.began(put);
    expect(backlog.refuses(put, 10_000)).toBe(true);
  });

  it('stops rejecting after a second without late calls, however many calls are open', () => {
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

  it('lengthens the cooldown when overload returns quickly, and resets it after a quiet period', () => {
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

  it('rejects all key-value calls after one has waited too long, until the backlog is almost empty', () => {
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

  it('admits fewer calls after a handler reports overload', () => {
    const { backlog } = connect();
    for (let i = 0; i < 2 * limits.overloadedCallsMax; i++) backlog.began(put);
    expect(backlog.refuses(put, 10_000)).toBe(false);
    backlog.overloaded();
    expect(backlog.refuses(put, 10_000)).toBe(true);
    for (let i = 0; i <= limits.overloadedCallsMax; i++) backlog.ended(put);
    expect(backlog.refuses(put, 10_000)).toBe(false);
  });

  it('never treats a call without a deadline as late', () => {
    const { backlog } = connect();
    backlog.read(READ_BYTES);
    nowMs = 60_000;
    backlog.read(READ_BYTES);
    expect([backlog.waitedMs, backlog.refuses(put, undefined)]).toEqual([60_000, false]);
  });

  it('does not resume a socket on the next tick if its connection paused it for backpressure', () => {
    const { socket, backlog } = connect();
    backlog.read(READ_BYTES);
    nowMs = 2 * limits.readBudgetMs;
    backlog.read(READ_BYTES);
    expect(socket.isPaused).toBe(true);
    backlog.hold();
    for (const fn of later.splice(0)) fn();
    expect(socket.isPaused).toBe(true);
  });
});
