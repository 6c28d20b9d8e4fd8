// `npm run quick [-- SECONDS]`: runs in-process tests until the time is up, and says how many files it left out.
// The areas with uncommitted changes come first, and then the files that were fastest in their last run.
import { relative, resolve } from 'node:path';
import { BaseSequencer, createVitest } from 'vitest/node';
import { areaOf, changedFiles, isInProcess, isTest, projectFiles } from './test-areas.mjs';

/** Leaves a running test its timeout of 30 seconds within two minutes. */
const SECONDS_DEFAULT = 85;
/** The assumed durations of files that have never run. */
const UNIT_TEST_MS = 500;
const SIMULATION_MS = 5_000;

const seconds = Number(process.argv[2] ?? SECONDS_DEFAULT);
if (!(seconds > 0 && seconds <= 86_400)) {
  process.stderr.write('quick: give a number of seconds, or nothing\n');
  process.exit(2);
}

const changedAreas = new Set(changedFiles('HEAD').map(areaOf));

class ChangedThenFastest extends BaseSequencer {
  async sort(specifications) {
    const ranked = specifications.map((specification) => {
      const file = relative('.', specification.moduleId);
      const last = this.ctx.cache.getFileTestResults(`${specification.project.name}:${file}`);
      const ms = last?.duration || (file.startsWith('test/sim/') ? SIMULATION_MS : UNIT_TEST_MS);
      return { specification, file, ms, rank: last?.failed || changedAreas.has(areaOf(file)) ? 0 : 1 };
    });
    return ranked
      .sort((a, b) => a.rank - b.rank || a.ms - b.ms || a.file.localeCompare(b.file))
      .map(({ specification }) => specification);
  }
}

const files = projectFiles().filter((file) => isTest(file) && !file.endsWith('.long.test.ts') && isInProcess(file));
let isTimeUp = false;
let finished = 0;
const counter = {
  onTestModuleEnd() {
    if (!isTimeUp) finished++;
  },
};
const vitest = await createVitest('test', {
  watch: false,
  // This order mixes the stages of `npm test`, each change of which would start a new worker.
  pool: 'forks',
  reporters: ['dot', counter],
  sequence: { sequencer: ChangedThenFastest },
});
const timer = setTimeout(() => {
  isTimeUp = true;
  void vitest.cancelCurrentRun('time-limit');
}, seconds * 1_000);
const { testModules, unhandledErrors } = await vitest.start(files.map((file) => resolve(file)));
clearTimeout(timer);
await vitest.close();

const hasFailed = unhandledErrors.length > 0 || testModules.some((module) => module.state() === 'failed');
const rest = finished < files.length ? `; the others did not fit into ${seconds} seconds` : '';
process.stdout.write(`${finished} of ${files.length} files ran${rest}\n`);
process.exit(hasFailed || finished === 0 ? 1 : 0);
