// Power-failure rounds: real processes under heavy write load are all killed at once, and their unsynced writes are
// discarded. Half of the failures happen just after LevelDB switches to a new log.

import { Client } from '../../src/client/index.js';
import { SimRandom } from '../runtime/random.js';
import { RealCluster } from './cluster.js';
import { diskShim, ShimDisk } from './disk/shim.js';
import { differences, Observer } from './observer.js';
import { becomes, sleep } from './wait.js';

/** At this size, LevelDB switches logs about every 1,300 values. */
const VALUE_BYTES = 12_000;
const WRITERS = 24;
const CALL_MS = 10_000;
/** A writer's pause after a failed request. */
const PAUSE_MS = 50;
const START_MS = 60_000;
/** Time after which the power is cut even without a log switch. */
const WRITE_MS = 120_000;
/** The cluster is replaced after this many rounds, because its data keeps growing. */
const ROUNDS_OF_CLUSTER = 10;
/**
 * Maximum records in the new log when the power is cut. Much later, the old log would already be flushed to a table.
 */
const RECORDS_MAX = 3;
/** How long to wait for the other members, which switch logs at about the same entry, before killing them anyway. */
const TOGETHER_MS = 300;

export interface PowerRound {
  readonly round: number;
  /** Writes that were acknowledged in this round. */
  readonly writes: number;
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
  /** The acknowledged revision of each key. Each key is written once. */
  readonly #acknowledged = new Map<string, number>();
  #written = 0;
  #ended: string | undefined;

  constructor(library: string, random: SimRandom) {
    this.#library = library;
    this.#random = random;
  }

  async run(first: number, end: number, { onlySwitches = false, onRound }: PowerOptions): Promise<void> {
    // Frequent Raft log compaction also makes the applied state sync frequently.
    const cuts = this.#random.float() < 0.5 ? ['--snapshot-count=500'] : [];
    const cluster = await RealCluster.create({
      flags: cuts,
      disk: (dataDir, file) => new ShimDisk(this.#library, dataDir, file),
      onEnded: (name) => {
        this.#ended ??= name;
      },
    });
    try {
      await this.#start(cluster);
      for (let round = first; round < end; round++) {
        const before = this.#acknowledged.size;
        const records = onlySwitches ? 1 : this.#random.below(2 * RECORDS_MAX) - RECORDS_MAX + 1;
        const atSwitch = await this.#write(cluster, Math.max(0, records));
        const lost = await this.#cut(cluster, atSwitch);
        const writes = this.#acknowledged.size - before;
        const anomaly = await this.#start(cluster);
        onRound({ round, writes, atSwitch, lost, anomaly });
        // A lost write would be reported again in every later round.
        if (anomaly !== undefined) return;
      }
    } finally {
      await cluster.close();
    }
  }

  /**
   * Runs writers until the power is cut: once a new log has `records` records, or at a random time if that is 0.
   * Resolves to whether the cut followed a log switch.
   */
  async #write(cluster: RealCluster, records: number): Promise<boolean> {
    this.#ended = undefined;
    for (const name of cluster.names) cluster.disk(name)?.cutAfterSwitch(records);
    const client = new Client({ endpoints: this.#endpoints(cluster), callTimeoutMs: CALL_MS, retryWrites: false });
    let isOver = false;
    const write = async (): Promise<void> => {
      while (!isOver) {
        const key = `power/${this.#written++}`;
        // A failed write may or may not have been applied, so it is not checked.
        await client.kv.put(key, key.padEnd(VALUE_BYTES, '.')).then(
          ({ revision }) => this.#acknowledged.set(key, revision),
          () => sleep(PAUSE_MS),
        );
      }
    };
    const writers = Array.from({ length: WRITERS }, write);
    const atSwitch = await becomes(() => this.#ended !== undefined, records > 0 ? WRITE_MS : this.#random.below(3_000));
    if (atSwitch) await becomes(() => cluster.pids.length === 0, TOGETHER_MS);
    await Promise.all(cluster.names.map((name) => cluster.kill(name)));
    isOver = true;
    client.close();
    await Promise.all(writers);
    return atSwitch;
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
        anomaly = await this.#anomaly(cluster, observer);
        return true;
      };
      return (await becomes(verify, START_MS)) ? anomaly : 'the members do not serve reads';
    } finally {
      await observer.close();
    }
  }

  async #anomaly(cluster: RealCluster, observer: Observer): Promise<string | undefined> {
    for (const name of cluster.names) {
      const missing = await this.#missing(observer.client(name));
      if (missing.length > 0)
        return `${name} lost ${missing.length} acknowledged writes: ${missing.slice(0, 5).join(', ')}`;
    }
    return await differences(observer, cluster.names);
  }

  /** Acknowledged writes that a member does not have. */
  async #missing(member: Client): Promise<string[]> {
    // This read is linearizable, and is served from this member's own state.
    const { kvs } = await member.kv.prefix('power/', { keysOnly: true, timeoutMs: CALL_MS });
    const found = new Map(kvs.map(({ key, modRevision }) => [Buffer.from(key).toString(), modRevision]));
    return [...this.#acknowledged].filter(([key, revision]) => found.get(key) !== revision).map(([key]) => key);
  }

  #endpoints(cluster: RealCluster): string[] {
    return cluster.names.map((name) => cluster.network.clientAddress(name));
  }
}
