// What goes into the replicated state machine of a group, and what comes out of it.

import type { KeyValue } from '../../proto/gen/kv.js';
import type { AlarmMember, DeleteRangeResponse, PutResponse, TxnResponse } from '../../proto/gen/rpc.js';
import { EMPTY } from '../../proto/wire.js';
import type { RpcError } from '../errors.js';
import type { ConfState, NodeId } from '../raft/types.js';

/**
 * What a log entry of type `normal` asks the state machine to do. Its data is
 * [kind u8][origin member u64 LE][request number f64 LE][payload], see command.ts; an empty entry is a no-op.
 */
export const CommandKind = {
  /** PutRequest, DeleteRangeRequest, TxnRequest, CompactionRequest: the client's own bytes. */
  put: 1,
  deleteRange: 2,
  txn: 3,
  compact: 4,
  /** LeaseGrantRequest with its final ID and TTL (seconds); LeaseRevokeRequest. */
  leaseGrant: 5,
  leaseRevoke: 6,
  /** AlarmRequest. */
  alarm: 7,
  /** Member: name and client URLs that a member publishes of itself. */
  publishMember: 8,
  /** Of logs that earlier versions wrote: leaseExpireLives, by their IDs only. */
  leaseExpire: 9,
  /** Of the system group: revisions up to this bound (f64 LE) may be handed out. */
  raiseBound: 10,
  /** Of the system group: MemberChange and Placement (proto/placement.proto). */
  changeMember: 11,
  place: 12,
  /** RoutingTable (proto/routing.proto): the system group decides on it, the partitions follow. */
  route: 13,
  /** OnceWrite (proto/answers.proto): a put, a deletion or a transaction that takes effect once, however often it is repeated. */
  once: 14,
  /** Answers to callers that have written nothing since this log index (f64 LE). */
  forgetAnswers: 15,
  /**
   * Leases over partitions, in the encodings of mvcc/command.ts. At the home: a partition will hold keys
   * with these leases; these leases are ending; these, whose stubs are all cut, are gone.
   */
  leaseRegister: 20,
  leaseRevoking: 21,
  leaseForget: 22,
  /** At a partition: keys may be attached to these leases; no more, and those attached are deleted. */
  leaseStub: 23,
  leaseCut: 24,
  /** At the home: the time of these leases is over. */
  leaseExpireLives: 25,
  /** As leaseForget, of leases that have no keys at home: it takes no revision, which would have to be asked for. */
  leaseDrop: 26,
  /** As leaseGrant, with a TTL that need not be whole seconds: encodeGrant. */
  leaseGrantExact: 27,
  /** As leaseGrantExact, with an owner: encodeOwnedGrant. */
  leaseGrantOwned: 28,
  /** U7, at the home: as leaseRevoke, but only if the LeaseCheck (proto/users.proto) holds. */
  leaseRevokeChecked: 29,
  /** Of the system group: UserChange (proto/users.proto). Releases that know no users stop at it: see Auth.change. */
  changeUsers: 30,
  /** Of the system group: LimitChange (proto/limits.proto). Older releases stop at it, too. */
  changeLimits: 31,
  /** U6, at a partition: raises its fence to that of this command. No payload. */
  raiseFence: 32,
  /** U7, each with a LeaseCheck. At a partition: checks the keys and closes the stub. At the home: raises the version. At a partition again. */
  leaseCloseStub: 33,
  leaseRaiseVersion: 34,
  leaseReopenStub: 35,
  /** Of transactions over partitions (proto/txn.proto): TxnName. */
  txnPrepare: 40,
  /** At the coordinator: TxnDecision. Carries its revision from the start, as txnCommit does. */
  txnDecide: 41,
  /** At a participant: TxnOutcome with its changes; TxnName. */
  txnCommit: 42,
  txnAbort: 43,
  /** At the coordinator, when all participants are done: TxnName. */
  txnForget: 44,
} as const;
export type CommandKind = (typeof CommandKind)[keyof typeof CommandKind];

export interface Command {
  readonly kind: CommandKind;
  readonly origin: NodeId;
  /** Unique for the origin's process life; the origin finds its waiting caller by it. */
  readonly request: number;
  /** From the sequencer; 0: the state machine numbers its writes itself, densely. */
  readonly revision: number;
  /** U6: the system group's fence when the request was authorized. Absent: 0. */
  readonly fence?: number;
  readonly payload: Uint8Array;
}

/** Not a slice of a log entry, which would stay in memory as long. */
export const own = (bytes: Uint8Array): Uint8Array => (bytes.length === 0 ? EMPTY : Buffer.from(bytes));

/** What a put makes of the version before it. */
export function nextVersion(
  before: KeyValue | undefined,
  revision: number,
  { key, value, lease }: Pick<KeyValue, 'key' | 'value' | 'lease'>,
): KeyValue {
  return {
    // Not that of the version before: it may share memory with that one's value, and an event in a queue would keep both.
    key: own(key),
    createRevision: before === undefined ? revision : before.createRevision,
    modRevision: revision,
    version: before === undefined ? 1 : before.version + 1,
    value: own(value),
    lease,
  };
}

/** Outcome of one command, made at apply. Responses carry no header: server/ adds it. */
export interface ApplyResult {
  readonly index: number;
  readonly term: number;
  /** The store's revision after the command. */
  readonly revision: number;
  readonly error: RpcError | undefined;
  readonly response:
    | { readonly kind: 'put'; readonly put: PutResponse }
    | { readonly kind: 'deleteRange'; readonly deleteRange: DeleteRangeResponse }
    | { readonly kind: 'txn'; readonly txn: TxnResponse }
    | { readonly kind: 'compact'; readonly physical: Promise<void> }
    | { readonly kind: 'leaseGrant'; readonly id: bigint; readonly ttlSeconds: number }
    | {
        readonly kind: 'leaseRevoke';
        /** Of a lease that other partitions hold keys with, whose end has begun with this; undefined: it has ended. */
        readonly revoking: LeaseLife | undefined;
      }
    | { readonly kind: 'alarm'; readonly alarms: AlarmMember[] }
    | { readonly kind: 'none' };
}

/**
 * From here on the places of changes in a revision are those of their keys in byte order, in whichever partitions they are:
 * who deletes them does not know of each other.
 */
export const SUB_BY_KEY = 2 ** 31;

/** Orders the changes of one revision, whichever partitions they are from. */
export const byPlace = (a: Placed, b: Placed): number =>
  a.sub >= SUB_BY_KEY && b.sub >= SUB_BY_KEY ? Buffer.compare(a.kv.key, b.kv.key) : a.sub - b.sub;

interface Placed {
  readonly sub: number;
  readonly kv: Pick<KeyValue, 'key'>;
}

/** One change; `prev` is the version before it, if there was one and it is not compacted away. */
export interface MvccEvent {
  readonly type: 'put' | 'delete';
  /** Its place among the changes of its revision, those in other partitions included. */
  readonly sub: number;
  /** For a delete: key and modRevision only. */
  readonly kv: KeyValue;
  readonly prev: KeyValue | undefined;
}

/** All events of one revision, in order of their sub-revisions. */
export interface RevisionEvents {
  readonly revision: number;
  readonly events: readonly MvccEvent[];
}

/** From one grant of a lease's ID to its end: the ID may be granted again (rule F6). */
export interface LeaseLife {
  readonly id: bigint;
  /** Log index of the grant, in the home group. */
  readonly incarnation: number;
}

/** The user who granted a lease. */
export interface LeaseOwner {
  readonly name: string;
  /** At which the user's password and permissions had last been set or reduced. */
  readonly revision: number;
}

/** In records and messages an empty name stands for no owner. */
export const ownerOf = (name: string, revision: number): LeaseOwner | undefined =>
  name === '' ? undefined : { name, revision };

/** A lease at its home. */
export interface LeaseRecord extends LeaseLife {
  readonly ttlSeconds: number;
  /** It is ending: nothing more is attached to it, and it is gone when every registered partition has cut it off. */
  readonly revoking: boolean;
  /** IDs of the other groups that may hold keys with it. Invariant: none is added while it is revoking. */
  readonly partitions: readonly number[];
  /** Absent: it was granted without authentication, or by an earlier release. */
  readonly owner?: LeaseOwner | undefined;
  /** U7: how often a partition was allowed to reopen its stub. Absent: never. */
  readonly reopened?: number;
}

/** What happened to leases; watched by lease/. */
export interface LeaseObserver {
  granted(lease: LeaseRecord): void;
  /** Its end has begun: it has become `revoking`. */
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

/** A whole state at one applied position. Its chunks must be read to the end, or returned early. */
export interface ExportedSnapshot {
  readonly index: number;
  readonly term: number;
  readonly confState: ConfState;
  readonly chunks: AsyncIterable<Uint8Array>;
}

/** Gets keys of an answer, in its order, part by part; a promise is waited for before the next. */
export type TakeKeys = (kvs: readonly KeyValue[]) => Promise<void> | undefined;
