// The whole test run: static checks, build, then every test. Ends with the line `N passed, N failed`
// and fails when anything failed. Arguments go to vitest (a file, `-t name`).
//
// Programs that tests need are installed first. Where that can not be done those tests are skipped and named, and the last line
// goes on with `, N skipped`. With CI set, a skipped test is a failed one if its program could have been installed.
//
// With --procedures as the first argument it builds and runs the procedure suite (test/procedures) instead.
//
// HEXKEEP_ALSO_NODE=24 runs the demo under that version of Node, too.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, mkdirSync, mkdtempSync, openSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join, relative } from 'node:path';
import { filesThatNeed, packagesOf, preparePrograms } from './test-programs.mjs';

const isProcedures = process.argv[2] === '--procedures';
const vitestArgs = isProcedures
  ? ['--config', join('test', 'procedures', 'vitest.config.ts'), ...process.argv.slice(3)]
  : process.argv.slice(2);

const bin = (name) => join('node_modules', '.bin', name);
const folder = mkdtempSync(join(tmpdir(), 'hexkeep-test-'));
/** Temporary files of the tests: a folder of this run alone, so that what stays behind is seen. */
const temporary = join(folder, 'tmp');
mkdirSync(temporary);
/** Debian keeps some programs where only root looks. */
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

/** Begins a check that mostly waits: others go on beside it. The function that it returns shows what it wrote, and records it. */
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

/** Those tests of some files that were asked for; they do not run. */
function testsOf(files) {
  const list = join(folder, 'tests.json');
  spawnSync(bin('vitest'), ['list', `--json=${list}`, ...vitestArgs], { stdio: 'ignore', env });
  const tests = existsSync(list) ? JSON.parse(readFileSync(list, 'utf8')) : [];
  return tests
    .map(({ file, name }) => ({ file: relative('.', file), name }))
    .filter(({ file }) => files.includes(file));
}

/** Tells what can not run here, and how it could. Returns the files to leave out. */
function skipTests({ missing, canInstall }) {
  const files = filesThatNeed(missing);
  if (files.length === 0) return [];
  const tests = testsOf(files);
  if (tests.length === 0) return [];
  skipped = tests.length;
  const remedy = `apt-get install ${packagesOf(missing).join(' ')}`;
  process.stdout.write(`\n== skipped, for ${missing.join(', ')} can not be found here; to have them: ${remedy}\n`);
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
    if ((isProcedures ? numPassedTests + numFailedTests : numTotalTests) === 0 && skipped === 0)
      record('tests', 'there were none');
    // A run that dies after its tests (an unhandled rejection, say) is a failure of its own.
    else if (status !== 0 && failed === 0) record('tests', `exit code ${status}`);
  } catch (error) {
    record('tests', `no results: ${error.message}`);
  }
}

/** Processes that mention the temporary folder in their command line (where there is a /proc). */
function leftProcesses() {
  const found = [];
  for (const pid of readdirSync('/proc').filter((name) => /^\d+$/.test(name) && Number(name) !== process.pid)) {
    try {
      const line = readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ');
      if (line.includes(temporary)) found.push({ pid: Number(pid), line });
    } catch {
      // It has just ended.
    }
  }
  return found;
}

function checkLeftovers() {
  process.stdout.write('\n== nothing is left behind\n');
  // Node's and npm's own caches are not the tests'.
  const files = readdirSync(temporary).filter((name) => !/^(node-compile-cache|v8-compile-cache|npm-|\.)/.test(name));
  record('no temporary file stays', files.length === 0 ? undefined : files.join(', '));
  let processes = [];
  try {
    processes = leftProcesses();
  } catch {
    process.stdout.write('processes are not checked: there is no /proc here\n');
  }
  record('no process stays', processes.length === 0 ? undefined : processes.map((p) => p.line).join('\n'));
  for (const { pid } of processes) process.kill(pid, 'SIGKILL');
}

const programs = preparePrograms(PATH, isProcedures ? ['etcd'] : undefined);
if (!isProcedures) {
  check('generated code is up to date', process.execPath, ['scripts/generate-codec.mjs', '--check']);
  check('format and lint', bin('biome'), ['check', '--error-on-warnings', '.']);
  check('types', bin('tsc'), ['-p', 'tsconfig.json', '--noEmit']);
}
const built =
  check('build', bin('tsc'), ['-p', 'tsconfig.build.json']) &&
  check('build of the dashboard', bin('tsc'), ['-p', 'ui']) &&
  check("build of the demo's map", bin('tsc'), ['-p', 'examples/dispatch/page']) &&
  check('end of the build', process.execPath, ['scripts/finish-build.mjs']);
if (built && isProcedures) {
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
