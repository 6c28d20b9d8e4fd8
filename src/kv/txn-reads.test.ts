import { describe, expect, it } from 'vitest';
import type { KeyValue } from '../../proto/gen/kv.js';
import { type RangeResponse, type RequestOpInit, TxnRequest } from '../../proto/gen/rpc.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import type { TakeKeys } from '../mvcc/state-machine-types.js';
import type { Router } from '../placement/routing/router-types.js';
import { bounded, checkReads } from './txn-reads.js';

const MiB = 1024 * 1024;
const stored = { key: Buffer.from('k'), value: Buffer.alloc(40 * MiB) } as unknown as KeyValue;
const found: RangeResponse = { header: undefined, kvs: [stored], more: false, count: 1 };
const scan = async (_: unknown, take: TakeKeys): Promise<RangeResponse> => {
  await take(found.kvs);
  return { ...found, kvs: [] };
};
const store = { sizeBytes: 41 * MiB, rangeFast: () => undefined, range: scan };
const group = { isHere: true, store } as unknown as GroupHandle;
const router = { groups: [group], routes: { forRange: () => [group] } } as unknown as Router;

const range: RequestOpInit = { requestRange: { key: Buffer.from('a'), rangeEnd: Buffer.from('z') } };
const reading = (count: number): TxnRequest =>
  TxnRequest.decode(TxnRequest.encode({ success: [{ requestTxn: { failure: Array(count).fill(range) } }] }));

describe('a transaction', () => {
  it('that writes may read all data once without being measured, but not many times', async () => {
    expect(checkReads(router, reading(1), true)).toBeUndefined();
    expect(checkReads(router, reading(3), false)).toBeUndefined();
    await expect(checkReads(router, reading(3), true)).rejects.toThrow('split the transaction');
    await expect(checkReads(router, reading(9), false)).rejects.toThrow('split the transaction');
  });

  it('may read many small ranges', async () => {
    const short = { ...group, store: { ...group.store, range: async () => ({ ...found, kvs: [] }) } };
    const few = { ...router, routes: { forRange: () => [short] } } as unknown as Router;
    await checkReads(few, reading(1_000), true);
  });

  it('that is read-only has a limit on its response size', async () => {
    const snapshot = bounded(router, { revision: 1, range: async () => found });
    const read = async (): Promise<void> => {
      for (let i = 0; i < 13; i++) await snapshot.range(reading(1) as never);
    };
    await expect(read()).rejects.toThrow('split the transaction');
  });
});
