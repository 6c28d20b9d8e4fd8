// Every error that a caller can meet: gRPC code, text, and whether repeating the call can help.
// Texts that begin with `etcdserver: ` are etcd's own; clients match on them, byte for byte.

/** gRPC status codes (the numbers are the protocol's). */
export const Code = {
  ok: 0,
  canceled: 1,
  unknown: 2,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  alreadyExists: 6,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  aborted: 10,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  dataLoss: 15,
  unauthenticated: 16,
} as const;
export type Code = (typeof Code)[keyof typeof Code];

/** As Go writes them: `OK`, else in capitals at each word. By number. */
export const CODE_NAMES: readonly string[] = Object.entries(Code)
  .sort(([, a], [, b]) => a - b)
  .map(([name]) => (name === 'ok' ? 'OK' : `${name.charAt(0).toUpperCase()}${name.slice(1)}`));

/**
 * An error with a gRPC code. `retryable` is true only where the same request, sent again, may
 * succeed and the first attempt is known to have had no effect.
 */
export class RpcError extends Error {
  override readonly name = 'RpcError';
  readonly code: Code;
  readonly retryable: boolean;

  constructor(code: Code, message: string, retryable = false, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
    this.retryable = retryable;
  }

  /** Of a request that a limit has refused: then there is room for it. */
  get retryAfterMs(): number | undefined {
    return retryAfterMs(this.message);
  }
}

/** By its text, which is all that crosses the wire everywhere. */
export function retryAfterMs(text: string): number | undefined {
  const [, ms] = /^hexkeep: the limit .*: try again in (\d+) ms$/.exec(text) ?? [];
  return ms === undefined ? undefined : Number(ms);
}

/** Makes an error of one kind, and recognises it, also when it came from another process. */
export interface ErrorKind {
  (): RpcError;
  is(error: unknown): boolean;
}

const kinds = new Map<string, ErrorKind>();
/** Which line of the table below an error is. Not a member of it: programs see RpcError. */
const kindOf = new WeakMap<RpcError, ErrorKind>();

function ofKind(error: RpcError, kind: ErrorKind | undefined): RpcError {
  if (kind !== undefined) kindOf.set(error, kind);
  return error;
}

function define(code: Code, text: string, retryable = false): ErrorKind {
  const kind: ErrorKind = () => ofKind(new RpcError(code, text, retryable), kind);
  kind.is = (error) => error instanceof RpcError && kindOf.get(error) === kind;
  kinds.set(text, kind);
  return kind;
}
const etcd = (code: Code, text: string, retryable = false) => define(code, `etcdserver: ${text}`, retryable);

/** An error that was made by its code and text: makes it known as the one of the table that it is. */
export const recognise = (error: RpcError): RpcError =>
  kindOf.has(error) ? error : ofKind(error, kinds.get(error.message));

/** The error that another process has told: code and text are all that crosses the wire. */
export const decodeError = (code: number, text: string): RpcError => recognise(new RpcError(code as Code, text));

/** Many are refused at once. So they are told the same, in steps of so many ms, by one error. */
const RETRY_STEP_MS = 100;
const overloadedErrors = new WeakSet<RpcError>();
let lastOverloaded: { readonly afterMs: number; readonly error: RpcError } | undefined;

function overloaded(atLeastMs: number): RpcError {
  const afterMs = Math.ceil(atLeastMs / RETRY_STEP_MS) * RETRY_STEP_MS;
  if (lastOverloaded?.afterMs !== afterMs) {
    const text = `hexkeep: the limit of what this member can do is reached: try again in ${afterMs} ms`;
    lastOverloaded = { afterMs, error: new RpcError(Code.resourceExhausted, text, true) };
    overloadedErrors.add(lastOverloaded.error);
  }
  return lastOverloaded.error;
}

export const isOverloaded = (error: unknown): error is RpcError =>
  error instanceof RpcError && overloadedErrors.has(error);

/** The table. Each entry makes a fresh error, so that stacks point at the place that refused; but overloaded. */
export const errors = {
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
    new RpcError(
      Code.resourceExhausted,
      `hexkeep: the limit of this caller's share of the member's memory budget is reached: try again in ${afterMs} ms`,
      true,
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
    new RpcError(
      Code.resourceExhausted,
      `hexkeep: the limit "${name}" allows ${what}: try again in ${afterMs} ms`,
      true,
    ),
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
} as const;

/** Why peers refuse a member that was removed (etcd's words). */
export const REMOVED = 'the member has been permanently removed from the cluster';

/** This member was removed: it stops, and never comes back under its identity. */
export class RemovedError extends Error {
  override readonly name = 'RemovedError';

  constructor(member: string, dataDir: string) {
    super(
      `${REMOVED}: member ${member} is gone for good. To have this node in the cluster again, remove ${dataDir}, run "kvctl member add NAME --peer-urls=URL", and start it with --initial-cluster-state existing`,
    );
  }
}

/** What a caller is told of any error: code and text of an RpcError, else Unknown with the bare text. */
export function toldOf(error: unknown): { readonly code: Code; readonly message: string } {
  if (!(error instanceof RpcError)) {
    return { code: Code.unknown, message: truncated(error instanceof Error ? error.message : String(error)) };
  }
  const message = truncated(error.message);
  return message === error.message ? error : { code: error.code, message };
}

/** Percent-encoded, a message of this length still fits the 8 KiB of trailers that gRPC clients accept by default. */
const MESSAGE_BYTES_MAX = 2_000;
const MESSAGE_END_BYTES = 900;

/** An error message for the wire. One that echoes long input loses its middle: the reason stands before or after the input. */
export function truncated(message: string): string {
  if (3 * message.length <= MESSAGE_BYTES_MAX) return message;
  const bytes = new TextEncoder().encode(message);
  if (bytes.length <= MESSAGE_BYTES_MAX) return message;
  const characterAt = (at: number): number => (((bytes[at] as number) & 0xc0) === 0x80 ? characterAt(at - 1) : at);
  const [end, start] = [characterAt(MESSAGE_END_BYTES), characterAt(bytes.length - MESSAGE_END_BYTES)];
  const text = (part: Uint8Array): string => new TextDecoder().decode(part);
  return `${text(bytes.subarray(0, end))}[... ${start - end} bytes omitted ...]${text(bytes.subarray(start))}`;
}

/** How a program calls what certificates are given with: the CAs that it trusts, and its own certificate with its key. */
export interface TlsNames {
  readonly ca: string;
  readonly own: string;
}

/** What TLS says of a server that can not be talked to, as Node words it, and what that means. */
const TLS_TROUBLES: readonly (readonly [RegExp, (names: TlsNames, detail: string) => string])[] = [
  [/certificate has expired/, () => 'its certificate has expired: it needs a new one'],
  [/certificate is not yet valid/, () => 'its certificate is not valid yet: is a clock wrong?'],
  [
    /self.signed certificate in|unable to (?:get|verify)/,
    ({ ca }) =>
      `its certificate is signed by a CA that is not trusted here: give the certificate of that CA with ${ca}`,
  ],
  [/self.signed certificate/, ({ ca }) => `its certificate is signed by itself: to trust it, give it with ${ca}`],
  [
    /does not match certificate's altnames: (.*?)[: ]*$/m,
    (_, detail) => `its certificate is for other names than the one that was called: ${detail}`,
  ],
  [/alert certificate expired/, ({ own }) => `it says that the certificate in ${own} has expired: get a new one`],
  [/alert unknown ca/, ({ own }) => `it does not trust the CA that signed the certificate in ${own}`],
  // Go's servers say so of a certificate that is missing, too.
  [
    /alert (?:bad certificate|certificate required|handshake failure|certificate unknown|certificate revoked)/,
    ({ own }) => `it accepts callers with a good certificate only: give one with ${own}`,
  ],
  [/alert protocol version|unsupported protocol/, () => 'it speaks other versions of TLS'],
  [
    /wrong version number|packet length too long/,
    () => 'what answers there does not speak TLS: write http:// before the address, or is the port wrong?',
  ],
];

/** Undefined for what has nothing to do with TLS. */
export function tlsTrouble(text: string, names: TlsNames): string | undefined {
  for (const [pattern, meaning] of TLS_TROUBLES) {
    const match = pattern.exec(text);
    if (match !== null) return meaning(names, match[1] ?? '');
  }
  return undefined;
}

/** An invariant does not hold. The node stops with this reason; it never answers from such a state. */
export class InvariantViolation extends Error {
  override readonly name = 'InvariantViolation';
}

/** Throws InvariantViolation with `message` unless `condition` holds. */
export function invariant(condition: boolean, message: string): asserts condition {
  if (!condition) throw new InvariantViolation(message);
}

/**
 * What to do about a member whose data is damaged. An emptied member has forgotten what it acknowledged,
 * so it must join under a new ID.
 */
export const DAMAGE_REMEDY =
  'Nothing was served from it. If the other members have a quorum, replace this one: run "kvctl member remove" and "kvctl member add", then start it with an empty data directory. Otherwise make a new cluster from a snapshot: "kvctl snapshot restore".';

/**
 * Stored data is damaged. `file` and `offset` (bytes; -1 where the place inside the file is not
 * known) say where, `remedy` what the operator can do.
 */
export class CorruptionError extends Error {
  override readonly name = 'CorruptionError';
  readonly file: string;
  readonly offset: number;
  readonly remedy: string;

  constructor(file: string, offset: number, what: string, remedy: string) {
    super(`${file}${offset >= 0 ? ` at offset ${offset}` : ''}: ${what}. ${remedy}`);
    this.file = file;
    this.offset = offset;
    this.remedy = remedy;
  }
}

/** The configuration or the command line is wrong; the message is one line that says what to do. */
export class ConfigError extends Error {
  override readonly name = 'ConfigError';
}
