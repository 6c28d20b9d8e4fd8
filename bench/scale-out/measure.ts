// Decides which clusters and workloads a part has, and measures them.

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../../test/support/harness/paths.js';
import { etcdVersion } from '../clusters/etcd-version.js';
import { servers } from '../clusters/servers.js';
import { formatNumber } from '../measure/result-table.js';
import { note } from '../note.js';
import { describeRun } from '../report/results.js';
import { measureCapacity, SIZE_DIVISOR } from './capacity.js';
import type { Options } from './options.js';
import { type Part, type Point, type Sample, summarize } from './results.js';
import { realMs } from './slow-clock.js';
import { type Setup, SlowCluster } from './slow-cluster.js';
import { callersOf, ROW_NAMES, type RowName, WORKLOADS } from './workloads.js';

const SIZES: Record<Part, readonly number[]> = { emulated: [3, 6, 9, 12], quotas: [3, 12], capacity: [6, 10] };
const CHART_ROWS: readonly RowName[] = ['put', 'put-library', 'get', 'get-library'];
const TARGET_ROWS: readonly RowName[] = [...CHART_ROWS, 'watched', 'guarded-library', 'cross', 'mixed-library'];

type OnPoints = (points: readonly Point[]) => void;

function rowsOf({ part, server, members }: Setup, options: Options): readonly RowName[] {
  const usual: readonly RowName[] =
    part === 'quotas' ? ['put', 'get'] : members === 6 || members === 9 ? CHART_ROWS : TARGET_ROWS;
  return (options.rows ?? usual).filter((row) => server.kind === 'hexkeep' || WORKLOADS[row].client === 'stock');
}

const failed = (error: Error): Sample => ({ value: 0, refusal: `failed: ${error.message}` });

function progress({ part, server, members }: Setup, row: string, { value, refusal }: Sample): void {
  const subject = `${part}, ${row}, ${server.name}, ${members} members`;
  note(
    `${Math.round(realMs() / 1_000)} s: ${subject}: ${formatNumber(value)}${refusal === undefined ? '' : ` (${refusal})`}`,
  );
}

export function pointOf(setup: Setup, row: Point['row'], samples: readonly Sample[], options: Options): Point {
  const { part, server, members } = setup;
  const { runs, seconds, share, callers } = options;
  const count = runs === 1 ? 'one run' : `${runs} runs`;
  const method =
    row === 'capacity'
      ? `${count} with sizes divided by ${SIZE_DIVISOR}`
      : `${count} of ${seconds} real seconds, with ${share} % of a core and ${callersOf(WORKLOADS[row], callers)} callers for each member`;
  const name = server.kind === 'etcd' ? `etcd ${etcdVersion()}` : server.name;
  return { part, server: name, members, row, ...summarize(samples), run: describeRun(), method };
}

/** Repeats a run while the machine is too busy. A run in which a request fails is not repeated. */
async function undisturbed(cluster: SlowCluster, row: RowName, attempts: number): Promise<Sample> {
  const sample = await cluster.measure(WORKLOADS[row]);
  progress(cluster.setup, row, sample);
  return sample.refusal === undefined || attempts === 1 ? sample : undisturbed(cluster, row, attempts - 1);
}

/** The clusters take turns, because the speed of a shared machine changes from minute to minute. */
async function measureRow(clusters: readonly SlowCluster[], row: RowName, options: Options): Promise<Point[]> {
  const samples = new Map(clusters.map((cluster): [SlowCluster, Sample[]] => [cluster, []]));
  const working = new Set(clusters);
  const withEach = async (step: (cluster: SlowCluster) => Promise<unknown>): Promise<void> => {
    for (const cluster of working)
      await step(cluster).catch((error: Error) => {
        progress(cluster.setup, row, failed(error));
        samples.set(cluster, [failed(error)]);
        working.delete(cluster);
      });
  };
  await withEach((cluster) => cluster.prepare(WORKLOADS[row]));
  for (let run = 0; run < options.runs; run++)
    await withEach(async (cluster) => samples.get(cluster)?.push(await undisturbed(cluster, row, options.attempts)));
  if (options.profile) await withEach((cluster) => profile(cluster, row));
  return [...samples].map(([{ setup }, found]) => pointOf(setup, row, found, options));
}

async function profile(cluster: SlowCluster, row: RowName): Promise<void> {
  const { part, server, members } = cluster.setup;
  if (server.kind === 'etcd') return;
  const folder = join(ROOT, '.verify', 'profiles', `${part}-${row}-${server.name}-${members}`.replaceAll(' ', '-'));
  rmSync(folder, { recursive: true, force: true });
  await cluster.profile(WORKLOADS[row], folder);
  note(`the profiles and summary.txt are in ${folder}`);
}

async function measureThroughputs(setups: readonly Setup[], options: Options, onPoints: OnPoints): Promise<void> {
  const clusters: SlowCluster[] = [];
  try {
    for (const setup of setups) clusters.push(await SlowCluster.start(setup, options));
    for (const row of ROW_NAMES) {
      const concerned = clusters.filter(({ setup }) => rowsOf(setup, options).includes(row));
      if (concerned.length > 0) onPoints(await measureRow(concerned, row, options));
    }
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.close()));
  }
}

/** With real clocks, the heartbeats of the clusters that wait for their turn would disturb the one that is measured. */
async function measureOneByOne(setups: readonly Setup[], options: Options, onPoints: OnPoints): Promise<void> {
  for (const setup of setups) await measureThroughputs([setup], options, onPoints);
}

async function measureCapacities(setups: readonly Setup[], options: Options, onPoints: OnPoints): Promise<void> {
  for (const setup of setups) {
    const samples: Sample[] = [];
    for (let run = 0; run < options.runs; run++) {
      const sample = await measureCapacity(setup.server, setup.members).catch(failed);
      progress(setup, 'quotas of one member', sample);
      samples.push(sample);
    }
    onPoints([pointOf(setup, 'capacity', samples, options)]);
  }
}

/** Passes on the results of each row as soon as it is measured. */
export function measurePart(part: Part, options: Options, onPoints: OnPoints): Promise<void> {
  const peer = part === 'quotas' && options.peer ? 'etcd' : 'none';
  const compared = servers({ peer, against: options.against, peerOnly: false, partitions: [], encrypted: false });
  const setups = (options.members ?? SIZES[part]).flatMap((members) =>
    compared.map((server) => ({ part, server, members })),
  );
  const measure = { emulated: measureThroughputs, quotas: measureOneByOne, capacity: measureCapacities }[part];
  return measure(setups, options, onPoints);
}
