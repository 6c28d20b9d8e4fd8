// Runs every program that claims a guarantee under the faults of each seed. HEXKEEP_EXAMPLE_SEEDS=FIRST-LAST selects others.

import { describe, it } from 'vitest';
import { SCENARIOS } from './scenarios.js';
import { Scene } from './scene.js';

const range = process.env['HEXKEEP_EXAMPLE_SEEDS'] ?? '1-2';
const [first = 0, last = first] = range.split('-').map(Number);
if (!/^\d+(-\d+)?$/.test(range) || last < first)
  throw new Error(`HEXKEEP_EXAMPLE_SEEDS must be a seed or FIRST-LAST, not ${range}`);

describe.each(Array.from({ length: last - first + 1 }, (_, i) => first + i))('seed %i', (seed) => {
  for (const scenario of SCENARIOS) it(scenario.program, async () => void (await Scene.play(scenario, seed)));
});
