// Earlier releases, built from the repository's history.

import { execFile, spawnSync } from 'node:child_process';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { ROOT } from './paths.js';

/**
 * The last release that runs Raft groups for empty, reserved partitions and has no random cluster instance ID
 * (incarnation).
 */
export const PREVIOUS_RELEASE = '36151dd';

/** Release 0.1.0, to which a cluster can return until its upgrade is finished. */
export const FIRST_RELEASE = 'a2d589eb';

/** Release 0.2.0, to which a cluster can return until its upgrade is finished. */
export const SECOND_RELEASE = '34bdfbb2';

/** Release 0.3.0. */
export const LAST_RELEASE = '294a4baa';

/** A built release has thousands of files, whose removal takes over ten seconds on a busy disk. */
export const REMOVE_RELEASE_MS = 60_000;

const run = promisify(execFile);

/** Whether the repository contains `commit`. False in a shallow clone. */
export const hasRelease = (commit: string): boolean =>
  spawnSync('git', ['-C', ROOT, 'cat-file', '-e', `${commit}^{commit}`]).status === 0;

/** Builds `commit` in the empty directory `folder`. Resolves to the path of its kvd.js. */
export async function buildRelease(commit: string, folder: string): Promise<string> {
  const archive = join(folder, 'source.tar');
  await run('git', ['-C', ROOT, 'archive', `--output=${archive}`, commit]);
  await run('tar', ['-x', '-f', archive, '-C', folder]);
  symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'));
  // Its types were checked when it was released, and tests only run it.
  const onlyCode = ['--noCheck', '--declaration', 'false', '--sourceMap', 'false'];
  await run(join(ROOT, 'node_modules', '.bin', 'tsc'), ['-p', 'tsconfig.build.json', ...onlyCode], { cwd: folder });
  return join(folder, 'dist', 'cli', 'kvd.js');
}
