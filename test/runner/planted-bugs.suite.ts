// Type-checks, builds and runs planted bugs: npm run suite -- runner.

import { describe, expect, it } from 'vitest';
import { MUTANTS } from '../../jepsen-lite/mutants/list/index.js';
import { patched } from '../../jepsen-lite/mutants/patch.js';
import { KEPT, mutantsNamed, runMutants } from '../../jepsen-lite/mutants/run.js';
import { problemsOf } from '../../jepsen-lite/mutants/type-check.js';
import type { Hint, Mutant } from '../../jepsen-lite/mutants/types.js';

/** These tests run the compiler several times, which takes over a minute on a busy machine. */
const SLOW = { timeout: 240_000 };

/** A mutant that inserts `code` at the top level of a module that every simulation loads. */
function inserting(name: string, code: string, hint: Hint = { world: 'core' }): Mutant {
  const find = 'export const VERSION';
  const patches = [{ file: 'src/version.ts', find, replace: `${code}\n${find}` }];
  return { name, layer: 'api', what: '', patches, hint };
}

describe('patches', () => {
  it('all type-check', SLOW, async () => {
    expect(await problemsOf(MUTANTS)).toEqual(new Map());
  });

  it('must apply in exactly one place', () => {
    const patch = { file: 'src/a.ts', find: 'x', replace: 'y' };
    expect(patched(patch, 'axb')).toBe('ayb');
    expect(() => patched(patch, 'ab')).toThrow('src/a.ts: the text to replace was not found: "x"');
    expect(() => patched(patch, 'xax')).toThrow('src/a.ts: the text to replace occurs more than once: "x"');
  });
});

describe('a run of mutants', () => {
  it('tells found, missed and broken mutants apart', SLOW, async () => {
    const throws = "if (Math.PI > 3) throw new Error('planted');";
    const mutants: Mutant[] = [
      ...mutantsNamed(['campaign-before-change-applied']),
      inserting('unknown-name', 'export const value: number = missing;'),
      inserting('harmless', ''),
      inserting('throws-in-sim', throws),
      inserting('throws-in-search', throws, { search: 'network' }),
      { ...inserting('no-file', ''), patches: [{ file: 'src/none.ts', find: 'x', replace: 'y' }] },
    ];
    const streamed: string[] = [];
    const results = await runMutants(mutants, {
      seedsMax: 1,
      parallel: 1,
      onProgress: ({ mutant }) => streamed.push(mutant.name),
    });
    expect(results).toMatchObject([
      { status: 'found', seed: KEPT },
      { status: 'broken', anomaly: expect.stringMatching(/^it does not type-check: src\/version.* 'missing'/) },
      { status: 'missed', anomaly: 'not found in 20 seeds' },
      { status: 'broken', anomaly: expect.stringContaining('it does not load') },
      { status: 'broken', anomaly: expect.stringContaining('it does not load: Error: planted') },
      { status: 'broken', anomaly: 'there is no file src/none.ts' },
    ]);
    expect(streamed).toEqual(mutants.map(({ name }) => name));
  });
});
