// No program of the documentation or of examples/ can be left without a decision about faults.

import { readdirSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import { expect, it } from 'vitest';
import { ROOT } from '../../support/harness/paths.js';
import { BLOCKS } from '../blocks.js';
import { partsOf } from './program.js';
import { SCENARIOS, WITH_REAL_PROCESSES, WITHOUT_GUARANTEE } from './scenarios.js';
import { Scene } from './scene.js';

/** Commands, output and settings. `typescript` marks the declarations of the generated reference. */
const NO_PROGRAMS = ['sh', 'console', 'text', 'json', 'yaml', 'typescript'];

it('every program runs under faults, or is listed as claiming no guarantee', () => {
  const files = readdirSync(join(ROOT, 'examples'), { recursive: true, encoding: 'utf8' })
    .filter((path) => /\.\w+$/.test(path) && !/\.(test\.ts|md|json|html|css|pyc)$/.test(path))
    .map((path) => `examples/${path.replaceAll(sep, '/')}`);
  const blocks = BLOCKS.filter(({ language }) => !NO_PROGRAMS.includes(language)).map(({ id }) => id);
  const simulated = new Set(SCENARIOS.flatMap(({ program }) => partsOf(program)));
  const others = Object.values({ ...WITH_REAL_PROCESSES, ...WITHOUT_GUARANTEE }).flat();
  expect([...simulated, ...others].sort()).toEqual([...blocks, ...files].sort());
  const declarations = BLOCKS.filter(({ language }) => language === 'typescript');
  expect(declarations.filter(({ id }) => !id.startsWith('docs/reference/client.md'))).toEqual([]);
});

it.each(Object.entries(WITH_REAL_PROCESSES))('%s names its programs', (test, programs) => {
  const text = readFileSync(join(ROOT, test), 'utf8');
  expect(programs.filter((id) => !text.includes(id.split('/').at(-1) as string))).toEqual([]);
});

// scenarios.long.test.ts runs all programs.
it.each(SCENARIOS.filter(({ program }) => /dispatcher\.md#the-|ownership\.md#a-/.test(program)))(
  '$program keeps its guarantees under faults',
  async (scenario) => {
    const { faults } = await Scene.play(scenario, 1);
    expect(faults.responsesLost).toBeGreaterThan(0);
  },
);
