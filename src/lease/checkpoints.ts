// Logs the remaining time of long leases that are not being renewed, so that the next leader continues from it.
//
// Invariant (F8): when a keep-alive is acknowledged, the lease has no checkpoint, and none that was proposed earlier can
// still take effect.

import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import type { LeaderTerm } from '../multiraft/leadership/leader-term.js';
import {
  type CheckpointChange,
  checkpointChange,
  encodeCheckpoints,
  hasCheckpoint,
} from '../mvcc/format/lease-checkpoints.js';
import { CommandKind, type LeaseRecord } from '../mvcc/state-machine-types.js';
import type { Runtime, Timer } from '../runtime/ports.js';
import { DeadlineHeap, type Deadlines, type HeapItem, type LeaseDeadline } from './deadlines.js';

/** Clients renew after a third or half of the TTL. A lease that has been renewed is left alone for longer than that. */
const RENEWAL_OVERDUE_OF_TTL = 0.6;
/** The pause between entries as a fraction of the interval: 30 s to collect a batch, or 1 s if more leases are due. */
const PAUSE_OF_INTERVAL = 1 / 10;
const BUSY_PAUSE_OF_INTERVAL = 1 / 300;
/** A lease from an earlier term gets its first checkpoint after a minute, so that it expires although terms are short. */
const INHERITED_DELAY_OF_INTERVAL = 1 / 5;

export interface CheckpointPolicy {
  /** Whether this member writes checkpoints and continues from them. It clears those of other leaders in any case. */
  readonly isEnabled: boolean;
  /** Whether every member can apply a checkpoint. */
  readonly isSupported: () => boolean;
}

export interface CheckpointParts {
  readonly group: GroupHandle;
  readonly term: LeaderTerm;
  readonly deadlines: Deadlines;
  readonly policy: CheckpointPolicy;
  readonly clock: Runtime['clock'];
  readonly runtime: Pick<Runtime, 'timers' | 'logger'>;
}

interface Tracked extends HeapItem {
  readonly lease: LeaseDeadline;
  /**
   * `unknown`: this replica has no checkpoint from an earlier term, but another may, because `downgrade-data` removes
   * them from one replica at a time. `possible`: a checkpoint is stored, or was proposed and may yet apply. `clearing`:
   * so is its removal.
   */
  checkpoint: 'none' | 'unknown' | 'possible' | 'clearing';
  /** A keep-alive has arrived in this term. */
  isRenewed: boolean;
}

/** The checkpoints of one group during one leader term. */
export class Checkpoints {
  readonly #parts: CheckpointParts;
  /** Only long leases are tracked, so short ones cost neither memory nor timers. */
  readonly #tracked = new Map<bigint, Tracked>();
  readonly #heap = new DeadlineHeap<Tracked>();
  #toClear: Tracked[] = [];
  #timer: Timer | undefined;
  #isWriting = false;

  constructor(parts: CheckpointParts) {
    this.#parts = parts;
    parts.term.onEnd(() => this.#timer?.cancel());
  }

  /**
   * Call after `Deadlines.add`. Shortens the deadline of a lease that has a checkpoint. `isNew` is false for a lease from
   * an earlier term.
   */
  add(record: LeaseRecord, isNew: boolean): void {
    const { deadlines, policy } = this.#parts;
    this.remove(record.id);
    const isStored = hasCheckpoint(record);
    const isLong = record.ttlSeconds * 1_000 > limits.leaseCheckpointIntervalMs;
    const lease = isStored || isLong ? deadlines.get(record.id) : undefined;
    if (lease === undefined) return;
    const checkAtMs = this.#nowMs() + limits.leaseCheckpointIntervalMs * (isNew ? 1 : INHERITED_DELAY_OF_INTERVAL);
    const tracked: Tracked = {
      lease,
      checkAtMs,
      place: -1,
      checkpoint: isStored ? 'possible' : isNew ? 'none' : 'unknown',
      isRenewed: false,
    };
    this.#tracked.set(record.id, tracked);
    if (!policy.isEnabled || !isLong) return;
    if (isStored)
      deadlines.shorten(lease, Math.max(record.checkpoint?.remainingMs ?? 0, limits.leaseCheckpointGraceMs));
    this.#heap.push(tracked);
    this.#arm(0);
  }

  remove(id: bigint): void {
    const tracked = this.#tracked.get(id);
    if (tracked === undefined) return;
    this.#tracked.delete(id);
    this.#heap.remove(tracked);
  }

  /** Whether a keep-alive may be acknowledged now. If not, call `clearRequested` and make the sender retry. */
  admitsRenewal(id: bigint): boolean {
    const tracked = this.#tracked.get(id);
    if (tracked === undefined) return true;
    tracked.isRenewed = true;
    if (tracked.checkpoint === 'unknown') {
      if (!this.#parts.policy.isSupported()) return true;
      tracked.checkpoint = 'possible';
    }
    if (tracked.checkpoint === 'possible') {
      tracked.checkpoint = 'clearing';
      this.#toClear.push(tracked);
    }
    return tracked.checkpoint === 'none';
  }

  /** Proposes one entry that clears the checkpoints of the leases that `admitsRenewal` has refused. */
  clearRequested(): void {
    if (this.#toClear.length === 0) return;
    const clearing = this.#toClear;
    this.#toClear = [];
    const settle = (checkpoint: Tracked['checkpoint']) => (): void => {
      for (const tracked of clearing) tracked.checkpoint = checkpoint;
    };
    // After a failure, the retried keep-alive proposes the entry again.
    this.#log(clearing.flatMap(({ lease }) => this.#changeOf(lease, 0))).then(settle('none'), settle('possible'));
  }

  #changeOf({ id }: LeaseDeadline, remainingMs: number): CheckpointChange[] {
    const record = this.#parts.group.store.lease(id);
    return record === undefined ? [] : [checkpointChange(record, remainingMs)];
  }

  /** The entry is bound to this term. If a later leader appended it, it could follow that leader's renewals. */
  #log(changes: readonly CheckpointChange[]): Promise<unknown> {
    return this.#parts.term.log(CommandKind.leaseCheckpoint, encodeCheckpoints(changes));
  }

  #nowMs(): number {
    return this.#parts.clock.monotonicMs();
  }

  /** The timer runs for at most one interval, so a lease that is granted meanwhile is never due before it fires. */
  #arm(pauseMs: number): void {
    const { term, runtime } = this.#parts;
    const first = this.#heap.peek();
    if (first === undefined || this.#timer !== undefined || this.#isWriting || term.isOver) return;
    const delayMs = Math.min(limits.leaseCheckpointIntervalMs, Math.max(pauseMs, first.checkAtMs - this.#nowMs()));
    this.#timer = runtime.timers.after(Math.ceil(delayMs), () => {
      this.#timer = undefined;
      void this.#writeDue();
    });
  }

  async #writeDue(): Promise<void> {
    const { group, term, runtime } = this.#parts;
    const changes = this.#takeDue();
    const isBusy = (this.#heap.peek()?.checkAtMs ?? Number.POSITIVE_INFINITY) <= this.#nowMs();
    this.#isWriting = true;
    try {
      if (changes.length > 0) await this.#log(changes);
    } catch (error) {
      if (!term.isOver)
        runtime.logger.warn({ err: error, group: group.id }, 'lease: checkpoint failed; retrying later');
    }
    this.#isWriting = false;
    this.#arm(limits.leaseCheckpointIntervalMs * (isBusy ? BUSY_PAUSE_OF_INTERVAL : PAUSE_OF_INTERVAL));
  }

  /** Returns the checkpoints to write now, and schedules the next check of every lease that it looks at. */
  #takeDue(): CheckpointChange[] {
    const { group, policy } = this.#parts;
    const intervalMs = limits.leaseCheckpointIntervalMs;
    // A standby does not see the keep-alives that its source receives.
    const mayWrite = policy.isSupported() && !group.store.standby.isReadOnly;
    const nowMs = this.#nowMs();
    const changes: CheckpointChange[] = [];
    for (let left = limits.leasesExaminedMax; left > 0 && changes.length < limits.leaseCheckpointsPerEntryMax; left--) {
      const tracked = this.#heap.peek();
      if (tracked === undefined || tracked.checkAtMs > nowMs) break;
      const { lease } = tracked;
      const remainingMs = Math.ceil(lease.deadlineMs - nowMs);
      const idleMsMin = tracked.isRenewed ? Math.max(intervalMs, lease.ttlMs * RENEWAL_OVERDUE_OF_TTL) : 0;
      const earlyMs = idleMsMin - (lease.ttlMs - remainingMs);
      this.#heap.update(tracked, nowMs + (earlyMs > 0 ? Math.ceil(earlyMs) : intervalMs));
      if (earlyMs > 0 || !mayWrite || remainingMs <= 0 || lease.ending || tracked.checkpoint === 'clearing') continue;
      tracked.checkpoint = 'possible';
      changes.push(...this.#changeOf(lease, remainingMs));
    }
    return changes;
  }
}
