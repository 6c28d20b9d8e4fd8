// Automatic splits and merges for `--partitions auto`. The system group's leader samples the load periodically and acts
// once several consecutive samples call for the same step. It takes one step at a time.

import { RoutingEdit, type RoutingEditInit } from '../../../proto/gen/routing.js';
import { FIRST_PARTITION } from '../../../proto/slots.js';
import { limits } from '../../limits.js';
import { type GroupHandle, PeerMethod } from '../../multiraft/group-handle.js';
import { historyAtLeader } from '../../multiraft/remote/replica-reader.js';
import type { NodeId } from '../../raft/raft-types.js';
import type { Runtime } from '../../runtime/ports.js';
import type { GroupCreator } from '../replicas/group-creator.js';
import { queryStanding } from '../replicas/partition-status.js';
import type { Router } from '../routing/router-types.js';
import { formatRule } from '../routing/routing-rules.js';
import { type Cut, divide } from './division.js';
import {
  type ClusterLoad,
  canSpread,
  type GrowthStep,
  isBusy,
  isLarge,
  nextGrowth,
  type PartitionLoad,
  splitOf,
} from './growth-planner.js';
import type { KeySource } from './key-sample.js';

export interface GrowthOptions {
  readonly router: Router;
  readonly creator: Pick<GroupCreator, 'has' | 'foundersFor' | 'check'>;
  readonly self: NodeId;
  readonly runtime: Pick<Runtime, 'clock' | 'timers' | 'logger'>;
  readonly isConnected: (id: NodeId) => boolean;
}

/** A partition's applied index at the previous sample. */
interface Mark {
  readonly index: number;
  readonly atMs: number;
}

export class Growth {
  readonly #options: GrowthOptions;
  readonly #marks = new Map<number, Mark>();
  /** Partitions whose keys cannot be divided, with the time at which to check them again. */
  readonly #indivisibleUntil = new Map<number, number>();
  readonly #timer: { cancel(): void };
  #wanted: GrowthStep | undefined;
  /** Number of consecutive load samples that called for the same split or merge. */
  #samples = 0;
  /** The second cut of the latest split. Another leader does not learn of it, and splits only by load. */
  #secondCut: Cut | undefined;
  #isBusy = false;

  constructor(options: GrowthOptions) {
    this.#options = options;
    this.#timer = options.runtime.timers.every(limits.growthSampleMs, () => void this.#sample());
  }

  close(): void {
    this.#timer.cancel();
  }

  async #sample(): Promise<void> {
    const { system } = this.#options.router;
    if (this.#isBusy || system.store.standby.isReadOnly) return;
    const { routing, alarms } = system.store;
    if (!system.leadership.ready) this.#secondCut = undefined;
    if (!system.leadership.ready || routing.table.pending || alarms.length > 0) return this.#want(undefined);
    this.#isBusy = true;
    try {
      const load = await this.#load();
      if (load !== undefined && this.#secondCut !== undefined) return await this.#cutAgain(this.#secondCut, load);
      this.#want(load && nextGrowth(load));
      const step = this.#wanted;
      if (load === undefined || step === undefined || this.#samples < samplesNeeded(step)) return;
      this.#want(undefined);
      await this.#attempt(step, step.kind === 'merge' ? this.#merge(step) : this.#divide(step, load));
    } finally {
      this.#isBusy = false;
    }
  }

  #want(step: GrowthStep | undefined): void {
    const isSame = step !== undefined && step.kind === this.#wanted?.kind && step.from === this.#wanted.from;
    this.#samples = isSame ? this.#samples + 1 : 1;
    this.#wanted = step;
  }

  /** Samples the load. Undefined if a partition did not respond or has no previous sample. */
  async #load(): Promise<ClusterLoad | undefined> {
    const { router, creator, self, isConnected } = this.#options;
    const { memberTable, placement, quotaBytes } = router.system.store;
    const busy = new Map<NodeId, number>();
    // Partitions without a group are interchangeable, so one is enough as a split target.
    const unused = router.groups.find(({ id }) => !creator.has(id) && !placement.regions.has(id));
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
    const isRegional = router.system.store.placement.regions.has(group.id);
    const about = { number: group.id, slots, voters, isRegional };
    // Do not query empty partitions: that would wake their quiescent groups.
    if (slots === 0 && !(isRegional && creator.has(group.id))) return { ...about, leader: 0n, writes: 0, sizeBytes: 0 };
    const status = await queryStanding(group, limits.partitionStatusTimeoutMs, { unconfirmed: true }).catch(
      () => undefined,
    );
    if (status === undefined) return undefined;
    const { leaderMemberId: leader, appliedIndex: index, sizeBytes } = status;
    busy.set(leader, status.busy / 1_000);
    const before = this.#marks.get(group.id);
    const atMs = runtime.clock.monotonicMs();
    this.#marks.set(group.id, { index, atMs });
    if (before === undefined || atMs <= before.atMs) return undefined;
    const isWhole = atMs < (this.#indivisibleUntil.get(group.id) ?? 0);
    return { ...about, isWhole, leader, sizeBytes, writes: (1_000 * (index - before.index)) / (atMs - before.atMs) };
  }

  /** Starts a split, or adds a rule that prepares one. */
  async #divide({ from, to }: GrowthStep, load: ClusterLoad): Promise<void> {
    const { router, creator, runtime } = this.#options;
    // A rule is useless if no split can follow, as during an upgrade.
    creator.check(to);
    const group = router.groups[from - FIRST_PARTITION] as GroupHandle;
    const { slots, table } = router.routes.view;
    const partition = load.partitions.find(({ number }) => number === from) as PartitionLoad;
    const source: KeySource = {
      reader: group.reader,
      history: (first, last, eventsMax) => historyAtLeader(group, first, last, eventsMax, false),
    };
    const needs = { isBusy: isBusy(load, partition), isLarge: isLarge(partition) };
    const division = await divide(source, { partition: from, slots, rules: table.rules, ...needs });
    // Reading the keys takes time, in which an operator or another leader may have changed the routing.
    if (!router.system.leadership.ready || router.routes.view.table.version !== table.version) return;
    if (division.kind === 'slots') {
      await this.#split(from, to, division.first);
      this.#secondCut = division.second;
      return;
    }
    if (division.kind === 'rule' && canSpread(load, partition, division.movedShare)) {
      const fields = { partition: from, rule: formatRule(division.rule) };
      runtime.logger.warn(fields, 'adding a routing rule for a busy prefix; --auto-split=false prevents this');
      return this.#request({ add: division.rule });
    }
    this.#indivisibleUntil.set(from, runtime.clock.monotonicMs() + limits.growthIndivisibleMs);
    const reason = division.kind === 'none' ? division.reason : 'the moved keys would exceed a space quota';
    runtime.logger.warn(
      { partition: from, reason },
      'cannot split a busy partition; a routing rule may spread its keys',
    );
  }

  async #cutAgain(cut: Cut, load: ClusterLoad): Promise<void> {
    this.#secondCut = undefined;
    const owner = this.#options.router.routes.view.slots.partitionOfSlot(cut.slot);
    const from = load.partitions.find(({ number }) => number === owner);
    const step = from && splitOf(load, from);
    if (step !== undefined) await this.#attempt(step, this.#split(step.from, step.to, cut));
  }

  #split(from: number, to: number, { firstSlot, endSlot }: Cut): Promise<void> {
    const { logger } = this.#options.runtime;
    logger.warn({ from, to }, 'splitting a busy partition automatically; --auto-split=false prevents this');
    return this.#request({ slots: { from, to, firstSlot, endSlot } });
  }

  #merge({ from, to }: GrowthStep): Promise<void> {
    this.#options.runtime.logger.info({ from, to }, 'joining two idle partitions');
    return this.#request({ slots: { from, to, all: true } });
  }

  async #request(edit: RoutingEditInit): Promise<void> {
    await this.#options.router.system.callLeader(PeerMethod.routingChange, RoutingEdit.encode(edit), undefined, true);
  }

  async #attempt({ from, to }: GrowthStep, work: Promise<void>): Promise<void> {
    try {
      await work;
    } catch (error) {
      // The current or next leader decides again from later samples.
      this.#options.runtime.logger.warn({ from, to, error: String(error) }, 'automatic split or merge failed to start');
    }
  }
}

const samplesNeeded = ({ kind }: GrowthStep): number =>
  kind === 'split' ? limits.growthSamplesToSplit : limits.growthSamplesToMerge;
