// Automatic splits and merges for `--partitions auto`. The system group's leader samples the load periodically and acts
// once several consecutive samples call for the same step. It takes one step at a time.

import { RoutingEdit, type RoutingEditInit, type RoutingTable } from '../../../proto/gen/routing.js';
import { FIRST_PARTITION, type SlotMap } from '../../../proto/slots.js';
import { limits } from '../../limits.js';
import { type GroupHandle, PeerMethod } from '../../multiraft/group-handle.js';
import type { Jobs } from '../../multiraft/jobs.js';
import type { LeaderTerm } from '../../multiraft/leadership/leader-term.js';
import { historyAtLeader } from '../../multiraft/remote/replica-reader.js';
import type { NodeId } from '../../raft/raft-types.js';
import type { Runtime } from '../../runtime/ports.js';
import { movedSlots } from '../migration/key-move.js';
import type { GroupCreator } from '../replicas/group-creator.js';
import { queryStanding } from '../replicas/partition-status.js';
import type { Router } from '../routing/router-types.js';
import { formatRule, formatRules } from '../routing/routing-rules.js';
import { type Cut, divide } from './division.js';
import {
  type ClusterLoad,
  canSpread,
  type GrowthStep,
  hasMembersToSplit,
  isLarge,
  isNearQuota,
  nextGrowth,
  type PartitionLoad,
  splitOf,
  splitsForLoad,
} from './growth-planner.js';
import type { KeySource } from './key-sample.js';

export interface GrowthOptions {
  readonly router: Router;
  readonly creator: Pick<GroupCreator, 'has' | 'foundersFor' | 'check'>;
  readonly self: NodeId;
  readonly runtime: Pick<Runtime, 'clock' | 'logger'>;
  readonly jobs: Jobs;
  readonly isConnected: (id: NodeId) => boolean;
}

/** A partition's applied index at the previous sample. */
interface Mark {
  readonly index: number;
  readonly atMs: number;
}

/** A partition is not considered for a split until `untilMs`, or until the routing differs from `routing`. */
interface Pause {
  readonly untilMs: number;
  readonly routing: string;
  /** Number of consecutive attempts that failed. */
  readonly failures: number;
}

/** Equal for tables that route every key alike. The version also changes for other reasons, such as lease ranges. */
const routingOf = ({ rules }: Pick<RoutingTable, 'rules'>, { runs }: Pick<SlotMap, 'runs'>): string =>
  `${formatRules(rules)} ${runs.map(({ first, partition }) => `${first}:${partition}`)}`;

export class Growth {
  readonly #options: GrowthOptions;
  readonly #marks = new Map<number, Mark>();
  /** Each attempt reads all keys of a busy partition, so one that achieved nothing is not repeated at once. */
  readonly #pauses = new Map<number, Pause>();
  #wanted: GrowthStep | undefined;
  /** Number of consecutive load samples that called for the same split or merge. */
  #samples = 0;
  /**
   * The second cut of the latest split, and the routing that the first cut leads to. Another leader does not learn of it,
   * and splits only by load.
   */
  #second: { readonly cut: Cut; readonly routing: string; readonly isForSize: boolean } | undefined;
  /** The term of the last sample. */
  #term: LeaderTerm | undefined;

  constructor(options: GrowthOptions) {
    this.#options = options;
    const run = (term: LeaderTerm): Promise<void> => this.#sample(term);
    options.jobs.periodic({ name: 'auto-split', intervalMs: limits.growthSampleMs, due: () => true, run });
  }

  async #sample(term: LeaderTerm): Promise<void> {
    const { routing, alarms } = this.#options.router.system.store;
    if (term !== this.#term) this.#want(undefined);
    if (term !== this.#term || alarms.length > 0) this.#second = undefined;
    this.#term = term;
    if (routing.table.pending || alarms.length > 0) return this.#want(undefined);
    const load = await this.#load();
    if (load !== undefined && this.#second !== undefined) return this.#cutAgain(load);
    this.#want(load && nextGrowth(load));
    const step = this.#wanted;
    if (load === undefined || step === undefined || this.#samples < samplesNeeded(step)) return;
    this.#want(undefined);
    await (step.kind === 'merge' ? this.#merge(step) : this.#pauseIfFails(step, this.#divide(step, load)));
  }

  get #routing(): string {
    const { table, slots } = this.#options.router.routes.view;
    return routingOf(table, slots);
  }

  #pauseOf(partition: number): Pause | undefined {
    const pause = this.#pauses.get(partition);
    return pause?.routing === this.#routing ? pause : undefined;
  }

  #pause(partition: number, durationMs: number, failures = 0): void {
    const untilMs = this.#options.runtime.clock.monotonicMs() + Math.min(durationMs, limits.growthIndivisibleMs);
    this.#pauses.set(partition, { untilMs, routing: this.#routing, failures });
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
    const isWhole = atMs < (this.#pauseOf(group.id)?.untilMs ?? 0);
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
    const division = await divide(source, {
      partition: from,
      slots,
      rules: table.rules,
      isBusy: splitsForLoad(load, partition),
      isLarge: isLarge(partition),
      isNearQuota: isNearQuota(load, partition),
    });
    // Reading the keys takes time, in which an operator or another leader may have changed the routing.
    if (!router.system.leadership.ready || router.routes.view.table.version !== table.version) return;
    const split = division.kind === 'slots' && splitOf(load, partition, division.first.movedBytes);
    if (split) {
      const { first, second } = division;
      await this.#split(from, split.to, first);
      const runs = movedSlots(slots, { ...split, ...first, all: false });
      this.#second = second && { cut: second, routing: routingOf(table, { runs }), isForSize: isLarge(partition) };
      return;
    }
    if (division.kind === 'rule' && canSpread(load, partition, division.movedBytes)) {
      const fields = { partition: from, rule: formatRule(division.rule) };
      runtime.logger.warn(fields, 'adding a routing rule for a busy prefix; --auto-split=false prevents this');
      return this.#request({ add: division.rule });
    }
    this.#pause(from, limits.growthIndivisibleMs);
    const reason = division.kind === 'none' ? division.reason : 'the moved keys would exceed a space quota';
    runtime.logger.warn(
      { partition: from, reason },
      'cannot split a busy partition; a routing rule may spread its keys',
    );
  }

  async #cutAgain(load: ClusterLoad): Promise<void> {
    const second = this.#second;
    this.#second = undefined;
    // The cut is meaningless if the first split was dropped, or if an operator has changed the routing since.
    if (second?.routing !== this.#routing) return;
    const { cut, isForSize } = second;
    if (!isForSize && !hasMembersToSplit(load)) return;
    const owner = this.#options.router.routes.view.slots.partitionOfSlot(cut.slot);
    const from = load.partitions.find(({ number }) => number === owner);
    const step = from && splitOf(load, from, cut.movedBytes);
    if (step !== undefined) await this.#pauseIfFails(step, this.#split(step.from, step.to, cut));
  }

  #split(from: number, to: number, { firstSlot, endSlot }: Cut): Promise<void> {
    const { logger } = this.#options.runtime;
    logger.warn({ from, to }, 'splitting a busy partition automatically; --auto-split=false prevents this');
    return this.#request({ slots: { from, to, firstSlot, endSlot } });
  }

  #merge({ from, to }: GrowthStep): Promise<void> {
    this.#options.runtime.logger.info({ from, to }, 'merging two idle partitions');
    return this.#request({ slots: { from, to, all: true } });
  }

  async #request(edit: RoutingEditInit): Promise<void> {
    await this.#options.router.system.callLeader(PeerMethod.routingChange, RoutingEdit.encode(edit), undefined, true);
  }

  /** After a failed split, the current or next leader decides again from later samples. */
  #pauseIfFails({ from }: GrowthStep, split: Promise<void>): Promise<void> {
    return split.catch((error: unknown) => {
      const failures = this.#pauseOf(from)?.failures ?? 0;
      this.#pause(from, (2 ** failures - 1) * limits.growthSamplesToSplit * limits.growthSampleMs, failures + 1);
      throw error;
    });
  }
}

const samplesNeeded = ({ kind }: GrowthStep): number =>
  kind === 'split' ? limits.growthSamplesToSplit : limits.growthSamplesToMerge;
