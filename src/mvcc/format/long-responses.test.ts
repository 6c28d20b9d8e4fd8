import { expect, it } from 'vitest';
import { DeleteRangeResponse, TxnResponse } from '../../../proto/gen/rpc.js';
import { decodeDeletion, decodeTxn, encodeDeletion, encodeTxn, isLongTxn } from './long-responses.js';

const header = { clusterId: 5n, revision: 300 };
const kv = { key: Buffer.from('k'), value: Buffer.alloc(400_000, 1), modRevision: 200, version: 1, lease: -1n };
const deletion = { header, deleted: 3, prevKvs: [kv, kv, kv] };

it('a long transaction response has the bytes of the generated codec, with or without decoding its key-values', () => {
  const range = { responseRange: { header, kvs: [kv, kv], more: true, count: 7 } };
  const nested = {
    responseTxn: { responses: [range, { responseDeleteRange: deletion }, { responseDeleteRange: {} }] },
  };
  const responses = [range, { responseRange: {} }, { responsePut: { prevKv: kv } }, nested];
  const expected = TxnResponse.encode({ header, succeeded: true, responses });
  const [objects, shallow] = [TxnResponse.decode(expected), decodeTxn(expected)];
  expect([objects, { ...objects, responses: objects.responses.slice(0, 2) }].map(isLongTxn)).toEqual([true, false]);
  expect(shallow.responses[0]?.responseRange).toMatchObject({ kvs: [], more: true, count: 7 });
  for (const response of [objects, shallow]) expect(Buffer.compare(encodeTxn(response), expected)).toBe(0);
});

it('a long deletion response keeps its key-values encoded', () => {
  const expected = DeleteRangeResponse.encode(deletion);
  const shallow = decodeDeletion(expected);
  expect([shallow.deleted, shallow.prevKvs, Buffer.compare(encodeDeletion(shallow), expected)]).toEqual([3, [], 0]);
});
