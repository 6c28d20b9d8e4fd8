import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { performance } from 'node:perf_hooks';
import { afterEach, expect, it, vi } from 'vitest';
import { EventLoop } from './event-loop.js';

afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

it.each([
  ['its event-loop utilization, without a CPU quota', 'max 100000', 350, 0.3],
  ['the CPU time of its main thread, on an overloaded machine', 'max 100000', 200, 0.2],
  ['its event-loop utilization, without per-thread statistics', 'max 100000', Number.NaN, 0.3],
  ['the used share of its CPU quota, if it has one', '50000 100000', 200, 0.8],
])('the load of a process is %s', (_, limit, threadMs, busy) => {
  let seconds = 1;
  vi.spyOn(fs, 'readFileSync').mockImplementation((path) =>
    String(path).endsWith('schedstat') ? `${seconds * threadMs * 1e6} 0 0` : limit,
  );
  syncBuiltinESMExports();
  vi.spyOn(performance, 'now').mockImplementation(() => seconds * 1_000);
  vi.spyOn(performance, 'eventLoopUtilization').mockReturnValue({ idle: 700, active: 300, utilization: 0.3 });
  vi.spyOn(process, 'cpuUsage').mockImplementation(() => ({ user: seconds * 300_000, system: seconds * 100_000 }));
  const loop = new EventLoop();
  seconds++;
  expect(loop.busy).toBe(busy);
});
