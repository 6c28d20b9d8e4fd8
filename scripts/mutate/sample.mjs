// Draws a seeded sample of the mutations of folders, files or a diff.
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { changedFiles, git, isUnder, newFiles, projectFiles } from '../test-areas.mjs';
import { mutationsOf } from './mutations.mjs';

const isProduct = (file) => file.endsWith('.ts') && !/\.(test|suite|d)\.ts$|\/testing\/|\/fixture\.ts$/.test(file);
const mutationsIn = (file) => mutationsOf(file, readFileSync(file, 'utf8'));

/** The mutations of `files` that overlap a line which has changed since the branch left `commit`. */
function changedMutations(files, commit) {
  const base = git('merge-base', commit, 'HEAD').trim();
  const [changed, added] = [changedFiles(base), newFiles()];
  return files
    .filter((file) => changed.includes(file))
    .flatMap((file) => {
      if (added.includes(file)) return mutationsIn(file);
      const diff = git('diff', '--unified=0', '--no-color', '--no-ext-diff', base, '--', file);
      const hunks = [...diff.matchAll(/^@@ \S+ \+(\d+)(?:,(\d+))? @@/gm)]
        .map(([, first, count = 1]) => ({ first: Number(first), end: Number(first) + Number(count) }))
        .filter(({ first, end }) => end > first);
      return mutationsIn(file).filter((m) => hunks.some(({ first, end }) => m.line < end && m.lastLine >= first));
    });
}

/**
 * Each path gets an equal share. Mutations are ranked by a hash, so an unrelated edit leaves most of a sample as it was.
 * @param {{ paths: string[], diff?: string, count: number, seed: number }} options
 * @returns {import('./run.mjs').Result[]}
 */
export function sample({ paths, diff, count, seed }) {
  const sources = projectFiles().filter(isProduct);
  const ranked = paths.flatMap((path) => {
    const files = sources.filter((file) => isUnder(file, path));
    if (files.length === 0) throw new Error(`there is no source file in ${path}`);
    return (diff === undefined ? files.flatMap(mutationsIn) : changedMutations(files, diff))
      .map((mutation) => ({ mutation, hash: createHash('sha256').update(`${seed} ${mutation.key}`).digest() }))
      .sort((a, b) => Buffer.compare(a.hash, b.hash))
      .map(({ mutation }, rank) => ({ mutation, rank }));
  });
  const distinct = new Map(ranked.sort((a, b) => a.rank - b.rank).map(({ mutation }) => [mutation.key, mutation]));
  return [...distinct.values()]
    .slice(0, count)
    .map(({ key, file, line, before, after }, id) => ({ id, key, file, line, before, after, stages: {}, done: [] }));
}
