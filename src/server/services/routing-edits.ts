// Changes of routing that clients ask for, and how they wait until the keys have moved.

import type { RoutingRule } from '../../../proto/gen/hexkeep.js';
import { RoutingEdit, RoutingEdited, type RoutingEditInit, RoutingTable } from '../../../proto/gen/routing.js';
import { errors } from '../../errors.js';
import type { NodeServices } from '../../kv/node-services.js';
import { limits } from '../../limits.js';
import { PeerMethod } from '../../multiraft/types.js';
import { withCaller } from '../../mvcc/apply/authorization.js';
import { countConflictingKeys, type KeysCounted } from '../../placement/migration/conflicting-keys.js';
import { sameRules } from '../../placement/routing/routing-rules.js';
import type { CallContext } from '../../rpc/handlers.js';
import { sleep } from '../../runtime/sleep.js';
import { callSignal } from '../streams.js';

const tableOf = ({ table }: RoutingEdited): RoutingTable => table ?? RoutingTable.empty();

/** What callers are told of a change that was not refused. */
export interface Outcome {
  /** In force. */
  readonly rules: readonly RoutingRule[];
  /** Its keys are still moving, and nothing can stop that. */
  readonly pending: boolean;
}

/** The leader may have begun with the change, or begin yet. */
const OPEN = [errors.timeout, errors.timeoutConnectionLost, errors.leaderChanged];

export class RoutingEdits {
  readonly #services: Pick<NodeServices, 'auth' | 'router' | 'runtime'>;
  /** Called with every table that the system group has. */
  readonly #followers = new Set<() => void>();

  constructor(services: Pick<NodeServices, 'auth' | 'router' | 'runtime'>) {
    this.#services = services;
    services.router.system.store.routing.onChange(() => {
      for (const follow of this.#followers) follow();
    });
  }

  /**
   * Resolves when the change is made, has begun to move keys, or was refused for them. One that moves keys already is waited for, unless
   * `noWait`. Rejects with RpcError.
   */
  async ask(request: RoutingEditInit, noWait: boolean, context: CallContext): Promise<RoutingEdited> {
    // To make what an attempt with an open outcome has made would be refused, or make more of it.
    const once = request.remove !== undefined || request.slots !== undefined;
    // Counting changes nothing, and is not only for root.
    const caller = request.countsOnly === true ? undefined : this.#services.auth.callerOf(context);
    const body = withCaller(RoutingEdit.encode(request), caller);
    const { system } = this.#services.router;
    const leftMs = this.#patience(context);
    for (;;) {
      const timeoutMs = Math.min(leftMs(), limits.requestTimeoutMs);
      try {
        return RoutingEdited.decode(await system.callLeader(PeerMethod.routingChange, body, timeoutMs, once));
      } catch (error) {
        if (request.countsOnly !== true && OPEN.some((kind) => kind.is(error))) throw errors.routingOpen();
        if (!errors.keysMoving.is(error) || noWait) throw error;
        await this.#pause();
        // Without time for its answer another attempt would leave open what is certain now.
        if (leftMs() < limits.moveRetryMs) throw error;
      }
    }
  }

  /** How many keys a new rule would move, as far as the caller waits. Changes nothing. Rejects with RpcError. */
  async count(add: RoutingRule, context: CallContext): Promise<RoutingEdited & Pick<KeysCounted, 'isPart'>> {
    const planned = await this.ask({ add, countsOnly: true, plan: true }, true, context);
    const { table } = planned;
    // An earlier release has counted itself.
    if (table?.pending !== true) return { ...planned, isPart: false };
    const { router, runtime } = this.#services;
    const counted = await countConflictingKeys(router.groups, table, this.#patience(context), runtime.timers);
    return { ...planned, ...counted };
  }

  /**
   * Resolves when no key of this change has to move any more, or the caller waits no longer; with `noWait` when the first ones have
   * moved, since it may be dropped until then (I5). Rejects with why it was dropped, or with routingOpen.
   */
  async whenDone(edited: RoutingEdited, noWait: boolean, context: CallContext): Promise<Outcome> {
    const begun = tableOf(edited);
    if (!begun.pending) return begun;
    const { store } = this.#services.router.system;
    const isUnderWay = ({ version, pending }: RoutingTable): boolean =>
      version < begun.version || (version === begun.version && pending);
    let last = begun;
    let hasAlarm = false;
    // The next change may begin soon after this one: its outcome is looked at in the turn in which it comes.
    const follow = (): void => {
      if (!isUnderWay(last)) return;
      last = store.routing.table;
      hasAlarm = store.alarms.length > 0;
    };
    const isBegun = (): boolean => last.version === begun.version && last.step > 0;
    this.#followers.add(follow);
    follow();
    const leftMs = this.#patience(context);
    while (isUnderWay(last) && !(noWait && isBegun()) && leftMs() > 0) await this.#pause();
    this.#followers.delete(follow);
    if (isUnderWay(last)) {
      if (!isBegun()) throw errors.routingOpen();
      return last;
    }
    const { rules } = last;
    if (isInForce(begun, last)) return { rules, pending: false };
    // This node has missed what became of the change, and others have come since.
    if (last.version !== begun.version) throw errors.routingOpen();
    throw hasAlarm ? errors.keysStay() : errors.rulesUnanswered();
  }

  #pause(): Promise<void> {
    return sleep(this.#services.runtime.timers, limits.moveRetryMs / 2);
  }

  /** How long the caller still waits. It ends a little before the deadline: somebody listens then. */
  #patience(context: CallContext): () => number {
    const { clock } = this.#services.runtime;
    const { deadlineMs = Number.POSITIVE_INFINITY } = context;
    const endMs = clock.monotonicMs() + deadlineMs - Math.min(2 * limits.moveRetryMs, deadlineMs / 4);
    const caller = callSignal(context);
    return () => (caller.aborted ? 0 : endMs - clock.monotonicMs());
  }
}

/** Whether a later table has what the pending one was to bring. */
const isInForce = ({ next, nextSlots }: RoutingTable, { rules, slots }: RoutingTable): boolean =>
  sameRules(next, rules) &&
  slots.length === nextSlots.length &&
  slots.every(({ first, partition }, i) => first === nextSlots[i]?.first && partition === nextSlots[i]?.partition);
