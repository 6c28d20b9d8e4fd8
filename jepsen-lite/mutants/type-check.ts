// Type-checks planted bugs. A patch that uses a name which no longer exists makes every seed fail, and would otherwise
// count as found.

import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { projectFolder } from '../real/project.js';
import { inTemporaryFolder } from './build.js';
import { patchedFiles } from './patch.js';
import { type Mutant, MutantError } from './types.js';

type Checked = Pick<Mutant, 'name' | 'patches'>;

const FOLDERS = ['src', 'proto'];
const COMPILER = join('node_modules', '.bin', 'tsc');
/** A mutant may leave code unused. Any other error is a mistake in its patches. */
const COMPILER_OPTIONS = { noEmit: true, declaration: false, noUnusedLocals: false, noUnusedParameters: false };
const UNCHECKED = '// @ts-nocheck\n';
const ERROR_LINES_MAX = 5;

/**
 * Resolves to the problem of each mutant whose patches do not apply or do not type-check, by its name. Only the patched
 * files and those that import them are checked, and one run of the compiler checks many mutants.
 */
export function problemsOf(mutants: readonly Checked[]): Promise<Map<string, string>> {
  return inTemporaryFolder(async (folder) => {
    const problems = new Map<string, string>();
    const applicable = mutants.filter((mutant) => {
      try {
        return patchedFiles(mutant).size > 0;
      } catch (error) {
        problems.set(mutant.name, (error as Error).message);
        return false;
      }
    });
    const copy = new SourceCopy(folder);
    const batches = batchesOf(applicable);
    for (let batch = batches.pop(); batch !== undefined; batch = batches.pop()) {
      const errors = copy.errorsWith(batch);
      if (errors === undefined) continue;
      if (batch.length > 1) batches.push(...split(batch, errors));
      else problems.set((batch[0] as Checked).name, `it does not type-check: ${firstLines(errors)}`);
    }
    return problems;
  });
}

const firstLines = (text: string): string => text.trim().split('\n').slice(0, ERROR_LINES_MAX).join('\n');

/** The mutants of a batch patch different files, so that none supplies a name that another lacks. */
function batchesOf(mutants: readonly Checked[]): Checked[][] {
  const sharesFile = (a: Checked, b: Checked): boolean =>
    a.patches.some(({ file }) => b.patches.some((patch) => patch.file === file));
  const batches: Checked[][] = [];
  for (const mutant of mutants) {
    const batch = batches.find((others) => !others.some((other) => sharesFile(mutant, other)));
    if (batch === undefined) batches.push([mutant]);
    else batch.push(mutant);
  }
  return batches;
}

/** Divides a batch that has errors. The unsuspected mutants are checked again, because a syntax error hides all others. */
function split(batch: readonly Checked[], errors: string): Checked[][] {
  const suspects = batch.filter(({ patches }) => patches.some(({ file }) => errors.includes(`${file}(`)));
  if (suspects.length === 0) return [batch.slice(0, batch.length >> 1), batch.slice(batch.length >> 1)];
  const others = batch.filter((mutant) => !suspects.includes(mutant));
  return [...suspects.map((mutant) => [mutant]), ...(others.length > 0 ? [others] : [])];
}

class SourceCopy {
  readonly #folder: string;
  /** The text of each source file, by its path in the project. */
  readonly #sources = new Map<string, string>();

  constructor(folder: string) {
    this.#folder = folder;
    const project = projectFolder();
    for (const top of FOLDERS) {
      for (const name of readdirSync(join(project, top), { recursive: true, encoding: 'utf8' })) {
        if (!name.endsWith('.ts') || name.endsWith('.test.ts')) continue;
        this.#sources.set(join(top, name), readFileSync(join(project, top, name), 'utf8'));
      }
    }
    for (const file of this.#sources.keys()) this.#reset(file);
    this.#write('package.json', JSON.stringify({ type: 'module' }));
  }

  /** Returns the compiler's errors, or undefined if there are none. */
  errorsWith(batch: readonly Checked[]): string | undefined {
    const patched = new Map(batch.flatMap((mutant) => [...patchedFiles(mutant)]));
    const imports = [...patched.keys()].map((file) => `/${basename(file, '.ts')}.js'`);
    const importers = [...this.#sources].filter(([, text]) => imports.some((ending) => text.includes(ending)));
    const checked = new Map([...importers, ...patched]);
    for (const [file, text] of checked) this.#write(file, text);
    const config = {
      extends: join(projectFolder(), 'tsconfig.json'),
      compilerOptions: { ...COMPILER_OPTIONS, rootDir: '.' },
      include: [],
      files: [...checked.keys()],
    };
    this.#write('tsconfig.json', JSON.stringify(config));
    const { status, error, stdout } = spawnSync(COMPILER, ['--checkers', '1'], { cwd: this.#folder, encoding: 'utf8' });
    if (status === null) throw new MutantError(`the compiler could not run: ${error?.message ?? 'it was killed'}`);
    for (const file of checked.keys()) this.#reset(file);
    return status === 0 ? undefined : stdout;
  }

  #reset(file: string): void {
    this.#write(file, UNCHECKED + this.#sources.get(file));
  }

  #write(file: string, text: string): void {
    mkdirSync(dirname(join(this.#folder, file)), { recursive: true });
    writeFileSync(join(this.#folder, file), text);
  }
}
