// What the faults and the checks of one seed share: the cluster, a connection to each member, and the result.

import type { Channel } from '../../../src/client/base/environment.js';
import type { GroupHandle } from '../../../src/multiraft/group-handle.js';
import type { Runtime } from '../../../src/runtime/ports.js';
import { sleep } from '../../../src/runtime/sleep.js';
import { allLinks, linksOf } from '../../nemesis/partial.js';
import type { Pair } from '../../nemesis/partitions.js';
import type { SimCluster } from '../../sim/cluster.js';
import { callOnce, channelTo } from '../cluster/plain-calls.js';
import type { Dice } from '../model/profile.js';
import type { Metadata, Request, Response } from '../model/target.js';

/** Longer than the server's own timeout. */
const CALL_MS = 10_000;

export class Stage {
  readonly cluster: SimCluster;
  readonly dice: Dice;
  /** The one-way delay between any two members, apart from the fault. */
  readonly latencyMs: number;
  /** The first violation of each rule. */
  readonly anomalies = new Map<string, string>();
  operations = 0;
  /** Whether the fault has ended. */
  isOver = false;
  /** When a member last crashed. */
  crashedMs = Number.NEGATIVE_INFINITY;
  readonly #runtime: Runtime;
  readonly #channels: ReadonlyMap<string, Channel>;

  constructor(cluster: SimCluster, dice: Dice, latencyMs: number) {
    this.cluster = cluster;
    this.dice = dice;
    this.latencyMs = latencyMs;
    this.#runtime = cluster.machine('probes').runtime();
    this.#channels = new Map(cluster.names.map((name) => [name, channelTo(this.#runtime, name)]));
    for (const channel of this.#channels.values()) channel.connect();
  }

  get nowMs(): number {
    return this.cluster.world.nowMs;
  }

  sleep(ms: number): Promise<void> {
    return sleep(this.cluster.world, ms);
  }

  report(rule: string, details: string): void {
    if (!this.anomalies.has(rule)) this.anomalies.set(rule, `${rule} at ${Math.round(this.nowMs)} ms: ${details}`);
  }

  isConnected(name: string): boolean {
    return this.cluster.serves(name) && this.#channels.get(name)?.connect() === true;
  }

  call<T extends Response>(name: string, method: Request['method'], request: object, metadata?: Metadata): Promise<T> {
    this.operations++;
    const channel = this.#channels.get(name) as Channel;
    return callOnce(this.#runtime, channel, { method, request }, CALL_MS, metadata) as Promise<T>;
  }

  /** The groups of which a running member holds a replica. */
  groupsAt(name: string): GroupHandle[] {
    const router = this.cluster.node(name)?.services.router;
    return router === undefined ? [] : [...new Set([router.system, ...router.groups])].filter(({ isHere }) => isHere);
  }

  /** The members that lead a group. */
  get leaders(): string[] {
    return this.cluster.names.filter((name) => this.groupsAt(name).some(({ leadership }) => leadership.isLeader));
  }

  except(...excluded: readonly string[]): string[] {
    return this.cluster.names.filter((name) => !excluded.includes(name));
  }

  /** A random member, usually a leader. */
  pickMember(other = ''): string {
    const leaders = this.leaders.filter((name) => name !== other);
    return this.dice.pick(leaders.length > 0 && this.dice.chance(0.8) ? leaders : this.except(other));
  }

  pickLink(): Pair {
    const name = this.pickMember();
    return [name, this.pickMember(name)];
  }

  /** One link, those of one member, or all. */
  pickLinks(): readonly Pair[] {
    return this.dice.pick([[this.pickLink()], linksOf(this.cluster, this.pickMember()), allLinks(this.cluster)]);
  }

  /** If one member leads the system group and all partitions, moves the system group. */
  async separateSequencer(): Promise<void> {
    if (this.leaders.length === 1) await this.moveLeaders(({ id }) => id === 0);
  }

  /** Asks the leaders of the chosen groups to transfer them to random other voters. */
  async moveLeaders(isChosen = (_: GroupHandle): boolean => true): Promise<void> {
    const led = this.leaders.flatMap((name) => this.groupsAt(name)).filter(({ leadership }) => leadership.isLeader);
    const transfers = led.filter(isChosen).map((group) => {
      const others = group.store.confState.voters.filter((id) => id !== group.leadership.leader);
      return group.transferLeadership(this.dice.pick(others));
    });
    await Promise.allSettled(transfers);
  }
}
