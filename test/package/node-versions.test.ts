// The manual and the workflows name the release of Node.js that `engines` requires.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ROOT } from '../support/harness/paths.js';

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8').replace(/\s+/g, ' ');

const [, REQUIRED, MAJOR] = /^>=((\d+)\.\d+)\.0$/.exec(JSON.parse(read('package.json')).engines.node) ?? [];

it.each(['README.md', 'docs/guide/getting-started.md', 'docs/reference/tools.md'])('%s names the release', (page) => {
  expect(read(page)).toContain(`Node.js ${REQUIRED} or later`);
});

it.each(readdirSync(join(ROOT, '.github', 'workflows')))('the workflow %s uses that major release', (file) => {
  const versions = read(`.github/workflows/${file}`).matchAll(/node(?::|-version: )(\d+)/g);
  expect(new Set(versions.map(([, version]) => version))).toEqual(new Set([MAJOR]));
});
