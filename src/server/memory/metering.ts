// Applies the memory budget to the method table. Each method gets early checks (a gate), large responses wait
// for memory, and costly writes, logins and hashes pass the admission queue. Reads pass it in kv/reads.ts.

import type { PutRequest, RequestOp, TxnRequest } from '../../../proto/gen/rpc.js';
import { EMPTY } from '../../../proto/wire.js';
import { isReadOnly } from '../../kv/evaluate-read-txn.js';
import { groupsOfTxn, lacksLeader } from '../../kv/request-helpers.js';
import { limits } from '../../limits.js';
import { dataSizeOf, WriteReadEstimate } from '../../multiraft/read-estimate.js';
import { previousKeysOf } from '../../mvcc/eval/response-reads.js';
import { type AdmissionQueue, admissionQueueOf } from '../../rpc/admission-queue.js';
import { type CallContext, LongMessage, type RpcMethod, type ServerStream } from '../../rpc/handlers.js';
import type { MemoryBudget, MemoryHold } from '../../rpc/memory-budget.js';
import { isBytes, isPromise } from '../../value-kinds.js';
import type { Api } from '../api.js';
import { type MethodInfo, methodInfo } from '../method-info.js';
import { DelegatingContext } from '../passed-context.js';
import { createGate } from './gate.js';
import { encodedBytes } from './message-size.js';
import { MeteredStream } from './metered-stream.js';

type Handler = (request: never, context: CallContext) => unknown;

export class Metering {
  readonly #api: Api;
  readonly #budget: MemoryBudget;
  readonly #admission: AdmissionQueue;

  constructor(api: Api, budget: MemoryBudget) {
    this.#api = api;
    this.#budget = budget;
    this.#admission = admissionQueueOf(api.services.runtime.timers);
  }

  /** `method` must already include the interceptor, so that permissions are checked after any wait for memory. */
  meter(method: RpcMethod): RpcMethod {
    const gate = createGate(this.#api, this.#budget, method);
    switch (method.kind) {
      case 'unary':
        return { ...method, gate, handler: this.#unary(method) as typeof method.handler };
      case 'serverStream': {
        const isEndless = methodInfo(method).memory === 'endless';
        const handler: typeof method.handler = (request, out, context) => {
          if (context.memory !== undefined) context.memory.isEndless = isEndless;
          method.handler(request, ...metered(out, context));
        };
        return { ...method, gate, handler };
      }
      case 'bidi': {
        const handler: typeof method.handler = (input, out, context) => method.handler(input, ...metered(out, context));
        return { ...method, gate, handler };
      }
    }
  }

  #unary(method: Extract<RpcMethod, { kind: 'unary' }>): Handler {
    const { handler } = method;
    const info: MethodInfo<never> = methodInfo(method);
    if (info.memory === 'range') return handler;
    if (info.memory === 'login' || info.memory === 'hash') {
      const kind = info.memory;
      return (request, context) => this.#admission[kind](context, () => handler(request, context));
    }
    return this.#admittingWrites(info, info.isBulk ? handler : chargingResponse(info, handler));
  }

  /** Admits the writes that are large, or whose response may be. */
  #admittingWrites(info: MethodInfo<never>, handler: Handler): Handler {
    return (request, context) => {
      const { raw, memory } = context;
      if (memory === undefined || (info.memory === 'txn' && isReadOnly(request))) return handler(request, context);
      const responseBytes = info.isBulk ? this.#responseBytesMax(info, request) : 0;
      const isLarge = raw.length > limits.largeMessageBytes;
      const reads = responseBytes > limits.largeMessageBytes;
      if ((!isLarge && !reads) || (info.memory !== 'txn' && !info.isWrite(request))) return handler(request, context);
      const write = (): unknown => {
        // Requesting one byte makes the write wait while the caller's unsent responses fill its share of the memory
        // budget. A large put skips this, because the puts queued behind it already fill that share and the one allowed
        // overdraft, so it would never proceed. The share for new requests already limits how many large puts run.
        const isCovered = raw.length > limits.smallCallBytes && info.memory === 'put';
        const granted = reads && !isCovered ? memory.grow(1) : undefined;
        return granted === undefined ? handler(request, context) : granted.then(() => handler(request, context));
      };
      const isStalled = (): boolean => info.isBulk === true && this.#lacksLeader(info, request);
      const estimate = { requestBytes: raw.length, responseBytes, waits: info.waits, isStalled };
      return this.#admission.write(
        estimate,
        context,
        isLarge && info.isBulk ? () => whileWriting(memory, write) : write,
      );
    };
  }

  #responseBytesMax(info: MethodInfo<never>, request: TxnRequest & Previous): number {
    if (info.memory !== 'txn' && !request.prevKv) return 0;
    const { router, config } = this.#api.services;
    const reads = new WriteReadEstimate(router.routes, dataSizeOf(router.inUse, config.maxRequestBytes));
    return info.memory === 'txn' ? txnBytesMax(reads, request) : previousBytesMax(reads, request);
  }

  /** Whether a write goes to a partition without a leader, while other partitions could be served. */
  #lacksLeader(info: MethodInfo<never>, request: TxnRequest & Pick<PutRequest, 'key'>): boolean {
    const { router } = this.#api.services;
    if (router.inUse.length === 1 || !router.inUse.some(lacksLeader)) return false;
    try {
      const groups = info.memory === 'txn' ? groupsOfTxn(router, request, true) : [router.forKey(request.key)];
      return groups.some(lacksLeader);
    } catch {
      // The handler reports why the request can not be routed.
      return false;
    }
  }
}

/** A put or a deletion. */
interface Previous {
  readonly prevKv: boolean;
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
}

const previousBytesMax = (reads: WriteReadEstimate, { prevKv, key, rangeEnd = EMPTY }: Previous): number =>
  prevKv ? reads.bytesOf(previousKeysOf({ key, rangeEnd })) : 0;

function txnBytesMax(reads: WriteReadEstimate, { success, failure }: TxnRequest): number {
  const add = (sum: number, { requestRange, requestPut, requestDeleteRange, requestTxn }: RequestOp): number => {
    const write = requestPut ?? requestDeleteRange;
    if (requestTxn !== undefined) return sum + txnBytesMax(reads, requestTxn);
    return sum + (requestRange ? reads.bytesOf(requestRange) : write ? previousBytesMax(reads, write) : 0);
  };
  return Math.max(success.reduce(add, 0), failure.reduce(add, 0));
}

/** Tells the memory budget that a large write is in flight, which will free its memory. */
async function whileWriting({ account }: MemoryHold, write: () => unknown): Promise<unknown> {
  account.writing++;
  try {
    return await write();
  } finally {
    account.writing--;
  }
}

/**
 * Charges a large response to the budget before it is encoded. Until then it only refers to the member's state and
 * costs little. The response to a write is never rejected.
 */
function chargingResponse(info: MethodInfo<never>, handler: Handler): Handler {
  return (request, context) => {
    const result = handler(request, context);
    const { memory } = context;
    if (memory === undefined || info.isWrite(request)) return result;
    const charge = (response: unknown): unknown => {
      const bytes = isBytes(response) || response instanceof LongMessage ? 0 : encodedBytes(response);
      return (bytes > limits.largeMessageBytes ? memory.grow(bytes)?.then(() => response) : undefined) ?? response;
    };
    return isPromise(result) ? result.then(charge) : charge(result);
  };
}

/** A context that also cancels its handler when the stream is ended for lack of memory. */
class MeteredContext extends DelegatingContext implements CallContext {
  readonly #cancels: ((byCaller: boolean) => void)[] = [];

  onCancel(fn: (byCaller: boolean) => void): void {
    this.#cancels.push(fn);
    this.context.onCancel(fn);
  }

  cancel(): void {
    for (const fn of this.#cancels.splice(0)) fn(false);
  }
}

function metered(out: ServerStream<unknown>, context: CallContext): [ServerStream<unknown>, CallContext] {
  if (context.memory === undefined) return [out, context];
  const passed = new MeteredContext(context);
  return [new MeteredStream(out, context.memory, context, () => passed.cancel()), passed];
}
