// The manual describes the present release. Only the upgrade pages and the changelog name earlier ones.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ROOT } from '../support/harness/paths.js';
import { CURRENT_MANUAL } from './manuals.js';

const UPGRADE_PAGES = [
  'CHANGELOG.md',
  'docs/guide/upgrading.md',
  'docs/reference/pre-releases.md',
  'docs/reference/upgrading-programs.md',
];

/** It quotes the errors' messages, and one that refuses an old program names the release to upgrade to. */
const ERRORS_PAGE = 'docs/reference/errors.md';

const { version }: { version: string } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));

/** A version of Hexkeep with three parts. Addresses have four, and the versions of etcd and Node.js do not begin with 0. */
const NUMBERED = /(?<![\d.])0\.\d+\.(?:\d+|x)(?!\.?\d)/g;
/** Other names for an earlier release: two parts of its version, or a cluster version or data format below 10. */
const WORDED = /\breleases? 0\.\d+\b(?!\.[\dx])|\bpre-releases?\b(?!\.md)|\b(?:cluster version|data format) \d\b/gi;
/** Install commands name the present version, but prose that dates a change by it is history. */
const DATED = /\b(?:since|before|until|from|up to|of|releases?) (0\.\d+\.\d+)/gi;

/** A measurement names the release that was measured, also after the next one has appeared. */
const MEASURED = /\b(?:with|run of) Hexkeep \S+/g;

/** The places at which `text` names another release than `present`, or compares with `present`. */
function historyIn(text: string, present: string): string[] {
  const prose = text.replace(/\s+/g, ' ').replace(MEASURED, '');
  const allowed = [present, present.replace(/\d+$/, 'x')];
  const others = (prose.match(NUMBERED) ?? []).filter((one) => !allowed.includes(one));
  const comparisons = [...prose.matchAll(DATED)].filter(([, one]) => one === present).map(([words]) => words);
  return [...others, ...comparisons, ...(prose.match(WORDED) ?? [])];
}

it.each([
  ['Workers of 0.5.0 ignore it.', ['0.5.0']],
  ['0.5.x gets no fixes, and release 0.4 none.', ['0.5.x', 'release 0.4']],
  ['A member of\n0.6.0 ignores the reports.', ['of 0.6.0']],
  ['A pre-release, or any below cluster version 9', ['pre-release', 'cluster version 9']],
  ['npm install hexkeep-0.6.0.tgz; 0.6.x; Measured with Hexkeep 0.5.0; [the formats](pre-releases.md)', []],
  ['10.0.1.3, 0.0.0.0, 127.0.0.1, etcd 3.4.25, Patroni 4.0.6, 0.5 s, esbuild 0.28, cluster version 10', []],
])('finds the history in %j', (text, found) => {
  expect(historyIn(text, '0.6.0')).toEqual(found);
});

it('only the upgrade pages and the changelog name earlier releases', () => {
  const exempt = [...UPGRADE_PAGES, ERRORS_PAGE];
  const pages = [...CURRENT_MANUAL.pages(), 'src/client/README.md'].filter((page) => !exempt.includes(page));
  const found = pages.flatMap((page) => historyIn(CURRENT_MANUAL.read(page), version).map((one) => `${page}: ${one}`));
  expect(found).toEqual([]);
});
