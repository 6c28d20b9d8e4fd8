// Builds a copy of the project with a planted bug.

import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { projectFolder } from '../real/project.js';
import { type Mutant, MutantError, type Patch } from './types.js';

/** The files and folders needed to build the jepsen-lite command. */
const COPIED = ['src', 'proto', 'cli', 'jepsen-lite', 'package.json', 'tsconfig.json', 'tsconfig.build.json'];
const COMPILER = join('node_modules', '.bin', 'tsc');
/** Skips type checking: the original source is known to pass, and a mutant does not have to. */
const COMPILER_ARGUMENTS = ['-p', 'tsconfig.build.json', '--noCheck', '--declaration', 'false', '--sourceMap', 'false'];

/** Creates an empty folder for one copy of the project. The caller must remove it. */
export const temporaryFolder = (): string => mkdtempSync(join(tmpdir(), 'jepsen-lite-mutant-'));
export const removeFolder = (folder: string): void => rmSync(folder, { recursive: true, force: true });

/** Runs `work` in a temporary folder, which is removed afterwards or when the process exits. */
export async function inTemporaryFolder<T>(work: (folder: string) => Promise<T>): Promise<T> {
  const folder = temporaryFolder();
  const remove = (): void => removeFolder(folder);
  process.once('exit', remove);
  try {
    return await work(folder);
  } finally {
    process.off('exit', remove);
    remove();
  }
}

/** Copies the project's sources into `folder`. Throws MutantError when not run from a source checkout. */
export function copyProject(folder: string): void {
  const project = projectFolder();
  if (!existsSync(join(project, 'src')) || !existsSync(join(project, COMPILER))) {
    throw new MutantError(
      'mutants are built from the source: run this in a checkout of the project, after npm install',
    );
  }
  mkdirSync(folder, { recursive: true });
  for (const name of COPIED) {
    cpSync(join(project, name), join(folder, name), { recursive: true, filter: (path) => !path.endsWith('.test.ts') });
  }
  symlinkSync(join(project, 'node_modules'), join(folder, 'node_modules'), 'dir');
}

/** Compiles the copy in `folder` with the given compiler arguments. Throws MutantError on failure. */
export function compileProject(
  name: string,
  folder: string,
  compilerArguments: readonly string[] = COMPILER_ARGUMENTS,
): void {
  const { status, error, stdout } = spawnSync(COMPILER, compilerArguments, { cwd: folder, encoding: 'utf8' });
  if (status === 0) return;
  const why = error?.message ?? stdout.trim().split('\n').slice(0, 5).join('\n');
  throw new MutantError(`mutant ${name} does not compile: ${why}`);
}

/**
 * Builds the mutant in `folder` and returns the path of its jepsen-lite command. Throws MutantError if its patches do
 * not apply or compile. The caller must remove the folder.
 */
export function buildMutant(mutant: Pick<Mutant, 'name' | 'patches'>, folder: string): string {
  copyProject(folder);
  applyPatches(mutant, folder);
  compileProject(mutant.name, folder);
  return join(folder, 'dist', 'jepsen-lite', 'main.js');
}

/** Returns `text` with the patch applied. Throws MutantError unless `patch.find` occurs exactly once. */
export function patched(mutant: string, patch: Patch, text: string): string {
  const at = text.indexOf(patch.find);
  const where = `mutant ${mutant}, ${patch.file}`;
  if (at === -1) throw new MutantError(`${where}: the text to replace was not found: ${firstLine(patch.find)}`);
  if (text.indexOf(patch.find, at + 1) !== -1) {
    throw new MutantError(`${where}: the text to replace occurs more than once: ${firstLine(patch.find)}`);
  }
  return text.slice(0, at) + patch.replace + text.slice(at + patch.find.length);
}

/** Applies the mutant's patches to the copy of the project in `folder`. */
export function applyPatches(mutant: Pick<Mutant, 'name' | 'patches'>, folder: string): void {
  for (const patch of mutant.patches) {
    const file = join(folder, patch.file);
    writeFileSync(file, patched(mutant.name, patch, readSource(mutant.name, file, patch.file)));
  }
}

function readSource(mutant: string, file: string, name: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    throw new MutantError(`mutant ${mutant}: there is no file ${name}`);
  }
}

const firstLine = (text: string): string => JSON.stringify(text.trim().split('\n')[0]);
