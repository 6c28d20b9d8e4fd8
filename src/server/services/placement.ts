// hexkeep.v1.Placement: manages the rules that keep the keys under a prefix in named regions.

import { PlacementService } from '../../../proto/gen/hexkeep.js';
import type { RoutingEditInit } from '../../../proto/gen/routing.js';
import { LEASE_HOME } from '../../../proto/metadata.js';
import { errors } from '../../errors.js';
import { listPlacements } from '../../placement/regions/placement-status.js';
import { pinSequencer, sequencerStatus } from '../../placement/regions/sequencer-region.js';
import type { CallContext, RpcMethod } from '../../rpc/handlers.js';
import type { Api } from '../api.js';
import { visibleRules } from '../quotas/visibility.js';
import { RoutingEdits } from './routing-edits.js';

export function createPlacementMethods({ interceptor, answers, services }: Api): RpcMethod[] {
  const { router } = services;
  const { store } = router.system;
  const edits = new RoutingEdits(services);
  const change = async (edit: RoutingEditInit, context: CallContext) => {
    await edits.whenDone(await edits.ask(edit, false, context), true, context);
    return { header: answers.headerNow() };
  };
  return [
    interceptor.unary(PlacementService.list, async (_request, context) => {
      const rules = visibleRules(services, context, await listPlacements(router));
      return {
        header: answers.headerNow(),
        rules,
        keysMoved: store.routing.table.keysMoved,
        ...sequencerStatus(router),
      };
    }),
    interceptor.unary(PlacementService.set, (place, context) => change({ place }, context)),
    interceptor.unary(PlacementService.pinSequencer, async ({ region }, context) => {
      await pinSequencer(router.system, region, services.auth.callerOf(context));
      return { header: answers.headerNow() };
    }),
    interceptor.unary(PlacementService.remove, (unplace, context) => change({ unplace }, context)),
  ];
}

/** The key that a grant's metadata names as the lease's home, if any. Throws badLeaseHome. */
export function leaseHomeOf({ metadata }: Pick<CallContext, 'metadata'>): Uint8Array | undefined {
  const given = metadata.get(LEASE_HOME);
  if (given === undefined) return undefined;
  if (/%(?![\da-f]{2})/i.test(given)) throw errors.badLeaseHome();
  const decoded = given.replace(/%(..)/g, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));
  return Buffer.from(decoded, 'latin1');
}
