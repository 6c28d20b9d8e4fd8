// A cluster inside this process, for tests of programs that use one: real nodes on loopback, on free ports, with their data
// in a temporary folder. Nothing is left behind when it is closed.

import type { NodeConfig } from './config.js';
import { limits } from './limits.js';
import { type Node, startNode } from './node.js';
import { freePorts } from './runtime/real/free-ports.js';
import { createRealRuntime } from './runtime/real/runtime.js';
import { removeFolder, temporaryFolder } from './runtime/real/temporary.js';
import { createFront } from './server/http2/front.js';

export interface EmbeddedOptions {
  /** Members; default 3. */
  readonly nodes?: number;
  /** Raft groups that share the keys. Default: one, which is split when members are added, as with `kvd`. */
  readonly partitions?: number;
  /** Members that hold each partition. Default: all, up to five, as with `kvd`. */
  readonly replicationFactor?: number;
  /**
   * Election timeout, ms: how soon the others take over from a node that was stopped without a word, and half of the
   * least TTL of etcd's leases. Default 500.
   */
  readonly electionMs?: number;
}

interface Place {
  readonly config: NodeConfig;
  readonly endpoint: string;
  /** From when its start is asked for until its stop is. */
  node: Promise<Node> | undefined;
  /** Resolves when the one before has ended: it has the data and the ports until then. */
  ended: Promise<void>;
}

const LEAST: Readonly<Record<keyof EmbeddedOptions, number>> = {
  nodes: 1,
  partitions: 1,
  replicationFactor: 1,
  electionMs: 10,
};

function check(options: EmbeddedOptions): void {
  for (const [name, value] of Object.entries(options)) {
    const least = LEAST[name as keyof EmbeddedOptions];
    if (least === undefined) throw new TypeError(`${name} is not known: there are ${Object.keys(LEAST).join(', ')}`);
    const isRight = value === undefined || (Number.isSafeInteger(value) && value >= least);
    if (!isRight) throw new RangeError(`${name} is ${String(value)}: give ${least} or more`);
  }
}

const HEARTBEATS_PER_ELECTION = 10;
const SNAPSHOT_COUNT = 10_000;

export class EmbeddedCluster implements AsyncDisposable {
  readonly #places: readonly Place[];
  readonly #folder: string;
  #isClosed = false;

  private constructor(places: readonly Place[], folder: string) {
    this.#places = places;
    this.#folder = folder;
  }

  /** Resolves when all nodes serve. Rejects with the reason of the first that does not. */
  static async start(options: EmbeddedOptions = {}): Promise<EmbeddedCluster> {
    check(options);
    const { nodes = 3 } = options;
    const folder = await temporaryFolder('hexkeep-');
    const ports = await freePorts(2 * nodes);
    const cluster = new EmbeddedCluster(placesOf(nodes, ports, folder, options), folder);
    try {
      await Promise.all(cluster.#places.map((_, index) => cluster.start(index)));
      return cluster;
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }

  /** `host:port` of every node, whether it runs or not: what a client is given. */
  get endpoints(): readonly string[] {
    return this.#places.map(({ endpoint }) => endpoint);
  }

  /** Stops one node, by its place in `endpoints`: it hands over what it leads. Its data stays. */
  async stop(index: number): Promise<void> {
    const place = this.#at(index);
    const { node } = place;
    place.node = undefined;
    // Whoever started one that could not is told there.
    if (node !== undefined)
      place.ended = node.then(
        (started) => started.stop(),
        () => {},
      );
    await place.ended;
  }

  /** Starts a node that was stopped. Resolves when it serves. */
  async start(index: number): Promise<void> {
    const place = this.#at(index);
    if (this.#isClosed) throw new Error('the cluster is closed');
    place.node ??= run(place);
    const { node } = place;
    try {
      await (await node).ready;
    } catch (error) {
      if (place.node === node) await this.stop(index);
      throw error;
    }
  }

  #at(index: number): Place {
    const place = this.#places[index];
    if (place === undefined)
      throw new RangeError(`there is no node ${index}: the last one is ${this.#places.length - 1}`);
    return place;
  }

  /** Ends all nodes, also those that are starting, and removes their data. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all(this.#places.map((_, index) => this.stop(index)));
    await removeFolder(this.#folder);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

async function run({ config, ended }: Place): Promise<Node> {
  await ended;
  const runtime = createRealRuntime({ logLevel: 'error', logDestination: 'stderr', unsafeNoFsync: true });
  return startNode(config, runtime, { createFront, processMetrics: false });
}

/** Starts a cluster in this process. It answers before data is on disk: a crash of the machine would lose it. */
export const startCluster = (options?: EmbeddedOptions): Promise<EmbeddedCluster> => EmbeddedCluster.start(options);

function placesOf(count: number, ports: readonly number[], folder: string, options: EmbeddedOptions): Place[] {
  const { partitions = 0, replicationFactor, electionMs = 500 } = options;
  const addresses = Array.from({ length: count }, (_, i) => ({
    name: `node${i + 1}`,
    client: `http://127.0.0.1:${ports[2 * i]}`,
    peer: `http://127.0.0.1:${ports[2 * i + 1]}`,
  }));
  const initialCluster = addresses.map(({ name, peer }) => ({ name, peerUrls: [peer] }));
  return addresses.map(({ name, client, peer }) => ({
    endpoint: client.slice('http://'.length),
    node: undefined,
    ended: Promise.resolve(),
    config: {
      name,
      dataDir: `${folder}/${name}`,
      clusterToken: folder,
      initialCluster,
      initialClusterState: 'new',
      listenPeerUrls: [peer],
      advertisePeerUrls: [peer],
      listenClientUrls: [client],
      advertiseClientUrls: [client],
      listenMetricsUrls: [],
      partitions,
      ...(replicationFactor === undefined ? {} : { replicationFactor }),
      heartbeatMs: electionMs / HEARTBEATS_PER_ELECTION,
      electionMs,
      preVote: true,
      snapshotCount: SNAPSHOT_COUNT,
      quotaBytes: 0,
      maxTxnOps: limits.txnOpsMax,
      maxRequestBytes: limits.requestBytesMax,
      autoCompaction: { mode: 'off' },
      watchProgressIntervalMs: limits.watchProgressIntervalMs,
      unsafeNoFsync: true,
    },
  }));
}
