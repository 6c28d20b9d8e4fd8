// The coordinator's requests to the partitions of a batch before its decision. A partition that fails one is excluded
// from batches until it responds again, so that it delays only its own transactions.

import {
  TxnFrozen,
  type TxnName,
  TxnOutcome,
  TxnPrepare,
  TxnPrepared,
  TxnRead,
  TxnStaged,
  TxnState,
} from '../../proto/gen/txn.js';
import { MiB } from '../constants/units.js';
import { limits } from '../limits.js';
import { PeerMethod } from '../multiraft/group-handle.js';
import { ReplicaView } from '../multiraft/remote/replica-view.js';
import { sleep } from '../runtime/sleep.js';
import { within } from '../runtime/within.js';
import type { Delivery } from './decision-delivery.js';
import type { FrozenGroup, KeyReads } from './frozen-states.js';
import type { TxnGroup, TxnRuntime } from './participant.js';
import type { Staging } from './staged-changes.js';

/** The timeout of a round of requests is this multiple of the time that the previous one took. */
const PREPARE_TIMEOUT_FACTOR = 4;

/** Transactions that share one two-phase commit. */
export interface Batch {
  readonly name: TxnName;
  readonly groups: readonly TxnGroup[];
  readonly staging: Staging;
  /** The commit decision may be in the log, so the batch must no longer be aborted (E6). */
  mayBeDecided: boolean;
}

/**
 * Adapts a timeout for each partition, so that a slow one succeeds eventually. If all partitions are slow, aborting would
 * only add load.
 */
class RoundTimeouts {
  readonly #timeoutsMs = new Map<number, number>();
  readonly #clock: TxnRuntime['clock'];

  constructor(clock: TxnRuntime['clock']) {
    this.#clock = clock;
  }

  /** Sends `request` to all `groups` with the longest of their timeouts. Resolves to undefined if any result is. */
  async run<T>(
    groups: readonly TxnGroup[],
    request: (group: TxnGroup, waitMs: number) => Promise<T | undefined>,
  ): Promise<T[] | undefined> {
    const timeoutsMs = groups.map(({ id }) => this.#timeoutsMs.get(id) ?? 0);
    const waitMs = Math.ceil(Math.max(limits.txnPrepareTimeoutMsMin, ...timeoutsMs));
    const beganMs = this.#clock.monotonicMs();
    const results: (T | undefined)[] = await Promise.all(groups.map((group) => request(group, waitMs)));
    const succeeded = results.every((result) => result !== undefined);
    const measuredMs = PREPARE_TIMEOUT_FACTOR * (this.#clock.monotonicMs() - beganMs);
    const commonMs = succeeded ? measuredMs : 2 * waitMs;
    for (const [i, { id }] of groups.entries()) {
      // A partition that has missed the timeout gets no less than one that has just met it. Between distant members,
      // doubling alone would waste a second attempt and its abort.
      const nextMs = results[i] === undefined ? Math.max(commonMs, measuredMs) : commonMs;
      this.#timeoutsMs.set(id, Math.min(nextMs, limits.txnPrepareTimeoutMs));
    }
    return succeeded ? (results as T[]) : undefined;
  }
}

/** Lasts for one term of the coordinator. */
export class BatchPartitions {
  readonly #runtime: TxnRuntime;
  readonly #delivery: Pick<Delivery, 'sendOutcome'>;
  readonly #onReadmitted: () => void;
  readonly #excluded = new Set<number>();
  /** Partitions that are readmitted only after a pause. They have failed a request, and have not prepared since. */
  readonly #suspected = new Set<number>();
  readonly #prepares: RoundTimeouts;
  readonly #stages: RoundTimeouts;

  constructor(runtime: TxnRuntime, delivery: Pick<Delivery, 'sendOutcome'>, onReadmitted: () => void) {
    this.#runtime = runtime;
    this.#prepares = new RoundTimeouts(runtime.clock);
    this.#stages = new RoundTimeouts(runtime.clock);
    this.#delivery = delivery;
    this.#onReadmitted = onReadmitted;
  }

  isExcluded(group: number): boolean {
    return this.#excluded.has(group);
  }

  /**
   * Prepares the partitions, stages their candidate changes and prefetches `reads`. Resolves to the indexes of the
   * prepare entries, or to undefined if a partition fails.
   */
  prepare({ name, groups, staging }: Batch, reads: ReadonlyMap<number, KeyReads>): Promise<number[] | undefined> {
    return this.#prepares.run(groups, async (group, waitMs) => {
      const plan = reads.get(group.id);
      const read = plan && TxnRead.encode(plan.first(name));
      const body = TxnPrepare.encode({ name, waitMs, candidates: staging.candidatesOf(group.id), read });
      const response = await this.#call(group, PeerMethod.txnPrepare, body, waitMs);
      if (response === undefined) return undefined;
      this.#suspected.delete(group.id);
      const { index, frozen } = TxnPrepared.decode(response);
      if (plan !== undefined) plan.prefetched = TxnFrozen.decode(frozen);
      return index;
    });
  }

  /** Replaces the candidates of some partitions with encoded TxnContents. Resolves to whether all have committed that. */
  async stage({ name, groups }: Batch, finalContents: ReadonlyMap<number, Uint8Array>): Promise<boolean> {
    const concerned = groups.filter(({ id }) => finalContents.has(id));
    const responses = await this.#stages.run(concerned, async (group, waitMs) => {
      const body = TxnStaged.encode({ name, contents: finalContents.get(group.id), isFinal: true });
      const transferMs = Math.floor((limits.txnStageMsPerMiB * body.length) / MiB);
      const response = await this.#call(group, PeerMethod.txnStage, body, waitMs + transferMs);
      if (response === undefined) this.#suspected.add(group.id);
      return response;
    });
    return responses !== undefined;
  }

  /** Resolves to undefined after a failure. The batch must then be aborted, which readmits the partition. */
  async #call(group: TxnGroup, method: PeerMethod, body: Uint8Array, waitMs: number): Promise<Uint8Array | undefined> {
    try {
      return await within(group.callLeader(method, body, waitMs), waitMs, this.#runtime.timers);
    } catch {
      this.#excluded.add(group.id);
      return undefined;
    }
  }

  /**
   * Finds the local replicas that have applied their prepare entry, waiting briefly for lagging ones. The other
   * partitions are read through their leaders.
   */
  localReplicas({ groups }: Batch, indexes: readonly number[]): Promise<FrozenGroup[]> {
    const reached = async (group: TxnGroup, index: number): Promise<ReplicaView | undefined> => {
      if (ReplicaView.of(group) !== undefined && group.store.appliedIndex < index) {
        await within(group.whenApplied(index), limits.txnReplicaWaitMs, this.#runtime.timers).catch(() => {});
      }
      return ReplicaView.of(group, { index });
    };
    return Promise.all(
      groups.map(async (group, i) => ({ group, replica: await reached(group, indexes[i] as number) })),
    );
  }

  /** Notifies the partitions. One that misses the message queries the coordinator (E8). */
  abort({ name, groups }: Batch): void {
    const body = TxnOutcome.encode({ name, state: TxnState.ABORTED });
    for (const group of groups) {
      if (this.#excluded.has(group.id)) void this.#abortAndReadmit(group, body);
      else group.callLeader(PeerMethod.txnOutcome, body, limits.leaderCallTimeoutMs).catch(() => {});
    }
  }

  async #abortAndReadmit(group: TxnGroup, body: Uint8Array): Promise<void> {
    await this.#delivery.sendOutcome(group, body);
    // An overloaded partition refuses at once. Retries without a pause would take the CPU that it needs to catch up.
    if (this.#suspected.has(group.id)) await sleep(this.#runtime.timers, limits.notifyRetryMs);
    this.#suspected.add(group.id);
    this.#excluded.delete(group.id);
    this.#onReadmitted();
  }
}
