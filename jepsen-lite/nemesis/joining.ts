// Faults for a cluster with automatic membership: a disturbed founding, lost volumes, scaling, and a majority of empty
// nodes. No operator changes the membership.

import { sleep } from '../../src/runtime/sleep.js';
import type { SimRandom } from '../runtime/random.js';
import type { SimCluster } from '../sim/cluster.js';
import { isDispensable } from '../sim/outlive.js';
import { StatefulSet } from '../sim/stateful-set.js';
import { shuffled } from './partitions.js';
import { type Fault, JOIN_FAULTS } from './types.js';
import { rollBackVolume } from './volumes.js';

/** Founders exchange their promises after three election timeouts, so most faults of the founding come then. */
const PROMISES_AT_MS = 2_900;
const PROMISES_FOR_MS = 1_800;
const FOUNDING_FAULT_MS_MAX = 1_500;
const FOUNDING_FAULTS_MAX = 4;
const SETTLE_MS = 40_000;
/** How long a fault waits for a cluster in which it cannot cost a quorum for good. */
const NEEDED_MS = 5_000;
const POLL_MS = 100;
const SIZES = [3, 4, 5];
/** How long a node may read an outdated size. */
const READING_LATE_MS = 2_500;
/** After this long, surplus nodes that have exited are started again: a partition may have lost its quorum with them. */
const RESTART_SURPLUS_MS = 15_000;
/** Enough for empty nodes to found a cluster, if they wrongly do. */
const EMPTY_QUORUM_MS = 6_000;

/** Returns undefined, and leaves the cluster as it is, unless the faults need automatic membership. */
export function joiningFor(cluster: SimCluster, seed: number, faults: readonly Fault[]): SimJoining | undefined {
  if (!faults.some(({ kind }) => JOIN_FAULTS.includes(kind))) return undefined;
  const hasSizeFile = seed % 2 === 1 || faults.some(({ kind }) => kind === 'rescale');
  return new SimJoining(new StatefulSet(cluster, hasSizeFile));
}

type Note = (what: string) => void;

export class SimJoining {
  readonly #set: StatefulSet;
  readonly #cluster: SimCluster;
  #isBusy = false;
  /** Set by the fault `emptyQuorum`, which is deferred until `finish`. */
  #lastFault: SimRandom | undefined;

  constructor(set: StatefulSet) {
    this.#set = set;
    this.#cluster = set.cluster;
  }

  get idle(): boolean {
    return !this.#isBusy;
  }

  /** Disturbs the first start of the nodes. Rejects if they do not become one cluster afterwards. */
  async disturbFounding(): Promise<void> {
    const { world, names } = this.#cluster;
    const random = world.randomOf('founding');
    const faults = Array.from({ length: random.below(FOUNDING_FAULTS_MAX + 1) }, async (_, i) => {
      const isEarly = random.float() < 0.25;
      await sleep(world, isEarly ? random.below(PROMISES_AT_MS) : PROMISES_AT_MS + random.below(PROMISES_FOR_MS));
      // Only one volume is lost, because two may be the quorum of the new cluster.
      const end = this.#foundingFault(shuffled(names, random), random, i === 0);
      await sleep(world, random.below(FOUNDING_FAULT_MS_MAX));
      end();
    });
    let isOver = false;
    void Promise.all(faults).then(() => {
      isOver = true;
    });
    await world.until('the nodes found one cluster', SETTLE_MS, () => isOver && this.#set.isSettled);
  }

  /** Returns the function that ends the fault. */
  #foundingFault([victim = '', other = '']: readonly string[], random: SimRandom, mayWipe: boolean): () => void {
    const cluster = this.#cluster;
    const kind = random.below(3);
    if (mayWipe && random.float() < 0.6) this.#set.wipe(victim);
    else if (kind === 0) cluster.crash(victim);
    else if (kind === 1) cluster.network.cut(victim, other);
    else this.#set.hidden.add(victim);
    return () => {
      cluster.network.heal(victim, other);
      this.#set.hidden.delete(victim);
      void cluster.start(victim);
    };
  }

  /** Starts a fault in the background, unless another is in progress. `note` is called when it takes effect. */
  begin(kind: 'loseVolume' | 'rescale' | 'emptyQuorum', random: SimRandom, note: Note): void {
    if (kind === 'emptyQuorum') this.#lastFault = random;
    else this.#ifIdle(() => (kind === 'rescale' ? this.#rescale(random, note) : this.#loseVolume(random, note)));
  }

  /** Like `begin`, for the fault `rollBackVolume`. */
  rollBack(random: SimRandom, note: Note): void {
    const cluster = this.#cluster;
    const [victim = ''] = shuffled(cluster.names, random);
    // Until it has met every peer, one of them may still show it that its data is out of date.
    const hasMet = (name: string): boolean =>
      name === victim || cluster.node(victim)?.services.peer(cluster.node(name)?.services.memberId ?? 0n)?.up === true;
    this.#ifIdle(async () => {
      if (!(await rollBackVolume(cluster, victim, random, () => this.#set.isSettled))) return;
      note(victim);
      await this.#until(() => this.#set.isSettled && cluster.names.every(hasMet));
    });
  }

  #ifIdle(fault: () => Promise<void>): void {
    if (this.#isBusy) return;
    this.#isBusy = true;
    void fault().then(() => {
      this.#isBusy = false;
    });
  }

  async #until(holds: () => boolean, limitMs = Number.POSITIVE_INFINITY): Promise<boolean> {
    for (let waitedMs = 0; waitedMs < limitMs; waitedMs += POLL_MS) {
      if (holds()) return true;
      await sleep(this.#cluster.world, POLL_MS);
    }
    return false;
  }

  async #loseVolume(random: SimRandom, note: Note): Promise<void> {
    const cluster = this.#cluster;
    const [any = ''] = shuffled(cluster.names, random);
    const victim = random.float() < 0.3 ? (cluster.leader ?? any) : any;
    const isSafe = (): boolean => cluster.sick.size === 0 && this.#set.isSettled && isDispensable(cluster, victim);
    if (!(await this.#until(isSafe, NEEDED_MS))) return;
    note(victim);
    this.#set.wipe(victim);
    await sleep(cluster.world, random.below(1_000));
    void cluster.start(victim);
    await this.#until(() => this.#set.isSettled);
  }

  async #rescale(random: SimRandom, note: Note): Promise<void> {
    const cluster = this.#cluster;
    const set = this.#set;
    const { world, names } = cluster;
    const [size = 0] = shuffled(
      SIZES.filter((one) => one !== names.length),
      random,
    );
    note(`from ${names.length} to ${size} nodes`);
    const surplus = set.resize(size);
    const updates = cluster.names.map(async (name) => {
      await sleep(world, random.below(READING_LATE_MS));
      set.readings.set(name, size);
    });
    for (const name of surplus) {
      // A hook may tell a terminating node the new size. Otherwise it never learns it.
      if (random.float() < 0.5) set.readings.set(name, size);
      set.terminate(name);
    }
    await Promise.all(updates);
    while (!(await this.#until(() => set.isSettled, RESTART_SURPLUS_MS))) {
      for (const name of surplus) set.readings.set(name, size);
      for (const name of surplus) void cluster.start(name);
    }
    for (const name of surplus) {
      // Half of the volumes are retained, for the next scale-up.
      if (random.float() < 0.5) set.wipe(name);
      cluster.retire(name);
    }
  }

  /**
   * If `emptyQuorum` was scheduled, runs a majority on empty volumes, while the other nodes are down or cut off and possibly missing from DNS. Then
   * returns the volumes. Rejects unless the cluster recovers.
   */
  async finish(note: Note): Promise<void> {
    const random = this.#lastFault;
    if (random === undefined) return;
    const cluster = this.#cluster;
    const { world, network } = cluster;
    const emptied = shuffled(cluster.names, random);
    const intact = emptied.splice(0, 1 + random.below(Math.floor((emptied.length - 1) / 2)));
    const fate = ['down', 'cut off', 'running'][random.below(3)];
    const areHidden = random.float() < 0.75;
    note(`${emptied.join(', ')}; the others are ${fate}${areHidden ? ' and not in DNS' : ''}`);
    for (const name of intact) {
      if (areHidden) this.#set.hidden.add(name);
      if (fate === 'down') cluster.crash(name);
      if (fate === 'cut off') for (const other of emptied) network.cut(name, other);
    }
    for (const name of emptied) cluster.crash(name);
    for (const name of emptied) cluster.detachVolume(name);
    for (const name of emptied) void cluster.start(name);
    await world.advance(EMPTY_QUORUM_MS);
    for (const name of emptied) cluster.crash(name);
    for (const name of emptied) cluster.reattachVolume(name);
    this.#set.hidden.clear();
    network.healAll();
    for (const name of cluster.names) void cluster.start(name);
    await world.until('the cluster recovers with its volumes', SETTLE_MS, () => this.#set.isSettled);
  }
}
