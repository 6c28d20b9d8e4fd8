// `npm run bench -- steady`: the memory and CPU time of members under a light load, for any duration. The clusters run at
// the same time, so that a long run need not be repeated for each, and other work on the machine affects them alike.

import { setTimeout as sleep } from 'node:timers/promises';
import { ALLOCATOR_ENVIRONMENT } from '../cli/kvd/allocator.js';
import { Cluster } from '../test/support/harness/cluster.js';
import { benchmark } from './benchmarks.js';
import { etcdVersion } from './clusters/etcd-version.js';
import { clusterOptions, type Server, servers } from './clusters/servers.js';
import { machineCpuUs, processCpuUs, residentBytes } from './measure/cpu.js';
import { note } from './note.js';
import { peer, serverIn, whole } from './options.js';
import { outOption, publishSteady } from './report/publish.js';
import { describeRun } from './report/results.js';
import { SteadyLoad } from './steady/load.js';
import { meanMiB, type Sample, type SteadyResults, steadyTable, summarize } from './steady/results.js';

const SAMPLES_PER_MINUTE = 12;
const RETENTION = '--auto-compaction-retention=2m';

interface Options {
  readonly minutes: number;
  readonly peer: 'etcd' | 'none';
  readonly against?: string;
  readonly allocatorSettings: boolean;
  readonly etcdBuild?: string;
  readonly out?: string;
}

const options = benchmark('steady')
  .option('--minutes <n>', 'length of the load; the figures are those of its second half', whole, 30)
  .option('--peer <name>', "'etcd' compares, 'none' measures only Hexkeep", peer, 'etcd')
  .option('--against <folder>', 'also measure the build in this folder; its figures are not saved', serverIn)
  .option('--no-allocator-settings', "leave out the image's settings for glibc, as an installation with npm does")
  .option('--etcd-build <text>', 'how etcd was built, if that differs from its release; shown beside its version')
  .addOption(outOption([]))
  .addHelpText('after', '\nEach minute adds a line of progress. The exit code is 1 if an operation fails.')
  .parse()
  .opts<Options>();

interface Subject {
  readonly name: string;
  readonly cluster: Cluster;
  readonly load: SteadyLoad;
  readonly samples: Sample[];
}

async function start(server: Server): Promise<Subject> {
  const environment = options.allocatorSettings ? ALLOCATOR_ENVIRONMENT : {};
  const cluster = await Cluster.start({ ...clusterOptions(server), flags: [RETENTION], environment });
  const load = new SteadyLoad(cluster.endpoints, (message) => note(`${server.name}: ${message}\n${cluster.logs()}`));
  await load.start();
  return { name: server.name, cluster, load, samples: [] };
}

function sampleOf({ name, cluster, load }: Subject): Sample {
  const { pids } = cluster;
  if (pids.length < cluster.members.length) throw new Error(`a member of ${name} has stopped\n${cluster.logs()}`);
  const cpuUs = pids.reduce((sum, pid) => sum + processCpuUs(pid), 0);
  return {
    seconds: process.uptime(),
    members: pids.map((pid) => ({ residentBytes: residentBytes(pid), anonymousBytes: residentBytes(pid, 'RssAnon') })),
    cpuUs,
    otherCpuUs: machineCpuUs() - cpuUs,
    operations: load.operations,
    failures: load.failures,
  };
}

function progressOf({ name, samples }: Subject): string {
  const minute = samples.slice(-SAMPLES_PER_MINUTE);
  const [resident, anonymous] = [meanMiB(minute, 'residentBytes'), meanMiB(minute, 'anonymousBytes')].map(Math.round);
  return `${name} ${resident} MiB (${anonymous} anonymous), ${minute.at(-1)?.failures} failures`;
}

const conditions = {
  run: describeRun(),
  ...(options.peer === 'etcd' && { etcd: etcdVersion(), etcdBuild: options.etcdBuild }),
  minutes: options.minutes,
  hasAllocatorSettings: options.allocatorSettings,
};
const subjects: Subject[] = [];
const choice = { peer: options.peer, against: options.against, peerOnly: false, partitions: [], encrypted: false };
for (const server of servers(choice)) subjects.push(await start(server));

for (let minute = 1; minute <= options.minutes; minute++) {
  for (let i = 0; i < SAMPLES_PER_MINUTE; i++) {
    await sleep(60_000 / SAMPLES_PER_MINUTE);
    for (const subject of subjects) subject.samples.push(sampleOf(subject));
  }
  note(`minute ${minute}: ${subjects.map(progressOf).join('; ')}`);
}

const outcomes = Object.fromEntries(subjects.map(({ name, samples }) => [name, summarize(samples)]));
const results: SteadyResults = { ...conditions, outcomes };
process.stdout.write(`${steadyTable(results)}\n`);
if (options.out !== undefined) publishSteady(options.out, results);
for (const { cluster, load } of subjects) {
  if (load.failures > 0) process.exitCode = 1;
  await load[Symbol.asyncDispose]();
  await cluster.close();
}
