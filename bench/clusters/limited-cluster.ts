// A cluster in which every member has the same CPU share and the same number of callers.

import { PartitionsService } from '../../proto/gen/hexkeep.js';
import { KVService } from '../../proto/gen/rpc.js';
import { Cluster } from '../../test/support/harness/cluster.js';
import { sleep, until } from '../../test/support/harness/wait.js';
import { Connection } from '../load/connection.js';
import { measureCpu } from '../measure/cpu.js';
import { percentiles } from '../measure/latencies.js';
import { nowUs, profilingOptions, type Span } from '../measure/profile.js';
import { PEER } from '../measure/result-table.js';
import { measureTraffic, type Traffic } from '../measure/traffic.js';
import { note } from '../note.js';
import { CpuShares } from './cgroup.js';

const VALUE = Buffer.alloc(256, 'v');
/** Number of keys. Each is hashed separately, so all partitions get some. */
const KEYS = 10_000;
const CONNECTIONS_PER_MEMBER = 2;
const WARM_UP_MS_MAX = 240_000;
const PLACED_MS = 40_000;
const FAILED_PAUSE_MS = 100;
const START_MS = 120_000;
/**
 * Unmeasured load at the start of each round, during which queues fill, V8 regrows its heap and state flushes begin.
 */
const ROUND_SETTLE_MS = 7_000;
/**
 * With a few percent of a core, a member stalls for seconds during garbage collection or LevelDB compaction. The
 * default election timeout of one second would turn those stalls into elections. etcd gets the same flags.
 */
export const ELECTION_FLAGS = ['--heartbeat-interval=500', '--election-timeout=5000'];

export interface Setup {
  readonly name: string;
  readonly members: number;
  /** Number of Hexkeep partitions; 0 runs etcd instead of Hexkeep. */
  readonly partitions: number;
  readonly kvd?: string;
}

export interface Load {
  /** Percent of one core for each member. */
  readonly share: number;
  /** Concurrent callers per member. */
  readonly callers: number;
  /** Puts per second sent to each member; undefined: as many as it can handle. */
  readonly rate?: number;
  /** Puts that each member handles before the CPU limit is applied. */
  readonly warmUp: number;
  /** Seconds of load under the CPU limit before the first measurement. */
  readonly settle: number;
}

export interface Result extends Setup {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly cpuUs: number;
  readonly otherCores: number;
  /** Peer traffic and wake-ups per put, summed over all members. */
  readonly traffic: Traffic;
}

/** Sends puts continuously, with the same number of callers for each member. */
class Callers {
  readonly #clients: readonly Connection[];
  readonly #callers: Promise<void>[] = [];
  /** Average interval between the starts of a caller's consecutive puts; 0: no pause. */
  readonly #pauseMs: number;
  #stopped = false;
  latenciesMs: number[] = [];
  failures: string[] = [];

  /** `ratePerMember` is in puts per second; undefined: no rate limit. */
  constructor(endpoints: readonly string[], callersPerMember: number, ratePerMember?: number) {
    this.#pauseMs = ratePerMember === undefined ? 0 : (1_000 * callersPerMember) / ratePerMember;
    this.#clients = endpoints.flatMap((endpoint) =>
      Array.from({ length: CONNECTIONS_PER_MEMBER }, () => new Connection(endpoint)),
    );
    const each = callersPerMember / CONNECTIONS_PER_MEMBER;
    for (const client of this.#clients) for (let i = 0; i < each; i++) this.#callers.push(this.#call(client));
  }

  async #call(client: Connection): Promise<void> {
    while (!this.#stopped) {
      const key = Buffer.from(`scale-${Math.floor(Math.random() * KEYS)}/key`);
      const began = performance.now();
      try {
        await client.unary(KVService.put, { key, value: VALUE });
        this.latenciesMs.push(performance.now() - began);
      } catch (error) {
        this.failures.push((error as Error).message);
        await sleep(FAILED_PAUSE_MS);
      }
      if (this.#pauseMs > 0) await sleep(Math.max(0, 2 * Math.random() * this.#pauseMs - (performance.now() - began)));
    }
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await Promise.all(this.#callers);
    for (const client of this.#clients) client.close();
  }
}

/** Waits until every partition has a leader and its replicas are on their target members. Returns at once for etcd. */
export async function placed(cluster: Cluster): Promise<void> {
  const [first] = cluster.members;
  if (first === undefined || cluster.kind === PEER) return;
  const isPlaced = async (): Promise<boolean> => {
    const { partitions } = await cluster.caller(first).unary(PartitionsService.ring, {}, 2_000);
    return partitions.every(
      (p) => p.leaderMemberId !== 0n && [...p.voters].sort().join() === [...p.target].sort().join(),
    );
  };
  const placing = until(
    'all replicas to be placed',
    async () => (await isPlaced().catch(() => false)) || undefined,
    PLACED_MS,
  );
  await placing.catch((error: unknown) => note(String(error)));
}

export class LimitedCluster {
  readonly setup: Setup;
  /** Time span of the last measurement round. */
  span: Span = { fromUs: 0, toUs: 0 };
  /** Puts per second in the last round. */
  lastPerSecond = 0;
  /** Puts per second in the unmeasured start of the last round, just after the cluster was idle. */
  wakingPerSecond = 0;
  readonly #load: Load;
  readonly #shares: CpuShares;
  readonly #cluster: Cluster;
  readonly #latenciesMs: number[] = [];
  readonly #sums = { seconds: 0, serversUs: 0, otherSeconds: 0, counted: 0, frames: 0, bytes: 0, wakeUps: 0 };

  private constructor(setup: Setup, load: Load, shares: CpuShares, cluster: Cluster) {
    this.setup = setup;
    this.#load = load;
    this.#shares = shares;
    this.#cluster = cluster;
  }

  /**
   * Resolves when the members are warmed up, CPU-limited and idle. `profiles` is a directory for CPU profiles, written
   * on exit.
   */
  static async start(setup: Setup, load: Load, profiles?: string): Promise<LimitedCluster> {
    const { members, partitions, kvd } = setup;
    const shares = new CpuShares(load.share / 100);
    const cluster = await Cluster.create({
      kind: partitions === 0 ? PEER : 'hexkeep',
      size: members,
      flags:
        partitions === 0
          ? ELECTION_FLAGS
          : [`--partitions=${partitions}`, `--replication-factor=${Math.min(3, members)}`, ...ELECTION_FLAGS],
      nodeOptions: profiles === undefined ? [] : profilingOptions(profiles),
      ...(kvd !== undefined && { kvd }),
    });
    const limited = new LimitedCluster(setup, load, shares, cluster);
    try {
      await limited.#start();
      return limited;
    } catch (error) {
      const logs = cluster.logs(1_500);
      await limited.close();
      throw new Error(`${setup.name}: ${(error as Error).message}\n${logs}`, { cause: error });
    }
  }

  async #start(): Promise<void> {
    const { members, endpoints, pids } = this.#cluster;
    for (const member of members) member.start();
    for (const pid of this.#cluster.pids) this.#shares.add(pid);
    await Promise.all(members.map((member) => member.ready(START_MS)));
    await placed(this.#cluster);
    const callers = new Callers(endpoints, this.#load.callers);
    const isWarm = (): true | undefined =>
      callers.latenciesMs.length >= this.#load.warmUp * members.length || undefined;
    await until('servers to be warm', isWarm, WARM_UP_MS_MAX).catch((error: unknown) => note(String(error)));
    for (const pid of this.#cluster.pids) this.#shares.limit(pid);
    // Let V8 compile the code paths that only run under the CPU limit, and the metrics endpoint.
    await measureTraffic(endpoints, pids).then((traffic) => traffic());
    await sleep(this.#load.settle * 1_000);
    await callers.stop();
  }

  /** Runs one measurement round. The other clusters are idle meanwhile. */
  async measure(seconds: number): Promise<void> {
    const { endpoints, pids } = this.#cluster;
    // Metrics are scraped only before and after the load, because a scrape takes CPU time from the member.
    const traffic = await measureTraffic(endpoints, pids);
    const callers = new Callers(endpoints, this.#load.callers, this.#load.rate);
    await sleep(ROUND_SETTLE_MS);
    const before = callers.latenciesMs.length;
    this.wakingPerSecond = (1_000 * before) / ROUND_SETTLE_MS;
    callers.failures = [];
    callers.latenciesMs = [];
    const fromUs = nowUs();
    const stop = measureCpu(pids);
    await sleep(seconds * 1_000);
    const cpu = stop();
    this.span = { fromUs, toUs: nowUs() };
    this.lastPerSecond = callers.latenciesMs.length / cpu.seconds;
    for (const ms of callers.latenciesMs) this.#latenciesMs.push(ms);
    await callers.stop();
    const { frames, bytes, wakeUps } = await traffic();
    const sums = this.#sums;
    sums.counted += before + callers.latenciesMs.length;
    sums.seconds += cpu.seconds;
    sums.serversUs += cpu.serversUs;
    sums.otherSeconds += cpu.otherCores * cpu.seconds;
    sums.frames += frames;
    sums.bytes += bytes;
    sums.wakeUps += wakeUps;
    const { failures } = callers;
    if (failures.length > 0) note(`${this.setup.name}: ${failures.length} puts failed: ${failures[0]}`);
  }

  /** The result over all rounds. */
  get result(): Result {
    const { seconds, serversUs, otherSeconds, counted, frames, bytes, wakeUps } = this.#sums;
    const { p50, p99 } = percentiles(this.#latenciesMs);
    const done = this.#latenciesMs.length;
    return {
      ...this.setup,
      perSecond: done / seconds,
      p50Ms: p50,
      p99Ms: p99,
      cpuUs: serversUs / done,
      otherCores: otherSeconds / seconds,
      traffic: { frames: frames / counted, bytes: bytes / counted, wakeUps: wakeUps / counted },
    };
  }

  /**
   * Shuts down gracefully so that profiles are written. The CPU limit is lifted first, or the shutdown would time out.
   */
  async stop(): Promise<void> {
    for (const pid of this.#cluster.pids) this.#shares.free(pid);
    await Promise.all(this.#cluster.members.map((member) => member.stop()));
  }

  async close(): Promise<void> {
    await this.#cluster.close();
    await this.#shares.close();
  }
}
