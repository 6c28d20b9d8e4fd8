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
import type { Admission } from '../../shared/batcher.js';
import { commitOnce, commitTogether } from '../../shared/commits.js';
import { isKnownAsHexkeep } from '../../shared/server-kind.js';
import { type LaneKeys, laneKeysOf } from '../stored/keys.js';
import { LaneBatcher } from '../stored/lane-batcher.js';
import type { Footprint } from './footprint.js';

/** A larger commit has a request of its own. */
const SHARED_BYTES_MAX = 8 * 1024;
const NO_UNITS: Footprint['units'] = new Map();

interface Shared {
  readonly txn: TxnRequestInit;
  /** It may be empty if no other transaction uses its keys. */
  readonly units: Footprint['units'];
}

/** Keeps the invariant for one request. */
function newAdmission(): Admission<Shared> {
  const used = new Map<string, boolean>();
  return ({ units }) => {
    for (const [unit, isWrite] of units) if (used.get(unit) === true || (isWrite && used.has(unit))) return false;
    for (const [unit, isWrite] of units) used.set(unit, isWrite);
    return true;
  };
}

/** A request would get the highest reserve of its transactions. At a full quota it is refused instead, and each is sent again alone. */
function withLowestReserve(requests: readonly Shared[]): readonly TxnRequestInit[] {
  const txns = requests.map(({ txn }) => txn);
  const lowest = Math.min(...txns.map(({ reserve = SpaceReserve.NO_RESERVE }) => reserve)) as SpaceReserve;
  return txns.map((txn) => (txn.reserve === lowest ? txn : { ...txn, reserve: lowest }));
}

export class SharedCommits {
  readonly #access: GroupAccess;
  readonly #batcher: LaneBatcher<Shared, TxnResponse>;

  constructor(access: GroupAccess) {
    this.#access = access;
    // The answer is needed only at a full quota, and takes a request.
    isKnownAsHexkeep(access.connection);
    this.#batcher = new LaneBatcher(
      access,
      (requests, options) =>
        commitTogether(access.connection, withLowestReserve(requests), { ...options, isRaw: true }),
      NESTED_PER_TXN_MAX,
      { newAdmission },
    );
  }

  /** For a small transaction whose keys in one lane no other uses. */
  sendWithin(lane: LaneKeys, txn: TxnRequestInit, options: CallOptions): Promise<TxnResponse> {
    return this.#share(lane, { txn, units: NO_UNITS }, options, '');
  }

  /** `others` names any further partitions that the transaction needs. */
  #share(lane: LaneKeys, shared: Shared, options: CallOptions, others: string): Promise<TxnResponse> {
    const { connection } = this.#access;
    const { txn } = shared;
    return this.#batcher.add(lane, shared, options, others).catch((error: unknown) => {
      // The batcher does not divide such a request, because etcd may have applied it. etcd has no reserve.
      const mayFitAlone = errors.noSpace.is(error) && Boolean(txn.reserve) && isKnownAsHexkeep(connection);
      if (!mayFitAlone) throw error;
      return commitOnce(connection, txn, options);
    });
  }

  send(lane: LaneKeys, txn: TxnRequestInit, footprint: Footprint, options: CallOptions): Promise<TxnResponse> {
    const { compare = [], success = [] } = txn;
    const isSmall =
      Math.max(compare.length, success.length) <= NESTED_PER_TXN_MAX && footprint.bytes <= SHARED_BYTES_MAX;
    const others = isSmall ? this.#otherPartitionsOf(lane, footprint) : undefined;
    if (others === undefined) return commitOnce(this.#access.connection, txn, options);
    return this.#share(lane, { txn, units: footprint.units }, options, others);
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
}
