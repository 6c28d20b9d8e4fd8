// Finds or builds the servers that the cost check compares.

import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../../test/support/harness/paths.js';
import { BUILDS_FOLDER, cachedBuild, compile, hasRelease } from '../../test/support/harness/release.js';
import { note } from '../note.js';
import { serverIn } from '../options.js';

/** Compiles the sources afresh, because `dist` may be older than the change that the user wants to measure. */
async function buildWorkingTree(): Promise<string> {
  note('compiling the working tree');
  const folder = join(BUILDS_FOLDER, 'working-tree');
  rmSync(folder, { recursive: true, force: true });
  await compile(ROOT, folder);
  return folder;
}

/** Resolves to the path of kvd in a built checkout, in a commit, or by default in the working tree. */
export async function serverOf(folderOrCommit: string | undefined): Promise<string> {
  if (folderOrCommit === undefined) return serverIn(await buildWorkingTree());
  if (existsSync(join(folderOrCommit, 'package.json'))) return serverIn(folderOrCommit);
  if (!hasRelease(folderOrCommit)) throw new Error(`${folderOrCommit} is neither a checkout nor a commit`);
  return serverIn(await cachedBuild(folderOrCommit));
}
