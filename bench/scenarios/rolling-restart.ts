// Measures what etcd's Go client sees, on all endpoints and under a steady load, while the members of a warm cluster
// are restarted one after the other.

import { limits } from '../../src/limits.js';
import { removeFolder, temporaryFolder } from '../../test/support/harness/cleanup.js';
import { Cluster } from '../../test/support/harness/cluster.js';
import type { Member } from '../../test/support/harness/member.js';
import { sleep, until } from '../../test/support/harness/wait.js';
import { benchmark } from '../benchmarks.js';
import { etcdCaption } from '../clusters/etcd-version.js';
import { clusterOptions, type Server, servers } from '../clusters/servers.js';
import { GoLoad, type GoProgram, goProgram } from '../load/go-load.js';
import { medians } from '../measure/medians.js';
import { formatNumber } from '../measure/result-table.js';
import { note } from '../note.js';
import { counts, peer, positive, serverIn, whole } from '../options.js';

const KEYS = 10_000;
const VALUE_BYTES = 1_024;
const START_MS = 120_000;
const HEALTH_POLL_MS = 100;
/** Transfers ignore the last second for which a member is cold. */
const WARM_UP_SECONDS = limits.coldAfterStartMs / 1_000 - 1;

interface Options {
  readonly runs: number;
  readonly rate: number;
  readonly clients: number;
  readonly warmUp: number;
  readonly pause: number;
  readonly partitions: readonly number[];
  readonly against?: string;
  readonly peer: 'etcd' | 'none';
}

const options = benchmark('rolling-restart')
  .option('--runs <n>', 'runs for each server; the medians are reported', whole, 1)
  .option('--rate <n>', 'puts of 1 kB a second', positive, 1_000)
  .option('--clients <n>', 'clients, each with a connection to every member', whole, 10)
  .option('--warm-up <seconds>', 'length of the load before the restarts', positive, WARM_UP_SECONDS)
  .option('--pause <seconds>', 'wait after a member is healthy, in which clients return to it', positive, 1.5)
  .option('--partitions <counts>', 'partition counts to measure Hexkeep with (default: automatic)', counts, [])
  .option('--against <folder>', 'also measure the build in this folder, for comparison', serverIn)
  .option('--peer <name>', "'etcd' compares, 'none' measures only Hexkeep", peer, 'etcd')
  .parse()
  .opts<Options>();

const COLUMNS = {
  p50Ms: 'p50 ms',
  p99Ms: 'p99 ms',
  slowestMs: 'slowest ms',
  failed: 'failed requests',
  leaderChanges: 'leader changes',
  seconds: 'duration s',
} as const;

type Result = Readonly<Record<keyof typeof COLUMNS, number>>;

async function isHealthy({ endpoint }: Member): Promise<boolean> {
  try {
    const response = await fetch(`http://${endpoint}/health`, { signal: AbortSignal.timeout(START_MS) });
    await response.arrayBuffer();
    return response.ok;
  } catch {
    return false;
  }
}

/** The term that the status reports. It also counts an election that nobody has won. */
const termOf = async (cluster: Cluster): Promise<number> =>
  Number((await cluster.status(await cluster.leader(), START_MS)).raftTerm);

/** The leader goes first, so that every run has the same order, and leadership has to move at least twice. */
async function restartAll(cluster: Cluster, leader: Member): Promise<void> {
  for (const member of new Set([leader, ...cluster.members])) {
    const stopMs = performance.now();
    await member.stop();
    const startMs = performance.now();
    member.start();
    await until(`${member.name} to be healthy`, () => isHealthy(member), START_MS, HEALTH_POLL_MS);
    const [stopping, starting] = [startMs - stopMs, performance.now() - startMs].map(formatNumber);
    note(`${member.name} stopped in ${stopping} ms, and was healthy ${starting} ms later`);
    await sleep(options.pause * 1_000);
  }
}

async function run(server: Server, program: GoProgram): Promise<Result> {
  const cluster = await Cluster.create(clusterOptions(server));
  const load = new GoLoad(program);
  const begin = { name: 'begin', perSecond: options.rate, keys: KEYS, valueBytes: VALUE_BYTES } as const;
  try {
    await cluster.startAll(START_MS);
    await load.send({ endpoints: cluster.endpoints, connections: options.clients });
    await load.send(begin);
    await sleep(options.warmUp * 1_000);
    const [leader, term] = [await cluster.leader(), await termOf(cluster)];
    await load.send({ name: 'end' });

    await load.send(begin);
    const startMs = performance.now();
    await restartAll(cluster, leader);
    const seconds = (performance.now() - startMs) / 1_000;
    const { p50Ms, p99Ms, slowestMs = 0, failed = 0 } = await load.send({ name: 'end' });
    return { p50Ms, p99Ms, slowestMs, failed, leaderChanges: (await termOf(cluster)) - term, seconds };
  } catch (error) {
    throw new Error(`${server.name}: ${(error as Error).message}\n${cluster.logs()}`, { cause: error });
  } finally {
    await load.close();
    await cluster.close();
  }
}

const line = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;

function row({ name }: Server, result: Result): string {
  const figures = (Object.keys(COLUMNS) as (keyof Result)[]).map((column) => result[column]);
  return line([name, ...figures.map((n) => (Number.isInteger(n) ? String(n) : formatNumber(n)))]);
}

const caption = options.peer === 'etcd' ? etcdCaption() : '';
const partitions = options.partitions.map(String);
const compared = servers({ ...options, against: options.against, partitions, peerOnly: false, encrypted: false });
const results = new Map(compared.map((server): [Server, Result[]] => [server, []]));
const folder = temporaryFolder('go-load');
try {
  const program = goProgram(folder);
  // The servers alternate, so that a change in the machine's speed affects them alike.
  for (let i = 1; i <= options.runs; i++) {
    for (const [server, runs] of results) {
      const result = await run(server, program);
      runs.push(result);
      note(`run ${i}: ${row(server, result)}`);
    }
  }
  const titles = Object.values(COLUMNS);
  const rows = [...results].map(([server, runs]) => row(server, medians(runs)));
  const table = [line(['server', ...titles]), line(['---', ...titles.map(() => '---:')]), ...rows];
  process.stdout.write(`${caption}The client is etcd's Go client ${program.version}.\n\n${table.join('\n')}\n`);
} finally {
  removeFolder(folder);
}
