// `npm run test:all`: runs `npm test` and every other `test:` script of package.json, as the GitHub workflows do. The
// last line is the total, in the format of `npm test`. The exit code is 1 if anything failed, and 2 for a usage error.
//
//   npm run test:all                 run every script
//   npm run test:all -- --resume     keep the results of an interrupted run of the same source, and run the rest
//   npm run test:all -- --list       print the names of the scripts
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { constants } from 'node:os';
import { countsIn, countsLine } from './test-counts.mjs';
import { newProgress, savedProgress, saveProgress } from './test-progress.mjs';

const IS_WINDOWS = process.platform === 'win32';
const INTERRUPTS = ['SIGINT', 'SIGTERM', 'SIGHUP'];
/** Enough of the output to contain its last line. */
const TAIL_LENGTH = 1_000;

const { scripts } = JSON.parse(readFileSync('package.json', 'utf8'));
const names = Object.keys(scripts).filter((name) => /^test(:|$)/.test(name) && name !== 'test:all');

/** The npm process of the running script. */
let child;

function stop(why, exitCode) {
  process.stderr.write(`test:all: ${why}\n`);
  process.exit(exitCode);
}

/** An interrupted script has no result, so a resumed run starts it again. */
function interrupt(signal) {
  try {
    // The whole process group, because npm does not pass the signal on to the tests and their clusters.
    if (child !== undefined) process.kill(IS_WINDOWS ? child.pid : -child.pid, signal);
  } catch {
    // The script has already ended.
  }
  stop('interrupted; continue with: npm run test:all -- --resume', 128 + constants.signals[signal]);
}

/** Runs a script and returns its counts. A script that prints none counts as one test. */
async function run(name) {
  process.stdout.write(`\n==== npm run ${name}\n`);
  child = spawn('npm', ['run', '--silent', name], {
    stdio: ['ignore', 'pipe', 'inherit'],
    shell: IS_WINDOWS,
    detached: !IS_WINDOWS,
  });
  let tail = '';
  child.stdout.setEncoding('utf8').on('data', (text) => {
    process.stdout.write(text);
    tail = (tail + text).slice(-TAIL_LENGTH);
  });
  const [code, signal] = await once(child, 'close');
  if (INTERRUPTS.includes(signal)) interrupt(signal);
  const counts = countsIn(tail) ?? { passed: code === 0 ? 1 : 0, failed: 0, skipped: 0 };
  return code === 0 ? counts : { ...counts, failed: Math.max(1, counts.failed) };
}

function resumed() {
  try {
    return savedProgress();
  } catch (error) {
    return stop(`cannot resume: ${error.message}. Run it without --resume to start again.`, 2);
  }
}

async function runAll(progress) {
  for (const signal of INTERRUPTS) process.on(signal, () => interrupt(signal));
  const { results } = progress;
  saveProgress(progress);
  for (const name of names) {
    if (name in results) process.stdout.write(`\n==== npm run ${name}: finished in the saved run\n`);
    else {
      results[name] = await run(name);
      saveProgress(progress);
    }
  }
  const sum = (kind) => names.reduce((total, name) => total + results[name][kind], 0);
  const total = { passed: sum('passed'), failed: sum('failed'), skipped: sum('skipped') };
  const rows = names.map((name) => `${name}: ${countsLine(results[name])}\n`);
  process.stdout.write(`\n==== results\n${rows.join('')}\n${countsLine(total)}\n`);
  process.exitCode = total.failed === 0 ? 0 : 1;
}

const option = process.argv.slice(2).join(' ');
if (option === '') await runAll(newProgress());
else if (option === '--resume') await runAll(resumed());
else if (option === '--list') process.stdout.write(`${names.join('\n')}\n`);
else stop(`unknown argument "${option}"; give --resume, --list or nothing`, 2);
