// Loaded into a member with `--import`. On the benchmark's orders it slows the member down, reports its costs and
// records CPU profiles. Orders and readings are lines of JSON on a Unix socket.

import { openSync, readSync, writeFileSync } from 'node:fs';
import { Session } from 'node:inspector/promises';
import { createServer, Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { realMs, slowClock } from '../slow-clock.js';
import { type LoopTimes, SlowCore } from './slow-core.js';

export interface AgentSettings {
  readonly socket: string;
  readonly peerPorts: readonly number[];
}

export type Order =
  | { readonly do: 'read' | 'start-profile' }
  | { readonly do: 'slow-clock' | 'slow-clock-and-core'; readonly slowdown: number }
  | { readonly do: 'save-profile'; readonly file: string };

/** A member's totals, which are the response to every order. Times are real. */
export interface Reading {
  readonly atMs: number;
  /** The CPU time that counts against the member's limit, and that of its event loop. */
  readonly cpuMs: number;
  readonly loopMs: number;
  readonly lateMs: number;
  /** Writes to peer connections, and their bytes. */
  readonly frames: number;
  readonly bytes: number;
}

/** The least work between two sleeps. Shorter slices would mostly measure the cost of sleeping. */
const SLICE_MS = 0.3;

const settings = JSON.parse(process.env['HEXKEEP_BENCH_AGENT'] as string) as AgentSettings;
const schedstat = openSync('/proc/thread-self/schedstat', 'r');
const line = Buffer.alloc(64);
const neverNotified = new Int32Array(new SharedArrayBuffer(4));
const isToPeer = new Map<Socket, boolean>();
const inspector = new Session();
let core: SlowCore | undefined;
let sliceEndMs = 0;
let frames = 0;

function loopTimes(): LoopTimes {
  // Without this system call, the kernel updates the time of a running thread only at a scheduler tick.
  process.cpuUsage();
  const ns = Number.parseInt(line.toString('latin1', 0, readSync(schedstat, line, 0, line.length, 0)), 10);
  return { atMs: realMs(), cpuMs: ns / 1e6, idleMs: performance.nodeTiming.idleTime };
}

function waitForSlowCore(): void {
  if (core === undefined || realMs() < sliceEndMs) return;
  const times = loopTimes();
  const ms = core.sleepMs(times);
  if (ms > SLICE_MS * core.slowdown) {
    Atomics.wait(neverNotified, 0, 0, ms);
    core.slept(realMs() - times.atMs);
  }
  sliceEndMs = realMs() + SLICE_MS;
}

function afterEachTick(): void {
  waitForSlowCore();
  setImmediate(afterEachTick).unref();
}

/** Delays each write, so that no message leaves before a slow core could have produced it. */
function interceptWrites(method: '_write' | '_writev'): void {
  const original = Socket.prototype[method] as (...args: unknown[]) => void;
  Socket.prototype[method] = function (this: Socket, ...args: unknown[]): void {
    waitForSlowCore();
    if (!this.connecting && !isToPeer.has(this))
      isToPeer.set(
        this,
        settings.peerPorts.some((port) => port === this.localPort || port === this.remotePort),
      );
    if (isToPeer.get(this) === true) frames++;
    original.apply(this, args);
  };
}

async function carryOut(order: Order): Promise<Reading> {
  if ('slowdown' in order) {
    slowClock(order.slowdown);
    core = order.do === 'slow-clock' ? undefined : new SlowCore(order.slowdown, loopTimes());
  } else if (order.do === 'start-profile') {
    inspector.connect();
    await inspector.post('Profiler.enable');
    await inspector.post('Profiler.start');
  } else if (order.do === 'save-profile') {
    writeFileSync(order.file, JSON.stringify((await inspector.post('Profiler.stop')).profile));
    inspector.disconnect();
  }
  // Otherwise the reading would include work whose time has not passed yet.
  waitForSlowCore();
  const bytes = [...isToPeer].reduce((sum, [socket, isPeer]) => sum + (isPeer ? socket.bytesWritten : 0), 0);
  const { atMs, cpuMs } = loopTimes();
  return { atMs, cpuMs, loopMs: cpuMs, lateMs: core?.lateMs ?? 0, frames, bytes };
}

afterEachTick();
interceptWrites('_write');
interceptWrites('_writev');
createServer(async (socket) => {
  for await (const order of createInterface(socket))
    socket.write(`${JSON.stringify(await carryOut(JSON.parse(order) as Order))}\n`);
  // The benchmark has ended, perhaps without a chance to stop its members.
  process.kill(process.pid, 'SIGKILL');
})
  .listen(settings.socket)
  .unref();
