// The whole table, which takes minutes: npm run test:memory. memory.test.ts runs its worst rows.

import { it } from 'vitest';
import { ROWS } from './rows.js';
import { runRow } from './run.js';

it.each(ROWS.map((row) => [row.name, row] as const))('1,000 times %s', async (name, row) => {
  console.log(`${name}: ${await runRow(row, 10_000)}`);
});
