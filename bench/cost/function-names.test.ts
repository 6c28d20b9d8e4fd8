import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';
import { removeFolder, temporaryFolder } from '../../test/support/harness/cleanup.js';
import { FunctionNames } from './function-names.js';
import type { FunctionCount } from './member/reading.js';

function named(...functions: FunctionCount[]): Record<string, number> {
  const count = { total: 0, functions };
  const { blocks } = new FunctionNames().countsOf({ blocks: count, heap: count, buffers: count, io: count });
  return Object.fromEntries(blocks.byFunction);
}

it('names functions without the folder of their build, and adds up those of one name', () => {
  const at = (url: string, name: string): FunctionCount => ({ url, name, position: { line: 0 }, count: 2 });
  expect(
    named(
      at('file:///one/dist/src/a.js', 'decode'),
      at('file:///one/dist/src/a.js', ''),
      at('file:///one/dist/src/a.js', ''),
      at('file:///one/node_modules/level/index.js', 'get'),
      at('node:buffer', 'from'),
    ),
  ).toEqual({ 'src/a decode': 2, 'src/a (anonymous)': 4, 'level/index get': 2, 'node:buffer from': 2 });
});

it('gives the functions of a bundle the names that they have in their modules', () => {
  const folder = temporaryFolder('bundle');
  onTestFinished(() => removeFolder(folder));
  const file = join(folder, 'dist', 'cli', 'kvd', 'main.js');
  mkdirSync(join(file, '..'), { recursive: true });
  writeFileSync(file, 'function f() {}\nfunction f$1() {}\n');
  const sources = ['../../src/a.js', '../../src/b.js'];
  writeFileSync(`${file}.map`, JSON.stringify({ version: 3, sources, names: [], mappings: 'AAAA;ACAA' }));
  const url = pathToFileURL(file).href;
  expect(
    named(
      { url, name: 'f', position: { offset: 0 }, count: 1 },
      { url, name: 'f$1', position: { offset: 16 }, count: 2 },
      { url, name: 'f$1', position: { line: 1 }, count: 3 },
    ),
  ).toEqual({ 'src/a f': 1, 'src/b f': 5 });
});
