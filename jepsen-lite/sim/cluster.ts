// A cluster of real nodes in a simulated world, with clients that connect over the same simulated network.

import { AlarmType } from '../../proto/gen/rpc.js';
import { EndpointsConnection } from '../../src/client/connection/connection.js';
import { Client, type ConnectionOptions, type Credentials } from '../../src/client/index.js';
import type { NodeConfig } from '../../src/config.js';
import { ConfigError, RemovedError } from '../../src/errors.js';
import { limits } from '../../src/limits.js';
import type { GroupHandle } from '../../src/multiraft/group-handle.js';
import { ContradictionError } from '../../src/multiraft/transport/place-check.js';
import { mayHold } from '../../src/mvcc/tables/region-checks.js';
import type { ManagedMemberDeps } from '../../src/node/managed-member.js';
import { type Node, type NodeDeps, startNode } from '../../src/node/node.js';
import { isSettled } from '../../src/placement/replicas/planner.js';
import type { Router } from '../../src/placement/routing/router-types.js';
import type { ConfState } from '../../src/raft/raft-types.js';
import type { LogFields, Logger, Runtime } from '../../src/runtime/ports.js';
import { ClusterChecks } from '../checking/cluster.js';
import { SimNetwork } from '../runtime/sim-network.js';
import { SimNode } from '../runtime/sim-node.js';
import { SimWorld } from '../runtime/sim-world.js';
import { simEnvironment } from './environment.js';
import { withLeaselessRanges } from './leaseless-ranges.js';
import { nodeDeps } from './node-deps.js';
import { failuresInLog, nodeLogger } from './node-logger.js';
import { RotatingKeys } from './rotating-keys.js';

const CLIENT_CALL_MS = 4_000;
const REJOIN_MS = 500;

export const peerUrlOf = (name: string): string => `http://${name}:2380`;

export interface ClusterEvents {
  /** Called for each log line of a node. */
  log?(node: string, level: string, message: string, fields: LogFields): void;
  /**
   * Called when a node stops by itself. `expected` is true if an injected fault or the member's removal explains it.
   */
  stopped?(node: string, reason: Error, expected: boolean): void;
}

/** Starts a process that runs one node after another, each of which it passes to `deps.onNode`. */
export type Launcher = (config: NodeConfig, runtime: Runtime, deps: ManagedMemberDeps) => Pick<Node, 'stopped'>;

export class SimCluster {
  readonly world: SimWorld;
  readonly network: SimNetwork;
  /** Names of the cluster's nodes, excluding removed ones. */
  names: readonly string[];
  readonly #founders: readonly string[];
  readonly nodes = new Map<string, SimNode>();
  readonly #machines = new Map<string, SimNode>();
  readonly #running = new Map<string, Node>();
  readonly #starting = new Set<string>();
  /** Member IDs, by name, of nodes that have been added but have not run yet. */
  readonly #joining = new Map<string, bigint>();
  /** Nodes that run on an empty volume instead of their own. They may refuse to start. */
  readonly #emptied = new Set<string>();
  /** Removed nodes that the operator has switched off for good. */
  readonly #retired = new Set<string>();
  readonly #ready = new WeakSet<Node>();
  readonly #keys = new Map<string, RotatingKeys>();
  readonly #clients: Pick<Client, 'close'>[] = [];
  #config: Partial<NodeConfig>;
  /** May be wrapped, to give nodes further dependencies or the code of another release. */
  startNode: (config: NodeConfig, runtime: Runtime, deps: NodeDeps) => Promise<Node> = startNode;
  /** The `--region` and `--zone` of nodes, by name, from their next start on. */
  readonly regions = new Map<string, string>();
  readonly zones = new Map<string, string>();
  /** Called when the machine of a new member has been created. */
  onAdded: ((name: string) => void) | undefined;
  onLog: ((message: string, fields: LogFields) => void) | undefined;
  /** The user as whom clients log in, unless their options name another. */
  credentials: Credentials | undefined;
  /** Whether clients batch their requests on a pipeline. */
  pipelining = false;
  /** Whether clients send requests directly to partition leaders. */
  routing = false;
  /** Whether new clients get keys-only ranges without leases, as from etcd 3.7. */
  hasLeaselessRanges = false;
  /** Whether the endpoint of a removed member leads to a current one, so that every founder can be replaced. */
  followsReplacements = false;
  /**
   * Whether the nodes restarted on empty disks are a majority, and so may bootstrap their own cluster. Otherwise they
   * must never serve.
   */
  emptiedMayServe = false;
  /** Set for automatic membership; see stateful-set.ts. */
  launcher: Launcher | undefined;
  readonly #events: ClusterEvents;
  /** Nodes whose disk fails or returns bad data. Only they may stop by themselves, or repair their state. */
  readonly sick = new Set<string>();
  /** Nodes that run on an older snapshot of their volume. They may find that out and stop. */
  readonly rolledBack = new Set<string>();
  /** Invariant violations, such as a node that stopped by itself without a reason. */
  readonly failures: string[] = [];
  readonly checks: ClusterChecks;

  /** Given a cluster instead of a seed, it shares that cluster's world and network, and names its nodes s1, s2 and so on (a third: t1). */
  constructor(seed: number | SimCluster, size: number, config: Partial<NodeConfig> = {}, events: ClusterEvents = {}) {
    const isFirst = typeof seed === 'number';
    this.world = isFirst ? new SimWorld(seed) : seed.world;
    this.network = isFirst ? new SimNetwork(this.world) : seed.network;
    const letter = isFirst ? 'n' : seed.nodes.has('s1') ? 't' : 's';
    this.names = Array.from({ length: size }, (_, i) => `${letter}${i + 1}`);
    this.#founders = this.names;
    for (const name of this.names) this.nodes.set(name, new SimNode(name, this.world, this.network));
    this.#config = config;
    this.#events = events;
    const isIntact = (name: string): boolean => this.serves(name) && !this.#emptied.has(name) && !this.sick.has(name);
    this.checks = new ClusterChecks(this, () => [...this.#running].filter(([name]) => isIntact(name)));
  }

  get partitions(): number {
    const { grows = false, partitions = 1 } = this.#config;
    return grows ? limits.partitionsGrownMax : partitions;
  }

  /** Changes the settings of all nodes, from their next start on. */
  reconfigure(changes: Partial<NodeConfig>): void {
    this.#config = { ...this.#config, ...changes };
  }

  /** The settings of a node, for a process on another machine. */
  copyOfConfig(name: string): NodeConfig {
    return this.#configOf(name, this.#keysOf(name)?.copy());
  }

  #configOf(name: string, encryption = this.#keysOf(name)?.config()): NodeConfig {
    const peer = peerUrlOf;
    const joins = !this.#founders.includes(name);
    const known = joins ? [...this.names.filter((n) => n !== name), name] : this.#founders;
    return {
      name,
      dataDir: this.#emptied.has(name) ? `/empty/${name}` : `/${name}`,
      clusterToken: 'sim',
      initialCluster: known.map((n) => ({ name: n, peerUrls: [peer(n)] })),
      initialClusterState: joins ? 'existing' : 'new',
      listenPeerUrls: [peer(name)],
      advertisePeerUrls: [peer(name)],
      listenClientUrls: [`http://${name}:2379`],
      advertiseClientUrls: [`http://${name}:2379`],
      listenMetricsUrls: [],
      partitions: 1,
      heartbeatMs: 100,
      electionMs: 1_000,
      preVote: true,
      snapshotCount: 10_000,
      quotaBytes: 0,
      maxTxnOps: 128,
      maxRequestBytes: 1_572_864,
      autoCompaction: { mode: 'off' },
      watchProgressIntervalMs: 600_000,
      unsafeNoFsync: false,
      region: this.regions.get(name) ?? '',
      zone: this.zones.get(name) ?? '',
      // Workloads and checkers read snapshots and backups without the members' keys.
      ...(encryption !== undefined && { plaintextCopies: true }),
      ...this.#config,
      encryption,
    };
  }

  #keysOf(name: string): RotatingKeys | undefined {
    const { encryption } = this.#config;
    if (encryption !== undefined && !this.#keys.has(name)) this.#keys.set(name, new RotatingKeys(encryption));
    return this.#keys.get(name);
  }

  /** Gives an encrypted node a new data key, and with `newOperatorKey` a new operator key too. */
  rotateKey(name: string, newOperatorKey: boolean): void {
    if (this.runs(name)) this.#keysOf(name)?.rotate(newOperatorKey, (fn) => this.machine(name).run(fn));
  }

  /** Gives a stopped node an empty data directory from its next start on. */
  detachVolume(name: string): void {
    this.#emptied.add(name);
  }

  /** Gives a stopped node its original data directory back from its next start on. */
  reattachVolume(name: string): void {
    this.#emptied.delete(name);
  }

  /** Stops a node, and ignores later requests to start it. */
  retire(name: string): void {
    this.#retired.add(name);
    this.crash(name);
  }

  /** Starts a retired node again. */
  reinstate(name: string): void {
    this.#retired.delete(name);
    void this.start(name);
  }

  isSoleFounder(name: string): boolean {
    return this.#founders.length === 1 && this.#founders[0] === name;
  }

  /** Creates the machine for a newly added member. Start it with `start`. */
  addNode(name: string, id = 0n): void {
    if (!this.nodes.has(name)) this.nodes.set(name, new SimNode(name, this.world, this.network));
    this.#retired.delete(name);
    this.names = [...this.names, name];
    this.#joining.set(name, id);
    this.onAdded?.(name);
  }

  /** Drops a removed member from `names`. Its node is expected to stop. */
  forget(name: string): void {
    this.names = this.names.filter((n) => n !== name);
  }

  /** Starts a node. If a disk fault prevents the start, the node stays down. */
  async start(name: string): Promise<void> {
    const machine = this.machine(name);
    if (this.#running.has(name) || this.#starting.has(name) || this.#retired.has(name)) return;
    this.#starting.add(name);
    if (this.launcher !== undefined) return this.#launch(name, this.launcher);
    const life = machine.life;
    try {
      const runtime = machine.runtime(this.#logger(name));
      const node = await this.startNode(this.#configOf(name), runtime, nodeDeps(this, runtime));
      if (machine.life !== life) return;
      this.#running.set(name, node);
      this.#joining.delete(name);
      node.ready.then(
        () => this.#becameReady(name, node),
        () => {},
      );
      node.stopped.then((reason) => {
        if (this.#running.get(name) === node && reason !== undefined) this.#ended(name, reason);
      });
    } catch (error) {
      if (machine.life === life) this.#ended(name, error as Error);
    } finally {
      if (machine.life === life) this.#starting.delete(name);
    }
  }

  /** The name stays in `#starting` for the life of the process, which may be without a node at any time. */
  #launch(name: string, launcher: Launcher): void {
    const machine = this.machine(name);
    const { life } = machine;
    const runtime = machine.runtime(this.#logger(name));
    const onNode = (node: Node): void => {
      if (machine.life !== life) return;
      this.#running.set(name, node);
      node.ready.then(
        () => this.#becameReady(name, node),
        () => {},
      );
      void node.stopped.then(() => this.#running.get(name) === node && this.#running.delete(name));
    };
    this.#joining.delete(name);
    const deps = { ...nodeDeps(this, runtime), onNode };
    void launcher(this.#configOf(name), runtime, deps).stopped.then((reason) => {
      if (machine.life !== life) return;
      if (reason === undefined) this.crash(name, false);
      else this.#ended(name, reason);
    });
  }

  #becameReady(name: string, node: Node): void {
    this.#ready.add(node);
    if (this.#emptied.has(name) && !this.emptiedMayServe)
      this.failures.push(`${name} serves although its disk was emptied`);
  }

  #ended(name: string, reason: Error): void {
    if (reason instanceof ConfigError && this.#joining.has(name)) {
      // The node could not join yet. Retry, as an operator would.
      this.world.after(REJOIN_MS, () => void this.start(name));
      return this.crash(name);
    }
    const expected =
      this.sick.has(name) ||
      (reason instanceof ConfigError && (this.#emptied.has(name) || this.emptiedMayServe)) ||
      (reason instanceof ContradictionError && this.rolledBack.has(name) && this.launcher === undefined) ||
      (reason instanceof RemovedError && !this.names.includes(name));
    this.#events.stopped?.(name, reason, expected);
    if (!expected) this.failures.push(`${name} stopped by itself: ${reason.message}`);
    this.crash(name);
  }

  #logger(name: string): Logger {
    return nodeLogger((level, message, fields) => {
      this.failures.push(...failuresInLog(this, name, message, fields));
      this.#events.log?.(name, level, message, fields);
      this.onLog?.(message, fields);
    });
  }

  /** Returns the machine of a node or of clients. A client machine is created on first use. */
  machine(name: string): SimNode {
    const found = this.nodes.get(name) ?? this.#machines.get(name);
    if (found !== undefined) return found;
    const machine = new SimNode(name, this.world, this.network);
    this.#machines.set(name, machine);
    return machine;
  }

  get clientMachines(): readonly string[] {
    return [...this.#machines.keys()];
  }

  /** The options of a connection from `machine` to all members. */
  connectionOptions(machine: string, options: Partial<ConnectionOptions> = {}): ConnectionOptions {
    const all = {
      endpoints: this.names.map((n) => `${n}:2379`),
      callTimeoutMs: CLIENT_CALL_MS,
      environment: simEnvironment(this.machine(machine).runtime(), (endpoint) => this.#resolve(endpoint)),
      // Do not retry writes, so that the checkers also see writes with an unknown outcome.
      retryWrites: false,
      pipelining: this.pipelining,
      routing: this.routing,
      ...(this.credentials !== undefined && { credentials: this.credentials }),
      ...options,
    };
    return this.hasLeaselessRanges ? { ...all, environment: withLeaselessRanges(all.environment) } : all;
  }

  client(machine: string, options: Partial<ConnectionOptions> = {}): Client {
    const client = new Client(this.connectionOptions(machine, options));
    this.#clients.push(client);
    return client;
  }

  connection(machine: string, options: Partial<ConnectionOptions> = {}): EndpointsConnection {
    const connection = new EndpointsConnection(this.connectionOptions(machine, options));
    this.#clients.push(connection);
    return connection;
  }

  #resolve(endpoint: string): string {
    const name = endpoint.slice(0, endpoint.lastIndexOf(':'));
    if (!this.followsReplacements || this.names.includes(name)) return endpoint;
    return `${this.names[[...this.nodes.keys()].indexOf(name) % this.names.length]}:2379`;
  }

  closeClients(): void {
    for (const client of this.#clients.splice(0)) client.close();
  }

  /** Resolves when every node serves. */
  async startAll(withinMs = 20_000): Promise<void> {
    for (const name of this.names) void this.start(name);
    await this.world.until('the cluster starts', withinMs, () => this.names.every((name) => this.serves(name)));
  }

  runs(name: string): boolean {
    return this.#running.has(name) || (this.launcher !== undefined && this.#starting.has(name));
  }

  /**
   * Removed nodes that are still running. A node that knows no current member is excluded: it cannot learn of its
   * removal.
   */
  get leftBehind(): readonly string[] {
    const current = new Set(this.names.map(peerUrlOf));
    const knowsMember = ({ services }: Node): boolean => {
      const members = [...services.router.system.store.memberTable.members.values()];
      return members.length === 0 || members.some(({ peerURLs }) => peerURLs.some((url) => current.has(url)));
    };
    return [...this.#running].flatMap(([name, node]) =>
      !this.names.includes(name) && knowsMember(node) ? [name] : [],
    );
  }

  /** Whether the node serves clients: it knows a leader, and its client listener is open. */
  serves(name: string): boolean {
    return (this.#running.get(name)?.clientAddresses.length ?? 0) > 0;
  }

  /** Whether the node has joined its cluster since its last start. */
  isReady(name: string): boolean {
    const node = this.#running.get(name);
    return node !== undefined && this.#ready.has(node);
  }

  node(name: string): Node | undefined {
    return this.#running.get(name);
  }

  crash(name: string, powerFails = true): void {
    this.#running.delete(name);
    this.#starting.delete(name);
    this.nodes.get(name)?.crash(powerFails);
  }

  #routers(): Map<string, Router> {
    const intact = [...this.#running].filter(([name]) => !this.#emptied.has(name));
    return new Map(intact.map(([name, { services }]) => [name, services.router]));
  }

  /** The configuration of a group according to its leader; undefined if the group has no leader. */
  confOf(id: number, routers: Iterable<Router> = this.#routers().values()): ConfState | undefined {
    let found: { readonly term: number; readonly conf: ConfState } | undefined;
    for (const { system, groups } of routers) {
      const group = id === system.id ? system : (groups[id - 1] as GroupHandle);
      const { role, term } = group.status();
      if (role === 'leader' && term > (found?.term ?? 0)) found = { term, conf: group.store.confState };
    }
    return found?.conf;
  }

  /**
   * Describes a voter without any state of its group, which was promoted before it caught up. Undefined if there is
   * none.
   */
  get emptyVoter(): string | undefined {
    // No node has been added, and the initial members are voters from the start.
    if (this.nodes.size === this.#founders.length) return undefined;
    const absent = new Set(this.#joining.values());
    const routers = this.#routers();
    const ids = new Set([...routers.values()].flatMap(({ system, groups }) => [system.id, ...groups.map((g) => g.id)]));
    for (const id of ids) {
      const conf = this.confOf(id, routers.values());
      // The initial members of a group that was created later are also voters before they have any of its state.
      const isFounder = (member: bigint): boolean =>
        [...routers.values()].some((r) => r.system.store.placement.founders.get(id)?.includes(member));
      if (conf?.voters.some((voter) => absent.has(voter) && !isFounder(voter)))
        return `a member that has never run is a voter in group ${id}`;
      for (const [name, { system, groups }] of routers) {
        const group = id === system.id ? system : (groups[id - 1] as GroupHandle);
        const memberId = this.#running.get(name)?.services.memberId ?? 0n;
        if (isFounder(memberId)) continue;
        if (conf?.voters.includes(memberId) && group.store.confState.voters.length === 0)
          return `${name} is a voter in group ${id} but has none of its state`;
      }
    }
    return undefined;
  }

  /** The member for which the divergence check has raised an alarm, if any. */
  get corruptMember(): bigint | undefined {
    const alarms = [...this.#routers().values()].flatMap(({ system }) => system.store.alarms);
    return alarms.find(({ alarm }) => alarm === AlarmType.CORRUPT)?.memberID;
  }

  /** Whether a leader has appended a write that the replicas had to refuse because of its revision. */
  get refusesWrites(): boolean {
    return [...this.#routers().values()].some(({ groups }) => groups.some(({ store }) => store.revisionsRefused > 0));
  }

  /** Whether every group matches the member and placement tables, and no other member holds a replica of it. */
  get isPlaced(): boolean {
    const routers = this.#routers();
    return this.names.every((name) => {
      const router = routers.get(name);
      const memberId = this.#running.get(name)?.services.memberId;
      if (router === undefined || memberId === undefined) return false;
      const { memberTable, placement, confState } = router.system.store;
      if (memberTable.leaving.size > 0) return false;
      const members = [...memberTable.members.values()];
      const voting = members.filter((m) => !m.isLearner).map((m) => m.ID);
      const partitions = router.groups.filter(
        (group) => group !== router.system && this.node(name)?.services.hasGroup(group.id),
      );
      const systemVoters = voting.filter((id) => !confState.learners.includes(id));
      return (
        isSettled(confState, systemVoters) &&
        systemVoters.length >= Math.min(voting.length, Math.max(5, placement.replicationFactor)) &&
        partitions.every(({ id, store, isHere }) => {
          const conf = this.confOf(id, routers.values());
          if (conf === undefined || !isSettled(conf, placement.voters.get(id) ?? [])) return false;
          const holds = conf.voters.includes(memberId) || conf.learners.includes(memberId);
          const isAllowed = (member: bigint): boolean =>
            mayHold(placement.regions.get(id), memberTable.regions.get(member));
          return (
            conf.learners.length === members.filter((m) => m.isLearner && isAllowed(m.ID)).length &&
            isHere === holds &&
            store.confState.voters.length > 0 === holds
          );
        })
      );
    });
  }

  /** The node that considers itself the system group's leader; if several do, the one with the highest term. */
  get leader(): string | undefined {
    let found: { name: string; term: number } | undefined;
    for (const name of this.names) {
      const status = this.status(name);
      if (status?.isLeader === true && status.term > (found?.term ?? 0)) found = { name, term: status.term };
    }
    return found?.name;
  }

  status(name: string): { readonly isLeader: boolean; readonly term: number; readonly role: string } | undefined {
    const node = this.#running.get(name);
    if (node === undefined) return undefined;
    const { term, role } = node.services.router.system.status();
    return { isLeader: role === 'leader', term, role };
  }
}
