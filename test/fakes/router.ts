// A router with ways of its own, and rules that never change.

import { RoutingTable } from '../../proto/gen/routing.js';
import type { GroupHandle } from '../../src/multiraft/types.js';
import { RoutingView } from '../../src/placement/routing-view.js';
import type { Router, Routes } from '../../src/placement/types.js';

type Ways = Pick<Router, 'forKey' | 'forLease'> & Pick<Routes, 'forRange'>;

/** The first group is the system group. */
export function fakeRouter(groups: readonly GroupHandle[], ways: Ways): Router {
  const keys = {
    forKey: ways.forKey,
    forPut: ways.forKey,
    forWrite: ways.forRange,
    forRange: ways.forRange,
    ownsSince: new Map(),
    holdersSince: () => groups,
  };
  return {
    forKey: ways.forKey,
    routes: { ...keys, view: new RoutingView(groups.length, RoutingTable.empty()) },
    isCurrent: () => true,
    onChange: () => {},
    forLease: ways.forLease,
    groups,
    inUse: groups,
    system: groups[0] as GroupHandle,
    main: groups[0] as GroupHandle,
  };
}
