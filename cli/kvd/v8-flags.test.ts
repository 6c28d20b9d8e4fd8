import { spawnSync } from 'node:child_process';
import { expect, it, onTestFinished, vi } from 'vitest';
import { compilation, flagsFor, followStages, stagesFor, unlessGiven } from './v8-flags.js';

it('V8 recognises every flag', () => {
  const { v8 } = process.versions;
  const { status, stderr } = spawnSync(process.execPath, [...flagsFor(0.5, 2), compilation(v8), '-e', ''], {
    encoding: 'utf8',
  });
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
});

const thresholds = (v8: string, share: number, cores: number): string =>
  stagesFor(v8, share, cores)
    .map(([seconds, part]) => `${seconds}s:${compilation(v8, part).split('=')[1]}`)
    .join(' ');

it('with spare cores, the optimisation threshold is constant, and is the default if V8 has Maglev', () => {
  expect(['11.3', '12.4', '13.6'].map((v8) => thresholds(v8, 1, 8))).toEqual(['0s:16896', '0s:750', '0s:3000']);
});

it('without spare cores, the threshold starts high and ends at that of a warm member', () => {
  expect(thresholds('11.3', 1, 2)).toBe('0s:270336 2s:67584 3s:16896');
  expect(thresholds('11.3', 0.5, 8)).toBe('0s:270336 2s:67584 3s:16896 8s:67584');
  expect(thresholds('13.6', 1, 2)).toBe('0s:12000 2s:3000');
});

it('each stage begins once, when its CPU time has been used, and no timer outlasts the last', () => {
  vi.useFakeTimers();
  const usage = vi.spyOn(process, 'cpuUsage').mockReturnValue({ user: 100_000, system: 0 });
  onTestFinished(() => {
    vi.useRealTimers();
    usage.mockRestore();
  });
  const parts: number[] = [];
  followStages(stagesFor('11.3', 0.5, 2), (part) => parts.push(part));
  vi.advanceTimersByTime(60_000);
  expect(parts).toEqual([4]);
  usage.mockReturnValue({ user: 2_500_000, system: 500_000 });
  vi.advanceTimersByTime(1_000);
  expect(parts).toEqual([4, 1, 0.25]);
  usage.mockReturnValue({ user: 9_000_000, system: 500_000 });
  vi.advanceTimersByTime(1_000);
  expect([parts, vi.getTimerCount()]).toEqual([[4, 1, 0.25, 1], 0]);
});

it("a flag on Node's command line takes precedence", () => {
  const flags = ['--interrupt-budget=1', '--no-parallel-scavenge', '--heap-growing-percent=150'];
  expect(unlessGiven(flags, ['--interrupt_budget=9', '--parallel-scavenge', '--heap-prof'])).toEqual([flags[2]]);
});

it('helper threads take part in garbage collection pauses only with many cores and no CPU limit', () => {
  const areOff = (share: number, cores: number): boolean => flagsFor(share, cores).includes('--no-parallel-scavenge');
  expect([areOff(0.5, 8), areOff(1, 4), areOff(1, 8)]).toEqual([true, true, false]);
});
