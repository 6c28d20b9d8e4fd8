// Transactions over partitions that wait for their turn at the coordinator.

import type { DecidedAnswer, WriteId } from '../../proto/gen/answers.js';
import type { RoutingStamp, RoutingTable } from '../../proto/gen/routing.js';
import { TxnRequest } from '../../proto/gen/rpc.js';
import type { TxnAnswer, TxnChange, TxnExecute, TxnName } from '../../proto/gen/txn.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import { type AnswersOfGroup, belongsToOther, fingerprintOf } from '../mvcc/tables/idempotency-table.js';
import { CommandKind } from '../mvcc/types.js';
import type { Clock } from '../runtime/ports.js';
import { revisionNamed } from './evaluation.js';

/** What tells it from all others, and from another request under the same name. */
export interface OnceId {
  readonly id: WriteId;
  readonly fingerprint: number;
  /** As the client sent it. */
  readonly request: Uint8Array;
}

/** `revision`: that of its changes, on its way. Resolves to what is decided; undefined: nothing. */
export type Work = (name: TxnName, revision: Promise<number>) => Promise<Decided | undefined>;

/** What a batch comes to. */
export interface Decided {
  /** Changes, by partition. */
  readonly parts: ReadonlyMap<number, readonly TxnChange[]>;
  /** Of the last change. */
  readonly revision: number;
  readonly leases?: Uint8Array;
  readonly answers?: readonly DecidedAnswer[];
  /** By which keys lie from that revision on. */
  readonly route?: RoutingTable;
  /** H9: the table that `route` replaces. */
  readonly plannedOn?: RoutingStamp | undefined;
  /** U6: the decision is rejected unless the system group's fence is below this. */
  readonly fenceBelow?: number;
  /** Answers to writes whose keys may come to other partitions. */
  readonly copied?: readonly DecidedAnswer[];
}

export interface WaitingTxn {
  readonly request: TxnRequest;
  /** Lives of leases that end: then there is no request. */
  readonly leases: Uint8Array;
  /** Of one that may be repeated. */
  readonly once: OnceId | undefined;
  /** Instead of a request: what is done alone, when its partitions are prepared. */
  readonly work?: Work;
  /** All partitions that it touches. */
  readonly groups: readonly number[];
  /** Of the table by which its sender attached its leases. 0: not known. */
  readonly routingRank?: number;
  /** U6: under which the request was authorized. */
  readonly fence?: number;
  /** What comes after the first of these two is of no effect. */
  answer(answer: TxnAnswer): void;
  fail(error: Error): void;
}

interface Item extends WaitingTxn {
  readonly bytes: number;
  readonly deadlineMs: number;
  /** Not decided together with others. */
  readonly isAlone: boolean;
}

export class WaitingTxns {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  #items: Item[] = [];
  #bytes = 0;

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** Rejects with tooManyRequests, or with what the coordinator says. */
  add({ request, leases, groups, waitMs, once: id, routingRank, fence }: TxnExecute): Promise<TxnAnswer> {
    const bytes = request.length + leases.length;
    if (this.#items.length >= limits.txnsWaitingMax || this.#bytes + bytes > limits.txnsWaitingBytesMax) {
      return Promise.reject(errors.tooManyRequests());
    }
    const decoded = TxnRequest.decode(request);
    return new Promise((answer, fail) => {
      this.#put({
        request: decoded,
        leases,
        once: id && { id, fingerprint: fingerprintOf(CommandKind.txn, request), request },
        groups,
        routingRank,
        fence,
        answer,
        fail,
        bytes,
        deadlineMs: this.#clock.monotonicMs() + waitMs,
        // What a client names may be the revision of a transaction decided with it, whose changes are in no history yet.
        isAlone: revisionNamed(decoded) > 0,
      });
    });
  }

  /** As `add`, but it is the next to be taken: no queue of transactions keeps a move waiting (I6). */
  addWork(groups: readonly number[], work: Work, waitMs: number): Promise<TxnAnswer> {
    return new Promise((answer, fail) => {
      const deadlineMs = this.#clock.monotonicMs() + waitMs;
      const nothing = { request: TxnRequest.empty(), leases: Buffer.alloc(0), once: undefined, bytes: 0 };
      this.#items.unshift({ ...nothing, work, groups, answer, fail, deadlineMs, isAlone: true });
    });
  }

  #put(item: Item): void {
    this.#items.push(item);
    this.#bytes += item.bytes;
  }

  /** Those that are decided together next, the oldest first. Empty: none of those that wait can be. */
  take(isLeftOut: (group: number) => boolean): WaitingTxn[] {
    const now = this.#clock.monotonicMs();
    const taken: Item[] = [];
    const waiting = this.#items;
    this.#items = [];
    this.#bytes = 0;
    for (const item of waiting) {
      // Whoever asked has given up.
      if (item.deadlineMs <= now) item.fail(errors.timeout());
      else if (joins(taken, item) && !item.groups.some(isLeftOut)) taken.push(item);
      else this.#put(item);
    }
    return taken;
  }

  /** Of those taken last: nothing has happened, they are the next. */
  putBack(txns: readonly WaitingTxn[]): void {
    const later = this.#items;
    this.#items = [];
    this.#bytes = 0;
    for (const item of [...(txns as readonly Item[]), ...later]) this.#put(item);
  }

  clear(error: Error): void {
    for (const item of this.#items) item.fail(error);
    this.#items = [];
    this.#bytes = 0;
  }
}

/** Leases end with other leases, by a decision of another form than that of requests. */
function joins(taken: readonly Item[], item: Item): boolean {
  const [first] = taken;
  if (first === undefined) return true;
  const isAlike = first.leases.length > 0 === item.leases.length > 0;
  return isAlike && !first.isAlone && !item.isAlone && taken.length < limits.txnsTogetherMax;
}

interface Running {
  readonly id: WriteId;
  readonly fingerprint: number;
  readonly answer: Promise<TxnAnswer>;
}

/** Those that may be repeated (section G of docs/design/rules.md), in one term of the coordinator. */
export class Attempts {
  readonly #answers: AnswersOfGroup;
  /** By idempotency key, which several users may use at once. */
  readonly #running = new Map<string, Set<Running>>();

  constructor(answers: AnswersOfGroup) {
    this.#answers = answers;
  }

  /** G2: joins the attempt that is under way; of former leaderships, the state knows all that has happened. */
  run(asked: TxnExecute, execute: () => Promise<TxnAnswer>): Promise<TxnAnswer> {
    const { once: id, request } = asked;
    if (id === undefined) return execute();
    const known = this.#answers.find(id, CommandKind.txn, request);
    if (known !== undefined) return Promise.resolve({ response: known.response, revision: known.revision });
    const name = `${id.number}${id.name}`;
    const fingerprint = fingerprintOf(CommandKind.txn, request);
    const all = this.#running.get(name) ?? new Set();
    const rivals = [...all].filter((other) => !(id.isolated && belongsToOther(other.id, id)));
    const same = rivals.find((other) => other.fingerprint === fingerprint && !belongsToOther(other.id, id));
    if (same !== undefined) return same.answer;
    if (rivals.length > 0) throw errors.idempotencyKeyReused();
    this.#answers.checkRoomFor(id);
    const answer = execute().finally(() => {
      all.delete(running);
      if (all.size === 0) this.#running.delete(name);
    });
    const running: Running = { id, fingerprint, answer };
    this.#running.set(name, all.add(running));
    return answer;
  }
}
