// The source side of a key move: a partition's leader finds the next keys that leave it, at the request of
// txn/key-moves.ts. The keys are read ahead, before the partition is prepared, so that writers are blocked only while
// the keys changed since then are reread.

import type { KeyValue } from '../../proto/gen/kv.js';
import type { RoutingTable } from '../../proto/gen/routing.js';
import { DeleteRangeRequest, PutRequest, TxnRequest } from '../../proto/gen/rpc.js';
import { type TxnLeavingInit, TxnMove, type TxnMovingInit } from '../../proto/gen/txn.js';
import { fromName, toName } from '../bytes.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { spansOf } from '../mvcc/eval/request-checks.js';
import { rangeContains } from '../mvcc/format/key-range.js';
import { CommandKind, type MvccEvent, type RevisionEvents, replacedValueBytes } from '../mvcc/state-machine-types.js';
import type { IdempotencyRecordPage } from '../mvcc/tables/idempotency-table.js';
import { checkStamp, stampOf } from '../mvcc/tables/routing-stamp.js';
import { nameIn } from '../mvcc/tables/txn-table.js';
import { type KeyRange, rangesToMove, sourcePartitions } from '../placement/migration/key-move.js';
import { RoutingView } from '../placement/routing/routing-view.js';
import type { Timers } from '../runtime/ports.js';
import { Waiters } from '../runtime/sleep.js';
import { weightOf } from './move-backlog.js';
import { dependsOnMove, type Touched } from './move-throttle.js';

/** The next keys to leave the partition, as of the time of the scan or later. */
interface Found {
  readonly kvs: readonly KeyValue[];
  /** `kvs` contains all leaving keys before this key. Undefined if the scan reached the end. */
  readonly end: Uint8Array | undefined;
  /** The scan stopped at `end` because it hit the limit on scanned keys. */
  readonly isScanLimit?: boolean;
}

/** The pending move, at the step that this replica has applied. */
interface Move {
  readonly view: RoutingView;
  /** The ranges that may still contain keys that must leave. Empty if this partition is not a source. */
  readonly ranges: readonly KeyRange[];
}

const NO_RECORDS: IdempotencyRecordPage = { answers: [], index: 0, isWhole: true, leftBytes: 0 };

interface ReadAhead extends Found {
  /**
   * The routing table at the time of the scan. Keys move in or out only with a new table, which invalidates the scan.
   */
  readonly table: RoutingTable;
  readonly changed: ReadonlySet<string>;
}

export class LeavingKeys {
  readonly #group: Pick<GroupHandle, 'id' | 'store' | 'leadership'>;
  readonly #partitions: number;
  readonly #timers: Pick<Timers, 'after'>;
  #ahead: ReadAhead | undefined;
  /** Keys that have changed since the last read-ahead started. Undefined while changes are not tracked. */
  #changed: Set<string> | undefined;
  #move: Move | undefined;
  /** Callbacks for the next change of the routing table. */
  readonly #waiters = new Waiters();
  /**
   * `#grownBytes` is the net size, with per-key overhead, that writes have added to the keys still to move since the
   * last response to the coordinator. `#addedBytes` is the total growth before that. Used to throttle writers (I6).
   */
  #grownBytes = 0;
  #addedBytes = 0;
  /**
   * Extra scan cost of keys that stay in this partition and were written ahead of the move's cursor since the last
   * response to the coordinator (I6).
   */
  #scanExtra = 0;

  /** `partitions` is the number of partitions in the cluster. */
  constructor(
    group: Pick<GroupHandle, 'id' | 'store' | 'leadership'>,
    partitions: number,
    timers: Pick<Timers, 'after'>,
  ) {
    this.#group = group;
    this.#partitions = partitions;
    this.#timers = timers;
    const { store } = group;
    store.onEvents((events) => this.#onEvents(events));
    // The deleted keys may be announced only after the next page has moved, which would bring them back.
    store.onMassDeletion(() => this.#discardReadAhead());
    store.routing.onChange(() => this.#onRoutingChange());
    store.idempotency.exemptWith((kind, request) => {
      const view = this.#move?.view;
      return view === undefined || dependsOnMove(view, touchedBy(kind, request)) ? 0 : view.table.version;
    });
    this.#onRoutingChange();
  }

  #onRoutingChange(): void {
    const { id, store } = this.#group;
    const { table } = store.routing;
    this.#discardReadAhead();
    this.#move = undefined;
    if (table.moving) {
      const view = new RoutingView(this.#partitions, table);
      this.#move = {
        view,
        ranges: sourcePartitions(table, view.slots, view.next).includes(id) ? rangesToMove(table) : [],
      };
    } else [this.#scanExtra, this.#grownBytes] = [0, 0];
    this.#waiters.wake();
  }

  #onEvents({ events }: RevisionEvents): void {
    const move = this.#move;
    if (move === undefined) return;
    const [changed, ahead] = [this.#changed, this.#ahead];
    if (this.#group.leadership.isLeader) for (const event of events) this.#weigh(move, event);
    if (changed === undefined) return;
    for (const { kv } of events) if (ahead === undefined || isWithin(ahead, kv.key)) changed.add(toName(kv.key));
    if (changed.size > limits.movePageScanKeys) this.#discardReadAhead();
  }

  #weigh({ view, ranges }: Move, event: MvccEvent): void {
    const { type, kv, prev, replaced = prev } = event;
    if (!isAmong(ranges, kv.key)) return;
    const growth = (cost: (kv: KeyValue, valueBytes?: number) => number): number =>
      (type === 'put' ? cost(kv) : 0) - (replaced === undefined ? 0 : cost(replaced, replacedValueBytes(event)));
    if (view.next.partitionOf(kv.key) === this.#group.id) this.#scanExtra += Math.max(0, growth(scanCostOf));
    else this.#grownBytes += growth(weightOf);
  }

  #discardReadAhead(): void {
    this.#changed = undefined;
    this.#ahead = undefined;
  }

  /**
   * Handles a TxnMove request. With a transaction name, the partition is prepared and the response is a page of keys.
   * Without one, this reads ahead and returns only the leases of those keys.
   */
  async answer(body: Uint8Array): Promise<TxnMovingInit> {
    const query = TxnMove.decode(body);
    if (query.name === undefined) await this.#waitForStep(query.plannedOn?.step ?? 0);
    const move = this.#move;
    if (move === undefined) throw errors.txnEnded();
    return query.name === undefined ? this.#readAhead(move, query) : this.#prepared(move, query);
  }

  /** The next page of a standby, which needs no lock because its caller is the only writer. */
  async unlocked(body: Uint8Array): Promise<TxnMovingInit> {
    const query = TxnMove.decode(body);
    const move = this.#move;
    if (move === undefined) throw errors.stalePlan();
    checkStamp(query.plannedOn, move.view.table, 0);
    return this.#page(move.view, await this.#read(move, query), query);
  }

  /**
   * Waits briefly for this replica to apply `step` of the key move. When steps follow each other closely, the previous
   * one may not be applied yet, and its keys would be read again.
   */
  async #waitForStep(step: number): Promise<void> {
    if ((this.#move?.view.table.step ?? step) >= step) return;
    await this.#waiters.wait(this.#timers, limits.txnPrepareTimeoutMsMin);
  }

  async #readAhead(move: Move, query: TxnMove): Promise<TxnMovingInit> {
    const { view } = move;
    const { store } = this.#group;
    const changed = new Set<string>();
    this.#ahead = undefined;
    this.#changed = changed;
    const found = await this.#read(move, query);
    if (this.#changed === changed) this.#ahead = { ...found, table: view.table, changed };
    const keys = found.kvs.flatMap(({ key, lease }) =>
      lease !== 0n && store.hasLeaseKey(lease, key) ? [{ kv: { lease }, to: view.next.partitionOf(key) }] : [],
    );
    return { keys, isLast: true };
  }

  async #prepared(move: Move, query: TxnMove): Promise<TxnMovingInit> {
    const { view } = move;
    const { store } = this.#group;
    const { term } = this.#group.leadership;
    const isPrepared = (): boolean => store.txns.isPrepared(nameIn(query));
    if (!isPrepared()) throw errors.txnEnded();
    const { answers, index, isWhole, leftBytes } = this.#records(move, query, term);
    const found = await this.#find(move, query);
    // The transaction may have committed or aborted during the read.
    if (!isPrepared()) throw errors.txnEnded();
    this.#addedBytes += Math.max(0, Math.ceil(this.#grownBytes));
    this.#grownBytes = 0;
    return {
      ...this.#page(view, found, query),
      stamp: stampOf(view.table, term),
      revision: store.revision,
      addedBytes: this.#addedBytes,
      answers,
      answersIndex: index,
      moreAnswers: !isWhole,
      answersLeftBytes: leftBytes,
    };
  }

  /**
   * Finds the next keys to move, from the read-ahead if possible. If writers add keys that stay here about as fast as
   * the move scans past them, it scans again with a higher limit while the writers are blocked, so that the move still
   * advances (I6).
   */
  async #find(move: Move, query: TxnMove): Promise<Found> {
    const [ahead, extra] = [this.#ahead, Math.min(2 * this.#scanExtra, limits.movePageScanExtraKeysMax)];
    this.#scanExtra = 0;
    const isEnough = ahead?.isScanLimit !== true || extra <= limits.movePageScanKeys;
    return ahead?.table === move.view.table && isEnough
      ? this.#current(move, ahead, query)
      : this.#read(move, query, extra);
  }

  /**
   * I4: the next idempotency records to copy. The caller's position in them is valid only in the term in which this
   * replica reported it.
   */
  #records({ view, ranges }: Move, query: TxnMove, term: number): IdempotencyRecordPage {
    if (ranges.length === 0) return NO_RECORDS;
    const { table, slots, next } = view;
    const bytesMax = limits.idempotencyPageBytes / sourcePartitions(table, slots, next).length;
    const after = query.answersTerm === term ? query.answersAfter : 0;
    return this.#group.store.idempotency.since(after, table.version, bytesMax);
  }

  async #read({ view, ranges }: Move, query: TxnMove, extra = 0): Promise<Found> {
    const { id, store } = this.#group;
    const kvs: KeyValue[] = [];
    const costMax = limits.movePageScanKeys + extra;
    // About half of the keys stay in a split.
    const batchKeys = Math.min(2 * keysMaxOf(query), limits.rangeBatchKeys);
    let [cost, bytes] = [0, 0];
    for (const range of ranges) {
      for await (const batch of store.keys(range.key, range.end, batchKeys)) {
        for (const kv of batch) {
          if (isFull(query, kvs.length, bytes)) return { kvs, end: kv.key };
          if (cost >= costMax) return { kvs, end: kv.key, isScanLimit: true };
          cost += scanCostOf(kv);
          if (view.next.partitionOf(kv.key) === id) continue;
          kvs.push(kv);
          bytes += sizeOf(kv);
        }
      }
    }
    return { kvs, end: undefined };
  }

  /** Updates the read-ahead with the keys that have changed since. Reads no more of them than fit in a page. */
  #current({ view, ranges }: Move, ahead: ReadAhead, query: TxnMove): Found {
    const { kvs, end, changed } = ahead;
    if (changed.size === 0) return ahead;
    const { id, store } = this.#group;
    const isAmongThem = (key: Uint8Array): boolean =>
      (end === undefined || Buffer.compare(key, end) < 0) && isAmong(ranges, key) && view.next.partitionOf(key) !== id;
    const read = new Map(kvs.map((kv) => [toName(kv.key), kv]));
    const names = new Set([...read.keys(), ...[...changed].filter((name) => isAmongThem(fromName(name)))]);
    const page: KeyValue[] = [];
    let bytes = 0;
    for (const name of [...names].sort()) {
      if (isFull(query, page.length, bytes)) return { kvs: page, end: fromName(name) };
      const kv = changed.has(name) ? store.current(name)?.kv : read.get(name);
      if (kv === undefined) continue;
      page.push(kv);
      bytes += sizeOf(kv);
    }
    return { ...ahead, kvs: page };
  }

  #page({ next }: RoutingView, { kvs, end, isScanLimit = false }: Found, query: TxnMove): TxnMovingInit {
    const { store } = this.#group;
    const { bytesMax } = query;
    const keys: TxnLeavingInit[] = [];
    let bytes = 0;
    for (const kv of kvs) {
      const size = sizeOf(kv);
      if (isFull(query, keys.length, bytes)) return { keys, end: kv.key };
      if (bytesMax > 0 && bytes + size > bytesMax) return { keys, end: kv.key, isLarger: keys.length === 0 };
      const { key, lease } = kv;
      keys.push({ kv, to: next.partitionOf(key), isLoose: lease !== 0n && !store.hasLeaseKey(lease, key) });
      bytes += size;
    }
    return end === undefined ? { keys, isLast: true } : { keys, end, isScanLimit };
  }
}

/** Whether `key` is in the range that was read ahead. Changes to other keys need not be tracked. */
const isWithin = ({ table, end }: ReadAhead, key: Uint8Array): boolean =>
  Buffer.compare(key, table.moved) >= 0 && (end === undefined || Buffer.compare(key, end) < 0);

const sizeOf = ({ key, value }: KeyValue): number => key.length + value.length;

const isAmong = (ranges: readonly KeyRange[], key: Uint8Array): boolean =>
  ranges.some((range) => rangeContains(range.key, range.end, key));

/**
 * The cost of scanning a key, counted in keys. A large value counts as several, because a scan of a thousand of them
 * would make the request time out.
 */
const scanCostOf = ({ key, value }: KeyValue, valueBytes = value.length): number =>
  1 + Math.floor((key.length + valueBytes) / limits.moveScanBytesPerKey);

function touchedBy(kind: CommandKind, request: Uint8Array): readonly Touched[] {
  if (kind === CommandKind.put) return [PutRequest.decode(request)];
  return kind === CommandKind.txn ? spansOf(TxnRequest.decode(request)) : [DeleteRangeRequest.decode(request)];
}

/** The maximum number of keys to move in one step. 0 leaves it to this member. */
const keysMaxOf = ({ keysMax }: TxnMove): number => Math.min(keysMax || limits.movePageKeys, limits.movePageKeys);

const isFull = (query: TxnMove, keys: number, bytes: number): boolean =>
  keys >= keysMaxOf(query) || bytes >= Math.min(query.bytesMax || limits.movePageBytes, limits.movePageBytes);
