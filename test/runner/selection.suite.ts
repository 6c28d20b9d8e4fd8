// Runs `npm run area` on a small project.

import { expect, it } from 'vitest';
import { projectWith, runIn } from './project.js';

const testThat = (body: string): string => `import { it } from 'vitest';\nit('test', async () => { ${body} });\n`;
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
