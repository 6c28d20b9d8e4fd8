// Samples the size and the write rate of every partition, on the system group's leader.

import { AlarmType } from '../../../proto/gen/rpc.js';
import { limits } from '../../limits.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import type { NodeId } from '../../raft/raft-types.js';
import type { Runtime } from '../../runtime/ports.js';
import { type Place, replicasPerMember } from '../replicas/assignment.js';
import type { GroupCreator } from '../replicas/group-creator.js';
import { NO_SIZE, queryStanding, sizeOf } from '../replicas/partition-status.js';
import type { PlacementDriver } from '../replicas/placement-driver.js';
import type { Router } from '../routing/router-types.js';
import type { ClusterLoad, PartitionLoad } from './cluster-load.js';

export interface LoadSamplerOptions {
  readonly router: Router;
  readonly creator: Pick<GroupCreator, 'has' | 'foundersFor'>;
  readonly driver: Pick<PlacementDriver, 'view' | 'sizeOf'>;
  readonly self: NodeId;
  readonly runtime: Pick<Runtime, 'clock'>;
  readonly isConnected: (id: NodeId) => boolean;
}

/** A partition's applied index at the previous sample. */
interface Mark {
  readonly index: number;
  readonly atMs: number;
}

export class LoadSampler {
  readonly #options: LoadSamplerOptions;
  readonly #marks = new Map<number, Mark>();
  /** Replicas per member by partition count, for the members that `key` names. Planning each takes milliseconds. */
  #layouts = { key: '', replicas: new Map<number, number>() };

  constructor(options: LoadSamplerOptions) {
    this.#options = options;
  }

  /** Forgets the previous sample, so that the log entries of a key move do not count as writes. */
  reset(): void {
    this.#marks.clear();
  }

  /** Undefined if a partition did not respond. A partition without a previous sample has no writes. */
  async sample(): Promise<ClusterLoad | undefined> {
    const { router, creator, driver, self, isConnected } = this.#options;
    const { store } = router.system;
    const busy = new Map<NodeId, number>();
    const free = router.groups.filter(({ id }) => !store.placement.regions.has(id));
    // Partitions without a group are interchangeable, so one is enough as a split target.
    const unused = free.find(({ id }) => !creator.has(id));
    const groups = router.groups.filter((group) => creator.has(group.id) || group === unused);
    const partitions = await Promise.all(groups.map((group) => this.#loadOf(group, busy)));
    if (partitions.includes(undefined)) return undefined;
    const { places, space } = driver.view();
    const holders = (partitions as PartitionLoad[]).flatMap(({ slots, voters }) => (slots > 0 ? voters : []));
    const quotas = holders
      .map((id) => space?.members.get(id)?.quotaBytes ?? store.quotaBytes)
      .filter((bytes) => bytes > 0);
    const running = places.filter(({ id }) => id === self || isConnected(id));
    const { replicationFactor } = store.placement;
    return {
      members: running.map(({ id }) => id),
      isAnyMemberDown: running.length < places.length,
      replicationFactor,
      busy,
      partitions: partitions as PartitionLoad[],
      partitionsMax: free.length,
      replicasPerMember: this.#layoutsOf(running, replicationFactor),
      quotaBytes: quotas.length > 0 ? Math.min(...quotas) : 0,
      spaces: space?.members,
      hasSpaceAlarm: store.alarms.some(({ alarm }) => alarm === AlarmType.NOSPACE),
    };
  }

  #layoutsOf(places: readonly Place[], replicationFactor: number): (count: number) => number {
    const key = JSON.stringify([replicationFactor, places.map(({ id, zone, region }) => [`${id}`, zone, region])]);
    if (key !== this.#layouts.key) this.#layouts = { key, replicas: new Map() };
    const { replicas } = this.#layouts;
    return (count) => replicas.getOrInsertComputed(count, () => replicasPerMember(places, replicationFactor, count));
  }

  async #loadOf(group: GroupHandle, busy: Map<NodeId, number>): Promise<PartitionLoad | undefined> {
    const { router, creator, driver, runtime } = this.#options;
    const { placement } = router.system.store;
    const slots = router.routes.view.slots.slotsOf(group.id);
    const isRegional = placement.regions.has(group.id);
    const idle = { number: group.id, slots, isRegional, leader: 0n, writes: 0 };
    if (!creator.has(group.id)) return { ...idle, ...NO_SIZE, voters: creator.foundersFor(group.id) };
    const voters = placement.voters.get(group.id) ?? [];
    // A partition without keys may still store history. It need not respond, because nothing depends on it.
    if (slots === 0 && !isRegional) return { ...idle, ...driver.sizeOf(group), voters };
    const status = await queryStanding(group, limits.partitionStatusTimeoutMs, { unconfirmed: true }).catch(
      () => undefined,
    );
    if (status === undefined) return undefined;
    const { leaderMemberId: leader, appliedIndex: index } = status;
    busy.set(leader, status.busy / 1_000);
    const before = this.#marks.get(group.id);
    const atMs = runtime.clock.monotonicMs();
    this.#marks.set(group.id, { index, atMs });
    const hasRate = before !== undefined && atMs > before.atMs && index > before.index;
    const writes = hasRate ? (1_000 * (index - before.index)) / (atMs - before.atMs) : 0;
    return { ...idle, ...sizeOf(status), voters, leader, writes };
  }

  /** Whether the next sample has write rates. */
  get hasPrevious(): boolean {
    return this.#marks.size > 0;
  }
}
