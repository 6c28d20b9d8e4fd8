// A cluster that grows splits its partitions by itself, and joins them again. The system group's leader looks how much there is
// to do, and acts when it has wanted the same step for a while: one at a time, and nothing else meanwhile.

import { RoutingEdit } from '../../proto/gen/routing.js';
import { FIRST_PARTITION } from '../../proto/slots.js';
import { limits } from '../limits.js';
import { type GroupHandle, PeerMethod } from '../multiraft/types.js';
import type { NodeId } from '../raft/types.js';
import type { Runtime } from '../runtime/ports.js';
import type { GroupCreator } from './group-creator.js';
import { type ClusterLoad, type GrowthStep, nextGrowth, type PartitionLoad } from './growth-planner.js';
import { isDivisible } from './key-spread.js';
import { askStanding } from './standings.js';
import type { Router } from './types.js';

export interface GrowthOptions {
  readonly router: Router;
  readonly creator: Pick<GroupCreator, 'has' | 'foundersFor'>;
  readonly self: NodeId;
  readonly runtime: Pick<Runtime, 'clock' | 'timers' | 'logger'>;
  readonly isConnected: (id: NodeId) => boolean;
}

/** Where a partition's log stood at the last look. */
interface Mark {
  readonly index: number;
  readonly atMs: number;
}

export class Growth {
  readonly #options: GrowthOptions;
  readonly #marks = new Map<number, Mark>();
  /** Partitions whose keys nearly all stay together, and when to look again. */
  readonly #whole = new Map<number, number>();
  readonly #timer: { cancel(): void };
  #wanted: GrowthStep | undefined;
  /** For how many looks in a row. */
  #looks = 0;
  #isBusy = false;

  constructor(options: GrowthOptions) {
    this.#options = options;
    this.#timer = options.runtime.timers.every(limits.growthLookMs, () => void this.#look());
  }

  close(): void {
    this.#timer.cancel();
  }

  async #look(): Promise<void> {
    const { system } = this.#options.router;
    if (this.#isBusy) return;
    const { routing, alarms } = system.store;
    if (!system.leadership.ready || routing.table.pending || alarms.length > 0) return this.#want(undefined);
    this.#isBusy = true;
    try {
      const load = await this.#load();
      this.#want(load && nextGrowth(load));
      const step = this.#wanted;
      if (step === undefined || this.#looks < looksTo(step)) return;
      this.#want(undefined);
      await this.#take(step);
    } finally {
      this.#isBusy = false;
    }
  }

  #want(step: GrowthStep | undefined): void {
    const isSame = step !== undefined && step.kind === this.#wanted?.kind && step.from === this.#wanted.from;
    this.#looks = isSame ? this.#looks + 1 : 1;
    this.#wanted = step;
  }

  /** Undefined: somebody does not tell, or was not asked before. */
  async #load(): Promise<ClusterLoad | undefined> {
    const { router, creator, self, isConnected } = this.#options;
    const { memberTable, placement, quotaBytes } = router.system.store;
    const busy = new Map<NodeId, number>();
    // Partitions without a group are all alike: one of them is enough to choose from.
    const unused = router.groups.find(({ id }) => !creator.has(id));
    const groups = router.groups.filter((group) => creator.has(group.id) || group === unused);
    const partitions = await Promise.all(groups.map((group) => this.#loadOf(group, busy)));
    if (partitions.includes(undefined)) return undefined;
    const members = [...memberTable.members.values()]
      .filter(({ ID, isLearner }) => !isLearner && !memberTable.leaving.has(ID) && (ID === self || isConnected(ID)))
      .map(({ ID }) => ID);
    const { replicationFactor } = placement;
    return { members, replicationFactor, busy, partitions: partitions as PartitionLoad[], quotaBytes };
  }

  async #loadOf(group: GroupHandle, busy: Map<NodeId, number>): Promise<PartitionLoad | undefined> {
    const { router, creator, runtime } = this.#options;
    const slots = router.routes.view.slots.slotsOf(group.id);
    const placed = router.system.store.placement.voters.get(group.id) ?? [];
    const voters = creator.has(group.id) ? placed : creator.foundersFor(group.id);
    const about = { number: group.id, slots, voters };
    // Those that sleep are let sleep.
    if (slots === 0) return { ...about, leader: 0n, writes: 0, sizeBytes: 0 };
    const standing = await askStanding(group, limits.standingAskMs, { unconfirmed: true }).catch(() => undefined);
    if (standing === undefined) return undefined;
    const { leaderMemberId: leader, appliedIndex: index, sizeBytes } = standing;
    busy.set(leader, standing.busy / 1_000);
    const before = this.#marks.get(group.id);
    const atMs = runtime.clock.monotonicMs();
    this.#marks.set(group.id, { index, atMs });
    if (before === undefined || atMs <= before.atMs) return undefined;
    const isWhole = atMs < (this.#whole.get(group.id) ?? 0);
    return { ...about, isWhole, leader, sizeBytes, writes: (1_000 * (index - before.index)) / (atMs - before.atMs) };
  }

  /** Else all that it does goes to another partition, or stays. */
  async #canSplit(partition: number): Promise<boolean> {
    const { router, runtime } = this.#options;
    const group = router.groups[partition - FIRST_PARTITION] as GroupHandle;
    if (await isDivisible(group.reader, router.routes.view.slots)) return true;
    this.#whole.set(partition, runtime.clock.monotonicMs() + limits.growthWholeMs);
    runtime.logger.warn(
      { partition },
      'a busy partition is not split, as nearly all of its keys belong together: a routing rule can spread them',
    );
    return false;
  }

  async #take({ kind, from, to }: GrowthStep): Promise<void> {
    const { router, runtime } = this.#options;
    const edit = RoutingEdit.encode({ slots: { from, to, all: kind === 'merge' } });
    try {
      if (kind === 'split' && !(await this.#canSplit(from))) return;
      if (kind === 'merge') runtime.logger.info({ from, to }, 'joining two idle partitions');
      else
        runtime.logger.warn({ from, to }, 'splitting a busy partition automatically; --auto-split=false prevents this');
      await router.system.callLeader(PeerMethod.routingChange, edit, undefined, true);
    } catch (error) {
      // Whoever leads then looks anew.
      runtime.logger.warn({ from, to, error: String(error) }, 'keys do not move to another partition now');
    }
  }
}

const looksTo = ({ kind }: GrowthStep): number =>
  kind === 'split' ? limits.growthLooksToSplit : limits.growthLooksToMerge;
