// Decides what can explain a failed call.

import { WatchService } from '../../../proto/gen/rpc.js';
import { Code, errors, type RpcError } from '../../../src/errors.js';
import type { StartedCall } from '../../runtime/call-observer.js';

export interface FailedCall extends Omit<StartedCall, 'request'> {
  readonly error: Pick<RpcError, 'code' | 'message'>;
  readonly startMs: number;
  readonly endMs: number;
}

/**
 * - `caller`: the caller's request, data, permissions or deadline explain it. Other checkers judge whether it is right.
 * - `failed`: a request was refused or timed out. Only a fault explains that.
 * - `interrupted`: a stream or a wait has ended, and can be resumed. Only a fault explains that.
 * - `final`: a watch has ended for good. No fault explains that.
 */
export type FailureKind = 'caller' | 'failed' | 'interrupted' | 'final';

/** A caller that gives up sooner has only its own deadline to blame. */
export const PATIENCE_MS = 3_000;

/** What applications call. An administrative request may need every member, or take as long as its work does. */
const APPLICATION_PATHS = /\.(KV|Watch|Lease|Sessions|Locks?|Election|Pipeline)\/|\/Authenticate$/;
const OPEN_ENDED_PATHS = /\/(Watch|LeaseKeepAlive|Keep|Run|Acquire|Lock|Campaign|Observe|RangeStream)$/;
/** A physical compaction takes as long as its work does. */
const UNBOUNDED_PATHS = /\/Compact$/;
const CALLER_CODES: readonly Code[] = [
  Code.invalidArgument,
  Code.notFound,
  Code.alreadyExists,
  Code.permissionDenied,
  Code.failedPrecondition,
  Code.outOfRange,
  Code.unimplemented,
  Code.unauthenticated,
];
const CALLER_MESSAGES: readonly string[] = [
  errors.txnTooLarge,
  errors.deletesTooMuch,
  errors.readsTooMuch,
  errors.writeSettled,
  errors.permissionsChanged,
  errors.electionNoLeader,
  errors.electionNotLeader,
  errors.sessionExpired,
  // As in etcd, the lock and election services report these with the code UNKNOWN.
  errors.leaseNotFound,
  errors.permissionDenied,
  errors.invalidAuthToken,
].map((create) => create().message);
/** The quotas and rate limits that an operator has set, and the limits on the size of one request. */
const CALLER_LIMITS = /^hexkeep: the limit "|larger than max|the request needs more than/;
const NO_LEADER = errors.noLeader().message;

/** clientv3 reopens a watch after UNAVAILABLE and INTERNAL, except for "no leader", which it gives to the application. */
function endsWatchForGood({ error: { code, message }, needsLeader }: FailedCall): boolean {
  return message === NO_LEADER ? !needsLeader : code !== Code.unavailable && code !== Code.internal;
}

export function kindOf(call: FailedCall): FailureKind {
  const { path, error, startMs, endMs } = call;
  if (!APPLICATION_PATHS.test(path) || CALLER_CODES.includes(error.code)) return 'caller';
  if (CALLER_MESSAGES.includes(error.message) || CALLER_LIMITS.test(error.message)) return 'caller';
  const isOpenEnded = OPEN_ENDED_PATHS.test(path);
  if (error.code === Code.canceled || error.code === Code.deadlineExceeded)
    return isOpenEnded || UNBOUNDED_PATHS.test(path) || endMs - startMs < PATIENCE_MS ? 'caller' : 'failed';
  if (path === WatchService.watch.path && endsWatchForGood(call)) return 'final';
  return isOpenEnded ? 'interrupted' : 'failed';
}
