// Measures the ownership recipe with real members and worker processes: planned moves, the balance after a jump of the
// load, and the cost of many cells. It prints the median and the range of several runs.

import { parseArgs } from 'node:util';
import { Cluster } from '../../test/support/harness/cluster.js';
import { median } from '../measure/latencies.js';
import { type Figures, Fleet } from './ownership-targets/fleet.js';
import { measureJump } from './ownership-targets/jump.js';
import { measureMoves } from './ownership-targets/moves.js';
import { measureScale, type Size, TAKEN_OVER } from './ownership-targets/scale.js';

const { values } = parseArgs({
  options: {
    parts: { type: 'string', default: 'moves,jump,scale' },
    runs: { type: 'string', default: '3' },
    // The following apply to the part `scale`. `workers` has one number for each of `cells`.
    cells: { type: 'string', default: '10000,100000' },
    workers: { type: 'string', default: '40,40' },
    'restart-delay-ms': { type: 'string', default: '0' },
  },
});

function wholeNumbers(name: keyof typeof values, least: number): [number, ...number[]] {
  const numbers = values[name].split(',').map(Number) as [number, ...number[]];
  if (numbers.every((number) => Number.isInteger(number) && number >= least)) return numbers;
  throw new RangeError(`--${name} takes whole numbers of at least ${least}`);
}

const [RUNS] = wholeNumbers('runs', 1);
const SIZES = wholeNumbers('cells', 1).map((cells, i): Size => {
  const workers = wholeNumbers('workers', 2)[i];
  if (workers === undefined || (workers + 1) * TAKEN_OVER > cells)
    throw new RangeError(`--workers needs a number for ${cells} cells that leaves ${TAKEN_OVER} for each and one more`);
  return { cells, workers, restartDelayMs: wholeNumbers('restart-delay-ms', 0)[0] };
});

/** Measures `groups` groups at the same time, on a new cluster of `size` members. */
async function run<T>(
  size: number,
  groups: number,
  measure: (fleet: Fleet, members: number[]) => Promise<T>,
): Promise<T[]> {
  const cluster = await Cluster.start({ kind: 'hexkeep', size });
  const fleets: Fleet[] = [];
  try {
    for (let i = 0; i < groups; i++) fleets.push(await Fleet.open(cluster.endpoints, `cells-${i}`));
    return await Promise.all(fleets.map((fleet) => measure(fleet, cluster.pids)));
  } finally {
    for (const fleet of fleets) fleet.close();
    await cluster.close();
  }
}

const rounded = (value: number): number => Number(value.toPrecision(3));

/** Each column has the results of its runs. Of two columns, it also prints the ratio. */
function print(columns: ReadonlyMap<string, readonly Figures[]>): void {
  const hasRatio = columns.size === 2;
  const titles = [...columns.keys(), ...(hasRatio ? ['ratio'] : [])];
  const rows = [
    ['', ...titles],
    ['---', ...titles.map(() => '---:')],
  ];
  for (const title of Object.keys([...columns.values()][0]?.[0] ?? {})) {
    const samples = [...columns.values()].map((runs) => runs.map((figures) => figures[title] as number));
    const cells = samples.map(
      (all) => `${rounded(median(all))} (${rounded(Math.min(...all))} to ${rounded(Math.max(...all))})`,
    );
    const [small = 0, large = 0] = samples.map(median);
    rows.push([title, ...cells, ...(hasRatio ? [(large / small).toFixed(1)] : [])]);
  }
  process.stdout.write(`${rows.map((cells) => `| ${cells.join(' | ')} |\n`).join('')}\n`);
}

const PARTS: Readonly<Record<string, () => Promise<Map<string, Figures[]>>>> = {
  async moves() {
    const runs = await run(3, 1, (fleet) => measureMoves(fleet, RUNS));
    return new Map([['rolling deploy', runs.flat()]]);
  },
  // The balance does not depend on latencies, so these runs share their four minutes.
  jump: async () => new Map([['200 requests/s', await run(1, RUNS, measureJump)]]),
  async scale() {
    const columns = SIZES.map((size) => ({ size, runs: [] as Figures[] }));
    for (let i = 0; i < RUNS; i++) {
      for (const { size, runs } of columns)
        runs.push(...(await run(1, 1, (fleet, members) => measureScale(fleet, members, size))));
    }
    return new Map(columns.map(({ size, runs }) => [`${size.cells} cells, ${size.workers} workers`, runs]));
  },
};

const parts = values.parts.split(',').map((name) => {
  const part = Object.hasOwn(PARTS, name) ? PARTS[name] : undefined;
  if (part === undefined) throw new RangeError(`--parts takes a list of ${Object.keys(PARTS).join(', ')}`);
  return part;
});
for (const part of parts) print(await part());
