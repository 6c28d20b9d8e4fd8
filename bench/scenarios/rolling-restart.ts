// Measures what etcd's Go client sees, on all endpoints and under a steady load, while the members of a warm cluster
// are restarted one after the other.

import { limits } from '../../src/limits.js';
import { removeFolder, temporaryFolder } from '../../test/support/harness/cleanup.js';
import { Cluster } from '../../test/support/harness/cluster.js';
import type { Member } from '../../test/support/harness/member.js';
import { sleep } from '../../test/support/harness/wait.js';
import { benchmark } from '../benchmarks.js';
import { clusterOptions, type Server } from '../clusters/servers.js';
import { GoLoad, type GoProgram, goProgram } from '../load/go-load.js';
import { formatNumber } from '../measure/result-table.js';
import {
  compareServers,
  type Figures,
  type SideBySideOptions,
  START_MS,
  untilHealthy,
  withSideBySide,
} from '../measure/side-by-side.js';
import { note } from '../note.js';
import { positive, whole } from '../options.js';

const KEYS = 10_000;
const VALUE_BYTES = 1_024;
/** Transfers ignore the last second for which a member is cold. */
const WARM_UP_SECONDS = limits.coldAfterStartMs / 1_000 - 1;

interface Options extends SideBySideOptions {
  readonly rate: number;
  readonly clients: number;
  readonly warmUp: number;
  readonly pause: number;
}

const options = withSideBySide(benchmark('rolling-restart'))
  .option('--rate <n>', 'puts of 1 kB a second', positive, 1_000)
  .option('--clients <n>', 'clients, each with a connection to every member', whole, 10)
  .option('--warm-up <seconds>', 'length of the load before the restarts', positive, WARM_UP_SECONDS)
  .option('--pause <seconds>', 'wait after a member is healthy, in which clients return to it', positive, 1.5)
  .parse()
  .opts<Options>();

/** The term that the status reports. It also counts an election that nobody has won. */
const termOf = async (cluster: Cluster): Promise<number> =>
  Number((await cluster.status(await cluster.leader(START_MS), START_MS)).raftTerm);

/** The leader goes first, so that every run has the same order, and leadership has to move at least twice. */
async function restartAll(cluster: Cluster, leader: Member): Promise<void> {
  for (const member of new Set([leader, ...cluster.members])) {
    const stopMs = performance.now();
    await member.stop();
    const startMs = performance.now();
    member.start();
    await untilHealthy(member);
    const [stopping, starting] = [startMs - stopMs, performance.now() - startMs].map(formatNumber);
    note(`${member.name} stopped in ${stopping} ms, and was healthy ${starting} ms later`);
    await sleep(options.pause * 1_000);
  }
}

async function run(server: Server, program: GoProgram): Promise<Figures> {
  const cluster = await Cluster.create(clusterOptions(server));
  const load = new GoLoad(program);
  const begin = { name: 'begin', perSecond: options.rate, keys: KEYS, valueBytes: VALUE_BYTES } as const;
  try {
    await cluster.startAll(START_MS);
    await load.send({ endpoints: cluster.endpoints, connections: options.clients });
    await load.send(begin);
    await sleep(options.warmUp * 1_000);
    await load.send({ name: 'end' });
    const [leader, term] = [await cluster.leader(START_MS), await termOf(cluster)];

    await load.send(begin);
    const startMs = performance.now();
    await restartAll(cluster, leader);
    const seconds = (performance.now() - startMs) / 1_000;
    const { p50Ms, p99Ms, slowestMs = 0, failed = 0 } = await load.send({ name: 'end' });
    return {
      'p50 ms': p50Ms,
      'p99 ms': p99Ms,
      'slowest ms': slowestMs,
      'failed requests': failed,
      'leader changes': (await termOf(cluster)) - term,
      'duration s': seconds,
    };
  } catch (error) {
    throw new Error(`${server.name}: ${(error as Error).message}\n${cluster.logs()}`, { cause: error });
  } finally {
    await load.close();
    await cluster.close();
  }
}

const folder = temporaryFolder('go-load');
try {
  const program = goProgram(folder);
  process.stdout.write(`The client is etcd's Go client ${program.version}.\n`);
  await compareServers(options, (server) => run(server, program));
} finally {
  removeFolder(folder);
}
