// What a node does about stalled and full disks, its own and those that its peers report in their heartbeats
// (docs/design/operation.md).
//
// Invariant: a node gives up leadership because of its disk only if connected voters with better disks form a quorum.
// Otherwise an election would gain nothing, and would interrupt the reads and renewals that need no disk.

import { type AlarmMember, AlarmType } from '../../proto/gen/rpc.js';
import { limits } from '../limits.js';
import { isQuorum } from '../raft/quorum.js';
import { type ConfState, DiskState, type NodeId } from '../raft/raft-types.js';
import type { DiskMonitor, StoreName } from '../storage/disk-monitor.js';
import type { Liveness } from './quiescence/liveness.js';

interface Replica {
  readonly store: { readonly confState: ConfState };
  abstain(abstains: boolean, reason: 'disk'): void;
}

interface DiskPeer {
  readonly id: NodeId;
  readonly up: boolean;
  readonly liveness: Pick<Liveness, 'disk'>;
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
  /**
   * A NOSPACE alarm for each full voter of a group whose voters with free space are no quorum. These alarms are in no
   * log, and end with their cause.
   */
  readonly alarms: readonly AlarmMember[];
  /** This member can store nothing more, and its groups go on without it. */
  readonly isLeftBehind: boolean;
  waitingMs(store: StoreName): number;
  /** Registers a listener for when `isLeftBehind` becomes true. */
  onLeftBehind(listener: () => void): void;
}

export class DiskPolicy implements DiskStatus {
  alarms: readonly AlarmMember[] = [];
  isLeftBehind = false;
  /** This node's disks at the last heartbeat interval, as flags of DiskState. */
  state: number = DiskState.sound;
  readonly #host: DiskPolicyHost;
  readonly #monitor: Pick<DiskMonitor, 'check' | 'stall' | 'shortage' | 'waitingMs'>;
  readonly #listeners: (() => void)[] = [];
  /** Heartbeat intervals for which the node still declines leadership, so that a disk that flaps moves no leaders. */
  #probationBeats = 0;

  constructor(host: DiskPolicyHost, monitor: Pick<DiskMonitor, 'check' | 'stall' | 'shortage' | 'waitingMs'>) {
    this.#host = host;
    this.#monitor = monitor;
  }

  get stall(): string | undefined {
    return this.#monitor.stall;
  }

  get isFull(): boolean {
    return (this.state & DiskState.full) !== 0;
  }

  /** Whether leader balancing must give this node no leadership. */
  get declinesLeadership(): boolean {
    return this.#probationBeats > 0;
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

  /** Called once per heartbeat interval. */
  beat(): void {
    const monitor = this.#monitor;
    monitor.check();
    this.state =
      (monitor.shortage === undefined ? 0 : DiskState.full) | (monitor.stall === undefined ? 0 : DiskState.stalled);
    this.alarms = this.#findAlarms();
    if (this.state !== DiskState.sound) {
      this.#probationBeats = limits.diskProbationElections * this.#host.beatsPerElection;
    } else if (this.#probationBeats === 0) return;
    else this.#probationBeats--;
    this.#yieldLeadership();
    // A node with one group sends no heartbeats otherwise.
    for (const peer of this.#host.peers) peer.beat();
  }

  #hasQuorum({ store }: Replica, without: number): boolean {
    return isQuorum(store.confState, (id) => ((this.stateOf(id) ?? without) & without) === 0);
  }

  #yieldLeadership(): void {
    const isStalled = (this.state & DiskState.stalled) !== 0;
    const worse = isStalled ? DiskState.stalled : DiskState.stalled | DiskState.full;
    let isNeeded = false;
    for (const group of this.#host.groups) {
      const abstains = this.state !== DiskState.sound && this.#hasQuorum(group, worse);
      group.abstain(abstains, 'disk');
      isNeeded ||= !abstains;
    }
    const was = this.isLeftBehind;
    this.isLeftBehind = isStalled && this.isFull && !isNeeded;
    if (this.isLeftBehind && !was) for (const listener of this.#listeners) listener();
  }

  #findAlarms(): readonly AlarmMember[] {
    const ids = [this.#host.self, ...Array.from(this.#host.peers, ({ id }) => id)];
    const full = ids.filter((id) => ((this.stateOf(id) ?? 0) & DiskState.full) !== 0);
    if (full.length === 0) return [];
    const lacking = [...this.#host.groups].filter((group) => !this.#hasQuorum(group, DiskState.full));
    return full
      .filter((id) => lacking.some(({ store }) => store.confState.voters.includes(id)))
      .map((memberID) => ({ memberID, alarm: AlarmType.NOSPACE }));
  }
}
