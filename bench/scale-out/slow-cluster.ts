// A cluster on slow machines, with its data and its clients. It serves all workloads, one after the other.

import { mkdirSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { Cluster } from '../../test/support/harness/cluster.js';
import { clusterOptions, type Server } from '../clusters/servers.js';
import { randomBelow } from '../load/data.js';
import { measureCpu } from '../measure/cpu.js';
import { summarizeProfiles } from '../measure/profile.js';
import { Callers, type Interval } from './callers.js';
import { type LoadClient, libraryClient, type StockClient, stockClient } from './clients.js';
import { AGENT_OPTION, Agent, emulatedMachines, type Machines, machinesWithQuotas } from './machines.js';
import type { Options } from './options.js';
import { rolesOf, START_MS, untilSettled } from './placement.js';
import type { Part, Sample } from './results.js';
import { sampleOf } from './sample.js';
import { realMs } from './slow-clock.js';
import { Watchers } from './watchers.js';
import { type Cell, callersOf, ROUTING_RULES, type Workload, writeCells } from './workloads.js';

const REPLICAS = 3;
/** Under a quota, a garbage collection can take seconds, which must not cause an election. */
const ELECTION_FLAGS = ['--heartbeat-interval=500', '--election-timeout=5000'];
/** Most later workloads share their code with the first, and get this fraction of its warm-up. */
const LATER_WARM_UP = 0.2;

export interface Setup {
  readonly part: Part;
  readonly server: Server;
  readonly members: number;
}

function flagsOf({ part, server, members }: Setup, options: Options): string[] {
  const timing = part === 'quotas' ? ELECTION_FLAGS : [];
  if (server.kind === 'etcd') return timing;
  const partitions = options.partitions ?? (members < 2 * REPLICAS ? 'auto' : Math.floor(members / REPLICAS));
  const replicas = partitions === 1 ? [] : [`--replication-factor=${Math.min(REPLICAS, members)}`];
  return [
    `--partitions=${partitions}`,
    ...replicas,
    `--routing-rules=${ROUTING_RULES}`,
    '--auto-split=false',
    ...timing,
  ];
}

export class SlowCluster {
  readonly setup: Setup;
  readonly #options: Options;
  readonly #cluster: Cluster;
  readonly #agents: readonly Agent[];
  #machines!: Machines;
  #stock!: StockClient;
  #library: LoadClient | undefined;
  #watchers: Watchers | undefined;
  #cells: readonly Cell[] = [];
  #isWarm = false;

  private constructor(setup: Setup, options: Options, cluster: Cluster) {
    this.setup = setup;
    this.#options = options;
    this.#cluster = cluster;
    this.#agents = cluster.kind === 'etcd' ? [] : cluster.members.map((member) => new Agent(member, cluster));
  }

  static async start(setup: Setup, options: Options): Promise<SlowCluster> {
    const layout = { size: setup.members, flags: flagsOf(setup, options), nodeOptions: [AGENT_OPTION] };
    const slow = new SlowCluster(setup, options, await Cluster.create({ ...clusterOptions(setup.server), ...layout }));
    try {
      await slow.#start();
      return slow;
    } catch (error) {
      await slow.close();
      throw error;
    }
  }

  async #start(): Promise<void> {
    const { members, endpoints, kind } = this.#cluster;
    for (const member of members) member.start();
    const create = this.setup.part === 'quotas' ? machinesWithQuotas : emulatedMachines;
    this.#machines = create(this.#agents, 100 / this.#options.share, this.#cluster.pids);
    await Promise.all(members.map((member) => member.ready(START_MS)));
    this.#stock = stockClient(endpoints);
    if (kind === 'hexkeep') await untilSettled(this.#stock);
    await this.#machines.release();
    this.#cells = await writeCells(this.#stock);
  }

  /** Runs the workload without a CPU limit, until V8 has compiled it and the leaders have moved. Then applies the limit. */
  async prepare(workload: Workload): Promise<void> {
    const { server, members } = this.setup;
    await this.#machines.release();
    try {
      if (workload.client === 'library')
        this.#library ??= await libraryClient(this.#cluster.endpoints, clusterOptions(server).kvd as string);
      this.#watchers?.close();
      this.#watchers = workload.isWatched === true ? new Watchers() : undefined;
      await this.#watchers?.open(this.#stock, this.#cells);
      const each = this.#options.warmUp * (workload.load ?? 1);
      const isWarm = this.#isWarm && workload.hasOwnCode !== true;
      // etcd compiles nothing, and only has to grow its heap and its file.
      const count = server.kind === 'etcd' ? each * LATER_WARM_UP : each * members * (isWarm ? LATER_WARM_UP : 1);
      await this.#underLoad(workload, undefined, (callers) => callers.until(() => callers.finished.length >= count));
      this.#isWarm = true;
    } finally {
      await this.#machines.limit();
    }
  }

  async #underLoad<T>(
    workload: Workload,
    rate: number | undefined,
    work: (callers: Callers) => Promise<T>,
  ): Promise<T> {
    const client = workload.client === 'stock' ? this.#stock : (this.#library as LoadClient);
    const request = (): Promise<unknown> => {
      const cell = this.#cells[randomBelow(this.#cells.length)] as Cell;
      return workload.request(client, cell.keys[randomBelow(cell.keys.length)] as Buffer, cell);
    };
    const each = callersOf(workload, this.#options.callers);
    const callers = new Callers(each * this.setup.members, request, rate === undefined ? 0 : (1_000 * each) / rate);
    const result = await work(callers).finally(() => callers.stop());
    await this.#watchers?.expectEvents(callers.finished.length);
    return result;
  }

  /** One run of the workload that was prepared last. */
  async measure(workload: Workload): Promise<Sample> {
    const { seconds, settle, share, rate } = this.#options;
    const observed = await this.#underLoad(workload, rate, async (callers) => {
      const startMs = realMs();
      await callers.until(() => realMs() >= startMs + 1_000 * settle && callers.isPast(startMs));
      const stopCpu = measureCpu(this.#cluster.pids);
      const fromMs = realMs();
      const before = await this.#machines.read();
      await callers.until(() => realMs() >= fromMs + 1_000 * seconds);
      const interval: Interval = [fromMs, realMs()];
      const after = await this.#machines.read();
      const cpu = stopCpu();
      // The last requests of the interval would be faster if the load ended now.
      await callers.until(() => callers.isPast(interval[1]));
      return { before, after, cpu, interval, requests: callers.finished };
    });
    const roles = this.#cluster.kind === 'etcd' ? [] : await rolesOf(this.#cluster, this.#stock);
    return sampleOf({ ...observed, roles, slowdown: 100 / share, cores: availableParallelism() });
  }

  /** Repeats the runs with a profiler, and writes each member's profile and a summary into `folder`. */
  async profile(workload: Workload, folder: string): Promise<void> {
    mkdirSync(folder, { recursive: true });
    await Promise.all(this.#agents.map((agent) => agent.send({ do: 'start-profile' })));
    for (let run = 0; run < this.#options.runs; run++) await this.measure(workload);
    const roles = await rolesOf(this.#cluster, this.#stock);
    const fileOf = (i: number): string => join(folder, `${roles[i]}-n${i + 1}.cpuprofile`);
    await Promise.all(this.#agents.map((agent, i) => agent.send({ do: 'save-profile', file: fileOf(i) })));
    writeFileSync(join(folder, 'summary.txt'), summarizeProfiles(folder));
  }

  /** It also cleans up after a start that has failed halfway. */
  async close(): Promise<void> {
    this.#library?.close();
    this.#stock?.close();
    await this.#cluster.close();
    await this.#machines?.close();
  }
}
