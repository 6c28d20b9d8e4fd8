// The requests that a standby refuses on arrival. The state machine rejects writes, so a member that has not applied the
// promotion yet does not refuse them by mistake (docs/design/standby.md).

import { PartitionsService, PlacementService, RoutingService, SessionsService } from '../../proto/gen/hexkeep.js';
import { LeaseService } from '../../proto/gen/rpc.js';
import { StandbyService } from '../../proto/gen/standby.js';
import { errors } from '../errors.js';
import { isServedInQuarantine, type MethodInfo } from './method-info.js';

const pathsOf = (...methods: { readonly path: string }[]): ReadonlySet<string> =>
  new Set(methods.map(({ path }) => path));

const OWN = pathsOf(...Object.values(StandbyService));
/** A renewal here would not stop the source from expiring the lease. */
const RENEWALS = pathsOf(LeaseService.leaseKeepAlive, SessionsService.keep);
const ROUTING = pathsOf(
  RoutingService.add,
  RoutingService.remove,
  PartitionsService.split,
  PartitionsService.merge,
  PlacementService.set,
  PlacementService.remove,
);

/** Throws if a standby does not serve the method. During the first load it serves none that returns keys or leases. */
export function checkServedByStandby(method: MethodInfo<never>, isLoading: boolean): void {
  if (isLoading && !isServedInQuarantine(method) && !OWN.has(method.path)) throw errors.standbyLoading();
  if (RENEWALS.has(method.path)) throw errors.standbyKeepAlive();
  if (ROUTING.has(method.path)) throw errors.standbyReadOnly();
}
