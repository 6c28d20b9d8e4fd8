import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { compilation, flagsFor } from './v8-flags.js';

it('V8 recognises every flag', () => {
  const { v8 } = process.versions;
  const { status, stderr } = spawnSync(process.execPath, [...flagsFor(v8, 0.5), compilation(v8), '-e', ''], {
    encoding: 'utf8',
  });
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
});

it('the optimisation threshold is an integer that varies between members', () => {
  const first = (v8: string): unknown[] => [0, 0.123, 1].map((chance) => flagsFor(v8, 1, chance)[0]?.split('=')[1]);
  expect(first('11.3')).toEqual(['14080', '14773', '19712']);
  expect(first('12.4')).toEqual(['625', '656', '875']);
});

it('helper threads for garbage collection are disabled only under a CPU limit', () => {
  const areOff = (share: number): boolean => flagsFor(process.versions.v8, share).includes('--no-parallel-scavenge');
  expect([areOff(0.5), areOff(1)]).toEqual([true, false]);
});
