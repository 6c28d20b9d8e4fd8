// docs/verification.md: the sums of docs/verification.jsonl, and how much of the source the simulation reaches.
import { sumOf } from './verification-pieces.mjs';

/** Parts that run seeds, and what they are called. */
const PARTS = {
  sim: 'simulated clusters',
  sim4: 'simulated clusters of four partitions',
  keys4: 'the same, growing from one partition, with keys on the move',
  sim8: 'simulated clusters of eight partitions',
  moves8: 'the same, replicas always on the move',
  operations: 'simulated clusters with emptied disks, replacements, maintenance and overlapping moves',
  core: 'the consensus core alone',
  real: 'real processes',
  realKeys: 'real processes with keys on the move',
  real8: 'real processes with eight partitions',
  realOperations: 'real processes with emptied disks, replacements, maintenance and overlapping moves',
};
const REACHED = /^The simulation alone executes .*$/m;

const number = (value) => Math.round(value).toLocaleString('en-US');

function hoursOf({ simulatedMs, minutes }) {
  if (minutes > 0) return `${(minutes / 60).toFixed(1)} real`;
  return simulatedMs > 0 ? `${(simulatedMs / 3.6e6).toFixed(1)} simulated` : '–';
}

function rowOf([part, what], pieces) {
  const sum = sumOf(pieces, part);
  if (sum === undefined) return [];
  const runs = `${number(sum.seeds)} ${part.startsWith('real') ? 'rounds' : 'seeds'}`;
  return [[what, runs, hoursOf(sum), ...[sum.operations, sum.faults, sum.failed].map(number)]];
}

/** `before`: the page that there is. What did not run now stays as it says. */
export function page({ pieces, coverage, coverageSeeds, before }) {
  const head = ['what', 'runs', 'hours', 'operations', 'faults', 'runs with anomalies'];
  const rows = Object.entries(PARTS).flatMap((part) => rowOf(part, pieces));
  const lines = coverage?.total.lines;
  const reached = lines
    ? `The simulation alone executes ${(100 * (lines.covered / lines.total)).toFixed(0)} % of the lines of \`src/\` (${coverageSeeds} seeds).`
    : REACHED.exec(before)?.[0];
  const parts = [
    '# Verification',
    'What [jepsen-lite](jepsen-lite.md) has run so far, over all versions. `npm run verify` adds to `verification.jsonl`, which\nhas the faults by kind and the operations by workload, too, and writes this page.',
    [head, head.map(() => '---'), ...rows].map((row) => `| ${row.join(' | ')} |`).join('\n'),
    'An anomaly is a bug of the store or of the test itself, or a machine that was too busy for real processes.',
    reached,
  ];
  return `${parts.filter((part) => part !== undefined).join('\n\n')}\n`;
}
