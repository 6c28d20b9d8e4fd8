// The long verification: many simulated seeds, hours of real faults, every mutant, and the simulation's line coverage.
// Prints a summary of the run and saves it as .verify/summary.md. The `mutants` part also writes jepsen-lite/mutants.md.
//
//   npm run verify                                  everything; takes hours on two cores
//   npm run verify -- --seeds=500 --minutes=5       a shorter run
//   npm run verify -- --only=sim4,real8             selected parts (see `parts` below)
//   npm run verify -- --only=sim4 --first=2001 --seeds=1000
//                                                   seeds 2001 to 3000
//   npm run verify -- --only=sim4 --first=today     seeds that no other day uses
//   npm run verify -- --only=sim4 --safety=3        seconds of faults in each seed (default: the seed picks 4 to 9)
//   npm run verify -- --only=page                   print the summary of the previous run
//
// The summary is saved after every batch of seeds, so an interrupted run keeps its results. Continue it with --first.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { firstSeedOf } from './daily-seeds.mjs';
import { summary } from './verify-summary.mjs';

const COMMAND = join('dist', 'jepsen-lite', 'main.js');
const FOLDER = '.verify';
const SUMMARY = join(FOLDER, 'summary.md');
const BATCH_SEEDS = 500;
const ROUND_SECONDS = 90;
const COVERAGE_SEEDS = 300;
/** Faults that keep changing membership and moving replicas while leaders fail. */
const MOVES = [
  ...['replaceMember', 'extraMember', 'loseMember', 'refactor', 'moveReplica'],
  ...['crashLeader', 'isolateLeader', 'freeze', 'majorityRing'],
];
/** Faults that move keys between partitions while the nodes involved fail. */
const KEY_MOVES = [
  'moveSlots,reroute,settle,crash,crashLeader,crashSome,crashBetweenWrites,isolate,isolateLeader,halves,delay,reset',
  'freeze,slowDisk,moveReplica,replaceMember,compact,lateOutcomes,clientsCut',
].join(',');
const REAL_KEY_MOVES = 'moveSlots,reroute,kill,killLeader,pause,isolate,isolateLeader,clientsCut,slowDisk,moveReplica';
const REAL_GENERAL = 'kill,killLeader,pause,isolateLeader';
/** Consecutive rounds cycle through these cluster configurations. */
const REAL_OPERATIONS = [
  ['--partitions', '4', '--grows', '--faults', `emptyDisk,replaceChain,maintain,${REAL_GENERAL}`],
  ['--partitions', '4', '--nodes', '5', '--faults', `moveBoth,emptyDisk,maintain,${REAL_GENERAL}`],
  ['--partitions', '4', '--grows', '--secure', '--faults', `maintain,moveSlots,emptyDisk,killAll,${REAL_GENERAL}`],
];

const options = {
  seeds: '10000',
  first: '1',
  minutes: '60',
  safety: '',
  only: 'features,sim,sim4,keys4,sim8,moves8,operations,core,components,real,realKeys,real8,realOperations,mutants,coverage',
};

function refuse(why) {
  process.stderr.write(`verify: ${why}\n`);
  process.exit(2);
}

/** With the number in place of `today`, so that the summary's command repeats the run on any day. */
const given = process.argv
  .slice(2)
  .map((each) => (each === '--first=today' ? `--first=${firstSeedOf(new Date())}` : each));
for (const argument of given) {
  const [, name, value] = /^--(\w+)=(.+)$/.exec(argument) ?? [];
  if (!(name in options))
    refuse(
      `unknown argument "${argument}"; the options are --seeds=N --first=N|today --minutes=N --safety=N --only=LIST`,
    );
  if (name !== 'only' && !/^[1-9]\d*$/.test(value)) refuse(`--${name} needs a whole number of at least 1`);
  options[name] = value;
}
const [first, seeds] = [Number(options.first), Number(options.seeds)];

const safety = options.safety === '' ? [] : ['--safety', options.safety];

mkdirSync(FOLDER, { recursive: true });
let failed = false;
/** The results so far, by part. */
const batches = new Map();
/** Paragraphs that follow the summary's table. */
const notes = [`Command: \`${['npm run verify --', ...given].join(' ')}\``];
const saveSummary = () => writeFileSync(SUMMARY, summary(batches, notes));

/** Runs a command and returns its stdout. Its progress on stderr is passed through. */
function run(command, args) {
  process.stdout.write(`\n== ${[command, ...args].join(' ')}\n`);
  const { status, signal, stdout, error } = spawnSync(command, args, {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
    maxBuffer: 1024 * 1024 * 1024,
  });
  if (error !== undefined) throw error;
  process.stdout.write(stdout);
  if (signal !== null) throw new Error(`the command was killed by ${signal}; continue with --first`);
  if (status === 2) throw new Error('the command could not run');
  if (status !== 0) failed = true;
  return stdout;
}

/** Runs jepsen-lite for `count` seeds and adds the result to the summary. */
function runBatch(part, count, args) {
  const line = run(process.execPath, [COMMAND, ...args, '--json'])
    .trim()
    .split('\n')
    .at(-1);
  const result = JSON.parse(line);
  if (result.seeds !== count) throw new Error(`only ${result.seeds} of ${count} seeds ran`);
  batches.set(part, [...(batches.get(part) ?? []), result]);
  saveSummary();
}

function simulate(part, args) {
  for (let from = first; from < first + seeds; from += BATCH_SEEDS) {
    const count = Math.min(BATCH_SEEDS, first + seeds - from);
    runBatch(part, count, ['sim', '--first', String(from), '--seeds', String(count), ...args]);
  }
}

/** Runs rounds with real processes, each on a new cluster. The rounds cycle through the argument lists in `variants`. */
function real(part, ...variants) {
  const rounds = Math.max(1, Math.ceil((Number(options.minutes) * 60) / ROUND_SECONDS));
  for (let seed = first; seed < first + rounds; seed++) {
    const args = variants[seed % variants.length];
    runBatch(part, 1, ['run', '--seed', String(seed), '--seconds', String(ROUND_SECONDS), ...args]);
  }
}

const parts = {
  features: () => simulate('features', safety),
  sim: () => simulate('sim', ['--partitions', '1', ...safety]),
  sim4: () => simulate('sim4', ['--partitions', '4', ...safety]),
  keys4: () => simulate('keys4', ['--partitions', '4', '--grows', '--faults', KEY_MOVES, ...safety]),
  sim8: () => simulate('sim8', ['--partitions', '8', ...safety]),
  moves8: () => simulate('moves8', ['--partitions', '8', '--faults', MOVES.join(','), '--all-faults', ...safety]),
  operations: () => simulate('operations', ['--profile', 'operations', ...safety]),
  core: () => simulate('core', ['--world', 'core']),
  components() {
    for (const world of ['quiet', 'calls', 'rules', 'placement']) simulate(world, ['--world', world]);
  },
  real: () => real('real', ['--partitions', '1']),
  realKeys: () => real('realKeys', ['--partitions', '4', '--faults', REAL_KEY_MOVES]),
  real8: () => real('real8', ['--partitions', '8']),
  realOperations: () => real('realOperations', ...REAL_OPERATIONS),
  mutants: () => run(process.execPath, [COMMAND, 'mutants', '--write']),
  coverage() {
    const folder = join(FOLDER, 'coverage');
    rmSync(folder, { recursive: true, force: true });
    const c8 = ['--temp-directory', join(folder, 'raw'), '--reports-dir', folder, '--reporter', 'json-summary'];
    const sim = [process.execPath, COMMAND, 'sim', '--seeds', String(COVERAGE_SEEDS)];
    run(join('node_modules', '.bin', 'c8'), [...c8, '--include', 'dist/src/**', '--include', 'src/**', ...sim]);
    const { covered, total } = JSON.parse(readFileSync(join(folder, 'coverage-summary.json'), 'utf8')).total.lines;
    const percent = ((100 * covered) / total).toFixed(0);
    notes.push(`The simulation executes ${percent} % of the lines of \`src/\` (${COVERAGE_SEEDS} seeds).`);
  },
  page() {}, // Runs nothing: by itself, it prints the previous summary.
};

const chosen = options.only.split(',');
const unknown = chosen.find((name) => parts[name] === undefined);
if (unknown !== undefined) refuse(`there is no part "${unknown}": choose from ${Object.keys(parts).join(', ')}`);
try {
  for (const name of chosen) parts[name]();
} catch (error) {
  process.stderr.write(`verify: ${error.message}\n`);
  failed = true;
}

if (options.only !== 'page') {
  notes.push(failed ? 'Failed: an anomaly was found or a part could not run. See the output of the run.' : 'Passed.');
  saveSummary();
} else if (!existsSync(SUMMARY)) refuse('there is no previous run to show');
process.stdout.write(`\n== ${SUMMARY}\n${readFileSync(SUMMARY, 'utf8')}`);
process.exit(failed ? 1 : 0);
