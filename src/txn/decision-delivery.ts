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
   * The decisions that are being delivered and are not forgotten yet, by batch ID. Each promise resolves when the
   * participants' leaders have applied the decision, or the term has ended.
   */
  readonly #delivering = new Map<string, Promise<unknown>>();

  constructor(term: LeaderTerm, parts: DeliveryParts) {
    this.#term = term;
    this.#parts = parts;
    this.deliver();
  }

  /** Starts delivering every decision that is not already being delivered. */
  deliver(): void {
    for (const decision of this.#parts.system.store.txns.decisions()) {
      if (!this.#delivering.has(txnId(nameIn(decision)))) void this.#deliver(decision);
    }
  }

  /** Resolves when the participants' leaders have applied this decision, or the term has ended. */
  async whenDelivered(name: TxnName): Promise<void> {
    await this.#delivering.get(txnId(name));
  }

  async #deliver(decision: TxnDecision): Promise<void> {
    const { system } = this.#parts;
    const name = nameIn(decision);
    const send = ({ group }: TxnPart) =>
      this.sendOutcome(this.#parts.groupOf(group), TxnOutcome.encode(outcomeFor(decision, group)));
    const sent = Promise.all(decision.parts.map(send));
    this.#delivering.set(txnId(name), sent);
    await sent;
    await this.#retry(() =>
      system.propose(CommandKind.txnForget, TxnName.encode(name), UNTIL_LEADERSHIP_ENDS, this.#term.number),
    );
    this.#delivering.delete(txnId(name));
  }

  /** Sends `outcome` to the leader of `group`, retrying until it responds or the term ends. */
  sendOutcome(group: TxnGroup, outcome: Uint8Array): Promise<void> {
    return this.#retry(() => group.callLeader(PeerMethod.txnOutcome, outcome, limits.leaderCallTimeoutMs));
  }

  /** Retries after any error: the outcome is final and must be applied. */
  async #retry(attempt: () => Promise<unknown>): Promise<void> {
    await retry(this.#parts.runtime, { pauseMs: limits.notifyRetryMs }, attempt, { until: () => this.#term.isOver });
  }
}
