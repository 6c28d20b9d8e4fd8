// The errors that a member returns.

import { grpcErrors } from './grpc.js';
import { peerErrors } from './peer.js';
import { Code, define, RpcError, withRetryDelay } from './rpc-error.js';

const etcd = (code: Code, text: string, retryable = false) => define(code, `etcdserver: ${text}`, retryable);

const retryLater = (text: string, afterMs: number): RpcError =>
  withRetryDelay(new RpcError(Code.resourceExhausted, text, true), afterMs);

/** Many are refused at once. So they are told the same, in steps of so many ms, by one error. */
const RETRY_STEP_MS = 100;
const overloadedErrors = new WeakSet<RpcError>();
let lastOverloaded: { readonly afterMs: number; readonly error: RpcError } | undefined;

function overloaded(atLeastMs: number): RpcError {
  const afterMs = Math.ceil(atLeastMs / RETRY_STEP_MS) * RETRY_STEP_MS;
  if (lastOverloaded?.afterMs !== afterMs) {
    const text = `hexkeep: the limit of what this member can do is reached: try again in ${afterMs} ms`;
    lastOverloaded = { afterMs, error: retryLater(text, afterMs) };
    overloadedErrors.add(lastOverloaded.error);
  }
  return lastOverloaded.error;
}

export const isOverloaded = (error: unknown): error is RpcError =>
  error instanceof RpcError && overloadedErrors.has(error);

/** The table. Each entry makes a fresh error, so that stacks point at the place that refused; but overloaded. */
export const errors = {
  ...grpcErrors,
  ...peerErrors,
  emptyKey: etcd(Code.invalidArgument, 'key is not provided'),
  keyNotFound: etcd(Code.invalidArgument, 'key not found'),
  valueProvided: etcd(Code.invalidArgument, 'value is provided'),
  leaseProvided: etcd(Code.invalidArgument, 'lease is provided'),
  tooManyOps: etcd(Code.invalidArgument, 'too many operations in txn request'),
  duplicateKey: etcd(Code.invalidArgument, 'duplicate key given in txn request'),
  invalidMemberUrls: etcd(Code.invalidArgument, 'given member URLs are invalid'),
  requestTooLarge: etcd(Code.invalidArgument, 'request is too large'),
  invalidSortOption: etcd(Code.invalidArgument, 'invalid sort option'),
  compacted: etcd(Code.outOfRange, 'mvcc: required revision has been compacted'),
  futureRevision: etcd(Code.outOfRange, 'mvcc: required revision is a future revision'),
  leaseTtlTooLarge: etcd(Code.outOfRange, 'too large lease TTL'),
  leaseTtlTooShort: define(Code.outOfRange, 'hexkeep: a lease lasts for 100 ms at least: ask for a longer TTL'),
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
  answerTooLarge: (bytes: number, max: number): RpcError =>
    new RpcError(Code.resourceExhausted, `trying to send message larger than max (${bytes} vs. ${max})`),
  tooManyLearners: etcd(Code.failedPrecondition, 'too many learner members in cluster'),
  unhealthy: etcd(Code.unavailable, 'unhealthy cluster'),
  leaseExists: etcd(Code.failedPrecondition, 'lease already exists'),
  notLeader: etcd(Code.failedPrecondition, 'not leader'),
  badLeaderTransferee: etcd(Code.failedPrecondition, 'bad leader transferee'),
  noLeader: etcd(Code.unavailable, 'no leader', true),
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
    'hexkeep: users, roles and permissions take more than 8 MiB together: remove some, or give a permission for a range instead of many keys',
  ),
  limitNotFound: define(Code.notFound, 'hexkeep: there is no limit of that name'),
  tooManyLimits: define(Code.resourceExhausted, 'hexkeep: there are 256 limits already: delete one first'),
  /** `what` it allows, and when there is room for more. */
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
  historyQuotaUnsupported: define(
    Code.failedPrecondition,
    'hexkeep: a quota for history needs all members to run this release: finish the upgrade first',
  ),
  rightsChanged: define(Code.unavailable, 'hexkeep: the rights of the user have changed: ask again', true),
  badPasswordHash: define(
    Code.invalidArgument,
    'hexkeep: hashedPassword is no hash of this server: give the password itself',
  ),
  downgradeVersionFormat: etcd(Code.invalidArgument, 'wrong downgrade target version format'),
  downgradeVersion: etcd(Code.invalidArgument, 'invalid downgrade target version'),
  noDowngrade: etcd(Code.failedPrecondition, 'no inflight downgrade job'),
  learnerUnsupported: etcd(Code.unavailable, 'rpc not supported for learner'),
  stopped: etcd(Code.unavailable, 'server stopped'),
  timeout: etcd(Code.unavailable, 'request timed out'),
  timeoutConnectionLost: etcd(Code.unavailable, 'request timed out, possibly due to connection lost'),
  revisionOutOfOrder: define(Code.aborted, 'hexkeep: the revision of a write was out of order', true),
  /** Between nodes; clients never see it. Certain to have had no effect: by now revisions come from the sequencer. */
  unnumbered: define(Code.aborted, 'hexkeep: that write came without its revision', true),
  replicaGone: define(Code.unavailable, 'hexkeep: this member holds no copy of the partition: ask again', true),
  restGone: define(Code.unavailable, 'hexkeep: the rest of that answer is gone: read again', true),
  txnOver: define(Code.aborted, 'hexkeep: that transaction has ended'),
  txnTooLarge: define(
    Code.resourceExhausted,
    'hexkeep: a transaction over several partitions changes or answers too much at once: split it',
  ),
  readsTooMuch: define(
    Code.resourceExhausted,
    'hexkeep: a transaction reads more than there is, by reading the same again and again: split it',
  ),
  badStaleness: define(
    Code.invalidArgument,
    'hexkeep: hexkeep-max-staleness-ms is no whole number of milliseconds: give one such as 500',
  ),
  badIdempotencyKey: define(
    Code.invalidArgument,
    'hexkeep: idempotency-key has 1 to 128 printable characters; with idempotency-settled it ends with a dot and a number above that',
  ),
  badPermits: define(Code.invalidArgument, 'hexkeep: a semaphore has between 1 and 10000 permits'),
  heldOtherwise: define(
    Code.failedPrecondition,
    'hexkeep: this lease holds or waits for the name in another way: release that first, or use another lease',
  ),
  notHolder: define(
    Code.failedPrecondition,
    'hexkeep: somebody else holds that key now: its token is not the given one, so nothing was released',
  ),
  pipelinedTwice: define(
    Code.invalidArgument,
    'hexkeep: two calls on one pipeline have the same number: give each its own while it is open',
  ),
  idempotencyKeyReused: define(
    Code.invalidArgument,
    'hexkeep: that idempotency key stands for another write: give each write a key of its own',
  ),
  writeSettled: define(Code.aborted, 'hexkeep: its caller has said that it does not repeat that write any more'),
  responseNotKept: define(
    Code.alreadyExists,
    'hexkeep: the write with this idempotency key has taken effect, but its response was too large to store for a retry',
  ),
  tooManyAnswers: define(
    Code.resourceExhausted,
    'hexkeep: the partition keeps too many answers to writes with idempotency keys: wait a minute, or write without',
    true,
  ),
  /** Between nodes; clients never see these. What was sent to a partition belongs to another one, or will. */
  misrouted: define(Code.aborted, 'hexkeep: by the routing rules those keys lie elsewhere', true),
  /** Certain to have had no effect: the routing table or the leader term changed after the step was planned. */
  stalePlan: define(Code.aborted, 'hexkeep: the routing table changed after this step was planned; retry', true),
  leaseChanged: define(Code.aborted, 'hexkeep: keys were attached to the lease while it was checked; retry', true),
  /** The callee does not lead in the call's term: certain to have had no effect. */
  notLeaderOfTerm: define(Code.aborted, 'peer: not the leader of that term'),
  connectionLost: define(Code.unavailable, 'peer: connection lost'),
  rulesPending: define(
    Code.unavailable,
    'hexkeep: a change of the routing rules that would move the key is not decided yet: try again',
    true,
  ),
  noRoutingRule: define(Code.invalidArgument, 'hexkeep: a routing rule must be given'),
  rulesUnanswered: define(
    Code.unavailable,
    'hexkeep: a partition did not tell in time whether it holds keys that would move: the routing rules are as before, try again',
    true,
  ),
  /** The change may have begun, or begin yet. */
  routingOpen: define(
    Code.unavailable,
    'hexkeep: it is not known yet whether keys are to move, as a partition or its leader has not answered in time: see "kvctl routing list" and "kvctl partition list" before you try again',
  ),
  countingLate: define(
    Code.deadlineExceeded,
    'hexkeep: there are too many keys to look at all of them in that time: wait for longer',
  ),
  keysMoving: define(
    Code.failedPrecondition,
    'hexkeep: keys are moving between partitions already: wait until they have, which "kvctl routing list" shows',
  ),
  keysStay: define(
    Code.failedPrecondition,
    'hexkeep: no keys move between partitions while there is an alarm: see "kvctl alarm list", make room, and disarm it',
  ),
  /** A member of an earlier version would not understand it, or one has not been heard of. */
  movesUnknown: define(
    Code.failedPrecondition,
    'hexkeep: keys move between partitions only when all members run and have a version that knows how: upgrade or start the others first',
  ),
  upgradeUnfinished: define(
    Code.failedPrecondition,
    'hexkeep: some members have not been upgraded to this release yet: upgrade, start or remove them first',
  ),
  /** Certain to have had no effect. */
  membersChanged: define(Code.aborted, 'hexkeep: the membership changed after this step was planned; retry', true),
  onePartition: define(
    Code.failedPrecondition,
    'hexkeep: this cluster has one partition for good: "kvctl snapshot restore --partitions auto" makes one from its snapshot that can have more',
  ),
  noSuchPartition: define(
    Code.invalidArgument,
    'hexkeep: there is no partition for keys with that number: see "kvctl partition list"',
  ),
  movesToItself: define(
    Code.invalidArgument,
    'hexkeep: a partition can not give keys to itself: name another one to take them',
  ),
  partitionEmpty: define(
    Code.failedPrecondition,
    'hexkeep: that partition is empty, so there is nothing to move: "kvctl partition list -w table" shows those that own keys',
  ),
  noSlots: define(
    Code.failedPrecondition,
    'hexkeep: that partition owns too few slots for this: "kvctl partition list -w table" shows how many each one has',
  ),
  tooManyRuleChanges: define(
    Code.failedPrecondition,
    'hexkeep: the routing rules have changed too often since history was compacted: run "kvctl compaction" first',
  ),
  corrupt: etcd(Code.dataLoss, 'corrupt cluster'),
  /** Unavailable rather than DataLoss, so that clients retry at another member. */
  memberCorrupt: define(
    Code.unavailable,
    'hexkeep: corrupt cluster member: it has a CORRUPT alarm and serves no data; use another endpoint',
    true,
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
  unsupportedByMember: (member: string, feature: string): RpcError =>
    new RpcError(
      Code.unavailable,
      `hexkeep: member ${member} is not connected, or its release does not support ${feature}: start it, upgrade it or remove it, then try again`,
    ),
  invalidLimit: (reason: string): RpcError => new RpcError(Code.invalidArgument, `hexkeep: ${reason}`),
  placementRejected: (code: Code, reason: string): RpcError => new RpcError(code, `hexkeep: ${reason}`),
  routingChangeRejected: (code: Code, reason: string): RpcError => new RpcError(code, `hexkeep: ${reason}`),
} as const;
