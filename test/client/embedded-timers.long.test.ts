// `advanceTime` of the test kit stops at the timers and retries of services.

import { setTimeout } from 'node:timers/promises';
import { afterEach, beforeEach, expect, it, type MockInstance, vi } from 'vitest';
import { Client, typed } from '../../src/client/index.js';
import { laneOf } from '../../src/client/recipes/ownership/lanes.js';
import { type EmbeddedCluster, startCluster } from '../../src/node/embedded.js';
import { LONG_WAIT } from '../support/harness/wait.js';

const MINUTE_MS = 60_000;
const HOUR_MS = 3_600_000;
const quietly = { onError: () => {} };

let cluster: EmbeddedCluster;
let client: Client;
let emitWarning: MockInstance<typeof process.emitWarning>;

const warnings = (): unknown[] =>
  emitWarning.mock.calls.map(([text]) => text).filter((text) => String(text).startsWith('advanceTime'));

beforeEach(async () => {
  emitWarning = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  cluster = await startCluster({ nodes: 1, partitions: 2 });
  client = new Client({ endpoints: cluster.endpoints });
});

afterEach(async () => {
  client.close();
  await cluster.close();
  emitWarning.mockRestore();
});

function clocksOf({ ownership }: Client) {
  const log = ownership.group('log').service({
    state: { times: typed<number>() },
    methods: {
      relay({ send }, ms: number): void {
        send('end', this.note, ms);
      },
      note: ({ times, now }, ms: number) => void times.put(String(ms), now),
    },
    queries: { times: ({ times }) => [...times.values()] },
  });
  const clocks = ownership.group('clocks').service({
    state: { times: typed<number>() },
    methods: {
      start({ timers, now }, everyMs: number): number {
        timers.set('tick', everyMs, this.tick, everyMs);
        return now;
      },
      tick({ timers, times, now, tx }, everyMs: number): void {
        if (everyMs > 0) times.put(String(now), now);
        if (everyMs === MINUTE_MS) log.sendIn(tx, 'relay').relay(now);
        timers.set('tick', everyMs, this.tick, everyMs);
      },
      repeat({ timers, now }, everyMs: number): number {
        timers.set('tick', { everyMs }, this.note);
        return now;
      },
      note: ({ times, now }) => void times.put(String(now), now),
      echo({ send, cell }): void {
        send(cell, this.echo);
      },
      noteAt({ timers }, at: number): void {
        timers.set('note', { at }, this.note);
      },
      async noteSlowly({ times, now }): Promise<void> {
        await setTimeout(300);
        times.put(String(now), now);
      },
      later({ timers }, ms: number): void {
        timers.set('later', ms, this.relay);
      },
      relay({ send, cell }): void {
        send(cell, this.noteSlowly);
      },
      hang: () => new Promise<void>(() => {}),
      fail(): void {
        throw new Error('broken');
      },
    },
    queries: { times: ({ times }) => [...times.values()], now: ({ now }) => now },
  });
  return { clocks, log };
}

const ticks = (startMs: number, everyMs: number, length: number): number[] =>
  Array.from({ length }, (_, i) => startMs + (i + 1) * everyMs);

it('runs each timer of a chain at its time, with the sends that it causes in another service', async () => {
  const { clocks, log } = clocksOf(client);
  await using _log = await log.serve();
  await using _clocks = await clocks.serve();
  const slowMs = await clocks.at('slow').start(7 * MINUTE_MS);
  const startMs = await clocks.at('a').start(MINUTE_MS);
  await cluster.advanceTime(HOUR_MS);
  expect(await log.at('end').times()).toEqual(ticks(startMs, MINUTE_MS, 60));
  expect(await clocks.at('a').times()).toEqual(ticks(startMs, MINUTE_MS, 60));
  expect(await clocks.at('slow').times()).toEqual(ticks(slowMs, 7 * MINUTE_MS, 8));
  expect(warnings()).toEqual([]);
});

it('does not count the real duration of the runs, and lets the time go on afterwards', async () => {
  const { clocks } = clocksOf(client);
  await using _worker = await clocks.serve();
  const startMs = await clocks.at('a').start(2_000);
  await cluster.advanceTime(200_000);
  expect(await clocks.at('a').times()).toEqual(ticks(startMs, 2_000, 100));
  const nowMs = await clocks.at('a').now();
  await expect.poll(() => clocks.at('a').now(), LONG_WAIT).toBeGreaterThan(nowMs);
});

it('runs each tick of a timer that repeats', async () => {
  const { clocks } = clocksOf(client);
  await using _worker = await clocks.serve();
  const startMs = await clocks.at('a').repeat(5 * MINUTE_MS);
  await cluster.advanceTime(HOUR_MS);
  expect(await clocks.at('a').times()).toEqual(ticks(startMs, 5 * MINUTE_MS, 12));
});

it('runs all attempts of a failing send, also right after the worker has started', async () => {
  const { clocks } = clocksOf(client);
  await clocks.send('a').fail();
  await using _worker = await clocks.serve(quietly);
  await cluster.advanceTime(HOUR_MS);
  expect(await Array.fromAsync(clocks.deadLetters('a'))).toMatchObject([{ failures: 12 }]);
  expect(warnings()).toEqual([]);
});

it('leaves a hung method and a timer that sets itself for now, and goes on with the other cells', async () => {
  const { clocks } = clocksOf(client);
  await using _worker = await clocks.serve({ ...quietly, timeoutMs: 100_000 });
  const startMs = await clocks.at('a').start(10 * MINUTE_MS);
  await clocks.send('hung').hang();
  await clocks.at('eager').start(0);
  await cluster.advanceTime(HOUR_MS);
  expect(await clocks.at('a').times()).toEqual(ticks(startMs, 10 * MINUTE_MS, 6));
  expect(warnings()).toEqual([expect.stringMatching(/the cell "clocks\/(hung|eager)" and 1 more/)]);
});

it('skips the rest in one step if sends never end', async () => {
  const { clocks } = clocksOf(client);
  await using _worker = await clocks.serve();
  const startMs = await clocks.at('a').now();
  await clocks.send('a').echo();
  await cluster.advanceTime(HOUR_MS);
  expect(await clocks.at('a').now()).toBeGreaterThanOrEqual(startMs + HOUR_MS);
  expect(warnings()).toEqual([expect.stringContaining('without an end')]);
});

it.each(['closed', 'cut off'])('does not wait for a worker that is %s', async (state) => {
  const proxy = await cluster.proxy();
  using flaky = new Client({ endpoints: proxy.endpoints });
  const worker = await clocksOf(flaky).clocks.serve(quietly);
  const { clocks } = clocksOf(client);
  await clocks.at('a').start(MINUTE_MS);
  if (state === 'closed') await worker.close();
  else proxy.disconnect();
  await cluster.advanceTime(1_000 * HOUR_MS);
  expect([await clocks.at('a').times(), warnings()]).toEqual([[], []]);
});

it('adds up skips that overlap', async () => {
  const { clocks } = clocksOf(client);
  await using _worker = await clocks.serve();
  const startMs = await clocks.at('a').start(20 * MINUTE_MS);
  await Promise.all([cluster.advanceTime(HOUR_MS), cluster.advanceTime(HOUR_MS)]);
  expect(await clocks.at('a').times()).toEqual(ticks(startMs, 20 * MINUTE_MS, 6));
});

it('reaches a time from Date.now() after a skip that has taken longer than it skipped', async () => {
  const { clocks } = clocksOf(client);
  await using _worker = await clocks.serve({ ...quietly, timeoutMs: 100_000 });
  await clocks.send('hung').hang();
  await cluster.advanceTime(0);
  const atMs = Date.now() + MINUTE_MS;
  await clocks.at('a').noteAt(atMs);
  await cluster.advanceTime(MINUTE_MS);
  expect(await clocks.at('a').times()).toEqual([atMs]);
});

it('sees the sends of a cell behind the many sends of a stuck one', async () => {
  const { clocks } = clocksOf(client);
  await using _worker = await clocks.serve({ ...quietly, timeoutMs: 100_000 });
  const names = Array.from({ length: 2_000 }, (_, i) => `later${i}`);
  const cell = clocks.at(names.find((name) => laneOf(name) === laneOf('hung')) as string);
  for (let i = 0; i < 20; i++) await clocks.send('hung').hang();
  await cell.later(MINUTE_MS);
  await cluster.advanceTime(HOUR_MS);
  const [timeMs = Number.NaN] = await cell.times();
  expect((await cell.now()) - timeMs).toBeGreaterThan(58 * MINUTE_MS);
});
