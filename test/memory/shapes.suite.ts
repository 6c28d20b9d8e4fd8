// HEXKEEP_SHAPES_SEED and HEXKEEP_SHAPES_KEYS choose another seed and size.

import { it } from 'vitest';
import { runShapes } from './shapes.js';

const seed = Number(process.env['HEXKEEP_SHAPES_SEED'] ?? 1);
const keys = Number(process.env['HEXKEEP_SHAPES_KEYS'] ?? 1_000_000);

it(`members with a 256 MiB heap survive random requests over ${keys} keys, and restart`, {
  timeout: 1_800_000,
}, async () => {
  console.log(await runShapes({ seed, keys, requests: 30, heapMiB: 256 }));
});
