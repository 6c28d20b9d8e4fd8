import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { bufferFlagsFor, compilation, flagsFor, unlessGiven } from './v8-flags.js';

it('V8 recognises every flag', () => {
  const { v8 } = process.versions;
  const { status, stderr } = spawnSync(process.execPath, [...flagsFor(v8, 0.5, 2), compilation(v8), '-e', ''], {
    encoding: 'utf8',
  });
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
});

it('the optimisation threshold is an integer, and is high if V8 has Maglev', () => {
  expect(['11.3', '12.4', '13.6'].map((v8) => flagsFor(v8, 1, 8)[0]?.split('=')[1])).toEqual(['16896', '750', '24000']);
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

it('buffers count towards the heap only on Node.js 24, with ample memory and no CPU limit', () => {
  const ample = { limitBytes: 2 ** 31, heapBytes: 2 ** 30 };
  expect(bufferFlagsFor('13.6', 1, ample)).toContain('--external-memory-accounted-in-global-limit');
  expect([
    ...bufferFlagsFor('11.3', 1, ample),
    ...bufferFlagsFor('14.1', 1, ample),
    ...bufferFlagsFor('13.6', 0.5, ample),
    ...bufferFlagsFor('13.6', 1, { ...ample, limitBytes: 2 ** 30 }),
    ...bufferFlagsFor('13.6', 1, { ...ample, heapBytes: 2 ** 28 }),
  ]).toEqual([]);
});
