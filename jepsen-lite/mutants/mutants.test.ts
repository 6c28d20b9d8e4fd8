import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { FAULT_KINDS } from '../nemesis/generate.js';
import { projectFolder } from '../real/project.js';
import { ALL_WORKLOADS } from '../workloads/index.js';
import {
  applyPatches,
  buildMutant,
  compileProject,
  copyProject,
  patched,
  removeFolder,
  temporaryFolder,
} from './build.js';
import { MUTANTS } from './list/index.js';
import { argumentsOf, type Kept, keptArguments, keptSchedules, mutantsNamed, stillShows } from './run.js';
import { LAYERS, type Mutant, MutantError, type Patch } from './types.js';

const project = projectFolder();
const source = (file: string): string => readFileSync(join(project, file), 'utf8');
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

describe('the list of planted bugs', () => {
  it('has at least 28 uniquely named bugs and covers every layer', () => {
    expect(MUTANTS.length).toBeGreaterThanOrEqual(28);
    expect(new Set(MUTANTS.map((m) => m.name)).size).toBe(MUTANTS.length);
    expect(new Set(MUTANTS.map((m) => m.layer))).toEqual(new Set(LAYERS));
    for (const { name, what } of MUTANTS) {
      expect(name).toMatch(/^[a-z]+(-[a-z]+)+$/);
      expect(what).toMatch(/^[A-Z].*\.$/);
    }
  });

  it('names only workloads and faults that exist', () => {
    const workloads = new Set(ALL_WORKLOADS.map((w) => w.name));
    const faults = new Set<string>(FAULT_KINDS);
    for (const { hint } of MUTANTS) {
      for (const name of hint?.workloads ?? []) expect(workloads).toContain(name);
      for (const kind of hint?.faults ?? []) expect(faults).toContain(kind);
    }
  });

  it.each(MUTANTS.map((m) => [m.name, m] as const))(
    '%s patches text that occurs exactly once in the source',
    (_, mutant) => {
      expect(mutant.patches.length).toBeGreaterThan(0);
      for (const { file, find, replace } of mutant.patches) {
        expect(file).toMatch(/^src\/[\w/-]+\.ts$/);
        const parts = source(file).split(find);
        expect(parts.length, `${file}: ${find}`).toBe(2);
        expect(replace).not.toBe(find);
        // The replacement text must not already be in the shipped file.
        const isNew = replace.trim() !== '' && !find.includes(replace);
        if (isNew) expect(source(file)).not.toContain(replace);
      }
    },
  );

  it('has no hooks or environment switches in the source', () => {
    for (const path of readdirSync(join(project, 'src'), { recursive: true, encoding: 'utf8' })) {
      if (!path.endsWith('.ts') || path.endsWith('.test.ts')) continue;
      // These uses are not switches: they concern libuv's pool size, an option of the AWS SDK and gRPC's proxy settings.
      const text = source(join('src', path))
        .replaceAll("process.env['UV_THREADPOOL_SIZE']", '')
        .replace("process.env['AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED'] ??=", '')
        .replace('env: Environment = process.env', '');
      expect(text, path).not.toMatch(/mutant|process\.env/i);
    }
  });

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

describe('searching for a failing seed', () => {
  it('builds the simulator arguments from the hint', () => {
    const hint = { workloads: ['register', 'set'], faults: ['crash', 'reset'] as const };
    const words = argumentsOf({ first: 3, seeds: 7, hint }).join(' ');
    const rest = '--features none --workloads register,set --faults crash,reset --partitions 1';
    expect(words).toBe(`sim --first 3 --seeds 7 --stop --json --jobs 1 ${rest}`);
    expect(argumentsOf({ first: 1, seeds: 2, hint: { world: 'core' } }).slice(-2)).toEqual(['--world', 'core']);
    expect(argumentsOf({ first: 1, seeds: 2, hint: { partitions: 4 } }).join(' ')).toMatch(/ --partitions 4$/);
    expect(argumentsOf({ first: 1, seeds: 2, hint: { ...hint, allFaults: true } })).toContain('--all-faults');
    expect(argumentsOf({ first: 1, seeds: 2, hint: { partitions: 2, grows: true } }).at(-1)).toBe('--grows');
  });

  it('rejects an unknown mutant name', () => {
    expect(() => mutantsNamed(['none'])).toThrow(MutantError);
    expect(mutantsNamed(['noop-missing', 'vote-ignores-log']).map((m) => m.name)).toEqual([
      'vote-ignores-log',
      'noop-missing',
    ]);
  });
});

describe('saved schedules', () => {
  it('replay as a plan, or as a seed of a world', () => {
    const [plan, core] = [{ path: '/a.json', was: '', mutant: 'a', plan: {} }, { world: 'core', seed: 7 } as const];
    expect(keptArguments(plan).join(' ')).toBe('replay --plan /a.json --no-shrink --no-steps');
    expect(keptArguments({ ...plan, ...core }).join(' ')).toBe('sim --world core --first 7 --seeds 1');
  });

  // Only the fastest schedule runs here. `mutants --kept` runs all of them.
  it('fail in a copy that has their bug', { timeout: 120_000 }, async () => {
    const kept = keptSchedules().find(({ world }) => world === 'core') as Kept;
    expect(await stillShows(kept)).toBe(true);
  });
});
