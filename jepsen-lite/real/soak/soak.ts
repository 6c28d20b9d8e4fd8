// A long test of one cluster with every feature enabled. It runs in rounds, each with its own workloads and history, so
// that the memory of this process does not grow. Between rounds it checks the backup and samples the resources.

import { cpSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { SMALLEST_BYTES, SMALLEST_SIZES } from '../../../cli/kvd/memory-limit.js';
import { Client, prefixEnd } from '../../../src/client/index.js';
import { errors } from '../../../src/errors.js';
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
import { RETENTION_MS, type Recorded, SoakBackup } from './backup.js';
import { type Elections, Incidents } from './incidents.js';
import { type Judged, Resources } from './resources.js';
import { lastingValues, VALUES_PREFIX } from './values.js';

const FLAGS = [
  // The smallest caches, which a small machine can exceed with data.
  `--memory-limit-bytes=${SMALLEST_BYTES}`,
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
function cacheBytes(partitions: number): number {
  const { stateCacheBytes, stateWriteBufferBytes, mvccCacheBytesMax, logCacheBytesMax } = SMALLEST_SIZES;
  const shared = stateCacheBytes + 2 * stateWriteBufferBytes + limits.spareCacheFactor * mvccCacheBytesMax;
  return shared + partitions * (mvccCacheBytesMax + logCacheBytesMax);
}

/** Proxies run in this process, so the links between members stall whenever it is busy with a check. */
const judgesElections = ({ cluster }: LocalTarget): boolean => cluster.network.kind === 'namespaces';

export interface SoakRound {
  readonly number: number;
  readonly atMs: number;
  readonly result: RunResult;
  readonly elections: Elections;
  /** The size of the lasting values, and how much of them a member can keep in memory. */
  readonly sizes: { readonly valueBytes: number; readonly cacheBytes: number };
  /** The revisions that were restored and compared after this round. */
  readonly restored: readonly number[];
  /** Empty if the round failed. */
  readonly resources: Readonly<Record<string, number>>;
}

export interface SoakOptions {
  readonly minutes: number;
  /** Length of a round's fault phase. */
  readonly roundSeconds: number;
  readonly seed: number;
  readonly partitions: number;
  /** Mean pause of a worker between two operations. */
  readonly pauseMs: number;
  /** They run beside `values` in every round. Default: all take turns. */
  readonly workloads?: readonly Workload[] | undefined;
  /** After a failure, the members' logs and data and the backup are copied to this directory. */
  readonly keep?: string | undefined;
  readonly onLimits: (limits: readonly string[]) => void;
  readonly onRound: (round: SoakRound) => Promise<void>;
}

/** Stops after the first round that is not valid. Rejects if the test is not possible on this machine. */
export async function soak(options: SoakOptions): Promise<Judged[]> {
  if (process.platform !== 'linux') throw new Error('the soak test needs Linux, because it reads /proc');
  const folder = new TemporaryFolder();
  const continuous = new SoakBackup(folder.path);
  const flags = [...FLAGS, ...continuous.flags];
  const target = await localTarget({ nodes: 3, partitions: options.partitions, secure: true, flags });
  try {
    const unjudged = judgesElections(target) ? [] : ['unexplained elections are no failure without network namespaces'];
    options.onLimits([...target.limits, ...unjudged]);
    const run = new Soak(options, target, continuous);
    const isValid = await run.rounds();
    const judged = run.resources.judge();
    if (options.keep !== undefined && (!isValid || judged.some(({ verdict }) => verdict === 'grows'))) {
      await Promise.all(target.names.map((name) => target.cluster.retire(name)));
      const filter = (path: string): boolean => !statSync(path).isSocket() && !basename(path).startsWith('disk-');
      for (const from of [target.cluster.folder, folder.path]) cpSync(from, options.keep, { recursive: true, filter });
    }
    return judged;
  } finally {
    await target.close().finally(() => folder.remove());
  }
}

class Soak {
  readonly resources = new Resources();
  readonly #options: SoakOptions;
  readonly #target: LocalTarget;
  readonly #backup: SoakBackup;
  readonly #random: SimRandom;
  readonly #incidents: Incidents;
  readonly #values = lastingValues();
  readonly #beginMs = performance.now();
  /** When the current round's workloads began, by the wall clock. */
  #roundBeginMs = 0;
  /** The recorded states that the backup's retention still covers. */
  #recorded: (Recorded & { readonly atMs: number })[] = [];

  constructor(options: SoakOptions, target: LocalTarget, continuous: SoakBackup) {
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
      let result = await this.#run(number, this.#nowMs >= lengthMs / 4 ? SPARED : undefined);
      const isLast = this.#nowMs >= lengthMs;
      const failures: string[] = [];
      this.#target.onEnded((name, how, lines) => failures.push(`${name} exited unexpectedly (${how}):\n${lines}`));
      let [restored, resources]: [number[], Record<string, number>] = [[], {}];
      try {
        if (result.valid) {
          await this.#recordAndClear(number === 1);
          if (isLast || number % RESTORE_EVERY_ROUNDS === 1) restored = await this.#restore(isLast);
          resources = this.resources.sample(this.#nowMs, this.#target.cluster, SPARED, this.#backup.target);
        }
      } catch (error) {
        failures.push(`after the round: ${(error as Error).message}`);
      }
      const { elections, damage } = this.#incidents.judge(result.faults, this.#roundBeginMs);
      failures.push(...damage, ...(judgesElections(this.#target) ? elections.unexplained : []));
      if (failures.length > 0) result = { ...result, failures: [...result.failures, ...failures], valid: false };
      const sizes = { valueBytes: this.#values.bytes(), cacheBytes: cacheBytes(this.#options.partitions) };
      await this.#options.onRound({ number, atMs: this.#nowMs, result, elections, sizes, restored, resources });
      if (isLast || !result.valid) return result.valid;
    }
  }

  #run(number: number, spared: string | undefined): Promise<RunResult> {
    const { seed, roundSeconds, pauseMs, workloads } = this.#options;
    const inTurn = (all: readonly Workload[], turn: number): Workload => all[turn % all.length] as Workload;
    const turn = seed + number;
    const others = workloads ?? [inTurn(GENERAL, turn), inTurn(RECIPES, turn)];
    const options = {
      seconds: roundSeconds,
      calmMs: Math.round(CALM_SHARE * roundSeconds * 1_000),
      workloads: [this.#values, ...others],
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

  /** Records the state, then removes the round's keys and leases, because workloads expect an empty store. */
  async #recordAndClear(isFirst: boolean): Promise<void> {
    const target = this.#target;
    const client = new Client({ callTimeoutMs: CALL_MS, ...target.access('operator'), ...target.security?.operator });
    try {
      if (isFirst) await this.#values.preload(client, this.#random);
      await settled({ sleep }, () => revokeLeases(client, KEPT_TTL_SECONDS_MIN));
      const atMs = this.#nowMs;
      this.#recorded.push({ atMs, ...(await this.#backup.record(client)) });
      this.#recorded = this.#recorded.filter((recorded) => recorded.atMs > atMs - RETENTION_MS / 2);
      await settled({ sleep }, async () => {
        await revokeLeases(client, Number.POSITIVE_INFINITY);
        await client.kv.deleteRange('\0', VALUES_PREFIX);
        await client.kv.deleteRange(prefixEnd(Buffer.from(VALUES_PREFIX)), '\0');
      });
    } finally {
      client.close();
    }
  }

  /** Restores a random recent state, and at the end also the last one. Resolves to their revisions. */
  async #restore(isLast: boolean): Promise<number[]> {
    const drawn = this.#random.below(this.#recorded.length);
    const chosen = this.#recorded.filter((_, i, all) => i === drawn || (isLast && i === all.length - 1));
    for (const recorded of chosen) await this.#backup.verify(recorded);
    return chosen.map(({ revision }) => revision);
  }
}

async function revokeLeases({ lease }: Client, belowTtlSeconds: number): Promise<void> {
  for (const id of await lease.list()) {
    if ((await lease.timeToLive(id)).grantedTtlSeconds >= belowTtlSeconds) continue;
    await lease.revoke(id).catch((error: unknown) => {
      if (!errors.leaseNotFound.is(error)) throw error;
    });
  }
}
