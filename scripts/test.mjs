// `npm test`: static checks, the build, then all tests. The last line is `N passed, N failed`, and the exit code is 1
// if anything failed. Arguments are passed to vitest (a file, `-t name`).
//
// Programs that tests need are installed first. If that is not possible, the affected tests are skipped and listed, and
// the last line ends with `, N skipped`. With CI set, skipping is a failure if apt-get was available to install the
// program.
//
// With the name of a slow suite as the first argument (--recovery), it builds and runs the suite in the folder of that
// name in test/ instead.
//
// HEXKEEP_ALSO_NODE=24 also runs the demo under that version of Node.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, mkdirSync, mkdtempSync, openSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join, relative } from 'node:path';
import { filesThatNeed, packagesOf, preparePrograms } from './test-programs.mjs';

/** The slow suites, and the Debian programs that each needs. */
const SUITES = {
  procedures: ['etcd'],
  recovery: ['etcd'],
  observability: ['prometheus', 'promtool'],
  kubernetes: ['etcd'],
  dispatch: ['etcd'],
};
const suite = Object.keys(SUITES).find((name) => process.argv[2] === `--${name}`);
const isSuite = suite !== undefined;
const vitestArgs = isSuite
  ? ['--config', join('test', suite, 'vitest.config.ts'), ...process.argv.slice(3)]
  : process.argv.slice(2);

const bin = (name) => join('node_modules', '.bin', name);
const folder = mkdtempSync(join(tmpdir(), 'hexkeep-test-'));
/** TMPDIR of the tests. It is private to this run, so that leaked files can be detected. */
const temporary = join(folder, 'tmp');
mkdirSync(temporary);
/** Debian installs some programs in directories that are only on root's PATH. */
const PATH = [process.env.PATH, '/usr/sbin', '/sbin'].join(delimiter);
const env = { ...process.env, PATH, TMPDIR: temporary };

let passed = 0;
let failed = 0;
let skipped = 0;

function record(name, problem) {
  if (problem === undefined) passed++;
  else {
    failed++;
    process.stdout.write(`FAILED: ${name}: ${problem}\n`);
  }
  return problem === undefined;
}

function check(name, command, args) {
  process.stdout.write(`\n== ${name}\n`);
  const { status, signal, error } = spawnSync(command, args, { stdio: 'inherit', env });
  return record(name, status === 0 ? undefined : (error?.message ?? signal ?? `exit code ${status}`));
}

/**
 * Starts a mostly idle check in the background. The returned function waits for it, prints its output and records the
 * result.
 */
function begin(name, command, args) {
  const log = join(folder, 'beside.log');
  const file = openSync(log, 'w');
  const child = spawn(command, args, { stdio: ['ignore', file, file], env });
  closeSync(file);
  const ended = once(child, 'close').then(
    ([code, signal]) => (code === 0 ? undefined : (signal ?? `exit code ${code}`)),
    (error) => error.message,
  );
  return async () => {
    const problem = await ended;
    process.stdout.write(`\n== ${name}\n${readFileSync(log, 'utf8')}`);
    record(name, problem);
  };
}

/** Lists the selected tests in `files` without running them. */
function testsOf(files) {
  const list = join(folder, 'tests.json');
  spawnSync(bin('vitest'), ['list', `--json=${list}`, ...vitestArgs], { stdio: 'ignore', env });
  const tests = existsSync(list) ? JSON.parse(readFileSync(list, 'utf8')) : [];
  return tests
    .map(({ file, name }) => ({ file: relative('.', file), name }))
    .filter(({ file }) => files.includes(file));
}

/** Prints the tests that must be skipped and how to install their programs. Returns the files to exclude. */
function skipTests({ missing, canInstall }) {
  const files = filesThatNeed(missing);
  if (files.length === 0) return [];
  const tests = testsOf(files);
  if (tests.length === 0) return [];
  skipped = tests.length;
  const remedy = `apt-get install ${packagesOf(missing).join(' ')}`;
  process.stdout.write(`\n== skipped because ${missing.join(', ')} cannot be found; install with: ${remedy}\n`);
  for (const { file, name } of tests) process.stdout.write(`${file}: ${name}\n`);
  if (process.env.CI && canInstall) record('no test is skipped', `${missing.join(', ')} could not be installed`);
  return files;
}

function runTests(without) {
  process.stdout.write('\n== tests\n');
  const results = join(folder, 'results.json');
  const excluded = without.map((file) => `--exclude=${file}`);
  const reporters = ['--reporter=default', '--reporter=json', `--outputFile.json=${results}`];
  const { status } = spawnSync(bin('vitest'), ['run', ...reporters, ...excluded, ...vitestArgs], {
    stdio: 'inherit',
    env,
  });
  try {
    const { numPassedTests, numFailedTests, numTotalTests, testResults } = JSON.parse(readFileSync(results, 'utf8'));
    passed += numPassedTests;
    failed += numFailedTests;
    // A file that could not be loaded has no tests to count.
    for (const file of testResults)
      if (file.status === 'failed' && !file.assertionResults.some((t) => t.status === 'failed'))
        record(file.name, file.message || 'failed outside of its tests');
    if ((isSuite ? numPassedTests + numFailedTests : numTotalTests) === 0 && skipped === 0)
      record('tests', 'there were none');
    // If vitest fails although no test did (for example on an unhandled rejection), count that as a failure.
    else if (status !== 0 && failed === 0) record('tests', `exit code ${status}`);
  } catch (error) {
    record('tests', `no results: ${error.message}`);
  }
}

/** Finds processes whose command line mentions the temporary folder. Throws if there is no /proc. */
function leftProcesses() {
  const found = [];
  for (const pid of readdirSync('/proc').filter((name) => /^\d+$/.test(name) && Number(name) !== process.pid)) {
    try {
      const line = readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ');
      if (line.includes(temporary)) found.push({ pid: Number(pid), line });
    } catch {
      // The process exited meanwhile.
    }
  }
  return found;
}

function checkLeftovers() {
  process.stdout.write('\n== nothing is left behind\n');
  // Ignore the caches of Node and npm.
  const files = readdirSync(temporary).filter((name) => !/^(node-compile-cache|v8-compile-cache|npm-|\.)/.test(name));
  record('no temporary file is left', files.length === 0 ? undefined : files.join(', '));
  let processes = [];
  try {
    processes = leftProcesses();
  } catch {
    process.stdout.write('processes are not checked: there is no /proc here\n');
  }
  record('no process is left', processes.length === 0 ? undefined : processes.map((p) => p.line).join('\n'));
  for (const { pid } of processes) process.kill(pid, 'SIGKILL');
}

const programs = preparePrograms(PATH, SUITES[suite]);
if (!isSuite) {
  check('generated code is up to date', process.execPath, ['scripts/generate-codec.mjs', '--check']);
  check('format and lint', bin('biome'), ['check', '--error-on-warnings', '.']);
  check('types', bin('tsc'), ['-p', 'tsconfig.json', '--noEmit']);
}
const built =
  check('build', bin('tsc'), ['-p', 'tsconfig.build.json']) &&
  check('build of the dashboard', bin('tsc'), ['-p', 'ui']) &&
  check("build of the demo's map", bin('tsc'), ['-p', 'examples/dispatch/page']) &&
  check('final build steps', process.execPath, ['scripts/finish-build.mjs']);
if (built && isSuite) {
  runTests([]);
  checkLeftovers();
} else if (built) {
  const version = process.env.HEXKEEP_ALSO_NODE;
  const demo = ['dist/examples/dispatch/main.js', '--seconds=12', '--cells=24', '--dispatchers=3'];
  const shown = version && begin(`demo on Node ${version}`, 'npx', ['--yes', '-p', `node@${version}`, 'node', ...demo]);
  runTests(skipTests(programs));
  await shown?.();
  checkLeftovers();
} else record('tests', 'not run: there is no build');
rmSync(folder, { recursive: true, force: true });

process.stdout.write(`\n${passed} passed, ${failed} failed${skipped === 0 ? '' : `, ${skipped} skipped`}\n`);
process.exit(failed === 0 ? 0 : 1);
