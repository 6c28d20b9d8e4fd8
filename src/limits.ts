// Every bound of the server, with its unit in its name. A bound that a user can set has its
// default here.

const KiB = 1024;
const MiB = 1024 * KiB;

export const limits = {
  /** etcd's --max-request-bytes: a larger request is refused with `request is too large`. */
  requestBytesMax: 1.5 * MiB,
  /** What one transaction may read, unless the member holds more data than this. */
  longAnswersBytesMax: 512 * MiB,
  /** The default of --memory-budget-bytes follows the memory of the process, up to this. */
  memoryBudgetBytesDefaultMax: 768 * MiB,
  /** The smallest value of that flag. */
  memoryBudgetBytesMin: 16 * MiB,
  /** Requests that wait for memory are refused when their caller's queue has not moved for this long. */
  memoryStallMs: 2_000,
  /** The retry delay of such a refusal. */
  memoryRetryMs: 500,
  /** What a call, an open stream and a watch are charged beyond their messages. */
  callOverheadBytes: 4 * KiB,
  streamOverheadBytes: 8 * KiB,
  watchOverheadBytes: 1 * KiB,
  /** A call that holds no more than this does not queue behind the large ones of its caller. */
  smallCallBytes: 128 * KiB,
  /** A longer request is checked before it is received or decoded; a longer response is charged before it is encoded. */
  largeMessageBytes: 16 * KiB,
  /** Large writes that one member works on at a time. More would delay heartbeats and the writes of other callers. */
  largeWritesBytesMax: 8 * MiB,
  /** A large write that goes on to wait, as for a lock, counts among them for this long. */
  largeWriteWaitingMs: 200,
  /** Calls in flight on one client connection. */
  callsPerConnectionMax: 100_000,
  /** Calls of a connection that are worked on while there is too much to do; more are refused at once. */
  overloadedCallsMax: 1_000,
  /** Connections with much to read are read for so long in one turn of the event loop, but each once at least. */
  readingTurnMs: 10,
  /** Calls in flight on one pipeline; its caller is slowed down meanwhile. */
  pipelinedCallsMax: 20_000,
  /** A pipeline that takes calls for so long lets others have their turn. */
  pipelineTurnMs: 20,
  /** Answers of a pipeline that share a message; a longer one has its own. */
  pipelineMessageBytes: 64 * KiB,
  /** How often the deadlines of pipelined calls are looked at. Callers keep their own time. */
  pipelineExpireMs: 500,
  /** What the transport accepts beyond requestBytesMax before it refuses by itself (etcd's figure). */
  requestOverheadBytes: 512 * KiB,
  /** A request as JSON may be so many times as long: base64 takes a third more, and there are line breaks and escapes. */
  jsonBytesPerByte: 2,
  /** etcd's --max-txn-ops. */
  txnOpsMax: 128,
  /** etcd's --quota-backend-bytes default. */
  quotaBytesDefault: 2 * 1024 * MiB,
  /** A read or a write that will wait, or has waited, for this share of its caller's time would come too late: it is refused at once... */
  lateShare: 0.5,
  /** ...but no write before so many others wait for consensus in its partition. */
  proposalsQueueMin: 256,
  /** Writes of clients that one node has in the log of a partition and not answered; more wait until they are, unless the other members are far. */
  proposalsPlacedMax: 1_000,
  /** With several partitions and a busy leader: the longest that a client's write waits for others, before each of two steps. */
  writeRoundMsMax: 200,
  /** Requests of one node that wait for consensus; more are refused with `too many requests`. */
  proposalsPendingMax: 20_000,
  readsPendingMax: 100_000,
  /** A request without a deadline of its own fails after this: 5 s plus two election timeouts (etcd). */
  requestTimeoutMs: 7_000,

  /** By how much the clock of a node may be too slow or too fast, as a share of the time that passes. */
  clockRateErrorMax: 0.02,

  /**
   * The sequencer's lease (A3), from the moment at which a quorum was asked, and for how long who answered elects nobody else. They
   * are constants: members that differed in them could not rely on each other.
   */
  leaseHeldMs: 100,
  leasePromisedMs: 110,

  /** A leader that gets no revisions for so long asks again; reads of its partition may wait for that. */
  revisionAskTimeoutMs: 200,
  /** One message to the sequencer is given up after this; a new one then goes to whoever leads. */
  revisionCallTimeoutMs: 2_000,
  /** Readers wait so long for the next sequencer when one is lost; then their headers are what their partition knows. */
  sequencerAwaitedMs: 1_000,
  /** Pause between two looks whether there is one again. */
  sequencerProbeMs: 100,
  /** Revisions that one entry of the system group's log allows to hand out. */
  revisionStride: 100_000,
  /** Asks for revisions of one node that wait for their answer. */
  revisionAsksPendingMax: 10_000,

  /** Transactions over partitions that wait for their turn at the coordinator, and their requests; more are refused. */
  txnsWaitingMax: 20_000,
  txnsWaitingBytesMax: 64 * MiB,
  /** Of them, those that are decided together. */
  txnsTogetherMax: 500,
  /** A partition that is not prepared after this holds nobody up any more: it is left out until it answers. */
  txnPatienceMs: 500,
  /** The same where it was left out before, and is only slow: doubled each time, up to this. */
  txnPrepareTimeoutMs: 3_000,
  /** The coordinator waits so long for its own copy of what is prepared; then it asks that partition's leader. */
  txnCopyWaitMs: 100,
  /** A transaction without a revision after this is aborted: its partitions serve no reads meanwhile. */
  txnRevisionTimeoutMs: 1_000,
  /** A partition prepared for so long asks the coordinator what became of it, and goes on asking. */
  txnOutcomeAskMs: 500,
  /** One message about an outcome is given up after this; it is sent again after a pause. */
  txnTellTimeoutMs: 2_000,
  txnTellPauseMs: 50,
  /** Keys and values that transactions change that are decided together: they are one log entry. */
  txnChangesBytesMax: 8 * MiB,
  /** An answer is a message between nodes. */
  txnAnswerBytesMax: 32 * MiB,

  /** Answers to writes with idempotency keys that one partition keeps; beyond it such writes are refused. */
  answersBytesMax: 64 * MiB,
  /** Each user may keep this much of them, whatever other users keep. Replicas must agree on this value and the next. */
  answersPerUserBytesMin: 256 * 1024,
  /** A response up to this size is always stored with its idempotency key; a larger one only if the user's share has space. */
  answerSmallBytesMax: 1024,
  /** They are kept for so long at least, and about twice as long at most. Clients repeat a write for less than that. */
  answersKeptMs: 60_000,

  /** Raft: entries of one append message, together. */
  appendBytesMax: 1 * MiB,
  /** Raft: append messages in flight to one follower. */
  inflightAppendsMax: 256,
  inflightAppendBytesMax: 16 * MiB,
  /** Raft: proposed and not yet committed; beyond it proposals are dropped. */
  uncommittedBytesMax: 64 * MiB,
  /** Raft: committed entries handed out in one Ready. */
  committedBytesPerReadyMax: 4 * MiB,
  /** Raft: ReadIndex rounds that wait for their quorum. */
  readIndexPendingMax: 4_096,

  /** Log entries kept for slow followers after a snapshot point (etcd: 5,000 catch-up entries). */
  logCatchUpEntries: 5_000,
  /** A log that others still need is held for this many times as long: who can not keep up at all fills no disk. */
  logHeldTimes: 10,
  /** Recent log entries kept in memory, all groups of a node together. */
  logCacheBytesMax: 16 * MiB,

  snapshotChunkBytes: 256 * KiB,
  /** Snapshots that one node sends another at a time: a member that joins needs one of every group. */
  snapshotsPerPeerMax: 4,
  /** Snapshot chunks sent and not yet acknowledged by the transport. */
  snapshotChunksInFlightMax: 8,
  /** Snapshots of the cluster that one node sends to clients at a time: each keeps a view of the disk open. */
  snapshotsForClientsMax: 4,
  /** Leases or changes in one block of such a snapshot; a block ends at snapshotChunkBytes, too. */
  snapshotBlockRecords: 500,

  /** A member that is to be removed takes part for so long, so that its clients can go elsewhere. */
  leaverDrainMs: 300,
  /** A node that joins asks the members for so long before it gives up. */
  joinTimeoutMs: 10_000,
  /** etcd's HealthInterval: a member counts as connected when it has been for so long. */
  healthyAfterMs: 5_000,
  /** etcd's --max-learners. */
  learnersMax: 1,

  /** Users, roles and permissions of a cluster: one record, which every change of them writes. */
  usersBytesMax: 8 * MiB,
  /** Passwords that a node hashes at the same time, each on a thread and with 16 MiB; and those that wait for it. */
  passwordHashesMax: 2,
  passwordHashesWaitingMax: 1_000,
  /** Leases that are known to be their caller's on one stream; beyond it each is looked at again. */
  leasesCheckedMax: 100_000,
  /** Tokens that a node remembers, so that it checks their signatures once. */
  tokensKnownMax: 10_000,

  /** Limits on what callers may ask for, of a cluster; callers that one of them counts apart. */
  callLimitsMax: 256,
  /** A lock or election request reserves quota until its key is seen, and at most for this long. */
  quotaReservationMsMax: 1_000,
  /** A request that only exceeds a quota together with writes in flight is told to retry after this time. */
  quotaRetryMs: 50,
  /** `Limits.List` and `Limits.Get` wait this long for counts that are still running. */
  quotaUsageWaitMs: 1_000,
  callersCountedMax: 10_000,

  /** Records of the audit log that wait for the disk; more are lost. */
  auditWaitingBytesMax: 16 * MiB,
  /** Ranges that one record names, and characters of each key: it tells how many more there are. */
  auditRangesMax: 128,
  auditKeyCharactersMax: 1_024,
  /** Characters of a user name, common name or other name in a record. */
  auditNameCharactersMax: 256,
  /** Encoded bytes of one list of ranges in a record, and the same for a refused request. A list has at least one range. */
  auditListBytesMax: 16 * KiB,
  auditRefusedListBytesMax: 1 * KiB,
  /** Encoded bytes of deleted keys in all records of one request or lease; further deletions are only counted. */
  auditDeletedBytesMax: 4 * MiB,
  /** Completed revocations whose user is remembered for replicas that apply them late. */
  auditRevocationsKeptMax: 1_024,
  /** Bytes of records of refused requests for each caller and window; further requests are counted in a summary. */
  auditRefusalBytesMax: 16 * KiB,
  auditRefusalWindowMs: 60_000,
  /** Callers without a user that get their own share in one window; the others share one. */
  auditAnonymousCallersMax: 16,
  /** Combinations of method, code and login name that one summary lists. */
  auditSummaryKindsMax: 16,

  /** Routing rules of a cluster, and what the prefix of one may have. */
  routingRulesMax: 256,
  routingPrefixBytesMax: 1_024,
  /** Prefixes whose rules have changed since history was compacted; beyond it rules can not change. */
  routingPastMax: 1_024,
  /** Changes of the rules that wait for each other. */
  routingChangesWaitingMax: 16,
  /** All partitions must have looked for keys in the way of a change by then; else nothing is changed. */
  routingAnswersTimeoutMs: 3_000,
  /** Keys in the way of a change are counted up to here, in each partition: one is enough to refuse it, and time is short. */
  routingKeysCountedMax: 10_000,
  /** The same for whoever only asks how many there are: a partition looks at so many keys, and bytes of them, at a time, about. */
  routingPageKeys: 5_000,
  routingPageBytes: 16 * MiB,
  /** One message about a change to a partition is given up after this; it is sent again after a pause. */
  routingTellTimeoutMs: 2_000,
  routingTellPauseMs: 50,
  /** Calls that wait for a change of the rules, and the longest pause before they try again without news of it. */
  reroutedWaitingMax: 20_000,
  reroutePauseMs: 100,
  /** Keys, and bytes of them, that go to other partitions at a time, and keys that are looked at for it: writers wait meanwhile. */
  movePageKeys: 100,
  /** Where members are close a page has fewer keys, so many at least: there the work on them is what writers wait for. */
  movePageKeysMin: 32,
  movePageBytes: 256 * 1024,
  movePageLooked: 1_000,
  /** Partitions that get keys are made to accept their leases first; what takes longer is left for the next page. */
  moveLeasesMs: 500,
  /** Answers to repeated writes that go with them, about. */
  movePageAnswersBytes: 1024 * 1024,
  /**
   * Between two pages: so many times as long as the page took, but no longer than writes that have waited take to be done; and so
   * many times longer, at most, while pages take longer than usual.
   */
  movePauseOfPage: 6,
  movePauseMsMax: 80,
  movePauseStretchMax: 8,
  /** Before a page is tried again that could not move. */
  moveRetryMs: 100,
  /** A move that is this far behind the writers throttles writes to the keys that still have to move. */
  moveDebtBytesMax: 4 * MiB,
  /** It also throttles them after this many pages without progress, and again after every `moveStallsRepeat` pages. */
  moveStallsMax: 2,
  moveStallsRepeat: 32,
  /** A throttle ends after this time unless another page renews it, so a move that is stuck does not block writes. */
  moveThrottleMs: 2_000,
  /** Keys that a page scans in addition to `movePageLooked`, to pass those that were created since the previous page. */
  movePageLookedExtraMax: 64_000,
  /** Partitions that a cluster may come to have which grows by itself. */
  partitionsGrownMax: 24,
  /** It splits a partition whose leader works for this share of the time and writes so many log entries a second, or that has become so big... */
  partitionSplitBusy: 0.6,
  partitionSplitWrites: 100,
  partitionSplitBytes: 1024 ** 3,
  /** ...and joins two that together write no more than this, in log entries a second. */
  partitionMergeWrites: 5,
  /** How often it looks, and for how many looks in a row it must have wanted the same. */
  growthLookMs: 5_000,
  growthLooksToSplit: 3,
  growthLooksToMerge: 120,
  /** A partition whose keys a split would not divide is not looked at again for so long. */
  growthWholeMs: 10 * 60_000,
  /** Voters of a partition unless an operator has set their number: every member, up to this many. */
  replicationFactorDefault: 5,
  /** Partitions whose replicas move at the same time. */
  replicaMovesMax: 16,
  /** A replica that has not become a voter after this goes back to where it was... */
  replicaMoveTimeoutMs: 120_000,
  /** ...and is not tried there again for so long. */
  replicaQuarantineMs: 600_000,
  /** A replica that gave its vote back learns on for so long, so that what it has begun comes to its end. */
  replicaLingerMs: 1_000,
  /** A copy that is not wanted any more is kept for so long at least... */
  replicaKeepMs: 3_000,
  /** ...and takes nothing in for so long before it goes: nothing that it said may still be under way. */
  replicaDormantMs: 1_000,
  /** How long the system group's leader believes what it heard of a partition that it holds no copy of: while that may change, and else. */
  standingFreshMs: 150,
  standingOldMs: 5_000,
  standingAskMs: 1_000,
  /** A member that is down for longer has its replicas replaced. */
  replaceAfterMsDefault: 300_000,

  /** Bytes queued for one peer; beyond it Raft messages to the peer are dropped (Raft repeats them). */
  peerQueueBytesMax: 64 * MiB,
  /** Frames of peers that have come in part, together; who goes beyond it is cut off. */
  peerFramesAssemblingBytesMax: 512 * MiB,
  /** Calls to one peer (forwarded requests) without an answer. */
  peerCallsPendingMax: 50_000,

  /** Keys and values in one answer to a node that holds no copy; longer ones go in parts, so many at a time. */
  remoteAnswerBytesMax: 4 * MiB,
  remoteAnswersOpenMax: 64,
  /** Such a node is answered after this also when nothing has happened that it follows. */
  remoteFollowMs: 2_000,

  /** Current values kept in memory by one group. */
  mvccCacheBytesMax: 32 * MiB,
  /** The index of a group's keys, which takes some bytes for each; a larger one is not kept. */
  keyIndexBytesMax: 64 * MiB,
  /** Keys of a range that is answered from it at once, where their values are in memory. */
  rangeAtOnceKeys: 1_000,
  /** Keys read from disk at a time by a range. */
  rangeBatchKeys: 1_000,

  watchesPerStreamMax: 10_000,
  /** Bytes of undelivered watch responses of one stream; beyond it its watches fall back to history. */
  watchStreamBufferBytesMax: 4 * MiB,
  /** The same while the transport is full. */
  watchBlockedStreamBufferBytesMax: 256 * KiB,
  /** Responses without events that wait on one stream; beyond it the stream is ended. */
  watchStreamControlsMax: 20_000,
  /** Events read from history at a time, for one group of lagging watches. */
  watchCatchUpEvents: 1_000,
  /**
   * Of those a longer one counts as several, one for each so many bytes: together they are what a stream takes that has room.
   * What is read beyond that is read again.
   */
  watchCatchUpEventBytes: 2 * KiB,
  /** Events that wait until every partition has resolved their revision; beyond it watches fall back to history. */
  watchMergeBufferBytesMax: 64 * MiB,
  /** After a partition could not resolve what watches wait for. */
  watchClaimRetryMs: 30,
  watchProgressIntervalMs: 600_000,
  /** Watches that read what happened under former routing rules: how often is looked whether they are through. */
  watchHomingMs: 500,

  leaseTtlSecondsMax: 9_000_000_000,
  /** Of leases that are granted in milliseconds (hexkeep.v1.Sessions). */
  leaseTtlMsMin: 100,
  /** A lease's home that does not hear for so long that the holder is gone lets it last for its TTL. */
  leaseAbandonTimeoutMs: 1_000,
  /** Lease revocations that the leader proposes per second (etcd's figure). */
  leaseRevocationsPerSecondMax: 1_000,
  leasesMax: 2_000_000,
  /** Keep-alives (and, apart from them, time-to-live requests) of one node that wait for the leader's answer. */
  leaseCallsPendingMax: 100_000,
  /** Callers on one node that wait for a lock or a leadership, each kind. */
  turnWaitersMax: 100_000,
  /** The Lock and Election services each log at most one key that blocks a queue in this time. */
  foreignKeyLogIntervalMs: 60_000,
  /** Values of a leader that wait for one observer; older ones are passed over. */
  observedEventsMax: 256,
  /** Lease IDs in one message to the leader, and such messages without an answer. */
  leaseCallsPerMessageMax: 4_096,
  leaseMessagesInFlightMax: 16,
  /** Leases with another home that one partition may hold keys with. */
  leaseStubsMax: 2_000_000,
  /** How often a partition's leader asks whether those leases still exist. */
  leaseStubCheckIntervalMs: 10_000,
  /** Partitions that can not be reached for so long do not keep others from ending a lease. */
  leaseSettleTimeoutMs: 1_000,
  /** Longest pause before another attempt to end a lease in a partition that could not be reached. */
  leaseRetryPauseMsMax: 2_000,
  /** Keep-alives of one stream that wait for their answer; beyond it the stream is not read. */
  keepAlivesPerStreamPendingMax: 1_024,

  /** A quorum read that takes longer makes the member unhealthy (etcd's figure). */
  healthReadTimeoutMs: 1_000,
  /** With several partitions in use, a successful probe of one is reused for this long. */
  healthProbeReuseMs: 500,
  /** How often gRPC health watches are updated. */
  healthWatchIntervalMs: 1_000,
  /** Bytes that are read from a gRPC connection while it waits for the member to join its cluster. */
  heldConnectionBytesMax: 64 * KiB,

  /** Defaults of --corrupt-check-time and --compact-hash-check-time. */
  corruptCheckMsDefault: 3_600_000,
  compactHashCheckMsDefault: 60_000,
  /** How often a member looks for groups whose state hashes are due to be compared. */
  hashCheckPollMs: 1_000,
  /** Pause after an inconclusive comparison; it doubles up to the maximum. */
  hashCheckRetryMsMin: 2_000,
  hashCheckRetryMsMax: 600_000,
  /** Comparisons with a mismatch and no majority, while some voter is missing, before the alarm is raised for the cluster. */
  hashCheckUndecidedMax: 4,
  /** How long a replica may take to apply the index of a hash request, and to respond to it. */
  hashApplyTimeoutMs: 5_000,
  hashResponseTimeoutMs: 3_600_000,
  /** Hash requests that wait on one member. */
  hashRequestsPendingMax: 1_024,
  /** A state is hashed in slices of about this size, each from a view of its own. */
  hashSliceRecords: 2_000,
  hashSliceBytes: 2 * MiB,
  /** The pause after a slice, as a multiple of the time that the slice took, and its maximum. */
  hashPauseFactor: 9,
  hashPauseMsMax: 2_000,

  /** The scrub of the state's tables runs a round this often. A round reads whole tables until it has read this much. */
  scrubRoundMs: 2_000,
  scrubRoundBytes: 8 * MiB,
  /** Rounds before a table that is in use is verified again. */
  scrubRestRounds: 30,

  /** Of encrypted data: a node of the tree. More is decrypted for one key, less makes more nodes. */
  encryptedPageBytes: 8 * KiB,
  /** Of encrypted data: changes that are collected in memory before they are brought into the tree. */
  encryptedTableBytes: 8 * MiB,
} as const;
