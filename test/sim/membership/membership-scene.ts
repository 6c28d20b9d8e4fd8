// A simulated cluster with an operator who changes its membership.

import { expect } from 'vitest';
import { peerUrlOf, SimCluster } from '../../../jepsen-lite/sim/cluster.js';
import type { Client } from '../../../src/client/index.js';
import type { NodeConfig } from '../../../src/config.js';
import type { GroupHandle } from '../../../src/multiraft/group-handle.js';
import type { Router } from '../../../src/placement/routing/router-types.js';

const CALL_MS = 20_000;
/** A member counts as healthy once it has been connected this long (etcd's 5 s plus a margin). */
export const HEALTHY_MS = 5_500;
/** With short logs, a member that joins late needs a snapshot. */
const SHORT_LOGS: Partial<NodeConfig> = { replicationFactor: 3, snapshotCount: 20, catchUpEntries: 5 };

export class Scene {
  readonly cluster: SimCluster;
  readonly stopped: string[] = [];
  client: Client;
  /** The peer URLs of the members that have moved, by name. */
  readonly #movedTo = new Map<string, string[]>();

  private constructor(seed: number, size: number, partitions: number, config: Partial<NodeConfig>) {
    const stopped = (node: string, reason: Error): void => void this.stopped.push(`${node}: ${reason.message}`);
    this.cluster = new SimCluster(seed, size, { partitions, ...config }, { stopped });
    this.client = this.cluster.client('c', { callTimeoutMs: 8_000 });
    const { startNode } = this.cluster;
    this.cluster.startNode = (settings, runtime, deps) => startNode(this.#afterMoves(settings), runtime, deps);
  }

  #afterMoves(config: NodeConfig): NodeConfig {
    const urlsOf = (name: string): string[] => this.#movedTo.get(name) ?? [peerUrlOf(name)];
    const initialCluster = config.initialCluster.map(({ name }) => ({ name, peerUrls: urlsOf(name) }));
    return { ...config, initialCluster, listenPeerUrls: urlsOf(config.name), advertisePeerUrls: urlsOf(config.name) };
  }

  static async of(seed: number, size: number, partitions: number, config = SHORT_LOGS): Promise<Scene> {
    const scene = new Scene(seed, size, partitions, config);
    for (const name of scene.cluster.names) void scene.cluster.start(name);
    await scene.whole();
    await scene.cluster.world.advance(HEALTHY_MS);
    return scene;
  }

  whole(): Promise<void> {
    const { cluster } = this;
    const serving = (): boolean => cluster.leader !== undefined && cluster.names.every((n) => cluster.serves(n));
    return cluster.world.until('the cluster is whole', 30_000, serving);
  }

  wait<T>(promise: Promise<T>): Promise<T> {
    return this.cluster.world.wait(promise, CALL_MS);
  }

  async fill(keys: number, value = 'v'): Promise<void> {
    for (let i = 0; i < keys; i++) await this.wait(this.client.kv.put(`k${i}`, value));
  }

  async values(keys: number): Promise<Set<string | undefined>> {
    const found = new Set<string | undefined>();
    for (let i = 0; i < keys; i++) found.add((await this.wait(this.client.kv.get(`k${i}`)))?.value.toString());
    return found;
  }

  /** Resolves to the error as text, or to `ok`. */
  async outcome(promise: Promise<unknown>): Promise<string> {
    return this.wait(
      promise.then(
        () => 'ok',
        (error) => `${error.code} ${error.message}`,
      ),
    );
  }

  async add(name: string, learner = false): Promise<bigint> {
    const member = await this.wait(this.client.cluster.add([peerUrlOf(name)], { learner }));
    this.cluster.addNode(name);
    void this.cluster.start(name);
    return member!.ID;
  }

  id(name: string): bigint {
    return this.cluster.node(name)!.services.memberId;
  }

  async remove(name: string): Promise<void> {
    const id = this.id(name);
    this.cluster.forget(name);
    await this.wait(this.client.cluster.remove(id));
  }

  /** Gives a member a new peer URL and stops it. It listens there from its next start on. */
  async move(name: string, port: number): Promise<void> {
    const url = `http://${name}:${port}`;
    await this.wait(this.client.cluster.update(this.id(name), [url]));
    this.cluster.crash(name);
    this.#movedTo.set(name, [url]);
  }

  #named(ids: readonly bigint[]): string[] {
    const { cluster } = this;
    const names = new Map(
      [...cluster.nodes.keys()].flatMap((n) => (cluster.node(n) ? [[this.id(n), n] as const] : [])),
    );
    return ids.map((id) => names.get(id) ?? id.toString(16)).sort();
  }

  /** The distinct configurations on the running nodes, each as `voters | learners`, by name. */
  #confs(groupsOf: (router: Router) => readonly GroupHandle[]): Set<string> {
    const found = new Set<string>();
    for (const name of this.cluster.names) {
      const router = this.cluster.node(name)?.services.router;
      for (const group of router === undefined ? [] : groupsOf(router)) {
        const { voters, learners, votersOutgoing } = group.store.confState;
        const joint = votersOutgoing.length > 0 ? ' joint' : '';
        found.add(`${group.id}: ${this.#named(voters).join(' ')} | ${this.#named(learners).join(' ')}${joint}`);
      }
    }
    return found;
  }

  confs(): string[] {
    return [...this.#confs(({ system, groups }) => [system, ...groups])].sort();
  }

  /**
   * Waits until the system group has configuration `conf`, and partitions are spread evenly with three voters each,
   * plus the learners.
   */
  async settles(conf: string): Promise<void> {
    const settled = (): boolean => {
      const system = [...this.#confs(({ system }) => [system])];
      const parts = [...this.#confs(({ system, groups }) => groups.filter((g) => g !== system && g.isHere))];
      return system.length === 1 && system[0]?.slice(3) === conf && this.#isPlaced(parts, conf);
    };
    await this.cluster.world.until(`the groups become ${conf}`, 30_000, settled).catch((error) => {
      throw new Error(`${error.message}: they are ${this.confs().join(', ')}`);
    });
  }

  #isPlaced(parts: readonly string[], conf: string): boolean {
    if (parts.length === 0) return true;
    if (parts.length !== this.cluster.partitions) return false;
    const [eligible = [], learning] = conf.split(' | ').map((names) => names.split(' '));
    const loads = new Map(eligible.map((name) => [name, 0]));
    for (const part of parts) {
      const [voting = [], learners] = part
        .slice(3)
        .split(' | ')
        .map((names) => names.split(' '));
      if (String(learners) !== String(learning)) return false;
      if (voting.length !== Math.min(3, eligible.length)) return false;
      for (const name of voting) loads.set(name, (loads.get(name) ?? 0) + 1);
    }
    return Math.max(...loads.values()) - Math.min(...loads.values()) <= 1;
  }

  close(): void {
    this.cluster.closeClients();
    expect(this.cluster.failures).toEqual([]);
  }
}
