// What a request does, as far as its retries depend on that.

import { KVService, LeaseService, type TxnRequestInit } from '../../../proto/gen/rpc.js';

/** The methods whose retries Hexkeep recognises by their idempotency key. */
export const DEDUPLICATED: ReadonlySet<string> = new Set([
  KVService.put.path,
  KVService.deleteRange.path,
  KVService.txn.path,
]);

export function onlyReads(request: TxnRequestInit): boolean {
  const ops = [...(request.success ?? []), ...(request.failure ?? [])];
  return ops.every(
    ({ requestRange, requestTxn }) => requestRange !== undefined || (requestTxn !== undefined && onlyReads(requestTxn)),
  );
}

/** Whether the request may change keys or leases. */
export function mayWrite(path: string, request: unknown): boolean {
  if (path === KVService.txn.path) return !onlyReads(request as TxnRequestInit);
  return DEDUPLICATED.has(path) || path === LeaseService.leaseGrant.path || path === LeaseService.leaseRevoke.path;
}
