// Measures the ownership recipe with real members and worker processes: planned moves, the balance after a jump of the
// load, and the cost of many cells. It prints the median and the range of several runs.

import { Cluster } from '../../test/support/harness/cluster.js';
import { benchmark } from '../benchmarks.js';
import { compactionFlags } from '../clusters/servers.js';
import { median } from '../measure/latencies.js';
import { atLeast, counts, someOf, whole } from '../options.js';
import { type Figures, Fleet } from './ownership-load/fleet.js';
import { measureJump } from './ownership-load/jump.js';
import { measureMoves } from './ownership-load/moves.js';
import { measureScale, type Size, TAKEN_OVER } from './ownership-load/scale.js';

const PART_NAMES = ['moves', 'jump', 'scale'] as const;
type Part = (typeof PART_NAMES)[number];

const command = benchmark('ownership-load')
  .option('--parts <names>', 'separated by commas', someOf(PART_NAMES), [...PART_NAMES])
  .option('--runs <n>', 'runs of each part, of which the tables have the median', whole, 3)
  .option('--cells <counts>', 'sizes of the part "scale"', counts, [10_000, 100_000])
  .option('--workers <counts>', 'workers for each of those sizes', counts, [40, 40])
  .option('--restart-delay-ms <n>', 'restart delay of the workers of that part', atLeast(0), 0)
  .parse();
const {
  runs: RUNS,
  restartDelayMs,
  ...options
} = command.opts<{ parts: Part[]; runs: number; cells: number[]; workers: number[]; restartDelayMs: number }>();

const SIZES = options.cells.map((cells, i): Size => {
  const workers = options.workers[i] ?? 0;
  if (workers < 2 || (workers + 1) * TAKEN_OVER > cells)
    command.error(`error: ${cells} cells need 2 or more --workers, with ${TAKEN_OVER} cells for each and for one more`);
  return { cells, workers, restartDelayMs };
});

/** Measures `groups` groups at the same time, on a new cluster of `size` members. */
async function run<T>(
  size: number,
  groups: number,
  measure: (fleet: Fleet, members: number[]) => Promise<T>,
): Promise<T[]> {
  const cluster = await Cluster.start({ kind: 'hexkeep', size, flags: compactionFlags('hexkeep') });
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

const PARTS: Readonly<Record<Part, () => Promise<Map<string, Figures[]>>>> = {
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

for (const part of options.parts) print(await PARTS[part]());
