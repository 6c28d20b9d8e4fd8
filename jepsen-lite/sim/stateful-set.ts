// Runs the nodes of a simulated cluster with automatic membership, as a StatefulSet would: equal settings, a DNS name
// for all of them, and a size that each node learns in its own time. Checks that there are never two clusters.

import type { NodeConfig } from '../../src/config.js';
import type { JoinSettings } from '../../src/membership/automatic/settings.js';
import { runMember } from '../../src/node/managed-member.js';
import type { Node } from '../../src/node/node.js';
import type { Launcher, SimCluster } from './cluster.js';

const LEAVE_TIMEOUT_MS = 30_000;
export const SIM_JOIN_TOKEN = 'the token of the simulation';

/** Node `n1` has the ordinal 0. */
const ordinalOfNode = (name: string): number => Number(name.slice(1)) - 1;

export class StatefulSet {
  readonly cluster: SimCluster;
  /** Whether the nodes have a size file. Otherwise they have --bootstrap-expect. */
  readonly hasSizeFile: boolean;
  /** Nodes that DNS does not return. */
  readonly hidden = new Set<string>();
  /** The size that each node reads. */
  readonly readings = new Map<string, number>();
  /** Settings that differ from the usual ones, by node. */
  readonly overrides = new Map<string, Partial<JoinSettings>>();
  readonly configs = new Map<string, Partial<NodeConfig>>();
  readonly #founders: number;
  readonly #processes = new Map<string, Pick<Node, 'stop'>>();
  /** The cluster that became ready first. Before that, a coordinator may lose its volume and with it its cluster. */
  #clusterId: bigint | undefined;

  constructor(cluster: SimCluster, hasSizeFile = true) {
    this.cluster = cluster;
    this.hasSizeFile = hasSizeFile;
    this.#founders = cluster.names.length;
    cluster.launcher = this.#launch;
    cluster.followsReplacements = true;
  }

  readonly #launch: Launcher = (given, runtime, deps) => {
    const { name } = given;
    const config: NodeConfig = { ...given, name: `n-${ordinalOfNode(name)}`, ...this.configs.get(name) };
    const onNode = (node: Node): void => {
      deps.onNode?.(node);
      this.#check(name, node);
      const onReady = (): void => {
        this.#clusterId ??= node.services.clusterId;
        for (const other of this.cluster.nodes.keys()) this.#check(other, this.cluster.node(other));
      };
      node.ready.then(onReady, () => {});
    };
    const member = runMember(config, runtime, { ...deps, onNode }, this.#settingsOf(name));
    this.#processes.set(name, member);
    return member;
  };

  #settingsOf(name: string): JoinSettings {
    const visible = (): string[] => this.cluster.names.filter((other) => !this.hidden.has(other));
    return {
      seeds: async () => ({ addresses: visible().map((other) => `${other}:2380`) }),
      tokens: () => [SIM_JOIN_TOKEN],
      leaveTimeoutMs: LEAVE_TIMEOUT_MS,
      ...(this.hasSizeFile
        ? { size: () => this.readings.get(name) ?? this.#founders }
        : { bootstrapExpect: this.#founders }),
      ...this.overrides.get(name),
    };
  }

  #check(name: string, node: Node | undefined): void {
    const id = node?.services.clusterId;
    if (id === undefined || this.#clusterId === undefined || id === this.#clusterId) return;
    const failure = `two clusters: ${name} belongs to ${id.toString(16)}, which was founded beside ${this.#clusterId.toString(16)}`;
    if (!this.cluster.failures.includes(failure)) this.cluster.failures.push(failure);
  }

  /** Sends SIGTERM. The node runs until it decides to exit. */
  terminate(name: string): void {
    const member = this.#processes.get(name);
    if (this.cluster.runs(name)) this.cluster.machine(name).run(() => void member?.stop());
  }

  /** Kills the node and empties its volume. */
  wipe(name: string): void {
    this.cluster.crash(name);
    void this.cluster.machine(name).disk.remove(`/${name}`);
  }

  /** Sets the wanted nodes and starts the new ones, which read the new size. Returns the nodes that are now surplus. */
  resize(size: number): string[] {
    const { cluster } = this;
    const surplus = cluster.names.slice(size);
    for (const name of surplus) cluster.forget(name);
    while (cluster.names.length < size) {
      const name = `n${cluster.names.length + 1}`;
      cluster.addNode(name);
      this.readings.set(name, size);
      void cluster.start(name);
    }
    return surplus;
  }

  /** Whether the members are exactly the wanted nodes, all of them ready and with their replicas in place. */
  get isSettled(): boolean {
    const { cluster } = this;
    const ids = cluster.names.map((name) => cluster.node(name)?.services.memberId ?? 0n);
    const agrees = (name: string): boolean => {
      const members = cluster.node(name)?.services.router.system.store.memberTable.members;
      return cluster.isReady(name) && members?.size === ids.length && ids.every((id) => members.has(id));
    };
    return cluster.names.every(agrees) && cluster.isPlaced;
  }
}
