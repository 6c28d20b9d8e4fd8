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
  ['its event loop is, where nothing limits the processor', 'max 100000', 350, 0.3],
  ['the thread of that works, on a crowded machine', 'max 100000', 200, 0.2],
  ['its event loop is, where nothing is told of threads', 'max 100000', Number.NaN, 0.3],
  ['all its threads are, of what it may use, where that is limited', '50000 100000', 200, 0.8],
])('a process is as busy as %s', (_, limit, threadMs, busy) => {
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
