import { expect, it } from 'vitest';
import { KVService } from '../../../proto/gen/rpc.js';
import { Code } from '../../errors.js';
import { BUCKETS, Distribution } from '../metrics/distribution.js';
import { SAMPLES_MAX, Sampler } from './sampler.js';

function setUp() {
  let nowMs = 0;
  const levels = {
    memoryBytes: 0,
    sizeBytes: 0,
    inUseBytes: 0,
    keys: 0,
    revision: 0,
    watchers: 0,
    slowWatchers: 0,
    leases: 0,
    quotaBytes: 0,
    peerRoundTripMicros: 0,
  };
  const put = { started: 0, finished: [] as number[], latency: new Distribution(BUCKETS.request) };
  const logSync = new Distribution(BUCKETS.disk);
  const figures = {
    calls: new Map([[KVService.put.path, put]]),
    logSync,
    tickDelay: new Distribution(BUCKETS.eventLoop),
  };
  const sampler = new Sampler(figures, () => levels, { monotonicMs: () => nowMs, wallMs: () => nowMs });
  const run = (seconds: number, each: (second: number) => void = () => {}): void => {
    for (let i = 0; i < seconds; i++) {
      each(i);
      nowMs += 1_000;
      sampler.poll(0.5);
    }
  };
  return { sampler, run, put, logSync, levels };
}

it('counts each interval apart, and only failures of the server', () => {
  const { sampler, run, put } = setUp();
  run(10, () => put.latency.observeMs(40));
  put.finished[Code.unavailable] = 2;
  put.finished[Code.permissionDenied] = 7;
  run(10);
  expect(sampler.samples).toMatchObject([
    { timeMs: 10_000, durationMs: 10_000, writes: 10, reads: 0, failures: 0, writeP50Micros: 37_500, busyPercent: 50 },
    { timeMs: 20_000, writes: 0, failures: 2, writeP50Micros: 0 },
  ]);
});

it('keeps one hour', () => {
  const { sampler, run } = setUp();
  run(7_200);
  expect([sampler.samples.length, sampler.samples[0]?.timeMs]).toEqual([SAMPLES_MAX, 3_610_000]);
});

it('shows a slow disk within 20 s, however many fast syncs came before', () => {
  const { sampler, run, logSync } = setUp();
  run(65, () => {
    for (let i = 0; i < 1_000; i++) logSync.observeMs(1);
  });
  run(20, () => logSync.observeMs(200));
  expect(sampler.recent().syncP50Micros).toBeGreaterThan(128_000);
});

it('looks further back for the syncs of an idle member, but not into its startup', () => {
  const { sampler, run, logSync } = setUp();
  run(3, () => logSync.observeMs(2_000));
  sampler.forgetStartup();
  run(8, () => logSync.observeMs(200));
  run(120);
  expect(sampler.recent()).toMatchObject({ syncs: 8, syncP50Micros: 192_000 });
  run(300);
  expect(sampler.recent().syncs).toBe(0);
});

it.each([
  ['steady growth', (second: number) => 1_000 * (second + 1), 1_800_000],
  ['regrowth after periodic compactions', (second: number) => 1_000 * (second % 600), 0],
])('measures %s', (_, sizeAt, growthBytes) => {
  const { sampler, run, levels } = setUp();
  run(3_600, (second) => {
    levels.sizeBytes = sizeAt(second);
  });
  expect(sampler.growth()).toEqual({ growthBytes, growthMs: 1_800_000 });
});
