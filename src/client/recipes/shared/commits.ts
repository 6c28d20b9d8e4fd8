// The two ways in which recipes send a transaction, which differ in their retries, and a batcher for each.

import { KVService, type TxnRequestInit, type TxnResponse } from '../../../../proto/gen/rpc.js';
import { clientErrors, errors, type RpcError } from '../../../errors.js';
import { NESTED_PER_TXN_MAX } from '../../base/limits.js';
import type { Connection } from '../../connection/connection.js';
import { resolveGuards } from '../../connection/guard.js';
import type { CallOptions, UnaryOptions } from '../../connection/options.js';
import { Batcher, type BatchRules, RULES_UNPACED } from './batcher.js';

/** Sends a transaction that must not be applied twice. It is retried only where that cannot happen. */
export const commitOnce = (
  connection: Connection,
  request: TxnRequestInit,
  options: UnaryOptions,
): Promise<TxnResponse> =>
  connection.unary(KVService.txn, resolveGuards(request), 'once', options).catch((error: RpcError) => {
    // A server may drop a large response before a retry fetches it. The caller then does not know which comparisons held.
    throw errors.responseNotKept.is(error) ? clientErrors.unknownOutcome(error) : error;
  });

/** Sends a transaction whose comparisons make it safe to repeat, so it is retried like a read, also on etcd. */
export const commitRepeatable = (
  connection: Connection,
  request: TxnRequestInit,
  signal: AbortSignal,
): Promise<TxnResponse> => connection.unary(KVService.txn, request, 'read', { signal });

/** The responses of nested transactions, each with the header of the outer one. */
const nestedResponses = ({ header, responses }: TxnResponse): TxnResponse[] =>
  responses.map(({ responseTxn }) => ({ ...(responseTxn as TxnResponse), header }));

export type Commits = Batcher<TxnRequestInit, TxnResponse>;

/** Like `commitOnce`, but it nests the transactions in one, in which each keeps its own comparisons. */
export async function commitTogether(
  connection: Connection,
  requests: readonly TxnRequestInit[],
  options: UnaryOptions,
): Promise<TxnResponse[]> {
  if (requests.length === 1) return [await commitOnce(connection, requests[0] as TxnRequestInit, options)];
  const success = requests.map((requestTxn) => ({ requestTxn }));
  return nestedResponses(await commitOnce(connection, { success }, options));
}

/** Sends concurrent transactions with `commitTogether`. */
export const sharedCommits = (connection: Connection, rules = RULES_UNPACED): Commits =>
  new Batcher(connection.environment, (requests, options) => commitTogether(connection, requests, options), rules);

export interface RepeatableTxn {
  /** It must be small, such as a write of one key. */
  readonly request: TxnRequestInit;
  /** Called if an attempt failed that may still be applied. */
  readonly onUncertain?: () => void;
}

export type RepeatableCommits = Batcher<RepeatableTxn, TxnResponse>;

const REPEATABLE_RULES: BatchRules = {
  callsMax: NESTED_PER_TXN_MAX,
  inFlightMax: 32,
  isPaced: false,
  // A placement rule covers some of the keys, and a placed key cannot be put together with others.
  isDivisible: (error) => errors.placedKeyAcrossPartitions.is(error),
};

/** Like `sharedCommits`, with the retries of `commitRepeatable`. It takes thousands of transactions at once. */
export function sharedRepeatableCommits(connection: Connection): RepeatableCommits {
  const send = async (txns: readonly RepeatableTxn[], options: CallOptions): Promise<TxnResponse[]> => {
    const success = txns.map(({ request }) => ({ requestTxn: request }));
    const onUncertain = (): void => {
      for (const txn of txns) txn.onUncertain?.();
    };
    return nestedResponses(await connection.unary(KVService.txn, { success }, 'read', options, onUncertain));
  };
  return new Batcher(connection.environment, send, REPEATABLE_RULES);
}
