import { expect, it } from 'vitest';
import { SlowCore } from './slow-core.js';

/** Runs 100 ticks of 1 ms of CPU time on a core that is ten times slower. */
function run({ idleMs = 0, oversleepMs = 0, preemptedMs = 0 }): { tookMs: number; lateMs: number } {
  const times = { atMs: 0, cpuMs: 0, idleMs: 0 };
  const core = new SlowCore(10, { ...times });
  for (let tick = 0; tick < 100; tick++) {
    times.idleMs += idleMs;
    times.cpuMs += 1;
    times.atMs += idleMs + 1 + preemptedMs;
    const sleptMs = core.sleepMs({ ...times }) + oversleepMs;
    core.slept(sleptMs);
    times.atMs += sleptMs;
  }
  return { tookMs: times.atMs, lateMs: core.lateMs };
}

it.each([
  ['stretches work by its slowdown', {}, 1_000, 0],
  ['does not save idle time for later work', { idleMs: 50 }, 6_000, 0],
  ['makes up for sleeping too long', { oversleepMs: 3 }, 1_003, 0],
  ['hides short waits for a real core', { preemptedMs: 9 }, 1_000, 0],
  ['reports the time that it cannot make up for', { preemptedMs: 14 }, 1_500, 480],
])('%s', (_, conditions, tookMs, lateMs) => {
  expect(run(conditions)).toEqual({ tookMs, lateMs });
});
