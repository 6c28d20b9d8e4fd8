// The inputs and outputs of a group's replicated state machine.

import { BufferPool } from '../../proto/buffers.js';
import type { KeyValue } from '../../proto/gen/kv.js';
import type { AlarmMember, DeleteRangeResponse, PutResponse, TxnResponse } from '../../proto/gen/rpc.js';
import { EMPTY } from '../../proto/wire.js';
import type { RpcError } from '../errors.js';
import type { ConfState, NodeId } from '../raft/raft-types.js';

/**
 * The command in a log entry of type `normal`. The entry's data is [kind u8][origin member u64 LE][request number f64
 * LE][payload]; see format/command.ts. An empty entry is a no-op. Each kind has a row in format/command-table.ts.
 */
export const CommandKind = {
  /** The payloads of these four are the client's PutRequest, DeleteRangeRequest, TxnRequest and CompactionRequest. */
  put: 1,
  deleteRange: 2,
  txn: 3,
  compact: 4,
  /** Payloads: a LeaseGrantRequest with its final ID and TTL (seconds), and a LeaseRevokeRequest. */
  leaseGrant: 5,
  leaseRevoke: 6,
  /** Payload: AlarmRequest. */
  alarm: 7,
  /** Payload: Member, with the name and client URLs that a member publishes about itself. */
  publishMember: 8,
  /**
   * Only in logs of releases before 0.1.0: like `leaseExpireLives`, but with lease IDs and no grant indexes.
   * [compat:data]
   */
  leaseExpire: 9,
  /** System group: allows revisions up to this bound (f64 LE) to be assigned. */
  raiseBound: 10,
  /** System group. Payloads: MemberChange and Placement (proto/placement.proto). */
  changeMember: 11,
  place: 12,
  /** Payload: RoutingTable (proto/routing.proto). The system group decides on the table, and the partitions follow. */
  route: 13,
  /**
   * Payload: OnceWrite (proto/answers.proto), a put, deletion or transaction that takes effect once, however often it
   * is retried.
   */
  once: 14,
  /** Drops the idempotency records of callers that have written nothing after this log index (f64 LE). */
  expireIdempotencyRecords: 15,
  /**
   * For leases with keys in several partitions, at the partition that stores the lease (its home); the encodings are in
   * format/command.ts. leaseRegister records that another partition will hold keys of the leases. leaseRevoking starts
   * their revocation. leaseForget deletes them once all other partitions have deleted their keys.
   */
  leaseRegister: 20,
  leaseRevoking: 21,
  leaseForget: 22,
  /**
   * At partitions that do not store the leases: leaseStub adds a local record of each lease (a stub), so that keys can
   * be attached to it. leaseCut removes the stubs and deletes the attached keys.
   */
  leaseStub: 23,
  leaseCut: 24,
  /**
   * At the partition that stores the leases: expires them. Each is identified by its ID and the log index of its grant.
   */
  leaseExpireLives: 25,
  /**
   * Deletes revoked leases that have no keys in the partition that stores them. Unlike leaseForget, it takes no
   * revision, which saves a request to the sequencer.
   */
  leaseDrop: 26,
  /** At the partition that stores the leases: deletes its own keys of leases that are being revoked, and keeps the leases. */
  leaseDeleteKeys: 36,
  /** Like leaseGrant, with a TTL that may be fractional. See `encodeGrant`. */
  leaseGrantExact: 27,
  /** Like leaseGrantExact, with an owner. See `encodeOwnedGrant`. */
  leaseGrantOwned: 28,
  /**
   * At the partition that stores the lease: like leaseRevoke, but only if the permission and version checks in the
   * LeaseCheck (proto/users.proto) pass (U7).
   */
  leaseRevokeChecked: 29,
  /**
   * System group. Payload: UserChange (proto/users.proto). Releases without authentication stop at this entry; see
   * Auth.change.
   */
  changeUsers: 30,
  /** System group. Payload: LimitChange (proto/limits.proto). Releases without limits stop at this entry. */
  changeLimits: 31,
  /**
   * At a partition: raises its fence, the auth revision below which it rejects commands, to that of this command (U6).
   * No payload.
   */
  raiseFence: 32,
  /**
   * Steps of a permission-checked lease revocation (U7), each with a LeaseCheck. leaseCloseStub checks the caller's
   * permission on a partition's keys of the lease, and stops the partition from accepting new ones. leaseRaiseVersion
   * raises the lease's version, which invalidates earlier checks. leaseReopenStub lets the partition accept keys again.
   */
  leaseCloseStub: 33,
  leaseRaiseVersion: 34,
  leaseReopenStub: 35,
  /** Prepares a partition for a cross-partition transaction (proto/txn.proto). Payload: TxnName. */
  txnPrepare: 40,
  /**
   * At the coordinator: records that a transaction commits. Payload: TxnDecision. Like txnCommit, it already carries
   * its revision when it is proposed.
   */
  txnDecide: 41,
  /** At a participant. Payloads: TxnOutcome with the participant's changes for txnCommit, and TxnName for txnAbort. */
  txnCommit: 42,
  txnAbort: 43,
  /** At the coordinator: drops the commit record when all participants have applied it. Payload: TxnName. */
  txnForget: 44,
  /**
   * At a participant. txnPrepareStaged prepares it and stages candidate changes, and txnStage replaces them with the
   * final ones. Payload: TxnStaged.
   */
  txnPrepareStaged: 45,
  txnStage: 46,
  /** Makes an empty group a standby. The payloads of these four are in format/standby-commands.ts. */
  standbyBegin: 50,
  /** A piece of a ChangeBatch. The last piece applies the whole batch, except for its routing rules. */
  standbyChanges: 51,
  /** Ends the first load. Its revision is the `removedRevision` of the source's snapshot. */
  standbyLoaded: 52,
  /** Makes the group writable. Later writes get revisions above the given one. */
  standbyPromote: 53,
  /** System group. Payload: TimeSample (proto/time.proto). */
  recordTime: 55,
  /** At the partition that stores the leases: sets or clears their checkpoints (F8). See format/lease-checkpoints.ts. */
  leaseCheckpoint: 56,
  /** System group. Payload: ClusterVersionChange (proto/upgrade.proto). */
  raiseClusterVersion: 57,
  /** Payloads: StandbyRole, StandbyStage and StandbyDelivery (proto/standby_log.proto). */
  standbyRole: 58,
  standbyStage: 59,
  standbyDeliver: 60,
} as const;
/** Open-ended, because each release may add kinds. @internal */
export type CommandKind = (typeof CommandKind)[keyof typeof CommandKind];

export interface Command {
  readonly kind: CommandKind;
  readonly origin: NodeId;
  /** Request number, unique during the life of the origin's process. The origin uses it to find the pending request. */
  readonly request: number;
  /** The revision from the sequencer; 0 if the state machine assigns consecutive revisions itself. */
  readonly revision: number;
  /**
   * The auth revision of the last permission loss that was known when the request was authorized. The command is
   * rejected if the group knows of a later one (U6). Defaults to 0.
   */
  readonly fence?: number;
  readonly payload: Uint8Array;
}

const versions = new BufferPool();

/** Copies a key or value of a new version. A slice of a log entry would keep the whole entry in memory. */
export const own = (bytes: Uint8Array): Uint8Array => (bytes.length === 0 ? EMPTY : versions.copy(bytes));

/** The version that a put creates, given the key's previous version. */
export function nextVersion(
  before: KeyValue | undefined,
  revision: number,
  { key, value, lease }: Pick<KeyValue, 'key' | 'value' | 'lease'>,
): KeyValue {
  return {
    // Do not reuse the previous version's key: it may share memory with the old value, which a queued event would then
    // keep alive.
    key: own(key),
    createRevision: before === undefined ? revision : before.createRevision,
    modRevision: revision,
    version: before === undefined ? 1 : before.version + 1,
    value: own(value),
    lease,
  };
}

/** The outcome of applying one command. Responses have no header; src/server adds it. */
export interface ApplyResult {
  readonly index: number;
  readonly term: number;
  /** The store's revision after the command. */
  readonly revision: number;
  readonly error: RpcError | undefined;
  readonly response:
    | { readonly kind: 'put'; readonly put: PutResponse }
    | { readonly kind: 'deleteRange'; readonly deleteRange: DeleteRangeResponse; readonly hasDeferredReads?: true }
    | { readonly kind: 'txn'; readonly txn: TxnResponse; readonly hasDeferredReads?: true }
    | { readonly kind: 'compact'; readonly physical: Promise<void> }
    | { readonly kind: 'leaseGrant'; readonly id: bigint; readonly ttlSeconds: number }
    | {
        readonly kind: 'leaseRevoke';
        /**
         * Set if this only started the revocation, because other partitions may hold keys of the lease. Undefined if
         * the lease is gone.
         */
        readonly revoking: LeaseLife | undefined;
      }
    | { readonly kind: 'alarm'; readonly alarms: AlarmMember[] }
    | { readonly kind: 'none' };
}

/**
 * Whether this replica has just executed the command and deferred reads of it. The response to a retry, or from another
 * member, may lack reads too, but their history need not be here.
 */
export const hasDeferredReads = (response: ApplyResult['response']): boolean => 'hasDeferredReads' in response;

/** The result of executing a command, from which its `ApplyResult` is built. */
export interface Outcome {
  readonly error: RpcError | undefined;
  readonly response: ApplyResult['response'];
  /** For a retried write, the revision of the stored response. Defaults to the store's current revision. */
  readonly revision?: number;
}

/**
 * Changes with a sub-revision at or above this value are ordered by key bytes instead, across partitions. Used when
 * partitions delete keys in the same revision without knowing of each other's keys.
 */
export const SUB_BY_KEY = 2 ** 31;

/**
 * Partitions that delete a range together each number their own keys, from the start of a block of sub-revisions. Blocks
 * lie between `start` and SUB_BY_KEY. A block's first `keys` sub-revisions are ordered by key bytes; the rest are for the
 * transaction's next changes. (A partition that deletes more than `keys` keys continues in the next block, so its order
 * relative to the other partitions is then only that of the blocks.)
 */
export const RANGE_BLOCKS = { start: 2 ** 30, size: 2 ** 23, keys: 2 ** 23 - 2 ** 19 } as const;

/** Equal for the changes that are ordered by key among themselves. */
function rankOfSub(sub: number): number {
  if (sub < RANGE_BLOCKS.start) return sub;
  if (sub >= SUB_BY_KEY) return SUB_BY_KEY;
  const offset = sub % RANGE_BLOCKS.size;
  return offset < RANGE_BLOCKS.keys ? sub - offset : sub;
}

/** Orders the changes of one revision, whichever partitions they are from. */
export const byPlace = (a: Placed, b: Placed): number =>
  rankOfSub(a.sub) - rankOfSub(b.sub) || (a.sub < RANGE_BLOCKS.start ? 0 : Buffer.compare(a.kv.key, b.kv.key));

interface Placed {
  readonly sub: number;
  readonly kv: Pick<KeyValue, 'key'>;
}

/** One change. As in etcd, `prev` is the version before its revision, unless the change creates the key or that is compacted. */
export interface MvccEvent {
  readonly type: 'put' | 'delete';
  /** Sub-revision: the change's position within its revision, counting changes in other partitions. */
  readonly sub: number;
  /** For a delete: key and modRevision only. */
  readonly kv: KeyValue;
  readonly prev: KeyValue | undefined;
  /** Only for `onEvents` listeners: set if the event deletes a version that its own revision has put. */
  readonly replaced?: KeyValue;
  /** Set if `prev` comes without its value, which was not in memory. Use `replacedValueBytes` and `previousOf`. */
  readonly prevBytes?: number;
  /** Set with `prevBytes`, except in a part of a mass deletion. */
  readonly readPrev?: () => KeyValue | undefined;
  /** Whether `readPrev` has stopped working, because the replica was discarded, replaced or converted. */
  readonly isPrevLost?: (() => boolean) | undefined;
}

/**
 * The version that an event replaced, with its value. That may be read from disk only now, so as in etcd it is missing if
 * a compaction has removed it meanwhile.
 */
export const previousOf = ({ prev, readPrev }: MvccEvent): KeyValue | undefined => (readPrev ? readPrev() : prev);

/** Whether buffered events must be read from history again, to get the versions that they replaced. */
export const hasLostPrevious = ({ events }: RevisionEvents): boolean => events.some(({ isPrevLost }) => isPrevLost?.());

/** The length of the value that an event replaced; 0 if there was none. */
export const replacedValueBytes = ({ prev, replaced = prev, prevBytes }: MvccEvent): number =>
  prevBytes ?? replaced?.value.length ?? 0;

/** All events of one revision, in order of their sub-revisions. */
export interface RevisionEvents {
  readonly revision: number;
  readonly events: readonly MvccEvent[];
  /**
   * Only for `onEvents` listeners: these are some of the events of a mass deletion, which is already visible as a whole.
   * Later revisions may be announced between its parts, but a key's deletion precedes its later changes. In a part, `sub`
   * says only whether a key was deleted with its lease: it is then at least SUB_BY_KEY. The audit log relies on that.
   */
  readonly isPart?: boolean;
  /** Only from `history`, on request: the revision is too large, so `events` is empty. Read it with `revisionPage`. */
  readonly isOmitted?: boolean;
}

/** Consecutive events of one revision. */
export interface RevisionPage {
  readonly events: readonly MvccEvent[];
  /** The sub-revision at which the next page starts; 0 if this is the last one. */
  readonly nextSub: number;
}

/** Identifies one life of a lease, from grant to revocation. The same ID may be granted again (rule F6). */
export interface LeaseLife {
  readonly id: bigint;
  /** Log index of the grant, in the group that stores the lease. */
  readonly grantIndex: number;
}

/** The user who granted a lease. */
export interface LeaseOwner {
  readonly name: string;
  /** The auth revision at which the user's password was last set or their permissions were last reduced. */
  readonly revision: number;
}

/** In records and messages an empty name stands for no owner. */
export const ownerOf = (name: string, revision: number): LeaseOwner | undefined =>
  name === '' ? undefined : { name, revision };

/** The time that a lease had left when a leader last recorded it (F8). */
export interface LeaseCheckpoint {
  /** 0 if the checkpoint was cleared. Invariant: otherwise no keep-alive was acknowledged since it was measured. */
  readonly remainingMs: number;
  /** How often the checkpoint was cleared. A checkpoint that was proposed at another version is ignored. */
  readonly version: number;
}

/** A lease as its home partition stores it. */
export interface LeaseRecord extends LeaseLife {
  readonly ttlSeconds: number;
  /**
   * The lease is being revoked. No more keys are attached to it, and it is deleted once all `partitions` have deleted
   * their keys of it.
   */
  readonly revoking: boolean;
  /**
   * IDs of the other groups that may hold keys attached to the lease. Invariant: none is added while `revoking` is set.
   */
  readonly partitions: readonly number[];
  /** Absent if the lease was granted without authentication, or by a release before 0.1.0. [compat:data] */
  readonly owner?: LeaseOwner | undefined;
  /**
   * How many times another partition was allowed to accept keys for the lease again, after a revocation attempt had
   * blocked that (U7). Defaults to 0.
   */
  readonly reopened?: number;
  /** Absent if the lease never had a checkpoint. */
  readonly checkpoint?: LeaseCheckpoint | undefined;
}

/** Receives changes to the lease table. Implemented in src/lease. */
export interface LeaseObserver {
  granted(lease: LeaseRecord): void;
  /** The lease's revocation has started. */
  revoking(lease: LeaseRecord): void;
  revoked(id: bigint): void;
  /** The whole table was replaced by a snapshot. */
  reset(): void;
}

export interface HashResult {
  readonly hash: number;
  readonly compactRevision: number;
  readonly hashRevision: number;
}

/** A whole state at one applied index. The consumer must read `chunks` to the end or close its iterator. */
export interface ExportedSnapshot {
  readonly index: number;
  readonly term: number;
  readonly confState: ConfState;
  readonly chunks: AsyncIterable<Uint8Array>;
}

/** Receives the keys of a range response in order, in batches. A returned promise is awaited before the next batch. */
export type TakeKeys = (kvs: readonly KeyValue[]) => Promise<void> | undefined;

/** Whether a revision may have changed a key in [start, end). Keys are in the string form of `toName`. */
export type MayChange = (range: { readonly start: string; readonly end: string }) => boolean;
