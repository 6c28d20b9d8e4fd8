// The long verification: many seeds of simulation, hours of real faults, every planted bug, and what the simulation
// reaches of the code. Writes docs/verification.md (and docs/mutants.md).
//
//   npm run verify                                  everything, some hours on two cores
//   npm run verify -- --seeds=500 --minutes=5       shorter
//   npm run verify -- --only=sim4,real8             some parts, see below; --only=page makes the page alone
//   npm run verify -- --only=sim4 --first=2001 --seeds=1000
//                                                   the seeds from 2001 on: what ran before still counts
//   npm run verify -- --only=sim4 --safety=3        seconds of faults in each seed (default: the seed picks 4 to 9)
//   npm run verify -- --only=operations --seeds=2000
//   npm run verify -- --only=realOperations --minutes=30
//                                                   emptied disks, chains of replacements, concurrent maintenance, and
//                                                   replica moves during key moves
//
// Parts that run seeds note every piece as soon as it is done, with the version of the source, in
// docs/verification.jsonl. So they can be ended at any time, and go on with --first where they were.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { page } from './verification-page.mjs';
import { readPieces, sourceVersion, withPiece, writePieces } from './verification-pieces.mjs';

const COMMAND = join('dist', 'jepsen-lite', 'main.js');
const FOLDER = '.verify';
const PIECES = join('docs', 'verification.jsonl');
const PIECE_SEEDS = 500;
const ROUND_SECONDS = 90;
const COVERAGE_SEEDS = 300;
/** Members and replicas are on the move all the time, while leaders are lost. */
const MOVES = [
  ...['replaceMember', 'extraMember', 'loseMember', 'refactor', 'moveReplica'],
  ...['crashLeader', 'isolateLeader', 'freeze', 'majorityRing'],
];
/** Keys move between partitions, while what takes part in that is lost. */
const KEY_MOVES = [
  'moveSlots,reroute,settle,crash,crashLeader,crashSome,crashBetweenWrites,isolate,isolateLeader,halves,delay,reset',
  'freeze,slowDisk,moveReplica,replaceMember,compact,lateOutcomes,clientsCut',
].join(',');
const REAL_KEY_MOVES = 'moveSlots,reroute,kill,killLeader,pause,isolate,isolateLeader,clientsCut,slowDisk,moveReplica';
const REAL_GENERAL = 'kill,killLeader,pause,isolateLeader';
/** Consecutive rounds take these clusters in turn. */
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
  only: 'sim,sim4,keys4,sim8,moves8,operations,core,real,realKeys,real8,realOperations,mutants,coverage',
};

function refuse(why) {
  process.stderr.write(`verify: ${why}\n`);
  process.exit(2);
}

for (const argument of process.argv.slice(2)) {
  const [, name, value] = /^--(\w+)=(.+)$/.exec(argument) ?? [];
  if (!(name in options))
    refuse(`what is "${argument}"? There are --seeds=N --first=N --minutes=N --safety=N --only=LIST`);
  if (name !== 'only' && !/^[1-9]\d*$/.test(value)) refuse(`--${name} needs a whole number of at least 1`);
  options[name] = value;
}
const [first, seeds] = [Number(options.first), Number(options.seeds)];

const safety = options.safety === '' ? [] : ['--safety', options.safety];

/** What is built now: the source may be changed while it runs. */
const source = sourceVersion();
mkdirSync(FOLDER, { recursive: true });
let failed = false;

/** Runs a command and returns what it printed; its progress is shown. */
function run(command, args) {
  process.stdout.write(`\n== ${[command, ...args].join(' ')}\n`);
  const { status, signal, stdout, error } = spawnSync(command, args, {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
    maxBuffer: 1024 * 1024 * 1024,
  });
  if (error !== undefined) throw error;
  process.stdout.write(stdout);
  if (signal !== null) throw new Error(`it was ended by ${signal}: what is done counts, go on with --first`);
  if (status === 2) throw new Error('it could not run');
  if (status !== 0) failed = true;
  return stdout;
}

/** Runs a command for some seeds, and notes what it did. */
function piece(part, from, count, args) {
  const line = run(process.execPath, [COMMAND, ...args, '--json'])
    .trim()
    .split('\n')
    .at(-1);
  const { seeds: ran, failed: bad, simulatedMs, cpuMs, minutes, operations, faults } = JSON.parse(line);
  if (ran !== count) throw new Error(`${ran} of ${count} seeds ran`);
  const totals = { seeds: ran, failed: bad, simulatedMs, cpuMs, minutes, operations, faults };
  writePieces(PIECES, withPiece(readPieces(PIECES), { part, source, first: from, ...totals }));
}

function simulate(part, args) {
  for (let from = first; from < first + seeds; from += PIECE_SEEDS) {
    const count = Math.min(PIECE_SEEDS, first + seeds - from);
    piece(part, from, count, ['sim', '--first', String(from), '--seeds', String(count), ...args]);
  }
}

/** Each round is a cluster of its own, and a piece of its own. The rounds take the `variants` of arguments in turn. */
function real(part, ...variants) {
  const rounds = Math.max(1, Math.ceil((Number(options.minutes) * 60) / ROUND_SECONDS));
  for (let seed = first; seed < first + rounds; seed++) {
    const args = variants[seed % variants.length];
    piece(part, seed, 1, ['run', '--seed', String(seed), '--seconds', String(ROUND_SECONDS), ...args]);
  }
}

const parts = {
  sim: () => simulate('sim', ['--partitions', '1', ...safety]),
  sim4: () => simulate('sim4', ['--partitions', '4', ...safety]),
  keys4: () => simulate('keys4', ['--partitions', '4', '--grows', '--faults', KEY_MOVES, ...safety]),
  sim8: () => simulate('sim8', ['--partitions', '8', ...safety]),
  moves8: () => simulate('moves8', ['--partitions', '8', '--faults', MOVES.join(','), '--all-faults', ...safety]),
  operations: () => simulate('operations', ['--profile', 'operations', ...safety]),
  core: () => simulate('core', ['--world', 'core']),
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
  },
  page() {}, // Only the page, from what is kept.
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

const summary = join(FOLDER, 'coverage', 'coverage-summary.json');
const coverage = existsSync(summary) ? JSON.parse(readFileSync(summary, 'utf8')) : undefined;
const file = join('docs', 'verification.md');
const before = existsSync(file) ? readFileSync(file, 'utf8') : '';
writeFileSync(file, page({ pieces: readPieces(PIECES), coverage, coverageSeeds: COVERAGE_SEEDS, before }));
process.stdout.write(`\nwritten: ${file}${failed ? '; something went wrong or was found, see above' : ''}\n`);
process.exit(failed ? 1 : 0);
