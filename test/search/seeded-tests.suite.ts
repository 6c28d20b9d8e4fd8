// Repeats the seeded tests of `npm test` with new seeds.

import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { node } from './commands.js';

const { isQuick, testFiles } = await import(new URL('../../scripts/test-areas.mjs', import.meta.url).href);

it('the seeded tests pass', async () => {
  const files = (testFiles() as string[]).filter(
    (file) => isQuick(file) && readFileSync(file, 'utf8').includes('/support/seeds.js'),
  );
  expect(files.length).toBeGreaterThan(50);
  expect(await node('node_modules/vitest/vitest.mjs', 'run', ...files)).toBe(0);
});
