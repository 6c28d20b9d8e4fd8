// Runs `npm run area` and `npm run quick` on small projects.

import { expect, it } from 'vitest';
import { writeFiles } from '../release/checks.js';
import { projectWith, runIn } from './project.js';

const testThat = (body: string, count = 1): string =>
  `import { it } from 'vitest';\nfor (let i = 0; i < ${count}; i++) it('test', async () => { ${body} });\n`;
const [PASSES, FAILS] = [testThat(''), testThat("throw new Error('failed');")];

it('area runs the unit tests, scenarios and process tests of an area, and builds only for the last', () => {
  const project = projectWith({
    'scripts/prepare.mjs': "console.log('built');",
    'src/a/a.test.ts': PASSES,
    'test/sim/a/a.test.ts': PASSES,
    'test/a/a.test.ts': PASSES,
    'src/ab/a.test.ts': FAILS,
  });
  const area = (name: string): unknown => runIn(project, 'test-area.mjs', [name, '--no-color']);
  expect(area('a')).toMatchObject({ status: 0, stdout: expect.stringMatching(/^built.*Tests +3 passed/s) });
  expect(area('src/ab')).toMatchObject({ status: 1, stdout: expect.not.stringContaining('built') });
  expect(area('c')).toMatchObject({ status: 2, stderr: 'area: give one or more of a, ab\n' });
});

it('quick starts with the changed area, stops in time, and fails if a test does', () => {
  const project = projectWith({
    'src/a/long.test.ts': testThat('await new Promise((resolve) => setTimeout(resolve, 100));', 9_000),
    'src/a/more.test.ts': FAILS,
    'test/z/process.test.ts': FAILS,
  });
  writeFiles(project, { 'src/z/z.test.ts': PASSES });
  expect(runIn(project, 'test-quick.mjs', ['15'])).toMatchObject({
    status: 0,
    lastLine: '1 of 3 files ran; the others did not fit into 15 seconds',
  });
  writeFiles(project, { 'src/a/long.test.ts': PASSES });
  expect(runIn(project, 'test-quick.mjs', [])).toMatchObject({ status: 1, lastLine: '3 of 3 files ran' });
});
