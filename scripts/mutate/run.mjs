// Takes the mutations through stages of tests. A test file first runs without a mutation (its baseline), and only if a
// mutation that is still alive needs it.
import { dirname } from 'node:path';
import { areaOf, isInProcess, isTest, isUnder } from '../test-areas.mjs';
import { attempt } from './attempt.mjs';
import { compiledName } from './copy.mjs';

/**
 * @typedef {object} Result A sampled mutation, with the `key`, `file`, `line`, `before` and `after` of mutations.mjs.
 * @property {number} id
 * @property {Record<string, { reaching: number, passed: number, unconfirmed: number }>} stages Counts of tests.
 * @property {string[]} done The stages that a resumed run skips.
 * @property {string} [killedBy]
 * @property {boolean} [isOutdated]
 *
 * @typedef {object} State What the results file holds.
 * @property {{ seed: number, seconds: number, searchSeeds: number, tests?: string[] }} settings
 * @property {Result[]} results
 * @property {Record<string, import('./test-process.mjs').Outcome>} baselines By test file.
 * @property {string} [source] Identifies the source and the seeds for which `baselines` is valid.
 * @property {number} cpuMs The CPU time of the test processes.
 * @property {boolean} isFinished
 */

export const isAlive = ({ killedBy, isOutdated }) => killedBy === undefined && !isOutdated;

/** `share` multiplies the time that a mutation gets in a stage. */
function stagesOf(copy, paths) {
  const tests = copy.files.filter(isTest);
  const always = () => true;
  if (paths !== undefined) {
    const files = paths.flatMap((path) => {
      const found = [...tests, ...copy.worldTests].filter((file) => isUnder(file, path));
      if (found.length === 0) throw new Error(`there is no test in ${path}`);
      return found;
    });
    return [{ name: 'given tests', files: [...new Set(files)], applies: always, share: 2 }];
  }
  const isOwn = (file, result) => areaOf(file) === areaOf(result.file);
  const own = (name, pattern) => ({ name, files: tests.filter((f) => pattern.test(f)), applies: isOwn, share: 2 });
  return [
    own('unit tests', /^(?!test\/)/),
    own('simulated scenarios', /^test\/sim\//),
    { name: 'other areas', files: tests.filter(isInProcess), applies: (f, result) => !isOwn(f, result), share: 1 },
    ...copy.worldTests.map((file) => ({ name: dirname(file), files: [file], applies: always, share: 1 })),
    own('tests with real processes', /^test\/(?!sim\/)/),
  ];
}

/** Each word that the path of a test shares with that of the mutated file triples the test's share of the time. */
function weightOf(testFile, file) {
  const wordsOf = (path) => new Set(path.split(/s?\W/).slice(1, -1));
  return 3 ** [...wordsOf(testFile)].filter((word) => wordsOf(file).has(word)).length;
}

/** Gives each item to the next free process. */
async function distribute(processes, items, action) {
  const queue = items.values();
  const work = async (testProcess) => {
    for (const item of queue) await action(testProcess, item);
  };
  await Promise.all(processes.map(work));
}

/**
 * @param {State} state
 * @param {import('./copy.mjs').Copy} copy
 * @param {import('./test-process.mjs').TestProcess[]} processes
 * @param {(line?: string) => void} onProgress Called after each change of `state`.
 */
export async function runStages({ settings, results, baselines }, copy, processes, onProgress) {
  for (const { name, files, applies, share } of stagesOf(copy, settings.tests)) {
    const pending = results.filter((result) => isAlive(result) && !result.done.includes(name));
    if (pending.length === 0) continue;
    const dependencies = new Map(files.map((file) => [file, copy.dependenciesOf(file)]));
    const filesFor = (result) =>
      files.filter((file) => applies(file, result) && dependencies.get(file).has(compiledName(result.file)));
    const needed = [...new Set(pending.flatMap(filesFor))];
    const missing = needed.filter((file) => !(file in baselines));
    onProgress(`== ${name}: ${pending.length} mutations, ${needed.length} test files`);

    // A baseline must not see state that a mutation has left behind.
    if (missing.length > 0) for (const testProcess of processes) testProcess.stop();
    await distribute(processes, missing, async (testProcess, file) => {
      baselines[file] = await testProcess.run({ file });
      onProgress();
    });

    await distribute(processes, pending, async (testProcess, result) => {
      const active = result.id;
      // A module is loaded once for all files, so any test may depend on what it computed then.
      const affectsLoading = Object.values(baselines).some(({ reachedInLoading }) => reachedInLoading.includes(active));
      const candidates = filesFor(result).flatMap((file) =>
        baselines[file].passed
          .filter(({ reached }) => affectsLoading || reached.includes(active))
          .map((test) => ({ ...test, file, weight: weightOf(file, result.file) })),
      );
      const budgetMs = settings.seconds * share * 1_000;
      const { killedBy, ...counts } = await attempt(testProcess, { active, affectsLoading }, candidates, budgetMs);
      result.stages[name] = { reaching: candidates.length, ...counts };
      result.killedBy = killedBy;
      result.done.push(name);
      onProgress(killedBy && `killed ${result.file}:${result.line} by ${killedBy}`);
    });
  }
}
