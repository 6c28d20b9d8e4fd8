import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { compilation, flagsFor } from './v8-flags.js';

it('V8 knows all flags', () => {
  const { v8 } = process.versions;
  const { status, stderr } = spawnSync(process.execPath, [...flagsFor(v8, 0.5), compilation(v8), '-e', ''], {
    encoding: 'utf8',
  });
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
});

it('threads help to collect garbage unless the processor is limited', () => {
  const areOff = (share: number): boolean => flagsFor(process.versions.v8, share).includes('--no-parallel-scavenge');
  expect([areOff(0.5), areOff(1)]).toEqual([true, false]);
});
