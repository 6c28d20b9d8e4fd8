// Runs every program that claims a guarantee under the faults of each seed.

import { describe, it } from 'vitest';
import { seeds } from '../../support/seeds.js';
import { SCENARIOS } from './scenarios.js';
import { Scene } from './scene.js';

describe.each(seeds(2))('seed %i', (seed) => {
  for (const scenario of SCENARIOS) it(scenario.program, async () => void (await Scene.play(scenario, seed)));
});
