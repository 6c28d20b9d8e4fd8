// Floods a member with every request in ROWS, which takes minutes: npm run suite -- memory.

import { it } from 'vitest';
import { ROWS } from './rows.js';
import { runBurst, runRow } from './run.js';

it.each(ROWS.map((row) => [row.name, row] as const))('1,000 times %s', async (name, row) => {
  console.log(`${name}: ${await runRow(row)}`);
});

it('a whole burst of 1,000 large puts is served by one leader', { timeout: 300_000 }, runBurst);
