// An in-process cluster for testing applications: real nodes on free loopback ports, with their data in a temporary
// folder. Closing the cluster removes everything.

import type { NodeConfig } from '../config.js';
import { removeFolder, temporaryFolder } from '../disk/os/temporary-folder.js';
import type { NodeServices } from '../kv/node-services.js';
import { freePorts, releasePorts } from '../net/free-ports.js';
import { createFront } from '../net/listener/listener.js';
import { TcpRelay } from '../net/tcp-relay.js';
import { warnOfFakeTimers } from '../runtime/fake-timers.js';
import { isOriginEntry, localPagePolicy } from '../server/local-pages.js';
import type { RequestObserver } from '../server/request-observer.js';
import { changeLeaders } from './embedded-leaders.js';
import { type ClientProxy, RelayProxy } from './embedded-proxy.js';
import { EmbeddedTime, endLease } from './embedded-time.js';
import type { Traffic } from './embedded-traffic.js';
import { type Node, startNode } from './node.js';
import { createNodeConfig } from './node-config.js';
import { createRealRuntime } from './real-runtime.js';

export type { ClientProxy };

export interface EmbeddedOptions {
  /** Number of members. Default 3. */
  readonly nodes?: number;
  /**
   * Number of partitions (Raft groups) that the keys are divided among. Default: one, which is split when members are
   * added, as with `kvd`.
   */
  readonly partitions?: number;
  /** Replicas per partition. Default: all members, up to five, as with `kvd`. */
  readonly replicationFactor?: number;
  /**
   * Election timeout in milliseconds: how soon the other nodes take over from a node that fails without a handover. It
   * also determines the minimum TTL of etcd leases. Default 500.
   */
  readonly electionMs?: number;
  /** The region of each member, in the order of `endpoints`. It also sets the default of `nodes`. Default: none. */
  readonly regions?: readonly string[];
  /** Origins whose web pages may use the cluster, besides those on loopback; `*` allows all. Default: none. */
  readonly cors?: readonly string[];
  /** Whether the oldest history is compacted before it fills the quota of 2 GiB. Default true. */
  readonly compactsBeforeQuota?: boolean;
}

interface NodeSlot {
  readonly config: NodeConfig;
  readonly endpoint: string;
  /** Set from the call of `start` until the call of `stop`. */
  node: Promise<Node> | undefined;
  /** Resolves when the previous node has stopped and released the data directory and the ports. */
  ended: Promise<void>;
}

const MINIMUMS: Readonly<Record<Exclude<keyof EmbeddedOptions, 'regions' | 'cors' | 'compactsBeforeQuota'>, number>> = {
  nodes: 1,
  partitions: 1,
  replicationFactor: 1,
  electionMs: 10,
};

/** About 30 years in all, so that due times still fit into the keys of a queue. */
const SKIPPED_MS_MAX = 1e12;

function check({ regions, cors = [], compactsBeforeQuota = true, ...options }: EmbeddedOptions): void {
  if (typeof compactsBeforeQuota !== 'boolean') throw new TypeError('compactsBeforeQuota: give true or false');
  if (!(Array.isArray(cors) && cors.every((origin) => typeof origin === 'string' && isOriginEntry(origin))))
    throw new RangeError('cors: give an array of origins, such as https://example.com:8443');
  const count = options.nodes ?? regions?.length;
  if (regions !== undefined && !(Array.isArray(regions) && regions.length === count && count > 0))
    throw new RangeError('regions: give an array with one region for each node');
  for (const [name, value] of Object.entries(options)) {
    const minimum = MINIMUMS[name as keyof typeof MINIMUMS];
    if (minimum === undefined)
      throw new TypeError(
        `${name} is not known: there are ${Object.keys(MINIMUMS).join(', ')}, regions, cors, compactsBeforeQuota`,
      );
    const isValid = value === undefined || (Number.isSafeInteger(value) && value >= minimum);
    if (!isValid) throw new RangeError(`${name} is ${String(value)}: give ${minimum} or more`);
  }
}

export class EmbeddedCluster implements AsyncDisposable {
  readonly #slots: readonly NodeSlot[];
  readonly #folder: string;
  /** The reserved ports. The first `close` releases them. */
  readonly #ports: number[];
  readonly #proxies: RelayProxy[] = [];
  readonly #time = new EmbeddedTime();
  readonly #fakeTimerCheck = warnOfFakeTimers();
  #isClosed = false;

  private constructor(slots: readonly NodeSlot[], folder: string, ports: number[]) {
    this.#slots = slots;
    this.#folder = folder;
    this.#ports = ports;
    this.#time.link(this.endpoints);
  }

  /** Resolves when all nodes are serving. Rejects with the error of the first node that fails to start. */
  static async start(options: EmbeddedOptions = {}): Promise<EmbeddedCluster> {
    check(options);
    const { nodes = options.regions?.length ?? 3 } = options;
    const folder = await temporaryFolder('hexkeep-');
    const ports = await freePorts(2 * nodes);
    const cluster = new EmbeddedCluster(slotsOf(nodes, ports, folder, options), folder, ports);
    try {
      await Promise.all(cluster.#slots.map((_, index) => cluster.start(index)));
      return cluster;
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }

  /** `host:port` of every node, running or not. Pass these to a client. */
  get endpoints(): readonly string[] {
    return this.#slots.map(({ endpoint }) => endpoint);
  }

  /** Stops the node at this index of `endpoints`. The node transfers its leaderships first, and its data is kept. */
  async stop(index: number): Promise<void> {
    const slot = this.#at(index);
    const { node } = slot;
    slot.node = undefined;
    // A failed start is reported to the caller of `start`, so it is ignored here.
    if (node !== undefined)
      slot.ended = node.then(
        (started) => started.stop(),
        () => {},
      );
    await slot.ended;
  }

  /** Starts a stopped node. Resolves when the node is serving. */
  async start(index: number): Promise<void> {
    const slot = this.#at(index);
    if (this.#isClosed) throw new Error('the cluster is closed');
    slot.node ??= run(slot, this.#time.traffic, {
      completed: (call, method) => {
        for (const proxy of this.#proxies) proxy.completed(index, call, method);
      },
    });
    const { node } = slot;
    try {
      await (await node).ready;
    } catch (error) {
      if (slot.node === node) await this.stop(index);
      throw error;
    }
  }

  /** Opens endpoints for one client, so that a test can cut it off or lose its responses. */
  async proxy(): Promise<ClientProxy> {
    const relays = this.endpoints.map((endpoint) => TcpRelay.start(Number(endpoint.split(':')[1])));
    const proxy = new RelayProxy(await Promise.all(relays));
    if (this.#isClosed) {
      proxy.close();
      throw new Error('the cluster is closed');
    }
    this.#proxies.push(proxy);
    this.#time.link(proxy.endpoints, () => proxy.isConnected);
    return proxy;
  }

  /**
   * Ends a session as if its TTL had passed, and resolves when its keys are deleted. Given a `Session`, it also aborts its
   * signal. Given a lease ID, it leaves the client to find out. The session may have ended already.
   */
  async endSession(session: bigint | { readonly lease: bigint }): Promise<void> {
    const lease = typeof session === 'bigint' ? session : session?.lease;
    if (typeof lease !== 'bigint') throw new TypeError('session: give a session, or the ID of its lease as a bigint');
    const [services] = await this.#running();
    if (services === undefined) throw new Error('no node is running');
    await endLease(services, BigInt.asIntN(64, lease));
    // The session may come from another copy of the library, so its class is unknown.
    (session as { gone?: () => void }).gone?.();
  }

  /**
   * Skips `ms` milliseconds. Leases that nobody keeps alive lose that much of their TTL, and the keys of expired
   * ones are deleted when this resolves. For the clients in this process, delayed jobs and the retries of handlers come due.
   * It stops at each timer and retry of the services that this process serves, until that and its sends have run.
   * Live sessions, timeouts and `Date` are not affected. It needs a quorum.
   */
  async advanceTime(ms: number): Promise<void> {
    const leftMs = SKIPPED_MS_MAX - this.#time.skippedMs;
    if (!Number.isInteger(ms) || ms < 0 || ms > leftMs)
      throw new RangeError(`ms is ${String(ms)}: give a whole number from 0 to ${leftMs}`);
    await this.#time.advance(ms, () => this.#running());
  }

  /** Moves the leadership of every partition to another running node. The cluster may balance them again later. */
  async changeLeader(): Promise<void> {
    await changeLeaders(await this.#running());
  }

  async #running(): Promise<NodeServices[]> {
    if (this.#isClosed) throw new Error('the cluster is closed');
    const nodes = await Promise.all(this.#slots.flatMap(({ node }) => node ?? []));
    await Promise.all(nodes.map(({ ready }) => ready));
    return nodes.map(({ services }) => services);
  }

  #at(index: number): NodeSlot {
    const slot = this.#slots[index];
    if (slot === undefined)
      throw new RangeError(`there is no node ${index}: the last one is ${this.#slots.length - 1}`);
    return slot;
  }

  /** Stops all nodes, including those that are still starting, and removes their data. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#time.close();
    this.#fakeTimerCheck.cancel();
    for (const proxy of this.#proxies.splice(0)) proxy.close();
    await Promise.all(this.#slots.map((_, index) => this.stop(index)));
    releasePorts(this.#ports.splice(0));
    await removeFolder(this.#folder);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

async function run({ config, ended }: NodeSlot, traffic: Traffic, observer: RequestObserver): Promise<Node> {
  await ended;
  const runtime = createRealRuntime({ logLevel: 'error', logDestination: 'stderr', unsafeNoFsync: true });
  return startNode(config, runtime, {
    createFront: (options) => createFront({ ...options, methods: options.methods.map((one) => traffic.observed(one)) }),
    processMetrics: false,
    requestObservers: [traffic, observer],
  });
}

/** Starts a cluster in this process. Writes are acknowledged without fsync, so a machine crash can lose them. */
export const startCluster = (options?: EmbeddedOptions): Promise<EmbeddedCluster> => EmbeddedCluster.start(options);

function slotsOf(count: number, ports: readonly number[], folder: string, options: EmbeddedOptions): NodeSlot[] {
  const { partitions = 0, replicationFactor, electionMs = 500 } = options;
  const addresses = Array.from({ length: count }, (_, i) => ({
    name: `node${i + 1}`,
    client: `http://127.0.0.1:${ports[2 * i]}`,
    peer: `http://127.0.0.1:${ports[2 * i + 1]}`,
  }));
  const initialCluster = addresses.map(({ name, peer }) => ({ name, peerUrls: [peer] }));
  return addresses.map(({ name, client, peer }, i) => ({
    endpoint: client.slice('http://'.length),
    node: undefined,
    ended: Promise.resolve(),
    config: createNodeConfig({
      name,
      dataDir: `${folder}/${name}`,
      clusterToken: folder,
      initialCluster,
      listenPeerUrls: [peer],
      listenClientUrls: [client],
      partitions,
      ...(replicationFactor === undefined ? {} : { replicationFactor }),
      region: options.regions?.[i] ?? '',
      electionMs,
      compactsBeforeQuota: options.compactsBeforeQuota ?? true,
      unsafeNoFsync: true,
      ...localPagePolicy(options.cors),
    }),
  }));
}
