// The add operation of transactions, through one member's API.

import { beforeEach, expect, it } from 'vitest';
import { type AddRequestInit, KVService, type RequestOpInit, TxnRequest, TxnResponse } from '../../proto/gen/rpc.js';
import { INT64_MAX, INT64_MIN } from '../../proto/integers.js';
import { FakeCaller } from '../../test/support/fakes/call.js';
import { FakeNode } from '../../test/support/fakes/node.js';
import { errors } from '../errors.js';
import { hasAdd, hasPut } from '../mvcc/eval/request-checks.js';
import { encodeGrant } from '../mvcc/format/command.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { createApi } from '../server/api.js';
import { effectsOfTxn } from '../server/audit/effects.js';
import { methodInfo } from '../server/method-info.js';
import { createMethods } from '../server/methods.js';
import { additionsOf } from '../server/quotas/additions.js';

const TXN = KVService.txn.path;
const key = Buffer.from('k');
const add = (delta: bigint, more: AddRequestInit = {}): RequestOpInit => ({ requestAdd: { key, delta, ...more } });
const txnOf = (...success: RequestOpInit[]): TxnRequest => TxnRequest.decode(TxnRequest.encode({ success }));

let node: FakeNode;
let call: FakeCaller;

beforeEach(async () => {
  node = await FakeNode.create();
  call = new FakeCaller(createMethods(createApi(node.services)));
});

const put = (value: string, lease = 0n) => call.unary(KVService.put.path, { key, value: Buffer.from(value), lease });
const stored = async () => (await call.unary(KVService.range.path, { key })).kvs[0];
const sumOf = async (op: RequestOpInit): Promise<bigint> =>
  (await call.unary(TXN, { success: [op] })).responses[0].responseAdd.sum;
const refusal = (...success: RequestOpInit[]): Promise<string> => call.refusal(TXN, { success });
const textOf = ({ code, message }: { code: number; message: string }): string => `${code} ${message}`;

it('counts from 0, and stores decimal text', async () => {
  expect([await sumOf(add(5n)), await sumOf(add(-7n))]).toEqual([5n, -2n]);
  expect(await stored()).toMatchObject({ value: Buffer.from('-2'), version: 2 });
});

it('keeps the lease of the key', async () => {
  await node.group.propose(CommandKind.leaseGrantExact, encodeGrant({ ID: 9n, TTL: 60 }));
  await put('1', 9n);
  await sumOf(add(1n));
  expect(await stored()).toMatchObject({ value: Buffer.from('2'), lease: 9n });
});

it.each([
  '',
  'a',
  '1.5',
  '+1',
  '01',
  '-0',
  ' 1',
  '1\n',
  '0x1',
  `${INT64_MAX + 1n}`,
  `${INT64_MIN - 1n}`,
  '1'.repeat(99),
])('refuses the value %j', async (value) => {
  await put(value);
  expect(await refusal(add(1n))).toBe(textOf(errors.notAnInteger()));
});

it.each<[string, bigint, bigint, AddRequestInit]>([
  ['the greatest integer', INT64_MAX, 1n, {}],
  ['the least integer', INT64_MIN, -1n, {}],
  ['a maximum', 3n, 1n, { sumMax: 3n }],
  ['a minimum of 0', 0n, -1n, { sumMin: 0n }],
])('reaches %s, and fails the whole transaction beyond it', async (_, last, step, bounds) => {
  await put(`${last - step}`);
  expect(await sumOf(add(step, bounds))).toBe(last);
  const other = Buffer.from('other');
  expect(await refusal({ requestPut: { key: other } }, add(step, bounds))).toBe(textOf(errors.sumOutOfBounds()));
  expect(await stored()).toMatchObject({ value: Buffer.from(`${last}`) });
  expect((await call.unary(KVService.range.path, { key: other })).count).toBe(0);
});

it.each([
  ['an empty key', [{ requestAdd: {} }], errors.emptyKey()],
  ['bounds that exclude every sum', [add(1n, { sumMin: 2n, sumMax: 1n })], errors.emptyBounds()],
  ['two adds to one key', [add(1n), { requestTxn: { success: [add(1n)] } }], errors.duplicateKey()],
  ['an add to a deleted key', [{ requestDeleteRange: { key } }, add(1n)], errors.duplicateKey()],
  ['an operation with a put too', [{ ...add(1n), requestPut: { key } }], errors.mixedOperation()],
])('rejects %s', async (_, ops, error) => {
  expect(await refusal(...ops)).toBe(textOf(error));
});

it('is ignored beside another request in an entry that an earlier release logged', async () => {
  const success = [{ ...add(1n), requestPut: { key, value: Buffer.from('put') } }];
  await node.group.propose(CommandKind.txn, TxnRequest.encode({ success }));
  expect(await stored()).toMatchObject({ value: Buffer.from('put') });
  const read = txnOf({ ...add(1n), requestRange: { key } });
  expect([hasAdd(read), hasPut(read)]).toEqual([false, false]);
});

it('needs read and write permission, counts against quotas, and is audited as a put', () => {
  const txn = txnOf(add(1n));
  expect(methodInfo(KVService.txn).keys(txn)).toMatchObject([
    { access: 'write', key },
    { access: 'read', key },
  ]);
  expect(hasPut(txn)).toBe(true);
  expect(additionsOf(txn, key, () => undefined)).toMatchObject({ keys: 1, bytes: 21 });
  const response = TxnResponse.encode({ succeeded: true, responses: [{ responseAdd: { sum: 1n } }] });
  expect(effectsOfTxn(txn, response)).toMatchObject({ puts: [{ key }] });
});
