import { expect, it } from 'vitest';
import { TxnRequest } from '../../proto/gen/rpc.js';
import { TxnExecute } from '../../proto/gen/txn.js';
import { WaitingTxns } from './waiting-txns.js';

it('fails a malformed request when it could run, and runs the others', async () => {
  const waiting = new WaitingTxns({ monotonicMs: () => 0 });
  const add = (request: Uint8Array) => waiting.add({ ...TxnExecute.empty(), request, groups: [1, 2], waitMs: 1_000 });
  const take = () => waiting.take(() => false, new Set()).map(({ request }) => request);
  const valid = TxnRequest.encode({ success: [{ requestPut: { key: Buffer.from('a') } }] });
  const malformed = add(valid.subarray(0, -1));
  void add(valid);
  expect(take()).toEqual([TxnRequest.decode(valid)]);
  await expect(malformed).rejects.toThrow(RangeError);
  expect(take()).toEqual([]);
});
