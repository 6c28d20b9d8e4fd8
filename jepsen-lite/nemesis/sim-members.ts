// Changes of the membership and of placement in a simulated cluster.

import type { SimRandom } from '../../src/runtime/sim/random.js';
import { sleep } from '../../src/runtime/sleep.js';
import { peerUrlOf, type SimCluster } from '../sim/cluster.js';
import { isDispensable } from '../sim/outlive.js';
import { MemberChanges, type Operated } from './members.js';
import type { MemberFault } from './types.js';

/** Unless clients follow replacements they know only the founders: this many stay. */
const FOUNDERS_MIN = 2;
/** How long a member that is to be lost is waited for to be needed no more. */
const NEEDED_MS = 5_000;
const LOOK_EVERY_MS = 100;
/** Between another number of voters and the loss of a member: elections and moves are over by then. */
const APART_MS = 2_000;
/** How long an emptied member is left to itself before its removal begins, at most. */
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
  readonly #changes: MemberChanges;
  readonly #onEmptied: (name: string) => void;
  #refactoredAtMs = Number.NEGATIVE_INFINITY;
  #lostAtMs = Number.NEGATIVE_INFINITY;

  constructor(cluster: SimCluster, onEmptied: (name: string) => void) {
    this.#onEmptied = onEmptied;
    this.#cluster = cluster;
    this.#changes = new MemberChanges(operated(cluster), cluster.followsReplacements ? 0 : FOUNDERS_MIN);
  }

  /** No change is under way. */
  get idle(): boolean {
    return this.#changes.idle;
  }

  /** What it does, and what ends it; undefined: it is not possible now. */
  begin(
    kind: MemberFault | 'emptyDisk' | 'replaceChain',
    random: SimRandom,
  ): readonly [what: string, end: (() => void) | undefined] | undefined {
    if (kind === 'extraMember') return this.#changes.extra(random);
    const what = {
      replaceMember: () => this.#changes.replace(random),
      loseMember: () => this.#changes.replaceLost(random, (victim) => this.#lose(victim)),
      emptyDisk: () => this.#changes.replaceLost(random, (victim) => this.#empty(victim, random)),
      replaceChain: () => this.#changes.replaceInTurn(random, (victim) => this.#lose(victim)),
      moveReplica: () => this.#moveReplica(random),
      refactor: () => this.#refactor(random),
    }[kind]();
    return what === undefined ? undefined : [what, undefined];
  }

  /** Its process is gone for good; one without which a group would have no majority stays until it is removed. */
  async #lose(victim: string): Promise<undefined> {
    await this.#crashWhenDispensable(victim);
  }

  /** Resolves to whether that moment came. `isReady`: a further condition. */
  async #crashWhenDispensable(victim: string, isReady = (): boolean => true): Promise<boolean> {
    for (let waitedMs = 0; waitedMs < NEEDED_MS; waitedMs += LOOK_EVERY_MS) {
      if (!this.#mayShrink && this.#cluster.isPlaced && isDispensable(this.#cluster, victim) && isReady()) {
        this.#lostAtMs = this.#cluster.world.nowMs;
        this.#cluster.crash(victim);
        return true;
      }
      await sleep(this.#cluster.world, LOOK_EVERY_MS);
    }
    return false;
  }

  /** The emptied process stays up, if it can, until its member has been removed. */
  async #empty(victim: string, random: SimRandom): Promise<(() => void) | undefined> {
    const cluster = this.#cluster;
    // The flags of a sole founder describe a complete cluster of one, which it may bootstrap again without asking anybody.
    if (cluster.isSoleFounder(victim)) return this.#lose(victim);
    // Only a member that has served is known to have started, and is sure to be refused.
    if (!(await this.#crashWhenDispensable(victim, () => cluster.isReady(victim)))) return undefined;
    cluster.detachVolume(victim);
    this.#onEmptied(victim);
    void cluster.start(victim);
    await sleep(cluster.world, random.below(EMPTIED_MS_MAX));
    return () => cluster.retire(victim);
  }

  /** Another number of voters was asked for a moment ago: a member may be needed that is not now. */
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
    // Refused where it can not be: as good as not asked.
    services.placement.move({ partition, fromMember, toMember }).catch(() => {});
    const name = (id: bigint): string => members.get(id)?.name ?? id.toString(16);
    return `partition ${partition} from ${name(fromMember)} to ${name(toMember)}`;
  }

  #refactor(random: SimRandom): string | undefined {
    const services = this.#services;
    if (this.#cluster.partitions === 1 || services === undefined) return undefined;
    // Nobody could know yet that it is gone: it might be one of two that are to remain.
    if (this.#cluster.world.nowMs - this.#lostAtMs < APART_MS) return undefined;
    this.#refactoredAtMs = this.#cluster.world.nowMs;
    const replicationFactor = 1 + random.below(4);
    services.placement.balance({ replicationFactor }).catch(() => {});
    return `${replicationFactor} vote`;
  }
}
