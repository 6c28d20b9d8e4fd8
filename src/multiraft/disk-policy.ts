// What a node does about slow, stalled and full disks, its own and those that its peers report in their heartbeats
// (docs/design/operation.md).
//
// Invariant: a node gives up leadership because of its disk only if connected voters with better disks form a quorum.
// Otherwise an election would gain nothing, and would interrupt the reads and renewals that need no disk.

import { type AlarmMember, AlarmType } from '../../proto/gen/rpc.js';
import { limits } from '../limits.js';
import { isQuorum } from '../raft/quorum.js';
import { type ConfState, DISK_FLAGS, DiskState, type NodeId } from '../raft/raft-types.js';
import type { DiskMonitor, StoreName } from '../storage/disk-monitor.js';
import { Probation } from './leadership/probation.js';
import type { Liveness } from './quiescence/liveness.js';

/** A node reports its flags and, above them, DiskMonitor.worstSyncMs. */
const FLAG_BITS = 8;

/** The sync time in a node's report. */
export const syncMsOf = (state: number): number => state >>> FLAG_BITS;

type Monitor = Pick<
  DiskMonitor,
  'check' | 'stall' | 'shortage' | 'waitingMs' | 'isSlow' | 'typicalSyncMs' | 'worstSyncMs' | 'isExhausted'
>;

interface Replica {
  readonly store: { readonly confState: ConfState };
  abstain(abstains: boolean, reason: 'disk'): void;
}

interface DiskPeer {
  readonly id: NodeId;
  readonly up: boolean;
  readonly liveness: Pick<Liveness, 'disk' | 'leaving'>;
  beat(): void;
}

export interface DiskPolicyHost {
  readonly self: NodeId;
  readonly groups: Iterable<Replica>;
  readonly peers: Iterable<DiskPeer>;
  readonly beatsPerElection: number;
  peer(id: NodeId): DiskPeer | undefined;
}

/** What a node's services know about the disks. */
export interface DiskStatus {
  /** Why this member's writes make no progress; undefined if they do. */
  readonly stall: string | undefined;
  /** Whether this member's disk is full. */
  readonly isFull: boolean;
  /** Whether it is so full that not even the reserve covers a start. @internal */
  readonly isExhausted: boolean;
  /**
   * A NOSPACE alarm for each full voter of a group whose voters with free space are no quorum. These alarms are in no
   * log, and end with their cause.
   */
  readonly alarms: readonly AlarmMember[];
  /** This member can store nothing more, and its groups go on without it. */
  readonly isLeftBehind: boolean;
  /** The median duration of the last few log writes, to the nearest heartbeat interval. */
  readonly typicalSyncMs: number;
  waitingMs(store: StoreName): number;
  /** Registers a listener for when `isLeftBehind` becomes true. */
  onLeftBehind(listener: () => void): void;
}

export class DiskPolicy implements DiskStatus {
  alarms: readonly AlarmMember[] = [];
  isLeftBehind = false;
  /** This node's disks at the last heartbeat interval, as it reports them. */
  state: number = DiskState.sound;
  readonly #host: DiskPolicyHost;
  readonly #monitor: Monitor;
  readonly #listeners: (() => void)[] = [];
  /**
   * It is renewed while this node gives up leadership because of its disks. A disk may be slow only under a leader's load,
   * so without it leaders would move back and forth. A fault that all members share puts none of them on probation.
   */
  readonly #probation: Probation;
  /** Heartbeat intervals for which the node still reports its disks, so that its peers also learn of the recovery. */
  #reportingBeats = 0;
  /** Heartbeat intervals for which the node still gives up leadership because a read has failed. */
  #unreadableBeats = 0;

  constructor(host: DiskPolicyHost, monitor: Monitor) {
    this.#host = host;
    this.#monitor = monitor;
    this.#probation = new Probation(host.beatsPerElection);
  }

  get stall(): string | undefined {
    return this.#monitor.stall;
  }

  get typicalSyncMs(): number {
    return this.#monitor.typicalSyncMs;
  }

  get isExhausted(): boolean {
    return this.#monitor.isExhausted;
  }

  get isFull(): boolean {
    return (this.state & DiskState.full) !== 0;
  }

  /** Whether leader balancing must give this node no leadership. */
  get declinesLeadership(): boolean {
    return (this.state & DISK_FLAGS) !== 0 || this.#probation.isActive;
  }

  waitingMs(store: StoreName): number {
    return this.#monitor.waitingMs(store);
  }

  onLeftBehind(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** The disks of a node; undefined if it is not connected. */
  readonly stateOf = (id: NodeId): number | undefined => {
    if (id === this.#host.self) return this.state;
    const peer = this.#host.peer(id);
    return peer?.up === true ? peer.liveness.disk : undefined;
  };

  /** Whether a node is connected but acknowledges no entries, so that a quorum for writes cannot count on it. */
  readonly isStalled = (id: NodeId): boolean => ((this.stateOf(id) ?? 0) & DiskState.stalled) !== 0;

  /**
   * Call it when the leader of a group with this configuration could not read for a peer. Returns whether it hands over.
   */
  readFailed(conf: ConfState): boolean {
    if (!this.#mayOthersRead(conf)) return false;
    this.#unreadableBeats = this.#host.beatsPerElection;
    return true;
  }

  /**
   * Whether the other voters are a quorum with sound disks, and one of them accepts leadership. A member whose reads have
   * failed declines it, so if reads fail everywhere, the last leader stays.
   */
  #mayOthersRead(conf: ConfState): boolean {
    const host = this.#host;
    const isSound = (id: NodeId): boolean => id !== host.self && ((this.stateOf(id) ?? DISK_FLAGS) & DISK_FLAGS) === 0;
    return (
      isQuorum(conf, isSound) && conf.voters.some((id) => isSound(id) && host.peer(id)?.liveness.leaving === false)
    );
  }

  /** Called once per heartbeat interval. */
  beat(): void {
    const monitor = this.#monitor;
    monitor.check();
    this.state =
      (monitor.shortage === undefined ? 0 : DiskState.full) |
      (monitor.stall === undefined ? 0 : DiskState.stalled) |
      (Math.min(monitor.worstSyncMs, limits.reportedSyncMsMax) << FLAG_BITS);
    this.alarms = this.#findAlarms();
    const { beatsPerElection } = this.#host;
    this.#probation.beat();
    const hasFault = this.state !== DiskState.sound || this.#unreadableBeats > 0;
    if (hasFault || this.#probation.isActive) this.#reportingBeats = beatsPerElection;
    else if (this.#reportingBeats === 0) return;
    else this.#reportingBeats--;
    this.#yieldLeadership();
    if (this.#unreadableBeats > 0) this.#unreadableBeats--;
    // A node with one group sends no heartbeats otherwise.
    for (const peer of this.#host.peers) peer.beat();
  }

  /** Whether the connected voters without these flags, and whose syncs take at most this long, are a quorum. */
  #hasQuorum({ store }: Replica, without: number, syncMsMax = Number.POSITIVE_INFINITY): boolean {
    return isQuorum(store.confState, (id) => {
      const state = this.stateOf(id) ?? without;
      return (state & without) === 0 && syncMsOf(state) <= syncMsMax;
    });
  }

  /** Whether voters with better disks form a quorum of the group. */
  #hasBetterQuorum(group: Replica): boolean {
    const monitor = this.#monitor;
    const isStalled = monitor.stall !== undefined;
    if (this.#unreadableBeats > 0 && this.#mayOthersRead(group.store.confState)) return true;
    if (this.isFull) return this.#hasQuorum(group, isStalled ? DiskState.stalled : DISK_FLAGS);
    if (!isStalled)
      return monitor.isSlow && this.#hasQuorum(group, DISK_FLAGS, monitor.typicalSyncMs / limits.slowDiskRatio);
    // Disks that are all very slow are stalled in turn. One that hangs exceeds any ratio in time.
    const ownMs = Math.max(monitor.worstSyncMs, monitor.waitingMs('state'));
    return this.#hasQuorum(group, DiskState.stalled, ownMs / limits.slowDiskRatio);
  }

  #yieldLeadership(): void {
    const isStalled = (this.state & DiskState.stalled) !== 0;
    let isNeeded = false;
    for (const group of this.#host.groups) {
      const abstains = this.#hasBetterQuorum(group);
      group.abstain(abstains, 'disk');
      isNeeded ||= !abstains;
      // A group without a replica here has no voters, and so any quorum.
      if (abstains && group.store.confState.voters.length > 0) this.#probation.renew();
    }
    const was = this.isLeftBehind;
    this.isLeftBehind = isStalled && this.isFull && !isNeeded;
    if (this.isLeftBehind && !was) for (const listener of this.#listeners) listener();
  }

  #fullNodes(): NodeId[] {
    const ids = [this.#host.self, ...Array.from(this.#host.peers, ({ id }) => id)];
    return ids.filter((id) => ((this.stateOf(id) ?? 0) & DiskState.full) !== 0);
  }

  #findAlarms(): readonly AlarmMember[] {
    const full = this.#fullNodes();
    if (full.length === 0) return [];
    const lacking = [...this.#host.groups].filter((group) => !this.#hasQuorum(group, DiskState.full));
    return full
      .filter((id) => lacking.some(({ store }) => store.confState.voters.includes(id)))
      .map((memberID) => ({ memberID, alarm: AlarmType.NOSPACE }));
  }
}
