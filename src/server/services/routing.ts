// hexkeep.v1.Routing: manages the routing rules, which determine the keys that share a partition.

import { RoutingService } from '../../../proto/gen/hexkeep.js';
import type { RoutingEdited } from '../../../proto/gen/routing.js';
import { Code, errors, RpcError } from '../../errors.js';
import { limits } from '../../limits.js';
import { formatRule } from '../../placement/routing/routing-rules.js';
import type { CallContext, RpcMethod } from '../../rpc/handlers.js';
import type { Api } from '../api.js';
import { visibleRules } from '../quotas/visibility.js';
import { RoutingEdits } from './routing-edits.js';

/**
 * Returns the reason why a change is refused, or undefined if it is allowed. `what` names the change as the subject of
 * a sentence. `isPart` means that the count of conflicting keys is only a lower bound.
 */
function refusalOf(
  { keys, example, table, canMove }: RoutingEdited,
  what: string,
  isPart = keys >= limits.routingKeysCountedMax,
): string | undefined {
  if (keys === 0 || canMove || table?.moving === true) return undefined;
  const [them, it] = keys === 1 ? ['a key', 'it'] : [`${isPart ? 'at least ' : ''}${keys} keys`, 'them'];
  return `${what} would move ${them}, such as "${Buffer.from(example)}": the cluster can move ${it} only after its upgrade, which "kvctl upgrade finish" completes. Nothing was changed`;
}

export function createRoutingMethods(api: Api): RpcMethod[] {
  const { interceptor, answers, services } = api;
  const { system } = services.router;
  const edits = new RoutingEdits(services);
  return [
    interceptor.unary(RoutingService.list, async (_request, context) => {
      await system.readIndex();
      const { rules, version, pending, keysMoved } = system.store.routing.table;
      return {
        header: answers.headerNow(),
        rules: visibleRules(services, context, rules),
        version,
        pending,
        keysMoved,
      };
    }),
    interceptor.unary(RoutingService.check, async ({ rule: add }, context) => {
      if (add === undefined) throw errors.noRoutingRule();
      let found: Awaited<ReturnType<RoutingEdits['count']>>;
      try {
        found = await edits.count(add, context);
      } catch (error) {
        // Check reports an invalid rule in its response instead of failing.
        if (!(error instanceof RpcError) || error.code === Code.unavailable) throw error;
        return { header: answers.headerNow(), refused: error.message.replace('hexkeep: ', '') };
      }
      const { keys, example, isPart: more, canMove } = found;
      if (more && keys === 0 && !canMove) throw errors.keyCountTimedOut();
      const refused = refusalOf(found, `the rule "${formatRule(add)}"`, more);
      return { header: answers.headerNow(), refused, keys, example, more };
    }),
    interceptor.unary(RoutingService.add, async ({ rule: add, noWait }, context) => {
      if (add === undefined) throw errors.noRoutingRule();
      const edited = await edits.ask({ add }, noWait, context);
      return change(edited, `the rule "${formatRule(add)}"`, noWait, context);
    }),
    interceptor.unary(RoutingService.remove, async ({ prefix: remove, noWait }, context) => {
      const edited = await edits.ask({ remove }, noWait, context);
      return change(edited, `removing the rule for "${Buffer.from(remove)}"`, noWait, context);
    }),
  ];

  async function change(edited: RoutingEdited, what: string, noWait: boolean, context: CallContext) {
    const refusal = refusalOf(edited, what);
    if (refusal !== undefined) throw errors.routingChangeRejected(Code.failedPrecondition, refusal);
    const { rules, pending } = await edits.whenDone(edited, noWait, context);
    return { header: answers.headerNow(), rules: [...rules], pending };
  }
}
