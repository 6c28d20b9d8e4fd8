// At a partition's leader, while a change of routing moves keys: the next ones that leave it (txn/key-moves.ts asks). They are read
// before the partition is prepared, so that writers wait only for what has changed since.

import type { KeyValue } from '../../proto/gen/kv.js';
import type { RoutingTable } from '../../proto/gen/routing.js';
import { DeleteRangeRequest, PutRequest, TxnRequest } from '../../proto/gen/rpc.js';
import { type TxnLeavingInit, TxnMove, type TxnMovingInit } from '../../proto/gen/txn.js';
import { fromName, toName } from '../bytes.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/types.js';
import { spansOf } from '../mvcc/eval/request-checks.js';
import { rangeContains } from '../mvcc/format/key-range.js';
import type { AnswersSince } from '../mvcc/tables/idempotency-table.js';
import { stampOf } from '../mvcc/tables/routing-stamp.js';
import { nameIn } from '../mvcc/tables/txn-table.js';
import { CommandKind, type MvccEvent, type RevisionEvents } from '../mvcc/types.js';
import { type KeyRange, rangesToMove, sourcePartitions } from '../placement/migration/key-move.js';
import { RoutingView } from '../placement/routing/routing-view.js';
import type { Timers } from '../runtime/ports.js';
import { weightOf } from './move-backlog.js';
import { dependsOnMove, type Touched } from './move-throttle.js';

/** The next keys that leave, as they were when they were read, or later. */
interface Found {
  readonly kvs: readonly KeyValue[];
  /** All that leave and lie before it are here. Undefined: no key is behind them. */
  readonly end: Uint8Array | undefined;
  /** The scan ended at `end` because it had passed as many keys as it may. */
  readonly isScanLimit?: boolean;
}

/** The pending move, at the step that this replica has applied. */
interface Move {
  readonly view: RoutingView;
  /** Where keys of this partition may still have to leave. Empty: it gives none away. */
  readonly ranges: readonly KeyRange[];
}

const SCAN_BYTES_PER_KEY = 16 * 1024;
const NO_RECORDS: AnswersSince = { answers: [], index: 0, isWhole: true, leftBytes: 0 };

interface Ahead extends Found {
  /** Keys come and go with another one only. */
  readonly table: RoutingTable;
  readonly changed: ReadonlySet<string>;
}

export class LeavingKeys {
  readonly #group: Pick<GroupHandle, 'id' | 'store' | 'leadership'>;
  readonly #partitions: number;
  readonly #timers: Pick<Timers, 'after'>;
  #ahead: Ahead | undefined;
  /** Names of those keys that have changed since the last reading began. Undefined: nobody needs to know. */
  #changed: Set<string> | undefined;
  #move: Move | undefined;
  /** Called at the next change of the table. */
  readonly #waiting = new Set<() => void>();
  /** I6: by how much writes have changed the weight of the leaving keys since the last response, and the growth before that. */
  #grownBytes = 0;
  #addedBytes = 0;
  /** I6: scan cost of the staying keys that were written ahead of the cursor since the last response. */
  #scanExtra = 0;

  /** `partitions`: how many there are. */
  constructor(
    group: Pick<GroupHandle, 'id' | 'store' | 'leadership'>,
    partitions: number,
    timers: Pick<Timers, 'after'>,
  ) {
    this.#group = group;
    this.#partitions = partitions;
    this.#timers = timers;
    const { store } = group;
    store.onEvents((events) => this.#follow(events));
    store.routing.onChange(() => this.#routed());
    store.answers.exemptWith((kind, request) => {
      const view = this.#move?.view;
      return view === undefined || dependsOnMove(view, touchedBy(kind, request)) ? 0 : view.table.version;
    });
    this.#routed();
  }

  #routed(): void {
    const { id, store } = this.#group;
    const { table } = store.routing;
    this.#forget();
    this.#move = undefined;
    if (table.moving) {
      const view = new RoutingView(this.#partitions, table);
      this.#move = {
        view,
        ranges: sourcePartitions(table, view.slots, view.next).includes(id) ? rangesToMove(table) : [],
      };
    } else [this.#scanExtra, this.#grownBytes] = [0, 0];
    for (const wake of [...this.#waiting]) wake();
  }

  #follow({ events }: RevisionEvents): void {
    const [move, changed, ahead] = [this.#move, this.#changed, this.#ahead];
    if (move === undefined) return;
    if (this.#group.leadership.isLeader) for (const event of events) this.#weigh(move, event);
    if (changed === undefined) return;
    for (const { kv } of events) if (ahead === undefined || isWithin(ahead, kv.key)) changed.add(toName(kv.key));
    if (changed.size > limits.movePageLooked) this.#forget();
  }

  #weigh({ view, ranges }: Move, { type, kv, prev }: MvccEvent): void {
    if (!isAmong(ranges, kv.key)) return;
    const growth = (cost: (kv: KeyValue) => number): number =>
      (type === 'put' ? cost(kv) : 0) - (prev === undefined ? 0 : cost(prev));
    if (view.next.partitionOf(kv.key) === this.#group.id) this.#scanExtra += Math.max(0, growth(scanCostOf));
    else this.#grownBytes += growth(weightOf);
  }

  #forget(): void {
    this.#changed = undefined;
    this.#ahead = undefined;
  }

  /** Under a name the partition is prepared, so that what is found stays as it is. Without: only what leases the keys have. */
  async answer(body: Uint8Array): Promise<TxnMovingInit> {
    const asked = TxnMove.decode(body);
    if (asked.name === undefined) await this.#reach(asked.plannedOn?.step ?? 0);
    const move = this.#move;
    if (move === undefined) throw errors.txnOver();
    return asked.name === undefined ? this.#lookAhead(move, asked) : this.#prepared(move, asked);
  }

  /** Without a pause between pages the previous one may not be applied here yet, and its keys would be read again. */
  async #reach(step: number): Promise<void> {
    if ((this.#move?.view.table.step ?? step) >= step) return;
    await new Promise<void>((resolve) => {
      const wake = (): void => {
        timer.cancel();
        this.#waiting.delete(wake);
        resolve();
      };
      const timer = this.#timers.after(limits.txnPatienceMs, wake);
      this.#waiting.add(wake);
    });
  }

  async #lookAhead(move: Move, asked: TxnMove): Promise<TxnMovingInit> {
    const { view } = move;
    const { store } = this.#group;
    const changed = new Set<string>();
    this.#ahead = undefined;
    this.#changed = changed;
    const found = await this.#read(move, asked);
    if (this.#changed === changed) this.#ahead = { ...found, table: view.table, changed };
    const keys = found.kvs.flatMap(({ key, lease }) =>
      lease !== 0n && store.hasLeaseKey(lease, key) ? [{ kv: { lease }, to: view.next.partitionOf(key) }] : [],
    );
    return { keys, isLast: true };
  }

  async #prepared(move: Move, asked: TxnMove): Promise<TxnMovingInit> {
    const { view } = move;
    const { store } = this.#group;
    const { term } = this.#group.leadership;
    const isPrepared = (): boolean => store.txns.isPrepared(nameIn(asked));
    if (!isPrepared()) throw errors.txnOver();
    const { answers, index, isWhole, leftBytes } = this.#records(move, asked, term);
    const found = await this.#find(move, asked);
    // The outcome may have come while this read.
    if (!isPrepared()) throw errors.txnOver();
    this.#addedBytes += Math.max(0, Math.ceil(this.#grownBytes));
    this.#grownBytes = 0;
    return {
      ...this.#page(view, found, asked),
      stamp: stampOf(view.table, term),
      revision: store.revision,
      addedBytes: this.#addedBytes,
      answers,
      answersIndex: index,
      moreAnswers: !isWhole,
      answersLeftBytes: leftBytes,
    };
  }

  /** I6: if writers create staying keys about as fast as pages scan them, the scan passes twice as many, while the writers wait. */
  async #find(move: Move, asked: TxnMove): Promise<Found> {
    const [ahead, extra] = [this.#ahead, Math.min(2 * this.#scanExtra, limits.movePageLookedExtraMax)];
    this.#scanExtra = 0;
    const isEnough = ahead?.isScanLimit !== true || extra <= limits.movePageLooked;
    return ahead?.table === move.view.table && isEnough ? this.#current(move, ahead) : this.#read(move, asked, extra);
  }

  /** I4. A position among the records is valid only in the term in which this replica reported it. */
  #records({ view, ranges }: Move, asked: TxnMove, term: number): AnswersSince {
    if (ranges.length === 0) return NO_RECORDS;
    const { table, slots, next } = view;
    const bytesMax = limits.movePageAnswersBytes / sourcePartitions(table, slots, next).length;
    const byCaller = asked.plannedOn === undefined;
    const after = byCaller || asked.answersTerm === term ? asked.answersAfter : 0;
    return this.#group.store.answers.since(after, table.version, bytesMax, byCaller);
  }

  async #read({ view, ranges }: Move, asked: TxnMove, extra = 0): Promise<Found> {
    const { id, store } = this.#group;
    const kvs: KeyValue[] = [];
    const costMax = limits.movePageLooked + extra;
    let [cost, bytes] = [0, 0];
    for (const range of ranges) {
      // Of a split every other key stays.
      for await (const batch of store.keys(range.key, range.end, 2 * keysMaxOf(asked))) {
        for (const kv of batch) {
          if (isFull(asked, kvs.length, bytes)) return { kvs, end: kv.key };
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

  /** What was read ahead, as it is now. */
  #current({ view, ranges }: Move, ahead: Ahead): Found {
    const { kvs, end, changed } = ahead;
    if (changed.size === 0) return ahead;
    const { id, store } = this.#group;
    const isAmongThem = (key: Uint8Array): boolean =>
      (end === undefined || Buffer.compare(key, end) < 0) && isAmong(ranges, key) && view.next.partitionOf(key) !== id;
    const newer = [...changed].flatMap((name) => {
      const kv = isAmongThem(fromName(name)) ? store.current(name)?.kv : undefined;
      return kv ?? [];
    });
    const all = [...kvs.filter(({ key }) => !changed.has(toName(key))), ...newer];
    return { ...ahead, kvs: all.sort((a, b) => Buffer.compare(a.key, b.key)) };
  }

  #page({ next }: RoutingView, { kvs, end, isScanLimit = false }: Found, asked: TxnMove): TxnMovingInit {
    const { store } = this.#group;
    const { bytesMax } = asked;
    const keys: TxnLeavingInit[] = [];
    let bytes = 0;
    for (const kv of kvs) {
      const size = sizeOf(kv);
      if (isFull(asked, keys.length, bytes)) return { keys, end: kv.key };
      if (bytesMax > 0 && bytes + size > bytesMax) return { keys, end: kv.key, isLarger: keys.length === 0 };
      const { key, lease } = kv;
      keys.push({ kv, to: next.partitionOf(key), isLoose: lease !== 0n && !store.hasLeaseKey(lease, key) });
      bytes += size;
    }
    return end === undefined ? { keys, isLast: true } : { keys, end, isScanLimit };
  }
}

/** Others may change as often as they like. */
const isWithin = ({ table, end }: Ahead, key: Uint8Array): boolean =>
  Buffer.compare(key, table.moved) >= 0 && (end === undefined || Buffer.compare(key, end) < 0);

const sizeOf = ({ key, value }: KeyValue): number => key.length + value.length;

const isAmong = (ranges: readonly KeyRange[], key: Uint8Array): boolean =>
  ranges.some((range) => rangeContains(range.key, range.end, key));

/** A large value counts as several keys: a scan of a thousand of them would outlast the request. */
const scanCostOf = (kv: KeyValue): number => 1 + Math.floor(sizeOf(kv) / SCAN_BYTES_PER_KEY);

function touchedBy(kind: CommandKind, request: Uint8Array): readonly Touched[] {
  if (kind === CommandKind.put) return [PutRequest.decode(request)];
  return kind === CommandKind.txn ? spansOf(TxnRequest.decode(request)) : [DeleteRangeRequest.decode(request)];
}

/** Coordinators of earlier releases do not tell. */
const keysMaxOf = ({ keysMax }: TxnMove): number => Math.min(keysMax || limits.movePageKeys, limits.movePageKeys);

const isFull = (asked: TxnMove, keys: number, bytes: number): boolean =>
  keys >= keysMaxOf(asked) || bytes >= limits.movePageBytes;
