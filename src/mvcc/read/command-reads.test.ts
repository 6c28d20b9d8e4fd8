import { afterEach, expect, it, vi } from 'vitest';
import {
  CompareResult,
  CompareTarget,
  RangeRequest,
  type RequestOpInit,
  SortOrder,
  TxnRequest,
  type TxnRequestInit,
  type TxnResponse,
} from '../../../proto/gen/rpc.js';
import { CountingState } from '../../../test/support/fakes/counting-state.js';
import { Replica } from '../../../test/support/fakes/replica.js';
import { limits } from '../../limits.js';
import { WriteTxn } from '../eval/write-txn.js';
import { CommandKind } from '../state-machine-types.js';

const KEYS = 3_000;
const keyOf = (i: number): Buffer => Buffer.from(`k${String(i).padStart(5, '0')}`);
const put = (i: number): RequestOpInit => ({ requestPut: { key: keyOf(i), value: Buffer.from('v') } });
const ALL = { key: Buffer.from('k'), rangeEnd: Buffer.from('l') };

const usual = { ...limits };
afterEach(() => {
  Object.assign(limits, usual);
  vi.restoreAllMocks();
});

async function filled() {
  const state = new CountingState();
  const replica = await Replica.on(state);
  const txn = async (request: TxnRequestInit): Promise<TxnResponse> =>
    ((await replica.run(CommandKind.txn, TxnRequest.encode(request))).response as { txn: TxnResponse }).txn;
  for (let at = 0; at < KEYS; at += 100) await txn({ success: Array.from({ length: 100 }, (_, i) => put(at + i)) });
  state.resetReads();
  return { state, txn, store: replica.store };
}

it.each([
  ['with', usual.keyIndexBytesMax, 10],
  ['without', 0, Number.POSITIVE_INFINITY],
])(
  'a transaction reads the first keys and counts the rest %s the key index',
  async (_, keyIndexBytesMax, recordsMax) => {
    Object.assign(limits, { keyIndexBytesMax });
    const { state, txn, store } = await filled();
    const changes = [{ requestDeleteRange: { key: keyOf(0) } }, put(1), put(KEYS), put(KEYS + 1)];
    const ranges = [{ limit: 2 }, { countOnly: true }, { limit: 2, revision: store.revision }];
    const { responses } = await txn({
      success: [...changes, ...ranges.map((one) => ({ requestRange: { ...ALL, ...one } }))],
    });
    const found = responses.flatMap(({ responseRange }) => responseRange ?? []);
    expect(found.map(({ kvs, count, more }) => [kvs.map(({ key }) => key).join(), count, more])).toEqual([
      ['k00001,k00002', KEYS + 1, true],
      ['', KEYS + 1, false],
      ['k00000,k00001', KEYS, true],
    ]);
    expect(state.reads.records).toBeLessThan(recordsMax);
  },
);

it('a compare over a range retains only the keys that decide it', async () => {
  const { txn } = await filled();
  const compare = [{ ...ALL, target: CompareTarget.VERSION, result: CompareResult.EQUAL, version: 1 }];
  const retained: number[] = [];
  const { compared } = WriteTxn.prototype;
  vi.spyOn(WriteTxn.prototype, 'compared').mockImplementation(function* (this: WriteTxn, c) {
    const kvs = yield* compared.call(this, c);
    retained.push(kvs.length);
    return kvs;
  });
  expect((await txn({ compare, success: [put(2_000), put(2_500)] })).succeeded).toBe(true);
  expect((await txn({ compare, success: [put(0)] })).succeeded).toBe(false);
  expect(retained).toEqual([1, 2]);
});

it('a range that asks for ascending keys needs no scan for its first key', async () => {
  const { state, store } = await filled();
  const { kvs, count } = await store.range({ ...RangeRequest.empty(), ...ALL, limit: 1, sortOrder: SortOrder.ASCEND });
  expect([kvs.length, count, state.reads.seeks]).toEqual([1, KEYS, 0]);
});
