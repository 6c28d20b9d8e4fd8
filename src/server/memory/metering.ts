// Applies the memory budget to the method table. Each method gets early admission checks (a gate), large responses wait
// for memory, and requests whose cost is not evident from their size run with limited concurrency.

import type { PutRequest, TxnRequest } from '../../../proto/gen/rpc.js';
import { groupsOfTxn } from '../../kv/request-helpers.js';
import { lacksLeader, rangeBytesMax, UnsizedReadLimiter } from '../../kv/response-bounds.js';
import { limits } from '../../limits.js';
import { FairQueue } from '../../rpc/fair-queue.js';
import { type CallContext, LongMessage, type RpcMethod, type ServerStream } from '../../rpc/handlers.js';
import type { MemoryBudget } from '../../rpc/memory-budget.js';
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
  readonly #largeWrites = new FairQueue(limits.largeWritesBytesMax);
  /** Limits concurrent logins, so that one caller cannot fill the password hashing queue. */
  readonly #logins = new FairQueue(2 * limits.passwordHashesMax, limits.passwordHashesWaitingMax);
  /** Each hash request scans the whole state and holds a batch of values meanwhile. */
  readonly #stateHashes = new FairQueue(limits.stateHashRequestsMax);
  readonly #readingWrites: UnsizedReadLimiter;

  constructor(api: Api, budget: MemoryBudget) {
    this.#api = api;
    this.#budget = budget;
    this.#readingWrites = new UnsizedReadLimiter(budget);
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
    if (info.memory === 'login') return queued(this.#logins, handler);
    if (info.memory === 'hash') return queued(this.#stateHashes, handler);
    return this.#paced(info, info.isBulk ? this.#bounded(info, handler) : chargingResponse(info, handler));
  }

  /**
   * Paces large writes. A burst of them would fill the Raft log's queues, which heartbeats and all other writes share.
   */
  #paced(info: MethodInfo<never>, handler: Handler): Handler {
    const { timers } = this.#api.services.runtime;
    return (request, context) => {
      const { raw, memory } = context;
      if (raw.length <= limits.largeMessageBytes || memory === undefined || !info.isWrite(request)) {
        return handler(request, context);
      }
      const isStalled = (): boolean => info.isBulk === true && this.#lacksLeader(info, request);
      return this.#largeWrites.runOrDivert(memory.account, raw.length, context, isStalled, async (leave) => {
        const timer = info.waits ? timers.after(limits.largeWriteWaitingMs, leave) : undefined;
        if (info.isBulk) memory.account.writing++;
        try {
          return await handler(request, context);
        } finally {
          if (info.isBulk) memory.account.writing--;
          timer?.cancel();
        }
      });
    };
  }

  /**
   * Limits writes that may return large responses. Previous values and small reads are collected when the write is
   * applied, and cannot wait for memory then.
   */
  #bounded(info: MethodInfo<never>, handler: Handler): Handler {
    const isTxn = info.memory === 'txn';
    const { services } = this.#api;
    const ofPrevious = ({ prevKv, rangeEnd }: { prevKv: boolean; rangeEnd?: Uint8Array }): number =>
      prevKv ? rangeBytesMax(services, { rangeEnd }) : 0;
    const ofTxn = ({ success, failure }: TxnRequest, found: { writes: boolean }): number => {
      const branches = [success, failure].map((ops) =>
        ops.reduce((sum, { requestRange, requestPut, requestDeleteRange, requestTxn, requestAdd }) => {
          const write = requestPut ?? requestDeleteRange;
          if (write !== undefined || requestAdd !== undefined) found.writes = true;
          if (requestTxn !== undefined) return sum + ofTxn(requestTxn, found);
          return sum + (requestRange ? rangeBytesMax(services, requestRange) : write ? ofPrevious(write) : 0);
        }, 0),
      );
      return Math.max(...branches);
    };
    return (request, context) => {
      const { memory } = context;
      // Read-only transactions are not limited here, but by the read path that evaluates them.
      const found = { writes: !isTxn };
      const bytes = isTxn ? ofTxn(request, found) : ofPrevious(request);
      if (bytes <= limits.largeMessageBytes || !found.writes || memory === undefined) return handler(request, context);
      const write = (): unknown => {
        // Requesting one byte makes the write wait while the caller's unsent responses fill its share of the memory
        // budget. A large put skips this, because the puts queued behind it already fill that share and the one allowed
        // overdraft, so it would never proceed. The share for new requests already limits how many large puts run.
        const isCovered = context.raw.length > limits.smallCallBytes && info.memory === 'put';
        const granted = isCovered ? undefined : memory.grow(1);
        return granted === undefined ? handler(request, context) : granted.then(() => handler(request, context));
      };
      return this.#readingWrites.run(memory, bytes, context, write, {
        isStalled: () => this.#lacksLeader(info, request),
      });
    };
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

/** Runs each call of `handler` when `queue` admits its caller. */
function queued(queue: FairQueue, handler: Handler): Handler {
  return (request, context) =>
    context.memory === undefined
      ? handler(request, context)
      : queue.run(context.memory.account, 1, context, () => handler(request, context));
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
      const bytes = response instanceof Uint8Array || response instanceof LongMessage ? 0 : encodedBytes(response);
      return (bytes > limits.largeMessageBytes ? memory.grow(bytes)?.then(() => response) : undefined) ?? response;
    };
    return result instanceof Promise ? result.then(charge) : charge(result);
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
