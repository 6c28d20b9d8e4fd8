// How full the members of a running cluster are, as any member can tell from their reports.

import type { ReplicaSize, SpaceReport } from '../../../proto/gen/peer.js';
import { AlarmType, SpaceReserve } from '../../../proto/gen/rpc.js';
import { bytesText } from '../../bytes.js';
import type { DiskPolicy } from '../../multiraft/disk-policy.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import { KEY_OVERHEAD_BYTES, quotaBytesLeft } from '../../mvcc/eval/request-checks.js';
import { allowedExcess } from '../../mvcc/eval/reserve.js';
import { mayHold } from '../../mvcc/tables/region-checks.js';
import { DiskState, type NodeId } from '../../raft/raft-types.js';
import type { PlannedMember } from './first-placement.js';
import { SpaceReports, type SpaceReportsOptions } from './space-reports.js';
import {
  chargedBytes,
  Fill,
  type MemberSpace,
  SpaceLedger,
  type SpaceView,
  type StoredSize,
  totalOf,
} from './space-rule.js';

export interface ClusterSpaceOptions extends SpaceReportsOptions {
  readonly disks: Pick<DiskPolicy, 'alarms' | 'stateOf'>;
}

export interface SurveyedMember extends PlannedMember {
  readonly name: string;
  /** The bytes that count against its quota. */
  readonly usedBytes: number;
  readonly isUp: boolean;
}

export interface SpaceSurvey {
  /** Without learners and members that are being removed. */
  readonly members: readonly SurveyedMember[];
  /** Why writes would get NOSPACE now; undefined if they would not. */
  readonly problem: string | undefined;
}

type Sizes = ReadonlyMap<number, StoredSize>;

const NOBODY: readonly NodeId[] = [];

export class ClusterSpace {
  readonly reports: SpaceReports;
  readonly #options: ClusterSpaceOptions;
  /**
   * The system group and the partitions with a replica here, which each write adds up. Most partitions are in reserve or
   * elsewhere. Invariant: a group's `isHere` changes only together with a call of its `onMoved` listeners.
   */
  #hosted: readonly GroupHandle[] = [];
  /** How many more bytes this member may admit for a peer on the strength of a report. */
  readonly #credits = new WeakMap<SpaceReport, { bytes: number }>();
  /** The results of `canHoldAll` in this event-loop tick. */
  readonly #verdicts = new Map<NodeId, boolean | undefined>();

  constructor(options: ClusterSpaceOptions) {
    this.#options = options;
    this.reports = new SpaceReports(options);
    const { groups } = this.reports;
    const listHosted = (): void => {
      this.#hosted = groups.filter((group) => group.isHere || group === options.router.system);
    };
    for (const group of groups) group.onMoved(listHosted);
    listHosted();
  }

  /** The input of the space rule. `fallback` has the sizes of partitions that no member reports. */
  view(fallback: Sizes = new Map()): SpaceView {
    const members = new Map(this.#ids.map((id) => [id, this.#spaceOf(id)]));
    const sizes = new Map<number, StoredSize>([...fallback, ...this.#newestReplicas()]);
    const { system, groups } = this.#options.router;
    if (!groups.includes(system)) sizes.delete(system.id);
    return { members, sizes };
  }

  /** Asks all members how full they are. Never rejects. */
  async survey(): Promise<SpaceSurvey> {
    await Promise.all(this.#ids.map((id) => this.reports.refresh(id)));
    const { members: table, leaving, zones, regions } = this.#store.memberTable;
    const { sizes } = this.view();
    const members = this.#ids
      .filter((id) => table.get(id)?.isLearner !== true && !leaving.has(id))
      .map((id) => ({
        ...this.#spaceOf(id),
        id,
        name: this.#nameOf(id),
        zone: zones.get(id) ?? '',
        region: regions.get(id),
        usedBytes: this.#usedBy(id, sizes),
        isUp: this.reports.isUp(id),
      }));
    return { members, problem: this.#problemOf(members) };
  }

  #problemOf(members: readonly SurveyedMember[]): string | undefined {
    const full = members.find((member) => member.isUp && exceeds(member.quotaBytes, member.usedBytes));
    if (full !== undefined)
      return `member ${full.name} stores ${bytesText(full.usedBytes)}, and its space quota is ${bytesText(full.quotaBytes)}`;
    const [disk] = this.#options.disks.alarms;
    if (disk !== undefined) return `the disk of member ${this.#nameOf(disk.memberID)} is full`;
    return this.#store.hasAlarm(AlarmType.NOSPACE) ? 'the NOSPACE alarm is active' : undefined;
  }

  /**
   * Whether a member has space for all partitions that its region may hold, as a learner needs. Undefined if that depends
   * on a report that it has not sent.
   */
  canHoldAll(id: NodeId): boolean | undefined {
    // Every partition asks in the same reconciliation.
    if (this.#verdicts.size === 0) this.#options.runtime.timers.defer(() => this.#verdicts.clear());
    if (!this.#verdicts.has(id)) this.#verdicts.set(id, this.#fitsAll(id));
    return this.#verdicts.get(id);
  }

  #fitsAll(id: NodeId): boolean | undefined {
    const { placement, memberTable } = this.#store;
    if (placement.voters.size === 0) return true;
    const view = this.view();
    const partitions = [...placement.voters.keys()].filter((p) =>
      mayHold(placement.regions.get(p), memberTable.regions.get(id)),
    );
    // A member keeps the data for longer than it would take it, so that a size near the limit causes no copying.
    const hasData = view.members.get(id)?.replicas?.some((partition) => partitions.includes(partition));
    const allowance = { fill: hasData ? Fill.urgent : Fill.normal, fillLikeHolder: Number.POSITIVE_INFINITY };
    const shortage = new SpaceLedger(view, placement.voters).shortage(id, partitions, allowance);
    return shortage?.of === 'report' ? undefined : shortage === undefined;
  }

  hasFullDisk(id: NodeId): boolean {
    return ((this.#options.disks.stateOf(id) ?? 0) & DiskState.full) !== 0;
  }

  // ---- writes ----

  /** Whether so many voters of a partition have full disks that the others are no quorum. */
  lacksDisks(partition: number): boolean {
    const voters = this.#store.placement.voters.get(partition) ?? NOBODY;
    return voters.length > 0 && 2 * voters.filter((id) => this.hasFullDisk(id)).length >= voters.length;
  }

  /**
   * The members that may lack space for a write of `bytes` to `groups`. Every member admits writes, so each may use only
   * its part of the space that a peer has last reported.
   */
  doubtful(bytes: number, groups: readonly GroupHandle[]): readonly NodeId[] {
    const { self } = this.#options;
    const isNearQuota = bytes >= quotaBytesLeft(this.#hosted);
    let found = isNearQuota && groups.some(({ id }) => this.#isPlaced(self, id)) ? [self] : NOBODY;
    for (const id of this.#votersOf(groups)) {
      const credit = id === self ? undefined : this.#creditFor(id);
      if (credit === undefined) continue;
      credit.bytes -= bytes + KEY_OVERHEAD_BYTES;
      if (credit.bytes <= 0) found = [...found, id];
    }
    return found;
  }

  /** Lists each member once, because it stores a write once however many of the groups it holds. */
  #votersOf(groups: readonly GroupHandle[]): readonly NodeId[] {
    const { placement, memberTable } = this.#store;
    if (groups.length === 1) return placement.voters.get((groups[0] as GroupHandle).id) ?? NOBODY;
    const isVoter = (member: NodeId): boolean => groups.some(({ id }) => placement.voters.get(id)?.includes(member));
    return [...memberTable.members.keys()].filter(isVoter);
  }

  /** The first of these members whose current report has no space for `bytes`. One that does not respond refuses nothing. */
  async findFull(
    ids: readonly NodeId[],
    bytes: number,
    reserve: SpaceReserve = SpaceReserve.NO_RESERVE,
  ): Promise<NodeId | undefined> {
    const hasResponded = await Promise.all(ids.map((id) => this.reports.refresh(id)));
    for (const [i, id] of ids.entries()) {
      // Later writes do not wait for it until it reports again.
      const credit = hasResponded[i] ? undefined : this.#creditFor(id);
      if (credit !== undefined) credit.bytes = Number.POSITIVE_INFINITY;
    }
    const { sizes } = this.view();
    const isFull = (id: NodeId): boolean => {
      const { quotaBytes } = this.#spaceOf(id);
      return exceeds(quotaBytes, this.#usedBy(id, sizes) + bytes - allowedExcess(reserve, quotaBytes));
    };
    return ids.find((id, i) => hasResponded[i] && isFull(id));
  }

  #creditFor(id: NodeId): { bytes: number } | undefined {
    const report = this.reports.of(id);
    if (report === undefined || report.quotaBytes === 0) return undefined;
    let credit = this.#credits.get(report);
    if (credit === undefined) {
      const leftBytes = report.quotaBytes - chargedBytes(totalOf(report.replicas), report.quotaBytes);
      credit = { bytes: leftBytes / this.#ids.length };
      this.#credits.set(report, credit);
    }
    return credit;
  }

  // ---- reading the reports ----

  /**
   * What counts against a member's quota: not the replicas that it is about to delete, and not what a replica that is
   * further ahead has already freed.
   */
  #usedBy(id: NodeId, sizes: Sizes): number {
    const stored = this.reports.of(id)?.replicas ?? [...sizes].map(([group, size]) => ({ ...size, group }));
    const counted = stored
      .filter(({ group }) => this.#isPlaced(id, group))
      .map((own) => {
        const newest = sizes.get(own.group) ?? own;
        return newest.countedBytes < own.countedBytes ? newest : own;
      });
    return chargedBytes(totalOf(counted), this.#spaceOf(id).quotaBytes);
  }

  /** Of each group, the running replica that has applied most. Of equal ones, the smallest has compacted most. */
  #newestReplicas(): Map<number, ReplicaSize> {
    const newest = new Map<number, ReplicaSize>();
    for (const id of this.#ids.filter((member) => this.reports.isUp(member))) {
      for (const replica of this.reports.of(id)?.replicas ?? []) {
        const best = newest.get(replica.group) ?? replica;
        const lead = replica.appliedIndex - best.appliedIndex || best.countedBytes - replica.countedBytes;
        if (lead >= 0 && this.#isPlaced(id, replica.group)) newest.set(replica.group, replica);
      }
    }
    return newest;
  }

  /** A member without a report is assumed to have this member's quota. */
  #spaceOf(id: NodeId): MemberSpace {
    const report = this.reports.of(id);
    if (report === undefined) return { quotaBytes: Math.max(0, this.#store.quotaBytes), isUnknown: true };
    const { system } = this.#options.router;
    const replicas = report.replicas.map(({ group }) => group).filter((group) => group !== system.id);
    return { quotaBytes: report.quotaBytes, volumeBytes: report.volumeBytes || undefined, replicas };
  }

  #isPlaced(id: NodeId, group: number): boolean {
    return this.#store.placement.voters.get(group)?.includes(id) ?? true;
  }

  #nameOf(id: NodeId): string {
    return this.#store.memberTable.members.get(id)?.name || id.toString(16);
  }

  get #ids(): NodeId[] {
    return [...new Set([this.#options.self, ...this.#store.memberTable.members.keys()])];
  }

  get #store(): GroupHandle['store'] {
    return this.#options.router.system.store;
  }
}

const exceeds = (quotaBytes: number, bytes: number): boolean =>
  quotaBytes > 0 && bytes + KEY_OVERHEAD_BYTES >= quotaBytes;
