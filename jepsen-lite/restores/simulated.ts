// The restore workload on a simulated cluster, with clock steps, volume rollbacks, crashes and frozen clients.

import { automaticContinuation } from '../../src/backup/continuation.js';
import { BackupRunner } from '../../src/backup/continuous/runner.js';
import { MemoryStore } from '../../src/backup/repository/memory-store.js';
import { Repository } from '../../src/backup/repository/repository.js';
import { highestRevisionUsed, markRestored } from '../../src/backup/repository/restore-marks.js';
import { openBackup } from '../../src/backup/repository/restore-point.js';
import type { ConnectionOptions } from '../../src/client/index.js';
import { remoteSource } from '../../src/remote-cluster/remote-source.js';
import { sleep } from '../../src/runtime/sleep.js';
import type { Verdict } from '../checkers/types.js';
import { Recorder } from '../history/recorder.js';
import { stepClocks } from '../nemesis/clock-step.js';
import { rollBackVolume } from '../nemesis/volumes.js';
import { SimRandom } from '../runtime/random.js';
import { SimCluster } from '../sim/cluster.js';
import { restoreInPlace } from '../sim/restore-in-place.js';
import type { RestorePoint, Stage } from './stage.js';
import { AcrossRestores } from './workload.js';

const RUN_MS_PER_RESTORE_MAX = 300_000;
/** Simulated clocks start at 0, and a backup cannot name a time before 1970. */
const EPOCH_MS = Date.UTC(2026, 0);
const FAULT_MS_MAX = 2_000;
const FREEZE_MS_MAX = 5_000;
/** Longer than most recoveries, so that the next restore often precedes the backup of the new history. */
const BACKUP_OUTAGE_MS_MAX = 40_000;
/** In half of the runs, every operation of the backup's target takes as long as that of a distant bucket. */
const SLOW_TARGET_MS = 300;

class SimulatedStage implements Stage {
  readonly random: SimRandom;
  readonly recorder = new Recorder(() => Math.round(this.nowMs() * 1e6));
  readonly repository: Repository;
  stopBackup = (): void => {};
  readonly #cluster: SimCluster;
  readonly #options: Partial<ConnectionOptions>;
  /** A wrong clock stays wrong across restores, until the next step. */
  #correctClocks = (): void => {};

  constructor(cluster: SimCluster, options: Partial<ConnectionOptions>) {
    this.#cluster = cluster;
    this.random = cluster.world.randomOf('restores');
    const store = new MemoryStore();
    if (cluster.world.randomOf('target').float() < 0.5) store.before = () => this.sleep(SLOW_TARGET_MS);
    this.repository = new Repository(store, { random: cluster.world.randomOf('repository') });
    const [pipelining, retryWrites] = [this.random.float() < 0.5, this.random.float() < 0.5];
    this.#options = { pipelining, routing: pipelining, retryWrites, ...options };
  }

  nowMs = (): number => this.#cluster.world.nowMs;
  sleep = (ms: number): Promise<void> => sleep(this.#cluster.world, ms);
  client = (machine: string) => this.#cluster.client(machine, this.#options);
  machineSleep = (machine: string, ms: number): Promise<void> =>
    sleep(this.#cluster.machine(machine).runtime().timers, ms);

  /** Starts one backup for the whole run, as `kvctl backup run` does. */
  startBackup(): void {
    const nextSource = () => remoteSource(this.#cluster.connectionOptions('backup'));
    const runtime = this.#cluster.machine('backup').runtime();
    const stop = new AbortController();
    this.stopBackup = () => stop.abort();
    const runner = new BackupRunner({ source: nextSource(), nextSource, repository: this.repository, runtime });
    void runner.run(stop.signal).finally(() => runner.source.close());
  }

  async disturb(): Promise<string | undefined> {
    const { random } = this;
    const cluster = this.#cluster;
    const victim = cluster.names[random.below(cluster.names.length)] as string;
    const choice = random.float();
    if (choice < 0.4 && (await rollBackVolume(cluster, victim, random, () => true))) return this.#lasts('rollback');
    if (choice < 0.8) {
      this.#correctClocks();
      [, this.#correctClocks] = stepClocks(cluster, random);
      return this.#lasts('clock-step');
    }
    cluster.crash(victim);
    return this.#lasts('crash');
  }

  async #lasts(fault: string): Promise<string> {
    await this.sleep(this.random.below(FAULT_MS_MAX));
    return fault;
  }

  #freeze(name: string, msMax: number): void {
    const machine = this.#cluster.machine(name);
    machine.freeze();
    void this.sleep(this.random.below(msMax)).then(() => machine.thaw());
  }

  async restore(point: RestorePoint, applications: readonly string[]): Promise<number> {
    const { signal } = new AbortController();
    for (const name of applications.filter(() => this.random.float() < 0.4)) this.#freeze(name, FREEZE_MS_MAX);
    if (this.random.float() < 0.5) this.#freeze('backup', BACKUP_OUTAGE_MS_MAX);
    // The run is too short for the clock's revision, so only the backup and its marks keep the tokens rising.
    const known = { revision: await highestRevisionUsed(this.repository, signal), timeMs: 0 };
    const { revision: continueAt } = automaticContinuation(known, EPOCH_MS, String);
    const open = async () => (await openBackup(this.repository, point, signal)).source;
    await restoreInPlace(this.#cluster, open, { continueAt });
    await markRestored(this.repository, continueAt, { clusterId: 0n, memberId: 0n }, signal);
    return continueAt;
  }
}

/** `options` are those of the applications' clients. Rejects if a member stops without a reason. */
export async function simulateRestores(
  seed: number,
  restores: number,
  options: Partial<ConnectionOptions> = {},
  recoveryMsMax?: number,
): Promise<Verdict> {
  const plan = new SimRandom(seed);
  const cluster = new SimCluster(seed, plan.float() < 0.3 ? 1 : 3, { partitions: plan.float() < 0.6 ? 1 : 2 });
  cluster.world.epochMs = EPOCH_MS;
  await cluster.startAll();
  const stage = new SimulatedStage(cluster, options);
  stage.startBackup();
  try {
    const verdict = await cluster.world.wait(
      new AcrossRestores(stage, recoveryMsMax).run(restores),
      restores * RUN_MS_PER_RESTORE_MAX,
    );
    if (cluster.failures.length > 0) throw new Error(cluster.failures.join('\n'));
    return verdict;
  } finally {
    stage.stopBackup();
    cluster.closeClients();
  }
}
