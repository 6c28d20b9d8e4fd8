// Careless programs of the `library` search world.

import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { FOREIGN } from '../../../jepsen-lite/search/library/careless/arguments.js';
import { GIVEN_TYPES, METHODS } from '../../../jepsen-lite/search/library/careless/methods.js';
import { runCarelessSeed } from '../../../jepsen-lite/search/library/careless/run.js';
import { SURFACE } from '../../../jepsen-lite/search/library/careless/surface.js';
import * as library from '../../../src/client/index.js';
import { ALL_SEEDS, seeds } from '../../support/seeds.js';

it('the programs are drawn from the current declarations', () => {
  const script = fileURLToPath(new URL('../../../scripts/generate-surface.mjs', import.meta.url));
  const { status, stderr } = spawnSync(process.execPath, [script, '--check'], { encoding: 'utf8' });
  expect([status, stderr]).toEqual([0, '']);
});

it('a program can get an object of every exported class', () => {
  const classes = Object.entries(library).flatMap(([name, value]) =>
    typeof value === 'function' && /^[A-Z]/.test(name) && !(value.prototype instanceof Error) ? [name] : [],
  );
  // `Held` is abstract.
  expect(classes.filter((name) => !GIVEN_TYPES.has(name))).toEqual(['Held']);
});

it('every argument can be drawn', () => {
  const builtIn = ['void', 'unknown', 'boolean', 'number', 'bigint', 'string', 'Uint8Array', 'AbortSignal'];
  const canDraw = (type: string): boolean =>
    builtIn.includes(type) || type in FOREIGN || GIVEN_TYPES.has(type) || SURFACE[type]?.kind === 'interface';
  expect(METHODS.flatMap(({ needs }) => [...needs]).filter((type) => !canDraw(type))).toEqual([]);
});

it.each(seeds([3, 11, 12], { regressions: [225] }))(
  'the store agrees with what the programs of seed %i were told',
  async (seed) => {
    const { operations, anomalies } = await runCarelessSeed(seed);
    expect(anomalies).toEqual([]);
    if (ALL_SEEDS) expect(operations).toBeGreaterThan(300);
  },
);
