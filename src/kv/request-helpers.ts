// Request routing and parsing that reads and writes share.

import type { TxnRequest } from '../../proto/gen/rpc.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { groupsOf } from '../placement/routing/router.js';
import type { Router } from '../placement/routing/router-types.js';

/** The partitions that a validated transaction touches. A transaction without keys goes to the first partition. */
export function groupsOfTxn({ groups, routes }: Router, request: TxnRequest, writes: boolean): readonly GroupHandle[] {
  if (groups.length === 1) return groups;
  const touched = groupsOf(routes, request, writes);
  return touched.length > 0 ? touched : groups.slice(0, 1);
}

/** The format of a non-negative integer in request metadata. */
export const WHOLE_NUMBER = /^\d{1,15}$/;
