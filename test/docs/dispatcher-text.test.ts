// The guide's dispatcher is the service that the demo and the benchmark run.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ROOT } from '../support/harness/paths.js';
import { BLOCKS } from './blocks.js';

const shown = BLOCKS.find(({ id }) => id === 'docs/guide/recipes/dispatcher.md#the-service')?.code ?? '';

it('the guide shows the file, except for its header and the import of the library', () => {
  const file = readFileSync(join(ROOT, 'examples/dispatch/city-service.ts'), 'utf8');
  const code = file.slice(file.search(/^import /m)).replace("'../../src/client/index.js'", "'hexkeep-client'");
  expect(shown).toBe(`// dispatch.mts\n${code}`);
});

it('the service has at most 150 lines, and leaves failures to the library', () => {
  const lines = shown.trimEnd().split('\n');
  expect(lines.length).toBeLessThanOrEqual(150);
  expect(lines.filter((line) => /session|guard|token|cache|retry/i.test(line))).toEqual([]);
});
