// Power-failure rounds: real processes under heavy write load are all killed at once, and their unsynced writes are
// discarded. The failures hit appends, flushes and garbage collection at random, the switch of LevelDB's log, and the
// conversion to segments.

import { readFileSync } from 'node:fs';
import { Client } from '../../src/client/index.js';
import { SimRandom } from '../runtime/random.js';
import { RealCluster } from './cluster.js';
import { diskShim, ShimDisk } from './disk/shim.js';
import { differences, Observer } from './observer.js';
import { type LoadKind, PowerLoad } from './power-load.js';
import { becomes, sleep } from './wait.js';

const CALL_MS = 10_000;
const START_MS = 60_000;
/** Time after which the power is cut even without a log switch. */
const WRITE_MS = 120_000;
/** The cluster is replaced after this many rounds, because its data keeps growing. */
const ROUNDS_OF_CLUSTER = 4;
/**
 * Maximum records in the new log when the power is cut. Much later, the old log would already be flushed to a table.
 */
const RECORDS_MAX = 3;
/** How long to wait for the other members, which switch logs at about the same entry, before killing them anyway. */
const TOGETHER_MS = 300;

/** The longest time under load before a cut at a random time. */
const LOAD_MS = 3_000;
/** The longest delay between the start of a step of a conversion and the cut. */
const STEP_MS = 100;
const CONVERT_EVERY_ROUNDS = 3;
const CONVERSION_MS = 600_000;

type Cut = 'at a random time' | 'after a log switch' | 'during a conversion' | 'while old records are removed';

/** Ends a round before its power failure. */
class Anomaly extends Error {}

export interface PowerRound {
  readonly round: number;
  /** Writes that were acknowledged in this round. */
  readonly writes: number;
  readonly cut: Cut;
  /** Whether the power was cut just after a log switch. */
  readonly atSwitch: boolean;
  /** What each member lost. */
  readonly lost: readonly string[];
  /** The problem found after the restart; undefined if the members agree and have every acknowledged write. */
  readonly anomaly: string | undefined;
}

interface PowerOptions {
  readonly rounds: number;
  readonly seed: number;
  /** Always cuts the power just after a log switch. */
  readonly onlySwitches?: boolean;
  readonly onRound: (round: PowerRound) => void;
}

/** Rejects if this machine does not support the disk shim. */
export async function losePower(options: PowerOptions): Promise<void> {
  const shim = await diskShim();
  if (!shim.ok) throw new Error(`power loss cannot be simulated on this machine: ${shim.why}`);
  for (let first = 0; first < options.rounds; first += ROUNDS_OF_CLUSTER) {
    const cluster = new PoweredCluster(shim.library, new SimRandom(options.seed + first));
    await cluster.run(first, Math.min(options.rounds, first + ROUNDS_OF_CLUSTER), options);
  }
}

class PoweredCluster {
  readonly #library: string;
  readonly #random: SimRandom;
  readonly #load: PowerLoad;
  #ended: string | undefined;

  constructor(library: string, random: SimRandom) {
    this.#library = library;
    this.#random = random;
    this.#load = new PowerLoad(new SimRandom(random.below(2 ** 31)));
  }

  async run(first: number, end: number, { onlySwitches = false, onRound }: PowerOptions): Promise<void> {
    // Frequent Raft log compaction also makes the applied state sync frequently.
    const cuts = this.#random.float() < 0.5 ? ['--snapshot-count=500'] : [];
    const cluster = await RealCluster.create({
      // Only a cluster with a fixed number of partitions can be taken back to the old storage.
      flags: [...cuts, ...(onlySwitches ? [] : [`--partitions=${1 + this.#random.below(2)}`])],
      disk: (dataDir, file) => new ShimDisk(this.#library, dataDir, file),
      onEnded: (name) => {
        this.#ended ??= name;
      },
    });
    try {
      await this.#start(cluster);
      for (let round = first; round < end; round++) {
        const before = this.#load.writes;
        const records = onlySwitches ? 1 : this.#random.below(3 * RECORDS_MAX) - 2 * RECORDS_MAX + 1;
        const converts = !onlySwitches && round % CONVERT_EVERY_ROUNDS === 1;
        const cutting = converts ? this.#cutInConversion(cluster) : this.#cutUnderLoad(cluster, Math.max(0, records));
        const found = await cutting.catch((error: unknown) =>
          error instanceof Anomaly ? error : Promise.reject(error),
        );
        const cut = found instanceof Anomaly ? 'at a random time' : found;
        const atSwitch = cut === 'after a log switch';
        const lost = await this.#cut(cluster, atSwitch);
        const writes = this.#load.writes - before;
        const anomaly = found instanceof Anomaly ? found.message : await this.#start(cluster);
        onRound({ round, writes, cut, atSwitch, lost, anomaly });
        // A lost write would be reported again in every later round.
        if (anomaly !== undefined) return;
      }
    } finally {
      await cluster.close();
    }
  }

  /** Runs the load until the power is cut, which is when `until` resolves. */
  async #write<T>(cluster: RealCluster, kind: LoadKind, until: (client: Client) => Promise<T>): Promise<T> {
    const client = new Client({ endpoints: this.#endpoints(cluster), callTimeoutMs: CALL_MS, retryWrites: false });
    let isOver = false;
    const load = this.#load.run(client, kind, () => isOver);
    try {
      return await until(client);
    } finally {
      await Promise.all(cluster.names.map((name) => cluster.kill(name)));
      isOver = true;
      client.close();
      await load;
    }
  }

  /** Cuts the power once a new log has `records` records, or at a random time if that is 0. */
  #cutUnderLoad(cluster: RealCluster, records: number): Promise<Cut> {
    this.#ended = undefined;
    for (const name of cluster.names) cluster.disk(name)?.cutAfterSwitch(records);
    return this.#write(cluster, records > 0 ? 'long keys' : 'full', async () => {
      const hasEnded = await becomes(
        () => this.#ended !== undefined,
        records > 0 ? WRITE_MS : this.#random.below(LOAD_MS),
      );
      if (hasEnded) await becomes(() => cluster.pids.length === 0, TOGETHER_MS);
      return hasEnded && records > 0 ? 'after a log switch' : 'at a random time';
    });
  }

  /** Takes the members back to the storage of 0.1.0, starts them, and waits for one step of their conversion. */
  async #cutInConversion(cluster: RealCluster): Promise<Cut> {
    await Promise.all(cluster.names.map((name) => cluster.stop(name)));
    await Promise.all(cluster.names.map((name) => cluster.downgrade(name)));
    const logFile = cluster.logFile(cluster.names[this.#random.below(cluster.names.length)] as string);
    const logBytes = readFileSync(logFile).length;
    const isFreeing = this.#random.float() < 0.5;
    const line = isFreeing ? 'freeing the disk space of the old records' : 'converting the data to segments';
    await Promise.all(cluster.names.map((name) => cluster.start(name)));
    const hasBegun = await becomes(() => readFileSync(logFile).includes(line, logBytes), CONVERSION_MS);
    await sleep(this.#random.below(STEP_MS));
    await Promise.all(cluster.names.map((name) => cluster.kill(name)));
    if (!hasBegun)
      throw new Anomaly(`a conversion does not end:\n${cluster.names.map((name) => cluster.lastLines(name))}`);
    return isFreeing ? 'while old records are removed' : 'during a conversion';
  }

  #cut(cluster: RealCluster, atSwitch: boolean): Promise<string[]> {
    const random = (): number => this.#random.float();
    return Promise.all(
      cluster.names.map(async (name) => {
        cluster.disk(name)?.cutAfterSwitch(0);
        return `${name} ${await cluster.powerLoss(name, random, atSwitch ? 'olderLogs' : 'any')}`;
      }),
    );
  }

  /** Starts all members and verifies their data. Resolves to the anomaly, if any. */
  async #start(cluster: RealCluster): Promise<string | undefined> {
    this.#ended = undefined;
    await Promise.all(cluster.names.map((name) => cluster.start(name)));
    const observer = new Observer(
      {
        names: cluster.names,
        address: (name) => cluster.network.clientAddress(name),
        isRunning: (name) => cluster.isRunning(name),
        isPaused: (name) => cluster.isPaused(name),
      },
      () => 0,
    );
    try {
      for (const name of cluster.names) {
        const serves = await becomes(async () => {
          if (this.#ended !== undefined) return true;
          await observer.client(name).kv.get('power', { timeoutMs: 1_000 });
          return true;
        }, START_MS);
        if (this.#ended !== undefined) return `${this.#ended} does not start:\n${cluster.lastLines(this.#ended)}`;
        if (!serves) return `${name} does not serve:\n${cluster.lastLines(name)}`;
      }
      let anomaly: string | undefined;
      const verify = async (): Promise<boolean> => {
        try {
          anomaly = await this.#anomaly(cluster, observer);
          return true;
        } catch (error) {
          anomaly = `the members do not serve reads: ${(error as Error).message}`;
          return false;
        }
      };
      await becomes(verify, START_MS);
      return anomaly;
    } finally {
      await observer.close();
    }
  }

  async #anomaly(cluster: RealCluster, observer: Observer): Promise<string | undefined> {
    for (const name of cluster.names) {
      const missing = await this.#load.wrongKeys(observer.client(name));
      if (missing.length > 0)
        return `${name} lost ${missing.length} acknowledged writes: ${missing.slice(0, 5).join(', ')}`;
    }
    return await differences(observer, cluster.names);
  }

  #endpoints(cluster: RealCluster): string[] {
    return cluster.names.map((name) => cluster.network.clientAddress(name));
  }
}
