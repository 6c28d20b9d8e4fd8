// A few new seeds for each simulated part of `npm run verify`.

import { expect, it } from 'vitest';
import { seeds } from '../support/seeds.js';
import { simulate } from './commands.js';

it('no simulation finds an anomaly', async () => {
  expect(await simulate(seeds(8))).toBe(0);
});
