// What others see of a group's state: all that is applied, from memory, or from a frozen view where that takes time.

import type { KeyValue } from '../../../proto/gen/kv.js';
import type { AlarmMember, AlarmType, RangeRequest, RangeResponse } from '../../../proto/gen/rpc.js';
import { EMPTY } from '../../../proto/wire.js';
import { toName } from '../../bytes.js';
import { errors } from '../../errors.js';
import type { ConfState, NodeId } from '../../raft/types.js';
import type { Logger, Timers } from '../../runtime/ports.js';
import type { GroupState } from '../../storage/types.js';
import { hasFilters, shapeRange, shapeScan, versionsRead, withRevision } from '../eval/range-response.js';
import type { Scan } from '../eval/write-txn.js';
import type { Interval } from '../format/key-range.js';
import { isEmptyRange, isSingle } from '../format/key-range.js';
import { rangeAt, scanAt } from '../format/scan.js';
import type { Current } from '../format/state-records.js';
import { Memory } from '../state/memory.js';
import { WriteBehind } from '../state/write-behind.js';
import type { AnswersOfGroup } from '../tables/idempotency-table.js';
import type { LimitTableView } from '../tables/limit-table.js';
import type { MemberTableView } from '../tables/member-table.js';
import type { PlacementView } from '../tables/registry.js';
import type { BelongingBy, RoutingRecordView } from '../tables/routing-record.js';
import type { TxnsOfGroup } from '../tables/txn-table.js';
import type { UserTableView } from '../tables/user-table.js';
import type { HashResult, LeaseLife, LeaseObserver, LeaseRecord, RevisionEvents, TakeKeys } from '../types.js';
import { hashState, readHistory } from './history.js';

export interface MvccOptions {
  readonly self: NodeId;
  readonly state: GroupState;
  readonly quotaBytes: number;
  /** Revisions are the cluster's: those of its writes come with the commands, and others may be newer. Default false. */
  readonly sequenced?: boolean;
  /** With several partitions: which keys belong to this group. */
  readonly belongingBy?: BelongingBy | undefined;
  readonly logger?: Logger;
  /** Without timers every batch is written as soon as it is evaluated. */
  readonly timers?: Timers;
}

/** How long changed records are collected before they are written: a write costs more than most of what it holds. */
const WRITE_AFTER_MS = 50;

export class MvccReads {
  protected readonly state: GroupState;
  protected readonly sequenced: boolean;
  protected readonly memory: Memory;
  protected readonly writes: WriteBehind;
  /** Of the member, for all of its groups together. */
  readonly quotaBytes: number;

  constructor({ state, quotaBytes, sequenced = false, belongingBy, timers }: MvccOptions) {
    this.state = state;
    this.sequenced = sequenced;
    this.quotaBytes = quotaBytes;
    this.memory = new Memory(state, belongingBy);
    this.writes = new WriteBehind(this.memory, state, timers, WRITE_AFTER_MS);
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

  /** Of the system group: no revision above this has been handed out. 1 at first. */
  get revisionBound(): number {
    return this.memory.counters.revisionBound;
  }

  /** History below this is gone: the argument of the last Compact, -1 before the first. */
  get compactRevision(): number {
    return this.memory.counters.compactRevision;
  }

  /** Logical bytes of live keys and history: the same on every member. */
  get sizeBytes(): number {
    return this.memory.counters.sizeBytes;
  }

  get sizeInUseBytes(): number {
    return this.memory.counters.liveBytes;
  }

  get keyCount(): number {
    return this.memory.counters.keyCount;
  }

  // ---- tables ----

  /** Transactions over partitions, as of the newest applied entry. */
  get txns(): TxnsOfGroup {
    return this.memory.txns;
  }

  get answers(): AnswersOfGroup {
    return this.memory.answers;
  }

  get alarms(): readonly AlarmMember[] {
    return this.memory.registry.alarms;
  }

  hasAlarm(type: AlarmType): boolean {
    return this.memory.registry.hasAlarm(type);
  }

  /** Of the system group; a partition has only its fence. */
  get users(): UserTableView {
    return this.memory.registry.users;
  }

  /** Of the system group. */
  get limits(): LimitTableView {
    return this.memory.registry.limits;
  }

  /** Of the system group: members with what etcd has no word for, and where partitions belong. */
  get memberTable(): MemberTableView {
    return this.memory.registry.members;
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

  leases(): Iterable<LeaseRecord> {
    return this.memory.leases.all();
  }

  /** Keys of this group that are attached to it. */
  leaseKeys(id: bigint): Uint8Array[] {
    return this.memory.leases.keys(id);
  }

  /** See LeaseTable.keyOutside. */
  leaseKeyOutside(id: bigint, permitted: readonly Interval[]): string | undefined {
    return this.memory.leases.keyOutside(id, permitted);
  }

  /** Whether a key goes with a lease. Else that lease is another life's than the one which the key names. */
  hasLeaseKey(id: bigint, key: Uint8Array): boolean {
    return this.memory.leases.hasKey(id, toName(key));
  }

  /** Whether keys may be attached to a lease: one of this group that is not ending, or one with a stub here. */
  acceptsLease(id: bigint): boolean {
    return this.memory.leases.accepts(id);
  }

  /** The incarnation of the stub of a lease with another home. */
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

  /** The newest version of a key, by its name (bytes.ts); null when there is none. */
  current(name: string): Current | null {
    return this.memory.versions.current(name);
  }

  /** The newest versions of the keys of [key, end), in order, as of this call. `batchKeys`: read at a time, about. */
  keys(key: Uint8Array, end: Uint8Array, batchKeys?: number): AsyncIterable<readonly KeyValue[]> {
    return this.memory.versions.scan(key, end, batchKeys);
  }

  /** The key of [key, end) now, if there is just one; undefined also where only a scan can tell. */
  only(key: Uint8Array, end: Uint8Array): KeyValue | undefined {
    return this.memory.versions.only(key, end);
  }

  /** Sync answer for a plain read of one key at the current revision; undefined: use range(). */
  rangeFast(r: RangeRequest): RangeResponse | undefined {
    if (r.revision > 0 && r.revision !== this.revision) return undefined;
    if (!isSingle(r.rangeEnd)) {
      const { versions } = this.memory;
      const count = versions.count(r.key, r.rangeEnd);
      const known = count === undefined ? undefined : versions.known(r.key, r.rangeEnd, versionsRead(r));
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
   * At the store's current revision or request.revision. Consistent: one revision. Throws RpcError. With `take`, the keys go
   * there as they are found, and the response has none: for ranges that `rangeFast` does not know.
   */
  async range(asked: RangeRequest, take?: TakeKeys): Promise<RangeResponse> {
    this.#checkRevision(asked.revision);
    const { revision } = this;
    const fast = take === undefined ? this.rangeFast(asked) : undefined;
    if (fast !== undefined) return withRevision(fast, revision);
    const r = asked.revision === revision ? { ...asked, revision: 0 } : asked;
    if (isEmptyRange(r.key, r.rangeEnd)) return withRevision(shapeRange(r, [], 0), revision);
    if (r.revision > 0 || isSingle(r.rangeEnd)) return this.#rangePast(r, take);
    const { versions } = this.memory;
    if (r.countOnly) {
      return withRevision(shapeRange(r, [], await versions.counted(r.key, r.rangeEnd)), revision);
    }
    const count = versions.count(r.key, r.rangeEnd);
    return withRevision(await shapeScan(versions.scan(r.key, r.rangeEnd), r, take, count), revision);
  }

  /**
   * As `range` at exactly `revision`: with a sequencer, one at or below which nothing is still to come. Newer than
   * everything applied here is as good as the present, which no compaction takes away. But if it is a client that names the
   * revision (`asked.revision`), a compacted one is refused wherever its keys are.
   */
  async rangeAt(asked: RangeRequest, revision: number): Promise<RangeResponse> {
    if (asked.revision > 0 && revision < this.compactRevision) throw errors.compacted();
    return this.range({ ...asked, revision: revision < this.revision ? revision : 0 });
  }

  async #rangePast(r: RangeRequest, take: TakeKeys | undefined): Promise<RangeResponse> {
    const { view, revision, compactRevision } = await this.writes.frozen();
    try {
      if (r.revision > 0 && r.revision < compactRevision) throw errors.compacted();
      const scan = scanAt(view, r.key, r.rangeEnd, r.revision || revision, versionsRead(r));
      return withRevision(await shapeScan(scan, r, take), revision);
    } finally {
      await view.close();
    }
  }

  #checkRevision(revision: number): void {
    if (revision > this.revision) throw errors.futureRevision();
    if (revision > 0 && revision < this.compactRevision) throw errors.compacted();
  }

  /** For a command that is being applied. */
  protected async scan({ key, end, revision, consume }: Scan): Promise<KeyValue[]> {
    if (consume !== undefined) return this.memory.versions.each(key, end, consume).then(() => []);
    if (revision === 0) return this.memory.versions.all(key, end);
    // What earlier commands changed must be on disk to be found in the past.
    await this.writes.settle();
    const view = this.state.snapshot();
    try {
      return await rangeAt(view, key, end, revision);
    } finally {
      await view.close();
    }
  }

  /** For tests: a key that this member holds in memory as one that exists and does not, or the other way round. */
  misplacedKey(): Promise<string | undefined> {
    return this.memory.versions.misplacedKey();
  }

  // ---- history ----

  /**
   * Events with revision in [from, to], whole revisions, until about `eventsMax` events; when there are fewer, by
   * `weightOfAll` (history.ts), that is all. Throws `compacted`.
   */
  async history(from: number, to: number, eventsMax: number, prevKv: boolean): Promise<RevisionEvents[]> {
    const { view, revision, compactRevision } = await this.writes.frozen();
    try {
      if (from < compactRevision) throw errors.compacted();
      return await readHistory(view, from, Math.min(to, revision), eventsMax, prevKv ? compactRevision : undefined);
    } finally {
      await view.close();
    }
  }

  async hashKv(revision: number): Promise<HashResult> {
    if (!this.sequenced) this.#checkRevision(revision);
    const { view, revision: now, compactRevision } = await this.writes.frozen();
    const hashRevision = revision > 0 ? revision : now;
    try {
      if (hashRevision < compactRevision) throw errors.compacted();
      return { hash: await hashState(view, compactRevision, hashRevision), compactRevision, hashRevision };
    } finally {
      await view.close();
    }
  }
}
