// Files that users write are read only by src/runtime/user-file.ts, so that all of them accept the same encodings.

import { expect, it } from 'vitest';
import { productSources } from './product-sources.js';
import { importsOf } from './scan.js';

/** The folders and files that read other files, by what they read. */
const READERS: Readonly<Record<string, readonly string[]>> = {
  "users' files": ['src/runtime/user-file.ts'],
  "users' files that are too large to read at once": ['cli/kvctl/commands/transfer/import.ts'],
  'files that Hexkeep wrote or ships': [
    'src/disk/',
    'src/runtime/logging/',
    'cli/kvd/dashboard-files.ts',
    'cli/kvd/load-bundle.ts',
    'cli/kvctl/commands/local/cluster.ts',
    'cli/kvctl/commands/local/cluster/',
    'cli/kvctl/commands/snapshots/part-file.ts',
    'cli/kvctl/commands/standby/lost-writes-file.ts',
    'cli/kvctl/commands/snapshots/restore-record.ts',
    'cli/kvctl/commands/snapshots/snapshot-file.ts',
  ],
  "the operating system's files, or standard input": [
    'src/runtime/cpu-quota.ts',
    'src/runtime/open-file-limit.ts',
    'src/runtime/process-memory.ts',
    'src/runtime/event-loop.ts',
    'src/x509/system-store.ts',
    'cli/kvctl/process/family.ts',
    'cli/kvctl/text.ts',
  ],
};

const READ_FUNCTIONS = new Set(['readFile', 'readFileSync', 'createReadStream', 'open', 'openSync', 'promises']);

/** A default, namespace or dynamic import has no names, and counts. */
const readsFiles = (text: string): boolean =>
  text.includes('node:fs') &&
  importsOf(text).some(
    ({ specifier, names }) =>
      /^node:fs(\/promises)?$/.test(specifier) &&
      (names.length === 0 || names.some((name) => READ_FUNCTIONS.has(name))),
  );

const readers = productSources()
  .filter(({ text }) => readsFiles(text))
  .map(({ path }) => path);
const allowed = Object.values(READERS).flat();

it('no other module opens a file: call readUserFile, or list the module if no user writes its files', () => {
  expect(readers.filter((path) => !allowed.some((entry) => path.startsWith(entry)))).toEqual([]);
});

it('every listed module opens a file', () => {
  expect(allowed.filter((entry) => !readers.some((path) => path.startsWith(entry)))).toEqual([]);
});

it.each([
  ["import { readFile as read } from 'node:fs/promises';", true],
  ["import * as fs from 'node:fs';", true],
  ["const fs = await import('node:fs');", true],
  ["import { existsSync } from 'node:fs';", false],
])('%s', (text, expected) => {
  expect(readsFiles(text)).toBe(expected);
});
