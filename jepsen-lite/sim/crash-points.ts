// A cluster whose members end at chosen writes, and what has to hold once they are back.

import { fromName } from '../../src/bytes.js';
import type { Client } from '../../src/client/index.js';
import type { Group } from '../../src/multiraft/replica/group.js';
import type { NodeId } from '../../src/raft/types.js';
import { StoredGroups } from '../../src/storage/stored-groups.js';
import { type ClusterEvents, SimCluster } from './cluster.js';

/** Where a member ends: at its n-th write since now, to whatever store. */
export interface CrashPoint {
  readonly write: number;
  /** `before`: the write is lost. `after`: it is on the disk, and nobody was told. */
  readonly when: 'before' | 'after';
  /** Else only its process ends, and nothing that it wrote is lost. */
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

  /** `partitions`: as the flag of that name. */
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

  /** The system group, and the partitions that have a group. */
  get groupIds(): number[] {
    const ids = Array.from({ length: 1 + this.cluster.partitions }, (_, id) => id);
    return ids.filter((id) => id === 0 || this.#running.some(({ services }) => services.hasGroup(id)));
  }

  get world() {
    return this.cluster.world;
  }

  /** Keys of partition `id`, always the same ones. */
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

  /** A member that holds partition `id`. */
  holder(id: number, whose: 'leader' | 'follower'): string {
    const leader = this.leaderOf(id);
    return whose === 'leader' ? leader : (this.votersOf(id).find((name) => name !== leader) ?? '');
  }

  votersOf(id: number): string[] {
    return (this.cluster.confOf(id)?.voters ?? []).map((voter) => this.nameOf(voter));
  }

  /** Puts all at once. What is acknowledged must be there in the end. */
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

  /** What `key` must hold in the end; undefined: that is open. */
  acknowledged(key: string, value: string | undefined): void {
    if (value === undefined) this.#written.delete(key);
    else this.#written.set(key, value);
  }

  /**
   * Does `work`, lets the cluster come to rest, and ends `victim` at `point` if it comes to that meanwhile; it starts again
   * at once. Resolves to whether it came to that.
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
    await this.#rest();
    disk.stop = undefined;
    if (left <= 0) await this.#rest();
    return left <= 0;
  }

  async #rest(): Promise<void> {
    const { cluster, world } = this;
    await world.until('every group is what the tables say, and nothing is left over', AGREE_MS, () => {
      if (cluster.failures.length > 0) throw new Error(cluster.failures.join('; '));
      const { names } = cluster;
      return cluster.isPlaced && names.every((name) => cluster.serves(name) && leftOver(cluster, name) === undefined);
    });
  }

  /** Throws with what does not hold: all replicas are the same, and hold what was acknowledged. */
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
    await world.until(`replicas of group ${id} have applied the same`, AGREE_MS, () => applied().size === 1);
    const hashes = await world.wait(
      Promise.all(holders.map(({ store }) => store.hashKv(Math.max(store.revision, store.compactRevision)))),
      AGREE_MS,
    );
    const shown = new Set(hashes.map(({ hash, compactRevision }) => `${hash} above ${compactRevision}`));
    if (shown.size !== 1) throw new Error(`replicas of group ${id} differ: ${[...shown].join(', ')}`);
  }
}

/** Of a member's applied state: the first record that belongs to nothing, or not to the log. */
function leftOver(cluster: SimCluster, name: string): string | undefined {
  const { disk } = cluster.machine(name);
  const generations = new Map<number, number>();
  for (const stored of disk.contents(`/${name}/member/state`).keys()) {
    const key = fromName(stored);
    const [group, generation] = [key.readUInt32BE(0), key.readUInt32BE(4)];
    if (generation === POINTER) continue;
    if ((generations.get(group) ?? generation) !== generation) return `a state of group ${group}`;
    generations.set(group, generation);
  }
  const log = new StoredGroups();
  disk.readLog(`/${name}/member/log`, (data, batch) => log.replay(data, batch));
  // A log that names an earlier state would take the loss of its own end for a snapshot that came.
  for (const [group, generation] of generations) {
    const point = log.stored.get(group)?.point;
    const named = point === undefined ? generation : point.generation;
    if (named !== generation) return `the log of group ${group}, which goes on from state ${named}, not ${generation}`;
  }
  return undefined;
}
