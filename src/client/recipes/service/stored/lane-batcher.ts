// Lets the cells of a group share requests, as long as each request stays in one partition. One that spans partitions would delay
// their other writes, and would fail for all its cells while one of those partitions is unavailable.

import type { TxnRequestInit, TxnResponse } from '../../../../../proto/gen/rpc.js';
import { NESTED_PER_TXN_MAX } from '../../../base/limits.js';
import { rootOf, storedKey } from '../../../connection/namespace.js';
import type { CallOptions } from '../../../connection/options.js';
import type { GroupAccess } from '../../ownership/context.js';
import { Batcher, RULES_DEFAULT, type Send } from '../../shared/batcher.js';
import { commitTogether } from '../../shared/commits.js';

type Access = Pick<GroupAccess, 'connection' | 'layout'>;

export class CellBatcher<Item, Result> {
  readonly #access: Access;
  readonly #batcher: Batcher<Item, Result>;

  constructor(access: Access, send: Send<Item, Result>, callsMax: number) {
    this.#access = access;
    this.#batcher = new Batcher(access.connection.environment, send, { ...RULES_DEFAULT, callsMax });
  }

  /** Only the items of one `kind` share a request. */
  add(cell: string, item: Item, options: CallOptions, kind = ''): Promise<Result> {
    const { connection, layout } = this.#access;
    const partition = rootOf(connection).partitionOfPrefix?.(storedKey(connection, layout.prefix(cell)));
    return this.#batcher.add(
      item,
      options,
      partition === undefined ? `${kind}/cell ${cell}/` : `${kind}/${partition}/`,
    );
  }
}

/** For transactions that each use only keys of their own cell. No comparison sees a write of the same request. */
export type CellCommits = CellBatcher<TxnRequestInit, TxnResponse>;

export const cellCommits = (access: Access): CellCommits =>
  new CellBatcher(
    access,
    (requests, options) => commitTogether(access.connection, requests, options),
    NESTED_PER_TXN_MAX,
  );
