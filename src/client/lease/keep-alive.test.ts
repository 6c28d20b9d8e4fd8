import { beforeEach, describe, expect, it } from 'vitest';
import { Code, errors, RpcError } from '../../errors.js';
import type { Connection } from '../connection/connection.js';
import type { RenewalHandlers } from './keep-alive.js';
import { KeepAlives, type KeptLease } from './keep-alive.js';

const LEASE = 7n;
const TTL_MS = 600;

class FakeStream {
  renewals = 0;
  isHalfClosed = false;
  readonly handlers: RenewalHandlers;

  constructor(handlers: RenewalHandlers) {
    this.handlers = handlers;
  }

  respond(ttlMs = TTL_MS): void {
    this.handlers.onAnswer(LEASE, ttlMs / 1_000);
  }

  break(): void {
    this.handlers.onEnd(new RpcError(Code.unavailable, 'gone'));
  }
}

/** Runs KeepAlives with a manual clock and fake streams. */
class Bench {
  nowMs = 0;
  readonly reported: string[] = [];
  readonly streams: FakeStream[] = [];
  readonly deferred: (() => void)[] = [];
  readonly arriving: (() => void)[] = [];
  readonly #timers = new Set<{ dueMs: number; fn: () => void }>();
  readonly keepAlives: KeepAlives;

  constructor() {
    const environment = {
      nowMs: () => this.nowMs,
      random: () => 0,
      defer: (fn: () => void) => void this.deferred.push(fn),
      after: (ms: number, fn: () => void) => {
        const timer = { dueMs: this.nowMs + ms, fn };
        this.#timers.add(timer);
        return { cancel: () => this.#timers.delete(timer) };
      },
    };
    const connection = { environment, closed: false } as unknown as Connection;
    this.keepAlives = new KeepAlives(connection, async (_connection, handlers) => {
      const stream = new FakeStream(handlers);
      this.streams.push(stream);
      return {
        renew: () => stream.renewals++,
        distrust: () => {},
        leave: () => {
          stream.isHalfClosed = true;
        },
      };
    });
  }

  get timers(): number {
    return this.#timers.size;
  }

  hold(graceMs?: number): KeptLease {
    const lease = this.named('', graceMs);
    this.keepAlives.add(lease);
    return lease;
  }

  named(name: string, graceMs?: number): KeptLease {
    const report = (what: string) => this.reported.push(name === '' ? what : `${name}: ${what}`);
    return {
      lease: LEASE,
      ttlSeconds: TTL_MS / 1_000,
      graceMs,
      renewed: (sentAtMs) => report(`renewed at ${sentAtMs}`),
      gone: () => report('gone'),
      disconnected: () => report('disconnected'),
    };
  }

  async advance(ms: number): Promise<void> {
    for (const endMs = this.nowMs + ms; this.nowMs < endMs; this.nowMs++) {
      this.#fireTimers();
      this.read();
      await Promise.resolve();
      await Promise.resolve();
    }
  }

  #fireTimers(): void {
    for (const timer of [...this.#timers]) if (timer.dueMs <= this.nowMs && this.#timers.delete(timer)) timer.fn();
  }

  /** One tick in which the program works for `ms` ahead of the deferred callbacks, as after `await setImmediate()`. */
  async busyTick(ms: number): Promise<void> {
    this.#fireTimers();
    for (let i = 0; i < 3; i++) await Promise.resolve();
    this.deferred.unshift(() => {
      this.nowMs += ms;
    });
    this.read();
  }

  /** Delivers the pending responses and then runs the deferred callbacks, in the order of Node's event loop. */
  read(): void {
    for (const arrived of this.arriving.splice(0)) arrived();
    for (const fn of this.deferred.splice(0)) fn();
  }

  stream(number: number): FakeStream {
    return this.streams[number - 1] as FakeStream;
  }
}

let bench: Bench;
beforeEach(() => {
  bench = new Bench();
});

describe('keep-alives', () => {
  it('renew at once, and then three times per TTL over one stream', async () => {
    bench.hold();
    for (let ms = 0; ms <= 4 * TTL_MS; ms += 10) {
      await bench.advance(10);
      for (const stream of bench.streams) stream.respond();
    }
    expect(bench.streams.map(({ renewals }) => renewals)).toEqual([13]);
  });

  // A session relies on 95% of the TTL, counted from when the last successful renewal was sent.
  it.each([10, 20, 24, 30, 32, 40, 47])(
    'stay in time if each event-loop tick takes %i%% of the TTL',
    async (percent) => {
      const renewals: { sentAtMs: number; atMs: number }[] = [];
      bench.keepAlives.add({
        ...bench.named(''),
        renewed: (sentAtMs) => renewals.push({ sentAtMs, atMs: bench.nowMs }),
      });
      for (let tick = 0, responses = 0; tick < 30; tick++) {
        await bench.busyTick((TTL_MS * percent) / 100);
        for (; responses < (bench.streams[0]?.renewals ?? 0); responses++)
          bench.arriving.push(() => bench.stream(1).respond());
      }
      const gapsMs = renewals.slice(1).map(({ atMs }, i) => atMs - (renewals[i]?.sentAtMs ?? 0));
      expect([bench.streams.length, gapsMs.length > 5]).toEqual([1, true]);
      expect(Math.max(...gapsMs)).toBeLessThan(0.95 * TTL_MS);
    },
  );

  it('know whether a renewal that was sent in time is in flight', async () => {
    const lease = bench.hold(100);
    await bench.advance(10);
    const inFlight = (): boolean[] => [0, 10].map((ms) => bench.keepAlives.hasRenewalInFlight(lease, ms));
    expect(inFlight()).toEqual([false, true]);
    bench.stream(1).respond();
    expect(inFlight()).toEqual([false, false]);
  });

  it('report no disconnection if the member shuts down, because it starts no grace period', async () => {
    bench.hold(100);
    await bench.advance(10);
    bench.stream(1).handlers.onEnd(new RpcError(Code.unavailable, 'etcdserver: server stopped'));
    await bench.advance(30);
    expect([bench.reported, bench.stream(2).renewals]).toEqual([[], 1]);
  });

  it('replace a slow stream, accept its late response, and report no disconnection', async () => {
    bench.hold(100);
    await bench.advance(10);
    expect(bench.stream(1).renewals).toBe(1);
    await bench.advance(TTL_MS / 4);
    expect([bench.stream(1).isHalfClosed, bench.stream(2).renewals]).toEqual([true, 1]);
    bench.stream(1).respond();
    bench.stream(1).handlers.onEnd(undefined);
    expect(bench.reported).toEqual(['renewed at 0']);
  });

  it('process responses that arrived during a pause before they replace a stream', async () => {
    bench.hold(100);
    await bench.advance(10);
    bench.nowMs += TTL_MS / 2;
    bench.arriving.push(() => bench.stream(1).respond());
    await bench.advance(10);
    expect([bench.stream(1).isHalfClosed, bench.streams.length, bench.stream(1).renewals]).toEqual([false, 1, 2]);
  });

  it('report the loss of the stream that renewed the lease last, and open another', async () => {
    bench.hold(100);
    await bench.advance(10);
    bench.stream(1).respond();
    bench.stream(1).break();
    expect(bench.reported).toEqual(['renewed at 0', 'disconnected']);
    await bench.advance(30);
    expect(bench.stream(2).renewals).toBe(1);
  });

  it.each(['invalidAuthToken', 'authRevisionOld', 'permissionsChanged', 'userEmpty', 'stopped'] as const)(
    'open another stream without reporting a loss when the member ends one with %s',
    async (kind) => {
      bench.hold(100);
      await bench.advance(10);
      bench.stream(1).handlers.onEnd(errors[kind]());
      await bench.advance(30);
      expect([bench.reported, bench.stream(2).renewals]).toEqual([[], 1]);
    },
  );

  it('ignore the loss of an old stream once a newer one has renewed the lease', async () => {
    bench.hold(100);
    await bench.advance(10 + TTL_MS / 4);
    bench.stream(1).break();
    // The server may still associate the lease with the first stream.
    expect(bench.reported).toEqual(['disconnected']);
    bench.stream(2).respond();
    bench.stream(1).break();
    expect(bench.reported.slice(1)).toEqual([expect.stringMatching('renewed')]);
  });

  it('renew a shared lease for each session, and give each the responses to its own renewals', async () => {
    const first = bench.hold();
    await bench.advance(10);
    // While a "lease not found" response is in flight, the same ID is granted again to another session.
    bench.keepAlives.add(bench.named('second'));
    bench.stream(1).respond(0);
    expect(bench.reported).toEqual(['gone']);
    bench.keepAlives.remove(first);
    await bench.advance(TTL_MS / 3 + 10);
    bench.stream(1).respond();
    expect(bench.reported.slice(1)).toEqual([expect.stringMatching('second: renewed')]);
  });

  it('release the stream and all timers with the last lease', async () => {
    const lease = bench.hold(100);
    await bench.advance(10);
    bench.keepAlives.remove(lease);
    expect([bench.stream(1).isHalfClosed, bench.timers]).toEqual([true, 0]);
  });
});
