import { default as protobuf_2 } from "protobufjs/minimal.js";
declare class Administration {
    #private;
    constructor(connection: Connection);
    protected change<Req, ReqInit, Res, ResInit>(method: MethodDescriptor<Req, ReqInit, Res, ResInit>, request: ReqInit, options: CallOptions): Promise<void>;
    protected read<Req, ReqInit, Res, ResInit>(method: MethodDescriptor<Req, ReqInit, Res, ResInit>, request: ReqInit, options: CallOptions): Promise<Res>;
}
declare interface Admission {
    readonly mark: string;
    readonly value: Uint8Array;
    readonly beside: number;
    counts(prefix: Uint8Array): KeyRange;
}
declare interface AlarmMember {
    memberID: bigint;
    alarm: AlarmType;
}
declare const AlarmMember: Codec<AlarmMember, AlarmMemberInit>;
declare interface AlarmMemberInit {
    memberID?: bigint | undefined;
    alarm?: AlarmType | undefined;
}
declare const AlarmType: {
    readonly NONE: 0;
    readonly NOSPACE: 1;
    readonly CORRUPT: 2;
};
declare type AlarmType = (typeof AlarmType)[keyof typeof AlarmType];
declare interface AnyCodec {
    readonly name: string;
    readonly fields: Readonly<Record<string, Field | readonly [
        Field
    ]>>;
}
export declare interface Attempt {
    readonly method: string;
    readonly endpoint: string;
}
export declare type Bytes = string | Uint8Array;
export declare interface CacheChange {
    readonly key: Uint8Array;
    readonly kv: KeyValue | undefined;
}
export declare type CallKind = "read" | "write" | "once";
export declare type CallMetadata = Readonly<Record<string, string>>;
export declare interface CallOptions {
    readonly timeoutMs?: number;
    readonly signal?: AbortSignal;
}
export declare interface CancellableCall {
    cancel(): void;
}
declare interface Candidate {
    readonly key: Uint8Array;
    readonly token: number;
}
declare class Candidates {
    #private;
    constructor(connection: Connection, watches: Watches);
    get environment(): ClientEnvironment;
    enter(wish: Wish, signal: AbortSignal, onQueued?: () => void): Promise<Entry>;
    tryEnter(wish: Wish, signal: AbortSignal): Promise<Entry | undefined>;
    first(name: Uint8Array, signal?: AbortSignal): Promise<Found>;
    withdraw({ place, token }: Entry): Promise<void>;
}
export declare interface Channel {
    connect(): boolean;
    readonly isUnreachable: boolean;
    trouble?(): Promise<string | undefined>;
    unary(path: string, request: Uint8Array, deadlineMs: number, done: (error: RpcError | undefined, response: Uint8Array | undefined) => void, metadata?: CallMetadata): CancellableCall;
    stream(path: string, needsLeader: boolean, handlers: ChannelStreamHandlers, metadata?: CallMetadata): ChannelStream;
    close(): void;
}
export declare interface ChannelSettings {
    readonly tls?: TlsOptions | undefined;
    readonly keepaliveTimeMs: number;
    readonly keepaliveTimeoutMs: number;
    readonly connectTimeoutMs: number;
}
export declare interface ChannelStream {
    send(message: Uint8Array): void;
    finish(): void;
    pause(): void;
    resume(): void;
    cancel(): void;
}
export declare interface ChannelStreamHandlers {
    readonly onMessage: (message: Uint8Array) => void;
    readonly onEnd: (error: RpcError | undefined) => void;
}
export declare class Client extends Keys {
    #private;
    readonly lease: Leases;
    readonly maintenance: Maintenance;
    readonly cluster: Cluster;
    readonly users: Users;
    readonly roles: Roles;
    constructor(options: ConnectionOptions);
    call<Req, ReqInit, Res, ResInit>(method: MethodDescriptor<Req, ReqInit, Res, ResInit>, request: ReqInit, kind: CallKind, options?: CallOptions): Promise<Res>;
    close(): void;
    [Symbol.dispose](): void;
}
export declare interface ClientEnvironment {
    nowMs(): number;
    random(): number;
    after(delayMs: number, fn: () => void): ClientTimer;
    defer(fn: () => void): void;
    channel(address: string, settings: ChannelSettings, onChange: () => void): Channel;
}
declare interface ClientStream<ReqInit> {
    send(request: ReqInit): void;
    finish(): void;
    pause(): void;
    resume(): void;
    close(): void;
    distrust(): void;
}
export declare interface ClientTimer {
    cancel(): void;
}
export declare class Cluster {
    #private;
    constructor(connection: Connection);
    members(options?: CallOptions): Promise<Member[]>;
    add(peerURLs: readonly string[], options?: CallOptions & {
        readonly learner?: boolean;
    }): Promise<Member | undefined>;
    remove(id: bigint, options?: CallOptions): Promise<void>;
    update(id: bigint, peerURLs: readonly string[], options?: CallOptions): Promise<void>;
    promote(id: bigint, options?: CallOptions): Promise<void>;
}
export declare const Code: {
    readonly ok: 0;
    readonly canceled: 1;
    readonly unknown: 2;
    readonly invalidArgument: 3;
    readonly deadlineExceeded: 4;
    readonly notFound: 5;
    readonly alreadyExists: 6;
    readonly permissionDenied: 7;
    readonly resourceExhausted: 8;
    readonly failedPrecondition: 9;
    readonly aborted: 10;
    readonly outOfRange: 11;
    readonly unimplemented: 12;
    readonly internal: 13;
    readonly unavailable: 14;
    readonly dataLoss: 15;
    readonly unauthenticated: 16;
};
export declare type Code = (typeof Code)[keyof typeof Code];
declare interface Codec<T, I = T> extends AnyCodec {
    empty(): T;
    encode(m: I): Uint8Array;
    encodeTo(m: I, w: Writer): Writer;
    decode(bytes: Uint8Array): T;
    decodeFrom(r: Reader, end: number): T;
}
declare interface CompareInit {
    result?: CompareResult | undefined;
    target?: CompareTarget | undefined;
    key?: Uint8Array | undefined;
    version?: number | undefined;
    createRevision?: number | undefined;
    modRevision?: number | undefined;
    value?: Uint8Array | undefined;
    lease?: bigint | undefined;
    rangeEnd?: Uint8Array | undefined;
}
declare const CompareResult: {
    readonly EQUAL: 0;
    readonly GREATER: 1;
    readonly LESS: 2;
    readonly NOT_EQUAL: 3;
};
declare type CompareResult = (typeof CompareResult)[keyof typeof CompareResult];
declare const CompareTarget: {
    readonly VERSION: 0;
    readonly CREATE: 1;
    readonly MOD: 2;
    readonly VALUE: 3;
    readonly LEASE: 4;
};
declare type CompareTarget = (typeof CompareTarget)[keyof typeof CompareTarget];
declare interface Connection {
    readonly environment: ClientEnvironment;
    readonly closed: boolean;
    unary<Req, ReqInit, Res, ResInit>(method: MethodDescriptor<Req, ReqInit, Res, ResInit>, request: ReqInit, kind: CallKind, options?: UnaryOptions, onUncertain?: () => void): Promise<Res>;
    stream<Req, ReqInit, Res, ResInit>(method: MethodDescriptor<Req, ReqInit, Res, ResInit>, handlers: StreamHandlers<Res>, signal?: AbortSignal): Promise<ClientStream<ReqInit>>;
}
export declare interface ConnectionOptions {
    readonly endpoints: readonly string[];
    readonly tls?: TlsOptions;
    readonly credentials?: Credentials;
    readonly callTimeoutMs?: number;
    readonly connectTimeoutMs?: number;
    readonly keepaliveTimeMs?: number;
    readonly keepaliveTimeoutMs?: number;
    readonly retryWrites?: boolean;
    readonly pipelining?: boolean;
    readonly routing?: boolean;
    readonly onAttempt?: (attempt: Attempt) => ((error: RpcError | undefined) => void) | undefined;
    readonly environment?: ClientEnvironment;
}
export declare interface Credentials {
    readonly username: string;
    readonly password: string;
}
export declare interface DeleteOptions extends WriteOptions {
    readonly prevKv?: boolean;
}
declare interface DeleteRangeRequestInit {
    key?: Uint8Array | undefined;
    rangeEnd?: Uint8Array | undefined;
    prevKv?: boolean | undefined;
}
declare interface DeleteRangeResponse {
    header: ResponseHeader | undefined;
    deleted: number;
    prevKvs: KeyValue[];
}
declare const DeleteRangeResponse: Codec<DeleteRangeResponse, DeleteRangeResponseInit>;
declare interface DeleteRangeResponseInit {
    header?: ResponseHeaderInit | undefined;
    deleted?: number | undefined;
    prevKvs?: readonly KeyValueInit[] | undefined;
}
declare interface DowngradeInfo {
    enabled: boolean;
    targetVersion: string;
}
declare const DowngradeInfo: Codec<DowngradeInfo, DowngradeInfoInit>;
declare interface DowngradeInfoInit {
    enabled?: boolean | undefined;
    targetVersion?: string | undefined;
}
export declare class Elections {
    #private;
    constructor(connection: Connection, candidates: Candidates, watches: Watches);
    campaign(name: Bytes, value: Bytes, session: Session, options?: WaitOptions): Promise<Leadership>;
    leader(name: Bytes): Promise<KeyValue | undefined>;
    observe(name: Bytes, options?: {
        readonly signal?: AbortSignal;
    }): AsyncGenerator<KeyValue>;
    observations(name: Bytes, options?: {
        readonly signal?: AbortSignal;
    }): AsyncGenerator<{
        readonly kv: KeyValue;
        readonly header: ResponseHeader | undefined;
    }>;
}
declare interface Entry extends Candidate {
    readonly isOld: boolean;
    readonly place: Place;
}
declare interface Event_2 {
    type: EventType;
    kv: KeyValue | undefined;
    prevKv: KeyValue | undefined;
}
declare const Event_2: Codec<Event_2, EventInit>;
export { Event_2 as Event };
declare interface EventInit {
    type?: EventType | undefined;
    kv?: KeyValueInit | undefined;
    prevKv?: KeyValueInit | undefined;
}
export declare const EventType: {
    readonly PUT: 0;
    readonly DELETE: 1;
};
export declare type EventType = (typeof EventType)[keyof typeof EventType];
export declare class Fence {
    #private;
    constructor(largest?: Iterable<readonly [
        name: string,
        token: number
    ]>);
    check(name: string, token: number): void;
    forget(name: string): void;
    [Symbol.iterator](): Iterator<[
        name: string,
        token: number
    ]>;
}
declare type Field = "bytes" | "string" | "bool" | "number" | "bigint" | Readonly<Record<string, number>> | (() => AnyCodec);
declare const FilterType: {
    readonly NOPUT: 0;
    readonly NODELETE: 1;
};
declare type FilterType = (typeof FilterType)[keyof typeof FilterType];
export declare interface Followed {
    readonly kvs: readonly KeyValue[];
    readonly revision: number;
    readonly watch: Watcher;
}
declare interface Found {
    readonly kv: KeyValue | undefined;
    readonly revision: number;
    readonly header: ResponseHeader | undefined;
}
export declare const FROM_KEY: Uint8Array;
export declare interface GetOptions extends ReadOptions {
    readonly revision?: number;
    readonly serializable?: boolean;
    readonly keysOnly?: boolean;
}
declare interface Granted {
    readonly id: bigint;
    readonly ttlSeconds: number;
    readonly graceMs?: number | undefined;
    readonly isAdopted?: boolean;
    readonly isGuarded?: boolean | undefined;
}
declare interface HashKVResponse {
    header: ResponseHeader | undefined;
    hash: number;
    compactRevision: number;
    hashRevision: number;
}
declare const HashKVResponse: Codec<HashKVResponse, HashKVResponseInit>;
declare interface HashKVResponseInit {
    header?: ResponseHeaderInit | undefined;
    hash?: number | undefined;
    compactRevision?: number | undefined;
    hashRevision?: number | undefined;
}
export declare abstract class Held {
    #private;
    readonly key: Uint8Array;
    readonly token: number;
    constructor(candidates: Candidates, entry: Entry, session: Session);
    get signal(): AbortSignal;
    get held(): boolean;
    guard(): CompareInit;
    protected get lease(): bigint;
    protected giveUp(): Promise<void>;
}
export declare class HeldLock extends Held {
    release(): Promise<void>;
    [Symbol.asyncDispose](): Promise<void>;
}
export declare function jsonOf<T = unknown>(bytes: Uint8Array): T;
declare class KeepAlives {
    #private;
    constructor(connection: Connection, openStream: RenewalLine);
    add(lease: KeptLease): void;
    remove(lease: KeptLease): void;
    close(): void;
}
declare interface KeptLease {
    readonly lease: bigint;
    readonly ttlSeconds: number;
    readonly graceMs?: number | undefined;
    renewed(sentAtMs: number, ttlSeconds: number): void;
    gone(): void;
    disconnected(): void;
}
declare interface KeyRange {
    readonly key: Uint8Array;
    readonly rangeEnd: Uint8Array;
}
export declare class Keys {
    #private;
    readonly kv: Kv;
    readonly watch: Watches;
    readonly lock: Locks;
    readonly semaphore: Semaphores;
    readonly election: Elections;
    constructor(connection: Connection);
    namespace(prefix: Bytes): Keys;
    atomically<T>(action: (attempt: StmAttempt) => Promise<T> | T, options?: StmOptions): Promise<T>;
    snapshotThenWatch(prefix: Bytes, options?: {
        readonly signal?: AbortSignal;
    }): Promise<Followed>;
    cache(prefix: Bytes): Promise<NearCache>;
    close(): void;
}
export declare type KeysOfPermission = {
    readonly key: Bytes;
    readonly rangeEnd?: Bytes;
} | {
    readonly prefix: Bytes;
};
export declare interface KeyValue {
    key: Uint8Array;
    createRevision: number;
    modRevision: number;
    version: number;
    value: Uint8Array;
    lease: bigint;
}
export declare const KeyValue: Codec<KeyValue, KeyValueInit>;
declare interface KeyValueInit {
    key?: Uint8Array | undefined;
    createRevision?: number | undefined;
    modRevision?: number | undefined;
    version?: number | undefined;
    value?: Uint8Array | undefined;
    lease?: bigint | undefined;
}
export declare class Kv {
    #private;
    constructor(connection: Connection);
    get(key: Bytes, options?: GetOptions): Promise<KeyValue | undefined>;
    getText(key: Bytes, options?: GetOptions): Promise<string | undefined>;
    getJson<T = unknown>(key: Bytes, options?: GetOptions): Promise<T | undefined>;
    range(key: Bytes, end: Bytes, options?: RangeOptions): Promise<RangeResponse>;
    prefix(prefix: Bytes, options?: RangeOptions): Promise<RangeResponse>;
    from(key: Bytes, options?: RangeOptions): Promise<RangeResponse>;
    scan(prefix: Bytes, options?: GetOptions & {
        readonly pageKeys?: number;
    }): AsyncGenerator<KeyValue>;
    put(key: Bytes, value: Bytes, options?: PutOptions): Promise<{
        revision: number;
        prevKv: KeyValue | undefined;
    }>;
    putJson(key: Bytes, value: unknown, options?: PutOptions): Promise<{
        revision: number;
        prevKv: KeyValue | undefined;
    }>;
    delete(key: Bytes, options?: DeleteOptions): Promise<{
        revision: number;
        deleted: number;
        prevKvs: KeyValue[];
    }>;
    deleteRange(key: Bytes, end: Bytes, options?: DeleteOptions): Promise<{
        revision: number;
        deleted: number;
        prevKvs: KeyValue[];
    }>;
    deletePrefix(prefix: Bytes, options?: DeleteOptions): Promise<{
        revision: number;
        deleted: number;
        prevKvs: KeyValue[];
    }>;
    txn(): Txn;
    compact(revision: number, options?: CallOptions & {
        readonly physical?: boolean;
    }): Promise<void>;
}
export declare class Leadership extends Held {
    #private;
    constructor(connection: Connection, candidates: Candidates, entry: Entry, session: Session);
    proclaim(value: Bytes): Promise<void>;
    resign(): Promise<void>;
    [Symbol.asyncDispose](): Promise<void>;
}
declare interface LeaseKeepAliveResponse {
    header: ResponseHeader | undefined;
    ID: bigint;
    TTL: number;
}
declare const LeaseKeepAliveResponse: Codec<LeaseKeepAliveResponse, LeaseKeepAliveResponseInit>;
declare interface LeaseKeepAliveResponseInit {
    header?: ResponseHeaderInit | undefined;
    ID?: bigint | undefined;
    TTL?: number | undefined;
}
export declare class Leases {
    #private;
    constructor(connection: Connection);
    grant(ttlSeconds: number, options?: CallOptions & {
        readonly id?: bigint;
    }): Promise<{
        id: bigint;
        ttlSeconds: number;
    }>;
    revoke(id: bigint, options?: CallOptions): Promise<void>;
    timeToLive(id: bigint, options?: CallOptions & {
        readonly keys?: boolean;
    }): Promise<{
        ttlSeconds: number;
        grantedTtlSeconds: number;
        keys: Uint8Array[];
    }>;
    list(options?: CallOptions): Promise<bigint[]>;
    keepAliveOnce(id: bigint, timeoutMs?: number): Promise<number>;
    renew(id: bigint, timeoutMs?: number): Promise<LeaseKeepAliveResponse>;
    session(ttlSeconds: number, options?: SessionOptions): Promise<Session>;
    close(): void;
}
export declare interface LockOptions extends WaitOptions {
    readonly shared?: boolean;
}
export declare class Locks {
    #private;
    constructor(candidates: Candidates);
    acquire(name: Bytes, session: Session, options?: LockOptions): Promise<HeldLock>;
    tryAcquire(name: Bytes, session: Session, options?: LockOptions): Promise<HeldLock | undefined>;
}
export declare class Maintenance {
    #private;
    constructor(connection: Connection);
    status(options?: CallOptions): Promise<StatusResponse>;
    hashKv(revision?: number, options?: CallOptions): Promise<HashKVResponse>;
    alarms(options?: CallOptions): Promise<AlarmMember[]>;
    disarm(alarm: AlarmMember, options?: CallOptions): Promise<AlarmMember[]>;
    defragment(options?: CallOptions): Promise<void>;
    moveLeader(to: bigint, options?: CallOptions): Promise<void>;
    snapshot(options?: {
        readonly signal?: AbortSignal;
    }): AsyncGenerator<Uint8Array>;
}
declare interface Member {
    ID: bigint;
    name: string;
    peerURLs: string[];
    clientURLs: string[];
    isLearner: boolean;
}
declare const Member: Codec<Member, MemberInit>;
declare interface MemberInit {
    ID?: bigint | undefined;
    name?: string | undefined;
    peerURLs?: readonly string[] | undefined;
    clientURLs?: readonly string[] | undefined;
    isLearner?: boolean | undefined;
}
declare interface MethodDescriptor<Req, ReqInit, Res, ResInit> {
    readonly path: string;
    readonly request: Codec<Req, ReqInit>;
    readonly response: Codec<Res, ResInit>;
    readonly requestStream: boolean;
    readonly responseStream: boolean;
}
export declare class NearCache implements Disposable {
    #private;
    private constructor();
    static open(connection: Connection, kv: Kv, watches: Watches, prefix: Bytes): Promise<NearCache>;
    get signal(): AbortSignal;
    get revision(): number;
    get size(): number;
    get(key: Bytes): KeyValue | undefined;
    values(): IterableIterator<KeyValue>;
    caughtUp(revision: number): Promise<void>;
    onChange(fn: (changes: readonly CacheChange[]) => void): () => void;
    close(): void;
    [Symbol.dispose](): void;
}
export declare const op: {
    get: (key: Bytes) => RequestOpInit;
    range: (key: Bytes, rangeEnd: Bytes) => RequestOpInit;
    put: (key: Bytes, value: Bytes, options?: {
        readonly lease?: bigint;
        readonly prevKv?: boolean;
    }) => RequestOpInit;
    delete: (key: Bytes, rangeEnd?: Bytes) => RequestOpInit;
    txn: (request: TxnRequestInit) => RequestOpInit;
};
export declare type Operator = "=" | "!=" | "<" | ">";
export declare interface Permission {
    permType: Type;
    key: Uint8Array;
    rangeEnd: Uint8Array;
}
export declare const Permission: Codec<Permission, PermissionInit>;
declare interface PermissionInit {
    permType?: Type | undefined;
    key?: Uint8Array | undefined;
    rangeEnd?: Uint8Array | undefined;
}
export declare type PermissionKind = keyof typeof TYPES;
declare interface Place extends Wish {
    readonly prefix: Uint8Array;
    readonly key: Uint8Array;
    uncertain: boolean;
    leaving: boolean;
    left: boolean;
}
export declare function prefixEnd(text: Bytes): Uint8Array;
export declare function prefixRange(prefix: Bytes): {
    key: Uint8Array;
    rangeEnd: Uint8Array;
};
export declare interface PutOptions extends WriteOptions {
    readonly ttlSeconds?: number;
    readonly lease?: bigint;
    readonly keepLease?: boolean;
    readonly keepValue?: boolean;
    readonly prevKv?: boolean;
}
declare interface PutRequestInit {
    key?: Uint8Array | undefined;
    value?: Uint8Array | undefined;
    lease?: bigint | undefined;
    prevKv?: boolean | undefined;
    ignoreValue?: boolean | undefined;
    ignoreLease?: boolean | undefined;
}
declare interface PutResponse {
    header: ResponseHeader | undefined;
    prevKv: KeyValue | undefined;
}
declare const PutResponse: Codec<PutResponse, PutResponseInit>;
declare interface PutResponseInit {
    header?: ResponseHeaderInit | undefined;
    prevKv?: KeyValueInit | undefined;
}
export declare interface RangeOptions extends GetOptions {
    readonly limit?: number;
    readonly countOnly?: boolean;
    readonly sortBy?: keyof typeof SortTarget;
    readonly order?: "ascend" | "descend";
    readonly minModRevision?: number;
    readonly maxModRevision?: number;
    readonly minCreateRevision?: number;
    readonly maxCreateRevision?: number;
}
declare interface RangeRequestInit {
    key?: Uint8Array | undefined;
    rangeEnd?: Uint8Array | undefined;
    limit?: number | undefined;
    revision?: number | undefined;
    sortOrder?: SortOrder | undefined;
    sortTarget?: SortTarget | undefined;
    serializable?: boolean | undefined;
    keysOnly?: boolean | undefined;
    countOnly?: boolean | undefined;
    minModRevision?: number | undefined;
    maxModRevision?: number | undefined;
    minCreateRevision?: number | undefined;
    maxCreateRevision?: number | undefined;
}
declare interface RangeResponse {
    header: ResponseHeader | undefined;
    kvs: KeyValue[];
    more: boolean;
    count: number;
}
declare const RangeResponse: Codec<RangeResponse, RangeResponseInit>;
declare interface RangeResponseInit {
    header?: ResponseHeaderInit | undefined;
    kvs?: readonly KeyValueInit[] | undefined;
    more?: boolean | undefined;
    count?: number | undefined;
}
declare const Reader: typeof protobuf_2.Reader;
declare type Reader = protobuf_2.Reader;
export declare interface ReadOptions extends CallOptions {
    readonly maxStalenessMs?: number;
}
declare interface RenewalHandlers {
    readonly onAnswer: (lease: bigint, ttlSeconds: number) => void;
    readonly onEnd: (error: RpcError | undefined) => void;
}
declare type RenewalLine = (connection: Connection, handlers: RenewalHandlers, signal: AbortSignal) => Promise<RenewalStream>;
declare interface RenewalStream {
    renew(lease: Pick<KeptLease, "lease" | "graceMs">): void;
    distrust(): void;
    leave(): void;
}
declare interface RequestOpInit {
    requestRange?: RangeRequestInit | undefined;
    requestPut?: PutRequestInit | undefined;
    requestDeleteRange?: DeleteRangeRequestInit | undefined;
    requestTxn?: TxnRequestInit | undefined;
}
declare interface ResponseHeader {
    clusterId: bigint;
    memberId: bigint;
    revision: number;
    raftTerm: number;
}
declare const ResponseHeader: Codec<ResponseHeader, ResponseHeaderInit>;
declare interface ResponseHeaderInit {
    clusterId?: bigint | undefined;
    memberId?: bigint | undefined;
    revision?: number | undefined;
    raftTerm?: number | undefined;
}
declare interface ResponseOp {
    responseRange: RangeResponse | undefined;
    responsePut: PutResponse | undefined;
    responseDeleteRange: DeleteRangeResponse | undefined;
    responseTxn: TxnResponse | undefined;
}
declare const ResponseOp: Codec<ResponseOp, ResponseOpInit>;
declare interface ResponseOpInit {
    responseRange?: RangeResponseInit | undefined;
    responsePut?: PutResponseInit | undefined;
    responseDeleteRange?: DeleteRangeResponseInit | undefined;
    responseTxn?: TxnResponseInit | undefined;
}
export declare class Roles extends Administration {
    add(name: string, options?: CallOptions): Promise<void>;
    permissions(name: string, options?: CallOptions): Promise<Permission[]>;
    list(options?: CallOptions): Promise<string[]>;
    delete(name: string, options?: CallOptions): Promise<void>;
    grant(name: string, kind: PermissionKind, keys: KeysOfPermission, options?: CallOptions): Promise<void>;
    revoke(name: string, keys: KeysOfPermission, options?: CallOptions): Promise<void>;
}
export declare class RpcError extends Error {
    readonly name = "RpcError";
    readonly code: Code;
    readonly retryable: boolean;
    constructor(code: Code, message: string, retryable?: boolean, options?: ErrorOptions);
    get retryAfterMs(): number | undefined;
}
export declare class Semaphores {
    #private;
    constructor(candidates: Candidates);
    acquire(name: Bytes, count: number, session: Session, options?: WaitOptions): Promise<HeldLock>;
    tryAcquire(name: Bytes, count: number, session: Session, options?: WaitOptions): Promise<HeldLock | undefined>;
}
export declare class Session {
    #private;
    readonly lease: bigint;
    readonly graceMs: number | undefined;
    constructor(connection: Connection, keepAlives: KeepAlives, granted: Granted, sentAtMs: number, onOver: (session: Session) => void);
    get ttlSeconds(): number;
    get signal(): AbortSignal;
    get alive(): boolean;
    renewed(sentAtMs: number, ttlSeconds: number): void;
    disconnected(): void;
    gone(): void;
    close(): Promise<void>;
    abandon(): void;
    [Symbol.asyncDispose](): Promise<void>;
}
declare interface SessionOptions extends CallOptions {
    readonly lease?: bigint;
    readonly graceMs?: number;
    readonly guarded?: boolean;
}
declare const SortOrder: {
    readonly NONE: 0;
    readonly ASCEND: 1;
    readonly DESCEND: 2;
};
declare type SortOrder = (typeof SortOrder)[keyof typeof SortOrder];
declare const SortTarget: {
    readonly KEY: 0;
    readonly VERSION: 1;
    readonly CREATE: 2;
    readonly MOD: 3;
    readonly VALUE: 4;
};
declare type SortTarget = (typeof SortTarget)[keyof typeof SortTarget];
declare interface StatusResponse {
    header: ResponseHeader | undefined;
    version: string;
    dbSize: number;
    leader: bigint;
    raftIndex: number;
    raftTerm: number;
    raftAppliedIndex: number;
    errors: string[];
    dbSizeInUse: number;
    isLearner: boolean;
    storageVersion: string;
    dbSizeQuota: number;
    downgradeInfo: DowngradeInfo | undefined;
}
declare const StatusResponse: Codec<StatusResponse, StatusResponseInit>;
declare interface StatusResponseInit {
    header?: ResponseHeaderInit | undefined;
    version?: string | undefined;
    dbSize?: number | undefined;
    leader?: bigint | undefined;
    raftIndex?: number | undefined;
    raftTerm?: number | undefined;
    raftAppliedIndex?: number | undefined;
    errors?: readonly string[] | undefined;
    dbSizeInUse?: number | undefined;
    isLearner?: boolean | undefined;
    storageVersion?: string | undefined;
    dbSizeQuota?: number | undefined;
    downgradeInfo?: DowngradeInfoInit | undefined;
}
export declare class StmAttempt {
    #private;
    constructor(kv: Kv, options: CallOptions);
    get(key: Bytes): Promise<Uint8Array | undefined>;
    put(key: Bytes, value: Bytes): void;
    delete(key: Bytes): void;
    commit(): Promise<boolean>;
}
export declare interface StmOptions extends CallOptions {
    readonly attemptsMax?: number;
}
declare interface StreamHandlers<Res> {
    readonly onMessage: (message: Res) => void;
    readonly onEnd: (error: RpcError | undefined) => void;
}
export declare function textOf(bytes: Uint8Array): string;
export declare interface TlsOptions {
    readonly ca?: string | Uint8Array;
    readonly cert?: string | Uint8Array;
    readonly key?: string | Uint8Array;
    readonly serverName?: string;
    readonly insecureSkipVerify?: boolean;
}
export declare class Txn {
    #private;
    constructor(connection: Connection);
    if(...compare: CompareInit[]): this;
    do(...ops: RequestOpInit[]): this;
    else(...ops: RequestOpInit[]): this;
    get request(): TxnRequestInit;
    commit(options?: ReadOptions & WriteOptions): Promise<TxnResponse>;
}
declare interface TxnRequestInit {
    compare?: readonly CompareInit[] | undefined;
    success?: readonly RequestOpInit[] | undefined;
    failure?: readonly RequestOpInit[] | undefined;
}
declare interface TxnResponse {
    header: ResponseHeader | undefined;
    succeeded: boolean;
    responses: ResponseOp[];
}
declare const TxnResponse: Codec<TxnResponse, TxnResponseInit>;
declare interface TxnResponseInit {
    header?: ResponseHeaderInit | undefined;
    succeeded?: boolean | undefined;
    responses?: readonly ResponseOpInit[] | undefined;
}
declare const Type: {
    readonly READ: 0;
    readonly WRITE: 1;
    readonly READWRITE: 2;
};
declare type Type = (typeof Type)[keyof typeof Type];
declare const TYPES: {
    readonly read: 0;
    readonly write: 1;
    readonly readwrite: 2;
};
declare interface UnaryOptions extends WriteOptions {
    readonly metadata?: CallMetadata | undefined;
}
export declare class Users extends Administration {
    enable(options?: CallOptions): Promise<void>;
    disable(options?: CallOptions): Promise<void>;
    isEnabled(options?: CallOptions): Promise<boolean>;
    add(name: string, password?: string, options?: CallOptions): Promise<void>;
    roles(name: string, options?: CallOptions): Promise<string[]>;
    list(options?: CallOptions): Promise<string[]>;
    delete(name: string, options?: CallOptions): Promise<void>;
    changePassword(name: string, password: string, options?: CallOptions): Promise<void>;
    grantRole(user: string, role: string, options?: CallOptions): Promise<void>;
    revokeRole(user: string, role: string, options?: CallOptions): Promise<void>;
}
export declare interface WaitOptions {
    readonly timeoutMs?: number;
    readonly signal?: AbortSignal;
    readonly onQueued?: () => void;
}
export declare interface WatchBatch {
    readonly revision: number;
    readonly events: readonly Event_2[];
    readonly header: ResponseHeader | undefined;
}
export declare class WatchCompactedError extends RpcError {
    readonly compactRevision: number;
    readonly header: ResponseHeader | undefined;
    constructor(compactRevision: number, header?: ResponseHeader);
}
declare interface WatchCreateRequestInit {
    key?: Uint8Array | undefined;
    rangeEnd?: Uint8Array | undefined;
    startRevision?: number | undefined;
    progressNotify?: boolean | undefined;
    filters?: readonly FilterType[] | undefined;
    prevKv?: boolean | undefined;
    watchId?: number | undefined;
    fragment?: boolean | undefined;
}
export declare class Watcher implements AsyncIterable<WatchBatch> {
    #private;
    readonly request: WatchCreateRequestInit;
    readonly ready: Promise<void>;
    constructor(owner: WatchOwner, request: WatchCreateRequestInit);
    get nextRevision(): number;
    get isSuspended(): boolean;
    receive(response: WatchResponse): boolean;
    progressed(header: ResponseHeader | undefined): void;
    interrupted(): void;
    onFinish(fn: () => void): void;
    finish(reason: RpcError | "closed"): void;
    requestProgress(): void;
    close(): void;
    [Symbol.asyncIterator](): AsyncGenerator<WatchBatch>;
}
export declare class Watches {
    #private;
    constructor(connection: Connection);
    key(key: Bytes, options?: WatchOptions): Watcher;
    prefix(prefix: Bytes, options?: WatchOptions): Watcher;
    range(key: Bytes, end: Bytes, options?: WatchOptions): Watcher;
    close(): void;
}
export declare interface WatchOptions {
    readonly startRevision?: number;
    readonly prevKv?: boolean;
    readonly ignorePuts?: boolean;
    readonly ignoreDeletes?: boolean;
    readonly progressNotify?: boolean;
    readonly signal?: AbortSignal;
}
declare interface WatchOwner {
    suspend(watcher: Watcher): void;
    restart(watcher: Watcher): void;
    remove(watcher: Watcher): void;
    requestProgress(): void;
}
declare interface WatchResponse {
    header: ResponseHeader | undefined;
    watchId: number;
    created: boolean;
    canceled: boolean;
    compactRevision: number;
    cancelReason: string;
    fragment: boolean;
    events: Event_2[];
}
declare const WatchResponse: Codec<WatchResponse, WatchResponseInit>;
declare interface WatchResponseInit {
    header?: ResponseHeaderInit | undefined;
    watchId?: number | undefined;
    created?: boolean | undefined;
    canceled?: boolean | undefined;
    compactRevision?: number | undefined;
    cancelReason?: string | undefined;
    fragment?: boolean | undefined;
    events?: readonly EventInit[] | undefined;
}
export declare const when: {
    value: (key: Bytes, operator: Operator, value: Bytes) => CompareInit;
    version: (key: Bytes, operator: Operator, version: number) => CompareInit;
    createRevision: (key: Bytes, operator: Operator, createRevision: number) => CompareInit;
    modRevision: (key: Bytes, operator: Operator, modRevision: number) => CompareInit;
    lease: (key: Bytes, operator: Operator, lease: bigint) => CompareInit;
    held: (holder: {
        readonly key: Bytes;
        readonly token: number;
    }) => CompareInit;
    all: (compare: CompareInit, end: Bytes) => CompareInit;
    exists: (key: Bytes) => CompareInit;
    missing: (key: Bytes) => CompareInit;
};
declare interface Wish {
    readonly name: Uint8Array;
    readonly value: Uint8Array;
    readonly session: Session;
    readonly admission: Admission;
}
export declare interface WriteOptions extends CallOptions {
    readonly idempotencyKey?: string;
}
declare const Writer: typeof protobuf_2.Writer;
declare type Writer = protobuf_2.Writer;
export {};
