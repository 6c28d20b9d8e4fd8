// The second phase of two-phase commit: the coordinator sends each decision to its participants until all of them have
// applied it (rules E5 and E9 of docs/design/rules.md). Decisions are part of the system group's replicated state, so a
// new leader resumes the delivery.

import { type TxnDecision, TxnName, TxnOutcome, type TxnPart } from '../../proto/gen/txn.js';
import { limits } from '../limits.js';
import { type GroupHandle, PeerMethod } from '../multiraft/group-handle.js';
import type { LeaderTerm } from '../multiraft/leadership/leader-term.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { outcomeFor } from '../mvcc/tables/txn-outcome.js';
import { nameIn, txnId } from '../mvcc/tables/txn-table.js';
import { retry } from '../runtime/retry.js';
import { type TxnGroup, type TxnRuntime, UNTIL_LEADERSHIP_ENDS } from './participant.js';

interface DeliveryParts {
  readonly system: GroupHandle;
  readonly runtime: Pick<TxnRuntime, 'clock' | 'timers'>;
  groupOf(id: number): TxnGroup;
}

/** Delivers decisions during one term of the coordinator. */
export class Delivery {
  readonly #term: LeaderTerm;
  readonly #parts: DeliveryParts;
  /**
   * IDs of the batches being delivered. At most one per partition, since a partition is prepared for one batch at a
   * time.
   */
  readonly #delivering = new Set<string>();

  constructor(term: LeaderTerm, parts: DeliveryParts) {
    this.#term = term;
    this.#parts = parts;
    this.deliver();
  }

  /** Starts delivering every decision that is not already being delivered. */
  deliver(): void {
    for (const decision of this.#parts.system.store.txns.decisions()) {
      const id = txnId(nameIn(decision));
      if (this.#delivering.has(id)) continue;
      this.#delivering.add(id);
      void this.#deliver(decision);
    }
  }

  async #deliver(decision: TxnDecision): Promise<void> {
    const { system } = this.#parts;
    const name = nameIn(decision);
    const send = ({ group }: TxnPart) =>
      this.sendOutcome(this.#parts.groupOf(group), TxnOutcome.encode(outcomeFor(decision, group)));
    await Promise.all(decision.parts.map(send));
    await this.#retry(() =>
      system.propose(CommandKind.txnForget, TxnName.encode(name), UNTIL_LEADERSHIP_ENDS, this.#term.number),
    );
  }

  /** Sends `outcome` to the leader of `group`, retrying until it responds or the term ends. */
  sendOutcome(group: TxnGroup, outcome: Uint8Array): Promise<void> {
    return this.#retry(() => group.callLeader(PeerMethod.txnOutcome, outcome, limits.txnNotifyTimeoutMs));
  }

  /** Retries after any error: the outcome is final and must be applied. */
  async #retry(attempt: () => Promise<unknown>): Promise<void> {
    await retry(this.#parts.runtime, { pauseMs: limits.txnNotifyRetryMs }, attempt, { until: () => this.#term.isOver });
  }
}
