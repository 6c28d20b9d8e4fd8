// Membership and placement changes in a simulated cluster.

import { sleep } from '../../src/runtime/sleep.js';
import type { SimRandom } from '../runtime/random.js';
import { peerUrlOf, type SimCluster } from '../sim/cluster.js';
import { isDispensable } from '../sim/outlive.js';
import { MemberChanges, type Operated } from './members.js';
import type { MemberFault } from './types.js';
import { rollBackVolume } from './volumes.js';

/** Number of initial members that must remain, unless clients follow replacements: they know only those endpoints. */
const FOUNDERS_MIN = 2;
/** How long to wait for every group to have a quorum without the member that is about to be crashed permanently. */
const NEEDED_MS = 5_000;
const POLL_EVERY_MS = 100;
/**
 * Minimum time between a change of the replication factor and the loss of a member, so that elections and moves finish.
 */
const APART_MS = 2_000;
/** Maximum time that an emptied or rolled-back member runs before its removal starts. */
const EMPTIED_MS_MAX = 3_000;

export const operated = (cluster: SimCluster): Operated => ({
  get names() {
    return cluster.names;
  },
  sleep: (ms) => sleep(cluster.world, ms),
  client: () => cluster.client('nemesis-members'),
  peerUrl: peerUrlOf,
  addNode: (name, id) => cluster.addNode(name, id),
  start: (name) => void cluster.start(name),
  forget: (name) => cluster.forget(name),
});

export class SimMembers {
  readonly #cluster: SimCluster;
  readonly changes: MemberChanges;
  readonly #onEmptied: (name: string) => void;
  #refactoredAtMs = Number.NEGATIVE_INFINITY;
  #lostAtMs = Number.NEGATIVE_INFINITY;
  /** A rolled-back member may stop at any time until it is removed, so no quorum may come to need it. */
  #isRollingBack = false;

  constructor(cluster: SimCluster, onEmptied: (name: string) => void) {
    this.#onEmptied = onEmptied;
    this.#cluster = cluster;
    this.changes = new MemberChanges(operated(cluster), cluster.followsReplacements ? 0 : FOUNDERS_MIN);
  }

  /** True if no membership change is in progress. */
  get idle(): boolean {
    return this.changes.idle;
  }

  /**
   * Starts a fault. Returns a description and a function that ends it, or undefined if the fault is not possible now.
   */
  begin(
    kind: MemberFault | 'emptyDisk' | 'replaceChain',
    random: SimRandom,
  ): readonly [what: string, end: (() => void) | undefined] | undefined {
    if (kind === 'extraMember') return this.changes.extra(random);
    const what = {
      replaceMember: () => this.changes.replace(random),
      loseMember: () => this.changes.replaceLost(random, (victim) => this.#lose(victim)),
      emptyDisk: () => this.changes.replaceLost(random, (victim) => this.#empty(victim, random)),
      replaceChain: () => this.changes.replaceInTurn(random, (victim) => this.#lose(victim)),
      moveReplica: () => this.#moveReplica(random),
      refactor: () => this.#refactor(random),
    }[kind]();
    return what === undefined ? undefined : [what, undefined];
  }

  /** Restarts a member on an older snapshot, and then replaces it. `note` is called if the snapshot is really used. */
  rollBack(random: SimRandom, note: (what: string) => void): void {
    const cluster = this.#cluster;
    if (!this.idle) return;
    this.changes.replaceLost(random, async (victim) => {
      this.#isRollingBack = true;
      const isRolledBack = await rollBackVolume(cluster, victim, random, () => !this.#mayShrink);
      if (isRolledBack) {
        note(victim);
        await sleep(cluster.world, random.below(EMPTIED_MS_MAX));
      }
      return () => {
        this.#isRollingBack = false;
        if (isRolledBack) cluster.retire(victim);
      };
    });
  }

  /** Crashes the member's process permanently. A member that some quorum needs keeps running until it is removed. */
  async #lose(victim: string): Promise<undefined> {
    await this.#crashWhenDispensable(victim);
  }

  /**
   * Crashes `victim` once no quorum needs it and `isReady` holds. Resolves to false if that does not happen in time.
   */
  async #crashWhenDispensable(victim: string, isReady = (): boolean => true): Promise<boolean> {
    for (let waitedMs = 0; waitedMs < NEEDED_MS; waitedMs += POLL_EVERY_MS) {
      if (!this.#mayShrink && this.#cluster.isPlaced && isDispensable(this.#cluster, victim) && isReady()) {
        this.#lostAtMs = this.#cluster.world.nowMs;
        this.#cluster.crash(victim);
        return true;
      }
      await sleep(this.#cluster.world, POLL_EVERY_MS);
    }
    return false;
  }

  /** Restarts `victim` on an empty disk. The process stays up, if it can, until its member has been removed. */
  async #empty(victim: string, random: SimRandom): Promise<(() => void) | undefined> {
    const cluster = this.#cluster;
    // The flags of a cluster's only initial member describe a complete one-member cluster, which it could bootstrap
    // again on an empty disk. So crash it permanently instead.
    if (cluster.isSoleFounder(victim)) return this.#lose(victim);
    // Wipe only a member that has joined: only then do its peers know that it has run before, and refuse it with an
    // empty disk.
    if (!(await this.#crashWhenDispensable(victim, () => cluster.isReady(victim)))) return undefined;
    cluster.detachVolume(victim);
    this.#onEmptied(victim);
    void cluster.start(victim);
    await sleep(cluster.world, random.below(EMPTIED_MS_MAX));
    return () => cluster.retire(victim);
  }

  /**
   * True just after a change of the replication factor, when a quorum may soon need a member that it does not need now.
   */
  get #mayShrink(): boolean {
    return this.#cluster.world.nowMs - this.#refactoredAtMs < APART_MS;
  }

  get #services() {
    return this.#cluster.names.map((n) => this.#cluster.node(n)?.services).find((s) => s !== undefined);
  }

  #moveReplica(random: SimRandom): string | undefined {
    const { partitions } = this.#cluster;
    const services = this.#services;
    if (partitions === 1 || services === undefined) return undefined;
    const partition = 1 + random.below(partitions);
    const { memberTable, placement } = services.router.system.store;
    const { members } = memberTable;
    const voters = placement.voters.get(partition) ?? [];
    const others = [...members.keys()].filter((id) => !voters.includes(id));
    const [fromMember, toMember] = [voters, others].map((ids) => ids[random.below(Math.max(1, ids.length))]);
    if (fromMember === undefined || toMember === undefined) return undefined;
    // An impossible move is refused, which has no effect.
    services.placement.move({ partition, fromMember, toMember }).catch(() => {});
    const name = (id: bigint): string => members.get(id)?.name ?? id.toString(16);
    return `partition ${partition} from ${name(fromMember)} to ${name(toMember)}`;
  }

  #refactor(random: SimRandom): string | undefined {
    const services = this.#services;
    if (this.#cluster.partitions === 1 || services === undefined) return undefined;
    // A member that was just lost is not yet known to be down, and might be chosen as one of two remaining voters.
    if (this.#cluster.world.nowMs - this.#lostAtMs < APART_MS || this.#isRollingBack) return undefined;
    this.#refactoredAtMs = this.#cluster.world.nowMs;
    const replicationFactor = 1 + random.below(4);
    services.placement.balance({ replicationFactor }).catch(() => {});
    return `replication factor ${replicationFactor}`;
  }
}
