// Revokes leases that have keys in other partitions. Runs on the leader of the home partition (rule F3): each
// registered partition logs a "cut" entry, which deletes its keys and its stub, and then the home deletes the lease.
// The pending revocations are part of the home's replicated state, so a new leader resumes them.
//
// If several partitions hold keys, a cross-partition transaction deletes them all in one revision, as etcd does. If
// that does not succeed quickly, each partition proceeds on its own, so that one unavailable partition does not keep
// locks held in the others. Either way, the lease first waits for its turn (turns.ts).

import { limits } from '../limits.js';
import { type GroupHandle, PeerMethod } from '../multiraft/group-handle.js';
import type { LeaderTerm } from '../multiraft/leadership/leader-term.js';
import { encodeLeaseLives } from '../mvcc/format/command.js';
import { CommandKind, type LeaseLife, type LeaseRecord } from '../mvcc/state-machine-types.js';
import type { Runtime } from '../runtime/ports.js';
import { retry } from '../runtime/retry.js';
import type { Transactions } from '../txn/coordinator.js';
import { Batches } from './calls.js';
import { type KeyCounts, keysHere } from './key-counts.js';
import { logWithOwnRevisions } from './own-revisions.js';
import type { Turns } from './turns.js';

export interface RevocationsOptions {
  readonly home: GroupHandle;
  /** Looks up a partition's group by ID. */
  readonly partition: (id: number) => GroupHandle;
  readonly runtime: Pick<Runtime, 'clock' | 'timers' | 'logger'>;
  readonly transactions: Pick<Transactions, 'endLeases'>;
  /** Shared by all homes that this member leads. */
  readonly turns: Turns;
  readonly keyCounts: KeyCounts;
}

/** A revocation in progress. */
interface Ending {
  /** The log index of the lease's grant. Responses about another grant of the same ID are ignored (F6). */
  readonly grantIndex: number;
  /** The other partitions that have not yet confirmed deleting their keys and their record of the lease. */
  readonly left: Set<number>;
  /** If false, no key in the home partition is attached to the lease, and none ever will be. */
  readonly mayHaveKeys: boolean;
  /** Set once its turn has begun. Reports that the work of the turn is over. */
  finish?: () => void;
}

const FIRST_PAUSE_MS = 50;

/** The revocations in progress during one leader term of the home partition. */
export class Revocations {
  readonly #options: RevocationsOptions;
  readonly #term: LeaderTerm;
  readonly #ending = new Map<bigint, Ending>();
  /**
   * Pending requests to delete a lease's keys and stub in another partition (cuts). They are batched per partition, so
   * that a partition without a leader delays only its own leases.
   */
  readonly #cuts = new Map<number, Batches<LeaseLife>>();
  /**
   * Deletions of leases that may have keys in the home partition. Unlike `#drops`, they wait for a revision and for any
   * prepared transaction.
   */
  readonly #forgets: Batches<LeaseLife>;
  readonly #drops: Batches<LeaseLife>;
  /** Deletions of the home's own keys, which must not wait for the other partitions as the lease's record does. */
  readonly #keyDeletions: Batches<LeaseLife>;
  /** Leases added in this event-loop tick that have keys in several partitions. */
  #spread: LeaseRecord[] = [];

  constructor(term: LeaderTerm, options: RevocationsOptions) {
    this.#term = term;
    this.#options = options;
    this.#forgets = this.#logged(CommandKind.leaseForget);
    this.#drops = this.#logged(CommandKind.leaseDrop);
    this.#keyDeletions = this.#logged(CommandKind.leaseDeleteKeys);
    term.onEnd(() => {
      for (const { finish } of this.#ending.values()) finish?.();
    });
    for (const lease of options.home.store.leases()) if (lease.revoking) this.add(lease, lease.ttlSeconds * 1_000);
  }

  /**
   * Starts revoking a lease whose `revoking` entry is applied. From then on, no more partitions can register for it.
   * `ttlMs` decides its place among the leases that wait for a turn.
   */
  add(lease: LeaseRecord, ttlMs: number): void {
    const { id, grantIndex, partitions } = lease;
    // On a standby, the deletions come from the source.
    if (this.#ending.has(id) || this.#options.home.store.standby.isReadOnly) return;
    const mayHaveKeys = this.#mayHaveKeys(id);
    this.#ending.set(id, { grantIndex, left: new Set(partitions), mayHaveKeys });
    // It rejects only when the member stops.
    this.#revokeInTurn(lease, ttlMs).catch(() => {});
  }

  async #revokeInTurn(lease: LeaseRecord, ttlMs: number): Promise<void> {
    const { home, partition, turns, keyCounts } = this.#options;
    const { id } = lease;
    const others = lease.partitions.map(partition);
    const unknown = others.filter(({ isHere }) => !isHere);
    const known = [home, ...others.filter(({ isHere }) => isHere)];
    const counts = unknown.length === 0 ? [] : await Promise.all(unknown.map((group) => keyCounts.ask(group, id)));
    const elsewhere = counts.reduce((sum: number, count) => sum + (count ?? 0), 0);
    const keys = (): number => (this.#term.isOver ? 0 : elsewhere + keysHere(known, id));
    await turns.run({ keys, ttlMs, groups: known }, () => this.#revoke(lease, !counts.includes(undefined)));
  }

  /**
   * Resolves when the lease is deleted or the term ends. Unless all partitions `areReachable`, it tries no transaction,
   * and resolves at once, so that the turn does not wait for them.
   */
  async #revoke(lease: LeaseRecord, areReachable: boolean): Promise<void> {
    const ending = this.#endingOf(lease);
    if (ending === undefined || this.#term.isOver) return;
    const finished = new Promise<void>((resolve) => {
      ending.finish = resolve;
    });
    const isSpread = lease.partitions.length > (ending.mayHaveKeys ? 0 : 1);
    if (!isSpread || !areReachable) this.#revokePerPartition(lease);
    // All leases of this event-loop tick share one transaction, in which each has its own revision.
    else if (this.#spread.push(lease) === 1) this.#options.runtime.timers.defer(() => this.#flushSpread());
    if (areReachable) await finished;
  }

  /** Called when the home partition has deleted the lease. */
  ended(id: bigint): void {
    this.#ending.get(id)?.finish?.();
    this.#ending.delete(id);
  }

  /**
   * Whether this partition has keys of the lease, or may still get some. No new keys are attached to a lease that is
   * being revoked, except by a cross-partition transaction that is already prepared here and may have been evaluated
   * earlier (F4).
   */
  #mayHaveKeys(id: bigint): boolean {
    const { store } = this.#options.home;
    return store.leaseKeyCount(id) > 0 || store.txns.prepared !== undefined;
  }

  #flushSpread(): void {
    while (this.#spread.length > 0 && !this.#term.isOver) {
      const leases = this.#spread.splice(0, limits.leaseCallsPerMessageMax);
      this.#revokeAtomically(leases).catch((error: unknown) => {
        if (this.#term.isOver) return;
        const { home, runtime } = this.#options;
        runtime.logger.warn(
          { err: error, group: home.id, leases: leases.length },
          'lease: atomic revocation failed; revoking per partition',
        );
        // The transaction may have committed, or may still commit. Revoking twice is harmless.
        for (const lease of leases) this.#revokePerPartition(lease);
      });
    }
  }

  async #revokeAtomically(leases: readonly LeaseRecord[]): Promise<void> {
    const { home, partition, transactions } = this.#options;
    const others = [...new Set(leases.flatMap(({ partitions }) => partitions))].map(partition);
    const lives = encodeLeaseLives(leases);
    // First have the other partitions cancel their pending registrations for these leases, so that none adds a stub
    // afterwards (F2). This also avoids locking partitions for a transaction while one of them has no leader.
    const settled = others.map((group) => group.callLeader(PeerMethod.leaseSettle, lives, limits.leasePartitionWaitMs));
    await Promise.all(settled);
    await transactions.endLeases(
      [home, ...others].sort((a, b) => a.id - b.id),
      lives,
    );
  }

  #revokePerPartition({ id, grantIndex, partitions }: LeaseRecord): void {
    const life = { id, grantIndex };
    if (partitions.length === 0) this.#forget(life);
    else if (this.#endingOf(life)?.mayHaveKeys) this.#keyDeletions.add(life);
    for (const partition of partitions) this.#cutsIn(partition).add(life);
  }

  #forget(life: LeaseLife): void {
    const ending = this.#endingOf(life);
    if (ending !== undefined) (ending.mayHaveKeys ? this.#forgets : this.#drops).add(life);
  }

  #endingOf({ id, grantIndex }: LeaseLife): Ending | undefined {
    const ending = this.#ending.get(id);
    return ending?.grantIndex === grantIndex ? ending : undefined;
  }

  #cutsIn(partition: number): Batches<LeaseLife> {
    return this.#cuts.getOrInsertComputed(partition, () =>
      this.#retryingBatches(
        (lives) => this.#options.partition(partition).callLeader(PeerMethod.leaseCut, encodeLeaseLives(lives)),
        (lives) => this.#acknowledged(partition, lives),
      ),
    );
  }

  #acknowledged(partition: number, lives: readonly LeaseLife[]): void {
    for (const life of lives) {
      const left = this.#endingOf(life)?.left;
      left?.delete(partition);
      // F3: the lease is deleted only after all partitions have acknowledged.
      if (left?.size === 0) this.#forget(life);
    }
  }

  #logged(kind: CommandKind): Batches<LeaseLife> {
    return this.#retryingBatches(
      (lives) => logWithOwnRevisions(this.#options.home, this.#term, kind, lives),
      () => {},
    );
  }

  /**
   * Sends one batch at a time, and retries it with backoff until it succeeds or the term ends. `send` must be
   * idempotent.
   */
  #retryingBatches(
    send: (lives: readonly LeaseLife[]) => Promise<unknown>,
    onSuccess: (lives: readonly LeaseLife[]) => void,
  ): Batches<LeaseLife> {
    const { home, runtime } = this.#options;
    return new Batches(runtime.timers, 1, async (lives) => {
      const onRetry = (err: unknown): void =>
        runtime.logger.warn({ err, group: home.id, leases: lives.length }, 'lease: revocation failed; retrying');
      const policy = { pauseMs: FIRST_PAUSE_MS, pauseMsMax: limits.leaseRetryPauseMsMax, onRetry };
      await retry(runtime, policy, () => send(lives), { until: () => this.#term.isOver });
      if (!this.#term.isOver) onSuccess(lives);
    });
  }
}
