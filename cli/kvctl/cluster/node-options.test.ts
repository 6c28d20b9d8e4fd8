import { expect, it } from 'vitest';
import { nodeOptionsFor } from './node-options.js';

it.each([
  [1, 1],
  [2, 1],
  [4, 3],
  [64, 4],
])('on %d cores V8 gets %d helper threads', (cores, helpers) => {
  expect(nodeOptionsFor(cores)).toEqual([`--v8-pool-size=${helpers}`]);
});
