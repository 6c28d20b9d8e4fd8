// A router with test-supplied routing functions and rules that never change.

import { RoutingTable } from '../../../proto/gen/routing.js';
import type { GroupHandle } from '../../../src/multiraft/group-handle.js';
import type { Router, Routes } from '../../../src/placement/routing/router-types.js';
import { RoutingView } from '../../../src/placement/routing/routing-view.js';

type RoutingFunctions = Pick<Router, 'forKey' | 'forLease'> & Pick<Routes, 'forRange'>;

/** The first group is the system group. */
export function fakeRouter(groups: readonly GroupHandle[], routing: RoutingFunctions): Router {
  const keys = {
    forKey: routing.forKey,
    forPut: routing.forKey,
    forWrite: routing.forRange,
    forRange: routing.forRange,
    ownsSince: new Map(),
    holdersSince: () => groups,
  };
  return {
    forKey: routing.forKey,
    routes: { ...keys, view: new RoutingView(groups.length, RoutingTable.empty()) },
    isCurrent: () => true,
    onChange: () => {},
    forLease: routing.forLease,
    groups,
    inUse: groups,
    system: groups[0] as GroupHandle,
    main: groups[0] as GroupHandle,
  };
}
