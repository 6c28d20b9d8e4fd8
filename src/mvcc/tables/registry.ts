// Cluster metadata: members, alarms, Raft configuration, users, placement and routing. The system group holds the
// authoritative members, users and placement, which the other groups follow.

import { AlarmOrigin, LimitChange } from '../../../proto/gen/limits.js';
import {
  FactorSource,
  type GroupCreation,
  MemberChange,
  type PartitionRegions,
  Placement,
  type PlacementInit,
  type Recovery,
} from '../../../proto/gen/placement.js';
import { AlarmAction, AlarmMember, type AlarmRequest, AlarmType, Member } from '../../../proto/gen/rpc.js';
import { RecordTime } from '../../../proto/gen/time.js';
import { ClusterVersionChange } from '../../../proto/gen/upgrade.js';
import { type Caller, UserChange } from '../../../proto/gen/users.js';
import { errors } from '../../errors.js';
import { isEnabled, oldEntryRules } from '../../features.js';
import { NO_CONF } from '../../raft/conf-change.js';
import type { ConfState, NodeId } from '../../raft/raft-types.js';
import type { GroupState, StateBatch } from '../../storage/storage-types.js';
import { callerIn, checkAdministrator } from '../apply/authorization.js';
import { originIn, strongerOrigin, withOrigin } from '../format/alarm-origin.js';
import { getConf, metaKey, pack, putConf, unpack } from '../format/state-records.js';
import { type Command, CommandKind } from '../state-machine-types.js';
import { AbandonedRevisions } from './abandoned-revisions.js';
import { LimitTable } from './limit-table.js';
import { MemberTable } from './member-table.js';
import { Followed } from './observable-record.js';
import { checkRecoveryStep } from './recovery-step.js';
import { checkMemberChange, mayHold } from './region-checks.js';
import { type KeyOwnershipOf, RoutingRecord } from './routing-record.js';
import { StandbyTable } from './standby-table.js';
import { TimeTable } from './time-table.js';
import { UserTable } from './user-table.js';

const PLACEMENT = metaKey('placement');
const ALARMS = metaKey('alarms');

/** Writes the placement with which a restored or forced cluster starts. */
export const putFirstPlacement = (batch: StateBatch, placement: PlacementInit): void =>
  batch.put(PLACEMENT, Placement.encode(placement));

/** Which members should be voters in each partition. */
export interface PlacementView {
  /** Number of voters per partition. 0 means that none was chosen yet, and every member votes in every partition. */
  readonly replicationFactor: number;
  readonly factorSource: FactorSource;
  /**
   * The initial voters of each partition whose group was created while the cluster was running. Invariant: entries are
   * never changed or removed.
   */
  readonly founders: ReadonlyMap<number, readonly NodeId[]>;
  /** Voters by partition. A partition without an entry has every member. */
  readonly voters: ReadonlyMap<number, readonly NodeId[]>;
  /** Partitions that an operator has moved. Rebalancing leaves them in place. */
  readonly pinned: ReadonlySet<number>;
  /** The partitions that placement rules restrict to some regions. */
  readonly regions: ReadonlyMap<number, PartitionRegions>;
  /** The region in which the sequencer should be. Empty: any. */
  readonly sequencerRegion: string;
  /** The latest recovery of partitions that had lost their quorum. */
  readonly recovery?: Recovery | undefined;
  /** Increases whenever the placement may have changed. Restarts from 0 with the process. */
  readonly version: number;
  /** `fn` is called when a recovery has been counted. */
  onChange(fn: () => void): void;
}

export class PlacementTable extends Followed implements PlacementView {
  replicationFactor = 0;
  factorSource: FactorSource = FactorSource.UNRECORDED;
  founders = new Map<number, readonly NodeId[]>();
  voters = new Map<number, readonly NodeId[]>();
  pinned = new Set<number>();
  regions = new Map<number, PartitionRegions>();
  sequencerRegion = '';
  recovery: Recovery | undefined;
  version = 0;

  load(state: GroupState): void {
    const table = Placement.decode(state.getSync(PLACEMENT) ?? Buffer.alloc(0));
    this.version++;
    this.replicationFactor = table.replicationFactor;
    this.factorSource = table.factorSource;
    this.#setRecovery(table.recovery);
    this.sequencerRegion = table.sequencerRegion ?? '';
    this.regions = new Map(table.regions.map((one) => [one.partition, one]));
    this.founders = new Map(table.created.map((c) => [c.partition, c.founders]));
    this.voters = new Map(table.partitions.map((p) => [p.partition, p.voters]));
    this.pinned = new Set(table.partitions.filter((p) => p.pinned).map((p) => p.partition));
  }

  #setRecovery(recovery: Recovery | undefined): void {
    const before = this.recovery?.count ?? 0;
    this.recovery = recovery;
    if ((recovery?.count ?? 0) !== before) this.changed();
  }

  change(batch: StateBatch, change: Placement): void {
    this.version++;
    if (change.replicationFactor > 0) this.replicationFactor = change.replicationFactor;
    if (change.factorSource !== FactorSource.UNRECORDED) this.factorSource = change.factorSource;
    if (change.recovery !== undefined) this.#setRecovery({ ...change.recovery, plannedOn: undefined });
    this.sequencerRegion = change.sequencerRegion ?? this.sequencerRegion;
    for (const creation of change.created) this.#create(creation);
    for (const one of change.regions) {
      if (one.regions.length === 0) this.regions.delete(one.partition);
      else this.regions.set(one.partition, one);
    }
    for (const { partition, voters, pinned } of change.partitions) {
      this.voters.set(partition, voters);
      if (pinned) this.pinned.add(partition);
      else this.pinned.delete(partition);
    }
    const partitions = [...this.voters].map(([partition, voters]) => ({
      partition,
      voters: [...voters],
      pinned: this.pinned.has(partition),
    }));
    const created = [...this.founders].map(([partition, founders]) => ({ partition, founders: [...founders] }));
    const { replicationFactor, factorSource, recovery } = this;
    const regions = [...this.regions.values()];
    // Without a pin, the record must be the same as in releases before 0.2.0, like that of the other replicas. [compat:data]
    const sequencerRegion = this.sequencerRegion || undefined;
    const table = { replicationFactor, factorSource, partitions, created, recovery, regions, sequencerRegion };
    batch.put(PLACEMENT, Placement.encode(table));
  }

  /**
   * Records a new partition's initial voters. If its creation was proposed more than once, the first entry wins (M13).
   */
  #create({ partition, founders }: GroupCreation): void {
    if (this.founders.has(partition)) return;
    this.founders.set(partition, founders);
    this.voters.set(partition, founders);
    this.pinned.delete(partition);
  }
}

export class Registry {
  readonly members = new MemberTable();
  readonly placement = new PlacementTable();
  readonly users = new UserTable();
  readonly limits = new LimitTable();
  readonly times = new TimeTable();
  readonly standby = new StandbyTable();
  readonly abandoned = new AbandonedRevisions();
  readonly routing: RoutingRecord;
  alarms: AlarmMember[] = [];
  readonly #alarmOrigins = new WeakMap<AlarmMember, AlarmOrigin>();
  #conf: ConfState = NO_CONF;
  #confChanged = false;

  constructor(keyOwnershipOf?: KeyOwnershipOf) {
    this.routing = new RoutingRecord(keyOwnershipOf);
  }

  load(state: GroupState): void {
    this.members.load(state);
    this.placement.load(state);
    this.routing.load(state);
    this.users.load(state);
    this.limits.load(state);
    this.times.load(state);
    this.abandoned.load(state);
    this.standby.load(state);
    this.alarms = unpack(state.getSync(ALARMS)).map((record) => {
      const alarm = AlarmMember.decode(record);
      this.#alarmOrigins.set(alarm, originIn(record));
      return alarm;
    });
    this.#conf = getConf(state);
    this.#confChanged = false;
  }

  /** 0 until the cluster has an incarnation. */
  get clusterVersion(): number {
    return this.members.clusterVersion;
  }

  get conf(): ConfState {
    return this.#conf;
  }

  set conf(conf: ConfState) {
    this.#conf = conf;
    this.#confChanged = true;
  }

  /** Whether the Raft configuration has changed since it was last flushed. */
  get confChanged(): boolean {
    return this.#confChanged;
  }

  writeConf(batch: StateBatch): void {
    if (this.#confChanged) putConf(batch, this.#conf);
    this.#confChanged = false;
  }

  hasAlarm(type: AlarmType): boolean {
    return this.alarms.some((a) => a.alarm === type);
  }

  /** U5: throws an authorization error unless the command's caller may administer the cluster. */
  checkCaller({ payload }: Command): void {
    checkAdministrator(this.users, this.#callerIn(payload));
  }

  #callerIn(payload: Uint8Array): Caller | undefined {
    return isEnabled(this, oldEntryRules.callerChecks) ? callerIn(payload) : undefined;
  }

  /**
   * Applies a change to members, placement, users or limits. If it is rejected, throws RpcError and changes nothing.
   */
  run(batch: StateBatch, { kind, payload }: Command): void {
    if (kind === CommandKind.publishMember) this.members.publish(batch, Member.decode(payload));
    else if (kind === CommandKind.changeMember) this.#changeMember(batch, MemberChange.decode(payload));
    else if (kind === CommandKind.place) this.#place(batch, Placement.decode(payload));
    else if (kind === CommandKind.recordTime) this.times.add(batch, RecordTime.decode(payload));
    else if (kind === CommandKind.raiseClusterVersion)
      this.members.raiseClusterVersion(batch, ClusterVersionChange.decode(payload));
    else if (kind === CommandKind.changeUsers)
      this.users.change(UserChange.decode(payload), this.#callerIn(payload) !== undefined);
    else this.limits.change(batch, LimitChange.decode(payload));
  }

  #changeMember(batch: StateBatch, change: MemberChange): void {
    checkMemberChange(change, this.members, this.placement, isEnabled(this, oldEntryRules.firstRegion));
    this.members.change(batch, change);
  }

  /**
   * Applies a placement change. Rejects a new group if one of its initial voters is leaving or gone, because a member's
   * removal waits only for groups that existed when it began (M13).
   */
  #place(batch: StateBatch, change: Placement): void {
    const { members, leaving } = this.members;
    const stays = (id: NodeId): boolean => members.has(id) && !leaving.has(id);
    if (!change.created.every(({ founders }) => founders.every(stays))) throw errors.membersChanged();
    // L1: a founder may have moved to another region since the group was planned.
    for (const restriction of change.regions) {
      const founders = change.created.find(({ partition }) => partition === restriction.partition)?.founders ?? [];
      if (!founders.every((id) => mayHold(restriction, this.members.regions.get(id)))) throw errors.membersChanged();
    }
    if (change.recovery !== undefined) {
      checkRecoveryStep(change.recovery, this.placement.recovery, this.members, this.routing.table);
      this.members.evict(
        batch,
        change.recovery.lost.map(({ memberId }) => memberId),
      );
    }
    this.placement.change(batch, change);
  }

  /** Applies an alarm request, and returns the alarms that it listed, cleared or raised, as etcd does. */
  alarm(batch: StateBatch, r: AlarmRequest, origin: AlarmOrigin = AlarmOrigin.UNRECORDED): AlarmMember[] {
    const matches = (a: AlarmMember): boolean =>
      (r.memberID === 0n || a.memberID === r.memberID) && a.alarm === r.alarm;
    if (r.action === AlarmAction.GET) {
      return this.alarms.filter((a) => r.alarm === AlarmType.NONE || a.alarm === r.alarm);
    }
    if (r.action === AlarmAction.DEACTIVATE) {
      const gone = this.alarms.filter(matches);
      this.alarms = this.alarms.filter((a) => !matches(a));
      this.#putAlarms(batch);
      return gone;
    }
    if (r.alarm === AlarmType.NONE) return [];
    // A CORRUPT alarm for the whole cluster stops all writes, so one for a single member does not stand in for it.
    const isExact = r.alarm === AlarmType.CORRUPT && isEnabled(this, oldEntryRules.memberCorruptAlarms);
    const known = this.alarms.find((a) => matches(a) && (!isExact || a.memberID === r.memberID));
    const raised = known ?? { memberID: r.memberID, alarm: r.alarm };
    if (known === undefined) this.alarms = [...this.alarms, raised];
    this.#alarmOrigins.set(raised, known === undefined ? origin : strongerOrigin(this.originOf(known), origin));
    this.#putAlarms(batch);
    return [raised];
  }

  originOf(alarm: AlarmMember): AlarmOrigin {
    return this.#alarmOrigins.get(alarm) ?? AlarmOrigin.UNRECORDED;
  }

  #putAlarms(batch: StateBatch): void {
    const records = this.alarms.map((a) => withOrigin(AlarmMember.encode(a), this.originOf(a)));
    batch.put(ALARMS, pack(records));
  }
}
