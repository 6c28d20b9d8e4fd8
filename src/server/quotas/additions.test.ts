import { expect, it } from 'vitest';
import { type RequestOpInit, TxnRequest, type TxnRequestInit } from '../../../proto/gen/rpc.js';
import { type Amounts, additionsOf } from './additions.js';

const put = (key: string, valueBytes: number): RequestOpInit => ({
  requestPut: { key: Buffer.from(key), value: Buffer.alloc(valueBytes) },
});

function amountsOf(txn: TxnRequestInit): Amounts {
  const request = TxnRequest.decode(TxnRequest.encode(txn));
  const found = additionsOf(request, Buffer.from('c/'), () => undefined);
  return { keys: found?.keys ?? 0, bytes: found?.bytes ?? 0, historyBytes: found?.historyBytes ?? 0 };
}

const manyKeys = [put('c/1', 0), put('c/2', 0)];
const manyBytes = [put('c/3', 997)];

it.each<[string, TxnRequestInit]>([
  ['success', { success: manyBytes, failure: manyKeys }],
  ['failure', { success: manyKeys, failure: manyBytes }],
  ['nested failure', { success: [{ requestTxn: { success: manyKeys, failure: manyBytes } }] }],
])('each amount comes from the branch that adds more of it, with the large value in the %s branch', (_, txn) => {
  const { historyBytes } = amountsOf({ success: manyBytes });
  expect(historyBytes).toBeGreaterThan(1_000);
  expect(amountsOf(txn)).toEqual({ keys: 2, bytes: 1_000, historyBytes });
});
