// The search before a release.

import { expect, it } from 'vitest';
import { seeds } from '../support/seeds.js';
import { search, simulate } from './commands.js';

/** Only ends a hang. */
const timeout = 3 * 3_600_000;

it('an hour in every world finds no anomaly, and reaches every rare branch', { timeout }, async () => {
  expect(await search(`--first=${seeds(1)[0]}`, '--minutes=60', '--coverage', '--out=.verify/search')).toBe(0);
});

it('200 seeds of each simulation find no anomaly', { timeout }, async () => {
  expect(await simulate(seeds(200))).toBe(0);
});
