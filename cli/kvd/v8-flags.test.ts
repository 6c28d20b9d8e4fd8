import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { compilation, flagsFor, unlessGiven } from './v8-flags.js';

it('V8 recognises every flag', () => {
  const { v8 } = process.versions;
  const { status, stderr } = spawnSync(process.execPath, [...flagsFor(v8, 0.5, 2), compilation(v8), '-e', ''], {
    encoding: 'utf8',
  });
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
});

it('the optimisation threshold is an integer, and is the default if V8 has Maglev', () => {
  expect(['11.3', '12.4', '13.6'].map((v8) => flagsFor(v8, 1, 8)[0]?.split('=')[1])).toEqual(['16896', '750', '3000']);
});

it("a flag on Node's command line takes precedence", () => {
  const flags = ['--interrupt-budget=1', '--no-parallel-scavenge', '--heap-growing-percent=150'];
  expect(unlessGiven(flags, ['--interrupt_budget=9', '--parallel-scavenge', '--heap-prof'])).toEqual([flags[2]]);
});

it('helper threads take part in garbage collection pauses only with many cores and no CPU limit', () => {
  const areOff = (share: number, cores: number): boolean =>
    flagsFor(process.versions.v8, share, cores).includes('--no-parallel-scavenge');
  expect([areOff(0.5, 8), areOff(1, 4), areOff(1, 8)]).toEqual([true, true, false]);
});
