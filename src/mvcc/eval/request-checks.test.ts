import { describe, expect, it } from 'vitest';
import { type RequestOpInit, TxnRequest, type TxnRequestInit } from '../../../proto/gen/rpc.js';
import { errors } from '../../errors.js';
import { checkTxn } from './request-checks.js';

const key = Buffer.from('k');
const put: RequestOpInit = { requestPut: { key } };
const removal: RequestOpInit = { requestDeleteRange: { key: Buffer.from('a'), rangeEnd: Buffer.from('z') } };
const toLast: RequestOpInit = { requestDeleteRange: { key: Buffer.from('a'), rangeEnd: Buffer.of(0) } };
const nested = (txn: TxnRequestInit): RequestOpInit => ({ requestTxn: txn });

const check = (success: readonly RequestOpInit[]) => (): void =>
  checkTxn(TxnRequest.decode(TxnRequest.encode({ success })), 128);

describe('a transaction', () => {
  it.each([
    ['two puts', [put, put]],
    ['a put and a deletion', [put, removal]],
    ['a put, then a nested deletion', [put, nested({ success: [removal] })]],
    ['a nested put, then a deletion', [nested({ success: [put] }), removal]],
    ['a nested deletion, then a put', [nested({ success: [removal] }), put]],
    ['puts in different branches of two nested ones', [nested({ success: [put] }), nested({ failure: [put] })]],
    ['a nested deletion, then a nested put', [nested({ success: [removal] }), nested({ success: [put] })]],
    ['the same in branches', [nested({ failure: [nested({ success: [removal] })] }), nested({ failure: [put] })]],
  ])('is rejected if it writes a key twice: %s', (_, ops) => {
    expect(check(ops)).toThrow(errors.duplicateKey().message);
  });

  it.each([
    ['conflicting writes in branches that exclude each other', [nested({ success: [put], failure: [removal] })]],
    ['a nested put, then a nested deletion', [nested({ success: [put] }), nested({ failure: [removal] })]],
    ['a put between deletions up to the last key', [toLast, put, toLast]],
    ['deletions of the same keys', [nested({ success: [removal] }), nested({ success: [removal] })]],
    [
      'deletions of other keys',
      [nested({ success: [put] }), nested({ success: [{ requestDeleteRange: { key: Buffer.from('x') } }] })],
    ],
  ])('may have %s', (_, ops) => {
    expect(check(ops)).not.toThrow();
  });

  it('is rejected if it is nested too deeply, whatever the operation limit is', () => {
    const nest = (depth: number): TxnRequest => {
      let txn: TxnRequestInit = { success: [put] };
      for (let i = 1; i < depth; i++) txn = { success: [nested(txn)] };
      return TxnRequest.decode(TxnRequest.encode(txn));
    };
    expect(() => checkTxn(nest(128), 10_000)).not.toThrow();
    expect(() => checkTxn(nest(129), 10_000)).toThrow(errors.tooManyOps().message);
  });

  it('is validated quickly, however many nested operations it has', () => {
    let number = 0;
    const another = (): Buffer => Buffer.from(`${number++}`);
    const fill = (count: number, op: () => RequestOpInit): RequestOpInit =>
      nested({ success: Array.from({ length: count }, op) });
    const changes = (): RequestOpInit =>
      fill(42, () =>
        number % 2 === 0 ? { requestPut: { key: another() } } : { requestDeleteRange: { key: another() } },
      );
    expect(check(Array.from({ length: 43 }, () => fill(10, changes)))).not.toThrow();
  });
});
