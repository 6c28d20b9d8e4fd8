// Formats the results of a mutation run.
import { areaOf } from '../test-areas.mjs';
import { isAlive } from './run.mjs';

export const describeMutation = ({ file, line, before, after }, note = '') =>
  `${file}:${line}${note}\n  - ${before}\n  + ${after}`;

function survivorNote({ stages, isOutdated }) {
  if (isOutdated) return 'the code has changed, so it is not counted';
  if (Object.keys(stages).length === 0) return 'not tested yet';
  const sum = (kind) => Object.values(stages).reduce((total, counts) => total + counts[kind], 0);
  if (sum('reaching') === 0) return 'no test reaches it';
  const unconfirmed = sum('unconfirmed') > 0 ? `; ${sum('unconfirmed')} failed, but not only or always with it` : '';
  return `survived ${sum('passed')} of the ${sum('reaching')} tests that reach it${unconfirmed}`;
}

function score(results) {
  const killed = results.filter(({ killedBy }) => killedBy !== undefined).length;
  return `${killed} killed, ${results.filter(isAlive).length} survived`;
}

/** @param {import('./run.mjs').State} state */
export function report({ results, baselines, cpuMs, isFinished }) {
  const section = (title, lines) => (lines.length === 0 ? [] : [`\n== ${title}`, ...lines]);
  const failing = Object.entries(baselines).flatMap(([file, { failures }]) =>
    failures.map(({ name = 'outside of its tests', reason }) => `${file}: ${name}: ${reason}`),
  );
  const survivors = results
    .filter(({ killedBy }) => killedBy === undefined)
    .sort((a, b) => a.file.localeCompare(b.file) || a.line - b.line)
    .map((result) => describeMutation(result, `: ${survivorNote(result)}`));
  const areas = [...new Set(results.map(({ file }) => areaOf(file)))]
    .sort()
    .map((area) => `${area}: ${score(results.filter(({ file }) => areaOf(file) === area))}`);
  return [
    ...section('not used, because they fail without a mutation', failing),
    ...section('survivors', survivors),
    ...section(`results, after ${Math.round(cpuMs / 1_000)} CPU seconds of tests`, areas),
    `\n${score(results)}${isFinished ? '' : ' so far; the run is not finished'}`,
  ].join('\n');
}
