// Lets the commits of a worker's cells share requests. Each is a nested transaction with its own comparisons.
//
// Invariant: no transaction of a request writes what another one uses, because their comparisons do not see each other's writes.

import { SpaceReserve, type TxnRequestInit, type TxnResponse } from '../../../../../proto/gen/rpc.js';
import { errors } from '../../../../errors.js';
import { keyOfName } from '../../../base/bytes.js';
import { NESTED_PER_TXN_MAX } from '../../../base/limits.js';
import { rootOf } from '../../../connection/namespace.js';
import type { CallOptions } from '../../../connection/options.js';
import type { GroupAccess } from '../../ownership/context.js';
import { commitOnce, commitTogether } from '../../shared/commits.js';
import { isKnownAsHexkeep } from '../../shared/server-kind.js';
import { type LaneKeys, laneKeysOf } from '../stored/keys.js';
import { LaneBatcher } from '../stored/lane-batcher.js';
import type { Footprint } from './footprint.js';

/** A larger commit has a request of its own. */
const SHARED_BYTES_MAX = 8 * 1024;
/** In place of a number of readers. */
const WRITTEN = -1;

/** A request would get the highest reserve of its transactions. At a full quota it is refused instead, and each is sent again alone. */
function withLowestReserve(txns: readonly TxnRequestInit[]): readonly TxnRequestInit[] {
  const lowest = Math.min(...txns.map(({ reserve = SpaceReserve.NO_RESERVE }) => reserve)) as SpaceReserve;
  return txns.map((txn) => (txn.reserve === lowest ? txn : { ...txn, reserve: lowest }));
}

export class SharedCommits {
  readonly #access: GroupAccess;
  readonly #batcher: LaneBatcher<TxnRequestInit, TxnResponse>;
  /** The number of shared transactions without a response that read each unit, or WRITTEN. */
  readonly #claims = new Map<string, number>();

  constructor(access: GroupAccess) {
    this.#access = access;
    // The answer is needed only at a full quota, and takes a request.
    isKnownAsHexkeep(access.connection);
    this.#batcher = new LaneBatcher(
      access,
      (requests, options) => commitTogether(access.connection, withLowestReserve(requests), options),
      NESTED_PER_TXN_MAX,
    );
  }

  /** For a small transaction whose keys in one lane no other uses. `others` names any further partitions that it needs. */
  sendWithin(lane: LaneKeys, txn: TxnRequestInit, options: CallOptions, others = ''): Promise<TxnResponse> {
    const { connection } = this.#access;
    return this.#batcher.add(lane, txn, options, others).catch((error: unknown) => {
      // The batcher does not divide such a request, because etcd may have applied it. etcd has no reserve.
      const mayFitAlone = errors.noSpace.is(error) && Boolean(txn.reserve) && isKnownAsHexkeep(connection);
      if (!mayFitAlone) throw error;
      return commitOnce(connection, txn, options);
    });
  }

  /** `bytes` is the size of the transaction's writes. */
  async send(
    lane: LaneKeys,
    txn: TxnRequestInit,
    { footprint, bytes }: { readonly footprint: Footprint; readonly bytes: number },
    options: CallOptions,
  ): Promise<TxnResponse> {
    const { compare = [], success = [] } = txn;
    const isSmall = Math.max(compare.length, success.length) <= NESTED_PER_TXN_MAX && bytes <= SHARED_BYTES_MAX;
    const others = isSmall ? this.#otherPartitionsOf(lane, footprint) : undefined;
    if (others === undefined || !this.#claim(footprint)) return await commitOnce(this.#access.connection, txn, options);
    try {
      return await this.sendWithin(lane, txn, options, others);
    } finally {
      this.#release(footprint);
    }
  }

  /** Lists the partitions that the transaction needs beside that of its lane. It is undefined if they are not known. */
  #otherPartitionsOf(lane: LaneKeys, footprint: Footprint): string | undefined {
    if (footprint.staysInLane) return '';
    if (footprint.hasRange) return undefined;
    const { connection, layout } = this.#access;
    const places = new Set([
      ...footprint.otherLanes.values().map((other) => this.#batcher.placeOf(laneKeysOf(layout, other))),
      ...footprint.otherKeys.map((name) => rootOf(connection).partitionOfPrefix?.(keyOfName(name))),
    ]);
    places.delete(this.#batcher.placeOf(lane));
    if (places.has(undefined)) return undefined;
    return places.size === 0 ? '' : ` ${[...places].sort().join()}`;
  }

  /** Returns false, and claims nothing, if another transaction has one of the units. */
  #claim({ units }: Footprint): boolean {
    for (const [unit, isWrite] of units) {
      const readers = this.#claims.get(unit);
      if (readers !== undefined && (isWrite || readers === WRITTEN)) return false;
    }
    for (const [unit, isWrite] of units) this.#claims.set(unit, isWrite ? WRITTEN : (this.#claims.get(unit) ?? 0) + 1);
    return true;
  }

  #release({ units }: Footprint): void {
    for (const unit of units.keys()) {
      const readers = this.#claims.get(unit) ?? 0;
      if (readers > 1) this.#claims.set(unit, readers - 1);
      else this.#claims.delete(unit);
    }
  }
}
