// Logs the remaining time of leases that are not being renewed, so that the next leader continues from it. Long leases
// get checkpoints periodically. While terms are short, so does every lease that a leader inherits.
//
// Invariant (F8): when a keep-alive is acknowledged, the lease has no checkpoint, and none that was proposed earlier can
// still take effect. The checkpoint of a short lease counts only in the next term, so it needs no entry that clears it
// on replicas that differ from the leader's.

import { DeadlineHeap, type HeapItem } from '../deadline-heap.js';
import { invariant } from '../errors.js';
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
import { sleep } from '../runtime/sleep.js';
import type { Deadlines, LeaseDeadline } from './deadlines.js';
import { termBefore } from './recent-terms.js';

/** Clients renew after a third or half of the TTL. A lease that has been renewed is left alone for longer than that. */
const RENEWAL_OVERDUE_OF_TTL = 0.6;
/** The pause between entries as a fraction of the interval: 30 s to collect a batch, or 1 s if more leases are due. */
const PAUSE_OF_INTERVAL = 1 / 10;
const BUSY_PAUSE_OF_INTERVAL = 1 / 300;
/** A lease from an earlier term gets its first checkpoint after a minute, so that it expires although terms are short. */
const INHERITED_DELAY_OF_INTERVAL = 1 / 5;
/** A leader expects its term to last at least this fraction of the recent ones. */
const EXPECTED_OF_RECENT_TERM = 1 / 4;
/**
 * The checkpoint of a short lease is stored as `term * TERM_UNIT + remainingMs`. Release 0.2.0 clears such a checkpoint,
 * and never continues from it.
 */
const TERM_UNIT = 2 ** 20;

const isLong = (ttlMs: number): boolean => ttlMs > limits.leaseCheckpointIntervalMs;

export interface CheckpointPolicy {
  /** Whether this member writes checkpoints and continues from them. It clears those of other leaders in any case. */
  readonly isEnabled: boolean;
}

export interface CheckpointParts {
  readonly group: GroupHandle;
  readonly term: LeaderTerm;
  readonly deadlines: Deadlines;
  readonly policy: CheckpointPolicy;
  readonly clock: Runtime['clock'];
  readonly runtime: Pick<Runtime, 'timers' | 'logger'>;
  /** See RecentTerms.longestMs. */
  readonly recentTermMs: number | undefined;
}

interface Tracked extends HeapItem {
  readonly lease: LeaseDeadline;
  /**
   * `unknown`: this replica has no checkpoint from an earlier term, but another may, because `kvctl downgrade-data` of
   * releases up to 0.6.0 has removed them from one replica at a time. `possible`: a checkpoint is stored, or was proposed and may yet apply. `clearing`:
   * so is its removal.
   */
  checkpoint: 'none' | 'unknown' | 'possible' | 'clearing';
  /** A keep-alive has arrived in this term. */
  isRenewed: boolean;
}

/** The checkpoints of one group during one leader term. */
export class Checkpoints {
  readonly #parts: CheckpointParts;
  /** A short lease is tracked only if it has had a checkpoint. Only long leases are in the heap. */
  readonly #tracked = new Map<bigint, Tracked>();
  readonly #heap = new DeadlineHeap<Tracked>();
  readonly #previousTerm: number | undefined;
  /** Undefined if this member has seen no earlier term. */
  readonly #expectedTermMs: number | undefined;
  /** The short leases whose checkpoints this leader continues from, until it has logged them again. */
  readonly #continued: LeaseRecord[] = [];
  readonly #ended = new AbortController();
  #toClear: Tracked[] = [];
  #timer: Timer | undefined;
  #isWriting = false;

  constructor(parts: CheckpointParts) {
    this.#parts = parts;
    const { group, term, recentTermMs } = parts;
    this.#previousTerm = termBefore(group, term.number);
    if (recentTermMs !== undefined)
      this.#expectedTermMs = Math.max(limits.leaseCheckpointEarliestMs, recentTermMs * EXPECTED_OF_RECENT_TERM);
    term.onEnd(() => {
      this.#timer?.cancel();
      this.#ended.abort();
    });
  }

  /**
   * Call after `Deadlines.add`. Shortens the deadline of a lease that has a checkpoint. `isNew` is false for a lease from
   * an earlier term.
   */
  add(record: LeaseRecord, isNew: boolean): void {
    const { deadlines, policy } = this.#parts;
    this.remove(record.id);
    const isStored = hasCheckpoint(record);
    const lease = isStored || isLong(record.ttlSeconds * 1_000) ? deadlines.get(record.id) : undefined;
    if (lease === undefined) return;
    const tracked = this.#track(lease, isStored ? 'possible' : isNew ? 'none' : 'unknown');
    if (!policy.isEnabled) return;
    if (isStored) this.#continueFrom(record, lease);
    if (!isLong(lease.ttlMs)) return;
    tracked.checkAtMs = this.#nowMs() + limits.leaseCheckpointIntervalMs * (isNew ? 1 : INHERITED_DELAY_OF_INTERVAL);
    this.#heap.push(tracked);
    this.#arm(0);
  }

  #track(lease: LeaseDeadline, checkpoint: Tracked['checkpoint']): Tracked {
    const tracked = this.#tracked.getOrInsertComputed(lease.id, () => ({
      lease,
      checkAtMs: 0,
      place: -1,
      checkpoint,
      isRenewed: false,
    }));
    tracked.checkpoint = checkpoint;
    return tracked;
  }

  #continueFrom(record: LeaseRecord, lease: LeaseDeadline): void {
    const { deadlines } = this.#parts;
    const stored = record.checkpoint?.remainingMs ?? 0;
    if (isLong(lease.ttlMs)) {
      // A grace period that outlasts every term would keep the lease alive.
      const graceMs = Math.min(limits.leaseCheckpointGraceMs, this.#expectedTermMs ?? Number.POSITIVE_INFINITY);
      deadlines.shorten(lease, Math.max(stored, graceMs));
    } else if (Math.floor(stored / TERM_UNIT) === this.#previousTerm) {
      deadlines.shorten(lease, stored % TERM_UNIT);
      this.#continued.push(record);
    }
  }

  /**
   * Call once, after adding the leases of earlier terms. Logs their remaining time until each is renewed or gone, at
   * such times that the next leader counts at least half of this term, unless it is much shorter than the last ones.
   */
  async writeInherited(): Promise<void> {
    const { group, policy, runtime } = this.#parts;
    if (!policy.isEnabled) return;
    const beganMs = this.#nowMs();
    const stepMs = this.#expectedTermMs ?? limits.leaseCheckpointAfterStartMs;
    const intervalMs = limits.leaseCheckpointIntervalMs;
    await this.#writeRound(this.#continued.splice(0), false);
    for (let atMs = stepMs; atMs < intervalMs;) {
      await sleep(runtime.timers, Math.max(0, Math.ceil(beganMs + atMs - this.#nowMs())), this.#ended.signal);
      const withLong = atMs < intervalMs * INHERITED_DELAY_OF_INTERVAL;
      if (!(await this.#writeRound(group.store.leases(), withLong))) return;
      atMs = Math.max(atMs + stepMs, 1.5 * (this.#nowMs() - beganMs));
    }
  }

  /** Writes checkpoints for those of the leases that no keep-alive has reached. Resolves to whether there were any. */
  async #writeRound(records: Iterable<LeaseRecord>, withLong: boolean): Promise<boolean> {
    const { deadlines, term, runtime } = this.#parts;
    const changes: CheckpointChange[] = [];
    let [examined, isAny] = [0, false];
    for (const { id } of records) {
      if (++examined % (limits.leasesExaminedMax + 1) === 0 || changes.length >= limits.leaseCheckpointsPerEntryMax) {
        await this.#write(changes.splice(0));
        await sleep(runtime.timers, limits.leaseCheckpointPauseMs, this.#ended.signal);
      }
      if (term.isOver || !this.#mayWrite) return false;
      const lease = deadlines.get(id);
      if (lease === undefined || lease.revoking || (isLong(lease.ttlMs) && !withLong)) continue;
      if (!deadlines.isInherited(lease) || lease.renewals > 0 || this.#tracked.get(id)?.isRenewed === true) continue;
      changes.push(...this.#measure(lease));
      isAny = true;
    }
    await this.#write(changes);
    return isAny;
  }

  /** Returns the lease's checkpoint. From now on, a keep-alive must clear it. */
  #measure(lease: LeaseDeadline): CheckpointChange[] {
    this.#track(lease, 'possible');
    const remainingMs = Math.max(1, Math.ceil(lease.deadlineMs - this.#nowMs()));
    if (isLong(lease.ttlMs)) return this.#changeOf(lease, remainingMs);
    invariant(remainingMs < TERM_UNIT, 'the remaining time of a short lease does not fit into its checkpoint');
    return this.#changeOf(lease, this.#parts.term.number * TERM_UNIT + remainingMs);
  }

  /** A standby does not see the keep-alives that its source receives. */
  get #mayWrite(): boolean {
    return !this.#parts.group.store.standby.isReadOnly;
  }

  async #write(changes: readonly CheckpointChange[]): Promise<void> {
    const { group, term, runtime } = this.#parts;
    try {
      if (changes.length > 0) await this.#log(changes);
    } catch (error) {
      if (!term.isOver)
        runtime.logger.warn({ err: error, group: group.id }, 'lease: checkpoint failed; retrying later');
    }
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
    if (tracked.checkpoint === 'unknown') tracked.checkpoint = 'possible';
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
    const changes = this.#takeDue();
    const isBusy = (this.#heap.peek()?.checkAtMs ?? Number.POSITIVE_INFINITY) <= this.#nowMs();
    this.#isWriting = true;
    await this.#write(changes);
    this.#isWriting = false;
    this.#arm(limits.leaseCheckpointIntervalMs * (isBusy ? BUSY_PAUSE_OF_INTERVAL : PAUSE_OF_INTERVAL));
  }

  /** Returns the checkpoints to write now, and schedules the next check of every lease that it looks at. */
  #takeDue(): CheckpointChange[] {
    const intervalMs = limits.leaseCheckpointIntervalMs;
    const mayWrite = this.#mayWrite;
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
      changes.push(...this.#measure(lease));
    }
    return changes;
  }
}
