// A few new seeds in every world of the search.

import { expect, it } from 'vitest';
import { seeds } from '../support/seeds.js';
import { search } from './commands.js';

it('no world finds an anomaly', async () => {
  const drawn = seeds(5);
  expect(await search(`--first=${drawn[0]}`, `--seeds=${drawn.length}`, '--minutes=15')).toBe(0);
});
