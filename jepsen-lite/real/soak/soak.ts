// A long test of one cluster with every feature enabled. It runs in rounds, each with its own workloads and history, so
// that the memory of this process does not grow. Between rounds it checks the backup and samples costs and resources.

import { cpSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { type SMALLEST_SIZES, sizesFor } from '../../../cli/kvd/memory-limit.js';
import { Client, type ConnectionOptions, prefixEnd } from '../../../src/client/index.js';
import { MiB } from '../../../src/constants/units.js';
import { limits } from '../../../src/limits.js';
import type { RunResult } from '../../report/types.js';
import { SimRandom } from '../../runtime/random.js';
import { backup } from '../../workloads/backup.js';
import { RECIPE_WORKLOADS, WORKLOADS } from '../../workloads/index.js';
import { cells } from '../../workloads/model/profiles.js';
import { settled } from '../../workloads/operate.js';
import { regions } from '../../workloads/regions.js';
import type { Workload } from '../../workloads/types.js';
import { REAL_FAULTS, type RealFaultKind } from '../faults.js';
import { TemporaryFolder } from '../leftovers.js';
import { type LocalTarget, localTarget } from '../local-target.js';
import { runRound } from '../run.js';
import { possibleFaults } from '../target.js';
import { sleep } from '../wait.js';
import { type Availability, availability, type Probe, probing } from './availability.js';
import { RETENTION_MS, type Recorded, SoakBackup } from './backup.js';
import { costs, measure, type Slices } from './cost.js';
import { Dispatcher, revoke } from './dispatcher.js';
import { median } from './flatness.js';
import { type Elections, Incidents } from './incidents.js';
import { type Memory, Monitor, memory, type Second, starvedMs } from './monitor.js';
import { refill } from './refill.js';
import { type Details, detailsOf, resources } from './resources.js';
import { rides } from './rides.js';
import { type Figures, type Trend, Trends } from './trends.js';
import { lastingValues, VALUES_PREFIX } from './values.js';

const FLAGS = [
  '--auto-compaction-retention=30s',
  // A short Raft log reaches its final size early, and members that were down catch up from snapshots.
  '--snapshot-count=1000',
  '--snapshot-catchup-entries=100',
];
/** After the first quarter this member is never restarted or defragmented, so that its leaks add up. */
const SPARED = 'n1';
const FAULT_PAUSE_MS = 7_000;
/** The first part of each round, in which no fault may cause an election. */
const CALM_SHARE = 1 / 3;
const STATUS_EVERY_MS = 500;
const RESTORE_EVERY_ROUNDS = 5;
/** Shorter leases could expire while a state is recorded or compared. */
const KEPT_TTL_SECONDS_MIN = 600;
const CALL_MS = 20_000;

/** `backup` needs the role root, and `regions` the simulator. */
const GENERAL = [...WORKLOADS, cells].filter((workload) => workload !== backup);
const RECIPES = RECIPE_WORKLOADS.filter((workload) => workload !== regions);

/** Samples are comparable only while the members stay the same, and each has a replica of every partition. */
const keepsReplicas = (kind: RealFaultKind): boolean =>
  kind === 'maintain' ||
  !(REAL_FAULTS[kind].needs === 'machines' || ['refactor', 'moveReplica', 'moveBoth'].includes(kind));

/** The most that a member's caches and write buffers can hold of the partitions' values. */
function cacheBytes({ partitions, memoryLimitMib }: SoakOptions): number {
  const { stateCacheBytes, stateWriteBufferBytes, mvccCacheBytesMax, logCacheBytesMax } = sizesFor(
    memoryLimitMib * MiB,
  ) as Record<keyof typeof SMALLEST_SIZES, number>;
  const shared = stateCacheBytes + 2 * stateWriteBufferBytes + limits.spareCacheFactor * mvccCacheBytesMax;
  return shared + partitions * (mvccCacheBytesMax + logCacheBytesMax);
}

/** Proxies run in this process, so the links between members stall whenever it is busy with a check. */
const judgesElections = ({ cluster }: LocalTarget): boolean => cluster.network.kind === 'namespaces';

/** What is measured between two rounds. All of it is missing after an anomaly. */
interface Measured {
  /** The revisions that were restored and compared. */
  readonly restored?: readonly number[];
  readonly figures?: Figures;
  readonly slices?: Slices;
  readonly details?: Readonly<Record<string, Details>>;
}

export interface SoakRound extends Measured {
  readonly number: number;
  readonly atMs: number;
  /** The wall-clock time from which the times of `result` count. */
  readonly beginMs: number;
  readonly result: RunResult;
  readonly elections: Elections;
  /** The size of the lasting values, and how much of them a member can keep in memory. */
  readonly sizes: { readonly valueBytes: number; readonly cacheBytes: number };
  readonly availability: Availability;
  readonly memory: Memory;
  readonly seconds: readonly Second[];
  /** The part of the round in which some process waited for a CPU. */
  readonly starvedShare: number;
  /** The bounds that were exceeded. Unlike an anomaly, they leave the data intact, so the test continues. */
  readonly violations: readonly string[];
}

export interface SoakResult {
  readonly trends: readonly Trend[];
  /** Those of all rounds and of the trends. */
  readonly violations: readonly string[];
}

export interface SoakOptions {
  readonly minutes: number;
  /** Length of a round's fault phase. */
  readonly roundSeconds: number;
  readonly seed: number;
  readonly partitions: number;
  readonly memoryLimitMib: number;
  /** Mean pause of a worker between two operations. */
  readonly pauseMs: number;
  /** They run beside the soak's own in every round. Default: all take turns. */
  readonly workloads?: readonly Workload[] | undefined;
  /** After a failure, the members' logs and data and the backup are copied to this directory. */
  readonly keep?: string | undefined;
  readonly onLimits: (limits: readonly string[]) => void;
  readonly onRound: (round: SoakRound) => Promise<void>;
}

/** Stops after the first round that is not valid. Rejects if the test is not possible on this machine. */
export async function soak(options: SoakOptions): Promise<SoakResult> {
  if (process.platform !== 'linux') throw new Error('the soak test needs Linux, because it reads /proc');
  const folder = new TemporaryFolder();
  const continuous = new SoakBackup(folder.path);
  const flags = [...FLAGS, `--memory-limit-bytes=${options.memoryLimitMib * MiB}`, ...continuous.flags];
  const target = await localTarget({ nodes: 3, partitions: options.partitions, secure: true, flags });
  const monitor = new Monitor(target.cluster);
  try {
    const unjudged = judgesElections(target) ? [] : ['unexplained elections are no failure without network namespaces'];
    options.onLimits([...target.limits, ...unjudged]);
    const run = new Soak(options, target, continuous, monitor);
    const isValid = await run.rounds();
    const { trends, violations: growth } = run.trends.judge();
    const violations = [...run.violations, ...growth];
    if (options.keep !== undefined && (!isValid || violations.length > 0)) {
      await Promise.all(target.names.map((name) => target.cluster.retire(name)));
      const filter = (path: string): boolean => !statSync(path).isSocket() && !basename(path).startsWith('disk-');
      for (const from of [target.cluster.folder, folder.path]) cpSync(from, options.keep, { recursive: true, filter });
    }
    return { trends, violations };
  } finally {
    monitor.close();
    await target.close().finally(() => folder.remove());
  }
}

class Soak {
  readonly trends = new Trends();
  readonly violations: string[] = [];
  readonly #monitor: Monitor;
  readonly #options: SoakOptions;
  readonly #target: LocalTarget;
  readonly #backup: SoakBackup;
  readonly #random: SimRandom;
  readonly #incidents: Incidents;
  readonly #values = lastingValues();
  readonly #dispatchers = [0, 1].map((i) => new Dispatcher(`${VALUES_PREFIX}rides-${i}/`));
  readonly #beginMs = performance.now();
  /** When the current round's workloads began, by the wall clock. */
  #roundBeginMs = 0;
  /** The recorded states that the backup's retention still covers. */
  #recorded: (Recorded & { readonly atMs: number })[] = [];

  constructor(options: SoakOptions, target: LocalTarget, continuous: SoakBackup, monitor: Monitor) {
    this.#monitor = monitor;
    this.#options = options;
    this.#target = target;
    this.#backup = continuous;
    this.#random = new SimRandom(options.seed);
    this.#incidents = new Incidents(new Map(target.names.map((n) => [n, join(target.cluster.folder, `${n}.log`)])));
  }

  get #nowMs(): number {
    return performance.now() - this.#beginMs;
  }

  /** Resolves to whether all were valid. */
  async rounds(): Promise<boolean> {
    const lengthMs = this.#options.minutes * 60_000;
    for (let number = 1; ; number++) {
      const probes: Probe[] = [];
      const result = await this.#run(number, this.#nowMs >= lengthMs / 4 ? SPARED : undefined, probes);
      const isLast = this.#nowMs >= lengthMs;
      const failures = [...result.failures];
      this.#target.onEnded((name, how, lines) => failures.push(`${name} exited unexpectedly (${how}):\n${lines}`));
      let measured: Measured = {};
      try {
        if (result.valid) measured = await this.#afterRound(number, isLast);
      } catch (error) {
        failures.push(`after the round: ${(error as Error).message}`);
      }
      const round = this.#judge(number, { ...result, failures }, probes, measured);
      this.trends.add(round.atMs, round.figures ?? {});
      this.violations.push(...round.violations.map((violation) => `round ${number}: ${violation}`));
      await this.#options.onRound(round);
      if (isLast || !round.result.valid) return round.result.valid;
    }
  }

  #judge(number: number, result: RunResult, probes: readonly Probe[], measured: Measured): SoakRound {
    const [beginMs, seconds] = [this.#roundBeginMs, this.#monitor.take()];
    const starved = (fromMs: number, toMs: number): number => starvedMs(seconds, beginMs + fromMs, beginMs + toMs);
    const { elections, damage } = this.#incidents.judge(result.faults, beginMs);
    const failures = [...result.failures, ...damage];
    const served = availability(probes, result.faults, starved);
    const held = memory(seconds, this.#target.names, this.#options.memoryLimitMib);
    const usualMiB = median(seconds.flatMap(({ memoryMiB }) => memoryMiB[SPARED] ?? []));
    return {
      number,
      atMs: this.#nowMs,
      beginMs,
      violations: [
        ...served.violations,
        ...held.violations,
        ...(judgesElections(this.#target) ? elections.unexplained : []),
      ],
      result: { ...result, failures, valid: result.valid && failures.length === 0 },
      elections,
      sizes: { valueBytes: this.#values.bytes(), cacheBytes: cacheBytes(this.#options) },
      availability: served,
      memory: held,
      starvedShare: starvedMs(seconds, 0, Date.now()) / (1_000 * seconds.length),
      ...measured,
      figures: { 'memory (MiB)': { [SPARED]: usualMiB }, ...measured.figures },
      seconds,
    };
  }

  #run(number: number, spared: string | undefined, probes: Probe[]): Promise<RunResult> {
    const { seed, roundSeconds, pauseMs, workloads } = this.#options;
    const inTurn = (all: readonly Workload[], turn: number): Workload => all[turn % all.length] as Workload;
    const turn = seed + number;
    const others = workloads ?? [inTurn(GENERAL, turn), inTurn(RECIPES, turn)];
    const probed = probing(this.#target.names, this.#target.access('operator').endpoints, probes);
    const options = {
      seconds: roundSeconds,
      calmMs: Math.round(CALM_SHARE * roundSeconds * 1_000),
      workloads: [this.#values, rides(this.#dispatchers), probed, ...others],
      seed: this.#random.below(2 ** 31),
      clusterKind: 'processes',
      pace: { operationMs: pauseMs, faultMs: FAULT_PAUSE_MS, statusMs: STATUS_EVERY_MS },
      spared,
      onBegin: () => {
        this.#roundBeginMs = Date.now();
      },
    } as const;
    return runRound(options, this.#target, possibleFaults(this.#target).filter(keepsReplicas));
  }

  async #afterRound(number: number, isLast: boolean): Promise<Measured> {
    const { cluster, names, security, access, address } = this.#target;
    const pids = new Map<string, number>();
    for (const name of names) {
      const pid = cluster.pid(name);
      if (pid === undefined) throw new Error(`${name} is not running:\n${cluster.lastLines(name)}`);
      pids.set(name, pid);
    }
    await withClient({ ...access('operator'), ...security?.operator }, async (client) => {
      await refill(client, this.#options.partitions, [process.pid, ...pids.values()]);
      if (number === 1) await this.#values.preload(client, this.#random);
      await this.#recordAndClear(client);
    });
    const restored = isLast || number % RESTORE_EVERY_ROUNDS === 1 ? await this.#restore(isLast) : [];
    const slices = await withClient({ endpoints: [address(SPARED)], ...security?.worker }, (client) =>
      measure(client, this.#dispatchers[0] as Dispatcher, pids, this.#random),
    );
    const figures = { ...resources(cluster, pids, this.#backup.target), ...costs(slices, names, SPARED) };
    const details: Record<string, Details> = {};
    for (const [name, pid] of pids) details[name] = await detailsOf(cluster, name, pid);
    return { restored, figures, slices, details };
  }

  /** Records the state, then removes the round's keys and leases, because workloads expect an empty store. */
  async #recordAndClear(client: Client): Promise<void> {
    const lasting = new Set(this.#dispatchers.flatMap(({ book }) => book.rides.map(({ lease }) => lease)));
    await settled({ sleep }, () => revokeLeases(client, KEPT_TTL_SECONDS_MIN, lasting));
    const atMs = this.#nowMs;
    this.#recorded.push({ atMs, ...(await this.#backup.record(client)) });
    this.#recorded = this.#recorded.filter((recorded) => recorded.atMs > atMs - RETENTION_MS / 2);
    await settled({ sleep }, async () => {
      await revokeLeases(client, Number.POSITIVE_INFINITY, lasting);
      await client.kv.deleteRange('\0', VALUES_PREFIX);
      await client.kv.deleteRange(prefixEnd(Buffer.from(VALUES_PREFIX)), '\0');
    });
  }

  /** Restores a random recent state, and at the end also the last one. Resolves to their revisions. */
  async #restore(isLast: boolean): Promise<number[]> {
    const drawn = this.#random.below(this.#recorded.length);
    const chosen = this.#recorded.filter((_, i, all) => i === drawn || (isLast && i === all.length - 1));
    for (const recorded of chosen) await this.#backup.verify(recorded);
    return chosen.map(({ revision }) => revision);
  }
}

function withClient<T>(options: ConnectionOptions, use: (client: Client) => Promise<T>): Promise<T> {
  const client = new Client({ callTimeoutMs: CALL_MS, ...options });
  return use(client).finally(() => client.close());
}

async function revokeLeases(client: Client, belowTtlSeconds: number, except: ReadonlySet<bigint>): Promise<void> {
  for (const id of await client.lease.list()) {
    if (!except.has(id) && (await client.lease.timeToLive(id)).grantedTtlSeconds < belowTtlSeconds)
      await revoke(client, id);
  }
}
