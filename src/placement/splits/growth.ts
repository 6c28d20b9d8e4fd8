// Automatic splits and merges for `--partitions auto`. The system group's leader samples the load periodically and acts
// once several consecutive samples call for the same step. It takes one step at a time, and keeps nothing that its
// successor needs.

import { RoutingEdit, type RoutingEditInit, type RoutingTable } from '../../../proto/gen/routing.js';
import { FIRST_PARTITION, type SlotMap } from '../../../proto/slots.js';
import { limits } from '../../limits.js';
import { type GroupHandle, PeerMethod } from '../../multiraft/group-handle.js';
import type { Jobs } from '../../multiraft/jobs.js';
import type { LeaderTerm } from '../../multiraft/leadership/leader-term.js';
import { historyAtLeader } from '../../multiraft/remote/replica-reader.js';
import type { Runtime } from '../../runtime/ports.js';
import { movedSlots } from '../migration/key-move.js';
import { alarmBlocksMoves } from '../migration/move-obstacles.js';
import type { GroupCreator } from '../replicas/group-creator.js';
import type { PlacementDriver } from '../replicas/placement-driver.js';
import { formatRule, formatRules } from '../routing/routing-rules.js';
import { afterMove, type ClusterLoad, type Goal, ownersOf, type PartitionLoad } from './cluster-load.js';
import { type Cut, type Division, divide } from './division.js';
import {
  fits,
  type GrowthStep,
  type Merge,
  maySpreadLoad,
  nextGrowth,
  separateCount,
  splitTargets,
  type Transfer,
} from './growth-planner.js';
import type { KeySource } from './key-sample.js';
import { LoadSampler, type LoadSamplerOptions } from './load-sampler.js';

export interface GrowthOptions extends LoadSamplerOptions {
  readonly creator: Pick<GroupCreator, 'has' | 'foundersFor' | 'check'>;
  readonly driver: Pick<PlacementDriver, 'view' | 'sizeOf' | 'isIdle'>;
  readonly runtime: Pick<Runtime, 'clock' | 'logger'>;
  readonly jobs: Jobs;
}

/** A partition gives no keys away for a goal until `untilMs`, or until the routing or the members change. */
interface Pause {
  readonly partition: number;
  readonly goal: Goal;
  readonly untilMs: number;
  readonly conditions: string;
  /** Number of consecutive attempts that failed. */
  readonly failures: number;
  /** Why it cannot be divided. Undefined if the attempt failed. */
  readonly reason: string | undefined;
}

export interface Indivisible {
  readonly partition: number;
  readonly goal: Goal;
  readonly reason: string;
}

/** Equal for tables that route every key alike. The version also changes for other reasons, such as lease ranges. */
const routingOf = ({ rules }: Pick<RoutingTable, 'rules'>, { runs }: Pick<SlotMap, 'runs'>): string =>
  `${formatRules(rules)} ${runs.map(({ first, partition }) => `${first}:${partition}`)}`;

const ADJECTIVES: Readonly<Record<Goal, string>> = { space: 'large', load: 'busy' };

export class Growth {
  readonly #options: GrowthOptions;
  readonly #sampler: LoadSampler;
  /** Each attempt reads all keys of a partition, so one that achieved nothing is not repeated at once. */
  readonly #pauses = new Map<string, Pause>();
  /** Identifies the step that the last `#samples` samples called for. */
  #wanted = '';
  #samples = 0;
  /** The goal of the last step, until a sample calls for nothing. */
  #continues: Goal | 'merge' | undefined;
  /** Doubles whenever a split undoes a merge, so that a load that comes and goes moves keys ever more rarely. */
  #mergeDelayFactor = 1;
  #hasMerged = false;
  /** The second cut of the latest split, and the routing that the first cut leads to. */
  #second: { readonly cut: Cut; readonly routing: string } | undefined;
  /** The term of the last sample. */
  #term: LeaderTerm | undefined;

  constructor(options: GrowthOptions) {
    this.#options = options;
    this.#sampler = new LoadSampler(options);
    const run = (term: LeaderTerm): Promise<void> => this.#sample(term);
    options.jobs.periodic({ name: 'auto-split', intervalMs: limits.growthSampleMs, due: () => true, run });
  }

  /** The partitions that this member, as the system group's leader, recently could not divide. */
  get indivisible(): Indivisible[] {
    if (this.#term?.isOver !== false) return [];
    return this.#activePauses.flatMap(({ partition, goal, reason }) => (reason ? { partition, goal, reason } : []));
  }

  async #sample(term: LeaderTerm): Promise<void> {
    const { router, driver } = this.#options;
    const { routing } = router.system.store;
    const isBlocked = alarmBlocksMoves(router.system);
    if (term !== this.#term || isBlocked) [this.#second, this.#continues] = [undefined, undefined];
    if (term !== this.#term || routing.table.pending) this.#sampler.reset();
    if (term !== this.#term) this.#want(undefined);
    this.#term = term;
    // While replicas move, it is unknown which members will store the keys.
    if (routing.table.pending || isBlocked || !driver.isIdle) return this.#want(undefined);
    const [{ hasPrevious }, sampledOn] = [this.#sampler, this.#routing];
    const load = this.#withMemory(await this.#sampler.sample());
    // An operator may have moved keys while the partitions responded.
    if (load === undefined || sampledOn !== this.#routing) return this.#want(undefined);
    if (this.#second !== undefined) return this.#cutAgain(load);
    const step = nextGrowth(load);
    if (!hasPrevious && goalOf(step) !== 'space') return this.#want(undefined);
    this.#want(step);
    if (goalOf(step) !== this.#continues) this.#continues = undefined;
    if (step === undefined || this.#samples < this.#samplesNeeded(step)) return;
    this.#want(undefined);
    if (step.kind === 'merge') await this.#merge(step);
    else await this.#pauseIfFails(step, this.#divide(step, load));
  }

  #withMemory(load: ClusterLoad | undefined): ClusterLoad | undefined {
    if (load === undefined) return undefined;
    const pauses = this.#activePauses;
    const partitions = load.partitions.map((p) => ({
      ...p,
      pausedFor: pauses.filter(({ partition }) => partition === p.number).map(({ goal }) => goal),
    }));
    return { ...load, partitions, continues: this.#continues === 'merge' ? undefined : this.#continues };
  }

  /** Sizes do not fluctuate like write rates, so a further move for space needs fewer samples. */
  #samplesNeeded(step: GrowthStep): number {
    const { growthSamplesToSplit, growthSamplesToMerge } = limits;
    if (step.kind !== 'merge') return this.#continues === 'space' ? growthSamplesToSplit / 3 : growthSamplesToSplit;
    return this.#continues === 'merge' ? growthSamplesToSplit : growthSamplesToMerge * this.#mergeDelayFactor;
  }

  #want(step: GrowthStep | undefined): void {
    // Similar partitions take turns as the best source, so only the kind of step must stay the same.
    const wanted = step === undefined ? '' : (goalOf(step) ?? step.kind);
    this.#samples = wanted === this.#wanted ? this.#samples + 1 : 1;
    this.#wanted = wanted;
  }

  get #routing(): string {
    const { table, slots } = this.#options.router.routes.view;
    return routingOf(table, slots);
  }

  get #conditions(): string {
    return `${this.#options.router.system.store.memberTable.version} ${this.#routing}`;
  }

  get #activePauses(): Pause[] {
    const [nowMs, current] = [this.#options.runtime.clock.monotonicMs(), this.#conditions];
    return [...this.#pauses.values()].filter(({ untilMs, conditions }) => nowMs < untilMs && conditions === current);
  }

  #pause({ from: partition, goal }: Source, durationMs: number, failures: number, reason?: string): void {
    const untilMs = this.#options.runtime.clock.monotonicMs() + Math.min(durationMs, limits.growthIndivisibleMs);
    const conditions = this.#conditions;
    this.#pauses.set(`${partition} ${goal}`, { partition, goal, untilMs, conditions, failures, reason });
  }

  /** After a failed move, the current or next leader decides again from later samples. */
  #pauseIfFails(source: Source, move: Promise<void>): Promise<void> {
    return move.catch((error: unknown) => {
      const last = this.#pauses.get(`${source.from} ${source.goal}`);
      const failures = last?.conditions === this.#conditions ? last.failures : 0;
      this.#pause(source, (2 ** failures - 1) * limits.growthSamplesToSplit * limits.growthSampleMs, failures + 1);
      throw error;
    });
  }

  /** Starts a key move, or adds a rule that prepares one. */
  async #divide(step: Transfer, load: ClusterLoad): Promise<void> {
    const { router, creator, runtime } = this.#options;
    const { from, to, goal, portion } = step;
    // A rule is useless if no split can follow, as during an upgrade.
    creator.check(to);
    const group = router.groups[from - FIRST_PARTITION] as GroupHandle;
    const { slots, table } = router.routes.view;
    const source: KeySource = {
      reader: group.reader,
      history: (first, last, eventsMax) => historyAtLeader(group, first, last, eventsMax, false),
    };
    const needsSizes = goal === 'space' || !mayMove(load, step, new Map([[to, 1]]));
    const division = await divide(source, { partition: from, slots, rules: table.rules, goal, portion, needsSizes });
    // Reading the keys takes time, in which an operator or another leader may have changed the routing.
    if (!router.system.leadership.ready || router.routes.view.table.version !== table.version) return;
    if (division.kind === 'none' || !mayMove(load, step, dataSharesOf(division, to))) {
      const reason = division.kind === 'none' ? division.reason : 'the moved keys would fill some members too far';
      this.#pause(step, limits.growthIndivisibleMs, 0, reason);
      const [fields, adjective] = [{ partition: from, reason }, ADJECTIVES[goal]];
      if (step.kind === 'rebalance') return runtime.logger.info(fields, `cannot rebalance a ${adjective} partition`);
      return runtime.logger.warn(fields, `cannot split a ${adjective} partition; a routing rule may spread its keys`);
    }
    if (division.kind === 'rule') {
      const fields = { partition: from, rule: formatRule(division.rule) };
      const message = `adding a routing rule for a ${ADJECTIVES[goal]} prefix; --auto-split=false prevents this`;
      runtime.logger.warn(fields, message);
      return this.#request({ add: division.rule }, goal);
    }
    const { first, second } = division;
    await this.#move(step, first);
    const runs = movedSlots(slots, { from, to, ...first, all: false });
    if (step.kind === 'split') this.#second = second && { cut: second, routing: routingOf(table, { runs }) };
  }

  async #cutAgain(load: ClusterLoad): Promise<void> {
    const second = this.#second;
    this.#second = undefined;
    // The cut is meaningless if the first split was dropped, or if an operator has changed the routing since.
    if (second?.routing !== this.#routing || load.hasSpaceAlarm) return;
    const [target] = splitTargets(load);
    if (target === undefined || ownersOf(load).length >= separateCount(load)) return;
    const from = this.#options.router.routes.view.slots.partitionOfSlot(second.cut.slot);
    const step = { kind: 'split', goal: 'load', from, to: target.number } as const;
    if (mayMove(load, step, new Map([[step.to, second.cut.dataShare]])))
      await this.#pauseIfFails(step, this.#move(step, second.cut));
  }

  #move({ kind, goal, from, to }: Omit<Transfer, 'portion'>, { firstSlot, endSlot }: Cut): Promise<void> {
    const { logger } = this.#options.runtime;
    const subject = `a ${ADJECTIVES[goal]} partition`;
    if (kind === 'rebalance') logger.info({ from, to }, `moving slots out of ${subject}`);
    else logger.warn({ from, to }, `splitting ${subject} automatically; --auto-split=false prevents this`);
    if (kind === 'split' && this.#hasMerged) {
      this.#mergeDelayFactor = Math.min(2 * this.#mergeDelayFactor, limits.growthMergeDelayFactorMax);
      this.#hasMerged = false;
    }
    return this.#request({ slots: { from, to, firstSlot, endSlot } }, goal);
  }

  #merge({ from, to }: Merge): Promise<void> {
    this.#options.runtime.logger.info({ from, to }, 'merging two partitions');
    this.#hasMerged = true;
    return this.#request({ slots: { from, to, all: true } }, 'merge');
  }

  async #request(edit: RoutingEditInit, goal: Goal | 'merge'): Promise<void> {
    this.#continues = undefined;
    const body = RoutingEdit.encode({ ...edit, isMeasured: true });
    await this.#options.router.system.callLeader(PeerMethod.routingChange, body, limits.requestTimeoutMs, {
      once: true,
    });
    this.#continues = goal;
    this.#sampler.reset();
  }
}

type Source = Pick<Transfer, 'from' | 'goal'>;

const goalOf = (step: GrowthStep | undefined): Goal | 'merge' | undefined =>
  step === undefined ? undefined : step.kind === 'merge' ? step.kind : step.goal;

const dataSharesOf = (division: Exclude<Division, { kind: 'none' }>, to: number): ReadonlyMap<number, number> =>
  division.kind === 'rule' ? division.dataShares : new Map([[to, division.first.dataShare]]);

/** Whether the members have space if these fractions of the source's current data move to other partitions. */
function mayMove(load: ClusterLoad, { from, goal }: Source, dataShares: ReadonlyMap<number, number>): boolean {
  const { liveBytes } = load.partitions.find(({ number }) => number === from) as PartitionLoad;
  const after = [...dataShares].reduce((now, [to, share]) => afterMove(now, from, to, share * liveBytes), load);
  return goal === 'load' ? maySpreadLoad(load, after) : fits(load, after);
}
