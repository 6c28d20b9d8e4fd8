// Kubernetes-shaped load on members with a CPU limit. Lets Hexkeep divide the resource types by itself if it has enough
// members, and then measures it beside etcd.

import { Option } from 'commander';
import { PartitionsService, RoutingService } from '../../proto/gen/hexkeep.js';
import { limits } from '../../src/limits.js';
import { formatRules } from '../../src/placement/routing/routing-rules.js';
import { Cluster } from '../../test/support/harness/cluster.js';
import { sleep } from '../../test/support/harness/wait.js';
import { benchmark } from '../benchmarks.js';
import { CpuShares } from '../clusters/cgroup.js';
import { etcdCaption } from '../clusters/etcd-version.js';
import { clusterOptions, ETCD, HEXKEEP, type Server } from '../clusters/servers.js';
import { COMPACTION_SECONDS, RESOURCE_TYPES, ResourceLoad } from '../load/resources.js';
import { measureCpu } from '../measure/cpu.js';
import { OTHER_CORES_MAX } from '../measure/measure.js';
import { note } from '../note.js';
import { positive, whole } from '../options.js';

const START_MS = 60_000;
const CALL_MS = 20_000;
const ROUND_SECONDS = 5;
/** Load before the members are limited to their share. */
const WARM_UP_SECONDS = 5;
/** The first compaction that removes history starts after two periods. */
const STEADY_SECONDS = 2 * COMPACTION_SECONDS;

const SERVERS = {
  default: HEXKEEP,
  unsplit: { ...HEXKEEP, name: `${HEXKEEP.name} --auto-split=false`, flags: ['--auto-split=false'] },
  etcd: ETCD,
} as const;

const options = benchmark('kubernetes')
  .option('--members <n>', 'members of each cluster', whole, 6)
  .option('--replication-factor <n>', 'replicas of a Hexkeep partition', whole, limits.replicationFactorDefault)
  .option('--share <percent>', 'share of one core for each member', positive, 25)
  .option('--callers <n>', 'requests in flight', positive, 60)
  .option('--pods <n>', 'number of pods', positive, 2_000)
  .option('--periods <n>', `duration of a measurement, in compaction periods of ${COMPACTION_SECONDS} s`, positive, 2)
  .option('--grow <seconds>', 'longest time to wait for the resource types to separate', positive, 240)
  .addOption(new Option('--only <server>', 'measure one server').choices(Object.keys(SERVERS)))
  .parse()
  .opts<{
    members: number;
    replicationFactor: number;
    share: number;
    callers: number;
    pods: number;
    periods: number;
    grow: number;
    only?: string;
  }>();
if ((options.only ?? 'etcd') === 'etcd') process.stdout.write(etcdCaption());

/** The partitions that the automatic splits lead to. Each needs members of its own. */
const partitions = Math.min(RESOURCE_TYPES.length, Math.floor(options.members / options.replicationFactor));

const rows = [
  '| server | partitions of pods, leases, events | writes/s | p50 ms | p99 ms | watch lag, events | failed |',
  '| --- | --- | ---: | ---: | ---: | ---: | ---: |',
];

/** The partition of each resource type. */
async function homesOf(cluster: Cluster): Promise<number[]> {
  const caller = cluster.caller(await cluster.leader());
  const locate = RESOURCE_TYPES.map(({ keys }) => caller.unary(PartitionsService.locate, { key: keys.at(0) }, CALL_MS));
  return (await Promise.all(locate)).map(({ partition }) => partition);
}

interface Routing {
  readonly text: string;
  readonly isMoving: boolean;
  readonly isSeparated: boolean;
}

async function routingOf(cluster: Cluster): Promise<Routing> {
  const caller = cluster.caller(await cluster.leader());
  const { rules } = await caller.unary(RoutingService.list, {}, CALL_MS);
  const { keyMove } = await caller.unary(PartitionsService.list, {}, CALL_MS);
  const [homes, isMoving] = [await homesOf(cluster), keyMove !== undefined];
  const text = `rules: ${formatRules(rules)}; partitions: ${homes.join(', ')}${isMoving ? '; keys are moving' : ''}`;
  return { text, isMoving, isSeparated: !isMoving && new Set(homes).size >= partitions };
}

/** Runs `work`, and adds the requests that complete meanwhile to the table. */
async function measure(name: string, cluster: Cluster, load: ResourceLoad, work: () => Promise<void>): Promise<void> {
  const stop = measureCpu(cluster.pids);
  load.take();
  await work();
  const { perSecond, p50Ms, p99Ms, watchLag, failures } = load.take();
  const { otherCores } = stop();
  const noisy = otherCores > OTHER_CORES_MAX ? ` (others took ${otherCores.toFixed(1)} cores)` : '';
  const homes = cluster.kind === 'hexkeep' ? (await homesOf(cluster)).join(', ') : '–';
  const figures = [
    Math.round(perSecond).toLocaleString('en-US'),
    p50Ms.toFixed(0),
    p99Ms.toFixed(0),
    watchLag,
    failures.length,
  ];
  rows.push(`| ${name}${noisy} | ${homes} | ${figures.join(' | ')} |`);
  note(`${rows.at(-1)} ${failures[0] ?? ''}`);
}

/** Keeps up the load until `isDone`, or until it has run for `--grow` seconds. */
async function grow(cluster: Cluster, load: ResourceLoad, isDone: (routing: Routing) => boolean): Promise<void> {
  let last = '';
  while (load.seconds < options.grow) {
    await sleep(ROUND_SECONDS * 1_000);
    const routing = await routingOf(cluster);
    if (routing.text !== last) note(`after ${Math.round(load.seconds)} s of load: ${routing.text}`);
    last = routing.text;
    if (isDone(routing)) return;
  }
}

async function run(server: Server): Promise<void> {
  const shares = new CpuShares(options.share / 100);
  const factor = server === ETCD ? [] : [`--replication-factor=${options.replicationFactor}`];
  const flags = [...server.flags, ...factor];
  const cluster = await Cluster.create({ ...clusterOptions(server), flags, size: options.members });
  let load: ResourceLoad | undefined;
  try {
    for (const member of cluster.members) member.start();
    for (const pid of cluster.pids) shares.add(pid);
    await Promise.all(cluster.members.map((member) => member.ready(START_MS)));
    const started = await ResourceLoad.start(cluster.endpoints, options.callers, options.pods);
    load = started;
    await sleep(WARM_UP_SECONDS * 1_000);
    for (const pid of cluster.pids) shares.limit(pid);
    // Whole periods, so that every measurement includes the same number of compactions.
    const steady = (): Promise<void> => sleep(options.periods * COMPACTION_SECONDS * 1_000);
    if (server === SERVERS.default && partitions > 1) {
      await grow(cluster, started, ({ isMoving }) => isMoving);
      const separate = (): Promise<void> => grow(cluster, started, ({ isSeparated }) => isSeparated);
      await measure(`${server.name}, while keys move`, cluster, started, separate);
      await measure(`${server.name}, afterwards`, cluster, started, steady);
      if (new Set(await homesOf(cluster)).size < partitions) {
        note(`the resource types are still in fewer than ${partitions} partitions`);
        process.exitCode = 1;
      }
    } else {
      await sleep(Math.max(0, STEADY_SECONDS - started.seconds) * 1_000);
      await measure(server.name, cluster, started, steady);
    }
    await started.finish();
  } catch (error) {
    throw new Error(`${server.name}: ${(error as Error).message}\n${cluster.logs(500)}`, { cause: error });
  } finally {
    load?.close();
    await cluster.close();
    await shares.close();
  }
}

try {
  await new CpuShares(options.share / 100).close();
} catch (error) {
  note(`this benchmark needs control groups, as root on Linux: ${(error as Error).message}`);
  process.exit(2);
}
for (const [name, server] of Object.entries(SERVERS)) if ((options.only ?? name) === name) await run(server);
process.stdout.write(`${rows.join('\n')}\n`);
