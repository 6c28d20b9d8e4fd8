// Each test has one place, so that `npm run area` finds it (CONTRIBUTING.md).

import { readdirSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const files = ['src', 'cli', 'jepsen-lite', 'test'].flatMap((folder) =>
  readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts'))
    .map((name) => `${folder}/${name.replaceAll(sep, '/')}`),
);
const isTest = (path: string): boolean => /\.(test|suite)\.ts$/.test(path);
const hasFiles = (folder: string): boolean => files.some((file) => file.startsWith(`${folder}/`));

/** Says why a file is in the wrong place, if it is. */
function misplacement(path: string, text: string): string | undefined {
  const [top, folder, area] = path.split('/');
  const startsMembers = /^import .*\/harness\/(cluster|member)\.js';$/m.test(text);
  if (path.startsWith('test/sim/')) {
    if (!hasFiles(`src/${area}`) && !hasFiles(`cli/${area}`)) return 'test/sim has the folder names of src/ and cli/';
    return startsMembers ? 'a test with real members belongs outside of test/sim' : undefined;
  }
  if (!isTest(path)) {
    const isUsed = top !== 'test' || files.some((file) => isTest(file) && file.startsWith(`test/${folder}/`));
    return isUsed ? undefined : 'shared test code belongs in test/support';
  }
  if (top !== 'test' && path.endsWith('.suite.ts')) return 'a suite belongs in test/';
  if (path.startsWith('jepsen-lite/sim/') && !files.some((file) => isSubjectOf(path, file)))
    return 'only tests of the simulator belong here, and scenarios in test/sim/AREA';
  if (top !== 'src' && top !== 'cli') return undefined;
  if (startsMembers) return 'a test with real members belongs in test/';
  return text.includes('/jepsen-lite/sim/cluster.js') ? 'a simulated cluster belongs in test/sim/AREA' : undefined;
}

const isSubjectOf = (test: string, file: string): boolean =>
  file.replace(/(-plan)?\.ts$/, '') === test.replace(/(\.long)?\.test\.ts$/, '');

it('every test is in its place', () => {
  expect(files.filter(isTest).length).toBeGreaterThan(500);
  const found = files.map((path) => [
    path,
    misplacement(path, isTest(path) ? readFileSync(join(ROOT, path), 'utf8') : ''),
  ]);
  expect(found.filter(([, why]) => why !== undefined)).toEqual([]);
});

it.each([
  ['test/sim/leases/a.test.ts', '', 'folder names'],
  ['test/sim/a.test.ts', '', 'folder names'],
  ['test/sim/lease/a.test.ts', "import { Cluster } from '../../support/harness/cluster.js';", 'real members'],
  ['src/lease/a.test.ts', "import { Member } from '../../test/support/harness/member.js';", 'real members'],
  ['src/lease/a.test.ts', "import { SimCluster } from '../../jepsen-lite/sim/cluster.js';", 'test/sim/AREA'],
  ['src/lease/a.suite.ts', '', 'a suite'],
  ['jepsen-lite/sim/saga.test.ts', '', 'test/sim/AREA'],
  ['test/fakes/node.ts', '', 'test/support'],
])('%s is refused, with the text "%s"', (path, text, why) => {
  expect(misplacement(path, text)).toContain(why);
});
