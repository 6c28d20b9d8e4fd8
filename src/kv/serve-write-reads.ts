// The reads of a write: checks their size before it is proposed, and serves those that apply has deferred.

import { OnceWrite, type WriteId } from '../../proto/gen/answers.js';
import { TxnRequest, type TxnResponse } from '../../proto/gen/rpc.js';
import { Code, errors, isBeyondMemoryBudget, RpcError } from '../errors.js';
import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { DeferredReads, mayDeferReads, type ReadRange } from '../mvcc/read/deferred-reads.js';
import type { HistoryPin } from '../mvcc/read/pinned-history.js';
import type { RangeSource } from '../mvcc/read/range-streams.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import type { CallContext } from '../rpc/handlers.js';
import { rereading } from '../txn/read-retries.js';
import { ReadSizes } from './limit-write-reads.js';
import type { NodeServices } from './node-services.js';
import { RangeEncoder } from './range-encoder.js';
import { groupsOfTxn } from './request-helpers.js';

type Services = Pick<NodeServices, 'config' | 'router' | 'runtime'>;

/** A write that has taken effect, as a transaction. */
export interface Written {
  readonly response: TxnResponse;
  readonly revision: number;
  /** Whether the local replica has just executed it and deferred reads of it. */
  readonly isDeferredHere: boolean;
}

/** The error of a write that has taken effect but whose reads have failed. It never promises that there was no effect. */
export class FailedAfterWrite extends RpcError {
  /** The response without its deferred reads, for the audit log. */
  readonly response: TxnResponse;

  constructor(cause: RpcError, { response, revision }: Written) {
    const { code, message } = shownError(cause);
    super(code, message, false, { cause });
    this.response = { ...response, header: { clusterId: 0n, memberId: 0n, revision, raftTerm: 0 } };
  }
}

function shownError(cause: RpcError): RpcError {
  if (errors.compacted.is(cause)) return errors.responseIncomplete('its revision has been compacted');
  if (isBeyondMemoryBudget(cause)) return errors.responseIncomplete("it exceeds the member's memory budget");
  return cause.code === Code.canceled ? cause : errors.timeout();
}

/** Every release rejects an operation without a request, so this transaction changes nothing and gets no record. */
const PROBE = TxnRequest.encode({ success: [{}] });

export class WriteReads {
  readonly #services: Services;
  readonly #history: RangeSource;

  /** `history` reads at any revision that is not compacted, from whichever partitions had the keys then. */
  constructor(services: Services, history: RangeSource) {
    this.#services = services;
    this.#history = history;
  }

  /**
   * Returns undefined if the write may proceed at once; otherwise a promise that may reject with `refusal`. `idOf` returns
   * its idempotency key.
   */
  check(
    request: TxnRequest,
    context: CallContext,
    idOf: () => WriteId | undefined,
    refusal: () => RpcError,
  ): Promise<void> | undefined {
    const sizes = new ReadSizes(this.#services, context.memory?.budget.bytesMax ?? limits.memoryBudgetBytesDefaultMax);
    const fits = sizes.fit(request, context);
    if (fits === true) return undefined;
    const measured = new Map(this.#services.router.inUse.map((group) => [group, group.store.revision]));
    const hasChanged = (group: GroupHandle): boolean => group.store.revision !== measured.get(group);
    return fits.then(async (isSmall) => {
      if (isSmall) return;
      // A local replica may lack a deletion that has been acknowledged.
      const local = groupsOfTxn(this.#services.router, request, true).filter(({ isHere }) => isHere);
      await Promise.all(local.map(({ reader }) => reader.closedRevision()));
      if (local.some(hasChanged) && (await sizes.fit(request, context))) return;
      const id = idOf();
      // A refusal promises that the write had no effect, so a retry must get its stored response however the data has grown.
      if (id === undefined || !(await this.#isRecorded(id, request))) throw refusal();
    });
  }

  /**
   * Whether a write with this idempotency key has been applied. A partition is asked through its log, with another request
   * under the same key: that needs no local replica, and follows an earlier attempt that is not applied yet.
   */
  async #isRecorded(id: WriteId, request: TxnRequest): Promise<boolean> {
    const { router } = this.#services;
    const groups = groupsOfTxn(router, request, true);
    if (groups.length > 1) {
      await router.system.readIndex();
      if (router.system.store.idempotency.known(id) !== undefined) return true;
    }
    const probe = OnceWrite.encode({ id, kind: CommandKind.txn, request: PROBE });
    const { fence } = router.system.store.users;
    for (const group of groups) {
      const { error } = await group.propose(CommandKind.once, probe, undefined, 0, { fence });
      if (errors.idempotencyKeyReused.is(error)) return true;
      if (!errors.keyNotFound.is(error)) throw error;
    }
    return false;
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
      if (reads.isEmpty) return written;
      await this.#serve(reads, pin, context).catch((error: unknown) => {
        throw error instanceof RpcError ? new FailedAfterWrite(error, written) : error;
      });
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
    await reads.serve(async (request, take) => (await pin?.range(request, take)) ?? this.#history(request, take), read);
  }
}
