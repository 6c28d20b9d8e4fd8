// At a partition's leader, while a change of routing moves keys: the next ones that leave it (txn/key-moves.ts asks). They are read
// before the partition is prepared, so that writers wait only for what has changed since.

import type { KeyValue } from '../../proto/gen/kv.js';
import type { RoutingTable } from '../../proto/gen/routing.js';
import { type TxnLeavingInit, TxnMove, type TxnMovingInit } from '../../proto/gen/txn.js';
import { fromName, toName } from '../bytes.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/types.js';
import { rangeContains } from '../mvcc/key-range.js';
import { stampOf } from '../mvcc/routing-stamp.js';
import { nameIn } from '../mvcc/txn-table.js';
import type { RevisionEvents } from '../mvcc/types.js';
import { givers, rangesToMove } from '../placement/key-move.js';
import { RoutingView } from '../placement/routing-view.js';

/** The next keys that leave, as they were when they were read, or later. */
interface Found {
  readonly kvs: readonly KeyValue[];
  /** All that leave and lie before it are here. Undefined: no key is behind them. */
  readonly end: Uint8Array | undefined;
}

interface Ahead extends Found {
  /** Keys come and go with another one only. */
  readonly table: RoutingTable;
  readonly changed: ReadonlySet<string>;
}

export class LeavingKeys {
  readonly #group: Pick<GroupHandle, 'id' | 'store' | 'leadership'>;
  readonly #partitions: number;
  #ahead: Ahead | undefined;
  /** Names of those keys that have changed since the last reading began. Undefined: nobody needs to know. */
  #changed: Set<string> | undefined;

  /** `partitions`: how many there are. */
  constructor(group: Pick<GroupHandle, 'id' | 'store' | 'leadership'>, partitions: number) {
    this.#group = group;
    this.#partitions = partitions;
    group.store.onEvents((events) => this.#follow(events));
    group.store.routing.onChange(() => this.#forget());
  }

  #follow({ events }: RevisionEvents): void {
    const [changed, ahead] = [this.#changed, this.#ahead];
    if (changed === undefined) return;
    for (const { kv } of events) if (ahead === undefined || isWithin(ahead, kv.key)) changed.add(toName(kv.key));
    if (changed.size > limits.movePageLooked) this.#forget();
  }

  #forget(): void {
    this.#changed = undefined;
    this.#ahead = undefined;
  }

  /** Under a name the partition is prepared, so that what is found stays as it is. Without: only what leases the keys have. */
  async answer(body: Uint8Array): Promise<TxnMovingInit> {
    const asked = TxnMove.decode(body);
    const { table } = this.#group.store.routing;
    if (!table.moving) throw errors.txnOver();
    const view = new RoutingView(this.#partitions, table);
    return asked.name === undefined ? this.#lookAhead(view, asked) : this.#prepared(view, asked);
  }

  async #lookAhead(view: RoutingView, asked: TxnMove): Promise<TxnMovingInit> {
    const { store } = this.#group;
    const changed = new Set<string>();
    this.#ahead = undefined;
    this.#changed = changed;
    const found = await this.#read(view, asked);
    if (this.#changed === changed) this.#ahead = { ...found, table: view.table, changed };
    const keys = found.kvs.flatMap(({ key, lease }) =>
      lease !== 0n && store.hasLeaseKey(lease, key) ? [{ kv: { lease }, to: view.next.partitionOf(key) }] : [],
    );
    return { keys, isLast: true };
  }

  async #prepared(view: RoutingView, asked: TxnMove): Promise<TxnMovingInit> {
    const { store } = this.#group;
    const isPrepared = (): boolean => store.txns.isPrepared(nameIn(asked));
    if (!isPrepared()) throw errors.txnOver();
    const { answers, index, isWhole } = store.answers.since(
      asked.answersAfter,
      view.table.version,
      limits.movePageAnswersBytes / this.#partitions,
    );
    const found = this.#ahead?.table === view.table ? this.#current(view, this.#ahead) : await this.#read(view, asked);
    // The outcome may have come while this read.
    if (!isPrepared()) throw errors.txnOver();
    const page = this.#page(view, found, asked);
    const stamp = stampOf(view.table, this.#group.leadership.term);
    return { ...page, stamp, revision: store.revision, answers, answersIndex: index, moreAnswers: !isWhole };
  }

  async #read({ table, slots, next }: RoutingView, asked: TxnMove): Promise<Found> {
    const { id, store } = this.#group;
    const kvs: KeyValue[] = [];
    if (!givers(table, slots, next).includes(id)) return { kvs, end: undefined };
    let [looked, bytes] = [0, 0];
    for (const range of rangesToMove(table)) {
      // Of a split every other key stays.
      for await (const batch of store.keys(range.key, range.end, 2 * keysMaxOf(asked))) {
        for (const kv of batch) {
          if (isFull(asked, kvs.length, bytes) || looked >= limits.movePageLooked) return { kvs, end: kv.key };
          looked++;
          if (next.partitionOf(kv.key) === id) continue;
          kvs.push(kv);
          bytes += sizeOf(kv);
        }
      }
    }
    return { kvs, end: undefined };
  }

  /** What was read ahead, as it is now. */
  #current({ table, next }: RoutingView, { kvs, end, changed }: Ahead): Found {
    if (changed.size === 0) return { kvs, end };
    const { id, store } = this.#group;
    const ranges = rangesToMove(table);
    const isAmongThem = (key: Uint8Array): boolean =>
      (end === undefined || Buffer.compare(key, end) < 0) &&
      ranges.some((range) => rangeContains(range.key, range.end, key)) &&
      next.partitionOf(key) !== id;
    const newer = [...changed].flatMap((name) => {
      const kv = isAmongThem(fromName(name)) ? store.current(name)?.kv : undefined;
      return kv ?? [];
    });
    const all = [...kvs.filter(({ key }) => !changed.has(toName(key))), ...newer];
    return { kvs: all.sort((a, b) => Buffer.compare(a.key, b.key)), end };
  }

  #page({ next }: RoutingView, { kvs, end }: Found, asked: TxnMove): TxnMovingInit {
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
    return end === undefined ? { keys, isLast: true } : { keys, end };
  }
}

/** Others may change as often as they like. */
const isWithin = ({ table, end }: Ahead, key: Uint8Array): boolean =>
  Buffer.compare(key, table.moved) >= 0 && (end === undefined || Buffer.compare(key, end) < 0);

const sizeOf = ({ key, value }: KeyValue): number => key.length + value.length;

/** Coordinators of earlier releases do not tell. */
const keysMaxOf = ({ keysMax }: TxnMove): number => Math.min(keysMax || limits.movePageKeys, limits.movePageKeys);

const isFull = (asked: TxnMove, keys: number, bytes: number): boolean =>
  keys >= keysMaxOf(asked) || bytes >= limits.movePageBytes;
