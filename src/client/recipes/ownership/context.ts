// What the parts of one worker share during one session.

import { KVService, type TxnRequestInit, type TxnResponse } from '../../../../proto/gen/rpc.js';
import { type Kind, keySegment } from '../../base/arguments.js';
import type { Connection } from '../../connection/connection.js';
import type { Kv } from '../../kv/kv.js';
import type { Session } from '../../lease/session.js';
import type { Watches } from '../../watch/watch.js';
import { GROUP_SEGMENT, type Layout } from './layout.js';

export const resourceId: Kind = {
  takes: `${keySegment.takes}, other than "${GROUP_SEGMENT}"`,
  accepts: (value) => keySegment.accepts(value) && value !== GROUP_SEGMENT,
};

/** One group's keys, and the means to reach them. */
export interface GroupAccess {
  readonly connection: Connection;
  readonly kv: Kv;
  readonly watches: Watches;
  readonly layout: Layout;
}

export interface Context extends GroupAccess {
  readonly session: Session;
  /** Reports an error from which the worker recovers by itself. */
  readonly report: (error: unknown) => void;
}

/** The operations in one transaction. The default limit of Hexkeep and etcd is 128. */
export const WRITES_PER_TXN_MAX = 120;
/** A nested transaction counts against the same limit as its parent, so a list of them must leave space. */
export const NESTED_PER_TXN_MAX = 60;

/** Sends a transaction whose comparisons make it safe to repeat, so it is retried like a read, also on etcd. */
export const commit = (
  connection: Connection,
  request: TxnRequestInit,
  signal: AbortSignal,
  onUncertain?: () => void,
): Promise<TxnResponse> => connection.unary(KVService.txn, request, 'read', { signal }, onUncertain);
