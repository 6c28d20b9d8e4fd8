// Request routing and parsing that reads and writes share.

import type { TxnRequest } from '../../proto/gen/rpc.js';
import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { groupsOf } from '../placement/routing/router.js';
import type { Router } from '../placement/routing/router-types.js';
import { NO_NODE } from '../raft/raft-types.js';
import type { CallContext } from '../rpc/handlers.js';

/** The partitions that a validated transaction touches. A transaction without keys goes to the first partition. */
export function groupsOfTxn({ groups, routes }: Router, request: TxnRequest, writes: boolean): readonly GroupHandle[] {
  if (groups.length === 1) return groups;
  const touched = groupsOf(routes, request, writes);
  return touched.length > 0 ? touched : groups.slice(0, 1);
}

export const lacksLeader = ({ leadership }: GroupHandle): boolean => leadership.leader === NO_NODE;

/**
 * The timeout of a request. It is capped by the caller's deadline, so nothing is proposed or retried after the caller has
 * stopped waiting.
 */
export const timeLeft = ({ deadlineMs }: CallContext): number =>
  deadlineMs === undefined ? limits.requestTimeoutMs : Math.min(deadlineMs, limits.requestTimeoutMs);

/** The format of a non-negative integer in request metadata. */
export const WHOLE_NUMBER = /^\d{1,15}$/;
