// The manual names the versions of Node.js that `engines` admits, and recommends the one that the image has.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ROOT } from '../support/harness/paths.js';

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8').replace(/\s+/g, ' ');

const engines: string = JSON.parse(read('package.json')).engines.node;
const SUPPORTED = engines
  .replace(/\^(\d+)\.(\d+)\.0/g, 'on Node.js $1 from $1.$2')
  .replace(/>=(\d+\.\d+)\.0/, 'on every version from $1')
  .replaceAll(' || ', ', and ');
const [, RECOMMENDED] = /FROM node:(\d+)\S* AS runtime/.exec(read('Dockerfile')) ?? [];

it.each(['README.md', 'docs/guide/getting-started.md', 'docs/reference/tools.md'])('%s names the versions', (page) => {
  expect(read(page)).toContain(SUPPORTED);
  expect(read(page)).toContain(`Node.js ${RECOMMENDED} is recommended`);
});
