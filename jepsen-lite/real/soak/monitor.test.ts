import { expect, it, onTestFinished, vi } from 'vitest';
import { MiB } from '../../../src/constants/units.js';
import { Monitor, memory, type Second, starvedMs } from './monitor.js';
import { heldMiB } from './proc.js';

const SECONDS: Second[] = [
  { atMs: 0, memoryMiB: { n1: 243 }, starvedMs: { n1: 200, clients: 400 } },
  { atMs: 1_000, memoryMiB: { n1: 100, n2: 244 }, starvedMs: { n2: 1_300 } },
  { atMs: 2_000, memoryMiB: { n1: 100, n2: 100 }, starvedMs: {} },
];

it('finds a single peak of any member above its memory limit', () => {
  expect(memory(SECONDS, ['n1', 'n2'], 256)).toEqual({
    peaksMiB: { n1: 243, n2: 244 },
    boundMiB: 243,
    violations: ['n2 held 244 MiB at 1970-01-01T00:00:01.000Z; the bound is 243 MiB, 95% of its memory limit'],
  });
});

it('counts the most starved process of each second', () => {
  expect(starvedMs(SECONDS, 500, 3_000)).toBe(200 + 1_000);
});

it.runIf(process.platform === 'linux')('keeps the peak of a process that has since exited', () => {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  let { pid } = process;
  const monitor = new Monitor({ names: ['n1'], pid: () => pid });
  const buffer = Buffer.alloc(128 * MiB, 1);
  vi.advanceTimersByTime(100);
  pid = 2 ** 31;
  vi.advanceTimersByTime(100);
  monitor.close();
  expect(heldMiB(pid)).toBe(0);
  expect(memory(monitor.take(), ['n1'], buffer.length / MiB).violations).toHaveLength(1);
});
