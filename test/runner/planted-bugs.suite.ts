// Compiles copies of the project with planted bugs: npm run test:runner.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import {
  applyPatches,
  buildMutant,
  compileProject,
  copyProject,
  patched,
  removeFolder,
  temporaryFolder,
} from '../../jepsen-lite/mutants/build.js';
import { MUTANTS } from '../../jepsen-lite/mutants/list/index.js';
import { type Kept, keptSchedules, stillShows } from '../../jepsen-lite/mutants/run.js';
import type { Mutant, Patch } from '../../jepsen-lite/mutants/types.js';
import { projectFolder } from '../../jepsen-lite/real/project.js';

const source = (file: string): string => readFileSync(join(projectFolder(), file), 'utf8');
const folders: string[] = [];
const folder = (): string => {
  const made = temporaryFolder();
  folders.push(made);
  return made;
};

afterAll(() => {
  for (const made of folders) removeFolder(made);
}, 60_000);

/** A mutant may leave code unused. Any other compiler error is a mistake in the list of mutants. */
const ONLY_SOURCE = {
  extends: './tsconfig.json',
  compilerOptions: { noUnusedLocals: false, noUnusedParameters: false },
  include: ['src', 'proto'],
};

/** Groups the mutants into sets whose patches do not overlap, so that each set can be applied to one copy. */
function compatible(): Mutant[][] {
  const sets: { mutants: Mutant[]; places: { file: string; from: number; to: number }[] }[] = [];
  for (const mutant of MUTANTS) {
    const places = mutant.patches.map(({ file, find }) => {
      const from = source(file).indexOf(find);
      return { file, from, to: from + find.length };
    });
    const collides = (set: (typeof sets)[number]): boolean =>
      set.places.some((a) => places.some((b) => a.file === b.file && a.from < b.to && b.from < a.to));
    const set = sets.find((s) => !collides(s));
    if (set === undefined) sets.push({ mutants: [mutant], places });
    else {
      set.mutants.push(mutant);
      set.places.push(...places);
    }
  }
  return sets.map(({ mutants }) => mutants);
}

describe('the source', () => {
  // It compiles the server several times, which takes over a minute on a busy machine.
  it('type-checks with every mutant applied', { timeout: 240_000 }, () => {
    for (const mutants of compatible()) {
      const copy = folder();
      copyProject(copy);
      for (const mutant of mutants) applyPatches(mutant, copy);
      writeFileSync(join(copy, 'tsconfig.src.json'), JSON.stringify(ONLY_SOURCE));
      compileProject('of several at once', copy, ['-p', 'tsconfig.src.json', '--noEmit']);
    }
  });
});

describe('building a mutant', () => {
  it('compiles a copy with the bug and leaves the project unchanged', () => {
    const mutant = MUTANTS.find((m) => m.name === 'read-without-quorum') as Mutant;
    const [{ file, find }] = mutant.patches as [Patch];
    const copy = folder();
    const before = source(file);
    const main = buildMutant(mutant, copy);
    expect(main).toBe(join(copy, 'dist', 'jepsen-lite', 'main.js'));
    expect(readFileSync(main, 'utf8')).toContain('main(');
    const built = readFileSync(join(copy, 'dist', file.replace('.ts', '.js')), 'utf8');
    expect(built).toContain('isQuorum(conf, () => round.acks.size > 0)');
    expect(find).toContain('round.acks.has(id)');
    expect(built).not.toContain('round.acks.has(id)');
    expect(source(file)).toBe(before);
  });

  it('names the mutant and the file when a patch does not apply', () => {
    const patch = { file: 'src/a.ts', find: 'x', replace: 'y' };
    expect(patched('m', patch, 'axb')).toBe('ayb');
    expect(() => patched('m', patch, 'ab')).toThrow(/^mutant m, src\/a\.ts: the text to replace was not found: "x"$/);
    expect(() => patched('m', patch, 'xax')).toThrow(/^mutant m, src\/a\.ts: .* more than once: "x"$/);
    const copy = folder();
    const lost = { name: 'm', patches: [{ ...patch, file: 'src/none.ts' }] };
    expect(() => buildMutant(lost, copy)).toThrow('mutant m: there is no file src/none.ts');
  });

  it('names the file when the copy does not compile', () => {
    const patches = [{ file: 'src/version.ts', find: 'export', replace: 'export export' }];
    const text = source('src/version.ts');
    const once = { ...patches[0], find: text.slice(0, 40), replace: 'export export const' } as Patch;
    expect(() => buildMutant({ name: 'm', patches: [once] }, folder())).toThrow(
      /^mutant m does not compile: src\/version/,
    );
  });
});

describe('saved schedules', () => {
  // Only the fastest schedule runs here. `mutants --kept` runs all of them.
  it('fail in a copy that has their bug', { timeout: 120_000 }, async () => {
    const kept = keptSchedules().find(({ world }) => world === 'core') as Kept;
    expect(await stillShows(kept)).toBe(true);
  });
});
