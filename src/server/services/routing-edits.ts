// Submits clients' routing changes to the system group's leader, and waits for the resulting key moves.

import type { RoutingRule } from '../../../proto/gen/hexkeep.js';
import { RoutingEdit, RoutingEdited, type RoutingEditInit, RoutingTable } from '../../../proto/gen/routing.js';
import { errors } from '../../errors.js';
import type { NodeServices } from '../../kv/node-services.js';
import { limits } from '../../limits.js';
import { PeerMethod } from '../../multiraft/group-handle.js';
import { withCaller } from '../../mvcc/apply/authorization.js';
import { countConflictingKeys, type KeysCounted } from '../../placement/migration/conflicting-keys.js';
import { alarmBlocksMoves } from '../../placement/migration/move-obstacles.js';
import { changedPrefixes } from '../../placement/regions/placed-prefixes.js';
import { sameRules } from '../../placement/routing/routing-rules.js';
import type { CallContext } from '../../rpc/handlers.js';
import { retryPauses } from '../../runtime/retry.js';
import { sleep } from '../../runtime/sleep.js';
import { callSignal } from '../streams.js';

const tableOf = ({ table }: RoutingEdited): RoutingTable => table ?? RoutingTable.empty();

/** The result of an accepted routing change. */
export interface Outcome {
  /** The rules now in force. */
  readonly rules: readonly RoutingRule[];
  /** Keys are still moving, but the change can no longer be aborted. */
  readonly pending: boolean;
}

/** Errors with an unknown outcome: the leader may have started the change, or may still start it. */
const UNKNOWN_OUTCOME_ERRORS = [errors.timeout, errors.timeoutConnectionLost, errors.leaderChanged];

export class RoutingEdits {
  readonly #services: Pick<NodeServices, 'auth' | 'router' | 'runtime'>;
  /** Listeners that are called on every change of the system group's routing table. */
  readonly #tableListeners = new Set<() => void>();

  constructor(services: Pick<NodeServices, 'auth' | 'router' | 'runtime'>) {
    this.#services = services;
    services.router.system.store.routing.onChange(() => {
      for (const follow of this.#tableListeners) follow();
    });
  }

  /**
   * Submits a change. Resolves when it is complete, has started to move keys, or was refused because keys would have to
   * move. If an earlier change is still moving keys, waits for it unless `noWait` is set. Rejects with RpcError.
   */
  async ask(request: RoutingEditInit, noWait: boolean, context: CallContext): Promise<RoutingEdited> {
    // Removals and slot moves are not idempotent: a retry after an unknown outcome could be rejected, or move more
    // slots.
    const once = request.remove !== undefined || request.unplace !== undefined || request.slots !== undefined;
    // A request that only counts keys changes nothing and does not require root, so no caller is attached.
    const caller = request.countsOnly === true ? undefined : this.#services.auth.callerOf(context);
    const body = withCaller(RoutingEdit.encode(request), caller);
    const { system } = this.#services.router;
    const leftMs = this.#timeLeft(context);
    for (;;) {
      const timeoutMs = Math.min(leftMs(), limits.requestTimeoutMs);
      try {
        return RoutingEdited.decode(await system.callLeader(PeerMethod.routingChange, body, timeoutMs, { once }));
      } catch (error) {
        if (request.countsOnly !== true && UNKNOWN_OUTCOME_ERRORS.some((kind) => kind.is(error)))
          throw errors.routingOutcomeUnknown();
        if (!errors.keysMoving.is(error) || noWait) throw error;
        await this.#pause();
        // A retry without enough time for its response would turn this definite failure into an unknown outcome.
        if (leftMs() < retryPauses.backgroundMs) throw error;
      }
    }
  }

  /**
   * Counts the keys that a new rule would move, stopping at the caller's deadline. Changes nothing. Rejects with
   * RpcError.
   */
  async count(add: RoutingRule, context: CallContext): Promise<RoutingEdited & Pick<KeysCounted, 'isPart'>> {
    const planned = await this.ask({ add, countsOnly: true, plan: true }, true, context);
    const { table } = planned;
    // The rule exists already, so no table is planned and no key would move.
    if (table?.pending !== true) return { ...planned, isPart: false };
    const { router, runtime } = this.#services;
    const counted = await countConflictingKeys(router.groups, table, this.#timeLeft(context), runtime.timers);
    return { ...planned, ...counted };
  }

  /**
   * Resolves when all keys of this change have moved, or the caller stops waiting. With `noWait`, resolves once the
   * first keys have moved, because the change may be aborted until then (I5). Rejects with the reason for an abort, or
   * with routingOutcomeUnknown if the outcome is unknown.
   */
  async whenDone(edited: RoutingEdited, noWait: boolean, context: CallContext): Promise<Outcome> {
    const begun = tableOf(edited);
    if (!begun.pending) return begun;
    const { store } = this.#services.router.system;
    const isUnderWay = ({ version, pending }: RoutingTable): boolean =>
      version < begun.version || (version === begun.version && pending);
    let last = begun;
    let hasAlarm = false;
    // The next change may start soon after this one, so capture the outcome in the event-loop tick in which it is
    // applied.
    const follow = (): void => {
      if (!isUnderWay(last)) return;
      last = store.routing.table;
      hasAlarm = alarmBlocksMoves(this.#services.router.system);
    };
    const isBegun = (): boolean => last.version === begun.version && last.step > 0;
    this.#tableListeners.add(follow);
    follow();
    const leftMs = this.#timeLeft(context);
    while (isUnderWay(last) && !(noWait && isBegun()) && leftMs() > 0) await this.#pause();
    this.#tableListeners.delete(follow);
    if (isUnderWay(last)) {
      if (!isBegun()) throw errors.routingOutcomeUnknown();
      return last;
    }
    const { rules } = last;
    if (isInForce(begun, last)) return { rules, pending: false };
    // This node missed the outcome of the change, and later changes have been applied since.
    if (last.version !== begun.version) throw errors.routingOutcomeUnknown();
    throw hasAlarm ? errors.moveBlockedByAlarm() : errors.routingCheckTimedOut();
  }

  #pause(): Promise<void> {
    return sleep(this.#services.runtime.timers, retryPauses.backgroundMs / 2);
  }

  /**
   * Returns a function that gives the time left to wait. It reaches 0 shortly before the deadline, so that the client
   * still gets the response.
   */
  #timeLeft(context: CallContext): () => number {
    const { clock } = this.#services.runtime;
    const { deadlineMs = Number.POSITIVE_INFINITY } = context;
    const endMs = clock.monotonicMs() + deadlineMs - Math.min(2 * retryPauses.backgroundMs, deadlineMs / 4);
    const caller = callSignal(context);
    return () => (caller.aborted ? 0 : endMs - clock.monotonicMs());
  }
}

/** Whether a later table has the rules and slots that the pending change was to install. */
const isInForce = ({ next, nextSlots, nextPlaced }: RoutingTable, { rules, slots, placed }: RoutingTable): boolean =>
  changedPrefixes(placed, nextPlaced).length === 0 &&
  sameRules(next, rules) &&
  slots.length === nextSlots.length &&
  slots.every(({ first, partition }, i) => first === nextSlots[i]?.first && partition === nextSlots[i]?.partition);
