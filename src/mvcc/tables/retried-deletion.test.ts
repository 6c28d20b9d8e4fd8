import { expect, it } from 'vitest';
import { Answer } from '../../../proto/gen/answers.js';
import { DeleteRangeRequest, DeleteRangeResponse, TxnRequest, TxnResponse } from '../../../proto/gen/rpc.js';
import { CommandKind } from '../state-machine-types.js';
import { fingerprintOf, recordForRequest } from './idempotency-records.js';

const deleted = { deleted: 1, prevKvs: [{ key: Buffer.from('b'), value: Buffer.from('old') }] };
const from = (key: string) => ({ key: Buffer.from(key), rangeEnd: Buffer.from('z'), prevKv: true });

const FORMS = {
  deleteRange: {
    request: (key: string) => DeleteRangeRequest.encode(from(key)),
    response: DeleteRangeResponse.encode(deleted),
    decode: (response: Uint8Array) => DeleteRangeResponse.decode(response),
  },
  txn: {
    request: (key: string) => TxnRequest.encode({ success: [{ requestDeleteRange: from(key) }] }),
    response: TxnResponse.encode({ succeeded: true, responses: [{ responseDeleteRange: deleted }] }),
    decode: (response: Uint8Array) => TxnResponse.decode(response).responses[0]?.responseDeleteRange,
  },
};

it.each([
  ['deleteRange', 'txn'],
  ['txn', 'deleteRange'],
] as const)('a deletion that was applied as %s and is retried as %s gets its first response', (first, retry) => {
  const [kind, { request, response }] = [CommandKind[first], FORMS[first]];
  const record = { ...Answer.empty(), kind, response, revision: 5, fingerprint: fingerprintOf(kind, request('a')) };
  const find = (key: string) => recordForRequest(record, CommandKind[retry], FORMS[retry].request(key));
  expect(find('a')).toMatchObject({ kind: CommandKind[retry], revision: 5 });
  expect(FORMS[retry].decode(find('a')!.response)).toMatchObject(deleted);
  expect(find('b')).toBeUndefined();
});
