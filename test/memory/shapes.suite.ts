// HEXKEEP_SHAPES_KEYS chooses another size.

import { it } from 'vitest';
import { seeds } from '../support/seeds.js';
import { runShapes } from './shapes.js';

const keys = Number(process.env['HEXKEEP_SHAPES_KEYS'] ?? 1_000_000);

it.each(seeds(1))(
  `members with a 256 MiB heap survive random requests over ${keys} keys, and restart (seed %i)`,
  {
    timeout: 1_800_000,
  },
  async (seed) => {
    console.log(await runShapes({ seed, keys, requests: 30, heapMiB: 256 }));
  },
);
