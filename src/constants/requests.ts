// Limits of client requests, their memory and health checks. Use them through src/limits.ts.

import { CONTRACT, fixed, local, NO_BRANCH, REAL_IO, SETTING, shared, TIMEOUT } from './declare.js';
import { KiB, MiB } from './units.js';

export const requestLimits = {
  /** Default of --max-request-bytes, as in etcd. A larger request is rejected with `request is too large`. */
  requestBytesMax: fixed(1.5 * MiB, SETTING),
  /** Bytes that 0.1.0 let a transaction with an idempotency key read. It bounds the apply of such entries. [compat:data] */
  txnReadBytesMax: shared(512 * MiB, [500, 20_000], 'rejects'),
  /** Keys that the size check of one write reads from other members at once. */
  txnMeasuredKeysMax: local(64, [1, 3]),
  /**
   * What a command reads for its response while it is applied; the rest is read afterwards. Replicas must agree on these
   * values, because they decide what an idempotency record holds. Both must be at least 1: `mayDeferReads` relies on it.
   */
  applyReadKeysMax: shared(1_000, [1, 5]),
  applyReadBytesMax: shared(1 * MiB, [1, 500]),
  /** How long all members must have run this release before the upgrade finishes by itself. */
  upgradeFinishAfterMsDefault: fixed(86_400_000, SETTING),
  upgradeCheckMs: local(1_000, [100, 500]),
  /** Upper bound for the default of --memory-budget-bytes, which is derived from the memory available to the process. */
  memoryBudgetBytesDefaultMax: fixed(768 * MiB, SETTING),
  /** The smallest allowed value of --memory-budget-bytes. */
  memoryBudgetBytesMin: fixed(16 * MiB, SETTING),
  /** Requests that wait for memory are rejected when their caller's queue has made no progress for this long. */
  memoryStallMs: fixed(2_000, TIMEOUT),
  /** Replaces `memoryStallMs` while the requests wait for another caller's response to be sent. */
  memoryTurnStallMs: fixed(30_000, TIMEOUT),
  /**
   * A call whose client has moved no data between two checks at this interval gives up its memory or its slot when another
   * call needs it. Two intervals are shorter than `memoryTurnStallMs`.
   */
  transferStallMs: fixed(10_000, TIMEOUT),
  /** The retry delay for a request that the memory budget rejected. */
  memoryRetryMs: fixed(500, NO_BRANCH),
  /** Memory charged for each unary request, open stream and watch, in addition to its messages. */
  callOverheadBytes: fixed(4 * KiB, NO_BRANCH),
  streamOverheadBytes: fixed(8 * KiB, NO_BRANCH),
  watchOverheadBytes: fixed(1 * KiB, NO_BRANCH),
  /** A request that holds at most this much memory does not queue behind large requests of the same caller. */
  smallCallBytes: local(128 * KiB, [1, 8_192]),
  /**
   * A larger request is checked before it is received or decoded; a larger response is charged to the memory budget before it is
   * encoded.
   */
  largeMessageBytes: local(16 * KiB, [256, 1_024]),
  /** Total bytes of large writes that a member processes concurrently. More would delay heartbeats and other callers' writes. */
  largeWritesBytesMax: local(8 * MiB, [1, 2_000], 'slows'),
  /** A large write that can block, such as a lock request, counts against `largeWritesBytesMax` for at most this long. */
  largeWriteWaitingMs: local(200, [1, 20]),
  /** Requests in flight on one client connection. */
  callsPerConnectionMax: fixed(100_000, REAL_IO),
  /** Requests in flight on one connection while the member is overloaded; further requests are rejected immediately. */
  overloadedCallsMax: fixed(1_000, REAL_IO),
  /** Minimum time budget per event-loop iteration for reading from busy connections. Each connection is read at least once. */
  readBudgetMs: fixed(10, REAL_IO),
  /** Requests in flight on one pipeline; at this number the server applies backpressure. */
  pipelinedCallsMax: local(20_000, [8, 32], 'rejects'),
  /** A pipeline yields to the event loop after starting requests for this long. */
  pipelineYieldMs: fixed(20, 'Simulated time does not pass while code runs.'),
  /** Bytes of pipelined responses that are batched into one message; a larger response gets its own message. */
  pipelineMessageBytes: local(64 * KiB, [1, 200]),
  /** How often the server checks the deadlines of pipelined requests. Clients enforce their deadlines themselves. */
  pipelineExpireMs: local(500, [20, 100]),
  /** The transport accepts messages this much larger than the maximum request size before it rejects them (etcd's value). */
  requestOverheadBytes: fixed(512 * KiB, CONTRACT),
  /** A JSON request may be this many times larger than a protobuf request, to allow for base64, whitespace and escapes. */
  jsonBytesPerByte: fixed(2, REAL_IO),
  /** Default of --max-txn-ops, as in etcd. */
  txnOpsMax: fixed(128, SETTING),
  /** Default of --quota-backend-bytes, as in etcd. */
  quotaBytesDefault: fixed(2 * 1024 * MiB, SETTING),
  /**
   * The copies that moved keys leave behind are exempt from a member's space quota, up to this many times that quota.
   * Without a limit, repeated moves could fill a disk if nobody compacts.
   */
  movedCopiesQuotasMax: fixed(2, SETTING),
  /** Load shedding: a request is rejected immediately if it has waited, or is expected to wait, for this fraction of its timeout. */
  shedTimeoutFraction: fixed(0.5, CONTRACT),
  /** Load shedding rejects a write only if at least this many proposals are pending in its partition. */
  proposalsQueueMin: local(256, [1, 4], 'rejects'),
  /**
   * Client writes that one node may have appended to a partition's log and not yet completed; further writes wait. The window
   * grows beyond this when the latency between members is high.
   */
  proposalWindowMin: local(1_000, [1, 4], 'slows'),
  /**
   * With several partitions and a busy leader, client writes are batched in rounds. A write waits for a round twice;
   * this is the maximum for each wait.
   */
  writeRoundMsMax: local(200, [1, 20]),
  /** Proposals and reads of one node that wait for consensus; further ones are rejected with `too many requests`. */
  proposalsPendingMax: local(20_000, [3, 16], 'rejects'),
  readsPendingMax: local(100_000, [3, 16], 'rejects'),
  /** The timeout of a request that has no deadline: 5 s plus two election timeouts, as in etcd. */
  requestTimeoutMs: fixed(7_000, TIMEOUT),

  /** A quorum read that takes longer makes the member unhealthy (etcd's figure). */
  healthReadTimeoutMs: fixed(1_000, CONTRACT),
  /** With several partitions in use, a successful probe of one is reused for this long. */
  healthProbeReuseMs: fixed(500, CONTRACT),
  /** How often gRPC health watches are updated. */
  healthWatchIntervalMs: fixed(1_000, NO_BRANCH),
  /** Bytes that are read from a gRPC connection while it waits for the member to join its cluster. */
  heldConnectionBytesMax: fixed(64 * KiB, REAL_IO),

  /** Bytes of a range response that are encoded per event-loop tick. */
  rangeEncodeSliceBytes: local(128 * KiB, [16, 500]),
  /** Fewer bytes of keys and values than this stay objects, if they have been read at once. */
  shortRangeBytes: local(64 * KiB, [1, 200]),
  /** Keys in the first page of a streamed range. */
  rangeStreamFirstPageKeys: local(10, [1, 3]),
  /** Later pages double up to this many keys. */
  rangeStreamPageKeysMax: local(10_000, [1, 10]),
  /**
   * Scans that encode as they read hold little memory, so this many may run at once. More would only lengthen event-loop
   * ticks.
   */
  streamedScansMin: local(16, [1, 3]),
  /** A response up to this size is concatenated into one buffer, which is cheaper than keeping separate pieces. */
  joinedResponseBytesMax: local(64 * KiB, [0, 200]),
  /** Single keys are read synchronously, so the event loop runs after this many bytes of them. */
  txnReadSliceBytes: local(4 * MiB, [1, 200]),
  /**
   * Bytes granted to one account's running calls per event-loop tick; further requests wait for the next tick. Granted
   * memory is filled at once, which blocks the event loop. After so many bytes of large values, an account's gets also
   * count towards the tick budget.
   */
  memoryTickBytes: local(8 * MiB, [100, 20_000]),
  /** Idle memory accounts are removed once there are at least this many accounts. */
  memoryAccountsSweptMin: local(1_024, [1, 4]),
  /** Shorter messages are not measured: the fixed overhead of a call covers their decoded size. */
  surveyedMessageBytesMin: local(256, [0, 32]),
} as const;
