// One range or read-only transaction, and all that reads.ts remembers about it between its stages and attempts.

import { RangeRequest, type TxnRequest } from '../../proto/gen/rpc.js';
import { MAX_STALENESS_MS } from '../../proto/metadata.js';
import { errors } from '../errors.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { groupsOf } from '../placement/routing/router.js';
import type { Routes } from '../placement/routing/router-types.js';
import type { CallContext } from '../rpc/handlers.js';
import type { TickTimers } from '../runtime/tick-budget.js';
import { highestRequestedRevision } from '../txn/evaluation.js';
import { LINEARIZABLE, SERIALIZABLE } from '../txn/read-snapshots.js';
import { RangeEncoder } from './range-encoder.js';
import { WHOLE_NUMBER } from './request-helpers.js';

export const isTxn = (request: RangeRequest | TxnRequest): request is TxnRequest => 'compare' in request;

export class ReadRequest {
  readonly request: RangeRequest | TxnRequest;
  readonly context: CallContext;
  /** The maximum staleness of the response, in ms. */
  readonly ageMsMax: number;
  /** The revision that the last range named which this attempt read from a snapshot. Undefined without such a range. */
  lastNamed: number | undefined;
  /** Whether the current attempt must go to the leader, because the local replica or a batch has failed the previous one. */
  goesToLeader = false;
  /** The routes under which it has waited for acknowledged writes. It does not wait again for those that came later. */
  caughtUpUnder: Routes | undefined;
  /** Memory that the request has been granted for a value which it is about to read again. */
  grantedBytes = 0;
  /** What the next attempt must wait for. */
  pause: Promise<void> | undefined;
  #encoder: RangeEncoder | undefined;

  /** Throws badStaleness. A bound in the metadata also applies to serializable reads. */
  constructor(request: RangeRequest | TxnRequest, serializable: boolean, context: CallContext) {
    const bound = context.metadata.get(MAX_STALENESS_MS);
    if (bound !== undefined && !WHOLE_NUMBER.test(bound)) throw errors.badStaleness();
    this.ageMsMax = bound === undefined ? (serializable ? SERIALIZABLE : LINEARIZABLE) : Number(bound);
    this.request = isTxn(request) ? request : this.withExactFlag(request);
    this.context = context;
  }

  /** X5: a replica on another member sees only the range, so that may be serializable only if the whole request is. */
  withExactFlag(range: RangeRequest): RangeRequest {
    return range.serializable && this.ageMsMax !== SERIALIZABLE ? { ...range, serializable: false } : range;
  }

  /** The highest revision that the client names, or 0. */
  get namedRevision(): number {
    return isTxn(this.request) ? highestRequestedRevision(this.request) : this.request.revision;
  }

  /** All ranges that it may read. */
  get ranges(): readonly RangeRequest[] {
    return isTxn(this.request) ? rangesOf(this.request) : [this.request];
  }

  /** The partitions that hold its keys under `routes`. */
  groupsBy(routes: Routes): readonly GroupHandle[] {
    const { request } = this;
    return isTxn(request)
      ? groupsOf(routes, request, false)
      : routes.forRange(request.key, request.rangeEnd, request.revision);
  }

  /** Encodes its ranges, and charges them to its call. */
  encoder(timers: TickTimers): RangeEncoder {
    this.#encoder ??= new RangeEncoder(timers, this.context);
    return this.#encoder;
  }

  /** Returns the memory of what a failed attempt has read. */
  discard(): void {
    this.#encoder?.discard();
  }
}

/** The ranges of a transaction's compares and of both its branches. */
const rangesOf = ({ compare, success, failure }: TxnRequest): RangeRequest[] => [
  ...compare.map(({ key, rangeEnd }) => ({ ...RangeRequest.empty(), key, rangeEnd })),
  ...[...success, ...failure].flatMap(({ requestRange, requestTxn }) =>
    requestTxn ? rangesOf(requestTxn) : (requestRange ?? []),
  ),
];
