import { expect, it } from 'vitest';
import { KVService, TxnRequest, type TxnRequestInit } from '../../proto/gen/rpc.js';
import { putsOf, spansOf } from '../mvcc/eval/request-checks.js';
import { methodInfo } from './method-info.js';

it('quickly lists the keys and leases of a transaction, even one that will be rejected as too deeply nested', () => {
  let deep: TxnRequestInit = { success: Array.from({ length: 100_000 }, () => ({ requestPut: { lease: 1n } })) };
  for (let depth = 0; depth < 800; depth++) deep = { failure: [{ requestTxn: deep }] };
  const txn = TxnRequest.decode(TxnRequest.encode(deep));
  const { keys, leases } = methodInfo(KVService.txn);
  const counts = [keys(txn), leases(txn), putsOf(txn), spansOf(txn)].map(({ length }) => length);
  expect(counts).toEqual([100_000, 1, 100_000, 100_000]);
});
