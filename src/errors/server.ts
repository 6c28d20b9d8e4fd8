// The errors that a member returns.
//
// Other processes identify an error by its message. Messages that begin with `etcdserver: `, `mvcc: `, `election: ` or `mutex: `
// are etcd's, and its clients match them byte for byte. Members identify some errors by the names in peer-names.ts.

import { diagnosticsErrors } from './diagnostics-errors.js';
import { grpcErrors } from './grpc.js';
import { peerErrors } from './peer-errors.js';
import { regionErrors } from './region-errors.js';
import { Code, define, RpcError, withRetryDelay } from './rpc-error.js';
import { standbyErrors } from './standby-errors.js';

const etcd = (code: Code, text: string, retryable = false) => define(code, `etcdserver: ${text}`, retryable);

const retryLater = (text: string, afterMs: number): RpcError =>
  withRetryDelay(new RpcError(Code.resourceExhausted, text, true), afterMs);

/** Overload rejects many requests at once. Their retry delay is rounded up to this step so that they can share one error. */
const RETRY_STEP_MS = 100;
const overloadedErrors = new WeakSet<RpcError>();
let lastOverloaded: { readonly afterMs: number; readonly error: RpcError } | undefined;

function overloaded(atLeastMs: number): RpcError {
  const afterMs = Math.ceil(atLeastMs / RETRY_STEP_MS) * RETRY_STEP_MS;
  if (lastOverloaded?.afterMs !== afterMs) {
    const text = `hexkeep: the limit of this member's capacity is reached: try again in ${afterMs} ms`;
    lastOverloaded = { afterMs, error: retryLater(text, afterMs) };
    overloadedErrors.add(lastOverloaded.error);
  }
  return lastOverloaded.error;
}

export const isOverloaded = (error: unknown): error is RpcError =>
  error instanceof RpcError && overloadedErrors.has(error);

/** Whether a prefix's quota has refused a write. The message for a rate, or for writes in flight, has a retry delay. */
export const isQuotaFull = (error: unknown): boolean =>
  error instanceof RpcError &&
  error.code === Code.resourceExhausted &&
  /^hexkeep: the limit .* or raise the limit$/s.test(error.message);

/** Every entry except `overloaded` creates a new error, so that the stack shows where the request was rejected. */
export const errors = {
  ...grpcErrors,
  ...peerErrors,
  ...standbyErrors,
  ...regionErrors,
  ...diagnosticsErrors,
  emptyKey: etcd(Code.invalidArgument, 'key is not provided'),
  keyNotFound: etcd(Code.invalidArgument, 'key not found'),
  valueProvided: etcd(Code.invalidArgument, 'value is provided'),
  leaseProvided: etcd(Code.invalidArgument, 'lease is provided'),
  tooManyOps: etcd(Code.invalidArgument, 'too many operations in txn request'),
  duplicateKey: etcd(Code.invalidArgument, 'duplicate key given in txn request'),
  mixedOperation: define(Code.invalidArgument, 'hexkeep: an operation has both request_add and another request'),
  emptyBounds: define(Code.invalidArgument, 'hexkeep: the minimum of an add is greater than its maximum'),
  notAnInteger: define(Code.failedPrecondition, 'hexkeep: the value is not a signed 64-bit decimal integer'),
  sumOutOfBounds: define(Code.outOfRange, 'hexkeep: the sum would be out of bounds'),
  invalidMemberUrls: etcd(Code.invalidArgument, 'given member URLs are invalid'),
  requestTooLarge: etcd(Code.invalidArgument, 'request is too large'),
  invalidSortOption: etcd(Code.invalidArgument, 'invalid sort option'),
  compacted: etcd(Code.outOfRange, 'mvcc: required revision has been compacted'),
  futureRevision: etcd(Code.outOfRange, 'mvcc: required revision is a future revision'),
  leaseTtlTooLarge: etcd(Code.outOfRange, 'too large lease TTL'),
  leaseTtlTooShort: define(Code.outOfRange, 'hexkeep: the lease TTL must be at least 100 ms'),
  noSpace: etcd(Code.resourceExhausted, 'mvcc: database space exceeded'),
  memoryExhausted: (afterMs: number): RpcError =>
    retryLater(
      `hexkeep: the limit of this caller's share of the member's memory budget is reached: try again in ${afterMs} ms`,
      afterMs,
    ),
  /** Not retryable: earlier requests on the stream may have taken effect. */
  streamOutOfMemory: (): RpcError =>
    new RpcError(
      Code.unavailable,
      "hexkeep: the stream was closed because this caller's share of the member's memory budget is used up",
    ),
  /** Not retryable: the request may have taken effect. */
  transferStalled: (): RpcError =>
    new RpcError(
      Code.unavailable,
      'hexkeep: the call was ended because its client stopped reading or sending, and another call needed its memory or its slot',
    ),
  beyondMemoryBudget: (bytesMax: number): RpcError =>
    new RpcError(
      Code.resourceExhausted,
      `hexkeep: the request needs more than the member's memory budget of ${bytesMax} bytes: request less at a time, or raise --memory-budget-bytes`,
    ),
  tooManyRequests: etcd(Code.resourceExhausted, 'too many requests', true),
  leaseNotFound: etcd(Code.notFound, 'requested lease not found'),
  memberNotFound: etcd(Code.notFound, 'member not found'),
  memberIdExists: etcd(Code.failedPrecondition, 'member ID already exist'),
  peerUrlExists: etcd(Code.failedPrecondition, 'Peer URLs already exists'),
  notEnoughStarted: etcd(Code.failedPrecondition, 're-configuration failed due to not enough started members'),
  memberNotLearner: etcd(Code.failedPrecondition, 'can only promote a learner member'),
  learnerNotReady: etcd(Code.failedPrecondition, 'can only promote a learner member which is in sync with leader'),
  responseTooLarge: (bytes: number, max: number): RpcError =>
    new RpcError(Code.resourceExhausted, `trying to send message larger than max (${bytes} vs. ${max})`),
  tooManyLearners: etcd(Code.failedPrecondition, 'too many learner members in cluster'),
  unhealthy: etcd(Code.unavailable, 'unhealthy cluster'),
  leaseExists: etcd(Code.failedPrecondition, 'lease already exists'),
  notLeader: etcd(Code.failedPrecondition, 'not leader'),
  badLeaderTransferee: etcd(Code.failedPrecondition, 'bad leader transferee'),
  noLeader: etcd(Code.unavailable, 'no leader', true),
  /** Replaces an error that etcd's clients would take as final, although its cause will pass. */
  interrupted: (cause: RpcError): RpcError =>
    withRetryDelay(
      new RpcError(Code.unavailable, `hexkeep: temporarily unavailable; retry (${cause.message})`, cause.retryable),
      cause.retryAfterMs,
    ),
  leaderChanged: etcd(Code.unavailable, 'leader changed'),
  authNotEnabled: etcd(Code.failedPrecondition, 'authentication is not enabled'),
  authFailed: etcd(Code.invalidArgument, 'authentication failed, invalid user ID or password'),
  authRevisionOld: etcd(Code.invalidArgument, 'revision of auth store is old'),
  invalidAuthToken: etcd(Code.unauthenticated, 'invalid auth token'),
  invalidAuthManagement: etcd(Code.invalidArgument, 'invalid auth management'),
  permissionDenied: etcd(Code.permissionDenied, 'permission denied'),
  permissionNotGiven: etcd(Code.invalidArgument, 'permission not given'),
  permissionNotGranted: etcd(Code.failedPrecondition, 'permission is not granted to the role'),
  roleEmpty: etcd(Code.invalidArgument, 'role name is empty'),
  roleExists: etcd(Code.failedPrecondition, 'role name already exists'),
  roleNotFound: etcd(Code.failedPrecondition, 'role name not found'),
  roleNotGranted: etcd(Code.failedPrecondition, 'role is not granted to the user'),
  rootRoleMissing: etcd(Code.failedPrecondition, 'root user does not have root role'),
  rootUserMissing: etcd(Code.failedPrecondition, 'root user does not exist'),
  userEmpty: etcd(Code.invalidArgument, 'user name is empty'),
  userExists: etcd(Code.failedPrecondition, 'user name already exists'),
  userNotFound: etcd(Code.failedPrecondition, 'user name not found'),
  tooManyUsers: define(
    Code.resourceExhausted,
    'hexkeep: users, roles and permissions exceed 8 MiB in total: remove some, or grant one range permission instead of many key permissions',
  ),
  invalidUsageRequest: (reason: string): RpcError =>
    new RpcError(Code.invalidArgument, `hexkeep: invalid usage request: ${reason}`),
  usageUnavailable: define(Code.unimplemented, 'hexkeep: this server does not report usage'),
  limitNotFound: define(Code.notFound, 'hexkeep: limit not found'),
  tooManyLimits: define(Code.resourceExhausted, 'hexkeep: the maximum of 256 limits is reached: delete one first'),
  /** A limit rejected the request for now. `what` describes the allowance, such as "10 requests a second". */
  limited: (name: string, what: string, afterMs: number): RpcError =>
    retryLater(`hexkeep: the limit "${name}" allows ${what}: try again in ${afterMs} ms`, afterMs),
  overloaded,
  quotaReached: (name: string, allowed: number, what: string, there: number): RpcError =>
    new RpcError(
      Code.resourceExhausted,
      `hexkeep: the limit "${name}" allows ${allowed} ${what}, and there are ${there}: remove some, or raise the limit`,
    ),
  historyQuotaReached: (name: string, allowed: number, there: number): RpcError =>
    new RpcError(
      Code.resourceExhausted,
      `hexkeep: the limit "${name}" allows ${allowed} bytes of history, and there are ${there}: compact the history, or raise the limit`,
    ),
  quotaExceeded: (name: string, allowed: number, what: string, there: number, added: number): RpcError =>
    new RpcError(
      Code.resourceExhausted,
      `hexkeep: the limit "${name}" allows ${allowed} ${what}, there are ${there}, and the request may add ${added}: write less, or raise the limit`,
    ),
  otherIncarnation: define(
    Code.failedPrecondition,
    'hexkeep: the request was made for another cluster, or before this one was restored: open a new session and read the keys again',
  ),
  invalidIncarnation: define(
    Code.invalidArgument,
    'hexkeep: the metadata hexkeep-incarnation is malformed: send the cluster ID and the incarnation ID in hexadecimal, joined by "-"',
  ),
  changesOfOtherCluster: define(
    Code.failedPrecondition,
    'hexkeep: the change stream cannot be resumed: this is another cluster, or it has been restored or recovered since',
  ),
  /** The user's permissions changed during the request. Released clients match this message: do not change it. */
  permissionsChanged: define(Code.unavailable, 'hexkeep: the rights of the user have changed: ask again', true),
  badPasswordHash: define(
    Code.invalidArgument,
    'hexkeep: hashedPassword is not in the hash format of this server: send the plain password instead',
  ),
  downgradeVersionFormat: etcd(Code.invalidArgument, 'wrong downgrade target version format'),
  downgradeVersion: etcd(Code.invalidArgument, 'invalid downgrade target version'),
  noDowngrade: etcd(Code.failedPrecondition, 'no inflight downgrade job'),
  learnerUnsupported: etcd(Code.unavailable, 'rpc not supported for learner'),
  /** The same refusal with the status code of etcd 3.6. */
  learnerUnsupportedSince36: (): RpcError => new RpcError(Code.failedPrecondition, errors.learnerUnsupported().message),
  stopped: etcd(Code.unavailable, 'server stopped'),
  timeout: etcd(Code.unavailable, 'request timed out'),
  timeoutConnectionLost: etcd(Code.unavailable, 'request timed out, possibly due to connection lost'),
  revisionOutOfOrder: define(Code.aborted, 'hexkeep: the revision of a write was out of order', true),
  /** Internal. A write without a revision reached the log after the sequencer was enabled, and had no effect. */
  unnumbered: define(Code.aborted, 'hexkeep: the write reached the log without a revision; retry', true),
  replicaGone: define(Code.unavailable, 'hexkeep: this member no longer has a replica of the partition; retry', true),
  /** The cursor for the remainder of a remote range response no longer exists. */
  rangeCursorGone: define(Code.unavailable, 'hexkeep: the rest of the range response has expired; retry', true),
  txnEnded: define(Code.aborted, 'hexkeep: the transaction has already ended'),
  txnTooLarge: define(
    Code.resourceExhausted,
    'hexkeep: the writes or the response of a cross-partition transaction are too large: split the transaction',
  ),
  deletesTooMuch: define(
    Code.resourceExhausted,
    'hexkeep: the deleted keys would not fit in one response: delete without prev_kv, or delete smaller ranges',
  ),
  readsTooMuch: define(
    Code.resourceExhausted,
    'hexkeep: the keys that the transaction returns or replaces would not fit in one response: limit its ranges, delete without prev_kv, or split the transaction',
  ),
  rangeStreamSorted: define(Code.unimplemented, 'RangeStream does not support custom sort orders'),
  rangeStreamFiltered: define(Code.unimplemented, 'RangeStream does not support revision filters'),
  badStaleness: define(
    Code.invalidArgument,
    'hexkeep: hexkeep-max-staleness-ms must be a whole number of milliseconds, such as 500',
  ),
  badIdempotencyKey: define(
    Code.invalidArgument,
    'hexkeep: idempotency-key must have 1 to 128 printable characters; with idempotency-settled, it must end with a dot and a number greater than that value',
  ),
  badPermits: define(Code.invalidArgument, 'hexkeep: a semaphore must have between 1 and 10000 permits'),
  heldInOtherMode: define(
    Code.failedPrecondition,
    'hexkeep: this lease already holds or waits for the lock in a different mode: release it first, or use another lease',
  ),
  notHolder: define(
    Code.failedPrecondition,
    'hexkeep: the key has another holder: the fencing token does not match, so nothing was released',
  ),
  duplicatePipelineNumber: define(
    Code.invalidArgument,
    'hexkeep: two requests in flight on one pipeline have the same number: use a unique number for each',
  ),
  idempotencyKeyReused: define(
    Code.invalidArgument,
    'hexkeep: the idempotency key was already used for a different write: use a unique key for each write',
  ),
  writeSettled: define(
    Code.aborted,
    'hexkeep: the client has already declared this write settled, so it cannot be retried',
  ),
  responseNotKept: define(
    Code.alreadyExists,
    'hexkeep: the write with this idempotency key has taken effect, but its response was too large to store for a retry',
  ),
  notErased: (reason: string): RpcError =>
    new RpcError(
      Code.failedPrecondition,
      `hexkeep: the member is defragmented, but its files may still hold compacted data, because ${reason}: defragment it again when that has ended`,
    ),
  responseIncomplete: (reason: string): RpcError =>
    new RpcError(
      Code.alreadyExists,
      `hexkeep: the write has taken effect, but its response cannot be returned because ${reason}`,
    ),
  tooManyIdempotencyRecords: define(
    Code.resourceExhausted,
    'hexkeep: the partition stores too many idempotency records: retry in a minute, or write without an idempotency key',
    true,
  ),
  /** Internal. The keys belong to another partition, or soon will. */
  misrouted: define(Code.aborted, 'hexkeep: the keys belong to another partition; retry', true),
  /** Internal. The routing table or the leader term changed after the step was planned; the step had no effect. */
  stalePlan: define(Code.aborted, 'hexkeep: the routing table changed after this step was planned; retry', true),
  leaseChanged: define(Code.aborted, 'hexkeep: keys were attached to the lease while it was checked; retry', true),
  /** The receiver is not the leader in the request's term, so the request had no effect. */
  notLeaderOfTerm: define(Code.aborted, 'peer: not the leader of that term'),
  /** The connection to a peer closed, so the outcome of the request is unknown. */
  connectionLost: define(Code.unavailable, 'peer: connection lost'),
  rulesPending: define(
    Code.unavailable,
    'hexkeep: a routing rule change that would move the key is still pending; retry',
    true,
  ),
  noRoutingRule: define(Code.invalidArgument, 'hexkeep: a routing rule is required'),
  routingCheckTimedOut: define(
    Code.unavailable,
    'hexkeep: a partition did not report in time whether it holds keys that would move; the routing rules are unchanged; retry',
    true,
  ),
  /** The change may have started, or may still start. */
  routingOutcomeUnknown: define(
    Code.unavailable,
    'hexkeep: the outcome of the routing change is unknown because a partition or its leader did not respond in time: check "kvctl routing list" and "kvctl partition list" before you retry',
  ),
  keyCountTimedOut: define(
    Code.deadlineExceeded,
    'hexkeep: there are too many keys to scan before the deadline: use a longer timeout',
  ),
  keysMoving: define(
    Code.failedPrecondition,
    'hexkeep: keys are already moving between partitions: wait until "kvctl routing list" shows that the move is complete',
  ),
  moveBlockedByAlarm: define(
    Code.failedPrecondition,
    'hexkeep: keys cannot move between partitions while an alarm is active: check "kvctl alarm list", resolve the cause, and disarm the alarm',
  ),
  moveBlockedByDisk: define(
    Code.failedPrecondition,
    'hexkeep: keys cannot move between partitions while the disk of a member is full: "kvctl doctor" names the member',
  ),
  upgradeUnfinished: (feature: string, needed: number, current: number): RpcError =>
    new RpcError(
      Code.failedPrecondition,
      `hexkeep: ${feature} requires cluster version ${needed}, and the cluster is at version ${current}: upgrade every member, then run "kvctl upgrade finish"`,
    ),
  upgradeBlocked: (obstacle: string): RpcError =>
    new RpcError(Code.failedPrecondition, `hexkeep: the upgrade cannot be finished: ${obstacle}`),
  /** The step had no effect. */
  membersChanged: define(Code.aborted, 'hexkeep: the membership changed after this step was planned; retry', true),
  /** Internal. The member has not applied this step of a partition recovery, or is still working on it. */
  recoveryNotReady: define(Code.aborted, 'hexkeep: the member is not ready for this step of the recovery; retry', true),
  recoveryInProgress: define(
    Code.failedPrecondition,
    'hexkeep: partitions are being recovered: wait for "kvctl partition recover" to finish',
  ),
  restoreInterrupted: define(
    Code.failedPrecondition,
    'hexkeep: the restore of the partition was interrupted: run the same command again',
  ),
  recoveryPlanChanged: define(
    Code.failedPrecondition,
    'hexkeep: the recovery plan does not match the state of the cluster: preview it again, without --confirm',
  ),
  onePartition: define(
    Code.failedPrecondition,
    'hexkeep: this cluster is fixed at one partition: to get more, restore a snapshot of it with "kvctl snapshot restore --partitions auto"',
  ),
  noSuchPartition: define(
    Code.invalidArgument,
    'hexkeep: there is no data partition with that number: see "kvctl partition list"',
  ),
  movesToItself: define(
    Code.invalidArgument,
    'hexkeep: a partition cannot move keys to itself: choose a different target partition',
  ),
  partitionEmpty: define(
    Code.failedPrecondition,
    'hexkeep: the partition is empty, so there is nothing to move: "kvctl partition list -w table" shows which partitions own keys',
  ),
  noSlots: define(
    Code.failedPrecondition,
    'hexkeep: the partition owns too few slots for this operation: "kvctl partition list -w table" shows the slots of each partition',
  ),
  tooManyRuleChanges: define(
    Code.failedPrecondition,
    'hexkeep: too many routing rule changes since the last compaction: run "kvctl compaction" first',
  ),
  corrupt: etcd(Code.dataLoss, 'corrupt cluster'),
  /**
   * Unavailable rather than DataLoss, so that clients retry at another member. Clients match this message: do not
   * change it.
   */
  memberCorrupt: define(
    Code.unavailable,
    'hexkeep: corrupt cluster member: it has a CORRUPT alarm and serves no data; use another endpoint',
    true,
  ),
  /** Only a write with an idempotency key gets it, for about two seconds. */
  memberResumed: define(Code.unavailable, 'hexkeep: this member was paused, so the write may be outdated; retry', true),
  /** Unavailable, so that clients retry at the members that have space. */
  memberDiskFull: define(
    Code.unavailable,
    'hexkeep: the disk of this member is full, and it has fallen behind; use another endpoint',
    true,
  ),
  unknownAlarmAction: define(
    Code.invalidArgument,
    'hexkeep: the action of an alarm request must be GET, ACTIVATE or DEACTIVATE',
  ),
  watchRangeEmpty: define(Code.invalidArgument, 'mvcc: watcher range is empty'),
  electionNoLeader: define(Code.unknown, 'election: no leader'),
  electionNotLeader: define(Code.unknown, 'election: not leader'),
  electionLeaderMissing: define(Code.unknown, '"leader" field must be provided'),
  sessionExpired: define(Code.unknown, 'mutex: session is expired'),
  /** Wraps a store error as etcd's lock and election services do: the message stays and the code becomes Unknown. */
  asUnknown: (cause: RpcError): RpcError => new RpcError(Code.unknown, cause.message, cause.retryable, { cause }),
  verifyOnlyKey: define(
    Code.unknown,
    'auth: token signing attempted with verify-only key: give --auth-token a priv-key',
  ),
  ambiguousTime: (revisions: readonly number[]): RpcError =>
    new RpcError(
      Code.failedPrecondition,
      `hexkeep: the time is ambiguous, because a clock was set back: choose revision ${revisions.join(' or ')}`,
    ),
  invalidLimit: (reason: string): RpcError => new RpcError(Code.invalidArgument, `hexkeep: ${reason}`),
  doesNotFit: (what: string, member: bigint, lack: string): RpcError =>
    new RpcError(
      Code.failedPrecondition,
      `hexkeep: there is no space for ${what}: member ${member.toString(16)} ${lack}; a compaction or more members may also help`,
    ),
  spoolFull: define(
    Code.failedPrecondition,
    'hexkeep: there is no space for a temporary copy of a snapshot in etcd\'s format: make the folder "spool" in the member\'s data directory a link to a larger volume',
  ),
  placementRejected: (code: Code, reason: string): RpcError => new RpcError(code, `hexkeep: ${reason}`),
  routingChangeRejected: (code: Code, reason: string): RpcError => new RpcError(code, `hexkeep: ${reason}`),
} as const;
