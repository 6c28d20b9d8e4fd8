// `npm test`: static checks, the build, then the tests. The last line is `N passed, N failed`, and the exit code is 1
// if anything failed. Arguments are passed to vitest (a file, `-t name`). Without any, the *.long.test.ts files are left
// to `npm run test:long`.
//
// Programs that tests need are installed first. If that is not possible, the affected tests are skipped. Every skipped
// test is listed, and the last line then ends with `, N skipped`. With CI set, a skip is a failure.
//
// With the name of a suite as the first argument (--recovery), it builds and runs the suite in the folder of that name
// in test/ instead.
//
// HEXKEEP_ALSO_NODE=24 also runs the demo under that version of Node.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, mkdirSync, mkdtempSync, openSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join, relative } from 'node:path';
import { parseArgs } from 'node:util';
import { countsLine } from './test-counts.mjs';
import { filesThatNeed, packagesOf, preparePrograms, SUITES } from './test-programs.mjs';

const suite = Object.keys(SUITES).find((name) => process.argv[2] === `--${name}`);
const isSuite = suite !== undefined;
const vitestArgs = isSuite
  ? ['--config', join('test', suite, 'vitest.config.ts'), ...process.argv.slice(3)]
  : process.argv.slice(2);
if (vitestArgs.length === 0) vitestArgs.push('--exclude=**/*.long.test.ts');
const patternOption = { testNamePattern: { type: 'string', short: 't' } };
const { testNamePattern = '' } = parseArgs({ args: vitestArgs, options: patternOption, strict: false }).values;
/** vitest also reports the tests that `-t` does not select as skipped. */
const isSelected = ({ fullName }) => new RegExp(testNamePattern).test(fullName);

const bin = (name) => join('node_modules', '.bin', name);
if (!existsSync(bin('vitest'))) {
  process.stdout.write(
    `The test packages are missing. Run "npm ci" first.\n${countsLine({ passed: 0, failed: 1, skipped: 0 })}\n`,
  );
  process.exit(1);
}
const folder = mkdtempSync(join(tmpdir(), 'hexkeep-test-'));
/** TMPDIR of the tests. It is private to this run, so that leaked files can be detected. */
const temporary = join(folder, 'tmp');
mkdirSync(temporary);
/** Debian installs some programs in directories that are only on root's PATH. */
const PATH = [process.env.PATH, '/usr/sbin', '/sbin'].join(delimiter);
const env = { ...process.env, PATH, TMPDIR: temporary };

let passed = 0;
let failed = 0;
/** The skipped tests, each as `FILE: NAME`. */
const skipped = [];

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

/** Skips the tests that need a `missing` program. Returns the files to exclude. */
function skipTests(missing) {
  const files = filesThatNeed(missing);
  if (files.length === 0) return [];
  const tests = testsOf(files);
  if (tests.length === 0) return [];
  skipped.push(...tests.map(({ file, name }) => `${file}: ${name}`));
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
    const { numPassedTests, numFailedTests, testResults } = JSON.parse(readFileSync(results, 'utf8'));
    passed += numPassedTests;
    failed += numFailedTests;
    for (const { name, status, message, assertionResults: tests } of testResults) {
      // A file that could not be loaded has no tests to count.
      if (status === 'failed' && !tests.some((test) => test.status === 'failed'))
        record(name, message || 'failed outside of its tests');
      for (const test of tests)
        if (test.status !== 'passed' && test.status !== 'failed' && isSelected(test))
          skipped.push(`${relative('.', name)}: ${test.fullName}`);
    }
    if (numPassedTests + numFailedTests === 0 && (isSuite || skipped.length === 0)) record('tests', 'none ran');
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

function reportSkipped(missing) {
  if (missing.length > 0)
    process.stdout.write(
      `\n== not found: ${missing.join(', ')}; install with: apt-get install ${packagesOf(missing).join(' ')}\n`,
    );
  if (skipped.length === 0) return;
  process.stdout.write(`\n== skipped\n${skipped.join('\n')}\n`);
  if (process.env.CI) record('no test is skipped', 'CI is set, so the tests above must run');
}

const missing = preparePrograms(PATH, SUITES[suite]);
if (!isSuite) {
  check('generated code is up to date', process.execPath, ['scripts/generate-codec.mjs', '--check']);
  check('format and lint', bin('biome'), ['check', '--error-on-warnings', '.']);
  check('types', bin('tsc'), ['-p', 'tsconfig.json', '--noEmit']);
}
const built = check('build', process.execPath, ['scripts/prepare.mjs', '--if-changed']);
if (built && isSuite) {
  runTests([]);
  checkLeftovers();
} else if (built) {
  const version = process.env.HEXKEEP_ALSO_NODE;
  const demo = ['dist/examples/dispatch/main.js', '--seconds=12', '--cells=24', '--dispatchers=3'];
  const shown = version && begin(`demo on Node ${version}`, 'npx', ['--yes', '-p', `node@${version}`, 'node', ...demo]);
  runTests(skipTests(missing));
  await shown?.();
  checkLeftovers();
} else record('tests', 'not run: there is no build');
rmSync(folder, { recursive: true, force: true });

reportSkipped(missing);
process.stdout.write(`\n${countsLine({ passed, failed, skipped: skipped.length })}\n`);
process.exit(failed === 0 ? 0 : 1);
