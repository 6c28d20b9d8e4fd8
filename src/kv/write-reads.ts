// The reads of a write: checks their size before it is proposed, and serves those that apply has deferred.

import type { TxnRequest, TxnResponse } from '../../proto/gen/rpc.js';
import { IDEMPOTENCY_KEY } from '../../proto/metadata.js';
import { Code, errors, isBeyondMemoryBudget, RpcError } from '../errors.js';
import { features, isEnabled } from '../features.js';
import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { DeferredReads, mayDeferReads, type ReadRange } from '../mvcc/read/deferred-reads.js';
import type { HistoryPin } from '../mvcc/read/pinned-history.js';
import type { RangeSource } from '../mvcc/read/range-streams.js';
import type { CallContext } from '../rpc/handlers.js';
import type { NodeServices } from './node-services.js';
import { RangeEncoder } from './range-encoder.js';
import { rereading } from './read-txn.js';
import { checkResponseSize } from './txn-reads.js';

/** A write that has taken effect, as a transaction. */
export interface Written {
  readonly response: TxnResponse;
  readonly revision: number;
  /** Whether the local replica has just executed it and deferred reads of it. */
  readonly isDeferredHere: boolean;
}

/**
 * The error for a write that has taken effect but whose reads have failed. It must not be one that promises that the request
 * had no effect.
 */
function afterEffect(error: unknown): unknown {
  if (errors.compacted.is(error)) return errors.responseIncomplete('its revision has been compacted');
  if (isBeyondMemoryBudget(error)) return errors.responseIncomplete("it exceeds the member's memory budget");
  return error instanceof RpcError && error.code !== Code.canceled ? errors.timeout() : error;
}

export class WriteReads {
  readonly #services: NodeServices;
  readonly #history: RangeSource;

  /** `history` reads at any revision that is not compacted, from whichever partitions had the keys then. */
  constructor(services: NodeServices, history: RangeSource) {
    this.#services = services;
    this.#history = history;
  }

  /** Whether idempotency records may omit large reads. */
  get areDeferredInRecords(): boolean {
    return isEnabled(this.#services.router.system.store, features.deferredReads);
  }

  /** Returns undefined if the write may proceed at once; otherwise a promise that may reject with `refusal`. */
  check(request: TxnRequest, context: CallContext, refusal: () => RpcError): Promise<void> | undefined {
    if (!mayDeferReads(request)) return undefined;
    const { router, config } = this.#services;
    let bytesMax = context.memory?.budget.bytesMax ?? limits.memoryBudgetBytesDefaultMax;
    // Until then every replica computes the whole response while it applies the write.
    if (context.metadata.has(IDEMPOTENCY_KEY) && !this.areDeferredInRecords) {
      const stored = router.groups.reduce((sum, { isHere, store }) => sum + (isHere ? store.sizeBytes : 0), 0);
      bytesMax = Math.min(bytesMax, limits.txnReadBytesMax, Math.max(limits.txnResponseBytesMax, stored));
    }
    return checkResponseSize(router, request, { bytesMax, kvBytesMax: config.maxRequestBytes, refusal }, context);
  }

  /** Runs `write`, which must send `request` to `group`, and completes its response. */
  run(group: GroupHandle, request: TxnRequest, context: CallContext, write: () => Promise<Written>): Promise<Written> {
    return mayDeferReads(request) ? this.#run(group, request, context, write) : write();
  }

  async #run(
    group: GroupHandle,
    request: TxnRequest,
    context: CallContext,
    write: () => Promise<Written>,
  ): Promise<Written> {
    const pin = group.isHere ? group.store.pinHistory() : undefined;
    try {
      const written = await write();
      const reads = new DeferredReads(request, written.response, written.revision);
      if (!written.isDeferredHere) pin?.release();
      if (!reads.isEmpty) await this.#serve(reads, pin, context).catch((error) => Promise.reject(afterEffect(error)));
      return written;
    } finally {
      pin?.release();
    }
  }

  async #serve(reads: DeferredReads, pin: HistoryPin | undefined, context: CallContext): Promise<void> {
    const { timers } = this.#services.runtime;
    // Each range has its own encoder, so that one which is read again does not return the memory of the others.
    const read: ReadRange = (request, source, tag) => {
      const encoder = new RangeEncoder(timers, context);
      return rereading(async () => encoder.keep(await encoder.read(request, source, tag)));
    };
    if ((await pin?.read((history) => reads.serve(history, read))) !== true) await reads.serve(this.#history, read);
  }
}
