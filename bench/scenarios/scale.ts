// Measures how throughput scales with cluster size, when each member has a fixed CPU share and a fixed number of
// callers.
// `npm run bench:scale`

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { removeFolder, temporaryFolder } from '../../test/support/harness/cleanup.js';
import { CpuShares } from '../clusters/cgroup.js';
import { etcdCaption } from '../clusters/etcd-version.js';
import { LimitedCluster, type Load, type Result, type Setup } from '../clusters/limited-cluster.js';
import { summarizeProfiles } from '../measure/profile.js';
import { OTHER_BUILD, PEER } from '../measure/result-table.js';
import { note } from '../note.js';
import { counts, positive, serverIn } from '../options.js';

const OURS = 'hexkeep';

interface Options extends Load {
  readonly members: readonly number[];
  readonly partitions: number;
  readonly seconds: number;
  readonly turns: number;
  readonly peer: boolean;
  readonly against?: string;
  readonly profile: boolean;
}

function table(results: readonly Result[]): string {
  const lines = [
    '| server | members | partitions | puts/s | p50 ms | p99 ms | server CPU µs/put | frames/put | bytes/put | wake-ups/put |',
    '| --- | ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: | ---: |',
  ];
  for (const { name, members, partitions, perSecond, p50Ms, p99Ms, cpuUs, otherCores, traffic } of results) {
    const noisy = otherCores > 0.3 ? ` (others took ${otherCores.toFixed(1)} cores)` : '';
    const figures = [
      Math.round(perSecond).toLocaleString('en-US'),
      p50Ms.toFixed(0),
      p99Ms.toFixed(0),
      cpuUs.toFixed(0),
      Number.isNaN(traffic.frames) ? '–' : traffic.frames.toFixed(2),
      traffic.bytes.toFixed(0),
      traffic.wakeUps.toFixed(2),
    ];
    lines.push(`| ${name}${noisy} | ${members} | ${partitions || '–'} | ${figures.join(' | ')} |`);
  }
  return lines.join('\n');
}

/** Compares the largest Hexkeep cluster with each three-member cluster. */
function comparison(results: readonly Result[]): string[] {
  const [largest] = results.filter(({ name }) => name === OURS).sort((a, b) => b.members - a.members);
  if (largest === undefined || largest.members <= 3) return [];
  return results
    .filter(({ members }) => members === 3)
    .map(({ name, partitions, perSecond, cpuUs }) => {
      const other = partitions === 0 ? name : `${name}, ${partitions} partition${partitions === 1 ? '' : 's'}`;
      const [puts, cpu] = [largest.perSecond / perSecond, largest.cpuUs / cpuUs].map((times) => times.toFixed(2));
      return `${largest.members} members against 3 (${other}): ${puts} times the puts, ${cpu} times the CPU for each`;
    });
}

const options = new Command('bench:scale')
  .description('Puts over many partitions, on clusters whose members each have the same share of one core.')
  .option('--members <counts>', 'cluster sizes to measure', counts, [3, 6, 9])
  .option('--partitions <n>', 'partitions of each cluster', positive, 24)
  .option('--share <percent>', 'share of one core for each member', positive, 12)
  .option('--callers <n>', 'callers at each member', positive, 64)
  .option('--rate <n>', 'puts per second sent to each member (default: as many as it can handle)', positive)
  .option('--warm-up <n>', 'puts per member before the CPU limit is applied', positive, 25_000)
  .option('--settle <seconds>', 'time under the CPU limit before the first round', positive, 45)
  .option('--seconds <n>', 'duration of a round', positive, 12)
  .option('--turns <n>', 'measurement rounds per cluster', positive, 6)
  .option('--no-peer', 'leave out etcd, and three members with one partition')
  .option('--against <folder>', 'also measure the build in this folder, for comparison', serverIn)
  .option('--profile', 'record and summarize CPU profiles of the Hexkeep servers', false)
  .parse()
  .opts<Options>();

try {
  await new CpuShares(options.share / 100).close();
} catch (error) {
  note(`bench:scale needs control groups, as root on Linux: ${(error as Error).message}`);
  process.exit(2);
}

if (options.peer) process.stdout.write(etcdCaption());
const base: Setup[] = options.peer
  ? [
      { name: PEER, members: 3, partitions: 0 },
      { name: OURS, members: 3, partitions: 1 },
    ]
  : [];
const ours = options.members.map((members): Setup => ({ name: OURS, members, partitions: options.partitions }));
const setups = [...base, ...ours].flatMap((setup): Setup[] => {
  const { against } = options;
  if (against === undefined || setup.partitions === 0) return [setup];
  return [setup, { ...setup, name: OTHER_BUILD, kvd: against }];
});
const profiles = options.profile ? temporaryFolder('profiles') : undefined;
const clusters: { readonly cluster: LimitedCluster; readonly profiles?: string }[] = [];
try {
  for (const [i, setup] of setups.entries()) {
    const into = profiles === undefined || setup.partitions === 0 ? undefined : join(profiles, `${i}`);
    if (into !== undefined) mkdirSync(into);
    clusters.push({
      cluster: await LimitedCluster.start(setup, options, into),
      ...(into !== undefined && { profiles: into }),
    });
  }
  // The machine's speed varies within minutes, so alternate between the clusters to give them the same conditions.
  for (let turn = 0; turn < options.turns; turn++) {
    for (const { cluster } of clusters) await cluster.measure(options.seconds);
    const rates = clusters.map(
      ({ cluster }) => `${cluster.lastPerSecond.toFixed(0)} (${cluster.wakingPerSecond.toFixed(0)})`,
    );
    note(`${turn + 1} of ${options.turns}: ${rates.join(' ')} puts/s (in brackets: before the measurement began)`);
  }
  for (const { cluster, profiles: into } of clusters) {
    if (into === undefined) continue;
    await cluster.stop();
    note(summarizeProfiles(into, cluster.span));
  }
  const results = clusters.map(({ cluster }) => cluster.result);
  process.stdout.write(`${[table(results), '', ...comparison(results)].join('\n')}\n`);
} finally {
  for (const { cluster } of clusters) await cluster.close();
  if (profiles !== undefined) removeFolder(profiles);
}
