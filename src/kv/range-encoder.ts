// Encodes the ranges of one response while they are read, and charges them to the caller's memory budget. It yields to the
// event loop between slices, and pauses the read while it waits for memory.

import type { KeyValue } from '../../proto/gen/kv.js';
import { RangeRequest, type RangeResponse } from '../../proto/gen/rpc.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import { RangeCollector, type Steps } from '../mvcc/eval/range-collector.js';
import { inKeyOrder, isInKeyOrder, shapeRange, withinLimit } from '../mvcc/eval/range-response.js';
import { KvsTag } from '../mvcc/format/encode-kv.js';
import type { LongRange } from '../mvcc/format/long-responses.js';
import type { RangeSource, StreamedRead } from '../mvcc/read/range-streams.js';
import type { CallContext } from '../rpc/handlers.js';
import { type TickQueue, type TickTimers, tickBudgetOf } from '../runtime/tick-budget.js';

/** What a key-value counts towards a slice, besides its key and value. */
const KV_SLICE_BYTES = 16;
/** The memory for a response that stays an object, and for each of its key-values. */
const RESPONSE_OBJECT_BYTES = 2_048;
const KV_OBJECT_BYTES = 300;

const AS_READ = RangeRequest.empty();

export const bytesOf = ({ kvs }: { readonly kvs: readonly KeyValue[] }): number =>
  kvs.reduce((sum, { key, value }) => sum + key.length + value.length, 0);

/** Whether the response is small enough, or has few enough keys, to be encoded in one step. */
export const isShort = (response: RangeResponse): boolean =>
  response.kvs.length < 2 || bytesOf(response) < limits.shortRangeBytes;

export class RangeEncoder {
  readonly #slices: TickQueue;
  readonly #context: Pick<CallContext, 'memory' | 'onCancel'>;
  #heldBytes = 0;
  /** The part of `#heldBytes` that belongs to finished ranges. */
  #finishedBytes = 0;
  /** Bytes that may still be encoded in the current event-loop tick. */
  #leftBytes = limits.rangeEncodeSliceBytes;
  /** Undefined until the first range is read. */
  #call: { isCancelled: boolean } | undefined;

  constructor(timers: TickTimers, context: Pick<CallContext, 'memory' | 'onCancel'>) {
    this.#slices = tickBudgetOf(timers).encoding;
    this.#context = context;
  }

  /** Returns the memory of all ranges, which the caller must drop. A read that fails does this itself. */
  discard(): void {
    this.#context.memory?.add(-this.#heldBytes);
    this.#heldBytes = 0;
    this.#finishedBytes = 0;
  }

  /** Encodes the keys of `read` in the order in which they come. A short response stays an object, and is not charged. */
  encode(read: StreamedRead): Promise<LongRange> {
    return this.#collect(AS_READ, read, KvsTag.range);
  }

  /** Like `encode`, but sorts the keys if the request asks for that. `tag` is that of the response's list of key-values. */
  read(request: RangeRequest, source: RangeSource, tag: number = KvsTag.range): Promise<LongRange> {
    return isInKeyOrder(request)
      ? this.#collect(AS_READ, (take) => source(request, take), tag)
      : this.#collect(request, (take) => source(inKeyOrder(request), take), tag);
  }

  /** Charges a response that has stayed an object, and its later encoding. A transaction may have many of them. */
  async keep(response: LongRange): Promise<LongRange> {
    if (response.encoded !== undefined) return response;
    await this.#hold(RESPONSE_OBJECT_BYTES + 2 * bytesOf(response) + KV_OBJECT_BYTES * response.kvs.length);
    this.#finishedBytes = this.#heldBytes;
    return response;
  }

  /** Charges a response that another request has encoded. This one may be the last to keep it in memory. */
  async adopt(response: LongRange): Promise<LongRange> {
    await this.#hold(response.encoded?.bytes ?? 0);
    this.#finishedBytes = this.#heldBytes;
    return response;
  }

  async #collect(shape: RangeRequest, read: StreamedRead, tag: number): Promise<LongRange> {
    this.#watchCall();
    let collector: RangeCollector | undefined;
    const take = (kvs: readonly KeyValue[]): Promise<void> => {
      collector ??= new RangeCollector(shape, tag);
      return this.#run(collector, this.#adding(collector, shape, kvs));
    };
    try {
      const rest = await read(take);
      if (collector === undefined && isShort(rest)) {
        return shape === AS_READ ? rest : { ...shapeRange(shape, rest.kvs, rest.count), header: rest.header };
      }
      await take(rest.kvs);
      const all = collector as RangeCollector;
      const response = await this.#run(all, all.finish(rest.count));
      this.#finishedBytes = this.#heldBytes;
      return { ...response, header: rest.header, more: response.more || rest.more };
    } catch (error) {
      this.discard();
      throw error;
    }
  }

  *#adding(collector: RangeCollector, shape: RangeRequest, batch: readonly KeyValue[]): Steps {
    const kvs = withinLimit(shape, batch);
    this.#leftBytes -= KV_SLICE_BYTES * (batch.length - kvs.length);
    for (const kv of kvs) {
      collector.add(kv);
      if (collector.hasSurplus) yield* collector.prune();
      this.#leftBytes -= KV_SLICE_BYTES + kv.key.length + kv.value.length;
      if (this.#leftBytes <= 0) yield;
    }
  }

  /** Runs `steps`, at most one in each event-loop tick, and adjusts the charge after each. */
  async #run<T>(collector: RangeCollector, steps: Steps<T>): Promise<T> {
    const call = this.#watchCall();
    for (;;) {
      if (call.isCancelled) throw errors.contextCanceled();
      const step = steps.next();
      const granted = this.#hold(collector.allocatedBytes);
      if (granted !== undefined) await granted;
      if (step.done === true) return step.value;
      await this.#slices.wait();
      this.#leftBytes = limits.rangeEncodeSliceBytes;
    }
  }

  #watchCall(): { readonly isCancelled: boolean } {
    if (this.#call !== undefined) return this.#call;
    const call = { isCancelled: false };
    this.#call = call;
    this.#context.onCancel(() => {
      call.isCancelled = true;
    });
    return call;
  }

  /** Sets the charge for the current range. */
  #hold(bytes: number): Promise<void> | undefined {
    const { memory } = this.#context;
    const added = this.#finishedBytes + bytes - this.#heldBytes;
    const held = (): void => {
      this.#heldBytes += added;
    };
    if (added < 0) memory?.add(added);
    const granted = added > 0 ? memory?.grow(added)?.then(held) : undefined;
    if (granted === undefined) held();
    return granted;
  }
}
