import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import protobuf from 'protobufjs';
import { describe, expect, it } from 'vitest';
import { RangeRequest, TxnRequest, type TxnRequestInit, WatchCreateRequest, WatchResponse } from './gen/rpc.js';

const proto = (file: string): string => fileURLToPath(new URL(file, import.meta.url));
const root = protobuf.loadSync(proto('./rpc.proto'));

const txn: TxnRequestInit = {
  compare: [{ key: Buffer.from('k'), target: 3, value: Buffer.from('v'.repeat(200)), rangeEnd: Buffer.from('z') }],
  success: [
    { requestPut: { key: Buffer.from('a'), value: Buffer.from('1'), lease: -5n } },
    { requestTxn: { success: [{ requestDeleteRange: { key: Buffer.from('b'), prevKv: true } }], failure: [{}] } },
  ],
  failure: [{ requestRange: { key: Buffer.from('c'), limit: 2 ** 40, serializable: true } }],
};

describe('generated codecs', () => {
  it('round-trip long and deeply nested messages', () => {
    const bytes = TxnRequest.encode(txn);
    expect(Buffer.from(TxnRequest.encode(TxnRequest.decode(bytes)))).toEqual(Buffer.from(bytes));
    expect(TxnRequest.decode(bytes)).toMatchObject(txn);
  });

  it('agree with protobufjs on the bytes', () => {
    const reference = root.lookupType('etcdserverpb.TxnRequest');
    const theirs = reference.encode(reference.decode(TxnRequest.encode(txn))).finish();
    expect(TxnRequest.decode(theirs)).toMatchObject(txn);
  });

  it.each([1, 127, 128, 2 ** 28 - 1, 2 ** 28, 2 ** 32 - 1, 2 ** 32, 2 ** 53 - 1, -1, -(2 ** 40)])(
    'encode the number %d as protobufjs does, and decode it again',
    (limit) => {
      const bytes = RangeRequest.encode({ limit });
      expect(RangeRequest.decode(bytes).limit).toBe(limit);
      const theirs = root.lookupType('etcdserverpb.RangeRequest').encode({ limit }).finish();
      expect(Buffer.from(bytes)).toEqual(Buffer.from(theirs));
    },
  );

  it('support re-entrant encoding, and recover after a failed encode', () => {
    const request = { key: Buffer.from('k'), limit: 3 };
    const nested = {
      ...request,
      get limit(): number {
        return TxnRequest.encode(txn).length > 0 ? 3 : 0;
      },
    };
    expect(RangeRequest.encode(nested)).toEqual(RangeRequest.encode(request));
    const broken = {
      ...request,
      get limit(): number {
        throw new Error('broken');
      },
    };
    expect(() => RangeRequest.encode(broken)).toThrow('broken');
    expect(RangeRequest.decode(RangeRequest.encode(request))).toMatchObject(request);
  });

  it('decode packed and unpacked repeated numbers', () => {
    const packed = WatchCreateRequest.encode({ key: Buffer.from('k'), filters: [0, 1] });
    expect(WatchCreateRequest.decode(packed).filters).toEqual([0, 1]);
    expect(WatchCreateRequest.decode(Buffer.from([0x28, 0, 0x28, 1])).filters).toEqual([0, 1]);
  });

  it.each([
    ['a nested message longer than the whole', [0x0a, 0x05, 0x08]],
    ['a field cut off', [0x10]],
    ['field number 0', [0x00, 0x00]],
    ['a nested message that ends inside a field', [0x0a, 0x01, 0x08, 0x01]],
  ])('reject %s', (_name, bytes) => expect(() => WatchResponse.decode(Buffer.from(bytes))).toThrow());

  it.each(['generate-codec.mjs', 'generate-descriptors.mjs'])('match the output of %s', (script) => {
    execFileSync(process.execPath, [proto(`../scripts/${script}`), '--check']);
  });
});

// The log of 0.5.0 can hold a request as it came, because that release skipped the field. All replicas must apply that entry.
it.each([
  ['bytes', 'c23e020102'],
  ['a fixed32', 'c53e02000000'],
  ['a fixed64', 'c13e0200000000000000'],
  ['a varint of twelve bytes', `c03e${'82'.repeat(11)}00`],
])('a transaction whose field `reserve` is %s asks for no reserve', (_, field) => {
  const bytes = TxnRequest.encode(txn);
  expect(TxnRequest.decode(Buffer.concat([Buffer.from(field, 'hex'), bytes]))).toEqual(TxnRequest.decode(bytes));
});
