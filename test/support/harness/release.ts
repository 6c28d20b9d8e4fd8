// Earlier releases and other commits, built from the repository's history.

import { execFile, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { rename } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Client } from '../../../src/client/index.js';
import { ROOT } from './paths.js';

/** A commit before 0.1.0, which runs Raft groups for empty, reserved partitions and has no incarnation. */
export const PRE_RELEASE = '36151dd';

// The commit of each release.
export const RELEASE_0_1 = 'a2d589eb';
export const RELEASE_0_2 = '34bdfbb2';
export const RELEASE_0_3 = '294a4baa';
export const RELEASE_0_4 = '005e41fd';
export const RELEASE_0_5 = '07d16ae0';
export const RELEASE_0_6 = '812793d8';

const BUILD_PARTS = ['package.json', 'node_modules', 'dist'];

const run = promisify(execFile);

/** Whether the repository contains `commit`. False in a shallow clone. */
export const hasRelease = (commit: string): boolean =>
  spawnSync('git', ['-C', ROOT, 'cat-file', '-e', `${commit}^{commit}`]).status === 0;

/** Compiles the checkout in `source` into `folder`/dist. It checks no types, because the result is only run. */
export async function compile(source: string, folder: string): Promise<void> {
  const onlyCode = ['--noCheck', '--declaration', 'false', '--sourceMap', 'false'];
  const args = ['-p', 'tsconfig.build.json', '--outDir', join(folder, 'dist'), ...onlyCode];
  await run(join(ROOT, 'node_modules', '.bin', 'tsc'), args, { cwd: source });
}

/** Builds `commit` in the empty directory `folder`, and installs the run-time dependencies of its own lock file. */
async function buildRelease(commit: string, folder: string): Promise<void> {
  const archive = join(folder, 'source.tar');
  await run('git', ['-C', ROOT, 'archive', `--output=${archive}`, commit]);
  await run('tar', ['-x', '-f', archive, '-C', folder]);
  await compile(folder, folder);
  const install = ['ci', '--omit=dev', '--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund'];
  await run('npm', install, { cwd: folder });
}

/** Builds in this folder use the checkout's development dependencies, because it is inside the checkout. */
export const BUILDS_FOLDER = join(ROOT, '.verify', 'builds');

/**
 * Resolves to a folder with the `dist`, `package.json` and `node_modules` of `commit`, which is built once and then
 * reused. The first call needs npm's registry or cache.
 */
export async function cachedBuild(commit: string): Promise<string> {
  // A branch or tag can move, so the folder is named after the commit's hash.
  const { stdout: hash } = await run('git', ['-C', ROOT, 'rev-parse', '--verify', `${commit}^{commit}`]);
  const folder = join(BUILDS_FOLDER, hash.slice(0, 12));
  const isBuilt = (name: string): boolean => existsSync(join(folder, name));
  if (BUILD_PARTS.every(isBuilt)) return folder;
  mkdirSync(folder, { recursive: true });
  const source = mkdtempSync(join(folder, 'source-'));
  try {
    await buildRelease(hash.trim(), source);
    for (const name of BUILD_PARTS) {
      await rename(join(source, name), join(folder, name)).catch((error: unknown) => {
        // Another process may have finished the same build first.
        if (!isBuilt(name)) throw error;
      });
    }
  } finally {
    rmSync(source, { recursive: true });
  }
  return folder;
}

/** Resolves to the path of the kvd.js of `commit`. */
export const kvdOf = async (commit: string): Promise<string> =>
  join(await cachedBuild(commit), 'dist', 'cli', 'kvd.js');

/** Resolves to the Client class of `commit`. */
export const clientOf = async (commit: string): Promise<typeof Client> =>
  (await import(join(await cachedBuild(commit), 'dist', 'src', 'client', 'index.js'))).Client;
