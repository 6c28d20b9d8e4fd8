// A small in-memory MvccStore with enough of etcd's data model for the layers above it. Its implementation is
// independent (a list of all events), so it can also serve as their test oracle.

import type { KeyValue } from '../../../proto/gen/kv.js';
import {
  CompareResult,
  CompareTarget,
  DeleteRangeRequest,
  DeleteRangeResponse,
  PutRequest,
  PutResponse,
  type RangeRequest,
  RangeResponse,
  type RequestOp,
  type ResponseOp,
  SortOrder,
  TxnRequest,
  TxnResponse,
} from '../../../proto/gen/rpc.js';
import { toName } from '../../../src/bytes.js';
import { errors, RpcError } from '../../../src/errors.js';
import { type LeaseState, runLeaseCommand } from '../../../src/mvcc/apply/lease-commands.js';
import { decodeGrant } from '../../../src/mvcc/format/command.js';
import { type Interval, isKeyWithin } from '../../../src/mvcc/format/key-range.js';
import { coveredBy, type Stretch } from '../../../src/mvcc/read/history.js';
import type { WatchedKeys } from '../../../src/mvcc/read/watched-history.js';
import type { MvccStore } from '../../../src/mvcc/state-machine.js';
import {
  type ApplyResult,
  CommandKind,
  type LeaseLife,
  type LeaseObserver,
  type LeaseRecord,
  type MvccEvent,
  type RevisionEvents,
} from '../../../src/mvcc/state-machine-types.js';
import { AbandonedRevisions } from '../../../src/mvcc/tables/abandoned-revisions.js';
import { LeaseTable } from '../../../src/mvcc/tables/lease-table.js';
import { RoutingRecord } from '../../../src/mvcc/tables/routing-record.js';
import { StandbyTable } from '../../../src/mvcc/tables/standby-table.js';
import type { Prepared } from '../../../src/mvcc/tables/txn-table.js';
import type { StateBatch } from '../../../src/storage/storage-types.js';

const text = (b: Uint8Array): string => Buffer.from(b).toString('latin1');
const inSpan = (key: string, r: { key: Uint8Array; rangeEnd: Uint8Array }): boolean => {
  const start = text(r.key);
  if (r.rangeEnd.length === 0) return key === start;
  if (r.rangeEnd.length === 1 && r.rangeEnd[0] === 0) return key >= start;
  return key >= start && key < text(r.rangeEnd);
};

/** A batch that discards its writes. */
const NO_BATCH: StateBatch = { length: 0, put() {}, del() {} };

type Reply = ApplyResult['response'];

/** A put or a delete, for `FakeStore.commit`. */
export type FakeChange = ({ put: string; value?: string | Uint8Array; lease?: bigint } | { del: string }) & {
  /** Sub-revision. Default: the change's index in the list. */
  sub?: number;
};

export class FakeStore {
  readonly standby = new StandbyTable();
  revision = 1;
  compactRevision = 0;
  readonly abandoned = new AbandonedRevisions();
  appliedIndex = 0;
  readonly routing = new RoutingRecord();
  readonly txns: { prepared: Prepared | undefined } = { prepared: undefined };
  /** All revisions, including compacted ones. */
  readonly log: RevisionEvents[] = [];
  readonly current = new Map<string, KeyValue>();
  readonly users = { fence: 0 };
  readonly alarms = [];
  readonly clusterVersion = 0;
  readonly #leases = new LeaseTable();
  readonly #leaseState: LeaseState = {
    table: this.#leases,
    batch: () => NO_BATCH,
    awaitSweeps: () => {},
    refuses: () => false,
    deleteKeysOf: (ids) => this.#deleteKeysOf(ids),
  };
  readonly #events: ((e: RevisionEvents) => void)[] = [];
  readonly #compacts: ((revision: number) => void)[] = [];
  readonly #resets: (() => void)[] = [];
  /** Awaited inside each read of history. */
  historyDelay: () => Promise<void> = () => Promise.resolve();
  historyReads = 0;

  /** Casts to MvccStore. The layers under test call none of the missing methods. */
  asStore(): MvccStore {
    return this as unknown as MvccStore;
  }

  onEvents(fn: (e: RevisionEvents) => void): void {
    this.#events.push(fn);
  }
  onCompact(fn: (revision: number) => void): void {
    this.#compacts.push(fn);
  }
  onMassDeletion(): void {}
  /** Keeps nothing: `history` fails below the compaction revision, as it does once a pin has expired. */
  pinHistory(): { compactRevision: number; release(): void } {
    return { compactRevision: this.compactRevision, release: () => {} };
  }
  onReset(fn: () => void): void {
    this.#resets.push(fn);
  }
  observeLeases(observer: LeaseObserver): void {
    this.#leases.observe(observer);
  }
  lease(id: bigint): LeaseRecord | undefined {
    return this.#leases.get(id);
  }
  get leaseCount(): number {
    return this.#leases.size;
  }
  leases(): Iterable<LeaseRecord> {
    return this.#leases.all();
  }
  leaseKeyCount(id: bigint): number {
    return this.leaseKeys(id).length;
  }
  leaseKeys(id: bigint): Uint8Array[] {
    return [...this.current.values()].filter((kv) => kv.lease === id).map((kv) => kv.key);
  }

  only(key: Uint8Array, rangeEnd: Uint8Array): KeyValue | undefined {
    const found = [...this.current].filter(([name]) => inSpan(name, { key, rangeEnd }));
    return found.length === 1 ? found[0]?.[1] : undefined;
  }

  leaseKeyOutside(id: bigint, permitted: readonly Interval[]): string | undefined {
    return this.leaseKeys(id)
      .map(text)
      .find((name) => !isKeyWithin(permitted, name));
  }
  acceptsLease(id: bigint): boolean {
    return this.#leases.accepts(id);
  }
  leaseStub(id: bigint): number | undefined {
    return this.#leases.stub(id);
  }
  leaseStubs(): Iterable<LeaseLife> {
    return this.#leases.stubs();
  }
  get leaseStubCount(): number {
    return this.#leases.stubCount;
  }

  put(key: string, value = '', lease = 0n): number {
    return this.commit([{ put: key, value, lease }]);
  }
  del(...keys: string[]): number {
    return this.commit(keys.map((key) => ({ del: key })));
  }

  /** Commits all changes as one revision. Changes without any effect take no revision. */
  commit(changes: FakeChange[]): number {
    const modRevision = this.revision + 1;
    const events: MvccEvent[] = [];
    for (const [i, change] of changes.entries()) {
      const { sub = i } = change;
      if ('put' in change) {
        const prev = this.current.get(change.put);
        const kv: KeyValue = {
          key: Buffer.from(change.put, 'latin1'),
          value: Buffer.from(change.value ?? ''),
          createRevision: prev?.createRevision ?? modRevision,
          modRevision,
          version: (prev?.version ?? 0) + 1,
          lease: change.lease ?? 0n,
        };
        this.current.set(change.put, kv);
        events.push({ type: 'put', sub, kv, prev });
      } else {
        const prev = this.current.get(change.del);
        if (prev === undefined) continue;
        this.current.delete(change.del);
        const kv: KeyValue = {
          key: prev.key,
          value: Buffer.alloc(0),
          createRevision: 0,
          modRevision,
          version: 0,
          lease: 0n,
        };
        events.push({ type: 'delete', sub, kv, prev });
      }
    }
    if (events.length === 0) return this.revision;
    this.revision = modRevision;
    const batch = { revision: modRevision, events };
    this.log.push(batch);
    for (const fn of this.#events) fn(batch);
    return modRevision;
  }

  compact(revision: number): void {
    this.compactRevision = revision;
    for (const fn of this.#compacts) fn(revision);
  }

  /** Runs `changes` as if their effects had arrived in a snapshot: no events are emitted. */
  installSnapshot(changes: () => void, compactRevision = this.compactRevision): void {
    const listeners = this.#events.splice(0);
    changes();
    this.#events.push(...listeners);
    this.compactRevision = compactRevision;
    for (const fn of this.#resets) fn();
    this.#leases.announceReset();
  }

  async history(
    from: number,
    to: number,
    eventsMax: number,
    prevKv: boolean | ((key: Uint8Array) => boolean),
  ): Promise<RevisionEvents[]> {
    this.historyReads++;
    await this.historyDelay();
    if (from < this.compactRevision) throw errors.compacted();
    const isWanted = ({ kv }: MvccEvent): boolean => (typeof prevKv === 'boolean' ? prevKv : prevKv(kv.key));
    const out: RevisionEvents[] = [];
    let count = 0;
    for (const { revision, events } of this.log) {
      if (revision < from || revision > to) continue;
      if (count >= eventsMax) break;
      count += events.length;
      out.push({
        revision,
        events: events.map((e) => ({ ...e, prev: isWanted(e) ? this.keptPrev(revision, e) : undefined })),
      });
    }
    return out;
  }

  /** Skipped events count toward `eventsMax` here. */
  async watchedHistory(from: number, to: number, eventsMax: number, keys: WatchedKeys): Promise<Stretch> {
    const all = await this.history(from, to, eventsMax, (key) => isKeyWithin(keys.withPrevious, toName(key)));
    const batches = all
      .map((batch) => ({ ...batch, events: batch.events.filter(({ kv }) => isKeyWithin(keys.all, toName(kv.key))) }))
      .filter(({ events }) => events.length > 0);
    return { batches, covered: coveredBy(all, to, eventsMax) };
  }

  /** The event's previous version, or undefined if compaction has removed it. */
  keptPrev(revision: number, event: MvccEvent): KeyValue | undefined {
    return revision <= this.compactRevision ? undefined : event.prev;
  }

  sweepAt(): undefined {
    return undefined;
  }

  countMax(): number {
    return 0;
  }

  rangeFast(): undefined {
    return undefined;
  }

  async rangeAt(request: RangeRequest, revision: number): Promise<RangeResponse> {
    if (revision < this.compactRevision) throw errors.compacted();
    return this.range({ ...request, revision: revision < this.revision ? revision : 0 });
  }

  async range(request: RangeRequest): Promise<RangeResponse> {
    if (request.revision > this.revision) throw errors.futureRevision();
    if (request.revision > 0 && request.revision < this.compactRevision) throw errors.compacted();
    const state = request.revision > 0 ? this.#at(request.revision) : this.current;
    let kvs = [...state].filter(([key]) => inSpan(key, request)).map(([, kv]) => kv);
    kvs.sort((a, b) => Buffer.compare(a.key, b.key));
    if (request.maxCreateRevision > 0) kvs = kvs.filter((kv) => kv.createRevision <= request.maxCreateRevision);
    if (request.sortOrder !== SortOrder.NONE) kvs.sort((a, b) => a.createRevision - b.createRevision);
    if (request.sortOrder === SortOrder.DESCEND) kvs.reverse();
    const count = kvs.length;
    if (request.limit > 0) kvs = kvs.slice(0, request.limit);
    return { ...RangeResponse.empty(), kvs, count };
  }

  #at(revision: number): Map<string, KeyValue> {
    const state = new Map<string, KeyValue>();
    for (const batch of this.log) {
      if (batch.revision > revision) break;
      for (const { type, kv } of batch.events) {
        if (type === 'put') state.set(text(kv.key), kv);
        else state.delete(text(kv.key));
      }
    }
    return state;
  }

  grantLease(id: bigint, ttlSeconds: number): void {
    this.#leases.grant(NO_BATCH, id, ttlSeconds, Math.max(1, this.appliedIndex));
  }

  revokeLease(id: bigint): void {
    if (this.#leases.get(id) === undefined) return;
    this.#deleteKeysOf([id]);
    this.#leases.revoke(NO_BATCH, id);
  }

  #deleteKeysOf(ids: readonly bigint[]): void {
    this.del(...[...this.current].filter(([, kv]) => ids.includes(kv.lease)).map(([key]) => key));
  }

  /** Applies a command as the replicated state machine would. */
  execute(kind: CommandKind, payload: Uint8Array): ApplyResult {
    this.appliedIndex++;
    let error: RpcError | undefined;
    let response: Reply = { kind: 'none' };
    try {
      response = this.#run(kind, payload);
    } catch (e) {
      if (!(e instanceof RpcError)) throw e;
      error = e;
    }
    return { index: this.appliedIndex, term: 1, revision: this.revision, error, response };
  }

  #run(kind: CommandKind, payload: Uint8Array): Reply {
    switch (kind) {
      case CommandKind.put: {
        const r = PutRequest.decode(payload);
        this.#checkLease(r.lease);
        this.put(text(r.key), text(r.value), r.lease);
        return { kind: 'put', put: PutResponse.empty() };
      }
      case CommandKind.deleteRange: {
        const r = DeleteRangeRequest.decode(payload);
        this.del(...[...this.current.keys()].filter((key) => inSpan(key, r)));
        return { kind: 'deleteRange', deleteRange: DeleteRangeResponse.empty() };
      }
      case CommandKind.txn:
        return { kind: 'txn', txn: this.#txn(TxnRequest.decode(payload)) };
      case CommandKind.leaseGrant:
      case CommandKind.leaseGrantExact: {
        const { ID, TTL } = decodeGrant({ kind, payload });
        if (this.#leases.get(ID) !== undefined) throw errors.leaseExists();
        this.grantLease(ID, TTL);
        return { kind: 'leaseGrant', id: ID, ttlSeconds: TTL };
      }
      case CommandKind.leaseRevoke:
      case CommandKind.leaseExpireLives:
      case CommandKind.leaseRegister:
      case CommandKind.leaseRevoking:
      case CommandKind.leaseForget:
      case CommandKind.leaseDrop:
      case CommandKind.leaseDeleteKeys:
      case CommandKind.leaseStub:
      case CommandKind.leaseCut:
      case CommandKind.leaseCheckpoint:
        return runLeaseCommand(this.#leaseState, { kind, payload, origin: 0n, request: 0, revision: 0 });
      default:
        throw new Error(`the fake store does not know command ${kind}`);
    }
  }

  #checkLease(id: bigint): void {
    if (id !== 0n && !this.#leases.accepts(id)) throw errors.leaseNotFound();
  }

  /** Supports only revision compares, and no nested transactions. */
  #txn(request: TxnRequest): TxnResponse {
    const succeeded = request.compare.every((c) => {
      const kv = this.current.get(text(c.key));
      if (c.result !== CompareResult.EQUAL) throw new Error('compare not faked');
      if (c.target === CompareTarget.MOD) return (kv?.modRevision ?? 0) === (c.modRevision ?? 0);
      if (c.target !== CompareTarget.CREATE) throw new Error('compare not faked');
      return (kv?.createRevision ?? 0) === (c.createRevision ?? 0);
    });
    const ops = succeeded ? request.success : request.failure;
    for (const op of ops) if (op.requestPut !== undefined) this.#checkLease(op.requestPut.lease);
    const responses = ops.map((op) => this.#op(op));
    return { ...TxnResponse.empty(), succeeded, responses };
  }

  #op(op: RequestOp): ResponseOp {
    const none = {
      responseRange: undefined,
      responsePut: undefined,
      responseDeleteRange: undefined,
      responseTxn: undefined,
      responseAdd: undefined,
    };
    if (op.requestPut !== undefined) {
      const { key, value, lease } = op.requestPut;
      this.put(text(key), text(value), lease);
      return { ...none, responsePut: PutResponse.empty() };
    }
    if (op.requestDeleteRange !== undefined) {
      this.del(text(op.requestDeleteRange.key));
      return { ...none, responseDeleteRange: DeleteRangeResponse.empty() };
    }
    const kv = this.current.get(text(op.requestRange?.key ?? Buffer.alloc(0)));
    return { ...none, responseRange: { ...RangeResponse.empty(), kvs: kv === undefined ? [] : [kv] } };
  }
}
