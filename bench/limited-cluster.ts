// A cluster whose members each have the same share of one core, and as many callers as the others.

import { PartitionsService } from '../proto/gen/hexkeep.js';
import { KVService } from '../proto/gen/rpc.js';
import { Cluster } from '../test/harness/cluster.js';
import { sleep, until } from '../test/harness/wait.js';
import { CpuShares } from './cgroup.js';
import { measureCpu } from './cpu.js';
import { percentiles } from './latencies.js';
import { nowUs, profilingOptions, type Span } from './profile.js';
import { PEER } from './table.js';
import { measureTraffic, type Traffic } from './traffic.js';
import { UnaryClient } from './unary-client.js';

const VALUE = Buffer.alloc(256, 'v');
/** Each has a slot of its own, so that all partitions get some. */
const KEYS = 10_000;
const CONNECTIONS_PER_MEMBER = 2;
const WARM_UP_MS_MAX = 240_000;
const PLACED_MS = 40_000;
const FAILED_PAUSE_MS = 100;
const START_MS = 120_000;
/** Of each turn, before it is measured: queues fill up, V8 gets back the memory that it gave away, and states begin to be written. */
const TURN_SETTLE_MS = 7_000;
/**
 * With a few per cent of a core a member stands still for seconds when it collects garbage or merges tables. The default of one
 * second would make that an election, and the measurement one of elections. etcd has the same.
 */
const ELECTION_FLAGS = ['--heartbeat-interval=500', '--election-timeout=5000'];

export const note = (text: string): void => void process.stderr.write(`${text}\n`);

export interface Setup {
  readonly name: string;
  readonly members: number;
  /** 0: etcd. */
  readonly partitions: number;
  readonly kvd?: string;
}

export interface Load {
  /** Of one core, for each member. */
  readonly share: number;
  /** At each member. */
  readonly callers: number;
  /** Puts a second that each member is asked for; undefined: as many as it answers. */
  readonly rate?: number;
  /** Puts that each member answers before the limit begins. */
  readonly warmUp: number;
  /** Seconds with the limit before the first measurement. */
  readonly settle: number;
}

export interface Result extends Setup {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly cpuUs: number;
  readonly otherCores: number;
  /** Of one put, by all members together. */
  readonly traffic: Traffic;
}

/** Puts without a pause, by the same number of callers at each member. */
class Callers {
  readonly #clients: readonly UnaryClient[];
  readonly #callers: Promise<void>[] = [];
  /** From the beginning of a caller's put to that of its next. */
  readonly #pauseMs: number;
  #stopped = false;
  latenciesMs: number[] = [];
  failures: string[] = [];

  /** `ratePerMember`: puts a second; undefined: without a pause. */
  constructor(endpoints: readonly string[], callersPerMember: number, ratePerMember?: number) {
    this.#pauseMs = ratePerMember === undefined ? 0 : (1_000 * callersPerMember) / ratePerMember;
    this.#clients = endpoints.flatMap((endpoint) =>
      Array.from({ length: CONNECTIONS_PER_MEMBER }, () => new UnaryClient(endpoint)),
    );
    const each = callersPerMember / CONNECTIONS_PER_MEMBER;
    for (const client of this.#clients) for (let i = 0; i < each; i++) this.#callers.push(this.#call(client));
  }

  async #call(client: UnaryClient): Promise<void> {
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

/** Every partition where it belongs, with a leader: as it is soon after the start. */
async function placed(cluster: Cluster): Promise<void> {
  const [first] = cluster.members;
  if (first === undefined || cluster.kind === PEER) return;
  const isPlaced = async (): Promise<boolean> => {
    const { partitions } = await cluster.caller(first).unary(PartitionsService.ring, {}, 2_000);
    return partitions.every(
      (p) => p.leaderMemberId !== 0n && [...p.voters].sort().join() === [...p.target].sort().join(),
    );
  };
  const placing = until(
    'replicas in their places',
    async () => (await isPlaced().catch(() => false)) || undefined,
    PLACED_MS,
  );
  await placing.catch((error: unknown) => note(String(error)));
}

export class LimitedCluster {
  readonly setup: Setup;
  /** The last turn. */
  span: Span = { fromUs: 0, toUs: 0 };
  /** In the last turn. */
  lastPerSecond = 0;
  /** Before that, after its rest. */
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

  /** Resolves when its members are warm, have their limits, and rest. `profiles`: a folder for what they write at the end. */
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
    // What runs otherwise than without the limit is compiled: the first reading of metrics, too.
    await measureTraffic(endpoints, pids).then((traffic) => traffic());
    await sleep(this.#load.settle * 1_000);
    await callers.stop();
  }

  /** One turn. Others rest meanwhile. */
  async measure(seconds: number): Promise<void> {
    const { endpoints, pids } = this.#cluster;
    // Before and after the load: to tell its metrics keeps a member from its work.
    const traffic = await measureTraffic(endpoints, pids);
    const callers = new Callers(endpoints, this.#load.callers, this.#load.rate);
    await sleep(TURN_SETTLE_MS);
    const before = callers.latenciesMs.length;
    this.wakingPerSecond = (1_000 * before) / TURN_SETTLE_MS;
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

  /** Of all turns. */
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

  /** In an orderly way, so that profiles are written: that takes more than the share allows in time. */
  async stop(): Promise<void> {
    for (const pid of this.#cluster.pids) this.#shares.free(pid);
    await Promise.all(this.#cluster.members.map((member) => member.stop()));
  }

  async close(): Promise<void> {
    await this.#cluster.close();
    await this.#shares.close();
  }
}
