// Lets the lanes of a group share requests, as long as each request stays in one partition. One that spans partitions would delay
// their other writes, and would fail for all its cells while one of those partitions is unavailable.

import { KVService, type RangeResponse, type RequestOpInit } from '../../../../../proto/gen/rpc.js';
import { WRITES_PER_TXN_MAX } from '../../../base/limits.js';
import type { Connection } from '../../../connection/connection.js';
import { rootOf, storedKey } from '../../../connection/namespace.js';
import type { CallOptions } from '../../../connection/options.js';
import { Batcher, type BatchSharing, RULES_DEFAULT, type Send } from '../../shared/batcher.js';
import type { LaneKeys } from './keys.js';

interface Access {
  readonly connection: Connection;
}

export class LaneBatcher<Item, Result> {
  readonly #connection: Connection;
  readonly #batcher: Batcher<Item, Result>;
  /** The stored prefix of each lane, by the one in the connection's namespace. */
  readonly #prefixes = new Map<string, Uint8Array>();

  constructor({ connection }: Access, send: Send<Item, Result>, callsMax: number, sharing?: BatchSharing<Item>) {
    this.#connection = connection;
    this.#batcher = new Batcher(connection.environment, send, { ...RULES_DEFAULT, callsMax }, sharing);
  }

  /** The partition of a lane. While that is unknown, it is the lane itself. */
  placeOf({ prefix }: Pick<LaneKeys, 'prefix'>): number | string {
    const stored = this.#prefixes.getOrInsertComputed(prefix, () =>
      Uint8Array.from(storedKey(this.#connection, prefix)),
    );
    return rootOf(this.#connection).partitionOfPrefix?.(stored) ?? prefix;
  }

  /** Only the items of one `kind` share a request. */
  add(lane: LaneKeys, item: Item, options: CallOptions, kind = ''): Promise<Result> {
    return this.#batcher.add(item, options, `${kind} ${this.placeOf(lane)}/`);
  }
}

export interface LaneRead {
  readonly range: Pick<RangeResponse, 'kvs' | 'more'>;
  readonly revision: number;
}

/** For ranges that lie within one lane each. */
export type LaneReads = LaneBatcher<RequestOpInit, LaneRead>;

export function laneReads(access: Access): LaneReads {
  const read = async (ranges: readonly RequestOpInit[], options: CallOptions): Promise<LaneRead[]> => {
    const { responses, header } = await access.connection.unary(KVService.txn, { success: ranges }, 'read', {
      ...options,
      isRaw: true,
    });
    const revision = header?.revision ?? 0;
    return responses.map(({ responseRange }) => ({ range: responseRange as RangeResponse, revision }));
  };
  return new LaneBatcher(access, read, WRITES_PER_TXN_MAX);
}
