import { default as protobuf_2 } from "protobufjs/minimal.js";
declare interface Abandoned {
    readonly id: bigint;
    readonly renewal: number;
    readonly graceMs: number;
    readonly run?: Run | undefined;
}
declare interface AbandonedRange {
    after: number;
    until: number;
}
declare const AbandonedRange: Codec<AbandonedRange, AbandonedRangeInit>;
declare interface AbandonedRangeInit {
    after?: number | undefined;
    until?: number | undefined;
}
declare class AbandonedRevisions {
    ranges: readonly AbandonedRange[];
    load(state: GroupState): void;
    store(batch: StateBatch, ranges: readonly AbandonedRange[]): void;
    next(revision: number): number;
    check(revision: number): void;
    before(revision: number, count: number): number;
}
declare type AbandonedView = Readonly<Omit<AbandonedRevisions, "load" | "store">>;
declare type Access = "read" | "write";
declare class Account {
    bytes: number;
    holds: number;
    readonly growing: Set<Waiter>;
    readonly arriving: Set<Waiter>;
    progress: number;
    receiving: number;
    writing: number;
    tickBytes: number;
    tickReadBytes: number;
    stallTimer: Timer | undefined;
    readonly isRestricted: boolean;
    constructor(isRestricted: boolean);
}
declare interface Acknowledged {
    group: number;
    term: number;
    index: number;
}
declare const Acknowledged: Codec<Acknowledged, AcknowledgedInit>;
declare interface AcknowledgedInit {
    group?: number | undefined;
    term?: number | undefined;
    index?: number | undefined;
}
declare interface AddRequest {
    key: Uint8Array;
    delta: bigint;
    sumMin: bigint | undefined;
    sumMax: bigint | undefined;
}
declare const AddRequest: Codec<AddRequest, AddRequestInit>;
declare interface AddRequestInit {
    key?: Uint8Array | undefined;
    delta?: bigint | undefined;
    sumMin?: bigint | undefined;
    sumMax?: bigint | undefined;
}
declare interface AddResponse {
    header: ResponseHeader | undefined;
    sum: bigint;
}
declare const AddResponse: Codec<AddResponse, AddResponseInit>;
declare interface AddResponseInit {
    header?: ResponseHeaderInit | undefined;
    sum?: bigint | undefined;
}
declare class Admission {
    #private;
    constructor(options: AdmissionOptions);
    get lineage(): Lineage;
    get place(): PlaceCheck | undefined;
    get isClosed(): boolean;
    get saving(): Promise<boolean> | undefined;
    onChange(fn: () => void): void;
    prepare(): Promise<void>;
    close(): Promise<void>;
    describe(to: NodeId): PeerLineageInit;
    fits(peer: PeerLineage | undefined): boolean;
    examine(peer: PeerLineage | undefined): string | undefined;
    merge(peer: PeerLineage | undefined): void;
    applied(incarnation: bigint, clusterVersion: number): void;
}
declare interface AdmissionOptions {
    readonly self: NodeId;
    readonly dataDir: string;
    readonly recorded: Lineage | undefined;
    readonly replicas: Replicas;
    readonly runtime: Pick<Runtime, "clock" | "logger" | "random">;
    readonly ask: () => Promise<readonly MemberReport[]>;
    readonly save: (lineage: Lineage) => Promise<void>;
    readonly markRefused: () => Promise<void>;
    readonly place?: PlaceCheck;
    readonly beforeStart?: () => Promise<void>;
    readonly written?: () => Promise<unknown>;
    readonly fail: (error: unknown) => void;
}
declare const AlarmAction: {
    readonly GET: 0;
    readonly ACTIVATE: 1;
    readonly DEACTIVATE: 2;
};
declare type AlarmAction = (typeof AlarmAction)[keyof typeof AlarmAction];
declare interface AlarmMember {
    memberID: bigint;
    alarm: AlarmType;
}
declare const AlarmMember: Codec<AlarmMember, AlarmMemberInit>;
declare interface AlarmMemberInit {
    memberID?: bigint | undefined;
    alarm?: AlarmType | undefined;
}
declare interface AlarmRequest {
    action: AlarmAction;
    memberID: bigint;
    alarm: AlarmType;
}
declare const AlarmRequest: Codec<AlarmRequest, AlarmRequestInit>;
declare interface AlarmRequestInit {
    action?: AlarmAction | undefined;
    memberID?: bigint | undefined;
    alarm?: AlarmType | undefined;
}
declare const AlarmType: {
    readonly NONE: 0;
    readonly NOSPACE: 1;
    readonly CORRUPT: 2;
};
declare type AlarmType = (typeof AlarmType)[keyof typeof AlarmType];
declare interface Answer {
    number: number;
    fingerprint: number;
    kind: number;
    revision: number;
    response: Uint8Array;
    copied: number;
    responseDropped: boolean;
}
declare const Answer: Codec<Answer, AnswerInit>;
declare interface AnswerInit {
    number?: number | undefined;
    fingerprint?: number | undefined;
    kind?: number | undefined;
    revision?: number | undefined;
    response?: Uint8Array | undefined;
    copied?: number | undefined;
    responseDropped?: boolean | undefined;
}
declare interface AnyCodec {
    readonly name: string;
    readonly fields: Readonly<Record<string, Field | readonly [
        Field
    ]>>;
}
declare interface Applying {
    readonly index: number;
    readonly resolve: () => void;
    readonly reject: (error: Error) => void;
    readonly heldUp?: ((entries: readonly Entry_2[]) => void) | undefined;
}
declare interface ApplyResult {
    readonly index: number;
    readonly term: number;
    readonly revision: number;
    readonly error: RpcError | undefined;
    readonly response: {
        readonly kind: "put";
        readonly put: PutResponse;
    } | {
        readonly kind: "deleteRange";
        readonly deleteRange: DeleteRangeResponse;
        readonly hasDeferredReads?: true;
    } | {
        readonly kind: "txn";
        readonly txn: TxnResponse;
        readonly hasDeferredReads?: true;
    } | {
        readonly kind: "compact";
        readonly physical: Promise<void>;
    } | {
        readonly kind: "leaseGrant";
        readonly id: bigint;
        readonly ttlSeconds: number;
    } | {
        readonly kind: "leaseRevoke";
        readonly revoking: LeaseLife | undefined;
    } | {
        readonly kind: "alarm";
        readonly alarms: AlarmMember[];
    } | {
        readonly kind: "none";
    };
}
declare class Attacher {
    #private;
    constructor(router: Router, runtime: Pick<Runtime, "clock" | "timers">);
    readonly propose: (group: GroupHandle, kind: CommandKind, payload: Uint8Array, leases: readonly bigint[], timeoutMs?: number, fence?: number) => Promise<ApplyResult>;
    readonly attempt: <T extends Attempted>(wanted: readonly Attachment[], timeoutMs: number, write: (timeoutMs: number) => Promise<T>) => Promise<T>;
}
declare interface Attachment {
    readonly group: GroupHandle;
    readonly leases: readonly bigint[];
}
declare interface Attachments {
    attach(id: bigint, name: string): void;
    detach(id: bigint, name: string): void;
}
declare interface Attempted {
    readonly error: RpcError | undefined;
}
declare class Auth {
    #private;
    enabled: boolean;
    constructor(options: AuthOptions);
    serve(open: OpenCalls): void;
    checkPermit(): void;
    identify({ metadata, commonName }: Identity): Principal;
    now({ user }: Principal): Principal | undefined;
    reauthorize(context: CallContext & Partial<Reauthorizable>): Principal | undefined;
    requesterOf(context: CallContext): Requester;
    callerOf(context: CallContext): Caller;
    authenticate(name: string, password: string, isWanted?: () => boolean): Promise<string>;
    read(): Promise<UserTableView>;
    enable(requester?: Requester): Promise<void>;
    hashOf({ password, hashedPassword }: {
        password: string;
        hashedPassword: string;
    }): Promise<string>;
    change(action: UserAction, change: Omit<UserChangeInit, "action">, applied?: () => void, requester?: Requester): Promise<void>;
    raiseFences(): Promise<void>;
    close(): void;
}
declare interface AuthOptions {
    readonly system: GroupHandle;
    readonly partitions?: Partitions;
    readonly self: NodeId;
    readonly clusterId: bigint;
    readonly config: Pick<NodeConfig, "electionMs" | "authToken" | "clientTls" | "snapshotFormat">;
    readonly runtime: Pick<Runtime, "clock" | "timers" | "random" | "scrypt" | "verifyBcrypt" | "hashBcrypt" | "logger">;
}
export declare type AutoCompaction = {
    readonly mode: "off";
} | {
    readonly mode: "periodic";
    readonly retentionMs: number;
} | {
    readonly mode: "revision";
    readonly retention: number;
};
declare interface BaseState {
    readonly revision: number;
    readonly compactRevision: number;
    current(key: string, isReplaced?: boolean): Current | null;
    acceptsLease(id: bigint, key: string): boolean;
}
declare interface BasicDisk extends Pick<Disk, "hasStore" | "removeStore" | "exists" | "writeFile" | "readFile" | "remove" | "usedBytes"> {
    openStore(path: string, options?: StoreOptions): Promise<BasicStore>;
    openLog(path: string, replay: (data: Uint8Array, batch: number) => void): Promise<BasicLog>;
}
declare type BasicLog = Omit<DiskLog, "retire">;
export declare interface BasicRuntime extends Omit<Runtime, "disk"> {
    readonly disk: BasicDisk;
}
declare interface BasicSnapshot extends Pick<StoreSnapshot, "iterate" | "close"> {
    getSync(key: Uint8Array): Uint8Array | undefined;
}
declare interface BasicStore extends Omit<OrderedStore, "snapshot" | "files"> {
    snapshot(): BasicSnapshot;
}
declare interface Beat {
    leading: number;
    leaving: boolean;
    leadsCount: number;
    leadsDigest: number;
    followsCount: number;
    followsDigest: number;
    busy: number;
    disk: number;
}
declare const Beat: Codec<Beat, BeatInit>;
declare interface BeatInit {
    leading?: number | undefined;
    leaving?: boolean | undefined;
    leadsCount?: number | undefined;
    leadsDigest?: number | undefined;
    followsCount?: number | undefined;
    followsDigest?: number | undefined;
    busy?: number | undefined;
    disk?: number | undefined;
}
declare interface BlockFiles {
    append(file: string, at: BlockPlace, blocks: readonly Uint8Array[]): Promise<void>;
    readSync(run: BlockRun): Buffer[];
    read(runs: readonly BlockRun[]): Promise<Buffer[][]>;
    list(): Promise<string[]>;
    remove(files: readonly string[]): Promise<void>;
    declare(file: string, end: BlockPlace): void;
    hasOldKey(run: BlockRun): boolean;
    readonly isEncrypted?: boolean | undefined;
}
declare interface BlockPlace {
    readonly number: number;
    readonly offset: number;
}
declare interface BlockRun extends BlockPlace {
    readonly file: string;
    readonly lengths: readonly number[];
}
declare interface CallContext {
    readonly metadata: ReadonlyMap<string, string>;
    readonly raw: Uint8Array;
    readonly peer: string;
    readonly commonName: string | undefined;
    readonly user?: string | undefined;
    readonly memory?: MemoryHold | undefined;
    readonly record?: CallRecord | undefined;
    readonly deadlineMs: number | undefined;
    onCancel(fn: (byCaller: boolean) => void): void;
}
declare interface Caller {
    user: string;
    since: number;
    isServer: boolean;
}
declare const Caller: Codec<Caller, CallerInit>;
declare interface CallerInit {
    user?: string | undefined;
    since?: number | undefined;
    isServer?: boolean | undefined;
}
declare class CallRecord {
    readonly method: RecordedMethod;
    readonly caller: RecordedCaller;
    readonly receivedMs: number;
    startedMs: number;
    handledMs: number;
    durationMs: number;
    request: unknown;
    user: string | undefined;
    principal: object | undefined;
    requestBytes: number;
    responseBytes: number;
    scannedKeys: number;
    code: number;
    wait: Wait | undefined;
    span: Span | undefined;
    constructor(method: RecordedMethod, caller: RecordedCaller, receivedMs: number);
    handled(code: number, nowMs: number, requestBytes: number, responseBytes: number): void;
    complete(nowMs: number): void;
}
declare interface Candidacy {
    readonly group: number;
    readonly self: NodeId;
    readonly voters: readonly NodeId[];
    isUp(peer: NodeId): boolean;
}
declare interface Change {
    readonly type: "put" | "delete";
    readonly kv: KeyValue;
    readonly moved?: boolean | undefined;
}
declare interface ChangeRef extends Position {
    readonly bytes: number;
}
declare class CheckedClock implements Clock {
    #private;
    constructor(runtime: Pick<Runtime, "clock" | "logger">, witnesses: ClockWitnesses);
    monotonicMs(): number;
    wallMs(): number;
    certainMs(): number | undefined;
}
declare interface CheckpointChange extends LeaseLife, LeaseCheckpoint {
}
declare interface Clock {
    monotonicMs(): number;
    wallMs(): number;
}
declare interface ClockWitnesses {
    readonly self: NodeId;
    voters(): readonly NodeId[];
    reportOf(member: NodeId): {
        readonly wallMs: number;
        readonly atMs: number;
    } | undefined;
}
declare type ClosedRevision = Pick<ClosedRevisionTracker, "revision" | "asOfMs" | "reached" | "onAdvance">;
declare class ClosedRevisionTracker {
    #private;
    constructor(store: Pick<MvccStore, "revision" | "appliedIndex">);
    get revision(): number;
    get asOfMs(): number;
    onAdvance(fn: () => void): void;
    reached(revision: number, beganMs: number): void;
    told(index: number, revision: number): void;
    applied(): void;
}
declare interface CloseRevisionCallbacks {
    readonly made: (point: ReadPoint) => void;
    readonly failed: () => void;
}
declare interface ClusterIdentity {
    readonly clusterId: bigint;
    readonly incarnationId: bigint;
}
declare interface ClusterVersionChange {
    clusterVersion: number;
    incarnationId: bigint;
}
declare const ClusterVersionChange: Codec<ClusterVersionChange, ClusterVersionChangeInit>;
declare interface ClusterVersionChangeInit {
    clusterVersion?: number | undefined;
    incarnationId?: bigint | undefined;
}
declare const Code: {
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
declare type Code = (typeof Code)[keyof typeof Code];
declare interface Codec<T, I = T> extends AnyCodec {
    empty(): T;
    encode(m: I): Uint8Array;
    encodeTo(m: I, w: Writer): Writer;
    decode(bytes: Uint8Array): T;
    decodeFrom(r: Reader, end: number): T;
}
declare interface Command {
    readonly kind: CommandKind;
    readonly origin: NodeId;
    readonly request: number;
    readonly revision: number;
    readonly fence?: number;
    readonly payload: Uint8Array;
}
declare const CommandKind: {
    readonly put: 1;
    readonly deleteRange: 2;
    readonly txn: 3;
    readonly compact: 4;
    readonly leaseGrant: 5;
    readonly leaseRevoke: 6;
    readonly alarm: 7;
    readonly publishMember: 8;
    readonly leaseExpire: 9;
    readonly raiseBound: 10;
    readonly changeMember: 11;
    readonly place: 12;
    readonly route: 13;
    readonly once: 14;
    readonly expireIdempotencyRecords: 15;
    readonly leaseRegister: 20;
    readonly leaseRevoking: 21;
    readonly leaseForget: 22;
    readonly leaseStub: 23;
    readonly leaseCut: 24;
    readonly leaseExpireIncarnations: 25;
    readonly leaseDrop: 26;
    readonly leaseDeleteKeys: 36;
    readonly leaseGrantExact: 27;
    readonly leaseGrantOwned: 28;
    readonly leaseRevokeChecked: 29;
    readonly changeUsers: 30;
    readonly changeLimits: 31;
    readonly raiseFence: 32;
    readonly leaseCloseStub: 33;
    readonly leaseRaiseVersion: 34;
    readonly leaseReopenStub: 35;
    readonly txnPrepare: 40;
    readonly txnDecide: 41;
    readonly txnCommit: 42;
    readonly txnAbort: 43;
    readonly txnForget: 44;
    readonly standbyBegin: 50;
    readonly standbyChanges: 51;
    readonly standbyLoaded: 52;
    readonly standbyPromote: 53;
    readonly recordTime: 55;
    readonly leaseCheckpoint: 56;
    readonly raiseClusterVersion: 57;
};
declare type CommandKind = any;
declare interface Compare {
    result: CompareResult;
    target: CompareTarget;
    key: Uint8Array;
    version: number | undefined;
    createRevision: number | undefined;
    modRevision: number | undefined;
    value: Uint8Array | undefined;
    lease: bigint | undefined;
    rangeEnd: Uint8Array;
}
declare const Compare: Codec<Compare, CompareInit>;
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
declare interface ConfChange {
    readonly type: "addVoter" | "addLearner" | "remove";
    readonly node: NodeId;
}
export declare class ConfigError extends Error {
    readonly name = "ConfigError";
}
declare interface ConfState {
    readonly voters: readonly NodeId[];
    readonly learners: readonly NodeId[];
    readonly votersOutgoing: readonly NodeId[];
    readonly learnersNext: readonly NodeId[];
    readonly autoLeave: boolean;
}
declare interface ConfState_2 {
    voters: bigint[];
    learners: bigint[];
    votersOutgoing: bigint[];
    learnersNext: bigint[];
    autoLeave: boolean;
}
declare const ConfState_2: Codec<ConfState_2, ConfStateInit>;
declare interface ConfStateInit {
    voters?: readonly bigint[] | undefined;
    learners?: readonly bigint[] | undefined;
    votersOutgoing?: readonly bigint[] | undefined;
    learnersNext?: readonly bigint[] | undefined;
    autoLeave?: boolean | undefined;
}
declare type Connections = any;
declare interface Contradiction {
    readonly reason: string;
    readonly isReplaceable: boolean;
}
declare interface Conversion {
    status(): ConversionStatus;
    statuses(): Promise<ReadonlyMap<bigint, ConversionStatus>>;
}
declare interface ConversionPace {
    isCancelled(): boolean;
    copied(bytes: number): void;
    rest(): Promise<void>;
}
declare interface ConversionStatus {
    isPending: boolean;
    isWaiting: boolean;
    isConverting: boolean;
    remainingBytes: number;
    problem: string;
}
declare const ConversionStatus: Codec<ConversionStatus, ConversionStatusInit>;
declare interface ConversionStatusInit {
    isPending?: boolean | undefined;
    isWaiting?: boolean | undefined;
    isConverting?: boolean | undefined;
    remainingBytes?: number | undefined;
    problem?: string | undefined;
}
export declare class CorruptionError extends Error {
    readonly name = "CorruptionError";
    readonly file: string;
    readonly offset: number;
    readonly remedy: string;
    constructor(file: string, offset: number, what: string, remedy: string);
}
declare interface Counters {
    revision: number;
    compactRevision: number;
    removedRevision: number;
    keyCount: number;
    revisionBound: number;
    sizeBytes: number;
    liveBytes: number;
}
export declare function createFront(options: RpcListenerOptions, connections?: Connections): Promise<RpcListener>;
export declare function createNodeConfig(options: NodeOptions): NodeConfig;
declare interface Current {
    readonly kv: KeyValue;
    readonly sub: number;
    readonly came?: number | undefined;
    readonly separateBytes?: number | undefined;
}
declare type CurrentRevision = Pick<Revisions, "current" | "hasSequencer" | "known" | "learn"> & Partial<Pick<Revisions, "isStill" | "isSinglePartition">>;
declare interface DecidedAnswer {
    id: WriteId | undefined;
    answer: Answer | undefined;
}
declare const DecidedAnswer: Codec<DecidedAnswer, DecidedAnswerInit>;
declare interface DecidedAnswerInit {
    id?: WriteIdInit | undefined;
    answer?: AnswerInit | undefined;
}
declare interface DeferredDeletion {
    readonly revision: number;
    readonly id: number;
    readonly sub: number;
    readonly start: string;
    readonly end: string;
    readonly leases: readonly bigint[];
}
declare interface DeleteRangeRequest {
    key: Uint8Array;
    rangeEnd: Uint8Array;
    prevKv: boolean;
}
declare const DeleteRangeRequest: Codec<DeleteRangeRequest, DeleteRangeRequestInit>;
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
declare interface DestinationLeases {
    readonly group: GroupHandle;
    readonly leases: readonly bigint[];
}
declare interface Disk {
    openReserve?(folders: readonly string[]): Promise<SpaceReserve>;
    lock(path: string, stores: readonly string[]): Promise<DiskLock>;
    openStore(path: string, options?: StoreOptions): Promise<OrderedStore>;
    hasStore(path: string): Promise<boolean>;
    removeStore(path: string): Promise<void>;
    openLog(path: string, replay: (data: Uint8Array, batch: number) => void): Promise<DiskLog>;
    hasLog(path: string): Promise<boolean>;
    clear(path: string): Promise<void>;
    exists(path: string): Promise<boolean>;
    folderInfo?(path: string): Promise<FolderInfo | undefined>;
    writeFile(path: string, data: Uint8Array): Promise<void>;
    readFile(path: string): Promise<Uint8Array | undefined>;
    remove(path: string): Promise<void>;
    usedBytes(path: string): Promise<number>;
}
declare class DiskFullError extends ConfigError {
    readonly code = "ENOSPC";
}
declare interface DiskLock {
    release(): Promise<void>;
}
declare interface DiskLog {
    readonly path: string;
    readonly next: number;
    readonly segments: readonly {
        readonly first: number;
        readonly bytes: number;
    }[];
    append(data: Uint8Array, sync: boolean, done: (error: Error | undefined) => void, onStep?: () => void): void;
    read(batch: number): Uint8Array;
    release(batch: number): void;
    retire(done: (error: Error | undefined) => void): void;
    readonly keyId?: number;
    close(): Promise<void>;
}
declare class DiskMonitor {
    #private;
    stall: string | undefined;
    shortage: string | undefined;
    constructor(options: DiskMonitorOptions);
    start(): void;
    waitingMs(store: StoreName): number;
    hold(error: unknown): Promise<void> | undefined;
    check(): void;
    close(): void;
}
declare interface DiskMonitorOptions {
    readonly stores: Readonly<Record<StoreName, WriteProgress>>;
    readonly reserve: SpaceReserve | undefined;
    readonly config: Pick<NodeConfig, "heartbeatMs" | "electionMs">;
    readonly logger: Logger;
    readonly onReopen: (reason: ReopenError) => void;
}
declare interface DiskPeer {
    readonly id: NodeId;
    readonly up: boolean;
    readonly liveness: Pick<Liveness, "disk">;
    beat(): void;
}
declare class DiskPolicy implements DiskStatus {
    #private;
    alarms: readonly AlarmMember[];
    isLeftBehind: boolean;
    state: number;
    constructor(host: DiskPolicyHost, monitor: Pick<DiskMonitor, "check" | "stall" | "shortage" | "waitingMs">);
    get stall(): string | undefined;
    get isFull(): boolean;
    get declinesLeadership(): boolean;
    waitingMs(store: StoreName): number;
    onLeftBehind(listener: () => void): void;
    readonly stateOf: (id: NodeId) => number | undefined;
    readonly isStalled: (id: NodeId) => boolean;
    beat(): void;
}
declare interface DiskPolicyHost {
    readonly self: NodeId;
    readonly groups: Iterable<Replica_2>;
    readonly peers: Iterable<DiskPeer>;
    readonly beatsPerElection: number;
    peer(id: NodeId): DiskPeer | undefined;
}
declare interface DiskStatus {
    readonly stall: string | undefined;
    readonly isFull: boolean;
    readonly alarms: readonly AlarmMember[];
    readonly isLeftBehind: boolean;
    waitingMs(store: StoreName): number;
    onLeftBehind(listener: () => void): void;
}
declare interface Downgrade {
    incarnationId: bigint;
}
declare const Downgrade: Codec<Downgrade, DowngradeInit>;
declare interface DowngradeInit {
    incarnationId?: bigint | undefined;
}
declare interface DriverOptions {
    readonly groups: readonly GroupHandle[];
    readonly system: GroupHandle;
    readonly owners?: () => readonly number[];
    readonly self: NodeId;
    readonly runtime: Pick<Runtime, "clock" | "logger">;
    readonly existing: Pick<PartitionGroups, "among">;
    readonly grows?: boolean;
    readonly replicationFactor: number | undefined;
    readonly replaceAfterMs: number;
    readonly isConnected: (id: NodeId) => boolean;
    readonly standings: Pick<PartitionStatusCache, "conf">;
}
declare type DropReason = "notLeader" | "noLeader" | "transferring" | "uncommittedFull" | "diskStalled" | "confChangePending" | "readsFull" | "noVoters" | "noopPending";
declare interface EncryptionConfig {
    readonly keys: () => Promise<readonly Uint8Array[]>;
    readonly onChange?: (fn: (renews: boolean) => void) => void;
    readonly isOff?: boolean;
}
declare type Entry = readonly [
    key: Uint8Array,
    value: Uint8Array
];
declare interface Entry_2 {
    readonly term: number;
    readonly index: number;
    readonly type: EntryType;
    readonly data: Uint8Array;
}
declare interface EntryOptions {
    readonly revision?: number;
    readonly fence?: number;
    readonly onAppended?: () => void;
    readonly trace?: TraceContext | undefined;
}
declare interface EntryTimes {
    readonly appendedMs: number;
    readonly syncedMs: number;
    readonly committedMs: number;
    readonly appliedMs: number;
}
declare const EntryType: {
    readonly normal: 0;
    readonly confChange: 1;
};
declare type EntryType = (typeof EntryType)[keyof typeof EntryType];
declare interface Event_2 {
    type: EventType;
    kv: KeyValue | undefined;
    prevKv: KeyValue | undefined;
}
declare const Event_2: Codec<Event_2, EventInit>;
declare interface EventInit {
    type?: EventType | undefined;
    kv?: KeyValueInit | undefined;
    prevKv?: KeyValueInit | undefined;
}
declare const EventType: {
    readonly PUT: 0;
    readonly DELETE: 1;
};
declare type EventType = (typeof EventType)[keyof typeof EventType];
declare type Exemption = (kind: CommandKind, request: Uint8Array) => number;
declare interface ExportedSnapshot {
    readonly index: number;
    readonly term: number;
    readonly confState: ConfState;
    readonly chunks: AsyncIterable<Uint8Array>;
}
declare const FactorSource: {
    readonly UNRECORDED: 0;
    readonly MEMBERS: 1;
    readonly OPERATOR: 2;
};
declare type FactorSource = (typeof FactorSource)[keyof typeof FactorSource];
declare interface Feature {
    readonly since: number;
    readonly name: string;
}
declare interface Feed {
    readonly source: FeedSource;
    readonly lastRevision: number;
    readonly present: number;
    add(watcher: Watcher): void;
    remove(watcher: Watcher): void;
    join(watcher: Watcher): void;
    resume(): void;
    whenAt(at: number, receiver: Receiver): void;
}
declare interface FeedSource {
    readonly id: number | "all";
    readonly revision: number;
    readonly present: number;
    readonly compactRevision: number;
    history(from: number, to: number, eventsMax: number, prevKv: boolean): Promise<RevisionEvents[]>;
    pages(revision: number, prevKv: boolean): AsyncIterable<readonly MvccEvent[]>;
    listen(listener: SourceListener): void;
    begin(): void;
    end(): void;
    demand(at: number): void;
}
declare type Field = "bytes" | "string" | "bool" | "number" | "bigint" | Readonly<Record<string, number>> | (() => AnyCodec);
declare const FilterType: {
    readonly NOPUT: 0;
    readonly NODELETE: 1;
};
declare type FilterType = (typeof FilterType)[keyof typeof FilterType];
declare class FirstElection {
    #private;
    hasHadLeader: boolean;
    constructor(parts: FirstElectionParts, host: Host);
    get candidacy(): Candidacy;
    stand(): void;
}
declare interface FirstElectionParts {
    readonly id: number;
    readonly candidacyNumber?: number | undefined;
    readonly preVote: boolean;
    readonly raft: Pick<RaftCore, "role" | "leader" | "campaign">;
    readonly store: {
        readonly confState: Pick<ConfState, "voters">;
    };
}
declare interface FirstPartition {
    readonly routes: {
        readonly view: {
            readonly table: Pick<RoutingTable, "numbering">;
        };
    };
    readonly groups: readonly GroupHandle[];
    onChange(fn: () => void): void;
}
declare interface FolderInfo {
    readonly id: string;
    readonly isVolume: boolean;
}
declare abstract class Followed {
    #private;
    onChange(fn: () => void): void;
    protected changed(): void;
}
declare interface FollowerNeeds {
    readonly deliveredTo: number;
    readonly neededAfter: number;
}
declare class ForcedLog {
    #private;
    constructor(parts: Pick<GroupParts, "raft" | "log" | "state" | "store">, host: ForcedLogHost);
    get lastTerm(): number;
    commit(term: number, data: Uint8Array): Promise<void>;
    removeOthers(term: number): Promise<void>;
    sync(): Promise<void>;
}
declare interface ForcedLogHost {
    readonly self: NodeId;
    readonly timers: Timers;
    take(message: Message): void;
    isClosed(): boolean;
}
declare interface Frame {
    hello: Hello | undefined;
    raft: RaftMessage[];
    calls: PeerCall[];
    replies: PeerReply[];
    refused: string;
    heartbeats: number[];
    heartbeatAcks: number[];
    beat: Beat | undefined;
    query: MemberQuery | undefined;
    answer: MemberAnswer | undefined;
    lineage: PeerLineage | undefined;
    wallMs: number;
}
declare const Frame: Codec<Frame, FrameInit>;
declare interface FrameInit {
    hello?: HelloInit | undefined;
    raft?: readonly RaftMessageInit[] | undefined;
    calls?: readonly PeerCallInit[] | undefined;
    replies?: readonly PeerReplyInit[] | undefined;
    refused?: string | undefined;
    heartbeats?: readonly number[] | undefined;
    heartbeatAcks?: readonly number[] | undefined;
    beat?: BeatInit | undefined;
    query?: MemberQueryInit | undefined;
    answer?: MemberAnswerInit | undefined;
    lineage?: PeerLineageInit | undefined;
    wallMs?: number | undefined;
}
declare interface Frozen {
    readonly view: StateView;
    readonly revision: number;
    readonly compactRevision: number;
}
declare class Group implements GroupHandle {
    #private;
    readonly id: number;
    readonly store: MvccStore;
    readonly proposals: Proposals;
    readonly assigner: RevisionAssigner | undefined;
    readonly reads: GroupReads;
    readonly closed: ClosedRevision;
    readonly reader: ReplicaReader;
    readonly forced: ForcedLog;
    readonly timing: ReplicaTiming;
    leaderChanges: number;
    readonly firstElection: FirstElection;
    callLeader: GroupHandle["callLeader"];
    readonly setLeaderHandler: GroupHandle["setLeaderHandler"];
    readonly isLeased: () => boolean;
    readonly confirmLeadership: () => Promise<void>;
    readonly confirmState: GroupHandle["confirmState"];
    readonly whenApplied: (index: number) => Promise<void>;
    constructor(parts: GroupParts, host: GroupHost<Group>);
    propose(...args: Parameters<GroupHandle["propose"]>): Promise<ApplyResult>;
    readIndex(timeoutMs?: number): Promise<number>;
    get leadership(): Leadership;
    onLeadership(fn: (l: Leadership) => void): void;
    onVisible(fn: () => void): void;
    closingWaitsFor(work: OpenWork): void;
    transferLeadership(to: NodeId): Promise<void>;
    abstain(abstains: boolean, reason?: string): void;
    status(): RaftStatus;
    get voters(): readonly NodeId[];
    changeConf(changes: readonly ConfChange[]): ProposeResult;
    get isHere(): boolean;
    onMoved(fn: () => void): void;
    setElsewhere(members: readonly NodeId[] | undefined): void;
    catchUp(): Promise<void>;
    setDormant(dormant: boolean): Promise<void>;
    found(term: number, voters: readonly NodeId[], routing: RoutingTable | undefined): Promise<void>;
    discard(): Promise<void>;
    tick(): void;
    beat(): void;
    get isQuiet(): boolean;
    expire(): void;
    connected(): void;
    peerDown(id: NodeId): void;
    receive({ message, quiet, traces }: GroupMessage): void;
    receiveCall(from: NodeId, call: PeerCall, reply: ReplyFn): void;
    turn(): void;
    close(): Promise<void>;
}
declare interface GroupCreation {
    partition: number;
    founders: bigint[];
}
declare const GroupCreation: Codec<GroupCreation, GroupCreationInit>;
declare interface GroupCreationInit {
    partition?: number | undefined;
    founders?: readonly bigint[] | undefined;
}
declare class GroupCreator {
    #private;
    constructor(options: GroupCreatorOptions);
    has(partition: number): boolean;
    foundersFor(partition: number): readonly NodeId[];
    check(partition: number, restriction?: PartitionRegions): void;
    create(partition: number, term: LeaderTerm): Promise<void>;
    restrict(restriction: PartitionRegions, term: LeaderTerm, caller?: Caller): Promise<void>;
}
declare interface GroupCreatorOptions {
    readonly system: Pick<GroupHandle, "store">;
    readonly existing: Pick<PartitionGroups, "has">;
    readonly driver: Pick<PlacementDriver, "foundersFor">;
    readonly self: NodeId;
    readonly runtime: Pick<Runtime, "logger">;
    readonly isConnected: (id: NodeId) => boolean;
    readonly kick: () => void;
}
declare class GroupFeed implements Feed {
    #private;
    readonly source: FeedSource;
    constructor(source: FeedSource, runtime: Pick<Runtime, "clock" | "timers" | "logger" | "memory">);
    get lastRevision(): number;
    get present(): number;
    get lagging(): number;
    add(watcher: Watcher): void;
    advancePast(compactRevision: number): void;
    remove(watcher: Watcher): void;
    resume(): void;
    whenAt(at: number, receiver: Receiver): void;
    close(): void;
    join(watcher: Watcher): void;
}
declare interface GroupHandle {
    readonly id: number;
    readonly store: MvccStore;
    readonly isHere: boolean;
    readonly reader: GroupReader;
    onMoved(fn: () => void): void;
    propose(kind: CommandKind, payload: Uint8Array, timeoutMs?: number, onlyInTerm?: number, entry?: EntryOptions): Promise<ApplyResult>;
    readIndex(timeoutMs?: number): Promise<number>;
    readonly closed: ClosedRevision;
    isLeased?(): boolean;
    confirmLeadership(): Promise<void>;
    confirmState(heldUp?: (entries: readonly Entry_2[]) => void): Promise<void>;
    callLeader(method: PeerMethod, body: Uint8Array, timeoutMs?: number, once?: boolean, keeper?: NodeId, traces?: readonly TraceContext[]): Promise<Uint8Array>;
    setLeaderHandler(method: PeerMethod, handler: LeaderHandler, keeps?: (body: Uint8Array) => boolean): void;
    readonly leadership: Leadership;
    onLeadership(fn: (l: Leadership) => void): void;
    transferLeadership(to: NodeId): Promise<void>;
    status(): RaftStatus;
}
declare interface GroupHost<G extends GroupHandle> extends LeaderClientHost {
    readonly seen: SeenRevision;
    readonly rounds: WriteRounds;
    readonly disks: Pick<DiskStatus, "stall" | "alarms">;
    readonly groups: Iterable<G>;
    readonly ticks: number;
    readonly beatsPerElection: number;
    readonly hostsMany: boolean;
    schedule(group: G): void;
    needsTicks(group: G, needed: boolean): void;
    fail(error: unknown): void;
}
declare interface GroupLog extends LogReader {
    readonly group: number;
    readonly isDiscarded: boolean;
    readonly hardState: HardState;
    snapshot(): LogPoint;
    submit(write: LogWrite, sync: boolean, done: () => void): void;
    release(index: number): void;
    truncatePrefix(meta: LogPoint): void;
    continueFromGeneration(generation: number): Promise<void>;
}
declare interface GroupMessage {
    readonly group: number;
    readonly message: Message;
    readonly quiet: number;
    readonly traces?: readonly PeerTrace[];
}
declare interface GroupParts extends FirstElectionParts {
    readonly raft: RaftCore;
    readonly log: GroupLog;
    readonly state: GroupState;
    readonly store: MvccStore;
    readonly electionMs: number;
    readonly truncateEveryEntries: number;
    readonly catchUpEntries: number;
    readonly sync: boolean;
    readonly requestRevisions?: RequestRevisions | undefined;
}
declare interface GroupReader {
    closedRevision(): Promise<number>;
    range(request: RangeRequest, take?: TakeKeys): Promise<ReadAnswer>;
    rangeAt(request: RangeRequest, revision: number, take?: TakeKeys): Promise<RangeResponse>;
    hashKv(revision: number): Promise<HashResult>;
    lease(id: bigint, permitted?: readonly Interval[]): Promise<LeaseAttachments>;
    leaseIds(owner?: string): Promise<bigint[]>;
}
declare class GroupReads extends Reads {
    #private;
    readonly closed: ClosedRevisionTracker;
    constructor(host: GroupReadsHost);
    protected reached(revision: number, beganMs: number): void;
    get closesRevisions(): boolean;
    isIn(term: number): boolean;
    confirmLeadership(): Promise<void>;
    confirmState(heldUp?: Applying["heldUp"]): Promise<void>;
    whenApplied(index: number): Promise<void>;
    passSweep(): void;
    isLeased(): boolean;
    turn(): void;
    serve(call: PeerCall, reply: ReplyFn): void;
    closeRevision({ made, failed }: CloseRevisionCallbacks, confirm?: (round: Round) => boolean): boolean;
    ended(rd: Ready): void;
    applied(index: number, term: number): void;
    leaderChanged(): void;
    fail(error: () => RpcError): void;
    close(): void;
}
declare interface GroupReadsHost {
    readonly group: number;
    readonly raft: RaftCore;
    readonly assigner: RevisionAssigner | undefined;
    readonly seen: SeenRevision;
    openWork(): OpenWork | undefined;
    readonly leader: Pick<LeaderClient, "followed">;
    readonly store: Pick<MvccStore, "revision" | "appliedIndex" | "appliedTerm" | "routing" | "massDeletion">;
    readonly log: Pick<GroupLog, "lastIndex" | "entries">;
    now(): number;
    schedule(): void;
    retryLater(): void;
}
declare interface GroupState {
    readonly group: number;
    readonly generation: number;
    readonly appliedIndex: number;
    readonly appliedTerm: number;
    readonly spareCache?: SpareMemory;
    getSync(key: Uint8Array): Uint8Array | undefined;
    getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]>;
    iterate(range: KeyRange): StoreIterator;
    batch(): StateBatch;
    commit(batch: StateBatch, applied: {
        readonly index: number;
        readonly term: number;
    }): Promise<void>;
    write(batch: StateBatch): Promise<void>;
    snapshot(): StateSnapshot;
    hold(): StateGeneration;
    sync(): Promise<void>;
    replace(): StateReplacement;
    approximateBytes(): Promise<number>;
    compact(): Promise<void>;
}
declare interface HardState {
    readonly term: number;
    readonly vote: NodeId;
    readonly commit: number;
}
declare type HashBcrypt = (password: string, cost: number) => Promise<string>;
declare interface HashResult {
    readonly hash: number;
    readonly compactRevision: number;
    readonly hashRevision: number;
}
declare interface Hello {
    clusterId: bigint;
    memberId: bigint;
    toMemberId: bigint;
    protocolVersion: number;
    serverVersion: string;
    partitions: number;
    startedMs: number;
    logVersion: number;
    features: number;
    upgradeFinishAfterMs: number;
}
declare const Hello: Codec<Hello, HelloInit>;
declare interface HelloInit {
    clusterId?: bigint | undefined;
    memberId?: bigint | undefined;
    toMemberId?: bigint | undefined;
    protocolVersion?: number | undefined;
    serverVersion?: string | undefined;
    partitions?: number | undefined;
    startedMs?: number | undefined;
    logVersion?: number | undefined;
    features?: number | undefined;
    upgradeFinishAfterMs?: number | undefined;
}
declare interface History {
    readonly keys: KeyRecords;
    add(change: Change & Position & {
        readonly name: string;
    }, old: Current | null, batch: StateBatch): void;
    reserve(): void;
    unlink(old: Current, deletion: DeferredDeletion, batch: StateBatch): ChangeRef;
    addDeferred(change: Change & Position, previous: ChangeRef, deletion: DeferredDeletion, batch: StateBatch): void;
    unlinked(deletions: readonly DeferredDeletion[]): AsyncGenerator<readonly Unlinked[]>;
    stored(current: Current): Current;
    withValue(stored: Current): Current;
    later(stored: Current, replacedAt: Position): () => KeyValue | undefined;
    readonly isUnwritten: boolean;
    write(batch: StateBatch): Promise<void>;
    written(): void;
    open(view?: StateSnapshot): HistoryReader;
    readonly isAlwaysReadable: boolean;
    remove(to: number, work: Maintenance): Promise<void>;
    reclaim(work: Maintenance, isThorough: boolean, mustYield: () => boolean): Promise<void>;
    close(): Promise<void>;
}
declare interface HistoryEntry extends Position {
    readonly key: Buffer;
    readonly tombstone: boolean;
    readonly previous?: ChangeRef | undefined;
}
declare class HistoryPin {
    #private;
    readonly compactRevision: number;
    constructor(memory: Memory, writes: WriteBehind);
    get isValid(): boolean;
    read(read: (history: RangeSource) => Promise<void>): Promise<boolean>;
    release(): void;
}
declare class HistoryPins {
    #private;
    add(pin: Pin): void;
    take(compactRevision?: number): () => void;
    has(pin: Pin): boolean;
    release(pin: Pin): void;
    releaseAll(): void;
    released(revision?: number): Promise<void>;
}
declare interface HistoryReader {
    readonly keys: KeyRecords;
    scan(from: Position, to: number, countMax?: number): AsyncGenerator<StoredChange[]>;
    read(refs: readonly ChangeRef[]): Promise<StoredChange[]>;
    previousOf(changes: readonly StoredChange[]): Promise<(ChangeRef | undefined)[]>;
    export(): AsyncGenerator<readonly Entry[]>;
    close(): void;
}
declare interface Host {
    readonly self: NodeId;
    peer(id: NodeId): {
        readonly up: boolean;
    } | undefined;
}
declare interface HostOptions {
    readonly self: NodeId;
    readonly clusterId: bigint;
    readonly partitions: number;
    readonly grows: boolean;
    readonly runtime: Runtime;
    readonly config: NodeConfig;
    readonly disk: DiskMonitor;
    readonly tracer?: Tracer | undefined;
    readonly onFailure: (error: Error) => void;
    readonly onQuery: (query: MemberQuery) => MemberAnswerInit;
    readonly onRemoved: () => void;
}
declare interface HttpOutput {
    write(text: string): boolean;
    onDrain(fn: () => void): void;
    end(): void;
}
declare interface HttpRequest {
    readonly method: string;
    readonly path: string;
    readonly query: URLSearchParams;
    readonly headers: Readonly<Partial<Record<string, string>>>;
    readonly body: AsyncIterable<Uint8Array>;
    readonly peer: string;
    readonly isPlaintextHttp1?: boolean;
    onClose(fn: () => void): void;
    onStop(fn: (isLast: boolean) => void): void;
    readonly over?: Promise<void>;
}
declare interface HttpResponse {
    readonly status: number;
    readonly headers: Readonly<Record<string, string>>;
    readonly body: string | Uint8Array | ((out: HttpOutput) => void);
}
declare type HttpRoutes = ReadonlyMap<string, (request: HttpRequest) => Promise<HttpResponse>>;
declare class Hub implements StreamHost, ReroutingHost {
    #private;
    constructor(options: WatchHubOptions);
    get streams(): number;
    get watchers(): number;
    countBelow(prefix: string): number;
    get slowWatchers(): number;
    open(sink: WatchSink): WatchStream;
    subscribe(range: SubscriptionRange, listener: SubscriptionListener): Subscription;
    cancelBelow(partition: number, revision: number): void;
    close(): void;
    feedFor(key: Uint8Array, rangeEnd: Uint8Array, startRevision: number, without?: readonly number[]): GroupFeed;
    notAbandoned(revision: number): number;
    allWatchers(): Generator<Watcher>;
    laggingWatchers(): Generator<Watcher>;
    added(watcher: Watcher): void;
    known(): number;
    revision(): number;
    opened(watcher: Watcher): void;
    closed(watcher: Watcher): void;
    streamClosed(stream: Stream): void;
    nowMs(): number;
}
declare interface IdempotencyRecordPage {
    readonly answers: readonly DecidedAnswer[];
    readonly index: number;
    readonly isWhole: boolean;
    readonly leftBytes: number;
}
declare class IdempotencyTable {
    #private;
    get callers(): number;
    find(id: WriteId, kind: CommandKind, request: Uint8Array): Answer | undefined;
    known(id: WriteId): DecidedAnswer | undefined;
    exemptWith(exemption: Exemption): void;
    exemptionOf(kind: CommandKind, request: Uint8Array): number;
    since(index: number, version: number, bytesMax: number, byCaller?: boolean): IdempotencyRecordPage;
    withoutUserConflicts(copied: readonly DecidedAnswer[]): DecidedAnswer[];
    hasIdleSince(index: number): boolean;
    checkCapacityFor(id: WriteId): void;
    admit(id: WriteId): void;
    keep(id: WriteId, answer: Answer, index: number, exemptFrom?: number): void;
    storeDecided(answers: readonly DecidedAnswer[], index: number): void;
    storeCopied(answers: readonly DecidedAnswer[], index: number): void;
    forget(index: number): void;
    write(batch: StateBatch): void;
    become(loaded: IdempotencyTable): void;
    loaded(recordName: string, record: Uint8Array): void;
}
declare type IdempotencyTableView = Pick<IdempotencyTable, "find" | "known" | "since" | "withoutUserConflicts" | "hasIdleSince" | "checkCapacityFor" | "callers" | "exemptWith">;
declare interface Identity {
    readonly metadata: ReadonlyMap<string, string>;
    readonly commonName?: string | undefined;
}
export declare interface InitialMember {
    readonly name: string;
    readonly peerUrls: readonly string[];
}
declare interface Inspection {
    readonly isPermitted: boolean;
    readonly owner: LeaseOwner | undefined;
    readonly isMissing?: boolean;
}
declare interface Interval {
    readonly start: string;
    readonly end: string;
}
declare interface Job<Work> {
    readonly name: string;
    readonly groups?: readonly GroupHandle[];
    readonly intervalMs: number;
    readonly feature?: Feature;
    readonly runsOnStandby?: boolean;
    due(group: GroupHandle): Work | undefined | false;
    run(term: LeaderTerm, work: Work, group: GroupHandle): unknown;
}
declare class Jobs {
    #private;
    readonly statuses: Map<string, JobStatus>;
    constructor(system: GroupHandle, runtime: Pick<Runtime, "clock" | "timers" | "logger">, fail: (e: unknown) => void);
    periodic<Work>(job: Job<Work>): void;
    onEveryMember(name: string, intervalMs: number, run: () => unknown): void;
    onDemand<Work>(job: Job<Work>): () => void;
    close(): void;
}
declare interface JobStatus {
    lastSuccessMs: number;
    failures: number;
    problem: string;
}
declare interface JwtSigner {
    readonly algorithm: string;
    readonly sign?: ((text: string) => Buffer) | undefined;
    readonly verify: (text: string, signature: Uint8Array) => boolean;
    readonly audience?: string | undefined;
    readonly issuer?: string | undefined;
}
declare interface Keepalive {
    readonly intervalMs: number;
    readonly timeoutMs: number;
}
declare interface KeyChange {
    readonly type: "put" | "delete";
    readonly name: string;
    readonly sub: number;
    readonly kv: KeyValue;
    readonly old: Current | null;
    readonly moved?: boolean;
    readonly came?: number;
    readonly isLoose?: boolean;
}
declare interface KeyMove {
    from: number;
    to: number;
    all: boolean;
    keysMoved: number;
}
declare const KeyMove: Codec<KeyMove, KeyMoveInit>;
declare interface KeyMoveInit {
    from?: number | undefined;
    to?: number | undefined;
    all?: boolean | undefined;
    keysMoved?: number | undefined;
}
declare interface KeyOwnership {
    readonly isOwner: boolean;
    readonly isAsked: boolean;
    mayPut(key: Uint8Array): boolean;
    mustNotLog(key: Uint8Array): boolean;
    refusesLease(id: bigint): boolean;
    holds(key: Uint8Array, rangeEnd: Uint8Array, revision: number): boolean;
}
declare type KeyOwnershipOf = (table: RoutingTable) => KeyOwnership | undefined;
declare class KeyPermissions {
    #private;
    constructor(roles: Iterable<Role>);
    allow(access: Access, key: Uint8Array, rangeEnd: Uint8Array): boolean;
    intervals(access: Access): readonly Interval[];
    cover(others: KeyPermissions): boolean;
}
declare interface KeyRange {
    readonly gte?: Uint8Array;
    readonly gt?: Uint8Array;
    readonly lt?: Uint8Array;
    readonly lte?: Uint8Array;
    readonly reverse?: boolean;
    readonly limit?: number;
    readonly keysOnly?: boolean;
}
declare interface KeyRecords {
    readonly currentTag: number;
    readonly entryTag: number;
    readonly isLinked: boolean;
    decodeEntries(record: Entry): HistoryEntry[];
}
declare class KeySet {
    #private;
    get size(): number;
    get bytes(): number;
    has(name: string): boolean;
    add(name: string): void;
    delete(name: string): void;
    deleteRange(from: string, end: string | undefined): void;
    count(from: string, end: string | undefined): number;
    names(from: string, end: string | undefined, max: number): string[];
    clear(): void;
}
declare interface KeySpan {
    readonly key: string;
    readonly end: string | undefined;
}
declare interface KeyValue {
    key: Uint8Array;
    createRevision: number;
    modRevision: number;
    version: number;
    value: Uint8Array;
    lease: bigint;
}
declare const KeyValue: Codec<KeyValue, KeyValueInit>;
declare interface KeyValueInit {
    key?: Uint8Array | undefined;
    createRevision?: number | undefined;
    modRevision?: number | undefined;
    version?: number | undefined;
    value?: Uint8Array | undefined;
    lease?: bigint | undefined;
}
declare type Layout = "segments" | "records";
declare class LeaderClient {
    #private;
    constructor(group: number, raft: Pick<RaftCore, "role" | "leader" | "term">, host: LeaderClientHost);
    set elsewhere(members: readonly NodeId[] | undefined);
    readonly setHandler: GroupHandle["setLeaderHandler"];
    close(): void;
    get followed(): Peer | undefined;
    get peer(): Peer | undefined;
    refused(body: Uint8Array): void;
    checkLeader(): void;
    readonly call: GroupHandle["callLeader"];
    serve(call: PeerCall, reply: ReplyFn): void;
}
declare interface LeaderClientHost {
    readonly self: NodeId;
    readonly runtime: Runtime;
    readonly peers: Iterable<Peer>;
    readonly tracer?: Tracer | undefined;
    peer(id: NodeId): Peer | undefined;
}
declare type LeaderHandler = (body: Uint8Array) => Promise<Uint8Array> | Uint8Array;
declare interface Leadership {
    readonly term: number;
    readonly leader: NodeId;
    readonly isLeader: boolean;
    readonly ready: boolean;
}
declare class LeaderTerm {
    #private;
    readonly number: number;
    constructor(number: number, group: Pick<GroupHandle, "propose">);
    get isOver(): boolean;
    check(): void;
    onEnd(fn: () => void): void;
    log(kind: CommandKind, payload: Uint8Array, timeoutMs?: number, entry?: EntryOptions): Promise<ApplyResult>;
    end(): void;
}
declare interface LeaseAttachments {
    readonly incarnation: number | undefined;
    readonly partitions: readonly number[];
    readonly keys: readonly Uint8Array[];
    readonly version: number;
    readonly owner: LeaseOwner | undefined;
    readonly isElsewhere?: boolean;
}
declare interface LeaseCheckpoint {
    readonly remainingMs: number;
    readonly version: number;
}
declare class LeaseKeys {
    #private;
    get size(): number;
    has(name: string): boolean;
    add(name: string): void;
    delete(name: string): void;
    names(from: string, end: string | undefined, max: number): string[];
    [Symbol.iterator](): Generator<string>;
}
declare interface LeaseLife {
    readonly id: bigint;
    readonly incarnation: number;
}
declare interface LeaseObserver {
    granted(lease: LeaseRecord): void;
    revoking(lease: LeaseRecord): void;
    revoked(id: bigint): void;
    reset(): void;
}
declare interface LeaseOwner {
    readonly name: string;
    readonly revision: number;
}
declare class LeasePermissions {
    #private;
    constructor(parts: LeasePermissionsParts);
    read(id: bigint, permitted?: readonly Interval[]): Promise<readonly LeaseAttachments[]>;
    readonly inspect: (id: bigint, permitted: readonly Interval[]) => Promise<Inspection>;
    readonly inspectHere: (id: bigint, permitted: readonly Interval[]) => Inspection | undefined;
    revoke(id: bigint, permitted: readonly Interval[], fence: number): Promise<ApplyResult>;
}
declare interface LeasePermissionsParts {
    readonly router: Router;
    readonly runtime: Pick<Runtime, "clock" | "timers">;
    readonly partition: (id: number) => GroupHandle;
    readonly attempt: Attacher["attempt"];
}
declare interface LeaseRange {
    prefix: number;
    partition: number;
    active: boolean;
}
declare const LeaseRange: Codec<LeaseRange, LeaseRangeInit>;
declare interface LeaseRangeInit {
    prefix?: number | undefined;
    partition?: number | undefined;
    active?: boolean | undefined;
}
declare interface LeaseRecord extends LeaseLife {
    readonly ttlSeconds: number;
    readonly revoking: boolean;
    readonly partitions: readonly number[];
    readonly owner?: LeaseOwner | undefined;
    readonly reopened?: number;
    readonly checkpoint?: LeaseCheckpoint | undefined;
}
declare class LeaseTable {
    #private;
    observe(observer: LeaseObserver): void;
    get(id: bigint): LeaseRecord | undefined;
    accepts(id: bigint): boolean;
    isClosed(id: bigint): boolean;
    all(): Iterable<LeaseRecord>;
    get size(): number;
    stub(id: bigint): number | undefined;
    stubs(): Iterable<LeaseLife>;
    get stubCount(): number;
    keyCount(id: bigint): number;
    someKey(id: bigint, test: (name: string) => boolean): boolean;
    takeKeys(id: bigint): LeaseKeys;
    keys(id: bigint): Uint8Array[];
    keyOutside(id: bigint, permitted: readonly Interval[]): string | undefined;
    hasKey(id: bigint, name: string): boolean;
    hasKeyIn(id: bigint, { start, end }: Interval): boolean;
    grant(batch: StateBatch, id: bigint, ttlSeconds: number, incarnation: number, owner?: LeaseOwner): void;
    revoke(batch: StateBatch, id: bigint): void;
    isAlive(life: LeaseLife): boolean;
    register(batch: StateBatch, partition: number, life: LeaseLife): void;
    raiseVersion(batch: StateBatch, life: LeaseLife): void;
    revoking(batch: StateBatch, life: LeaseLife): void;
    checkpoint(batch: StateBatch, change: CheckpointChange): void;
    isEnding(life: LeaseLife): boolean;
    addStub(batch: StateBatch, { id, incarnation }: LeaseLife): void;
    hasStub({ id, incarnation }: LeaseLife): boolean;
    closeStub(batch: StateBatch, { id, incarnation }: LeaseLife, version: number): void;
    reopenStub(batch: StateBatch, { id, incarnation }: LeaseLife, version: number): void;
    removeStub(batch: StateBatch, id: bigint): void;
    attach(id: bigint, name: string): void;
    detach(id: bigint, name: string): void;
    writeAttachments(batch: StateBatch): void;
    loaded(key: Uint8Array, value: Uint8Array): void;
    loadedStub(key: Uint8Array, value: Uint8Array): void;
    loadedKey(id: bigint, key: Uint8Array): void;
    become(loaded: LeaseTable): void;
    announceReset(): void;
}
declare interface LeaseTimes {
    readonly ttlSeconds: number;
    readonly grantedTtlSeconds: number;
    readonly keys: readonly Uint8Array[];
}
declare class Ledger {
    #private;
    get count(): number;
    get digest(): number;
    add(group: Relying, term: number): void;
    remove(group: Relying): void;
    equals(count: number, digest: number): boolean;
    end(silentTicks: number): void;
}
declare type Lessor = Pick<NodeLessor, keyof NodeLessor>;
declare interface LessorOptions {
    readonly router: Router;
    readonly runtime: Pick<Runtime, "clock" | "timers" | "random" | "logger">;
    readonly jobs: Jobs;
    readonly minTtlSeconds: number;
    readonly leaseCheckpoints?: boolean | undefined;
    readonly knownVersion?: () => number;
    readonly transactions?: Pick<Transactions, "endLeases"> | undefined;
    readonly revisions?: CurrentRevision | undefined;
}
declare interface LimitChange {
    name: string;
    limit: Uint8Array;
}
declare const LimitChange: Codec<LimitChange, LimitChangeInit>;
declare interface LimitChangeInit {
    name?: string | undefined;
    limit?: Uint8Array | undefined;
}
declare class LimitTable extends Followed implements LimitTableView {
    #private;
    revision: number;
    limits: readonly NamedLimit[];
    load(state: GroupState): void;
    change(batch: StateBatch, { name, limit }: LimitChange): void;
    copy(batch: StateBatch, given: LimitTable_2): void;
}
declare interface LimitTable_2 {
    revision: number;
    limits: NamedLimit[];
}
declare const LimitTable_2: Codec<LimitTable_2, LimitTableInit>;
declare interface LimitTableInit {
    revision?: number | undefined;
    limits?: readonly NamedLimitInit[] | undefined;
}
declare interface LimitTableView {
    readonly revision: number;
    readonly limits: readonly NamedLimit[];
    onChange(fn: () => void): void;
}
declare interface Lineage {
    readonly incarnation: bigint;
    readonly clusterVersion: number;
    readonly formerIncarnation: bigint;
    readonly legacy: boolean;
    readonly directories: ReadonlyMap<NodeId, bigint>;
}
declare interface Link {
    send(frame: Uint8Array): boolean;
    onFrame(fn: (frame: Uint8Array) => void): void;
    onDrain(fn: () => void): void;
    onClose(fn: (reason: string) => void): void;
    close(): void;
}
declare interface Listener {
    close(): Promise<void>;
}
declare interface ListenerDeps {
    readonly createFront: (options: RpcListenerOptions) => Promise<RpcListener>;
    readonly pages?: HttpRoutes;
    readonly auditFile?: RecordFile | undefined;
}
declare class Liveness {
    #private;
    readonly leads: Ledger;
    readonly follows: Ledger;
    disk: number;
    leading: number;
    leaving: boolean;
    busy: number | undefined;
    constructor(ticksMax: number);
    get silentTicks(): number;
    get isConfirmed(): boolean;
    get liveTicks(): number;
    tick(): void;
    beat(leading: number, leaving: boolean, busy?: number, disk?: number): BeatInit;
    heard(beat: Beat): void;
    connected(): void;
    lost(): void;
}
declare interface LocalRecoveryOptions {
    readonly host: MultiRaft;
    readonly groups: readonly Group[];
    readonly system: Group;
    readonly placement: Pick<Placement_3, "lifecycle" | "existing">;
}
declare class LocalSubscription implements Receiver {
    #private;
    readonly hasRoom = true;
    readonly overflowing = false;
    readonly isEncoding = false;
    readonly isStalled = false;
    readonly watchers: Watcher[];
    lagging: number;
    constructor(listener: SubscriptionListener, closed: () => void);
    start(watcher: Watcher): void;
    close(): void;
    event(_watcher: Watcher, revision: number, event: MvccEvent): void;
    events(watcher: Watcher, revision: number, { events }: SharedEvents): void;
    compacted(_watcher: Watcher, compactRevision: number): void;
    caughtUp(): void;
    advanced(): void;
}
declare interface Location {
    readonly partition: number;
    readonly slot: number;
    readonly extent: Uint8Array;
    readonly routingPart: Uint8Array;
    readonly rule: RoutingRule | undefined;
}
declare type LogDestination = "stdout" | "stderr" | {
    readonly file: string;
};
declare interface LogEntry {
    term: number;
    index: number;
    type: number;
    data: Uint8Array;
}
declare const LogEntry: Codec<LogEntry, LogEntryInit>;
declare interface LogEntryInit {
    term?: number | undefined;
    index?: number | undefined;
    type?: number | undefined;
    data?: Uint8Array | undefined;
}
declare interface LogFields {
    readonly [field: string]: unknown;
}
declare type LogFormat = "json" | "console";
declare interface Logger {
    debug(fields: LogFields, message: string): void;
    info(fields: LogFields, message: string): void;
    warn(fields: LogFields, message: string): void;
    error(fields: LogFields, message: string): void;
    child(fields: LogFields): Logger;
    recentLines?(): string[];
}
declare type LogLevel = "debug" | "info" | "warn" | "error" | "fatal" | "silent";
declare interface LogPoint extends SnapshotMeta {
    readonly generation?: number | undefined;
}
declare interface LogReader {
    readonly firstIndex: number;
    readonly lastIndex: number;
    term(index: number): number | undefined;
    entries(lo: number, hi: number, bytesMax: number): readonly Entry_2[];
    mustRead?(index: number): boolean;
    snapshot(): SnapshotMeta;
}
declare interface LogRotation {
    readonly bytesMax: number;
    readonly backupsMax: number;
    readonly ageMsMax: number;
    readonly localTime: boolean;
    readonly compress: boolean;
}
declare class LogTimeline {
    #private;
    constructor(now: () => number);
    appended(first: number, last: number): void;
    synced(index: number): void;
    committed(index: number): void;
    applied(index: number): void;
    reset(): void;
    get finishedIndex(): number;
    timesOf(index: number): EntryTimes;
    indexAppendedSince(ms: number): number;
}
declare interface LogWrite {
    readonly entries: readonly Entry_2[];
    readonly hardState: HardState | undefined;
    readonly snapshot: LogPoint | undefined;
}
declare interface Maintenance {
    readonly batch: StateBatch;
    readonly counters: Counters;
    readonly unfinishedRevision: number;
    isCancelled(): boolean;
    flushed(): Promise<unknown>;
    pause(): Promise<void>;
}
declare type MayChange = (range: {
    readonly start: string;
    readonly end: string;
}) => boolean;
declare interface Member {
    ID: bigint;
    name: string;
    peerURLs: string[];
    clientURLs: string[];
    isLearner: boolean;
}
declare const Member: Codec<Member, MemberInit>;
declare interface MemberAnswer {
    refused: string;
    removed: boolean;
    clusterId: bigint;
    memberId: bigint;
    partitions: number;
    members: PeerMember[];
    grows: boolean;
    lineage: PeerLineage | undefined;
    join: SignedMessage | undefined;
}
declare const MemberAnswer: Codec<MemberAnswer, MemberAnswerInit>;
declare interface MemberAnswerInit {
    refused?: string | undefined;
    removed?: boolean | undefined;
    clusterId?: bigint | undefined;
    memberId?: bigint | undefined;
    partitions?: number | undefined;
    members?: readonly PeerMemberInit[] | undefined;
    grows?: boolean | undefined;
    lineage?: PeerLineageInit | undefined;
    join?: SignedMessageInit | undefined;
}
declare interface MemberChange {
    action: number;
    member: Member | undefined;
    zone: string;
    learnersMax: number;
    incarnationId: bigint;
    located: MemberRecord | undefined;
}
declare const MemberChange: Codec<MemberChange, MemberChangeInit>;
declare interface MemberChangeInit {
    action?: number | undefined;
    member?: MemberInit | undefined;
    zone?: string | undefined;
    learnersMax?: number | undefined;
    incarnationId?: bigint | undefined;
    located?: MemberRecordInit | undefined;
}
declare interface MemberDirectory {
    memberId: bigint;
    directoryId: bigint;
}
declare const MemberDirectory: Codec<MemberDirectory, MemberDirectoryInit>;
declare interface MemberDirectoryInit {
    memberId?: bigint | undefined;
    directoryId?: bigint | undefined;
}
declare interface MemberInit {
    ID?: bigint | undefined;
    name?: string | undefined;
    peerURLs?: readonly string[] | undefined;
    clientURLs?: readonly string[] | undefined;
    isLearner?: boolean | undefined;
}
declare interface MemberQuery {
    clusterId: bigint;
    memberId: bigint;
    peerUrls: string[];
    partitions: number;
    hasRoutingRules: boolean;
    routingRules: string[];
    knowsGrowing: boolean;
    join: SignedMessage | undefined;
}
declare const MemberQuery: Codec<MemberQuery, MemberQueryInit>;
declare interface MemberQueryInit {
    clusterId?: bigint | undefined;
    memberId?: bigint | undefined;
    peerUrls?: readonly string[] | undefined;
    partitions?: number | undefined;
    hasRoutingRules?: boolean | undefined;
    routingRules?: readonly string[] | undefined;
    knowsGrowing?: boolean | undefined;
    join?: SignedMessageInit | undefined;
}
declare interface MemberRecord {
    memberId: bigint;
    leaving: boolean;
    zone: string;
    region: string;
}
declare const MemberRecord: Codec<MemberRecord, MemberRecordInit>;
declare interface MemberRecordInit {
    memberId?: bigint | undefined;
    leaving?: boolean | undefined;
    zone?: string | undefined;
    region?: string | undefined;
}
declare interface MemberRelease {
    memberId: bigint;
    name: string;
    connected: boolean;
    release: string;
    newestClusterVersion: number;
    conversion: ConversionStatus | undefined;
}
declare const MemberRelease: Codec<MemberRelease, MemberReleaseInit>;
declare interface MemberReleaseInit {
    memberId?: bigint | undefined;
    name?: string | undefined;
    connected?: boolean | undefined;
    release?: string | undefined;
    newestClusterVersion?: number | undefined;
    conversion?: ConversionStatusInit | undefined;
}
declare interface MemberReport extends MemberAnswer {
    readonly publishedEarlier: boolean;
}
declare class Membership {
    #private;
    constructor(options: MembershipOptions);
    add(member: Member, caller?: Caller): Promise<void>;
    update(id: NodeId, peerURLs: readonly string[], caller?: Caller): Promise<void>;
    promote(id: NodeId, caller?: Caller): Promise<void>;
    remove(id: NodeId, caller?: Caller): Promise<void>;
    wasRemoved(): void;
}
declare interface MembershipOptions {
    readonly system: GroupHandle;
    readonly self: NodeId;
    readonly runtime: Runtime;
    readonly strict: boolean;
    readonly learnersMax: number;
    readonly connectedSinceMs: (id: NodeId) => number | undefined;
    readonly isStalled: (id: NodeId) => boolean;
    readonly hasCaughtUp: (id: NodeId) => Promise<boolean>;
    readonly votes: (id: NodeId) => boolean;
    readonly kick: () => void;
}
declare class MemberTable implements MemberTableView {
    #private;
    members: Map<bigint, Member>;
    leaving: Set<bigint>;
    removed: Set<bigint>;
    zones: Map<bigint, string>;
    regions: Map<bigint, string>;
    incarnation: bigint;
    clusterVersion: number;
    version: number;
    load(state: GroupState): void;
    seed(batch: StateBatch, members: readonly Member[]): void;
    publish(batch: StateBatch, member: Member): void;
    change(batch: StateBatch, { action, member, zone, learnersMax, incarnationId, located }: MemberChange): void;
    evict(batch: StateBatch, ids: readonly NodeId[]): void;
    raiseClusterVersion(batch: StateBatch, { clusterVersion, incarnationId }: ClusterVersionChange): void;
}
declare interface MemberTableView {
    readonly members: ReadonlyMap<NodeId, Member>;
    readonly leaving: ReadonlySet<NodeId>;
    readonly removed: ReadonlySet<NodeId>;
    readonly zones: ReadonlyMap<NodeId, string>;
    readonly regions: ReadonlyMap<NodeId, string>;
    readonly incarnation: bigint;
    readonly version: number;
}
declare class Memory implements BaseState {
    #private;
    readonly versions: Versions;
    readonly registry: Registry;
    readonly leases: LeaseTable;
    readonly txns: TxnTable;
    readonly answers: IdempotencyTable;
    readonly pins: HistoryPins;
    counters: Counters;
    appliedIndex: number;
    appliedTerm: number;
    midway: boolean;
    disk: StateGeneration;
    hasLeftovers: boolean;
    batch: StateBatch;
    constructor(state: GroupState, keyOwnershipOf: KeyOwnershipOf | undefined);
    get history(): History;
    get deletions(): PendingDeletions;
    useHistory(history: History): void;
    deletionsChanged(): void;
    endDeletion(): void;
    hasLeaseKey(id: bigint, name: string): boolean;
    get revision(): number;
    get compactRevision(): number;
    current(name: string, isReplaced?: boolean): Current | null;
    acceptsLease(id: bigint, name: string): boolean;
    switchToLoaded({ disk, history, hasLeftovers, leases, txns, answers, deletions }: Tables): void;
    release(): void;
    get isUnwritten(): boolean;
    get unwrittenRecords(): number;
    get unwrittenBytes(): number;
    changeRegistry(command: Command): void;
    get unwrittenEntries(): number;
    write(pause: () => Promise<void>): Promise<void>;
}
declare class MemoryBudget {
    #private;
    readonly bytesMax: number;
    bytes: number;
    refused: number;
    delayed: number;
    constructor(bytesMax: number, timers: Pick<Timers, "after" | "defer">);
    forUser(name: string): MemoryHold;
    forAddress(peer: string, isRestricted?: boolean): MemoryHold;
    refusal(): RpcError;
    fits(account: Account, bytes: number, share: number): boolean;
    change(hold: MemoryHold, bytes: number): void;
    request(hold: MemoryHold, bytes: number, isArrival: boolean): Promise<void> | undefined;
    countRead(account: Account, bytes: number): void;
    abandon(waiters: Iterable<Waiter>): void;
}
declare class MemoryHold {
    #private;
    readonly budget: MemoryBudget;
    readonly account: Account;
    bytes: number;
    waiters: Set<Waiter> | undefined;
    isEndless: boolean;
    constructor(budget: MemoryBudget, account: Account);
    fork(): MemoryHold;
    take(bytes: number): boolean;
    takeWhileWaiting(bytes: number): boolean;
    reserve(bytes: number): Promise<void> | undefined;
    grow(bytes: number): Promise<void> | undefined;
    add(bytes: number): void;
    progressed(): void;
    countProgress(): void;
    countRead(bytes: number): void;
    get isTickSpent(): boolean;
    retain(): void;
    release(): void;
    close(): void;
}
declare interface Message {
    readonly type: MessageType;
    readonly from: NodeId;
    readonly to: NodeId;
    readonly term: number;
    readonly logTerm: number;
    readonly index: number;
    readonly commit: number;
    readonly reject: boolean;
    readonly rejectHint: number;
    readonly force: boolean;
    readonly context: number;
    readonly entries: readonly Entry_2[];
    readonly snapshot: SnapshotMeta | undefined;
}
declare const MessageType: {
    readonly append: 1;
    readonly appendResponse: 2;
    readonly vote: 3;
    readonly voteResponse: 4;
    readonly preVote: 5;
    readonly preVoteResponse: 6;
    readonly heartbeat: 7;
    readonly heartbeatResponse: 8;
    readonly snapshot: 9;
    readonly timeoutNow: 10;
    readonly transferLeader: 13;
};
declare type MessageType = (typeof MessageType)[keyof typeof MessageType];
declare interface MovableGroup extends GroupHandle {
    setElsewhere(members: readonly NodeId[] | undefined): void;
    found(term: number, voters: readonly NodeId[], routing: RoutingTable | undefined): Promise<void>;
    connected(): void;
    catchUp(): Promise<void>;
    setDormant(dormant: boolean): Promise<void>;
    discard(): Promise<void>;
}
declare class MultiRaft implements GroupHost<Group> {
    #private;
    readonly self: NodeId;
    readonly runtime: Runtime;
    readonly transport: Transport;
    readonly tracer: Tracer | undefined;
    readonly seen: SeenRevision;
    readonly rounds: WriteRounds;
    readonly disks: DiskPolicy;
    readonly electionTicks: number;
    constructor(options: HostOptions);
    get random(): Random;
    get healthyTicks(): number;
    get leaving(): boolean;
    get ticks(): number;
    get heartbeatPhase(): number;
    get beatsPerElection(): number;
    get isSinglePartition(): boolean;
    get isChangingRouting(): boolean;
    get hostsMany(): boolean;
    get busy(): number | undefined;
    get leading(): number;
    get groups(): Iterable<Group>;
    addGroup(parts: GroupParts): Group;
    start(listen: readonly string[], peers: readonly PeerAddress[]): Promise<void>;
    peer(id: NodeId): Peer | undefined;
    get peers(): Iterable<Peer>;
    get livenesses(): Liveness[];
    liveness(node: NodeId): Liveness | undefined;
    isOutsideLeaderRegion(group: number, node: NodeId): boolean;
    moved(group: number, to: NodeId, error: unknown): void;
    leave(): void;
    declineLeadership(declines: boolean): void;
    handOver(): Promise<void>;
    needsTicks(group: Group, needed: boolean): void;
    schedule(group?: Group): void;
    fail(error: unknown): void;
    close(): Promise<void>;
    onTick(fn: (lateMs: number) => void): void;
}
declare interface MvccEvent {
    readonly type: "put" | "delete";
    readonly sub: number;
    readonly kv: KeyValue;
    readonly prev: KeyValue | undefined;
    readonly prevBytes?: number;
    readonly readPrev?: () => KeyValue | undefined;
}
declare interface MvccOptions {
    readonly self: NodeId;
    readonly state: GroupState;
    readonly quotaBytes: number;
    readonly sequenced?: boolean;
    readonly keyOwnershipOf?: KeyOwnershipOf | undefined;
    readonly logger?: Logger;
    readonly timers?: Timers;
    readonly mayDeferDeletions?: (() => boolean) | undefined;
    readonly mayUseSegments?: (() => boolean) | undefined;
}
declare class MvccReads {
    #private;
    protected readonly state: GroupState;
    protected readonly sequenced: boolean;
    protected readonly memory: Memory;
    protected readonly writes: WriteBehind;
    readonly quotaBytes: number;
    constructor({ state, quotaBytes, sequenced, keyOwnershipOf, timers }: MvccOptions);
    get appliedIndex(): number;
    get appliedTerm(): number;
    get revision(): number;
    get revisionBound(): number;
    get compactRevision(): number;
    get sizeBytes(): number;
    get sizeInUseBytes(): number;
    get keyCount(): number;
    get txns(): TxnTableView;
    get answers(): IdempotencyTableView;
    get alarms(): readonly AlarmMember[];
    hasAlarm(type: AlarmType): boolean;
    get users(): UserTableView;
    get limits(): LimitTableView;
    get memberTable(): MemberTableView;
    get clusterVersion(): number;
    get times(): TimeTableView;
    get abandoned(): AbandonedView;
    get placement(): PlacementView;
    get routing(): RoutingRecordView;
    get confState(): ConfState;
    lease(id: bigint): LeaseRecord | undefined;
    get leaseCount(): number;
    leases(): Iterable<LeaseRecord>;
    leaseKeys(id: bigint): Uint8Array[];
    leaseKeyCount(id: bigint): number;
    leaseKeyOutside(id: bigint, permitted: readonly Interval[]): string | undefined;
    hasLeaseKey(id: bigint, key: Uint8Array): boolean;
    acceptsLease(id: bigint): boolean;
    leaseStub(id: bigint): number | undefined;
    leaseStubs(): Iterable<LeaseLife>;
    get leaseStubCount(): number;
    observeLeases(observer: LeaseObserver): void;
    get massDeletion(): Promise<void> | undefined;
    protected wholeView(): Promise<Frozen>;
    current(name: string): Current | null;
    keys(key: Uint8Array, end: Uint8Array, batchKeys?: number): AsyncIterable<readonly KeyValue[]>;
    only(key: Uint8Array, end: Uint8Array): KeyValue | undefined;
    rangeFast(r: RangeRequest): RangeResponse | undefined;
    range(request: RangeRequest, take?: TakeKeys, triesFast?: boolean): Promise<RangeResponse>;
    rangeAt(request: RangeRequest, revision: number, take?: TakeKeys): Promise<RangeResponse>;
    pinHistory(): HistoryPin;
    protected scan(scan: Scan): Promise<void>;
    misplacedKey(): Promise<string | undefined>;
    history(from: number, to: number, eventsMax: number, prevKv: boolean, omitsLarge?: boolean, pin?: HistoryPin): Promise<RevisionEvents[]>;
    revisionPage(revision: number, fromSub: number, prevKv: boolean, pin?: HistoryPin): Promise<RevisionPage>;
    hashKv(revision: number): Promise<HashResult>;
}
declare class MvccStore extends MvccReads {
    #private;
    constructor(options: MvccOptions);
    load(): Promise<void>;
    get standby(): StandbyView;
    onApplied(fn: (command: Command, result: ApplyResult) => void): void;
    onEvents(fn: (events: RevisionEvents) => void): void;
    onMassDeletion(fn: (mayChange: MayChange) => void): void;
    onKeysMoved(fn: (events: RevisionEvents) => void): void;
    onCompact(fn: (revision: number) => void): void;
    onReset(fn: () => void): void;
    get revisionsRefused(): number;
    apply(entries: readonly Entry_2[]): Promise<void>;
    backgroundWork(): Promise<void>;
    get layout(): Layout;
    get hasLeftovers(): boolean;
    convert(layout: Layout, pace?: ConversionPace): Promise<void>;
    seedMembers(members: readonly Member[]): void;
    seedRouting(table: RoutingTable): void;
    setConfState(conf: ConfState): void;
    frozen(): Promise<StateView>;
    exportSnapshot(): Promise<ExportedSnapshot>;
    importChunk(replacement: StateReplacement, chunk: Uint8Array): Promise<void>;
    suspend(): Promise<void>;
    get generation(): number;
    reload(): Promise<void>;
    defragment(): Promise<void>;
    close(): Promise<void>;
}
declare interface NamedLimit {
    name: string;
    limit: Uint8Array;
}
declare const NamedLimit: Codec<NamedLimit, NamedLimitInit>;
declare interface NamedLimitInit {
    name?: string | undefined;
    limit?: Uint8Array | undefined;
}
declare interface Network {
    listen(address: string, accept: (link: Link) => void): Promise<Listener>;
    dial(address: string): Link;
}
export declare interface Node {
    readonly services: NodeServices;
    readonly ready: Promise<void>;
    readonly stopped: Promise<Error | undefined>;
    readonly clientAddresses: readonly string[];
    stop(): Promise<void>;
}
export declare interface NodeConfig {
    readonly name: string;
    readonly dataDir: string;
    readonly walDir?: string | undefined;
    readonly clusterToken: string;
    readonly initialCluster: readonly InitialMember[];
    readonly initialClusterState: "new" | "existing";
    readonly listenPeerUrls: readonly string[];
    readonly advertisePeerUrls: readonly string[];
    readonly listenClientUrls: readonly string[];
    readonly advertiseClientUrls: readonly string[];
    readonly clientTls?: TlsConfig | undefined;
    readonly peerTls?: TlsConfig | undefined;
    readonly listenClientHttpUrls?: readonly string[];
    readonly listenMetricsUrls: readonly string[];
    readonly corsOrigins?: readonly string[] | undefined;
    readonly hostWhitelist?: readonly string[] | undefined;
    readonly jsonGateway?: boolean;
    readonly callsPerConnectionMax?: number | undefined;
    readonly grpcKeepalive?: Keepalive | undefined;
    readonly reportedVersion?: string;
    readonly partitions: number;
    readonly grows?: boolean;
    readonly autoSplit?: boolean;
    readonly routingRules?: readonly string[] | undefined;
    readonly replicationFactor?: number;
    readonly zone?: string;
    readonly region?: string;
    readonly replaceAfterMs?: number;
    readonly upgradeFinishAfterMs?: number;
    readonly strictReconfigCheck?: boolean;
    readonly learnersMax?: number;
    readonly sequencerLease?: boolean;
    readonly gatherLeaders?: boolean;
    readonly heartbeatMs: number;
    readonly electionMs: number;
    readonly preVote: boolean;
    readonly snapshotCount: number;
    readonly catchUpEntries?: number;
    readonly quotaBytes: number;
    readonly maxTxnOps: number;
    readonly maxRequestBytes: number;
    readonly memoryBudgetBytes?: number | undefined;
    readonly autoCompaction: AutoCompaction;
    readonly recordsTimes?: boolean;
    readonly leaseCheckpoints?: boolean | undefined;
    readonly watchProgressIntervalMs: number;
    readonly initialCorruptCheck?: boolean | undefined;
    readonly corruptCheckMs?: number | undefined;
    readonly compactHashCheckMs?: number | undefined;
    readonly authToken?: {
        readonly ttlSeconds?: number;
        readonly jwt?: JwtSigner | undefined;
    } | undefined;
    readonly authProtectStatus?: boolean;
    readonly snapshotFormat?: "hexkeep" | "etcd";
    readonly exposeTenantNames?: boolean;
    readonly allowsAnonymousProfiles?: boolean;
    readonly auditFilter?: string;
    readonly encryption?: EncryptionConfig | undefined;
    readonly forceNewCluster?: boolean;
    readonly forceBumpRevision?: number | undefined;
    readonly unsafeNoFsync: boolean;
}
export declare interface NodeDeps extends ListenerDeps, RequestObservation {
    readonly processMetrics?: boolean;
    readonly rootPassword?: string | undefined;
}
declare type NodeId = bigint;
declare class NodeLessor {
    #private;
    readonly minTtlSeconds: number;
    readonly propose: Attacher["propose"];
    readonly attempt: Attacher["attempt"];
    readonly inspect: LeasePermissions["inspect"];
    readonly inspectHere: LeasePermissions["inspectHere"];
    constructor({ router, runtime, jobs, minTtlSeconds, transactions, revisions, leaseCheckpoints, knownVersion, }: LessorOptions);
    onExpired(fn: (lateMs: number) => void): void;
    grant(id: bigint, ttlSeconds: number, requester?: Requester, homeKey?: Uint8Array): Promise<{
        id: bigint;
        ttlSeconds: number;
        revision: number;
    }>;
    grantExactly(id: bigint, ttlMs: number, requester?: Requester, homeKey?: Uint8Array): Promise<{
        id: bigint;
        revision: number;
    }>;
    ownerHere(id: bigint): LeaseOwner | undefined;
    revoke(id: bigint, requester?: Requester): Promise<{
        revision: number;
    }>;
    keepAlive(id: bigint): Promise<number>;
    renew(id: bigint): Promise<Renewal>;
    abandon(leases: readonly Abandoned[]): void;
    timeToLive(id: bigint, withKeys: boolean): Promise<LeaseTimes>;
    keys(id: bigint): Promise<readonly Uint8Array[]>;
    list(owner?: string): Promise<bigint[]>;
    close(): void;
}
export declare type NodeOptions = Pick<NodeConfig, "dataDir" | "listenClientUrls" | "listenPeerUrls"> & Partial<NodeConfig>;
declare interface NodeServices {
    readonly clusterId: bigint;
    readonly memberId: bigint;
    readonly config: NodeConfig;
    readonly runtime: Runtime;
    readonly checkedClock: CheckedClock;
    readonly router: Router;
    readonly jobs: Jobs;
    readonly rerouting: Pick<Rerouting, "run">;
    readonly revisions: CurrentRevision | undefined;
    readonly transactions: Pick<Transactions, "execute"> | undefined;
    readonly watch: WatchHub;
    readonly lessor: Lessor;
    readonly auth: Auth;
    readonly upgrade: Pick<Upgrade, "status" | "finish">;
    readonly conversion?: Conversion | undefined;
    readonly placement: Pick<PlacementOperations, "show" | "ring" | "move" | "balance">;
    readonly recovery: Pick<PartitionRecovery, "recover">;
    hasGroup(partition: number): boolean;
    failuresTolerated(): number;
    peer(member: bigint): Pick<Peer, "up" | "call" | "clusterVersion"> | undefined;
    readonly membership: Pick<Membership, "add" | "update" | "promote" | "remove">;
    diskBytes(): Promise<number>;
    readonly disks?: DiskStatus;
}
declare interface OpenCalls {
    recheck(): Promise<void>;
    lapsed(): void;
}
export declare function openRuntime(config: NodeConfig, options: RuntimeOptions): Promise<Runtime>;
declare interface OpenWork {
    whenFinished(fn: (index: number | undefined) => void): boolean;
}
declare interface OperationsOptions {
    readonly groups: readonly GroupHandle[];
    readonly system: GroupHandle;
    readonly owners: () => readonly number[];
    readonly existing: Pick<PartitionGroups, "has" | "among">;
    readonly self: NodeId;
    readonly driver: PlacementDriver | undefined;
    readonly replicationFactor: number | undefined;
    readonly isConnected: (id: NodeId) => boolean;
    readonly standings: Pick<PartitionStatusCache, "conf" | "leader">;
}
declare interface OrderedStore {
    readonly path: string;
    readonly files: StoreFiles;
    getSync(key: Uint8Array): Uint8Array | undefined;
    getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]>;
    batch(): StoreBatch;
    iterate(range: KeyRange): StoreIterator;
    snapshot(preload?: readonly Uint8Array[]): StoreSnapshot;
    clear(gte: Uint8Array, lt: Uint8Array): Promise<void>;
    compactRange(gte: Uint8Array, lt: Uint8Array): Promise<void>;
    approximateBytes(gte: Uint8Array, lt: Uint8Array): Promise<number>;
    close(): Promise<void>;
}
declare interface OwnDisk extends Omit<Disk, "openStore"> {
    openStore(path: string, options?: StoreOptions): Promise<OwnStore>;
}
declare interface OwnRuntime extends Omit<Runtime, "disk"> {
    readonly disk: OwnDisk;
}
declare interface OwnStore extends Omit<OrderedStore, "files">, Partial<Pick<OrderedStore, "files">> {
}
declare type PageOutcome = "moved" | "behind" | "stuck";
declare interface PagePlan {
    readonly stamp: RoutingStamp;
    readonly keysMax: number;
}
declare interface PartitionBalanceRequestInit {
    replicationFactor?: number | undefined;
    followMembers?: boolean | undefined;
}
declare interface PartitionBalanceResponse {
    header: ResponseHeader | undefined;
    replicationFactor: number;
    replicasToMove: number;
}
declare const PartitionBalanceResponse: Codec<PartitionBalanceResponse, PartitionBalanceResponseInit>;
declare interface PartitionBalanceResponseInit {
    header?: ResponseHeaderInit | undefined;
    replicationFactor?: number | undefined;
    replicasToMove?: number | undefined;
}
declare class PartitionGroups {
    #private;
    constructor(system: Pick<GroupHandle, "store">, partitions: number, grows: boolean);
    has(partition: number): boolean;
    among<T extends {
        readonly id: number;
    }>(groups: readonly T[]): T[];
}
declare interface PartitionMoveRequest {
    partition: number;
    fromMember: bigint;
    toMember: bigint;
}
declare const PartitionMoveRequest: Codec<PartitionMoveRequest, PartitionMoveRequestInit>;
declare interface PartitionMoveRequestInit {
    partition?: number | undefined;
    fromMember?: bigint | undefined;
    toMember?: bigint | undefined;
}
declare interface PartitionMoveResponse {
    header: ResponseHeader | undefined;
    wanted: bigint[];
}
declare const PartitionMoveResponse: Codec<PartitionMoveResponse, PartitionMoveResponseInit>;
declare interface PartitionMoveResponseInit {
    header?: ResponseHeaderInit | undefined;
    wanted?: readonly bigint[] | undefined;
}
declare interface PartitionRecoverRequestInit {
    lost?: readonly string[] | undefined;
    confirm?: string | undefined;
    restores?: boolean | undefined;
    keys?: RestoredKeysInit | undefined;
}
declare interface PartitionRecoverResponse {
    header: ResponseHeader | undefined;
    phase: RecoveryPhase;
    plan: string;
    lost: RecoveryMember[];
    partitions: RecoveredPartition[];
    revision: number;
    waitingFor: string;
    routing: Uint8Array;
    partitionCount: number;
}
declare const PartitionRecoverResponse: Codec<PartitionRecoverResponse, PartitionRecoverResponseInit>;
declare interface PartitionRecoverResponseInit {
    header?: ResponseHeaderInit | undefined;
    phase?: RecoveryPhase | undefined;
    plan?: string | undefined;
    lost?: readonly RecoveryMemberInit[] | undefined;
    partitions?: readonly RecoveredPartitionInit[] | undefined;
    revision?: number | undefined;
    waitingFor?: string | undefined;
    routing?: Uint8Array | undefined;
    partitionCount?: number | undefined;
}
declare class PartitionRecovery {
    #private;
    constructor(options: PartitionRecoveryOptions);
    close(): void;
    recover(request: PartitionRecoverRequestInit, caller?: Caller): Promise<PartitionRecoverResponse>;
}
declare interface PartitionRecoveryOptions extends LocalRecoveryOptions {
    readonly revisions: {
        take(count: number): Promise<number>;
    } | undefined;
    readonly watch: {
        cancelBelow(partition: number, revision: number): void;
    };
    readonly jobs: Jobs;
}
declare interface PartitionRegions {
    partition: number;
    regions: string[];
    leaderRegion: string;
}
declare const PartitionRegions: Codec<PartitionRegions, PartitionRegionsInit>;
declare interface PartitionRegionsInit {
    partition?: number | undefined;
    regions?: readonly string[] | undefined;
    leaderRegion?: string | undefined;
}
declare interface PartitionReplicas {
    partition: number;
    voters: bigint[];
    pinned: boolean;
}
declare const PartitionReplicas: Codec<PartitionReplicas, PartitionReplicasInit>;
declare interface PartitionReplicasInit {
    partition?: number | undefined;
    voters?: readonly bigint[] | undefined;
    pinned?: boolean | undefined;
}
declare interface PartitionRingResponse {
    header: ResponseHeader | undefined;
    replicationFactor: number;
    members: RingMember[];
    partitions: RingPartition[];
    keyMove: KeyMove | undefined;
}
declare const PartitionRingResponse: Codec<PartitionRingResponse, PartitionRingResponseInit>;
declare interface PartitionRingResponseInit {
    header?: ResponseHeaderInit | undefined;
    replicationFactor?: number | undefined;
    members?: readonly RingMemberInit[] | undefined;
    partitions?: readonly RingPartitionInit[] | undefined;
    keyMove?: KeyMoveInit | undefined;
}
declare interface Partitions {
    readonly groups: readonly GroupHandle[];
    readonly exists: (id: number) => boolean;
    readonly jobs: Jobs;
}
declare interface PartitionShowResponse {
    header: ResponseHeader | undefined;
    partition: number;
    leaderMemberId: bigint;
    commitIndex: number;
    replicas: Replica[];
}
declare const PartitionShowResponse: Codec<PartitionShowResponse, PartitionShowResponseInit>;
declare interface PartitionShowResponseInit {
    header?: ResponseHeaderInit | undefined;
    partition?: number | undefined;
    leaderMemberId?: bigint | undefined;
    commitIndex?: number | undefined;
    replicas?: readonly ReplicaInit[] | undefined;
}
declare interface PartitionState {
    readonly number: number;
    readonly conf: ConfState;
}
declare class PartitionStatusCache {
    #private;
    constructor(clock: Clock);
    conf(group: GroupHandle): ConfState | undefined;
    leader(group: GroupHandle): NodeId;
    poll(group: GroupHandle, moving: boolean): void;
}
declare interface PastNames {
    readonly names: readonly string[];
    readonly next: string | undefined;
}
declare class Peer {
    #private;
    readonly id: NodeId;
    readonly liveness: Liveness;
    upSinceMs: number;
    startedMs: number;
    firstSeenMs: number;
    wall: {
        readonly wallMs: number;
        readonly atMs: number;
    } | undefined;
    release: string;
    clusterVersion: number;
    lineage: PeerLineage | undefined;
    keepsPromises: boolean;
    finishAfterMs: number;
    snapshotsSending: number;
    sentFrames: number;
    sentBytes: number;
    droppedMessages: number;
    receivedBytes: number;
    constructor(id: NodeId, self: NodeId, silentTicksMax: number, events: PeerEvents, clock?: Clock);
    get up(): boolean;
    get pendingCalls(): number;
    attach(link: Link): void;
    detach(): void;
    close(): void;
    sendRaft(group: number, m: Message, quiet: number, traces?: readonly PeerTrace[]): boolean;
    beat(isPatient?: boolean): void;
    tick(): void;
    call(group: number, method: number, term: number, body: Uint8Array, onResponse: PeerResponseFn, traces?: readonly PeerTrace[]): void;
    replier(id: number): ReplyFn;
    flush(): void;
    receive(frame: Frame, bytes: number): void;
}
declare interface PeerAddress {
    readonly id: NodeId;
    readonly addresses: readonly string[];
}
declare interface PeerCall {
    id: number;
    group: number;
    method: number;
    term: number;
    body: Uint8Array;
    traces: PeerTrace[];
}
declare const PeerCall: Codec<PeerCall, PeerCallInit>;
declare interface PeerCallInit {
    id?: number | undefined;
    group?: number | undefined;
    method?: number | undefined;
    term?: number | undefined;
    body?: Uint8Array | undefined;
    traces?: readonly PeerTraceInit[] | undefined;
}
declare interface PeerEvents {
    raft(received: GroupMessage): void;
    call(from: NodeId, call: PeerCall): void;
    selfBeat(): {
        readonly leading: number;
        readonly leaving: boolean;
        readonly busy: number | undefined;
        readonly disk?: number;
    };
    wantsFlush(): void;
}
declare interface PeerLineage {
    memberId: bigint;
    incarnationId: bigint;
    legacy: boolean;
    directories: MemberDirectory[];
    downgrade: Downgrade | undefined;
    blank: boolean;
    toMemberId: bigint;
    published: boolean;
    clusterVersion: number;
    acknowledged: Acknowledged[];
    voters: bigint[];
}
declare const PeerLineage: Codec<PeerLineage, PeerLineageInit>;
declare interface PeerLineageInit {
    memberId?: bigint | undefined;
    incarnationId?: bigint | undefined;
    legacy?: boolean | undefined;
    directories?: readonly MemberDirectoryInit[] | undefined;
    downgrade?: DowngradeInit | undefined;
    blank?: boolean | undefined;
    toMemberId?: bigint | undefined;
    published?: boolean | undefined;
    clusterVersion?: number | undefined;
    acknowledged?: readonly AcknowledgedInit[] | undefined;
    voters?: readonly bigint[] | undefined;
}
declare interface PeerMember {
    memberId: bigint;
    peerUrls: string[];
}
declare const PeerMember: Codec<PeerMember, PeerMemberInit>;
declare interface PeerMemberInit {
    memberId?: bigint | undefined;
    peerUrls?: readonly string[] | undefined;
}
declare const PeerMethod: {
    readonly propose: 1;
    readonly readIndex: 2;
    readonly leaseKeepAlive: 3;
    readonly leaseTimeToLive: 4;
    readonly snapshotChunk: 5;
    readonly sequence: 6;
    readonly changeMember: 7;
    readonly placementRing: 8;
    readonly placementMove: 9;
    readonly placementBalance: 10;
    readonly replicas: 11;
    readonly notice: 12;
    readonly leaseAttach: 20;
    readonly leaseCut: 21;
    readonly leaseSettle: 24;
    readonly leaseAbandon: 25;
    readonly leaseRegister: 22;
    readonly leaseIncarnation: 23;
    readonly leaseReopen: 26;
    readonly routingChange: 30;
    readonly routingFollow: 31;
    readonly usersPermit: 32;
    readonly usersSettled: 33;
    readonly txnExecute: 40;
    readonly txnPrepare: 41;
    readonly txnOutcome: 42;
    readonly txnQuery: 43;
    readonly txnRead: 44;
    readonly txnMove: 45;
    readonly submit: 60;
    readonly closedRevision: 61;
    readonly readRange: 62;
    readonly readHistory: 63;
    readonly follow: 64;
    readonly hashKv: 65;
    readonly leaseKeys: 66;
    readonly leaseIds: 67;
    readonly standing: 68;
    readonly readPart: 69;
    readonly usage: 70;
    readonly submitMany: 71;
    readonly stateHash: 72;
    readonly recoverPartitions: 87;
    readonly recoverReplicas: 88;
    readonly leaseChanges: 75;
    readonly lastDeletion: 85;
    readonly standby: 86;
    readonly memberReport: 91;
    readonly memberSamples: 92;
    readonly memberEvents: 93;
    readonly memberSlowRequests: 94;
    readonly memberLogs: 95;
    readonly usageScan: 96;
    readonly usageTraffic: 97;
    readonly memberConversion: 107;
};
declare type PeerMethod = any;
declare interface PeerReply {
    id: number;
    code: number;
    error: string;
    body: Uint8Array;
    retryAfterMs: number;
}
declare const PeerReply: Codec<PeerReply, PeerReplyInit>;
declare interface PeerReplyInit {
    id?: number | undefined;
    code?: number | undefined;
    error?: string | undefined;
    body?: Uint8Array | undefined;
    retryAfterMs?: number | undefined;
}
declare type PeerResponseFn = (error: RpcError | undefined, body: Uint8Array) => void;
declare interface PeerTrace {
    position: number;
    traceparent: string;
    tracestate: string;
}
declare const PeerTrace: Codec<PeerTrace, PeerTraceInit>;
declare interface PeerTraceInit {
    position?: number | undefined;
    traceparent?: string | undefined;
    tracestate?: string | undefined;
}
declare interface Pending {
    readonly request: number;
    readonly data: Uint8Array;
    readonly deadlineMs: number;
    term: number;
    readonly onlyInTerm: number;
    readonly onAppended: (() => void) | undefined;
    readonly wait: Wait | undefined;
    readonly trace: TraceContext | undefined;
    readonly resolve: (result: ApplyResult) => void;
    readonly reject: (error: Error) => void;
}
declare class PendingDeletion {
    #private;
    readonly record: DeferredDeletion;
    readonly leaseKeys: ReadonlyMap<bigint, LeaseKeys>;
    next: {
        readonly start: string;
        readonly sub: number;
    };
    readonly unlinkedNames: KeySet;
    readonly unlinked: Map<string, ChangeRef>;
    readonly attachedSince: Map<bigint, Set<string>>;
    isIndexed: boolean;
    readonly swept: Promise<void>;
    constructor(record: DeferredDeletion, keysOf: (lease: bigint) => LeaseKeys);
    start(sweep: () => Promise<void>): void;
    get isRange(): boolean;
    covers(name: string): boolean;
    overlaps({ start, end }: Interval): boolean;
    addUnlinked(name: string, previous: ChangeRef): void;
}
declare class PendingDeletions {
    #private;
    readonly all: readonly PendingDeletion[];
    readonly isEmpty: boolean;
    constructor(all?: readonly PendingDeletion[], parts?: number);
    with(deletion: PendingDeletion): PendingDeletions;
    get swept(): Promise<void> | undefined;
    sweptIn(from: number, to: number): Promise<void> | undefined;
    get delaysCommands(): boolean;
    of(name: string, current: Current, revision?: number): PendingDeletion | undefined;
    hides(current: Current, revision?: number): boolean;
    covers(name: string): boolean;
    attached(id: bigint, name: string): void;
    attachedSince(id: bigint): string[];
    get ranges(): Interval[];
    overlaps(interval: Interval, isIndexed?: boolean): boolean;
}
declare interface Permission {
    permType: Type;
    key: Uint8Array;
    rangeEnd: Uint8Array;
}
declare const Permission: Codec<Permission, PermissionInit>;
declare interface PermissionInit {
    permType?: Type | undefined;
    key?: Uint8Array | undefined;
    rangeEnd?: Uint8Array | undefined;
}
declare interface Permissions {
    readonly user: User;
    readonly isRoot: boolean;
    intervals(access: "read" | "write"): readonly Interval[];
}
declare interface Pin {
    readonly compactRevision: number;
}
declare interface Place {
    readonly id: NodeId;
    readonly zone: string;
    readonly region?: string | undefined;
}
declare class PlaceCheck {
    #private;
    constructor(options: PlaceCheckOptions);
    get voters(): NodeId[];
    get isSoleVoter(): boolean;
    get hasOwnQuorum(): boolean;
    describe(to: NodeId): Pick<PeerLineageInit, "acknowledged" | "voters">;
    admitted(peer: NodeId): void;
    examine(peer: PeerLineage): string | undefined;
    compareVoters(peer: Pick<PeerLineage, "memberId" | "incarnationId" | "voters">): Promise<void>;
    stop(reason: string, isLasting: boolean): void;
}
declare interface PlaceCheckOptions {
    readonly self: NodeId;
    readonly dataDir: string;
    readonly system: Pick<GroupHandle, "store" | "readIndex">;
    readonly groups: readonly Pick<GroupHandle, "id" | "status">[];
    readonly incarnation: () => bigint;
    readonly mayLoseEnd: boolean;
    readonly stop: (contradiction: Contradiction, isLasting: boolean) => void;
}
declare interface PlacedGroup extends GroupHandle {
    changeConf(changes: readonly ConfChange[]): ProposeResult;
}
declare interface PlacedPrefix {
    prefix: Uint8Array;
    partition: number;
}
declare const PlacedPrefix: Codec<PlacedPrefix, PlacedPrefixInit>;
declare interface PlacedPrefixInit {
    prefix?: Uint8Array | undefined;
    partition?: number | undefined;
}
declare interface Placement {
    replicationFactor: number;
    partitions: PartitionReplicas[];
    factorSource: FactorSource;
    created: GroupCreation[];
    recovery: Recovery | undefined;
    regions: PartitionRegions[];
    sequencerRegion: string | undefined;
}
declare const Placement: Codec<Placement, PlacementInit>;
declare type Placement_2 = "placed" | "refused" | "full";
declare class Placement_3 {
    #private;
    readonly lifecycle: ReplicaLifecycle;
    readonly driver: PlacementDriver | undefined;
    readonly operations: PlacementOperations;
    readonly existing: PartitionGroups;
    readonly creator: GroupCreator | undefined;
    constructor(options: PlacementOptions);
    close(): void;
    kick(): void;
}
declare class PlacementDriver {
    #private;
    constructor(options: DriverOptions);
    view(): PlannerView;
    foundersFor(partition: number, restriction?: PartitionRegions): readonly NodeId[];
    get isIdle(): boolean;
    forgive(): void;
    poll(): void;
}
declare interface PlacementInit {
    replicationFactor?: number | undefined;
    partitions?: readonly PartitionReplicasInit[] | undefined;
    factorSource?: FactorSource | undefined;
    created?: readonly GroupCreationInit[] | undefined;
    recovery?: RecoveryInit | undefined;
    regions?: readonly PartitionRegionsInit[] | undefined;
    sequencerRegion?: string | undefined;
}
declare class PlacementOperations {
    #private;
    constructor(options: OperationsOptions);
    ring(): Promise<PartitionRingResponse>;
    show(partition: number): Promise<PartitionShowResponse>;
    move(request: PartitionMoveRequest, caller?: Caller): Promise<PartitionMoveResponse>;
    balance(request: PartitionBalanceRequestInit, caller?: Caller): Promise<PartitionBalanceResponse>;
}
declare interface PlacementOptions extends Omit<DriverOptions, "groups" | "system" | "runtime" | "standings" | "existing"> {
    readonly groups: readonly (PlacedGroup & MovableGroup)[];
    readonly system: PlacedGroup;
    readonly owners: () => readonly number[];
    readonly runtime: Runtime;
    readonly region?: string | undefined;
    readonly intervalMs: number;
    readonly fail: (error: unknown) => void;
}
declare class PlacementTable implements PlacementView {
    #private;
    replicationFactor: number;
    factorSource: FactorSource;
    founders: Map<number, readonly bigint[]>;
    voters: Map<number, readonly bigint[]>;
    pinned: Set<number>;
    regions: Map<number, PartitionRegions>;
    sequencerRegion: string;
    recovery: Recovery | undefined;
    version: number;
    load(state: GroupState): void;
    change(batch: StateBatch, change: Placement): void;
}
declare interface PlacementView {
    readonly replicationFactor: number;
    readonly factorSource: FactorSource;
    readonly founders: ReadonlyMap<number, readonly NodeId[]>;
    readonly voters: ReadonlyMap<number, readonly NodeId[]>;
    readonly pinned: ReadonlySet<number>;
    readonly regions: ReadonlyMap<number, PartitionRegions>;
    readonly sequencerRegion: string;
    readonly recovery?: Recovery | undefined;
    readonly version: number;
}
declare interface PlaceState extends Place {
    readonly down: boolean;
}
declare interface PlannerView {
    readonly table: Pick<PlacementView, "replicationFactor" | "voters" | "pinned"> & Partial<Pick<PlacementView, "regions">>;
    readonly places: readonly PlaceState[];
    readonly present: ReadonlySet<NodeId>;
    readonly partitions: readonly PartitionState[];
    readonly owners?: readonly number[] | undefined;
    readonly replicationFactor: number;
    readonly avoid?: (partition: number, member: NodeId) => boolean;
}
declare interface Position {
    readonly revision: number;
    readonly sub: number;
}
declare type Position_2 = Pick<StandbyTable, "phase" | "source" | "incarnation" | "step" | "timeMs" | "checksum">;
declare interface Prepared {
    readonly name: TxnName;
    readonly index: number;
}
declare class Principal implements Permissions {
    readonly user: User;
    readonly isRoot: boolean;
    readonly rights: KeyPermissions;
    constructor(user: User, roles: ReadonlyMap<string, Role>);
    may(access: Access, key: Uint8Array, rangeEnd: Uint8Array): boolean;
    intervals(access: Access): readonly Interval[];
    keeps(before: Principal): boolean;
}
declare interface ProcessMemory {
    readonly totalBytes: number;
    readonly heapBytes: number;
}
declare interface Progress {
    readonly match: number;
    readonly next: number;
    readonly state: "probe" | "replicate" | "snapshot";
    readonly recentlyActive: boolean;
    readonly learner: boolean;
    readonly inflight: number;
    readonly pendingSnapshot: number;
}
declare class Proposals {
    #private;
    failures: number;
    constructor(self: NodeId, random: Random, now: () => number, rounds?: Pick<WriteRounds, "took">);
    get size(): number;
    add(kind: CommandKind, payload: Uint8Array, deadlineMs: number, onlyInTerm?: number, { revision, fence, onAppended, trace: given }?: EntryOptions, wait?: Wait): Promise<ApplyResult>;
    get hasUnplaced(): boolean;
    get mayWait(): boolean;
    takeUnplaced(leadsTerm: number): Pending[];
    placed(batch: readonly Pending[], term: number): void;
    appended(batch: readonly Pending[], term: number): void;
    refused(batch: readonly Pending[], term: number): void;
    failed(batch: readonly Pending[], term: number, error: () => RpcError): void;
    completed(request: number, result: ApplyResult): void;
    termApplied(term: number): void;
    superseded(error: () => RpcError): void;
    expire(nowMs: number, error: () => RpcError): void;
    close(): void;
}
declare type ProposeResult = {
    readonly ok: true;
    readonly term: number;
    readonly firstIndex: number;
} | {
    readonly ok: false;
    readonly reason: DropReason;
};
declare interface PutRequest {
    key: Uint8Array;
    value: Uint8Array;
    lease: bigint;
    prevKv: boolean;
    ignoreValue: boolean;
    ignoreLease: boolean;
}
declare const PutRequest: Codec<PutRequest, PutRequestInit>;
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
declare interface RaftCore {
    readonly id: NodeId;
    readonly term: number;
    readonly role: Role_2;
    readonly leader: NodeId;
    readonly commit: number;
    readonly lastIndex: number;
    readonly needs: FollowerNeeds | undefined;
    readonly leaderReady: boolean;
    readonly settled: boolean;
    readonly leaseLeftMs?: number;
    readonly followers: readonly NodeId[];
    tick(): void;
    resume(silentTicks: number): void;
    step(message: Message): void;
    propose(data: readonly Uint8Array[]): ProposeResult;
    proposeConfChange(changes: readonly ConfChange[]): ProposeResult;
    proposeLeaveJoint(): ProposeResult;
    applyConfChange(entry: Entry_2): ConfState;
    readIndex(context: number): {
        readonly ok: true;
    } | {
        readonly ok: false;
        readonly reason: DropReason;
    };
    transferLeadership(to: NodeId): ProposeResult | {
        readonly ok: true;
    };
    abstain(abstains: boolean): void;
    campaign(): void;
    peerLost(node: NodeId, delayTicks?: number): void;
    reportUnreachable(node: NodeId): void;
    reportSnapshot(node: NodeId, ok: boolean): void;
    hasReady(): boolean;
    ready(moreToCome?: boolean): Ready;
    persisted(term: number, index: number): void;
    snapshotInstalled(meta: SnapshotMeta): void;
    applied(index: number): void;
    forget(): void;
    status(): RaftStatus;
}
declare interface RaftMessage {
    group: number;
    type: number;
    term: number;
    logTerm: number;
    index: number;
    commit: number;
    rejectHint: number;
    reject: boolean;
    force: boolean;
    context: number;
    entries: LogEntry[];
    snapshot: SnapshotMeta_2 | undefined;
    traces: PeerTrace[];
}
declare const RaftMessage: Codec<RaftMessage, RaftMessageInit>;
declare interface RaftMessageInit {
    group?: number | undefined;
    type?: number | undefined;
    term?: number | undefined;
    logTerm?: number | undefined;
    index?: number | undefined;
    commit?: number | undefined;
    rejectHint?: number | undefined;
    reject?: boolean | undefined;
    force?: boolean | undefined;
    context?: number | undefined;
    entries?: readonly LogEntryInit[] | undefined;
    snapshot?: SnapshotMetaInit | undefined;
    traces?: readonly PeerTraceInit[] | undefined;
}
declare interface RaftStatus {
    readonly id: NodeId;
    readonly term: number;
    readonly vote: NodeId;
    readonly role: Role_2;
    readonly leader: NodeId;
    readonly commit: number;
    readonly applied: number;
    readonly lastIndex: number;
    readonly conf: ConfState;
    readonly confPending: boolean;
    readonly transferee: NodeId;
    readonly progress: ReadonlyMap<NodeId, Progress>;
}
declare interface Random {
    float(): number;
    below(bound: number): number;
    uint64(): bigint;
}
declare interface RangeRequest {
    key: Uint8Array;
    rangeEnd: Uint8Array;
    limit: number;
    revision: number;
    sortOrder: SortOrder;
    sortTarget: SortTarget;
    serializable: boolean;
    keysOnly: boolean;
    countOnly: boolean;
    minModRevision: number;
    maxModRevision: number;
    minCreateRevision: number;
    maxCreateRevision: number;
}
declare const RangeRequest: Codec<RangeRequest, RangeRequestInit>;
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
declare type RangeSource = (request: RangeRequest, take: TakeKeys) => Promise<RangeResponse>;
declare interface ReadAnswer {
    readonly response: RangeResponse;
    readonly revision: number;
}
declare const Reader: typeof protobuf_2.Reader;
declare type Reader = protobuf_2.Reader;
declare interface ReadPoint {
    readonly index: number;
    readonly term: number;
    readonly revision: number;
}
declare class Reads {
    #private;
    constructor(now?: () => number);
    get size(): number;
    add(deadlineMs: number, wait?: Wait): Promise<number>;
    get wantsRound(): boolean;
    begin(beganMs: number): number;
    protected get traces(): TraceContext[] | undefined;
    confirm(context: number, point: ReadPoint, applied: number, appliedTerm: number): void;
    retry(context: number): void;
    retryAny(): void;
    applied(index: number, term: number): void;
    protected reached(_revision: number, _beganMs: number): void;
    expire(nowMs: number, error?: () => RpcError): void;
    close(): void;
}
declare interface ReadState {
    readonly context: number;
    readonly index: number;
}
declare interface Ready {
    readonly softState: SoftState | undefined;
    readonly hardState: HardState | undefined;
    readonly entries: readonly Entry_2[];
    readonly snapshot: SnapshotMeta | undefined;
    readonly messages: readonly Message[];
    readonly messagesAfterPersist: readonly Message[];
    readonly committed: readonly Entry_2[];
    readonly readStates: readonly ReadState[];
    readonly readsDropped: readonly number[];
    readonly mustSync: boolean;
}
declare interface RealRuntimeOptions {
    readonly logLevel: LogLevel | "panic";
    readonly logDestination: LogDestination | readonly LogDestination[];
    readonly logRotation?: LogRotation | undefined;
    readonly logFormat?: LogFormat;
    readonly electionMs?: number;
    readonly isProxied?: boolean;
    readonly unsafeNoFsync?: boolean;
}
declare interface Reauthorizable {
    reauthorize(): Principal;
}
declare interface Receiver {
    readonly client?: {
        readonly peer: string;
        user(): string | undefined;
    } | undefined;
    readonly without?: readonly number[] | undefined;
    event(watcher: Watcher, revision: number, event: MvccEvent): void;
    events(watcher: Watcher, revision: number, shared: SharedEvents): void;
    readonly isEncoding: boolean;
    readonly isStalled: boolean;
    readonly hasRoom: boolean;
    readonly overflowing: boolean;
    compacted(watcher: Watcher, compactRevision: number, reason?: string): void;
    caughtUp(watcher: Watcher): void;
    advanced(): void;
    readonly watchers: Iterable<Watcher>;
    lagging: number;
}
declare interface RecordedCaller {
    readonly peer: string;
    readonly commonName: string | undefined;
    readonly metadata: ReadonlyMap<string, string>;
}
declare interface RecordedMethod {
    readonly path: string;
    readonly completed?: (call: CallRecord) => void;
}
declare interface RecordFile {
    write(json: string): void;
    readonly written: number;
    readonly lost: number;
    close(): Promise<void>;
}
declare interface RecordTime {
    revision: number;
    earliestMs: number;
    latestMs: number;
    keepsLater: boolean;
}
declare const RecordTime: Codec<RecordTime, RecordTimeInit>;
declare interface RecordTimeInit {
    revision?: number | undefined;
    earliestMs?: number | undefined;
    latestMs?: number | undefined;
    keepsLater?: boolean | undefined;
}
declare interface RecoveredPartition {
    partition: number;
    voters: bigint[];
    replicas: SurvivingReplica[];
    slots: number[];
    prefixes: Uint8Array[];
    founder: RecoveryMember | undefined;
    lostRegions: string[];
    restores: boolean;
    awaitsKeys: boolean;
}
declare const RecoveredPartition: Codec<RecoveredPartition, RecoveredPartitionInit>;
declare interface RecoveredPartitionInit {
    partition?: number | undefined;
    voters?: readonly bigint[] | undefined;
    replicas?: readonly SurvivingReplicaInit[] | undefined;
    slots?: readonly number[] | undefined;
    prefixes?: readonly Uint8Array[] | undefined;
    founder?: RecoveryMemberInit | undefined;
    lostRegions?: readonly string[] | undefined;
    restores?: boolean | undefined;
    awaitsKeys?: boolean | undefined;
}
declare interface Recovery {
    step: number;
    phase: RecoveryPhase;
    plan: string;
    lost: RecoveryMember[];
    survivors: RecoveryMember[];
    partitions: RecoveredPartition[];
    term: number;
    revision: number;
    plannedOn: RoutingStamp | undefined;
}
declare const Recovery: Codec<Recovery, RecoveryInit>;
declare interface RecoveryInit {
    step?: number | undefined;
    phase?: RecoveryPhase | undefined;
    plan?: string | undefined;
    lost?: readonly RecoveryMemberInit[] | undefined;
    survivors?: readonly RecoveryMemberInit[] | undefined;
    partitions?: readonly RecoveredPartitionInit[] | undefined;
    term?: number | undefined;
    revision?: number | undefined;
    plannedOn?: RoutingStampInit | undefined;
}
declare interface RecoveryMember {
    memberId: bigint;
    name: string;
}
declare const RecoveryMember: Codec<RecoveryMember, RecoveryMemberInit>;
declare interface RecoveryMemberInit {
    memberId?: bigint | undefined;
    name?: string | undefined;
}
declare const RecoveryPhase: {
    readonly PLANNED: 0;
    readonly FENCED: 1;
    readonly CHOSEN: 2;
    readonly RECOVERED: 3;
};
declare type RecoveryPhase = (typeof RecoveryPhase)[keyof typeof RecoveryPhase];
declare class Registry {
    #private;
    readonly members: MemberTable;
    readonly placement: PlacementTable;
    readonly users: UserTable;
    readonly limits: LimitTable;
    readonly times: TimeTable;
    readonly standby: StandbyTable;
    readonly abandoned: AbandonedRevisions;
    readonly routing: RoutingRecord;
    alarms: AlarmMember[];
    constructor(keyOwnershipOf?: KeyOwnershipOf);
    load(state: GroupState): void;
    get clusterVersion(): number;
    get conf(): ConfState;
    set conf(conf: ConfState);
    get confChanged(): boolean;
    writeConf(batch: StateBatch): void;
    hasAlarm(type: AlarmType): boolean;
    checkCaller({ payload }: Command): void;
    run(batch: StateBatch, { kind, payload }: Command): void;
    alarm(batch: StateBatch, r: AlarmRequest): AlarmMember[];
}
declare interface Relying {
    readonly id: number;
    unconfirmed(silentTicks: number): void;
}
export declare class RemovedError extends Error {
    readonly name = "RemovedError";
    constructor(member: string, dataDir: string);
}
declare interface Renewal {
    readonly ttlSeconds: number;
    readonly renewal: number;
}
declare class ReopenError extends DiskFullError {
}
declare interface Replica {
    memberId: bigint;
    name: string;
    zone: string;
    votes: boolean;
    wanted: boolean;
    matchIndex: number;
    active: boolean;
    region: string;
}
declare const Replica: Codec<Replica, ReplicaInit>;
declare interface Replica_2 {
    readonly store: {
        readonly confState: ConfState;
    };
    abstain(abstains: boolean, reason: "disk"): void;
}
declare interface ReplicaInit {
    memberId?: bigint | undefined;
    name?: string | undefined;
    zone?: string | undefined;
    votes?: boolean | undefined;
    wanted?: boolean | undefined;
    matchIndex?: number | undefined;
    active?: boolean | undefined;
    region?: string | undefined;
}
declare class ReplicaLifecycle {
    #private;
    constructor(options: ReplicaLifecycleOptions);
    close(): void;
    poll(): void;
    whileFrozen(partition: number, work: () => Promise<void>): Promise<void>;
}
declare interface ReplicaLifecycleOptions {
    readonly groups: readonly MovableGroup[];
    readonly system: GroupHandle;
    readonly existing: Pick<PartitionGroups, "has">;
    readonly self: NodeId;
    readonly region?: string | undefined;
    readonly runtime: Pick<Runtime, "clock" | "timers" | "logger">;
    readonly fail: (error: unknown) => void;
}
declare class ReplicaReader implements GroupReader {
    #private;
    constructor(group: GroupHandle, seen?: SeenRevision);
    closedRevision(): Promise<number>;
    range(request: RangeRequest, take?: TakeKeys): Promise<ReadAnswer>;
    rangeAt(request: RangeRequest, revision: number, take?: TakeKeys): Promise<RangeResponse>;
    hashKv(revision: number): Promise<HashResult>;
    lease(id: bigint, permitted?: readonly Interval[]): Promise<LeaseAttachments>;
    leaseIds(owner?: string): Promise<bigint[]>;
}
declare interface Replicas {
    isBlank(): boolean;
    isCandidate(): boolean;
    isAlone(): boolean;
    hasPublished(member: NodeId): boolean;
}
declare class ReplicaTiming {
    #private;
    readonly timeline: LogTimeline;
    readonly spans: WriteSpans | undefined;
    constructor({ id, log }: Pick<GroupParts, "id" | "log">, tracer: Tracer | undefined, now: () => number);
    appended(entries: readonly Entry_2[]): void;
    synced(index: number): void;
    committed(entries: readonly Entry_2[]): void;
    applied(index: number): void;
}
declare type ReplyFn = (error: unknown, body?: Uint8Array, isPatient?: boolean) => void;
declare type Requester = () => Permissions | undefined;
declare interface RequestObservation {
    readonly slowThresholds?: SlowThresholds | undefined;
}
declare interface RequestOp {
    requestRange: RangeRequest | undefined;
    requestPut: PutRequest | undefined;
    requestDeleteRange: DeleteRangeRequest | undefined;
    requestTxn: TxnRequest | undefined;
    requestAdd: AddRequest | undefined;
}
declare const RequestOp: Codec<RequestOp, RequestOpInit>;
declare interface RequestOpInit {
    requestRange?: RangeRequestInit | undefined;
    requestPut?: PutRequestInit | undefined;
    requestDeleteRange?: DeleteRangeRequestInit | undefined;
    requestTxn?: TxnRequestInit | undefined;
    requestAdd?: AddRequestInit | undefined;
}
declare type RequestRevisions = (count: number, traces?: readonly TraceContext[]) => Promise<number>;
declare class Rerouting {
    #private;
    constructor(router: Pick<Router, "onChange">, runtime: Pick<Runtime, "clock" | "timers">);
    run<T>(attempt: (leftMs: number) => Promise<T>, timeoutMs?: number): Promise<T>;
}
declare interface ReroutingHost {
    allWatchers(): Iterable<Watcher>;
    feedFor(key: Uint8Array, rangeEnd: Uint8Array, startRevision: number, without?: readonly number[]): Feed;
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
    responseAdd: AddResponse | undefined;
}
declare const ResponseOp: Codec<ResponseOp, ResponseOpInit>;
declare interface ResponseOpInit {
    responseRange?: RangeResponseInit | undefined;
    responsePut?: PutResponseInit | undefined;
    responseDeleteRange?: DeleteRangeResponseInit | undefined;
    responseTxn?: TxnResponseInit | undefined;
    responseAdd?: AddResponseInit | undefined;
}
declare interface RestoredKeysInit {
    partition?: number | undefined;
    upload?: number | undefined;
    page?: number | undefined;
    kvs?: readonly KeyValueInit[] | undefined;
    last?: boolean | undefined;
}
declare class RevisionAssigner {
    #private;
    constructor(host: RevisionAssignerHost);
    get size(): number;
    get hasRequestInFlight(): boolean;
    lead(term: number): void;
    open(term: number, highest: number, held?: boolean): void;
    hold(term: number, fn: () => void): void;
    release(term: number, revision: number): void;
    add(commands: readonly Uint8Array[], done: (placement: Placement_2) => void): void;
    whenSettled(fn: (index: number) => void): boolean;
}
declare interface RevisionAssignerHost {
    readonly ask: RequestRevisions;
    append(term: number, data: readonly Uint8Array[]): ProposeResult;
    after(ms: number, fn: () => void): Timer;
    applied?(): number;
    screen?(command: Uint8Array): Uint8Array;
    readonly rounds?: Pick<WriteRounds, "admits">;
    readonly spans?: Pick<WriteSpans, "sequencing"> | undefined;
}
declare interface RevisionEvents {
    readonly revision: number;
    readonly events: readonly MvccEvent[];
    readonly isPart?: boolean;
    readonly isOmitted?: boolean;
}
declare interface RevisionPage {
    readonly events: readonly MvccEvent[];
    readonly nextSub: number;
}
declare class Revisions {
    #private;
    isStill: boolean;
    constructor(seen: SeenRevision, timers: Pick<Timers, "defer" | "after">, now?: () => number);
    connect(system: GroupHandle): void;
    take(count: number, traces?: readonly TraceContext[]): Promise<number>;
    follow(router: FirstPartition): void;
    get isSinglePartition(): boolean;
    get hasSequencer(): boolean;
    learn(revision: number): void;
    get known(): number;
    current(): Promise<number>;
}
declare interface RingMember {
    memberId: bigint;
    name: string;
    zone: string;
    replicas: number;
    leads: number;
    down: boolean;
    region: string;
}
declare const RingMember: Codec<RingMember, RingMemberInit>;
declare interface RingMemberInit {
    memberId?: bigint | undefined;
    name?: string | undefined;
    zone?: string | undefined;
    replicas?: number | undefined;
    leads?: number | undefined;
    down?: boolean | undefined;
    region?: string | undefined;
}
declare interface RingPartition {
    number: number;
    position: number;
    leaderMemberId: bigint;
    voters: bigint[];
    wanted: bigint[];
    target: bigint[];
    slots: number;
}
declare const RingPartition: Codec<RingPartition, RingPartitionInit>;
declare interface RingPartitionInit {
    number?: number | undefined;
    position?: number | undefined;
    leaderMemberId?: bigint | undefined;
    voters?: readonly bigint[] | undefined;
    wanted?: readonly bigint[] | undefined;
    target?: readonly bigint[] | undefined;
    slots?: number | undefined;
}
declare interface Role {
    name: string;
    permissions: Permission[];
}
declare const Role: Codec<Role, RoleInit>;
declare type Role_2 = "follower" | "preCandidate" | "candidate" | "leader";
declare interface RoleInit {
    name?: string | undefined;
    permissions?: readonly PermissionInit[] | undefined;
}
declare interface Round {
    readonly confirmed: (index: number) => void;
    readonly dropped: () => void;
}
declare interface Router extends Pick<Routes, "forKey"> {
    readonly routes: Routes;
    isCurrent(routes: Routes): boolean;
    onChange(fn: () => void): void;
    forLease(id: bigint): GroupHandle;
    readonly groups: readonly GroupHandle[];
    readonly inUse: readonly GroupHandle[];
    readonly system: GroupHandle;
    readonly main: GroupHandle;
}
declare interface Routes {
    readonly ownsSince: ReadonlyMap<number, number>;
    readonly view: Pick<RoutingView, "rank" | "slots" | "next" | "table" | "pastUntil" | "owners" | "placedOwners" | "heldUntil" | "confinedTo">;
    forKey(key: Uint8Array): GroupHandle;
    forPut(key: Uint8Array): GroupHandle;
    forWrite(key: Uint8Array, rangeEnd: Uint8Array): readonly GroupHandle[];
    forRange(key: Uint8Array, rangeEnd: Uint8Array, revision?: number): readonly GroupHandle[];
    holdersSince(revision: number): readonly GroupHandle[];
}
declare interface RoutingPast {
    prefix: Uint8Array;
    until: number;
    slots: number[];
    partitions: number[];
}
declare const RoutingPast: Codec<RoutingPast, RoutingPastInit>;
declare interface RoutingPastInit {
    prefix?: Uint8Array | undefined;
    until?: number | undefined;
    slots?: readonly number[] | undefined;
    partitions?: readonly number[] | undefined;
}
declare class RoutingRecord extends Followed {
    #private;
    table: RoutingTable;
    constructor(by?: KeyOwnershipOf);
    load(state: GroupState): void;
    change(batch: StateBatch, table: RoutingTable): void;
    get numbersItself(): boolean;
    get isInReserve(): boolean;
    get ownsKeys(): boolean;
    refusesLease(id: bigint): boolean;
    mustNotLog(key: Uint8Array): boolean;
    admitPut(request: PutRequest): PutRequest;
    admitDelete(request: DeleteRangeRequest): DeleteRangeRequest;
    admitTxn(request: TxnRequest): TxnRequest;
}
declare type RoutingRecordView = Readonly<Pick<RoutingRecord, "table" | "onChange" | "numbersItself" | "isInReserve" | "ownsKeys" | "refusesLease" | "mustNotLog">>;
declare interface RoutingRule {
    prefix: Uint8Array;
    segments: number;
}
declare const RoutingRule: Codec<RoutingRule, RoutingRuleInit>;
declare interface RoutingRuleInit {
    prefix?: Uint8Array | undefined;
    segments?: number | undefined;
}
declare interface RoutingStamp {
    version: number;
    pending: boolean;
    step: number;
    term: number;
}
declare const RoutingStamp: Codec<RoutingStamp, RoutingStampInit>;
declare interface RoutingStampInit {
    version?: number | undefined;
    pending?: boolean | undefined;
    step?: number | undefined;
    term?: number | undefined;
}
declare interface RoutingTable {
    version: number;
    pending: boolean;
    rules: RoutingRule[];
    next: RoutingRule[];
    past: RoutingPast[];
    first: RoutingRule[];
    slots: SlotRun[];
    nextSlots: SlotRun[];
    moving: boolean;
    step: number;
    moved: Uint8Array;
    keysMoved: number;
    hasMoved: boolean;
    holdersKnown: boolean;
    plannedOn: RoutingStamp | undefined;
    throttled: boolean;
    numbering: number;
    leaseHomes: number;
    leaseRanges: LeaseRange[];
    placed: PlacedPrefix[];
    nextPlaced: PlacedPrefix[];
}
declare const RoutingTable: Codec<RoutingTable, RoutingTableInit>;
declare interface RoutingTableInit {
    version?: number | undefined;
    pending?: boolean | undefined;
    rules?: readonly RoutingRuleInit[] | undefined;
    next?: readonly RoutingRuleInit[] | undefined;
    past?: readonly RoutingPastInit[] | undefined;
    first?: readonly RoutingRuleInit[] | undefined;
    slots?: readonly SlotRunInit[] | undefined;
    nextSlots?: readonly SlotRunInit[] | undefined;
    moving?: boolean | undefined;
    step?: number | undefined;
    moved?: Uint8Array | undefined;
    keysMoved?: number | undefined;
    hasMoved?: boolean | undefined;
    holdersKnown?: boolean | undefined;
    plannedOn?: RoutingStampInit | undefined;
    throttled?: boolean | undefined;
    numbering?: number | undefined;
    leaseHomes?: number | undefined;
    leaseRanges?: readonly LeaseRangeInit[] | undefined;
    placed?: readonly PlacedPrefixInit[] | undefined;
    nextPlaced?: readonly PlacedPrefixInit[] | undefined;
}
declare class RoutingView {
    #private;
    table: RoutingTable;
    readonly rank: number;
    readonly slots: SlotMap;
    readonly next: SlotMap;
    readonly pastUntil: number;
    readonly owners: readonly number[];
    readonly placedOwners: readonly number[];
    constructor(partitions: number, table: RoutingTable);
    holdersSince(revision: number): readonly number[];
    get leaseHomes(): readonly number[];
    heldUntil(partition: number): number;
    moveOn(table: RoutingTable): void;
    isMoving(key: Uint8Array): boolean;
    confinedTo(key: Uint8Array): number | undefined;
    ownerOf(key: Uint8Array): number | undefined;
    holderOf(key: Uint8Array): number;
    partitionsOf(key: Uint8Array, rangeEnd: Uint8Array, revision?: number): readonly number[];
    belongingTo(partition: number): KeyOwnership | undefined;
}
declare class RpcError extends Error {
    readonly name = "RpcError";
    readonly code: Code;
    readonly retryable: boolean;
    constructor(code: Code, message: string, retryable?: boolean, options?: ErrorOptions);
    get retryAfterMs(): number | undefined;
}
declare type RpcListener = any;
declare type RpcListenerOptions = any;
declare interface Run {
    readonly count: number;
    readonly ms: number;
}
export declare interface Runtime {
    readonly memory?: ProcessMemory;
    readonly scrypt: Scrypt;
    readonly verifyBcrypt?: VerifyBcrypt;
    readonly hashBcrypt?: HashBcrypt;
    readonly clock: Clock;
    readonly random: Random;
    readonly timers: Timers;
    readonly disk: Disk;
    readonly network: Network;
    readonly logger: Logger;
    readonly workload: Workload;
}
export declare type RuntimeOptions = Omit<RealRuntimeOptions, "electionMs" | "peerTls" | "unsafeNoFsync">;
declare type Scan = {
    readonly key: Uint8Array;
    readonly end: Uint8Array;
    readonly revision: number;
} & ({
    readonly kind: "count";
    counted(count: number): void;
} | {
    readonly kind: "visit";
    readonly wanted: number;
    readonly visit: Visit;
} | {
    readonly kind: "delete";
    consume(name: string, current: Current): void;
});
declare interface ScanOptions {
    readonly batchKeys?: number | undefined;
    readonly wanted?: number;
    readonly values?: number;
}
declare type Scrypt = (password: string, salt: Uint8Array, cost: ScryptCost, bytes: number) => Promise<Uint8Array>;
declare interface ScryptCost {
    readonly log2N: number;
    readonly r: number;
    readonly p: number;
}
declare interface Search {
    readonly revision: number;
    next: ChangeRef | undefined;
    kv: KeyValue | undefined;
    fromMemory?: (() => KeyValue | undefined) | undefined;
}
declare class SeenRevision {
    #private;
    get revision(): number;
    learn(revision: number): void;
    get rulesRank(): number;
    learnRules(rank: number): void;
}
declare class SerialQueue {
    #private;
    run<T>(task: () => Promise<T>): Promise<T>;
    idle(): Promise<void>;
}
declare interface SharedEvents {
    readonly events: readonly MvccEvent[];
    readonly wire: Event_2[];
    readonly bytes: number;
}
declare interface SignedMessage {
    body: Uint8Array;
    signatures: Uint8Array[];
}
declare const SignedMessage: Codec<SignedMessage, SignedMessageInit>;
declare interface SignedMessageInit {
    body?: Uint8Array | undefined;
    signatures?: readonly Uint8Array[] | undefined;
}
declare interface Sink {
    send(response: WatchResponse): boolean;
}
declare class SlotMap {
    #private;
    readonly partitions: number;
    readonly runs: readonly SlotRun[];
    readonly slotOwners: readonly number[];
    readonly owners: readonly number[];
    readonly placed: readonly PlacedPrefix[];
    constructor(partitions: number, rules?: readonly RoutingRule[], runs?: readonly SlotRun[], placed?: readonly PlacedPrefix[]);
    partitionOf(key: Uint8Array): number;
    placedIn(key: Uint8Array): number | undefined;
    slotOf(key: Uint8Array): number;
    locate(key: Uint8Array): Location;
    slotsOf(partition: number): number;
    partitionOfSlot(slot: number): number;
    partitionOfRange(key: Uint8Array, end: Uint8Array): number | undefined;
    slotOfRange(key: Uint8Array, end: Uint8Array): number | undefined;
}
declare interface SlotRun {
    first: number;
    partition: number;
}
declare const SlotRun: Codec<SlotRun, SlotRunInit>;
declare interface SlotRunInit {
    first?: number | undefined;
    partition?: number | undefined;
}
declare interface SlowThresholds {
    readonly requestMs: number;
    readonly applyMs: number;
}
declare interface SnapshotMeta {
    readonly index: number;
    readonly term: number;
    readonly confState: ConfState;
    readonly id: number;
}
declare interface SnapshotMeta_2 {
    index: number;
    term: number;
    confState: ConfState_2 | undefined;
    id: number;
}
declare const SnapshotMeta_2: Codec<SnapshotMeta_2, SnapshotMetaInit>;
declare interface SnapshotMetaInit {
    index?: number | undefined;
    term?: number | undefined;
    confState?: ConfStateInit | undefined;
    id?: number | undefined;
}
declare interface SoftState {
    readonly role: Role_2;
    readonly leader: NodeId;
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
declare interface SourceListener {
    events(batch: RevisionEvents): void;
    advanced(revision: number): void;
    compacted(revision: number): void;
    reset(mayChange?: MayChange, isKept?: boolean): void;
    neededAfter(): number;
}
declare interface SpaceReserve {
    readonly shortage: string | undefined;
    readonly coversStart?: boolean;
    spareBytes?(folder: string): Promise<number | undefined>;
    start(): void;
    close(): Promise<void>;
}
declare interface Span {
    readonly traceId: string;
    readonly context: TraceContext;
    child(name: string, startMs: number, endMs: number): void;
    end(endMs: number, attributes?: SpanAttributes, error?: string): void;
}
declare type SpanAttributes = Readonly<Record<string, string | number | boolean>>;
declare class SpareMemory {
    #private;
    constructor(bytes: number);
    take(bytes: number): boolean;
    giveBack(bytes: number): void;
}
declare const StandbyPhase: {
    readonly none: 0;
    readonly loading: 1;
    readonly following: 2;
    readonly promoted: 3;
};
declare type StandbyPhase = (typeof StandbyPhase)[keyof typeof StandbyPhase];
declare class StandbyTable extends Followed {
    phase: StandbyPhase;
    source: bigint;
    incarnation: bigint;
    timeMs: number;
    checksum: number;
    step: number;
    pieces: Uint8Array[];
    succession: Succession | undefined;
    get isReadOnly(): boolean;
    load(state: GroupState): void;
    succeed(batch: StateBatch, succession: Succession): void;
    stage(batch: StateBatch, payload: Uint8Array): void;
    dropPieces(batch: StateBatch): void;
    advance(batch: StateBatch, change: Partial<Position_2>): void;
}
declare type StandbyView = Readonly<Position_2 & Pick<StandbyTable, "isReadOnly" | "succession" | "onChange">>;
export declare function startNode(config: NodeConfig, runtime: OwnRuntime, deps: NodeDeps): Promise<Node>;
export declare function startNode(config: NodeConfig, runtime: BasicRuntime, deps: NodeDeps): Promise<Node>;
declare interface StateBatch {
    put(key: Uint8Array, value: Uint8Array): void;
    del(key: Uint8Array): void;
    readonly length: number;
}
declare interface StateGeneration {
    readonly spareCache?: SpareMemory | undefined;
    readonly rewrites?: SerialQueue | undefined;
    readonly files: BlockFiles;
    getSync(key: Uint8Array): Uint8Array | undefined;
    iterate(range: KeyRange): StoreIterator;
    snapshot(): StateSnapshot;
    batch(): StateBatch;
    write(batch: StateBatch): Promise<void>;
    sync(): Promise<void>;
    failed(error: Error): Error;
    release(): void;
}
declare interface StateReplacement {
    put(pairs: readonly (readonly [
        Uint8Array,
        Uint8Array
    ])[]): Promise<void>;
    append(file: string, at: BlockPlace, blocks: readonly Uint8Array[]): Promise<void>;
    finish(applied: {
        readonly index: number;
        readonly term: number;
    }): Promise<void>;
    abort(): Promise<void>;
}
declare interface StateSnapshot {
    readonly appliedIndex: number;
    readonly appliedTerm: number;
    get(key: Uint8Array): Promise<Uint8Array | undefined>;
    getLatest(key: Uint8Array): Uint8Array | undefined;
    iterate(range: KeyRange): StoreIterator;
    close(): Promise<void>;
}
declare interface StateView extends StateSnapshot {
    readonly history: HistoryReader;
    readonly deletions: PendingDeletions;
}
declare interface StoreBatch {
    put(key: Uint8Array, value: Uint8Array): void;
    del(key: Uint8Array): void;
    readonly length: number;
    write(options: {
        readonly sync: boolean;
    }): Promise<void>;
}
declare interface StoredChange extends Change, Position {
    readonly previous?: ChangeRef | undefined;
}
declare interface StoreFiles extends BlockFiles {
    intactBlocks(file: string): Promise<Buffer[]>;
}
declare interface StoreIterator {
    nextMany(count: number): Promise<[
        key: Uint8Array,
        value: Uint8Array
    ][]>;
    close(): Promise<void>;
}
declare type StoreName = "log" | "state";
declare interface StoreOptions {
    readonly cacheBytes?: number;
    readonly writeBufferBytes?: number;
    readonly openTablesMax?: number | undefined;
    readonly compression?: boolean;
    readonly patient?: boolean;
    readonly staggered?: boolean;
    readonly onDamage?: (error: Error) => void;
}
declare interface StoreSnapshot {
    preloaded(key: Uint8Array): Uint8Array | undefined;
    get(key: Uint8Array): Promise<Uint8Array | undefined>;
    iterate(range: KeyRange): StoreIterator;
    close(): Promise<void>;
}
declare class Stream implements Receiver {
    #private;
    lagging: number;
    constructor(host: StreamHost, sink: WatchSink);
    get size(): number;
    request(request: WatchRequest): void;
    refuse(reason: string): void;
    drained(): void;
    close(): void;
    get watchers(): Iterable<Watcher>;
    get client(): Receiver["client"];
    get without(): Receiver["without"];
    get hasRoom(): boolean;
    get overflowing(): boolean;
    get isEncoding(): boolean;
    get isStalled(): boolean;
    events(watcher: Watcher, revision: number, shared: SharedEvents): void;
    event(watcher: Watcher, revision: number, event: MvccEvent): void;
    compacted(watcher: Watcher, compactRevision: number, reason?: string): void;
    caughtUp(_watcher: Watcher): void;
    advanced(): void;
    notifyProgress(watcher: Watcher, intervalMs: number): void;
}
declare interface StreamHost {
    feedFor(key: Uint8Array, rangeEnd: Uint8Array, startRevision: number, without?: readonly number[]): Feed;
    notAbandoned(revision: number): number;
    known(): number;
    revision(): number;
    nowMs(): number;
    added(watcher: Watcher): void;
    opened(watcher: Watcher): void;
    closed(watcher: Watcher): void;
    streamClosed(stream: Stream): void;
}
declare type Subscription = Pick<LocalSubscription, "close">;
declare interface SubscriptionListener {
    event(revision: number, event: MvccEvent): void;
    compacted(compactRevision: number): void;
}
declare interface SubscriptionRange {
    readonly key: Uint8Array;
    readonly rangeEnd: Uint8Array;
    readonly startRevision: number;
}
declare interface Succession extends ClusterIdentity {
    readonly promotedIncarnationId: bigint;
}
declare interface SurvivingReplica {
    memberId: bigint;
    name: string;
    lastTerm: number;
    lastIndex: number;
    revision: number;
}
declare const SurvivingReplica: Codec<SurvivingReplica, SurvivingReplicaInit>;
declare interface SurvivingReplicaInit {
    memberId?: bigint | undefined;
    name?: string | undefined;
    lastTerm?: number | undefined;
    lastIndex?: number | undefined;
    revision?: number | undefined;
}
declare interface Tables {
    readonly disk: StateGeneration;
    readonly history: History;
    readonly hasLeftovers: boolean;
    readonly leases: LeaseTable;
    readonly txns: TxnTable;
    readonly answers: IdempotencyTable;
    readonly deletions: PendingDeletions;
}
declare type TakeKeys = (kvs: readonly KeyValue[]) => Promise<void> | undefined;
declare interface Timer {
    cancel(): void;
}
declare interface Timers {
    after(delayMs: number, fn: () => void): Timer;
    every(intervalMs: number, fn: () => void): Timer;
    defer(fn: () => void): void;
}
declare interface TimeSample {
    revision: number;
    earliestMs: number;
    latestMs: number;
}
declare const TimeSample: Codec<TimeSample, TimeSampleInit>;
declare interface TimeSampleInit {
    revision?: number | undefined;
    earliestMs?: number | undefined;
    latestMs?: number | undefined;
}
declare class TimeTable implements TimeTableView {
    #private;
    load(state: Pick<GroupState, "getSync">): void;
    get samples(): readonly TimeSample[];
    get last(): TimeSample | undefined;
    add(batch: StateBatch, { revision, earliestMs, latestMs, keepsLater }: TimeSample & Partial<RecordTime>): void;
}
declare interface TimeTableView {
    readonly samples: readonly TimeSample[];
    readonly last: TimeSample | undefined;
}
export declare interface TlsConfig {
    readonly certFile: string;
    readonly keyFile: string;
    readonly ownHosts?: readonly string[];
    readonly clientCertFile?: string;
    readonly clientKeyFile?: string;
    readonly trustedCaFile?: string;
    readonly clientCertAuth?: boolean;
    readonly crlFile?: string;
    readonly allowedCommonNames?: readonly string[];
    readonly allowedHosts?: readonly string[];
    readonly checksOrigin?: boolean;
    readonly selfMade?: {
        readonly hosts: readonly string[];
        readonly years: number;
    };
    readonly minVersion?: TlsVersion;
    readonly maxVersion?: TlsVersion;
    readonly ciphers?: readonly string[];
}
declare type TlsVersion = "TLSv1.2" | "TLSv1.3";
declare interface TraceContext {
    readonly traceparent: string;
    readonly tracestate: string;
}
declare interface Tracer {
    start(name: string, parent: TraceContext | undefined, startMs: number): Span | undefined;
    readonly exported: number;
    readonly dropped: number;
}
declare class Transactions {
    #private;
    constructor(options: TransactionsOptions);
    movePage(plan: PagePlan): Promise<PageOutcome>;
    leasesToMove(plan: PagePlan): Promise<readonly DestinationLeases[]>;
    execute(groups: readonly GroupHandle[], request: Uint8Array, timeoutMs: number, once?: WriteId, routingRank?: number, fence?: number): Promise<{
        response: TxnResponse;
        revision: number;
    }>;
    endLeases(groups: readonly GroupHandle[], leases: Uint8Array): Promise<void>;
    close(): void;
}
declare interface TransactionsOptions {
    readonly groups: readonly TxnGroup[];
    readonly system: GroupHandle;
    readonly router: Pick<Router, "routes">;
    readonly revisions: Pick<Revisions, "take" | "current">;
    readonly runtime: TxnRuntime;
}
declare class Transport {
    #private;
    readonly peers: Map<bigint, Peer>;
    constructor(options: TransportOptions, events: TransportEvents);
    requireVersion(version: number): void;
    get admission(): Admission | undefined;
    admitBy(admission: Admission): void;
    onPeerChange(fn: () => void): void;
    listen(addresses: readonly string[]): Promise<void>;
    add(target: PeerAddress): void;
    update(targets: readonly PeerAddress[], removed: ReadonlySet<NodeId>): void;
    close(): Promise<void>;
}
declare interface TransportEvents extends PeerEvents {
    up(peer: NodeId): void;
    down(peer: NodeId): void;
    query(query: MemberQuery): MemberAnswerInit;
    removed(): void;
}
declare interface TransportOptions {
    readonly self: NodeId;
    readonly clusterId: bigint;
    readonly partitions: number;
    readonly grows?: boolean;
    readonly runtime: Runtime;
    readonly silentTicksMax: number;
    readonly keepsPromises?: boolean;
    readonly finishAfterMs?: number;
}
declare interface TxnCame {
    createRevision: number;
    modRevision: number;
    version: number;
    isLoose: boolean;
}
declare const TxnCame: Codec<TxnCame, TxnCameInit>;
declare interface TxnCameInit {
    createRevision?: number | undefined;
    modRevision?: number | undefined;
    version?: number | undefined;
    isLoose?: boolean | undefined;
}
declare interface TxnChange {
    key: Uint8Array;
    value: Uint8Array;
    lease: bigint;
    deleted: boolean;
    sub: number;
    earlier: number;
    went: boolean;
    came: TxnCame | undefined;
    rangeEnd: Uint8Array;
}
declare const TxnChange: Codec<TxnChange, TxnChangeInit>;
declare interface TxnChangeInit {
    key?: Uint8Array | undefined;
    value?: Uint8Array | undefined;
    lease?: bigint | undefined;
    deleted?: boolean | undefined;
    sub?: number | undefined;
    earlier?: number | undefined;
    went?: boolean | undefined;
    came?: TxnCameInit | undefined;
    rangeEnd?: Uint8Array | undefined;
}
declare interface TxnDecision {
    name: TxnName | undefined;
    revision: number;
    parts: TxnPart[];
    leases: Uint8Array;
    answers: DecidedAnswer[];
    route: RoutingTable | undefined;
    copied: DecidedAnswer[];
    plannedOn: RoutingStamp | undefined;
    fenceBelow: number;
}
declare const TxnDecision: Codec<TxnDecision, TxnDecisionInit>;
declare interface TxnDecisionInit {
    name?: TxnNameInit | undefined;
    revision?: number | undefined;
    parts?: readonly TxnPartInit[] | undefined;
    leases?: Uint8Array | undefined;
    answers?: readonly DecidedAnswerInit[] | undefined;
    route?: RoutingTableInit | undefined;
    copied?: readonly DecidedAnswerInit[] | undefined;
    plannedOn?: RoutingStampInit | undefined;
    fenceBelow?: number | undefined;
}
declare interface TxnGroup extends GroupHandle {
    readonly assigner: Pick<RevisionAssigner, "hold" | "release"> | undefined;
    whenApplied(index: number): Promise<void>;
    closingWaitsFor(work: OpenWork): void;
}
declare interface TxnName {
    term: number;
    number: number;
}
declare const TxnName: Codec<TxnName, TxnNameInit>;
declare interface TxnNameInit {
    term?: number | undefined;
    number?: number | undefined;
}
declare interface TxnPart {
    group: number;
    changes: TxnChange[];
}
declare const TxnPart: Codec<TxnPart, TxnPartInit>;
declare interface TxnPartInit {
    group?: number | undefined;
    changes?: readonly TxnChangeInit[] | undefined;
}
declare interface TxnRequest {
    compare: Compare[];
    success: RequestOp[];
    failure: RequestOp[];
}
declare const TxnRequest: Codec<TxnRequest, TxnRequestInit>;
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
declare type TxnRuntime = Pick<Runtime, "clock" | "timers" | "logger">;
declare class TxnTable {
    #private;
    prepared: Prepared | undefined;
    hasSeen(name: TxnName): boolean;
    decision(name: TxnName): TxnDecision | undefined;
    decisions(): Iterable<TxnDecision>;
    isPrepared(name: TxnName): boolean;
    holds({ kind }: Pick<Command, "kind">): boolean;
    prepare(batch: StateBatch, name: TxnName, index: number): boolean;
    end(batch: StateBatch, name: TxnName): void;
    decide(decision: TxnDecision): void;
    forget(name: TxnName): void;
    write(batch: StateBatch): void;
    become(loaded: TxnTable): void;
    loaded(kind: string, value: Uint8Array): void;
}
declare type TxnTableView = Readonly<Pick<TxnTable, "prepared" | "isPrepared" | "hasSeen" | "decision" | "decisions">>;
declare const Type: {
    readonly READ: 0;
    readonly WRITE: 1;
    readonly READWRITE: 2;
};
declare type Type = (typeof Type)[keyof typeof Type];
declare type Unlinked = readonly [
    at: number,
    name: string,
    previous: ChangeRef
];
declare class Upgrade {
    #private;
    constructor(options: UpgradeOptions);
    status(): UpgradeStatus;
    finish(cause: "request" | "period", caller?: Caller): Promise<void>;
    checkDue(): boolean;
}
declare interface UpgradeOptions extends Pick<VersionProposerOptions, "system" | "lineage"> {
    readonly self: NodeId;
    readonly runtime: Pick<Runtime, "clock" | "random" | "logger">;
    readonly peer: (id: NodeId) => Pick<Peer, "up" | "release" | "clusterVersion" | "firstSeenMs" | "finishAfterMs"> | undefined;
    readonly diskOf: (id: NodeId) => number | undefined;
    readonly finishAfterMs: number;
}
declare interface UpgradeStatus {
    clusterVersion: number;
    newestClusterVersion: number;
    members: MemberRelease[];
    obstacle: string;
    finishesAutomatically: boolean;
    finishesInMs: number;
    hasLeader: boolean;
}
declare const UpgradeStatus: Codec<UpgradeStatus, UpgradeStatusInit>;
declare interface UpgradeStatusInit {
    clusterVersion?: number | undefined;
    newestClusterVersion?: number | undefined;
    members?: readonly MemberReleaseInit[] | undefined;
    obstacle?: string | undefined;
    finishesAutomatically?: boolean | undefined;
    finishesInMs?: number | undefined;
    hasLeader?: boolean | undefined;
}
declare interface User {
    name: string;
    password: string;
    roles: string[];
    since: number;
    restrictedAt: number;
}
declare const User: Codec<User, UserInit>;
declare const UserAction: {
    readonly enable: 1;
    readonly disable: 2;
    readonly addUser: 3;
    readonly deleteUser: 4;
    readonly changePassword: 5;
    readonly grantRole: 6;
    readonly revokeRole: 7;
    readonly addRole: 8;
    readonly deleteRole: 9;
    readonly grantPermission: 10;
    readonly revokePermission: 11;
};
declare type UserAction = (typeof UserAction)[keyof typeof UserAction];
declare interface UserChange {
    action: number;
    user: string;
    role: string;
    password: string;
    secret: Uint8Array;
    permission: Permission | undefined;
}
declare const UserChange: Codec<UserChange, UserChangeInit>;
declare interface UserChangeInit {
    action?: number | undefined;
    user?: string | undefined;
    role?: string | undefined;
    password?: string | undefined;
    secret?: Uint8Array | undefined;
    permission?: PermissionInit | undefined;
}
declare interface UserInit {
    name?: string | undefined;
    password?: string | undefined;
    roles?: readonly string[] | undefined;
    since?: number | undefined;
    restrictedAt?: number | undefined;
}
declare class UserTable extends Followed implements UserTableView {
    #private;
    revision: number;
    enabled: boolean;
    fence: number;
    secret: Uint8Array;
    users: Map<string, User>;
    roles: Map<string, Role>;
    load(state: GroupState): void;
    change(batch: StateBatch, change: UserChange, raisesFence?: boolean): void;
    copy(batch: StateBatch, given: UserTable_2): void;
    raiseFence(batch: StateBatch, fence: number): void;
    invalidateCommands(batch: StateBatch): void;
    encode(): Uint8Array;
}
declare interface UserTable_2 {
    revision: number;
    enabled: boolean;
    secret: Uint8Array;
    users: User[];
    roles: Role[];
    fence: number;
}
declare const UserTable_2: Codec<UserTable_2, UserTableInit>;
declare interface UserTableInit {
    revision?: number | undefined;
    enabled?: boolean | undefined;
    secret?: Uint8Array | undefined;
    users?: readonly UserInit[] | undefined;
    roles?: readonly RoleInit[] | undefined;
    fence?: number | undefined;
}
declare interface UserTableView {
    readonly revision: number;
    readonly enabled: boolean;
    readonly fence: number;
    readonly secret: Uint8Array;
    readonly users: ReadonlyMap<string, User>;
    readonly roles: ReadonlyMap<string, Role>;
    onChange(fn: () => void): void;
}
declare type VerifyBcrypt = (password: string, hash: string) => Promise<boolean>;
declare interface VersionProposerOptions {
    readonly system: GroupHandle;
    readonly runtime: Pick<Runtime, "random">;
    readonly lineage: () => Omit<Lineage, "directories">;
    readonly peers: () => Iterable<Pick<Peer, "up" | "clusterVersion">>;
    readonly firstVersion?: number | undefined;
}
declare class Versions {
    #private;
    history: History;
    deletions: PendingDeletions;
    constructor(disk: StateGeneration, history: History);
    get unwrittenRecords(): number;
    get unwrittenBytes(): number;
    reset(disk: StateGeneration, history: History, deletions: PendingDeletions): void;
    current(name: string, isLast?: boolean): Current | null;
    replaced(name: string): Current | null;
    overwritten(name: string): Current | null;
    stored(name: string): Current | null;
    isUnread(name: string): boolean;
    read(names: readonly string[]): Promise<void>;
    scanStored(key: Uint8Array, end: Uint8Array, batchKeys?: number, wanted?: number): AsyncGenerator<Current[]>;
    scan(key: Uint8Array, end: Uint8Array, options?: ScanOptions): AsyncGenerator<Current[]>;
    search(stored: Current): Search;
    count(key: Uint8Array, end: Uint8Array): number | undefined;
    countAt(revision: number, key: Uint8Array, end: Uint8Array): number | undefined;
    namesAt(revision: number, from: string, end: Uint8Array): PastNames | undefined;
    counted(key: Uint8Array, end: Uint8Array): Promise<number>;
    known(key: Uint8Array, end: Uint8Array, wanted?: number, hasValues?: boolean): KeyValue[] | undefined;
    only(key: Uint8Array, end: Uint8Array): KeyValue | undefined;
    learnKeys(counters: Readonly<Counters>): Promise<string | undefined>;
    dropKeyIndex(): void;
    misplacedKey(): Promise<string | undefined>;
    record(change: KeyChange, batch: StateBatch, counters: Counters, leases: Attachments): void;
    defer(deletion: PendingDeletion): void;
    unlink(name: string, old: Current, isIndexed: boolean, counters: Counters, leases: Attachments): void;
    write(batch: StateBatch, isCached: boolean, pause?: () => Promise<void>): Promise<void>;
    written(): void;
}
declare type Visit = (kv: KeyValue) => boolean;
declare interface Wait {
    readonly kind: "proposal" | "readIndex" | number;
    readonly group: number;
    readonly trace: TraceContext | undefined;
    readonly previous: Wait | undefined;
    readonly beganMs: number;
    stepMs: number;
    route: "log" | "sequencer" | "forward";
    index: number;
    endedMs: number;
}
declare interface Waiter {
    readonly hold: MemoryHold;
    readonly bytes: number;
    readonly resolve: () => void;
    readonly reject: (error: RpcError) => void;
}
declare interface WatchCancelRequest {
    watchId: number;
}
declare const WatchCancelRequest: Codec<WatchCancelRequest, WatchCancelRequestInit>;
declare interface WatchCancelRequestInit {
    watchId?: number | undefined;
}
declare interface WatchCreateRequest {
    key: Uint8Array;
    rangeEnd: Uint8Array;
    startRevision: number;
    progressNotify: boolean;
    filters: FilterType[];
    prevKv: boolean;
    watchId: number;
    fragment: boolean;
}
declare const WatchCreateRequest: Codec<WatchCreateRequest, WatchCreateRequestInit>;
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
declare class Watcher {
    #private;
    readonly id: number;
    feed: Feed;
    readonly receiver: Receiver;
    readonly key: string;
    readonly end: string | undefined;
    readonly prevKv: boolean;
    state: WatcherState;
    nextRevision: number;
    constructor(id: number, feed: Feed, receiver: Receiver, options: WatcherOptions);
    get position(): number;
    moveTo(feed: Feed): void;
    get selection(): string;
    wants({ type }: MvccEvent): boolean;
    deliver(revision: number, event: MvccEvent): void;
    deliverAll(revision: number, shared: SharedEvents): void;
    advance(revision: number): void;
}
declare interface WatcherOptions {
    readonly span: KeySpan;
    readonly startRevision: number;
    readonly prevKv: boolean;
    readonly noPut: boolean;
    readonly noDelete: boolean;
}
declare type WatcherState = "synced" | "lagging" | "closed";
declare type WatchHub = Pick<Hub, "open" | "subscribe" | "streams" | "watchers" | "slowWatchers" | "laggingWatchers" | "countBelow" | "cancelBelow" | "close">;
declare interface WatchHubOptions {
    readonly router: Router;
    readonly runtime: Pick<Runtime, "clock" | "timers" | "random" | "logger" | "memory">;
    readonly known?: (() => number) | undefined;
    readonly progressIntervalMs?: number;
}
declare interface WatchProgressRequest {
}
declare const WatchProgressRequest: Codec<WatchProgressRequest, WatchProgressRequestInit>;
declare interface WatchProgressRequestInit {
}
declare interface WatchRequest {
    createRequest: WatchCreateRequest | undefined;
    cancelRequest: WatchCancelRequest | undefined;
    progressRequest: WatchProgressRequest | undefined;
}
declare const WatchRequest: Codec<WatchRequest, WatchRequestInit>;
declare interface WatchRequestInit {
    createRequest?: WatchCreateRequestInit | undefined;
    cancelRequest?: WatchCancelRequestInit | undefined;
    progressRequest?: WatchProgressRequestInit | undefined;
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
declare interface WatchSink extends Sink {
    isEncoding?(): boolean;
    fail?(error: RpcError): void;
    readonly memory?: MemoryHold | undefined;
    readonly client?: Receiver["client"];
    readonly without?: Receiver["without"];
}
declare type WatchStream = Pick<Stream, "request" | "refuse" | "drained" | "close" | "watchers">;
declare interface Workload {
    readonly busy: number;
}
declare class WriteBehind {
    #private;
    isSuspended: boolean;
    constructor(memory: Memory, timers: Timers | undefined);
    get isStopped(): boolean;
    readonly pause: () => Promise<void>;
    pace(): Promise<void>;
    begin(): Promise<void> | undefined;
    end(): Promise<void>;
    failed(error: unknown): void;
    flush(): Promise<void>;
    flushed(): Promise<void>;
    frozen(revision?: number, isNow?: boolean): Promise<Frozen>;
    suspend(): Promise<void>;
    resume(): void;
    close(): Promise<void>;
}
declare interface WriteId {
    name: string;
    number: number;
    settled: number;
    user: string;
    isolated: boolean;
}
declare const WriteId: Codec<WriteId, WriteIdInit>;
declare interface WriteIdInit {
    name?: string | undefined;
    number?: number | undefined;
    settled?: number | undefined;
    user?: string | undefined;
    isolated?: boolean | undefined;
}
declare interface WriteProgress {
    readonly isWriting: boolean;
    readonly steps: number;
}
declare const Writer: typeof protobuf_2.Writer;
declare type Writer = protobuf_2.Writer;
declare class WriteRounds {
    #private;
    constructor(runtime: Pick<Runtime, "clock" | "timers" | "workload">);
    took(ms: number): void;
    admits(wake: () => void, leaderBusy?: number): boolean;
    close(): void;
}
declare class WriteSpans {
    #private;
    constructor(group: number, tracer: Tracer, timeline: LogTimeline, now: () => number);
    accept(command: Uint8Array, parent: TraceContext): void;
    sequencing(commands: readonly Uint8Array[]): TraceContext[];
    appended(commands: readonly Uint8Array[], firstIndex: number, term: number): void;
    tracesOf(entries: readonly Entry_2[]): PeerTrace[] | undefined;
    received(entries: readonly Entry_2[], traces: readonly PeerTrace[]): void;
    advanced(termOf: (index: number) => number | undefined): void;
    expire(): void;
}
export {};
