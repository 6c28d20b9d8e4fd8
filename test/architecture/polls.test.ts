// Without a limit of its own, a poll of vitest gives up after one second, which a busy machine exceeds.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type ESTree, parseSync, Visitor } from 'rolldown/utils';
import { expect, it } from 'vitest';
import { ROOT } from '../support/harness/paths.js';

const FOLDERS = ['src', 'cli', 'proto', 'examples', 'bench', 'jepsen-lite', 'test'];
const POLL = /\b(expect\s*\.poll|vi\s*\.waitFor|vi\s*\.waitUntil)\b/;

/** Options that are not written in place, such as `LONG_WAIT`, count as a limit. */
function isLimit(options: ESTree.Argument | undefined): boolean {
  if (options?.type !== 'ObjectExpression') return options !== undefined;
  return options.properties.some(
    (one) => one.type === 'SpreadElement' || (one.key.type === 'Identifier' && one.key.name === 'timeout'),
  );
}

/** Returns the line of each poll without a limit. */
function pollsWithoutLimit(text: string): number[] {
  if (!POLL.test(text)) return [];
  const lines: number[] = [];
  new Visitor({
    CallExpression({ callee, arguments: [, options], start }) {
      const isPoll = POLL.exec(text.slice(callee.start, callee.end))?.[0].length === callee.end - callee.start;
      if (isPoll && !isLimit(options)) lines.push(text.slice(0, start).split('\n').length);
    },
  }).visit(parseSync('source.ts', text).program);
  return lines;
}

it('every poll has a limit, such as LONG_WAIT of test/support/harness/wait.ts', () => {
  const files = FOLDERS.flatMap((folder) =>
    readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.ts') && !name.includes('node_modules'))
      .map((name) => join(folder, name)),
  );
  expect(files.length).toBeGreaterThan(1_000);
  const placesIn = (file: string): string[] =>
    pollsWithoutLimit(readFileSync(join(ROOT, file), 'utf8')).map((line) => `${file}:${line}`);
  expect(files.flatMap(placesIn)).toEqual([]);
});

it.each([
  ['await vi.waitFor(() => f(1, 2));', [1]],
  ['f();\nawait vi.waitUntil(f, { interval: 1 });', [2]],
  ['await expect\n  .poll(f)\n  .toBe(1, 2);', [1]],
  ['await expect.poll(f, LONG_WAIT).toBe(1);', []],
  ['await expect.poll(f, { timeout: 5_000 }).toBe(1);', []],
  ['await vi.waitFor(f, { ...LONG_WAIT, interval: 1 });', []],
  ['history.poll(); // vi.waitFor(f)', []],
])('finds the polls without a limit in %j', (text, lines) => {
  expect(pollsWithoutLimit(text)).toEqual(lines);
});
