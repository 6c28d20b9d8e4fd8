// Writes the results, the page and the chart into a folder that is laid out like docs/.

import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { InvalidArgumentError, Option } from 'commander';
import { ROOT } from '../../test/support/harness/paths.js';
import { OTHER_BUILD, OURS, PEER } from '../measure/result-table.js';
import { note } from '../note.js';
import { scaleOutChart } from '../scale-out/chart.js';
import { merge, type Point } from '../scale-out/results.js';
import { scaleOutSections } from '../scale-out/tables.js';
import { type SteadyResults, steadySections } from '../steady/results.js';
import type { Comparison } from './results.js';
import { comparisonSections, readmeSections, withSections } from './sections.js';

export const DOCS = join(ROOT, 'docs');

type Name = 'comparison' | 'scale-out' | 'steady';

const PAGE = 'benchmarks.md';

const resultsFile = (folder: string, name: Name): string => join(folder, 'benchmarks', `${name}.json`);

/** Creates the folder at once, so that a wrong path is noticed before a long measurement. */
function outputFolder(path: string): string {
  try {
    mkdirSync(path, { recursive: true });
    return path;
  } catch (error) {
    throw new InvalidArgumentError(`cannot create the folder: ${(error as Error).message}`);
  }
}

/** `--out`. It excludes the `partial` options, with which only some of the results are measured. */
export const outOption = (partial: string[]): Option =>
  new Option('--out <folder>', "replace the results and the page in this folder; 'docs' publishes them")
    .argParser(outputFolder)
    .conflicts(partial);

const PUBLISHED_RUNS_MIN = 3;

/** Exits before a measurement whose figures would be published without enough runs. */
export function checkRuns(folder: string | undefined, runs: number): void {
  if (folder === undefined || resolve(folder) !== DOCS || runs >= PUBLISHED_RUNS_MIN) return;
  note(
    `error: published figures are medians of at least ${PUBLISHED_RUNS_MIN} runs: raise --runs, or choose another --out`,
  );
  process.exit(2);
}

function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
}

/** Rounds the figures, and leaves out those of the build that `--against` selects. */
function published(key: string, value: unknown): unknown {
  if (key.startsWith(OTHER_BUILD)) return undefined;
  return typeof value === 'number' && !Number.isInteger(value) ? Number(value.toPrecision(6)) : value;
}

/** The results are written first, so that `--render` can repeat the rest if it fails. */
const save = (folder: string, name: Name, results: object): void =>
  write(resultsFile(folder, name), `${JSON.stringify(results, published, 2)}\n`);

/** The results of the folder, or else the published ones. */
const current = <T>(folder: string, name: Name): T =>
  saved<T>(existsSync(resultsFile(folder, name)) ? folder : DOCS, name);

/** It shows the figures as they are saved, or rounding could change them when they are rendered again. */
function writePage(folder: string): void {
  const points = current<Point[]>(folder, 'scale-out');
  const sections = {
    ...comparisonSections(current(folder, 'comparison')),
    ...steadySections(current(folder, 'steady')),
    ...scaleOutSections(points),
  };
  write(join(folder, PAGE), withSections(readFileSync(join(DOCS, PAGE), 'utf8'), sections));
  write(join(folder, 'images', 'scale-out.svg'), scaleOutChart(points));
}

/** Replaces the given results of the scale-out benchmark, and keeps the others. */
export function publishScaleOut(folder: string, points: readonly Point[]): void {
  const own = points.filter(({ server }) => server === OURS || server.startsWith(PEER));
  save(folder, 'scale-out', merge(current(folder, 'scale-out'), own));
  writePage(folder);
}

export function publishSteady(folder: string, results: SteadyResults): void {
  save(folder, 'steady', results);
  writePage(folder);
}

/** Replaces the given parts of the comparison, and keeps the others. Only the project's own docs/ has a README beside it. */
export function publishComparison(folder: string, parts: Comparison): void {
  save(folder, 'comparison', { ...current<Comparison>(folder, 'comparison'), ...parts });
  writePage(folder);
  if (resolve(folder) !== DOCS) return;
  const readme = join(ROOT, 'README.md');
  write(readme, withSections(readFileSync(readme, 'utf8'), readmeSections(current(folder, 'comparison'))));
}

/** Reads the results of an earlier run. Exits if there are none. */
export function saved<T>(folder: string | undefined, name: Name): T {
  if (folder !== undefined && existsSync(resultsFile(folder, name)))
    return JSON.parse(readFileSync(resultsFile(folder, name), 'utf8')) as T;
  note(`error: --render needs --out with a folder that contains ${resultsFile('', name)}`);
  return process.exit(2);
}
