// Reads the faults that are present from the simulated ports and the cluster, and decides how far each one reaches.

import { RecoveryPhase } from '../../../proto/gen/hexkeep.js';
import type { GroupHandle } from '../../../src/multiraft/group-handle.js';
import type { Node } from '../../../src/node/node.js';
import type { NodeId } from '../../../src/raft/raft-types.js';
import type { SimCluster } from '../../sim/cluster.js';
import { hasTightLimit } from '../../sim/tight-limits.js';
import { type Availability, EVERYWHERE, REACTION_MS } from './availability.js';

/** The most that a clock's rate may differ from the true one. */
const DRIFT_MAX = 0.025;
/** A member with one of these faults works well enough to keep its leaderships, and so delays all others. */
const DEGRADATIONS = /slow disk|bad link|clock rate/;

/** What a member was like at the last sample. The ID and the voters are from the last one at which it ran. */
interface Seen {
  readonly id: NodeId | undefined;
  readonly voterSets: readonly (readonly NodeId[])[];
  readonly leads: boolean;
  /** Changes whenever a fault strikes again, or takes effect. */
  readonly state: string;
}

const groupsOf = ({ services: { router } }: Node): GroupHandle[] =>
  [...new Set([router.system, ...router.groups])].filter(({ isHere }) => isHere);

const voterSetsOf = (node: Node): (readonly NodeId[])[] =>
  [
    ...groupsOf(node).flatMap(({ store: { confState } }) => [confState.voters, confState.votersOutgoing]),
    ...node.services.router.system.store.placement.voters.values(),
  ].filter(({ length }) => length > 0);

export class PresentFaults {
  readonly #cluster: SimCluster;
  readonly #availability: Availability;
  readonly #seen = new Map<string, Seen>();
  readonly #isStopping = new WeakMap<Node, boolean>();
  #sampledMs = 0;

  constructor(cluster: SimCluster, availability: Availability) {
    this.#cluster = cluster;
    this.#availability = availability;
  }

  /** Notes every fault that has been present since the last sample. */
  sample(): void {
    const { world, nodes, names, clientMachines, network } = this.#cluster;
    const badLinks = network.badLinksSince(this.#sampledMs);
    const ofLinks = this.#blame(badLinks.filter((ends) => ends.every((name) => names.includes(name))));
    for (const name of nodes.keys()) this.#sampleMember(name, ofLinks.get(name));
    for (const name of badLinks.flat()) if (!nodes.has(name)) this.#note(name, 'bad link');
    for (const name of clientMachines) this.#note(name, this.#faultsOfMachine(name).join());
    this.#note(EVERYWHERE, this.#faultOfCluster());
    // A member counts again once its own reaction time is over, so the cluster gets no second one.
    if (!this.#hasQuorums()) this.#availability.noteFault(EVERYWHERE, 'no quorum', world.nowMs - REACTION_MS);
    this.#sampledMs = world.nowMs;
  }

  #note(scope: string, what: string): void {
    if (what !== '') this.#availability.noteFault(scope, what, this.#cluster.world.nowMs);
  }

  /** A member whose links are all bad is the faulty one. Any other bad link counts against both of its ends. */
  #blame(links: readonly (readonly string[])[]): Map<string, string> {
    const { names, network } = this.#cluster;
    const faults = new Map<string, string>();
    for (const name of new Set(links.flat())) {
      const others = names.filter((other) => other !== name);
      if (others.every((other) => links.some((ends) => ends.includes(name) && ends.includes(other))))
        faults.set(name, others.every((other) => network.isApart(name, other)) ? 'isolated' : 'bad links');
    }
    for (const name of links.filter((ends) => !ends.some((end) => faults.has(end))).flat())
      faults.set(name, 'bad link');
    return faults;
  }

  #faultsOfMachine(name: string): string[] {
    const { isFrozen, interruptedMs, disk, clock } = this.#cluster.machine(name);
    return namesOf({
      interrupted: interruptedMs >= this.#sampledMs,
      paused: isFrozen,
      'clock rate': Math.abs(clock.rate - 1) > DRIFT_MAX,
      'slow disk': disk.slowness > 1 || disk.syncDelayMs > 0,
      'hung or full disk': disk.holdups.isActive,
    });
  }

  #faultsOfProcess(name: string, node: Node | undefined): string[] {
    const { names, sick, rolledBack } = this.#cluster;
    // The cluster reports a process that exits without a fault.
    if (node === undefined) return ['down'];
    const { memberId, router, config } = node.services;
    const { members, leaving } = router.system.store.memberTable;
    return namesOf({
      SIGTERM: this.#hasGotStop(node),
      'bad data or I/O errors': sick.has(name),
      'wrong volume': rolledBack.has(name) || config.dataDir !== `/${name}`,
      'joining or leaving':
        !names.includes(name) || leaving.has(memberId) || members.get(memberId)?.isLearner !== false,
    });
  }

  /** A call of `stop` from outside the node stands for SIGTERM. */
  #hasGotStop(node: Node): boolean {
    if (!this.#isStopping.has(node)) {
      const stop = node.stop.bind(node);
      this.#isStopping.set(node, false);
      node.stop = () => {
        this.#isStopping.set(node, true);
        return stop();
      };
    }
    return this.#isStopping.get(node) === true;
  }

  /** The others need time to react to a new fault. If it lasts or recurs, they notice that only while the member leads. */
  #sampleMember(name: string, ofLinks: string | undefined): void {
    const cluster = this.#cluster;
    const [node, before] = [cluster.node(name), this.#seen.get(name)];
    const what = [this.#faultsOfMachine(name), this.#faultsOfProcess(name, node), ofLinks ?? []].flat().join();
    const led = (node === undefined ? [] : groupsOf(node)).filter(({ leadership }) => leadership.isLeader).length;
    const state = `${what} ${cluster.machine(name).interruptedMs} ${cluster.serves(name)} ${led}`;
    const voterSets = node === undefined ? (before?.voterSets ?? []) : voterSetsOf(node);
    this.#seen.set(name, { id: node?.services.memberId ?? before?.id, voterSets, leads: led > 0, state });
    if (what === '') return;
    const isNew = !this.#availability.isAffected(name, cluster.world.nowMs);
    // Without pre-vote, a member that returns deposes the leader, as in etcd.
    const matters = led > 0 || before?.leads === true || node?.services.config.preVote === false;
    if (isNew || (matters && (state !== before?.state || DEGRADATIONS.test(what))))
      this.#note(EVERYWHERE, `${name}: ${what}`);
    this.#note(name, what);
  }

  #faultOfCluster(): string {
    const cluster = this.#cluster;
    const all = cluster.names.flatMap((name) => cluster.node(name)?.services ?? []);
    const stores = all.map(({ router }) => router.system.store);
    return namesOf({
      'tight limits': hasTightLimit('local'),
      standby: stores.some(({ standby }) => standby.isReadOnly),
      'partition recovery': stores.some(
        ({ placement: { recovery } }) => recovery && recovery.phase !== RecoveryPhase.RECOVERED,
      ),
    }).join();
  }

  /** Whether the members without a recent fault are a quorum of every group. */
  #hasQuorums(): boolean {
    const { names, world } = this.#cluster;
    const healthy = names.filter((name) => !this.#availability.isAffected(name, world.nowMs));
    const ids = new Set(healthy.map((name) => this.#seen.get(name)?.id));
    return names
      .flatMap((name) => this.#seen.get(name)?.voterSets ?? [])
      .every((voters) => 2 * voters.filter((id) => ids.has(id)).length > voters.length);
  }
}

const namesOf = (conditions: Readonly<Record<string, boolean>>): string[] =>
  Object.keys(conditions).filter((name) => conditions[name]);
