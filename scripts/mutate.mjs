// `npm run mutate`: checks that the tests notice sampled mechanical mutations. See test/README.md.
// The exit code is 1 if a mutation survives, and 2 if the command could not run.
import { existsSync, mkdtempSync, readFileSync, realpathSync, rmSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { Command, InvalidArgumentError, Option } from 'commander';
import { Copy } from './mutate/copy.mjs';
import { describeMutation, report } from './mutate/report.mjs';
import { isAlive, runStages } from './mutate/run.mjs';
import { sample } from './mutate/sample.mjs';
import { TestProcess } from './mutate/test-process.mjs';
import { currentSource, saveJson } from './test-progress.mjs';

/** The baselines of a large run take megabytes. */
const SAVE_INTERVAL_MS = 10_000;

function positive(text) {
  if (!/^[1-9]\d*$/.test(text)) throw new InvalidArgumentError('Give a positive integer.');
  return Number(text);
}

const ofSavedRun = (flag, text, ...others) =>
  new Option(flag, text).conflicts(['diff', 'count', 'seed', 'list', ...others]);
const command = new Command('npm run mutate --')
  .argument('[paths...]', 'folders or files to mutate; each gets an equal share of the sample')
  .option('--diff <commit>', 'mutate only lines that changed since this commit; the default path is then src')
  .option('--count <n>', 'size of the sample', positive, 20)
  .option('--seed <n>', 'selects the sample and the seeds of the search', positive, 1)
  .option('--seconds <n>', 'test time for a mutation in each stage; twice this in its own area', positive, 5)
  .option('--search-seeds <n>', 'number of seeds of each search world', positive, 4)
  .option('--tests <paths...>', 'run only the tests and search worlds in these folders or files')
  .option('--jobs <n>', 'number of test processes', positive, 2)
  .option('--results <file>', 'where the run is saved', join('.verify', 'mutations.json'))
  .option('--list', 'print the sample without running it')
  .addOption(ofSavedRun('--resume', 'continue the saved run', 'survivors', 'seconds', 'searchSeeds', 'tests'))
  .addOption(ofSavedRun('--survivors', 'test the survivors of the saved run again'))
  .addOption(ofSavedRun('--report', 'print the results of the saved run', 'resume', 'survivors'))
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2))
  .parse();
const options = command.opts();
const print = (line) => process.stdout.write(`${line}\n`);
const inProject = (path) => relative('.', path);

/** @returns {import('./mutate/run.mjs').State} */
function initialState() {
  const { diff, count, seed, seconds, searchSeeds } = options;
  const settings = { seed, seconds, searchSeeds, tests: options.tests?.map(inProject) };
  const paths = command.args.map(inProject);
  if (!options.resume && !options.survivors && !options.report) {
    if (paths.length === 0 && diff === undefined) throw new Error('give a folder, a file or --diff');
    const results = sample({ paths: paths.length > 0 ? paths : ['src'], diff, count, seed });
    return { settings, isFinished: false, cpuMs: 0, results, baselines: {} };
  }
  if (paths.length > 0) throw new Error('the saved run already has its sample, so give no path');
  if (!existsSync(options.results)) throw new Error(`there is no saved run in ${options.results}`);
  const saved = JSON.parse(readFileSync(options.results, 'utf8'));
  if (!options.survivors) return saved;
  const results = saved.results.map((result) => ({ ...result, done: [], stages: options.tests ? result.stages : {} }));
  return { ...saved, settings: { ...settings, seed: saved.settings.seed }, isFinished: false, results };
}

async function run(state) {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'hexkeep-mutate-')));
  const addCpuTime = (ms) => {
    state.cpuMs += ms;
  };
  let savedAtMs = 0;
  const save = () => {
    saveJson(options.results, state);
    savedAtMs = Date.now();
  };
  const processes = Array.from({ length: options.jobs }, () => new TestProcess(folder, addCpuTime));
  process.on('exit', () => {
    for (const testProcess of processes) testProcess.stop();
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'])
    process.on(signal, () => {
      save();
      stop('interrupted; continue with --resume', 128 + constants.signals[signal]);
    });

  const { seed, searchSeeds } = state.settings;
  const source = JSON.stringify({ ...currentSource(), searchSeeds });
  if (source !== state.source) Object.assign(state, { source, baselines: {} });
  const copy = new Copy(folder);
  copy.build(
    state.results.filter(({ killedBy }) => killedBy === undefined),
    Array.from({ length: searchSeeds }, (_, i) => seed * 1_000 + i),
  );
  await runStages(state, copy, processes, (line) => {
    if (Date.now() - savedAtMs >= SAVE_INTERVAL_MS) save();
    if (line !== undefined) print(line);
  });
  state.isFinished = true;
  save();
  for (const testProcess of processes) testProcess.stop();
}

function stop(why, exitCode) {
  process.stderr.write(`mutate: ${why}\n`);
  process.exit(exitCode);
}

try {
  const state = initialState();
  if (options.list) for (const result of state.results) print(describeMutation(result));
  else {
    if (!options.report) await run(state);
    print(report(state));
    process.exitCode = state.results.some(isAlive) ? 1 : 0;
  }
} catch (error) {
  stop(error.message, 2);
}
