// A cluster whose members crash at chosen writes, and the checks that must pass once they have restarted.

import { fromName } from '../../src/bytes.js';
import type { Client } from '../../src/client/index.js';
import type { Group } from '../../src/multiraft/replica/group.js';
import type { NodeId } from '../../src/raft/raft-types.js';
import { StoredGroups } from '../../src/storage/stored-groups.js';
import { type ClusterEvents, SimCluster } from './cluster.js';

/** Where a member crashes: at its n-th write from now, to any store. */
export interface CrashPoint {
  readonly write: number;
  /** `before`: the write is lost. `after`: the write reaches the disk, but its completion is never reported. */
  readonly when: 'before' | 'after';
  /** If false, only the process crashes, and none of its writes is lost. */
  readonly powerFails: boolean;
}

const START_AFTER_MS = 50;
const AGREE_MS = 60_000;
const POINTER = 0xffffffff;

export class CrashBench {
  readonly cluster: SimCluster;
  readonly client: Client;
  readonly #written = new Map<string, string>();

  private constructor(cluster: SimCluster) {
    this.cluster = cluster;
    this.client = cluster.client('client', { callTimeoutMs: 3_000 });
  }

  /** `partitions` has the meaning of the `--partitions` flag. */
  static async start(
    seed: number,
    size: number,
    partitions: number | 'auto',
    events?: ClusterEvents,
  ): Promise<CrashBench> {
    const shape = partitions === 'auto' ? { partitions: 0, grows: true } : { partitions };
    const config = { ...shape, replicationFactor: 3, snapshotCount: 20, catchUpEntries: 5 };
    const cluster = new SimCluster(seed, size, config, events);
    await cluster.startAll();
    const bench = new CrashBench(cluster);
    await cluster.world.until('replicas are placed', AGREE_MS, () => cluster.isPlaced, 50);
    return bench;
  }

  /** IDs of the system group and of the partitions that have a Raft group. */
  get groupIds(): number[] {
    const ids = Array.from({ length: 1 + this.cluster.partitions }, (_, id) => id);
    return ids.filter((id) => id === 0 || this.#running.some(({ services }) => services.hasGroup(id)));
  }

  get world() {
    return this.cluster.world;
  }

  /** Returns `count` keys of partition `id`, the same ones on every call. */
  keys(id: number, count: number): string[] {
    const router = this.#running[0]?.services.router;
    const keys: string[] = [];
    for (let i = 0; keys.length < count; i++) if (router?.forKey(Buffer.from(`k${i}/`)).id === id) keys.push(`k${i}/`);
    return keys;
  }

  get #running() {
    return this.cluster.names.flatMap((name) => this.cluster.node(name) ?? []);
  }

  group(name: string, id: number): Group {
    const { groups, system } = this.cluster.node(name)?.services.router ?? {};
    return (id === 0 ? system : groups?.[id - 1]) as Group;
  }

  nameOf(id: NodeId): string {
    return this.cluster.names.find((name) => this.cluster.node(name)?.services.memberId === id) ?? '';
  }

  leaderOf(id: number): string {
    return this.cluster.names.find((name) => this.group(name, id)?.leadership.ready) ?? '';
  }

  /** Returns the leader or a follower of partition `id`. */
  holder(id: number, whose: 'leader' | 'follower'): string {
    const leader = this.leaderOf(id);
    return whose === 'leader' ? leader : (this.votersOf(id).find((name) => name !== leader) ?? '');
  }

  votersOf(id: number): string[] {
    return (this.cluster.confOf(id)?.voters ?? []).map((voter) => this.nameOf(voter));
  }

  /** Writes all keys concurrently, and records the acknowledged writes for `agree` to check. */
  async put(keys: readonly string[], value: string): Promise<void> {
    await Promise.all(
      keys.map(async (key) => {
        this.acknowledged(key, undefined);
        await this.client.kv.put(key, value).then(
          () => this.acknowledged(key, value),
          () => {},
        );
      }),
    );
  }

  /** Records the value that `key` must finally have; undefined means that it is unknown. */
  acknowledged(key: string, value: string | undefined): void {
    if (value === undefined) this.#written.delete(key);
    else this.#written.set(key, value);
  }

  /**
   * Runs `work` and waits for the cluster to settle. If `victim` reaches `point` meanwhile, it crashes and restarts at
   * once. Resolves to whether it crashed.
   */
  async crash(victim: string, { write, when, powerFails }: CrashPoint, work: () => Promise<unknown>): Promise<boolean> {
    const { cluster, world } = this;
    const { disk } = cluster.machine(victim);
    let left = write;
    const end = (): void => {
      cluster.crash(victim, powerFails);
      world.after(START_AFTER_MS, () => void cluster.start(victim));
    };
    disk.stop = { when, end, isAt: () => --left === 0 };
    await world.wait(work(), AGREE_MS);
    await this.#settle();
    disk.stop = undefined;
    if (left <= 0) await this.#settle();
    return left <= 0;
  }

  async #settle(): Promise<void> {
    const { cluster, world } = this;
    await world.until('every group matches the tables, and no orphaned state is left', AGREE_MS, () => {
      if (cluster.failures.length > 0) throw new Error(cluster.failures.join('; '));
      const { names } = cluster;
      return cluster.isPlaced && names.every((name) => cluster.serves(name) && leftOver(cluster, name) === undefined);
    });
  }

  /** Throws unless all replicas are identical and contain every acknowledged write. */
  async agree(): Promise<void> {
    const { world } = this;
    for (const [key, value] of this.#written) {
      const found = (await world.wait(this.client.kv.get(key), AGREE_MS))?.value;
      if (`${found}` !== value) throw new Error(`${key} is ${found}, and ${value} was acknowledged`);
    }
    for (const id of this.groupIds) await this.#sameState(id);
  }

  async #sameState(id: number): Promise<void> {
    const { world } = this;
    const holders = this.votersOf(id).map((name) => this.group(name, id));
    const applied = (): Set<number> => new Set(holders.map(({ store }) => store.appliedIndex));
    await world.until(`replicas of group ${id} have the same applied index`, AGREE_MS, () => applied().size === 1);
    const hashes = await world.wait(
      Promise.all(holders.map(({ store }) => store.hashKv(Math.max(store.revision, store.compactRevision)))),
      AGREE_MS,
    );
    const shown = new Set(hashes.map(({ hash, compactRevision }) => `${hash} above ${compactRevision}`));
    if (shown.size !== 1) throw new Error(`replicas of group ${id} differ: ${[...shown].join(', ')}`);
  }
}

/**
 * Describes the first state on a member's disk that is orphaned or does not match its log; undefined if there is none.
 */
function leftOver(cluster: SimCluster, name: string): string | undefined {
  const { disk } = cluster.machine(name);
  const generations = new Map<number, number>();
  for (const stored of disk.contents(`/${name}/member/state`).keys()) {
    const key = fromName(stored);
    const [group, generation] = [key.readUInt32BE(0), key.readUInt32BE(4)];
    if (generation === POINTER) continue;
    if ((generations.get(group) ?? generation) !== generation) return `an orphaned state of group ${group}`;
    generations.set(group, generation);
  }
  const log = new StoredGroups();
  disk.readLog(`/${name}/member/log`, (data, batch) => log.replay(data, batch));
  // Each log must refer to the generation of the group's state that is on disk. If it referred to an earlier one,
  // recovery would mistake a lost log tail for an installed snapshot.
  for (const [group, generation] of generations) {
    const point = log.stored.get(group)?.point;
    const named = point === undefined ? generation : point.generation;
    if (named !== generation)
      return `the log of group ${group}, which continues from state ${named}, not ${generation}`;
  }
  return undefined;
}
