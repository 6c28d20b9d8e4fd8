// Encodes a large transaction response into one buffer of the exact size. The generated encoder grows its buffer by
// doubling, which takes three times the memory.

import type { KeyValue } from '../../proto/gen/kv.js';
import { RangeResponse, ResponseOp, TxnResponse } from '../../proto/gen/rpc.js';
import { kvBytes, varintBytes, writeKv, writeVarint } from './encode-kv.js';

const LONG_BYTES = 1024 * 1024;
/** Tags of TxnResponse.responses, ResponseOp.response_range, ResponseOp.response_txn and RangeResponse.kvs. */
const Tag = { op: 0x1a, range: 0x0a, txn: 0x22, kv: 0x12 } as const;

interface Part {
  readonly bytes: number;
  /** Writes the part at offset `at`. Returns the offset after it. */
  write(out: Buffer, at: number): number;
}

const fieldBytes = (bytes: number): number => 1 + varintBytes(bytes) + bytes;

const encoded = (bytes: Uint8Array): Part => ({
  bytes: bytes.length,
  write(out, at) {
    out.set(bytes, at);
    return at + bytes.length;
  },
});

const joined = (parts: readonly Part[]): Part => ({
  bytes: parts.reduce((sum, { bytes }) => sum + bytes, 0),
  write: (out, start) => parts.reduce((at, part) => part.write(out, at), start),
});

const field = (tag: number, part: Part): Part => ({
  bytes: fieldBytes(part.bytes),
  write: (out, at) => part.write(out, writeVarint(out, writeVarint(out, at, tag), part.bytes)),
});

const ofKvs = (kvs: readonly KeyValue[]): Part => ({
  bytes: kvs.reduce((sum, kv) => sum + fieldBytes(kvBytes(kv)), 0),
  write: (out, start) => kvs.reduce((at, kv) => writeKv(out, at, Tag.kv, kv, kvBytes(kv)), start),
});

const ofRange = ({ header, kvs, ...rest }: RangeResponse): Part =>
  joined([encoded(RangeResponse.encode({ header })), ofKvs(kvs), encoded(RangeResponse.encode(rest))]);

function ofOp(op: ResponseOp): Part {
  if (op.responseRange !== undefined) return field(Tag.range, ofRange(op.responseRange));
  return op.responseTxn === undefined ? encoded(ResponseOp.encode(op)) : field(Tag.txn, ofTxn(op.responseTxn));
}

const ofTxn = ({ responses, ...rest }: TxnResponse): Part =>
  joined([encoded(TxnResponse.encode(rest)), ...responses.map((op) => field(Tag.op, ofOp(op)))]);

function readBytes({ responses }: TxnResponse): number {
  let bytes = 0;
  for (const { responseRange, responseTxn } of responses) {
    if (responseTxn !== undefined) bytes += readBytes(responseTxn);
    for (const { key, value } of responseRange?.kvs ?? []) bytes += key.length + value.length;
  }
  return bytes;
}

export const isLong = (response: TxnResponse): boolean => readBytes(response) > LONG_BYTES;

export function encodeLongTxn(response: TxnResponse): Uint8Array {
  const part = ofTxn(response);
  const out = Buffer.allocUnsafeSlow(part.bytes);
  return out.subarray(0, part.write(out, 0));
}
