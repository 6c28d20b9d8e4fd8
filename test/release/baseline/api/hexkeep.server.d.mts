import { default as protobuf_2 } from "protobufjs/minimal.js";
declare interface Abandoned {
    readonly id: bigint;
    readonly renewal: number;
    readonly graceMs: number;
    readonly run?: Run | undefined;
}
declare type Access = "read" | "write";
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
declare type Answer<Res> = Res | Uint8Array | LongMessage;
declare interface Answer_2 {
    number: number;
    fingerprint: number;
    kind: number;
    revision: number;
    response: Uint8Array;
    copied: number;
}
declare const Answer_2: Codec<Answer_2, AnswerInit>;
declare interface AnswerInit {
    number?: number | undefined;
    fingerprint?: number | undefined;
    kind?: number | undefined;
    revision?: number | undefined;
    response?: Uint8Array | undefined;
    copied?: number | undefined;
}
declare type AnswersOfGroup = Pick<AnswerTable, "find" | "known" | "since" | "ofSameUsers" | "hasIdleSince" | "checkRoomFor" | "callers">;
declare interface AnswersSince {
    readonly answers: readonly DecidedAnswer[];
    readonly index: number;
    readonly isWhole: boolean;
}
declare class AnswerTable {
    #private;
    get callers(): number;
    find(id: WriteId, kind: CommandKind, request: Uint8Array): Answer_2 | undefined;
    known(id: WriteId): DecidedAnswer | undefined;
    since(index: number, version: number, bytesMax: number): AnswersSince;
    ofSameUsers(copied: readonly DecidedAnswer[]): DecidedAnswer[];
    hasIdleSince(index: number): boolean;
    checkRoomFor(id: WriteId): void;
    admit(): void;
    keep({ name, number, settled, user }: WriteId, answer: Answer_2, index: number): void;
    keepDecided(answers: readonly DecidedAnswer[], index: number): void;
    keepCopied(answers: readonly DecidedAnswer[], index: number): void;
    forget(index: number): void;
    write(batch: StateBatch): void;
    become(loaded: AnswerTable): void;
    loaded(name: string, record: Uint8Array): void;
}
declare type Any = any;
declare interface AnyCodec {
    readonly name: string;
    readonly fields: Readonly<Record<string, Field | readonly [
        Field
    ]>>;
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
    } | {
        readonly kind: "txn";
        readonly txn: TxnResponse;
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
declare type AskRevisions = (count: number) => Promise<number>;
declare class Attacher {
    #private;
    constructor(router: Router, runtime: Pick<Runtime, "clock" | "timers">);
    readonly propose: (group: GroupHandle, kind: CommandKind, payload: Uint8Array, leases: readonly bigint[], timeoutMs?: number) => Promise<ApplyResult>;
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
    authenticate(name: string, password: string, isWanted?: () => boolean): Promise<string>;
    read(): Promise<UserTableView>;
    enable(): Promise<void>;
    hashOf({ password, hashedPassword }: {
        password: string;
        hashedPassword: string;
    }): Promise<string>;
    change(action: UserAction, change: Omit<UserChangeInit, "action">, applied?: () => void): Promise<void>;
    close(): void;
}
declare interface AuthOptions {
    readonly system: GroupHandle;
    readonly self: NodeId;
    readonly clusterId: bigint;
    readonly config: Pick<NodeConfig, "electionMs" | "authToken" | "clientTls">;
    readonly runtime: Pick<Runtime, "clock" | "timers" | "random" | "scrypt" | "logger">;
    readonly understands: (member: NodeId) => boolean;
}
declare type AutoCompaction = {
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
    current(key: string): Current | null;
    acceptsLease(id: bigint, key: string): boolean;
}
declare interface Belonging {
    readonly isOwner: boolean;
    readonly isAsked: boolean;
    mayPut(key: Uint8Array): boolean;
    holds(key: Uint8Array, rangeEnd: Uint8Array, revision: number): boolean;
}
declare type BelongingBy = (table: RoutingTable) => Belonging | undefined;
declare type BidiHandler<Req, Res> = (input: ClientStream<Req>, out: ServerStream<Res>, context: CallContext) => void;
declare interface CallContext {
    readonly metadata: ReadonlyMap<string, string>;
    readonly raw: Uint8Array;
    readonly peer: string;
    readonly commonName: string | undefined;
    readonly user?: string | undefined;
    readonly deadlineMs: number | undefined;
    onCancel(fn: (byCaller: boolean) => void): void;
}
declare interface CallObserver {
    started(method: RpcMethod): void;
    finished(method: RpcMethod, code: number): void;
    received(bytes: number): void;
    sent(bytes: number): void;
    connections?(counts: ConnectionCounts): void;
    limits?(refused: ReadonlyMap<string, number>): void;
}
declare interface ClientStream<Req> {
    onMessage(fn: (request: Req) => void): void;
    onEnd(fn: () => void): void;
    pause(): void;
    resume(): void;
}
declare interface Clock {
    monotonicMs(): number;
    wallMs(): number;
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
    readonly forgetAnswers: 15;
    readonly leaseRegister: 20;
    readonly leaseRevoking: 21;
    readonly leaseForget: 22;
    readonly leaseStub: 23;
    readonly leaseCut: 24;
    readonly leaseExpireLives: 25;
    readonly leaseDrop: 26;
    readonly leaseGrantExact: 27;
    readonly changeUsers: 30;
    readonly changeLimits: 31;
    readonly txnPrepare: 40;
    readonly txnDecide: 41;
    readonly txnCommit: 42;
    readonly txnAbort: 43;
    readonly txnForget: 44;
};
declare type CommandKind = (typeof CommandKind)[keyof typeof CommandKind];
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
declare interface ConfState {
    readonly voters: readonly NodeId[];
    readonly learners: readonly NodeId[];
    readonly votersOutgoing: readonly NodeId[];
    readonly learnersNext: readonly NodeId[];
    readonly autoLeave: boolean;
}
declare interface ConnectionCounts {
    readonly open: number;
    readonly max: number;
    readonly refused: number;
    readonly untrusted: number;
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
declare interface Current {
    readonly kv: KeyValue;
    readonly sub: number;
    readonly came?: number | undefined;
}
declare type CurrentRevision = Pick<Revisions, "current" | "hasSequencer" | "known" | "learn"> & Partial<Pick<Revisions, "isStill" | "isOfOne">>;
declare interface DecidedAnswer {
    id: WriteId | undefined;
    answer: Answer_2 | undefined;
}
declare const DecidedAnswer: Codec<DecidedAnswer, DecidedAnswerInit>;
declare interface DecidedAnswerInit {
    id?: WriteIdInit | undefined;
    answer?: AnswerInit | undefined;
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
declare interface Disk {
    openStore(path: string, options?: StoreOptions): Promise<OrderedStore>;
    hasStore(path: string): Promise<boolean>;
    removeStore(path: string): Promise<void>;
    openLog(path: string, replay: (data: Uint8Array, batch: number) => void): Promise<DiskLog>;
    exists(path: string): Promise<boolean>;
    writeFile(path: string, data: Uint8Array): Promise<void>;
    readFile(path: string): Promise<Uint8Array | undefined>;
    remove(path: string): Promise<void>;
    usedBytes(path: string): Promise<number>;
}
declare interface DiskLog {
    readonly path: string;
    readonly next: number;
    readonly segments: readonly {
        readonly first: number;
        readonly bytes: number;
    }[];
    append(data: Uint8Array, sync: boolean, done: (error: Error | undefined) => void): void;
    read(batch: number): Uint8Array;
    release(batch: number): void;
    close(): Promise<void>;
}
declare interface Doors {
    readonly createFront: (options: FrontOptions) => Promise<Front>;
    readonly pages?: HttpRoutes;
    readonly auditFile?: RecordFile | undefined;
}
declare interface DriverOptions {
    readonly groups: readonly GroupHandle[];
    readonly system: GroupHandle;
    readonly owners?: () => readonly number[];
    readonly self: NodeId;
    readonly runtime: Pick<Runtime, "clock" | "logger">;
    readonly replicationFactor: number;
    readonly replaceAfterMs: number;
    readonly isConnected: (id: NodeId) => boolean;
    readonly standings: Pick<Standings, "conf">;
}
declare type DropReason = "notLeader" | "noLeader" | "transferring" | "uncommittedFull" | "confChangePending" | "readsFull" | "noVoters" | "noopPending";
declare interface EncryptionConfig {
    readonly keys: () => Promise<readonly Uint8Array[]>;
    readonly onChange?: (fn: (renews: boolean) => void) => void;
    readonly isOff?: boolean;
}
declare interface Entry {
    readonly term: number;
    readonly index: number;
    readonly type: EntryType;
    readonly data: Uint8Array;
}
declare interface EntryOptions {
    readonly revision?: number;
    readonly onAppended?: () => void;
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
declare interface ExportedSnapshot {
    readonly index: number;
    readonly term: number;
    readonly confState: ConfState;
    readonly chunks: AsyncIterable<Uint8Array>;
}
declare interface FeedSource {
    readonly id: number | "all";
    readonly revision: number;
    readonly present: number;
    readonly compactRevision: number;
    history(from: number, to: number, eventsMax: number, prevKv: boolean): Promise<RevisionEvents[]>;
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
declare interface FirstPartition {
    readonly routes: {
        readonly view: {
            readonly table: Pick<RoutingTable, "numbering">;
        };
    };
    readonly groups: readonly GroupHandle[];
    onChange(fn: () => void): void;
}
declare abstract class Followed {
    #private;
    onChange(fn: () => void): void;
    protected changed(): void;
}
declare interface Front {
    readonly addresses: readonly string[];
    readonly connectionsMax?: number;
    close(graceMs: number): Promise<void>;
}
declare interface FrontOptions {
    readonly listen: readonly string[];
    readonly tls?: TlsConfig | undefined;
    readonly logger?: Logger;
    readonly methods: readonly RpcMethod[];
    readonly http: HttpRoutes;
    readonly receiveBytesMax: number;
    readonly callsPerConnectionMax?: number | undefined;
    readonly observer?: CallObserver;
}
declare interface Frozen {
    readonly view: StateSnapshot;
    readonly revision: number;
    readonly compactRevision: number;
}
declare class GroupFeed {
    #private;
    readonly source: FeedSource;
    constructor(source: FeedSource, runtime: Pick<Runtime, "timers" | "logger">);
    get lastRevision(): number;
    get present(): number;
    get lagging(): number;
    add(watcher: Watcher): void;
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
    readonly reader: ReplicaReader;
    onMoved(fn: () => void): void;
    propose(kind: CommandKind, payload: Uint8Array, timeoutMs?: number, onlyInTerm?: number, entry?: EntryOptions): Promise<ApplyResult>;
    readIndex(timeoutMs?: number): Promise<number>;
    readonly closed: ClosedRevision;
    isLeased?(): boolean;
    confirmLeadership(): Promise<void>;
    confirmState(): Promise<void>;
    callLeader(method: PeerMethod, body: Uint8Array, timeoutMs?: number, once?: boolean, keeper?: NodeId): Promise<Uint8Array>;
    setLeaderHandler(method: PeerMethod, handler: LeaderHandler, keeps?: (body: Uint8Array) => boolean): void;
    readonly leadership: Leadership;
    onLeadership(fn: (l: Leadership) => void): void;
    transferLeadership(to: NodeId): Promise<void>;
    status(): RaftStatus;
}
declare interface GroupState {
    readonly group: number;
    readonly generation: number;
    readonly appliedIndex: number;
    readonly appliedTerm: number;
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
    sync(): Promise<void>;
    replace(): StateReplacement;
    approximateBytes(): Promise<number>;
    compact(): Promise<void>;
}
declare interface HashResult {
    readonly hash: number;
    readonly compactRevision: number;
    readonly hashRevision: number;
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
    onClose(fn: () => void): void;
    onStop(fn: (isLast: boolean) => void): void;
}
declare interface HttpResponse {
    readonly status: number;
    readonly headers: Readonly<Record<string, string>>;
    readonly body: string | Uint8Array | ((out: HttpOutput) => void);
}
declare type HttpRoutes = ReadonlyMap<string, (request: HttpRequest) => Promise<HttpResponse>>;
declare class Hub {
    #private;
    constructor(options: WatchHubOptions);
    get streams(): number;
    get watchers(): number;
    countBelow(prefix: string): number;
    get slowWatchers(): number;
    open(sink: WatchSink): WatchStream;
    subscribe(range: SubscriptionRange, listener: SubscriptionListener): Subscription;
    close(): void;
    feedFor(key: Uint8Array, rangeEnd: Uint8Array, startRevision: number): GroupFeed;
    allWatchers(): Generator<Watcher>;
    added(watcher: Watcher): void;
    known(): number;
    revision(): number;
    opened(watcher: Watcher): void;
    closed(watcher: Watcher): void;
    streamClosed(stream: Stream): void;
    nowMs(): number;
}
declare interface Identity {
    readonly metadata: ReadonlyMap<string, string>;
    readonly commonName?: string | undefined;
}
declare interface InitialMember {
    readonly name: string;
    readonly peerUrls: readonly string[];
}
declare interface JwtSigner {
    readonly algorithm: string;
    readonly sign?: ((text: string) => Buffer) | undefined;
    readonly verify: (text: string, signature: Uint8Array) => boolean;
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
declare interface KeyRange {
    readonly gte?: Uint8Array;
    readonly gt?: Uint8Array;
    readonly lt?: Uint8Array;
    readonly lte?: Uint8Array;
    readonly reverse?: boolean;
    readonly limit?: number;
    readonly keysOnly?: boolean;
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
declare type LeaderHandler = (body: Uint8Array) => Promise<Uint8Array> | Uint8Array;
declare interface Leadership {
    readonly term: number;
    readonly leader: NodeId;
    readonly isLeader: boolean;
    readonly ready: boolean;
}
declare interface LeaseAttachments {
    readonly incarnation: number | undefined;
    readonly partitions: readonly number[];
    readonly keys: readonly Uint8Array[];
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
declare interface LeaseRecord extends LeaseLife {
    readonly ttlSeconds: number;
    readonly revoking: boolean;
    readonly partitions: readonly number[];
}
declare interface LeasesAhead {
    readonly group: GroupHandle;
    readonly leases: readonly bigint[];
}
declare class LeaseTable {
    #private;
    observe(observer: LeaseObserver): void;
    get(id: bigint): LeaseRecord | undefined;
    accepts(id: bigint): boolean;
    all(): Iterable<LeaseRecord>;
    get size(): number;
    stub(id: bigint): number | undefined;
    stubs(): Iterable<LeaseLife>;
    get stubCount(): number;
    keys(id: bigint): Uint8Array[];
    hasKey(id: bigint, name: string): boolean;
    grant(batch: StateBatch, id: bigint, ttlSeconds: number, incarnation: number): void;
    revoke(batch: StateBatch, id: bigint): void;
    isAlive(life: LeaseLife): boolean;
    register(batch: StateBatch, partition: number, life: LeaseLife): void;
    revoking(batch: StateBatch, life: LeaseLife): void;
    isEnding(life: LeaseLife): boolean;
    addStub(batch: StateBatch, { id, incarnation }: LeaseLife): void;
    hasStub({ id, incarnation }: LeaseLife): boolean;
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
declare type Lessor = Pick<NodeLessor, keyof NodeLessor>;
declare interface LessorOptions {
    readonly router: Router;
    readonly runtime: Pick<Runtime, "clock" | "timers" | "random" | "logger">;
    readonly minTtlSeconds: number;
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
    revision: number;
    limits: readonly NamedLimit[];
    load(state: GroupState): void;
    change(batch: StateBatch, { name, limit }: LimitChange): void;
}
declare interface LimitTableView {
    readonly revision: number;
    readonly limits: readonly NamedLimit[];
    onChange(fn: () => void): void;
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
declare class LocalSubscription implements Receiver {
    #private;
    readonly hasRoom = true;
    readonly overflowing = false;
    readonly watchers: Watcher[];
    lagging: number;
    constructor(listener: SubscriptionListener, closed: () => void);
    start(watcher: Watcher): void;
    close(): void;
    event(_watcher: Watcher, revision: number, event: MvccEvent): void;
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
declare interface LogFields {
    readonly [field: string]: unknown;
}
declare interface Logger {
    debug(fields: LogFields, message: string): void;
    info(fields: LogFields, message: string): void;
    warn(fields: LogFields, message: string): void;
    error(fields: LogFields, message: string): void;
    child(fields: LogFields): Logger;
}
declare class LongMessage {
    readonly pieces: readonly Uint8Array[];
    readonly bytes: number;
    readonly release: () => void;
    constructor(pieces: readonly Uint8Array[], bytes: number, release: () => void);
}
declare interface Member {
    ID: bigint;
    name: string;
    peerURLs: string[];
    clientURLs: string[];
    isLearner: boolean;
}
declare const Member: Codec<Member, MemberInit>;
declare interface MemberChange {
    action: number;
    member: Member | undefined;
    zone: string;
    learnersMax: number;
}
declare const MemberChange: Codec<MemberChange, MemberChangeInit>;
declare interface MemberChangeInit {
    action?: number | undefined;
    member?: MemberInit | undefined;
    zone?: string | undefined;
    learnersMax?: number | undefined;
}
declare interface MemberInit {
    ID?: bigint | undefined;
    name?: string | undefined;
    peerURLs?: readonly string[] | undefined;
    clientURLs?: readonly string[] | undefined;
    isLearner?: boolean | undefined;
}
declare class Membership {
    #private;
    constructor(options: MembershipOptions);
    add(member: Member): Promise<void>;
    update(id: NodeId, peerURLs: readonly string[]): Promise<void>;
    promote(id: NodeId): Promise<void>;
    remove(id: NodeId): Promise<void>;
    wasRemoved(): void;
}
declare interface MembershipOptions {
    readonly system: GroupHandle;
    readonly self: NodeId;
    readonly runtime: Runtime;
    readonly strict: boolean;
    readonly learnersMax: number;
    readonly connectedSinceMs: (id: NodeId) => number | undefined;
    readonly kick: () => void;
}
declare class MemberTable implements MemberTableView {
    #private;
    members: Map<bigint, Member>;
    leaving: Set<bigint>;
    removed: Set<bigint>;
    zones: Map<bigint, string>;
    version: number;
    load(state: GroupState): void;
    seed(batch: StateBatch, members: readonly Member[]): void;
    publish(batch: StateBatch, member: Member): void;
    change(batch: StateBatch, { action, member, zone, learnersMax }: MemberChange): void;
}
declare interface MemberTableView {
    readonly members: ReadonlyMap<NodeId, Member>;
    readonly leaving: ReadonlySet<NodeId>;
    readonly removed: ReadonlySet<NodeId>;
    readonly zones: ReadonlyMap<NodeId, string>;
    readonly version: number;
}
declare class Memory implements BaseState {
    #private;
    readonly versions: Versions;
    readonly registry: Registry;
    readonly leases: LeaseTable;
    readonly txns: TxnTable;
    readonly answers: AnswerTable;
    counters: Counters;
    appliedIndex: number;
    appliedTerm: number;
    midway: boolean;
    batch: StateBatch;
    constructor(state: GroupState, belongingBy: BelongingBy | undefined);
    get revision(): number;
    get compactRevision(): number;
    current(name: string): Current | null;
    acceptsLease(id: bigint): boolean;
    goOver({ leases, txns, answers }: Tables): void;
    get isUnwritten(): boolean;
    get unwrittenRecords(): number;
    get unwrittenBytes(): number;
    get unwrittenEntries(): number;
    write(): Promise<void>;
}
declare interface MvccEvent {
    readonly type: "put" | "delete";
    readonly sub: number;
    readonly kv: KeyValue;
    readonly prev: KeyValue | undefined;
}
declare interface MvccOptions {
    readonly self: NodeId;
    readonly state: GroupState;
    readonly quotaBytes: number;
    readonly sequenced?: boolean;
    readonly belongingBy?: BelongingBy | undefined;
    readonly logger?: Logger;
    readonly timers?: Timers;
}
declare class MvccReads {
    #private;
    protected readonly state: GroupState;
    protected readonly sequenced: boolean;
    protected readonly memory: Memory;
    protected readonly writes: WriteBehind;
    readonly quotaBytes: number;
    constructor({ state, quotaBytes, sequenced, belongingBy, timers }: MvccOptions);
    get appliedIndex(): number;
    get appliedTerm(): number;
    get revision(): number;
    get revisionBound(): number;
    get compactRevision(): number;
    get sizeBytes(): number;
    get sizeInUseBytes(): number;
    get keyCount(): number;
    get txns(): TxnsOfGroup;
    get answers(): AnswersOfGroup;
    get alarms(): readonly AlarmMember[];
    hasAlarm(type: AlarmType): boolean;
    get users(): UserTableView;
    get limits(): LimitTableView;
    get memberTable(): MemberTableView;
    get placement(): PlacementView;
    get routing(): RoutingRecordView;
    get confState(): ConfState;
    lease(id: bigint): LeaseRecord | undefined;
    leases(): Iterable<LeaseRecord>;
    leaseKeys(id: bigint): Uint8Array[];
    hasLeaseKey(id: bigint, key: Uint8Array): boolean;
    acceptsLease(id: bigint): boolean;
    leaseStub(id: bigint): number | undefined;
    leaseStubs(): Iterable<LeaseLife>;
    get leaseStubCount(): number;
    observeLeases(observer: LeaseObserver): void;
    current(name: string): Current | null;
    keys(key: Uint8Array, end: Uint8Array, batchKeys?: number): AsyncIterable<readonly KeyValue[]>;
    only(key: Uint8Array, end: Uint8Array): KeyValue | undefined;
    rangeFast(r: RangeRequest): RangeResponse | undefined;
    range(asked: RangeRequest, take?: TakeKeys): Promise<RangeResponse>;
    rangeAt(asked: RangeRequest, revision: number): Promise<RangeResponse>;
    protected scan({ key, end, revision }: Scan): Promise<KeyValue[]>;
    misplacedKey(): Promise<string | undefined>;
    history(from: number, to: number, eventsMax: number, prevKv: boolean): Promise<RevisionEvents[]>;
    hashKv(revision: number): Promise<HashResult>;
}
declare class MvccStore extends MvccReads {
    #private;
    constructor(options: MvccOptions);
    load(): Promise<void>;
    onApplied(fn: (command: Command, result: ApplyResult) => void): void;
    onEvents(fn: (events: RevisionEvents) => void): void;
    onCompact(fn: (revision: number) => void): void;
    onReset(fn: () => void): void;
    get revisionsRefused(): number;
    apply(entries: readonly Entry[]): Promise<void>;
    seedMembers(members: readonly Member[]): void;
    seedRouting(table: RoutingTable): void;
    setConfState(conf: ConfState): void;
    frozen(): Promise<StateSnapshot>;
    exportSnapshot(): Promise<ExportedSnapshot>;
    importChunk(replacement: StateReplacement, chunk: Uint8Array): Promise<void>;
    suspend(): Promise<void>;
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
    readonly jsonGateway?: boolean;
    readonly callsPerConnectionMax?: number | undefined;
    readonly reportedVersion?: string;
    readonly partitions: number;
    readonly grows?: boolean;
    readonly autoSplit?: boolean;
    readonly routingRules?: readonly string[] | undefined;
    readonly replicationFactor?: number;
    readonly zone?: string;
    readonly replaceAfterMs?: number;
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
    readonly autoCompaction: AutoCompaction;
    readonly watchProgressIntervalMs: number;
    readonly authToken?: {
        readonly ttlSeconds?: number;
        readonly jwt?: JwtSigner | undefined;
    } | undefined;
    readonly auditFilter?: string;
    readonly encryption?: EncryptionConfig | undefined;
    readonly unsafeNoFsync: boolean;
}
export declare interface NodeDeps extends Doors {
    readonly processMetrics?: boolean;
}
declare type NodeId = bigint;
declare class NodeLessor {
    #private;
    readonly minTtlSeconds: number;
    readonly propose: Attacher["propose"];
    readonly attempt: Attacher["attempt"];
    constructor({ router, runtime, minTtlSeconds, transactions, revisions }: LessorOptions);
    grant(id: bigint, ttlSeconds: number): Promise<{
        id: bigint;
        ttlSeconds: number;
        revision: number;
    }>;
    grantExactly(id: bigint, ttlMs: number): Promise<{
        id: bigint;
        revision: number;
    }>;
    revoke(id: bigint): Promise<{
        revision: number;
    }>;
    keepAlive(id: bigint): Promise<number>;
    renew(id: bigint): Promise<Renewal>;
    abandon(leases: readonly Abandoned[]): void;
    timeToLive(id: bigint, withKeys: boolean): Promise<LeaseTimes>;
    keys(id: bigint): Promise<readonly Uint8Array[]>;
    keysKnownHere(id: bigint): readonly Uint8Array[] | undefined;
    list(): Promise<bigint[]>;
    close(): void;
}
declare interface NodeServices {
    readonly clusterId: bigint;
    readonly memberId: bigint;
    readonly config: NodeConfig;
    readonly runtime: Runtime;
    readonly router: Router;
    readonly rerouting: Pick<Rerouting, "run">;
    readonly revisions: CurrentRevision | undefined;
    readonly transactions: Pick<Transactions, "execute"> | undefined;
    readonly watch: WatchHub;
    readonly lessor: Lessor;
    readonly auth: Auth;
    understands(member: bigint): boolean;
    readonly placement: Pick<PlacementOperations, "show" | "ring" | "move" | "balance">;
    readonly membership: Pick<Membership, "add" | "update" | "promote" | "remove">;
    diskBytes(): Promise<number>;
}
declare interface OpenCalls {
    recheck(): Promise<void>;
    lapsed(): void;
}
declare interface OpenWork {
    whenFinished(fn: (index: number | undefined) => void): boolean;
}
declare interface OperationsOptions {
    readonly groups: readonly GroupHandle[];
    readonly system: GroupHandle;
    readonly owners: () => readonly number[];
    readonly self: NodeId;
    readonly driver: PlacementDriver | undefined;
    readonly isConnected: (id: NodeId) => boolean;
    readonly standings: Pick<Standings, "conf" | "leader">;
}
declare interface OrderedStore {
    readonly path: string;
    getSync(key: Uint8Array): Uint8Array | undefined;
    getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]>;
    batch(): StoreBatch;
    iterate(range: KeyRange): StoreIterator;
    snapshot(): StoreSnapshot;
    clear(gte: Uint8Array, lt: Uint8Array): Promise<void>;
    compactRange(gte: Uint8Array, lt: Uint8Array): Promise<void>;
    approximateBytes(gte: Uint8Array, lt: Uint8Array): Promise<number>;
    close(): Promise<void>;
}
declare interface PartitionBalanceRequest {
    replicationFactor: number;
}
declare const PartitionBalanceRequest: Codec<PartitionBalanceRequest, PartitionBalanceRequestInit>;
declare interface PartitionBalanceRequestInit {
    replicationFactor?: number | undefined;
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
};
declare type PeerMethod = (typeof PeerMethod)[keyof typeof PeerMethod];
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
declare interface Place {
    readonly id: NodeId;
    readonly zone: string;
}
declare interface Placement {
    replicationFactor: number;
    partitions: PartitionReplicas[];
}
declare const Placement: Codec<Placement, PlacementInit>;
declare type Placement_2 = "placed" | "refused" | "full";
declare class PlacementDriver {
    #private;
    constructor(options: DriverOptions);
    view(): PlannerView;
    get isIdle(): boolean;
    forgive(): void;
    look(): void;
}
declare interface PlacementInit {
    replicationFactor?: number | undefined;
    partitions?: readonly PartitionReplicasInit[] | undefined;
}
declare class PlacementOperations {
    #private;
    constructor(options: OperationsOptions);
    ring(): Promise<PartitionRingResponse>;
    show(partition: number): Promise<PartitionShowResponse>;
    move(request: PartitionMoveRequest): Promise<PartitionMoveResponse>;
    balance(request: PartitionBalanceRequest): Promise<PartitionBalanceResponse>;
}
declare class PlacementTable implements PlacementView {
    replicationFactor: number;
    voters: Map<number, readonly bigint[]>;
    pinned: Set<number>;
    version: number;
    load(state: GroupState): void;
    change(batch: StateBatch, change: Placement): void;
}
declare interface PlacementView {
    readonly replicationFactor: number;
    readonly voters: ReadonlyMap<number, readonly NodeId[]>;
    readonly pinned: ReadonlySet<number>;
    readonly version: number;
}
declare interface PlaceState extends Place {
    readonly down: boolean;
}
declare interface PlannerView {
    readonly table: Pick<PlacementView, "replicationFactor" | "voters" | "pinned">;
    readonly places: readonly PlaceState[];
    readonly present: ReadonlySet<NodeId>;
    readonly partitions: readonly PartitionState[];
    readonly owners?: readonly number[] | undefined;
    readonly replicationFactor: number;
    readonly avoid?: (partition: number, member: NodeId) => boolean;
}
declare interface Prepared {
    readonly name: TxnName;
    readonly index: number;
}
declare class Principal {
    readonly user: User;
    readonly isRoot: boolean;
    readonly rights: Rights;
    constructor(user: User, roles: ReadonlyMap<string, Role>);
    may(access: Access, key: Uint8Array, rangeEnd: Uint8Array): boolean;
    keeps(before: Principal): boolean;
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
declare interface ReadAnswer {
    readonly response: RangeResponse;
    readonly revision: number;
}
declare const Reader: typeof protobuf_2.Reader;
declare type Reader = protobuf_2.Reader;
declare interface Receiver {
    event(watcher: Watcher, revision: number, event: MvccEvent): void;
    readonly hasRoom: boolean;
    readonly overflowing: boolean;
    compacted(watcher: Watcher, compactRevision: number): void;
    caughtUp(watcher: Watcher): void;
    advanced(): void;
    readonly watchers: Iterable<Watcher>;
    lagging: number;
}
declare interface RecordFile {
    write(json: string): void;
    readonly written: number;
    readonly lost: number;
    close(): Promise<void>;
}
declare class Registry {
    #private;
    readonly members: MemberTable;
    readonly placement: PlacementTable;
    readonly users: UserTable;
    readonly limits: LimitTable;
    readonly routing: RoutingRecord;
    alarms: AlarmMember[];
    constructor(belongingBy?: BelongingBy);
    load(state: GroupState): void;
    get conf(): ConfState;
    set conf(conf: ConfState);
    get confChanged(): boolean;
    writeConf(batch: StateBatch): void;
    hasAlarm(type: AlarmType): boolean;
    run(batch: StateBatch, { kind, payload }: Command): void;
    alarm(batch: StateBatch, r: AlarmRequest): AlarmMember[];
}
declare interface Renewal {
    readonly ttlSeconds: number;
    readonly renewal: number;
}
declare interface Replica {
    memberId: bigint;
    name: string;
    zone: string;
    votes: boolean;
    wanted: boolean;
    matchIndex: number;
    active: boolean;
}
declare const Replica: Codec<Replica, ReplicaInit>;
declare interface ReplicaInit {
    memberId?: bigint | undefined;
    name?: string | undefined;
    zone?: string | undefined;
    votes?: boolean | undefined;
    wanted?: boolean | undefined;
    matchIndex?: number | undefined;
    active?: boolean | undefined;
}
declare class ReplicaReader {
    #private;
    constructor(group: GroupHandle, seen?: SeenRevision);
    closedRevision(): Promise<number>;
    range(request: RangeRequest): Promise<ReadAnswer>;
    rangeAt(request: RangeRequest, revision: number): Promise<RangeResponse>;
    hashKv(revision: number): Promise<HashResult>;
    lease(id: bigint): Promise<LeaseAttachments>;
    leaseIds(): Promise<bigint[]>;
}
declare interface RequestOp {
    requestRange: RangeRequest | undefined;
    requestPut: PutRequest | undefined;
    requestDeleteRange: DeleteRangeRequest | undefined;
    requestTxn: TxnRequest | undefined;
}
declare const RequestOp: Codec<RequestOp, RequestOpInit>;
declare interface RequestOpInit {
    requestRange?: RangeRequestInit | undefined;
    requestPut?: PutRequestInit | undefined;
    requestDeleteRange?: DeleteRangeRequestInit | undefined;
    requestTxn?: TxnRequestInit | undefined;
}
declare class Rerouting {
    #private;
    constructor(router: Pick<Router, "onChange">, runtime: Pick<Runtime, "clock" | "timers">);
    run<T>(attempt: (leftMs: number) => Promise<T>, timeoutMs?: number): Promise<T>;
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
declare class RevisionAssigner {
    #private;
    constructor(host: RevisionAssignerHost);
    get size(): number;
    get isAsking(): boolean;
    lead(term: number): void;
    open(term: number, highest: number, held?: boolean): void;
    hold(term: number, fn: () => void): void;
    release(term: number, revision: number): void;
    add(commands: readonly Uint8Array[], done: (placement: Placement_2) => void): void;
    whenSettled(fn: (index: number) => void): boolean;
}
declare interface RevisionAssignerHost {
    readonly ask: AskRevisions;
    append(term: number, data: readonly Uint8Array[]): ProposeResult;
    after(ms: number, fn: () => void): Timer;
    applied?(): number;
    readonly rounds?: Pick<WriteRounds, "admits">;
}
declare interface RevisionEvents {
    readonly revision: number;
    readonly events: readonly MvccEvent[];
}
declare class Revisions {
    #private;
    isStill: boolean;
    constructor(seen: SeenRevision, timers: Pick<Timers, "defer" | "after">);
    connect(system: GroupHandle): void;
    take(count: number): Promise<number>;
    follow(router: FirstPartition): void;
    get isOfOne(): boolean;
    get hasSequencer(): boolean;
    learn(revision: number): void;
    get known(): number;
    current(): Promise<number>;
}
declare class Rights {
    #private;
    constructor(roles: Iterable<Role>);
    allow(access: Access, key: Uint8Array, rangeEnd: Uint8Array): boolean;
    cover(others: Rights): boolean;
}
declare interface RingMember {
    memberId: bigint;
    name: string;
    zone: string;
    replicas: number;
    leads: number;
    down: boolean;
}
declare const RingMember: Codec<RingMember, RingMemberInit>;
declare interface RingMemberInit {
    memberId?: bigint | undefined;
    name?: string | undefined;
    zone?: string | undefined;
    replicas?: number | undefined;
    leads?: number | undefined;
    down?: boolean | undefined;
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
    readonly view: Pick<RoutingView, "rank" | "slots" | "next" | "table" | "pastUntil" | "owners" | "heldUntil">;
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
    constructor(by?: BelongingBy);
    load(state: GroupState): void;
    change(batch: StateBatch, table: RoutingTable): void;
    get numbersItself(): boolean;
    get isInReserve(): boolean;
    get ownsKeys(): boolean;
    admitPut(request: PutRequest): PutRequest;
    admitDelete(request: DeleteRangeRequest): DeleteRangeRequest;
    admitTxn(request: TxnRequest): TxnRequest;
}
declare type RoutingRecordView = Readonly<Pick<RoutingRecord, "table" | "onChange" | "numbersItself" | "isInReserve" | "ownsKeys">>;
declare interface RoutingRule {
    prefix: Uint8Array;
    segments: number;
}
declare const RoutingRule: Codec<RoutingRule, RoutingRuleInit>;
declare interface RoutingRuleInit {
    prefix?: Uint8Array | undefined;
    segments?: number | undefined;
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
    numbering: number;
    leaseHomes: number;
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
    numbering?: number | undefined;
    leaseHomes?: number | undefined;
}
declare class RoutingView {
    #private;
    table: RoutingTable;
    readonly rank: number;
    readonly slots: SlotMap;
    readonly next: SlotMap;
    readonly pastUntil: number;
    readonly owners: readonly number[];
    constructor(partitions: number, table: RoutingTable);
    holdersSince(revision: number): readonly number[];
    heldUntil(partition: number): number;
    moveOn(table: RoutingTable): void;
    isMoving(key: Uint8Array): boolean;
    ownerOf(key: Uint8Array): number | undefined;
    partitionsOf(key: Uint8Array, rangeEnd: Uint8Array, revision?: number): readonly number[];
    belongingTo(partition: number): Belonging | undefined;
}
declare class RpcError extends Error {
    readonly name = "RpcError";
    readonly code: Code;
    readonly retryable: boolean;
    constructor(code: Code, message: string, retryable?: boolean, options?: ErrorOptions);
    get retryAfterMs(): number | undefined;
}
declare type RpcMethod = {
    readonly kind: "unary";
    readonly path: string;
    readonly request: Codec<Any, Any>;
    readonly response: Codec<Any, Any>;
    readonly handler: UnaryHandler<Any, Any>;
    readonly isBulk?: boolean;
} | {
    readonly kind: "serverStream";
    readonly path: string;
    readonly request: Codec<Any, Any>;
    readonly response: Codec<Any, Any>;
    readonly handler: ServerStreamHandler<Any, Any>;
} | {
    readonly kind: "bidi";
    readonly path: string;
    readonly request: Codec<Any, Any>;
    readonly response: Codec<Any, Any>;
    readonly handler: BidiHandler<Any, Any>;
    readonly drains?: boolean;
};
declare interface Run {
    readonly count: number;
    readonly ms: number;
}
declare interface Runtime {
    readonly scrypt: Scrypt;
    readonly clock: Clock;
    readonly random: Random;
    readonly timers: Timers;
    readonly disk: Disk;
    readonly network: Network;
    readonly logger: Logger;
    readonly workload: Workload;
}
declare interface Scan {
    readonly key: Uint8Array;
    readonly end: Uint8Array;
    readonly revision: number;
}
declare type Scrypt = (password: string, salt: Uint8Array, cost: ScryptCost, bytes: number) => Promise<Uint8Array>;
declare interface ScryptCost {
    readonly log2N: number;
    readonly r: number;
    readonly p: number;
}
declare class SeenRevision {
    #private;
    get revision(): number;
    learn(revision: number): void;
    get rulesRank(): number;
    learnRules(rank: number): void;
}
declare interface ServerStream<Res> {
    send(response: Res | Uint8Array): boolean;
    onDrain(fn: () => void): void;
    end(): void;
    fail(error: unknown): void;
}
declare type ServerStreamHandler<Req, Res> = (request: Req, out: ServerStream<Res>, context: CallContext) => void;
declare class SlotMap {
    #private;
    readonly partitions: number;
    readonly runs: readonly SlotRun[];
    readonly owners: readonly number[];
    constructor(partitions: number, rules?: readonly RoutingRule[], runs?: readonly SlotRun[]);
    partitionOf(key: Uint8Array): number;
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
    reset(): void;
}
declare class Standings {
    #private;
    constructor(clock: Clock);
    conf(group: GroupHandle): ConfState | undefined;
    leader(group: GroupHandle): NodeId;
    look(group: GroupHandle, moving: boolean): void;
}
export declare function startNode(config: NodeConfig, given: Runtime, deps: NodeDeps): Promise<Node>;
declare interface StateBatch {
    put(key: Uint8Array, value: Uint8Array): void;
    del(key: Uint8Array): void;
    readonly length: number;
}
declare interface StateReplacement {
    put(pairs: readonly (readonly [
        Uint8Array,
        Uint8Array
    ])[]): Promise<void>;
    finish(applied: {
        readonly index: number;
        readonly term: number;
    }): Promise<void>;
    abort(): Promise<void>;
}
declare interface StateSnapshot {
    readonly appliedIndex: number;
    readonly appliedTerm: number;
    getSync(key: Uint8Array): Uint8Array | undefined;
    iterate(range: KeyRange): StoreIterator;
    close(): Promise<void>;
}
declare interface StoreBatch {
    put(key: Uint8Array, value: Uint8Array): void;
    del(key: Uint8Array): void;
    readonly length: number;
    write(options: {
        readonly sync: boolean;
    }): Promise<void>;
}
declare interface StoreIterator {
    nextMany(count: number): Promise<[
        key: Uint8Array,
        value: Uint8Array
    ][]>;
    close(): Promise<void>;
}
declare interface StoreOptions {
    readonly cacheBytes?: number;
    readonly writeBufferBytes?: number;
    readonly compression?: boolean;
    readonly patient?: boolean;
    readonly staggered?: boolean;
}
declare interface StoreSnapshot {
    getSync(key: Uint8Array): Uint8Array | undefined;
    iterate(range: KeyRange): StoreIterator;
    close(): Promise<void>;
}
declare class Stream implements Receiver {
    #private;
    lagging: number;
    constructor(host: Hub, sink: WatchSink);
    get size(): number;
    request(request: WatchRequest): void;
    refuse(reason: string): void;
    drained(): void;
    close(): void;
    get watchers(): Iterable<Watcher>;
    get hasRoom(): boolean;
    get overflowing(): boolean;
    event(watcher: Watcher, revision: number, event: MvccEvent): void;
    compacted(watcher: Watcher, compactRevision: number): void;
    caughtUp(_watcher: Watcher): void;
    advanced(): void;
    notifyProgress(watcher: Watcher, intervalMs: number): void;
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
declare interface Tables {
    readonly leases: LeaseTable;
    readonly txns: TxnTable;
    readonly answers: AnswerTable;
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
declare interface TlsConfig {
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
declare class Transactions {
    #private;
    constructor(options: TransactionsOptions);
    movePage(keysMax?: number): Promise<void>;
    leasesToMove(keysMax?: number): Promise<readonly LeasesAhead[]>;
    execute(groups: readonly GroupHandle[], request: Uint8Array, timeoutMs: number, once?: WriteId): Promise<{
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
}
declare interface TxnDecision {
    name: TxnName | undefined;
    revision: number;
    parts: TxnPart[];
    leases: Uint8Array;
    answers: DecidedAnswer[];
    route: RoutingTable | undefined;
    copied: DecidedAnswer[];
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
declare type TxnsOfGroup = Readonly<Pick<TxnTable, "prepared" | "isPrepared" | "hasSeen" | "decision" | "decisions">>;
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
declare const Type: {
    readonly READ: 0;
    readonly WRITE: 1;
    readonly READWRITE: 2;
};
declare type Type = (typeof Type)[keyof typeof Type];
declare type UnaryHandler<Req, Res> = (request: Req, context: CallContext) => UnaryResult<Res>;
declare type UnaryResult<Res> = Answer<Res> | Promise<Answer<Res>>;
declare interface User {
    name: string;
    password: string;
    roles: string[];
    since: number;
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
}
declare class UserTable extends Followed implements UserTableView {
    #private;
    revision: number;
    enabled: boolean;
    secret: Uint8Array;
    users: Map<string, User>;
    roles: Map<string, Role>;
    load(state: GroupState): void;
    change(batch: StateBatch, change: UserChange): void;
    encode(): Uint8Array;
}
declare interface UserTableView {
    readonly revision: number;
    readonly enabled: boolean;
    readonly secret: Uint8Array;
    readonly users: ReadonlyMap<string, User>;
    readonly roles: ReadonlyMap<string, Role>;
    onChange(fn: () => void): void;
}
declare class Versions {
    #private;
    constructor(disk: View, hasWindows: boolean);
    get unwrittenRecords(): number;
    get unwrittenBytes(): number;
    get areUnwrittenHot(): boolean;
    readFrom(disk: View): void;
    current(name: string, isLast?: boolean): Current | null;
    unread(names: readonly string[]): string[];
    read(names: readonly string[]): Promise<void>;
    scan(key: Uint8Array, end: Uint8Array, batchKeys?: number): AsyncGenerator<KeyValue[]>;
    all(key: Uint8Array, end: Uint8Array): Promise<KeyValue[]>;
    count(key: Uint8Array, end: Uint8Array): number | undefined;
    counted(key: Uint8Array, end: Uint8Array): Promise<number>;
    known(key: Uint8Array, end: Uint8Array, wanted?: number): KeyValue[] | undefined;
    only(key: Uint8Array, end: Uint8Array): KeyValue | undefined;
    learnKeys(counters: Readonly<Counters>): Promise<string | undefined>;
    forgetKeys(): void;
    misplacedKey(): Promise<string | undefined>;
    record(change: KeyChange, batch: StateBatch, counters: Counters, leases: Attachments): void;
    writeUnwritten(batch: StateBatch): void;
    written(): void;
    clear(): void;
}
declare type View = Pick<StateSnapshot, "getSync" | "iterate">;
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
    feed: GroupFeed;
    readonly receiver: Receiver;
    readonly key: string;
    readonly end: string | undefined;
    readonly prevKv: boolean;
    state: WatcherState;
    nextRevision: number;
    constructor(id: number, feed: GroupFeed, receiver: Receiver, options: WatcherOptions);
    get position(): number;
    moveTo(feed: GroupFeed): void;
    deliver(revision: number, event: MvccEvent): void;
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
declare type WatchHub = Pick<Hub, "open" | "subscribe" | "streams" | "watchers" | "slowWatchers" | "countBelow" | "close">;
declare interface WatchHubOptions {
    readonly router: Router;
    readonly runtime: Pick<Runtime, "clock" | "timers" | "random" | "logger">;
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
declare interface WatchSink {
    send(response: WatchResponse): boolean;
    fail?(error: RpcError): void;
}
declare type WatchStream = Pick<Stream, "request" | "refuse" | "drained" | "close">;
declare interface Workload {
    readonly busy: number;
}
declare class WriteBehind {
    #private;
    constructor(memory: Memory, state: GroupState, timers: Timers | undefined, afterMs: number);
    get isStopped(): boolean;
    begin(): Promise<void> | undefined;
    end(): Promise<void>;
    failed(error: unknown): void;
    flush(): Promise<void>;
    settle(): Promise<void>;
    frozen(): Promise<Frozen>;
    suspend(): Promise<void>;
    get isSuspended(): boolean;
    resume(): Promise<void>;
    close(): Promise<void>;
}
declare interface WriteId {
    name: string;
    number: number;
    settled: number;
    user: string;
}
declare const WriteId: Codec<WriteId, WriteIdInit>;
declare interface WriteIdInit {
    name?: string | undefined;
    number?: number | undefined;
    settled?: number | undefined;
    user?: string | undefined;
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
export {};
