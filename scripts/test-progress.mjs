// Saves the results of `npm run suite`, together with the source that they are valid for.
import { createHash } from 'node:crypto';
import { existsSync, lstatSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { git, newFiles } from './test-areas.mjs';

/**
 * @typedef {{ commit: string, changes: string }} Source `changes` is a hash of the uncommitted changes.
 * @typedef {{ source: Source | undefined, results: Record<string, import('./test-counts.mjs').Counts> }} Progress
 */

const FILE = join('.verify', 'suite.json');

/** @returns {Source | undefined} Undefined outside a git checkout. */
export function currentSource() {
  let commit;
  try {
    commit = git('rev-parse', 'HEAD').trim();
  } catch {
    return undefined;
  }
  const hash = createHash('sha256').update(git('diff', '--binary', '--no-ext-diff', 'HEAD'));
  for (const file of newFiles()) if (lstatSync(file).isFile()) hash.update(`\0${file}\0`).update(readFileSync(file));
  return { commit, changes: hash.digest('hex') };
}

/** @returns {Progress} */
export const newProgress = () => ({ source: currentSource(), results: {} });

export function saveJson(file, value) {
  mkdirSync(dirname(file), { recursive: true });
  // The rename keeps an interruption from leaving a partial file.
  writeFileSync(`${file}.new`, `${JSON.stringify(value, undefined, 2)}\n`);
  renameSync(`${file}.new`, file);
}

/** @param {Progress} progress */
export const saveProgress = (progress) => saveJson(FILE, progress);

/**
 * Throws if there is no saved run, or if it tested another source.
 * @returns {Progress}
 */
export function savedProgress() {
  if (!existsSync(FILE)) throw new Error('there is no saved run');
  const progress = JSON.parse(readFileSync(FILE, 'utf8'));
  const [saved, current] = [progress.source, currentSource()];
  if (saved === undefined || current === undefined)
    throw new Error('this is not a git checkout, so the source may have changed');
  if (saved.commit !== current.commit)
    throw new Error(`the saved run tested commit ${saved.commit}, but this is ${current.commit}`);
  if (saved.changes !== current.changes) throw new Error('the uncommitted changes differ from those of the saved run');
  return progress;
}
