// The read interface of a group's state. Reads see everything that is applied. Quick reads are served from memory,
// longer ones from a frozen view.

import type { KeyValue } from '../../../proto/gen/kv.js';
import type { AlarmOrigin } from '../../../proto/gen/limits.js';
import type { AlarmMember, AlarmType, RangeRequest, RangeResponse } from '../../../proto/gen/rpc.js';
import { EMPTY } from '../../../proto/wire.js';
import { toName } from '../../bytes.js';
import { errors } from '../../errors.js';
import { limits } from '../../limits.js';
import type { ConfState } from '../../raft/raft-types.js';
import type { GroupState } from '../../storage/storage-types.js';
import { hasFilters, shapeRange, valuesRead, versionsRead, withRevision } from '../eval/range-response.js';
import type { Scan } from '../eval/scan.js';
import type { Interval } from '../format/key-range.js';
import { isEmptyRange, isKeyWithin, isSingle, mergeIntervals } from '../format/key-range.js';
import type { Current } from '../format/state-records.js';
import type { HistoryReader, Position } from '../history/history-types.js';
import type { MvccOptions } from '../options.js';
import { Memory } from '../state/memory.js';
import type { SharedRanges } from '../state/shared-ranges.js';
import type { IndexMisses } from '../state/versions.js';
import { type Frozen, WriteBehind } from '../state/write-behind.js';
import type {
  HashResult,
  LeaseLife,
  LeaseObserver,
  LeaseRecord,
  RevisionEvents,
  RevisionPage,
  TakeKeys,
} from '../state-machine-types.js';
import type { AbandonedView } from '../tables/abandoned-revisions.js';
import type { IdempotencyTableView } from '../tables/idempotency-table.js';
import type { LimitTableView } from '../tables/limit-table.js';
import type { MemberTableView } from '../tables/member-table.js';
import type { PlacementView } from '../tables/registry.js';
import type { RoutingRecordView } from '../tables/routing-record.js';
import type { TimeTableView } from '../tables/time-table.js';
import type { TxnTableView } from '../tables/txn-table.js';
import type { UserTableView } from '../tables/user-table.js';
import { keyValuesOf, readNewest, readPast } from './command-reads.js';
import { type CutStretch, hashState, omitIfCut, readHistory, type Stretch } from './history.js';
import { PageCounts } from './page-counts.js';
import { HistoryPin, rangeIn, rangeUndone } from './pinned-history.js';
import { readWatchedHistory, type WatchedKeys } from './watched-history.js';

export class MvccReads {
  protected readonly state: GroupState;
  protected readonly sequenced: boolean;
  protected readonly memory: Memory;
  protected readonly writes: WriteBehind;
  /** The member's storage quota, shared by all of its groups. */
  readonly quotaBytes: number;
  /** Counts the changes of other keys that were read in search of a watch's events. */
  skippedChanges = 0;
  /** By the counters of a state, which are replaced with it. */
  readonly #pageCounts = new WeakMap<object, PageCounts>();

  constructor({ state, quotaBytes, sequenced = false, keyOwnershipOf, timers }: MvccOptions) {
    this.state = state;
    this.sequenced = sequenced;
    this.quotaBytes = quotaBytes;
    this.memory = new Memory(state, keyOwnershipOf, () => this.writes.pause());
    this.writes = new WriteBehind(this.memory, timers);
  }

  get appliedIndex(): number {
    return this.memory.appliedIndex;
  }

  get appliedTerm(): number {
    return this.memory.appliedTerm;
  }

  /**
   * Revision of the newest applied write; with a sequencer, of the newest applied command that took one. 1 in
   * an empty store.
   */
  get revision(): number {
    return this.memory.counters.revision;
  }

  /** System group only: no revision above this has been assigned. Initially 1. */
  get revisionBound(): number {
    return this.memory.counters.revisionBound;
  }

  /** The revision of the last compaction, or -1 before the first. History below it cannot be read. */
  get compactRevision(): number {
    return this.memory.counters.compactRevision;
  }

  /** Logical bytes of live keys and history: the same on every member. */
  get sizeBytes(): number {
    return this.memory.counters.sizeBytes;
  }

  /** The part of `sizeBytes` that keys have left behind when they moved to another partition. */
  get movedBytes(): number {
    return this.memory.counters.movedBytes ?? 0;
  }

  get sizeInUseBytes(): number {
    return this.memory.counters.liveBytes;
  }

  get keyCount(): number {
    return this.memory.counters.keyCount;
  }

  // ---- tables ----

  /** Cross-partition transactions, as of the last applied entry. */
  get txns(): TxnTableView {
    return this.memory.txns;
  }

  get idempotency(): IdempotencyTableView {
    return this.memory.idempotency;
  }

  get alarms(): readonly AlarmMember[] {
    return this.memory.registry.alarms;
  }

  /** `alarm` must be an element of `alarms`. */
  originOf(alarm: AlarmMember): AlarmOrigin {
    return this.memory.registry.originOf(alarm);
  }

  hasAlarm(type: AlarmType): boolean {
    return this.memory.registry.hasAlarm(type);
  }

  /**
   * Users and roles. Only the system group has them; a partition stores only the fence, the auth revision below which
   * it rejects commands.
   */
  get users(): UserTableView {
    return this.memory.registry.users;
  }

  /** The limits configured for callers. System group only. */
  get limits(): LimitTableView {
    return this.memory.registry.limits;
  }

  /** System group only: the members, including attributes that etcd lacks, such as zones. */
  get memberTable(): MemberTableView {
    return this.memory.registry.members;
  }

  /** System group only. See src/features.ts. */
  get clusterVersion(): number {
    return this.memory.registry.clusterVersion;
  }

  /** The map from time to revision. System group only. */
  get times(): TimeTableView {
    return this.memory.registry.times;
  }

  /** The revisions that restores have skipped. System group only. */
  get abandoned(): AbandonedView {
    return this.memory.registry.abandoned;
  }

  get placement(): PlacementView {
    return this.memory.registry.placement;
  }

  /** The routing rules that this group has applied. */
  get routing(): RoutingRecordView {
    return this.memory.registry.routing;
  }

  get confState(): ConfState {
    return this.memory.registry.conf;
  }

  lease(id: bigint): LeaseRecord | undefined {
    return this.memory.leases.get(id);
  }

  get leaseCount(): number {
    return this.memory.leases.size;
  }

  leases(): Iterable<LeaseRecord> {
    return this.memory.leases.all();
  }

  /** This group's keys that are attached to the lease. */
  leaseKeys(id: bigint): Uint8Array[] {
    const { memory } = this;
    const keys = memory.leases.keys(id);
    return memory.deletions.isEmpty ? keys : keys.filter((key) => memory.hasLeaseKey(id, toName(key)));
  }

  /** May include keys of a mass deletion that are still being removed. */
  leaseKeyCount(id: bigint): number {
    return this.memory.leases.keyCount(id);
  }

  /** See LeaseTable.keyOutside. */
  leaseKeyOutside(id: bigint, permitted: readonly Interval[]): string | undefined {
    const { memory } = this;
    const { leases, deletions } = memory;
    if (deletions.isEmpty) return leases.keyOutside(id, permitted);
    // Keys that a mass deletion has deleted stay attached for a while, so in its range only keys that were put since count.
    const isOutside = (name: string): boolean => !isKeyWithin(permitted, name) && memory.hasLeaseKey(id, name);
    return (
      leases.keyOutside(id, mergeIntervals([...permitted, ...deletions.ranges])) ??
      deletions.attachedSince(id).find(isOutside)
    );
  }

  /**
   * Whether a key is attached to the lease. If not, a key that carries this lease ID belongs to an earlier grant of the
   * same ID.
   */
  hasLeaseKey(id: bigint, key: Uint8Array): boolean {
    return this.memory.hasLeaseKey(id, toName(key));
  }

  /**
   * Whether keys may be attached to a lease here: either this group stores the lease and it is not being revoked, or
   * the lease is stored elsewhere and this group has a stub for it that accepts new keys.
   */
  acceptsLease(id: bigint): boolean {
    return this.memory.leases.accepts(id);
  }

  /**
   * For a lease that is stored in another group: the log index of its grant, as recorded in this group's stub.
   * Undefined if there is no stub.
   */
  leaseStub(id: bigint): number | undefined {
    return this.memory.leases.stub(id);
  }

  leaseStubs(): Iterable<LeaseLife> {
    return this.memory.leases.stubs();
  }

  get leaseStubCount(): number {
    return this.memory.leases.stubCount;
  }

  observeLeases(observer: LeaseObserver): void {
    this.memory.leases.observe(observer);
  }

  // ---- keys ----

  /**
   * Defined while the keys of a mass deletion are being removed, and resolves after that. Until then, `keyCount` and the
   * sizes lag behind, and `onEvents` announces keys that reads no longer show.
   */
  get massDeletion(): Promise<void> | undefined {
    return this.memory.deletions.swept;
  }

  /** A frozen view with no unfinished deletion in it. */
  protected async wholeView(): Promise<Frozen> {
    for (;;) {
      if (!this.memory.deletions.isEmpty) await this.memory.deletions.swept;
      const frozen = await this.writes.frozen();
      if (frozen.view.deletions.isEmpty) return frozen;
      await frozen.view.close();
    }
  }

  /** The newest version of a key, by its name (bytes.ts); null when there is none. */
  current(name: string): Current | null {
    return this.memory.versions.current(name);
  }

  /** Scans the newest versions in [key, end), in order, as of this call. `batchKeys` is the approximate batch size. */
  keys(key: Uint8Array, end: Uint8Array, batchKeys?: number): AsyncIterable<readonly KeyValue[]> {
    return keyValuesOf(this.memory.versions.scan(key, end, { batchKeys }));
  }

  /** An upper bound for the keys in [key, end), which needs no read. It is exact if the key index has cached both ends. */
  countMax(key: Uint8Array, end: Uint8Array): number {
    return this.memory.versions.countMax(key, end);
  }

  /** The number of keys that [key, end) had at `revision`, if that is known without a read. */
  countFromIndexAt(revision: number, key: Uint8Array, end: Uint8Array): number | undefined {
    return this.memory.versions.countFromIndexAt(revision, key, end);
  }

  get indexMisses(): Readonly<IndexMisses> {
    return this.memory.versions.indexMisses;
  }

  /** The only key in [key, end). Undefined if there is not exactly one, or if finding out would need a scan. */
  only(key: Uint8Array, end: Uint8Array): KeyValue | undefined {
    return this.memory.versions.only(key, end);
  }

  /**
   * Serves a simple read at the current revision synchronously: one key, or a short range that the key index covers. If
   * it returns undefined, use `range`.
   */
  rangeFast(r: RangeRequest): RangeResponse | undefined {
    if (r.revision > 0 && r.revision !== this.revision) return undefined;
    if (!isSingle(r.rangeEnd)) {
      const { versions } = this.memory;
      const count = versions.countFromIndex(r.key, r.rangeEnd);
      const known =
        count === undefined ? undefined : versions.known(r.key, r.rangeEnd, versionsRead(r), valuesRead(r) > 0);
      return known && shapeRange(r, known, count as number);
    }
    if (hasFilters(r)) return undefined;
    const current = this.current(toName(r.key));
    if (current === null) return { header: undefined, kvs: [], more: false, count: 0 };
    if (r.countOnly) return { header: undefined, kvs: [], more: false, count: 1 };
    const kv = r.keysOnly ? { ...current.kv, value: EMPTY } : current.kv;
    return { header: undefined, kvs: [kv], more: false, count: 1 };
  }

  /**
   * Reads a range consistently at one revision: the requested one, or else the current one. Throws RpcError. With
   * `take`, keys are streamed to it and the response contains none, unless `triesFast` is set and `rangeFast` serves it.
   */
  async range(request: RangeRequest, take?: TakeKeys, triesFast = take === undefined): Promise<RangeResponse> {
    this.#checkRevision(request.revision);
    const { revision } = this;
    const fast = triesFast ? this.rangeFast(request) : undefined;
    if (fast !== undefined) return withRevision(fast, revision);
    // As in etcd, a negative revision stands for the current one.
    const r = request.revision === revision || request.revision < 0 ? { ...request, revision: 0 } : request;
    if (isEmptyRange(r.key, r.rangeEnd)) return withRevision(shapeRange(r, [], 0), revision);
    if (r.revision > 0 || isSingle(r.rangeEnd)) return this.#rangePast(r, take);
    const { versions } = this.memory;
    if (r.countOnly) {
      return withRevision(shapeRange(r, [], await versions.countScanning(r.key, r.rangeEnd)), revision);
    }
    const count = versions.countFromIndex(r.key, r.rangeEnd);
    const counted = () => versions.countScanningEdges(undefined, r.key, r.rangeEnd);
    const scan = keyValuesOf(versions.scan(r.key, r.rangeEnd, { wanted: versionsRead(r), values: valuesRead(r) }));
    return withRevision(await this.#pages.shape(scan, r, revision, take, count, counted), revision);
  }

  get historyScans(): number {
    return this.memory.historyScans;
  }

  get sharedRanges(): SharedRanges {
    return this.memory.versions.sharedRanges;
  }

  get #pages(): PageCounts {
    const { counters } = this.memory;
    const pages = this.#pageCounts.get(counters) ?? new PageCounts();
    this.#pageCounts.set(counters, pages);
    return pages;
  }

  /**
   * Like `range`, at exactly `revision`. With a sequencer, that revision must be closed: no more writes at or below it
   * will be applied here. A revision at or above the last applied one reads the current state, which compaction never
   * removes. However, if the client requested the revision, a compacted one is rejected, whichever partition has the
   * keys.
   */
  async rangeAt(request: RangeRequest, revision: number, take?: TakeKeys): Promise<RangeResponse> {
    if (request.revision > 0 && revision < this.compactRevision) throw errors.compacted();
    return this.range({ ...request, revision: revision < this.revision ? revision : 0 }, take, true);
  }

  async #rangePast(r: RangeRequest, take: TakeKeys | undefined): Promise<RangeResponse> {
    const { memory } = this;
    const state = { memory, counters: memory.counters, pages: this.#pages };
    const { revision } = this;
    const at = r.revision || revision;
    const undone = rangeUndone(memory, state.pages, this.writes.pause, { ...r, revision: at }, take);
    if (undone !== undefined) return withRevision(await undone, revision);
    const { view, compactRevision } = await this.writes.frozen(at);
    try {
      if (r.revision > 0 && r.revision < compactRevision) throw errors.compacted();
      return withRevision(await rangeIn({ ...state, view }, { ...r, revision: at }, take), revision);
    } finally {
      await view.close();
    }
  }

  /** Call it before proposing a write that may defer reads, or to let `history` read below later compactions. */
  pinHistory(): HistoryPin {
    return new HistoryPin(this.memory, this.writes);
  }

  #checkRevision(revision: number): void {
    if (revision > this.revision) throw errors.futureRevision();
    if (revision > 0 && revision < this.compactRevision) throw errors.compacted();
  }

  /** Reads a range for the command being applied. */
  protected async scan(scan: Scan): Promise<void> {
    if (scan.revision === 0) return readNewest(this.memory.versions, scan);
    return readPast(this.memory.versions, scan, this.writes.pause, async () => {
      this.memory.historyScans++;
      return (await this.writes.frozen(scan.revision, true)).view;
    });
  }

  /** For tests: returns a key on which the in-memory key index and the state disagree, if there is one. */
  misplacedKey(): Promise<string | undefined> {
    return this.memory.versions.misplacedKey();
  }

  // ---- history ----

  /**
   * Returns the events of whole revisions in [from, to], up to about `eventsMax`. The result is complete if its
   * `weightOfAll` (history.ts) is below `eventsMax`. With `omitsLarge`, it ends at a revision that is too large to be
   * held in memory, which is marked `isOmitted`. Throws `compacted`, unless `pin` is still valid and keeps `from`.
   */
  async history(
    from: number,
    to: number,
    eventsMax: number,
    prevKv: boolean,
    omitsLarge = false,
    pin?: HistoryPin,
  ): Promise<RevisionEvents[]> {
    const last = Math.min(to, this.revision);
    const found = await this.#readHistory(from, last, pin, (history, compactRevision) =>
      readHistory(history, {
        from: { revision: from, sub: 0 },
        to: last,
        eventsMax,
        prevKv,
        prevFrom: compactRevision,
        cutsLarge: omitsLarge,
      }),
    );
    return found.map(omitIfCut);
  }

  /**
   * Like `history` with `omitsLarge`, for the events of `keys`. No later change may get a revision up to `to`. The result
   * ends before an unfinished mass deletion of such keys. The read waits only for one at `from`.
   */
  watchedHistory(from: number, to: number, eventsMax: number, keys: WatchedKeys, pin?: HistoryPin): Promise<Stretch> {
    const read = this.#watched({ revision: from, sub: 0 }, to, eventsMax, keys, pin);
    return read.then(({ batches, covered }) => ({ batches: batches.map(omitIfCut), covered }));
  }

  /** Like `watchedHistory`, for the next events of an omitted revision, starting at sub-revision `sub`. */
  async revisionPage(revision: number, sub: number, keys: WatchedKeys, pin?: HistoryPin): Promise<RevisionPage> {
    const { batches } = await this.#watched({ revision, sub }, revision, limits.rangeBatchKeys, keys, pin);
    return { events: [], nextSub: 0, ...batches[0] };
  }

  #watched(from: Position, to: number, eventsMax: number, keys: WatchedKeys, pin?: HistoryPin): Promise<CutStretch> {
    const read = (history: HistoryReader, compactRevision: number): Promise<CutStretch> => {
      const unswept = this.memory.deletions.firstIn(from.revision, to, keys.all);
      const last = unswept === undefined ? to : unswept.record.revision - 1;
      return readWatchedHistory(history, from, last, eventsMax, keys, compactRevision, this);
    };
    return this.#readHistory(from.revision, from.revision, pin, read, keys.all);
  }

  /** The sweep for which `watchedHistory` would wait, if it read these keys from `revision` on. */
  sweepAt(revision: number, keys: Interval): Promise<void> | undefined {
    return this.memory.deletions.firstIn(revision, revision, [keys])?.swept;
  }

  /** Runs `read` on a history that has all changes of [from, to], or at least those of `keys`. */
  async #readHistory<T>(
    from: number,
    to: number,
    pin: HistoryPin | undefined,
    read: (history: HistoryReader, compactRevision: number) => Promise<T>,
    keys?: readonly Interval[],
  ): Promise<T> {
    const { memory } = this;
    // This may be called in the middle of a command, which has to end first.
    do await memory.deletions.firstIn(from, to, keys)?.swept;
    while (memory.deletions.firstIn(from, to, keys) !== undefined);
    const history = memory.history.open();
    const { compactRevision } = pin?.isValid ? pin : this;
    try {
      if (from < compactRevision) throw errors.compacted();
      return await read(history, compactRevision);
    } finally {
      history.close();
    }
  }

  /** Hashes the keys at `revision` and their history. Without the history, no compaction changes the hash. */
  async hashKv(revision: number, withHistory = true): Promise<HashResult> {
    if (!this.sequenced) this.#checkRevision(revision);
    const { view, revision: now, compactRevision } = await this.wholeView();
    const hashRevision = revision > 0 ? revision : now;
    try {
      if (hashRevision < compactRevision) throw errors.compacted();
      const hash = await hashState(view, withHistory ? compactRevision : hashRevision, hashRevision);
      return { hash, compactRevision, hashRevision };
    } finally {
      await view.close();
    }
  }
}
