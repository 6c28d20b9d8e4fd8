// Applies a planted bug to the text of the source. The files of the project stay unchanged.

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectFolder } from '../real/project.js';
import { type Mutant, MutantError, type Patch } from './types.js';

/** Returns `text` with the patch applied. Throws MutantError unless `patch.find` occurs exactly once. */
export function patched({ file, find, replace }: Patch, text: string): string {
  const at = text.indexOf(find);
  if (at === -1) throw new MutantError(`${file}: the text to replace was not found: ${firstLine(find)}`);
  if (text.includes(find, at + 1)) {
    throw new MutantError(`${file}: the text to replace occurs more than once: ${firstLine(find)}`);
  }
  return text.slice(0, at) + replace + text.slice(at + find.length);
}

/** Returns the new text of each patched file, by its path in the project. Throws MutantError if a patch does not apply. */
export function patchedFiles({ patches }: Pick<Mutant, 'patches'>): Map<string, string> {
  const texts = new Map<string, string>();
  for (const patch of patches) texts.set(patch.file, patched(patch, texts.get(patch.file) ?? readSource(patch.file)));
  return texts;
}

function readSource(file: string): string {
  const path = join(projectFolder(), file);
  if (!existsSync(path)) throw new MutantError(`there is no file ${file}`);
  return readFileSync(path, 'utf8');
}

const firstLine = (text: string): string => JSON.stringify(text.trim().split('\n')[0]);
