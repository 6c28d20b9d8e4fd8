// The simulation must find every planted bug (jepsen-lite/mutants.md).

import { expect, it } from 'vitest';
import { MUTANTS } from '../../jepsen-lite/mutants/list/index.js';
import { node } from './commands.js';

/** Each run builds the unmodified source once, so the bugs run in batches. */
const BATCHES = 8;

it.each(Array.from({ length: BATCHES }, (_, index) => index))('batch %i is found', async (batch) => {
  const names = MUTANTS.filter((_, index) => index % BATCHES === batch).map(({ name }) => name);
  expect(await node('dist/jepsen-lite/main.js', 'mutants', ...names)).toBe(0);
});
