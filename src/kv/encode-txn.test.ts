import { expect, it } from 'vitest';
import { TxnResponse } from '../../proto/gen/rpc.js';
import { encodeLongTxn, isLong } from './encode-txn.js';

it('encodes a large transaction response to the same bytes as the generated codec', () => {
  const header = { clusterId: 5n, revision: 300 };
  const kv = { key: Buffer.from('k'), value: Buffer.alloc(400_000, 1), modRevision: 200, version: 1, lease: -1n };
  const range = { responseRange: { header, kvs: [kv, kv], more: true, count: 7 } };
  const responses = [range, { responseRange: {} }, { responsePut: {} }, { responseTxn: { responses: [range] } }];
  const expected = TxnResponse.encode({ header, succeeded: true, responses });
  const response = TxnResponse.decode(expected);
  expect([isLong(response), isLong({ ...response, responses: response.responses.slice(1) })]).toEqual([true, false]);
  expect(Buffer.compare(encodeLongTxn(response), expected)).toBe(0);
});
