// Shows a client's writes to its transactions, which look among them for the cause of a conflict (writes-beside.ts).

import {
  type DeleteRangeRequestInit,
  KVService,
  type PutRequestInit,
  type RequestOpInit,
  type ResponseOp,
  type TxnRequestInit,
  type TxnResponse,
} from '../../../proto/gen/rpc.js';
import { nameOf } from '../base/bytes.js';
import { CallScope } from '../base/call-scope.js';
import type { CallOptions } from './options.js';
import { onlyReads } from './requests.js';

/** An attempt during which the client sends more writes than this sees only the latest. */
const RECENT_MAX = 512;
const NO_KEY = new Uint8Array();

/** A put or an add, or the deletion of the keys from `from` up to `to`. Keys are given as the `nameOf` what is stored. */
export interface Change {
  readonly from: string;
  /** As in a request: empty for one key, and a zero byte for all that follow. */
  readonly to: string;
  readonly isDeletion: boolean;
}

export const affects = ({ from, to }: Change, name: string): boolean =>
  to === '' ? name === from : from <= name && (to === '\0' || name < to);

/** The changes of an operation. Without a response, those of both branches of each transaction. */
function changesOf(operation: RequestOpInit, response: Partial<ResponseOp> | undefined): Change[] {
  const { requestPut, requestAdd, requestDeleteRange: range, requestTxn } = operation;
  if (requestTxn !== undefined) {
    const { success = [], failure = [] } = requestTxn;
    const result = response?.responseTxn;
    const taken = result === undefined ? [...success, ...failure] : result.succeeded ? success : failure;
    return taken.flatMap((one, i) => changesOf(one, result?.responses[i]));
  }
  const key = (requestPut ?? requestAdd ?? range)?.key;
  if (key === undefined || response?.responseDeleteRange?.deleted === 0) return [];
  return [{ from: nameOf(key), to: nameOf(range?.rangeEnd ?? NO_KEY), isDeletion: range !== undefined }];
}

/** A transaction with the same comparisons, which reads where `request` writes. */
function withoutWrites({ compare, success = [], failure = [] }: TxnRequestInit): TxnRequestInit {
  const asRead = ({ requestTxn, requestPut, requestAdd, requestDeleteRange, requestRange }: RequestOpInit) =>
    requestTxn === undefined
      ? {
          requestRange: { key: (requestPut ?? requestAdd ?? requestDeleteRange ?? requestRange)?.key, countOnly: true },
        }
      : { requestTxn: withoutWrites(requestTxn) };
  return { compare, success: success.map(asRead), failure: failure.map(asRead) };
}

/** Undefined unless the request may change keys. */
function operationOf(path: string, request: unknown): RequestOpInit | undefined {
  if (path === KVService.put.path) return { requestPut: request as PutRequestInit };
  if (path === KVService.deleteRange.path) return { requestDeleteRange: request as DeleteRangeRequestInit };
  const isWritingTxn = path === KVService.txn.path && !onlyReads(request as TxnRequestInit);
  return isWritingTxn ? { requestTxn: request as TxnRequestInit } : undefined;
}

/** Sends a transaction that only reads. */
type Read = (request: TxnRequestInit, options: CallOptions) => Promise<TxnResponse>;

export class SentWrite {
  /** Undefined until the response has arrived, and if there is none. */
  revision: number | undefined;
  readonly #read: Read;
  /** Dropped when the request ends, so that its values are not kept. */
  #operation: RequestOpInit | undefined;
  #changes: readonly Change[] = [];
  #onEnd: (() => void)[] | undefined;

  constructor(read: Read, operation: RequestOpInit) {
    this.#read = read;
    this.#operation = operation;
  }

  /** What the request has changed. While that is unknown, what it may change. */
  get changes(): readonly Change[] {
    return this.#operation === undefined ? this.#changes : changesOf(this.#operation, undefined);
  }

  /** What the request would change now. For a transaction, the server evaluates its comparisons. */
  async predict(options: CallOptions): Promise<readonly Change[]> {
    const requestTxn = this.#operation?.requestTxn;
    if (requestTxn === undefined) return this.changes;
    const responseTxn = await this.#read(withoutWrites(requestTxn), options);
    return changesOf({ requestTxn }, { responseTxn });
  }

  /** `response` is that of a put, a deletion or a transaction. It is undefined if the outcome is unknown. */
  end(response: unknown): void {
    const operation = this.#operation ?? {};
    const result = operation.requestDeleteRange ? { responseDeleteRange: response } : { responseTxn: response };
    this.#changes = changesOf(operation, result as Partial<ResponseOp>);
    this.revision = (response as TxnResponse | undefined)?.header?.revision;
    this.discard();
  }

  /** Ends the request. Without `end`, it is known to have had no effect. */
  discard(): void {
    this.#operation = undefined;
    for (const resolve of this.#onEnd ?? []) resolve();
  }

  /** Call it before the request is sent. */
  ended(): Promise<void> {
    return new Promise((resolve) => {
      this.#onEnd = [...(this.#onEnd ?? []), resolve];
    });
  }
}

/** Gets each write that a function sends. If it rejects, the write fails with that error and is not sent. */
export type Observer = (write: SentWrite, options: CallOptions) => Promise<void> | undefined;

interface Observation {
  readonly of: SentWrites;
  readonly observer: Observer;
}

/** A task that outlasts an inner transaction is still observed by an outer one. */
const observed = new CallScope<readonly Observation[]>('tasks');

/** Those that observe the current task. Code that sends a request for it later must do so in `asObservedBy`. */
export type Observers = readonly Observation[] | undefined;

export const currentObservers = (): Observers => observed.value;

export const asObservedBy = <T>(observers: Observers, send: () => T): T =>
  observers === observed.value ? send() : observed.replace(observers ?? [], send);

/** The writes of one client. It records none unless a transaction asks for them. */
export class SentWrites {
  readonly #read: Read;
  /** Write number n is at index n % RECENT_MAX. */
  readonly #recent: SentWrite[] = [];
  #count = 0;
  #recordings = 0;

  constructor(read: Read) {
    this.#read = read;
  }

  /** Called before each request. Returns undefined if nobody needs to see it. Otherwise the request waits for `admitted`. */
  begin(
    path: string,
    request: unknown,
    options: CallOptions,
  ): { readonly write: SentWrite; readonly admitted: Promise<unknown> | undefined } | undefined {
    const observations = observed.value;
    if (this.#recordings === 0 && observations === undefined) return undefined;
    const operation = operationOf(path, request);
    if (operation === undefined) return undefined;
    const write = new SentWrite(this.#read, operation);
    this.#recent[this.#count++ % RECENT_MAX] = write;
    const checks = observations?.flatMap(({ of, observer }) => (of === this && observer(write, options)) || []);
    return { write, admitted: checks?.length ? Promise.all(checks) : undefined };
  }

  /** Records the writes of all tasks until `stop`, which must be called once. Returns the position for `between`. */
  start(): number {
    this.#recordings++;
    return this.#count;
  }

  stop(): number {
    this.#recordings--;
    return this.#count;
  }

  between(start: number, stop: number): SentWrite[] {
    const first = Math.max(start, this.#count - RECENT_MAX);
    const length = Math.max(0, stop - first);
    return Array.from({ length }, (_, i) => this.#recent[(first + i) % RECENT_MAX] as SentWrite);
  }

  /** Shows `observer` the writes of `action` and of the tasks that it starts, which may outlast it. */
  observe<T>(observer: Observer, action: () => Promise<T>): Promise<T> {
    return observed.run([...(observed.value ?? []), { of: this, observer }], action);
  }

  /** Hides the writes of `action` from `observer`. Those that observe its caller still see them. */
  unobserved<T>(observer: Observer, action: () => T): T {
    const observations = observed.value;
    if (observations === undefined) return action();
    const others = observations.filter((one) => one.observer !== observer);
    return observed.replace(others, action);
  }
}
