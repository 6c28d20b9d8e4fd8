// Decides which members of a restored cluster hold which partitions (docs/design/backup.md). Pure: it depends only on
// the snapshot and on options that all members share, so each member derives the same plan by itself.

import type { SlotRun } from '../../../proto/gen/hexkeep.js';
import type { SnapshotHead, SnapshotMember, SnapshotPlacement } from '../../../proto/gen/snapshot.js';
import type { InitialMember } from '../../config.js';
import { ConfigError, invariant } from '../../errors.js';
import { limits } from '../../limits.js';
import { mayHold } from '../../mvcc/tables/region-checks.js';
import { regionProblem } from '../../placement/regions/member-region.js';
import { firstPlacement } from '../../placement/space/first-placement.js';
import { Fill } from '../../placement/space/space-rule.js';
import { type FirstLayout, firstLayout, freePartitions, type LayoutOptions, placementText } from '../first-layout.js';
import { type DataSizes, recordedSizes } from './measure.js';

/** How the new members will be started. The defaults are the source's settings. */
export interface MemberOptions {
  /** By member name. Default: the zone of the source's member with the same name. */
  readonly memberZones?: ReadonlyMap<string, string> | undefined;
  /** Like `memberZones`. */
  readonly memberRegions?: ReadonlyMap<string, string> | undefined;
  readonly replicationFactor?: number | undefined;
  /** Each member's space quota; negative: none. Only if it is given and not 0, a restore that exceeds it is refused. */
  readonly quotaBytes?: number | undefined;
}

export interface PlanOptions extends LayoutOptions, MemberOptions {
  readonly initialCluster: readonly InitialMember[];
}

export interface RestorePlan {
  readonly layout: FirstLayout;
  /** By partition, the names of its voters. */
  readonly holders: ReadonlyMap<number, readonly string[]>;
  /** By member name, what counts against its quota. It is 0 if the sizes are unknown. */
  readonly storedBytes: ReadonlyMap<string, number>;
}

export const fullestOf = ({ storedBytes }: RestorePlan): number => Math.max(...storedBytes.values());

/** Fewer partitions are preferred if their fullest member stores at most this much more than with the best number. */
const EXCESS_SHARE_MAX = 0.1;

function checkMembers({ initialCluster, memberZones, memberRegions, replicationFactor = 0 }: PlanOptions): void {
  for (const [flag, given] of Object.entries({ 'member-zones': memberZones, 'member-regions': memberRegions })) {
    const unknown = [...(given?.keys() ?? [])].find((name) => !initialCluster.some((one) => one.name === name));
    if (unknown !== undefined) throw new ConfigError(`--${flag}: "${unknown}" is not a member in --initial-cluster`);
  }
  for (const region of memberRegions?.values() ?? []) {
    const problem = region === '' ? undefined : regionProblem(region);
    if (problem !== undefined) throw new ConfigError(`--member-regions: ${problem}`);
  }
  if (replicationFactor > initialCluster.length) {
    throw new ConfigError(
      `--replication-factor: ${replicationFactor} needs at least that many members, but --initial-cluster has ${initialCluster.length}`,
    );
  }
}

/** Gives each partition a run of slots with about the same bytes. A slot that exceeds a share leaves the last ones none. */
function equalRuns(bySlot: Float64Array, partitions: readonly number[]): SlotRun[] {
  const runs = [{ first: 0, partition: partitions[0] as number }];
  let leftBytes = bySlot.reduce((sum, bytes) => sum + bytes, 0);
  let runBytes = 0;
  for (const [slot, bytes] of bySlot.entries()) {
    const partition = partitions[runs.length];
    if (partition === undefined) break;
    const shareBytes = leftBytes / (partitions.length - runs.length + 1);
    if (runBytes > 0 && bytes > 0 && runBytes + bytes / 2 > shareBytes) {
      runs.push({ first: slot, partition });
      leftBytes -= runBytes;
      runBytes = 0;
    }
    runBytes += bytes;
  }
  return runs;
}

export class RestorePlanner {
  readonly #head: SnapshotHead;
  readonly #options: PlanOptions;
  /** The layout that is used if it fits. */
  readonly preferred: FirstLayout;
  /** Sorted by name. */
  readonly members: readonly SnapshotMember[];
  /** 0: it follows the member count. */
  readonly replicationFactor: number;
  /** 0: none. */
  readonly quotaBytes: number;
  /** The placement rules in whose regions no member is known to be. Any member may get their keys. */
  readonly unmet: readonly SnapshotPlacement[];

  /** Throws ConfigError. */
  constructor(head: SnapshotHead, options: PlanOptions) {
    checkMembers(options);
    const { initialCluster, memberZones, memberRegions } = options;
    this.#head = head;
    this.#options = options;
    this.preferred = firstLayout(head, options);
    this.replicationFactor = options.replicationFactor || head.routing?.replicationFactor || 0;
    this.quotaBytes = Math.max(0, options.quotaBytes || head.quotaBytes || limits.quotaBytesDefault);
    const names = initialCluster.map(({ name }) => name).sort();
    this.members = names.map((name) => {
      const { zone = '', region = '' } = head.routing?.members.find((one) => one.name === name) ?? {};
      return { name, zone: memberZones?.get(name) ?? zone, region: memberRegions?.get(name) ?? region };
    });
    this.unmet = this.preferred.placed.filter((rule) => !this.#isMet(rule));
    if (this.unmet.length > 0 && (memberRegions?.size ?? 0) > 0) {
      throw new ConfigError(
        `no member may store the keys of these placement rules: ${placementText(this.unmet)}. Name a member of those regions in --member-regions, or add --drop-placement-rules`,
      );
    }
  }

  #isMet(rule: SnapshotPlacement): boolean {
    return this.members.some(({ region }) => mayHold(rule, region));
  }

  /** The result may exceed the quota. `measured` is undefined for a source that can be read only once. */
  plan(measured: DataSizes | undefined): RestorePlan {
    const { preferred, quotaBytes } = this;
    const recorded = recordedSizes(this.#head, preferred);
    const hasRoom = (plan: RestorePlan): boolean => quotaBytes === 0 || fullestOf(plan) <= Fill.urgent * quotaBytes;
    // The plan from the head comes first, so that members which read a pipe agree with those that read a file.
    const byHead = this.#assign(preferred, recorded, measured);
    if (measured === undefined || hasRoom(byHead)) return byHead;
    const byData = this.#assign(preferred, measured);
    if (hasRoom(byData)) return byData;
    const plans = [byHead, byData, ...this.#otherLayouts(measured).map((layout) => this.#assign(layout, measured))];
    const leastBytes = Math.min(...plans.map(fullestOf));
    const ceilingBytes = leastBytes > quotaBytes ? Number.POSITIVE_INFINITY : Fill.max * quotaBytes;
    const enoughBytes = Math.max(leastBytes, Math.min((1 + EXCESS_SHARE_MAX) * leastBytes, ceilingBytes));
    return plans.find((plan) => fullestOf(plan) <= enoughBytes) as RestorePlan;
  }

  /** Layouts with equal partitions, from the fewest to the most. */
  #otherLayouts({ bySlot }: DataSizes): FirstLayout[] {
    const free = freePartitions(this.#options.partitions, this.preferred.placed);
    const choices = this.#options.grows ? free.map((_, i) => free.slice(0, i + 1)) : [free];
    return choices.map((partitions) => firstLayout(this.#head, this.#options, equalRuns(bySlot, partitions)));
  }

  #assign(layout: FirstLayout, planned: DataSizes, actual = planned): RestorePlan {
    const { members } = this;
    // With --partitions 1 there is no placement, and every member votes.
    const replicationFactor =
      this.#options.partitions === 1 ? members.length : this.replicationFactor || limits.replicationFactorDefault;
    const regions = new Map(layout.placed.filter((rule) => this.#isMet(rule)).map((rule) => [rule.partition, rule]));
    const sizes = planned.byPartition(layout);
    const within = (quotaBytes: number) => {
      // The members' IDs derive from the plan, so their positions stand in for them.
      const places = members.map(({ zone, region }, i) => ({ id: BigInt(i + 1), zone, region, quotaBytes }));
      return firstPlacement({ members: places, replicationFactor, regions, sizes }).voters;
    };
    const voters = within(this.quotaBytes) ?? within(0);
    invariant(voters !== undefined, 'members without a quota cannot hold the partitions');
    const holders = new Map<number, string[]>();
    const storedBytes = new Map(members.map(({ name }) => [name, 0]));
    for (const [partition, bytes] of actual.byPartition(layout)) {
      const names = members.filter((_, i) => voters.get(partition)?.includes(BigInt(i + 1))).map(({ name }) => name);
      invariant(names.length > 0, `no member would hold partition ${partition}`);
      holders.set(partition, names);
      for (const name of names) storedBytes.set(name, (storedBytes.get(name) as number) + bytes);
    }
    return { layout, holders, storedBytes };
  }
}
