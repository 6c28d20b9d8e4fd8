// Reads that are deferred until after apply, through one member's API.

import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { SimRandom } from '../../jepsen-lite/runtime/random.js';
import { OnceWrite } from '../../proto/gen/answers.js';
import {
  CompactionRequest,
  KVService,
  type RequestOpInit,
  SortOrder,
  SortTarget,
  TxnRequest,
} from '../../proto/gen/rpc.js';
import { IDEMPOTENCY_KEY } from '../../proto/metadata.js';
import { FakeCaller } from '../../test/support/fakes/call.js';
import { MemoryState } from '../../test/support/fakes/memory-state.js';
import { FakeNode, MEMBER } from '../../test/support/fakes/node.js';
import { numberedKey, RequestShapes } from '../../test/support/fakes/request-shapes.js';
import { seeds } from '../../test/support/seeds.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import { RangeCollector } from '../mvcc/eval/range-collector.js';
import { encodeCommand } from '../mvcc/format/command.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { EntryType } from '../raft/raft-types.js';
import { realTimers } from '../runtime/real.js';
import { createApi } from '../server/api.js';
import { Audit } from '../server/audit/audit.js';
import { createMethods } from '../server/methods.js';
import { RangeEncoder } from './range-encoder.js';

const TXN = KVService.txn.path;
const ALL = { key: numberedKey(0), rangeEnd: Buffer.from('k0') };
const usual = { ...limits };
afterEach(() => void Object.assign(limits, usual));

const put = (number: number, bytes = 1): RequestOpInit => ({
  requestPut: { key: numberedKey(number), value: Buffer.alloc(bytes, 'v') },
});
const once = (key: string) => ({ [IDEMPOTENCY_KEY]: key });

async function member(keys: number, { hasOldEntries = false, bytes = 1 } = {}) {
  const node = await FakeNode.create({ maxRequestBytes: 100_000 });
  if (hasOldEntries) {
    const propose = node.group.propose.bind(node.group);
    const asOld = (payload: Uint8Array) => OnceWrite.encode({ ...OnceWrite.decode(payload), defersReads: false });
    node.group.propose = (kind, payload, ...rest) =>
      propose(kind, kind === CommandKind.once ? asOld(payload) : payload, ...rest);
  }
  const call = new FakeCaller(
    createMethods(
      createApi({
        ...node.services,
        runtime: { ...node.services.runtime, timers: { ...node.services.runtime.timers, defer: realTimers.defer } },
      }),
    ),
  );
  for (let number = 0; number < keys; number++) await call.unary(TXN, { success: [put(number, bytes)] });
  const recordOf = (key: string) =>
    node.store.idempotency.known({ name: `=${key}`, number: 0, settled: 0, user: '', isolated: true })?.answer;
  return { node, call, recordOf };
}

describe.each([
  ['as this release logs them', false],
  ['as release 0.1.0 logged them', true],
])('with entries %s', (_, hasOldEntries) => {
  it.each(seeds(2))('deferred reads return what reads during apply do, also to a retry (seed %i)', async (seed) => {
    const random = new SimRandom(seed);
    const shapes = new RequestShapes(random, 16, 5);
    const [inline, deferring] = [await member(16, { hasOldEntries }), await member(16, { hasOldEntries })];
    const retries: (() => Promise<void>)[] = [];
    for (let i = 0; i < 150; i++) {
      const [path, request] =
        random.float() < 0.1
          ? [KVService.deleteRange.path, shapes.deletion()]
          : [TXN, shapes.txn(inline.node.store.revision)];
      const metadata = i % 3 === 0 ? {} : once(`${i}`);
      Object.assign(limits, usual);
      const expected = await inline.call.unary(path, request, metadata);
      Object.assign(limits, {
        applyReadKeysMax: 1 + random.below(4),
        massDeletionKeys: random.below(6),
        massDeletionSliceKeys: 2,
      });
      const check = async (): Promise<void> =>
        expect(await deferring.call.unary(path, request, metadata), `request ${i}`).toEqual(expected);
      await check();
      await deferring.node.store.massDeletion;
      await new Promise(setImmediate);
      if (inline.recordOf(`${i}`) !== undefined) retries.push(check);
      // An old entry stores the whole response.
      const stored = [inline, deferring].map(({ recordOf }) =>
        Buffer.from(recordOf(`${i}`)?.response ?? []).toString('hex'),
      );
      if (hasOldEntries) expect(stored[1]).toBe(stored[0]);
    }
    expect(retries.length).toBeGreaterThan(50);
    for (const retry of retries) await retry();
  });
});

it('a read between two writes sees the first and not the second, even if a compaction follows at once', async () => {
  const { node, call } = await member(4);
  Object.assign(limits, { applyReadKeysMax: 0 });
  const { store } = node;
  const apply = store.apply.bind(store);
  let physical: Promise<void> | undefined;
  store.onApplied((_, { response }) => {
    if (response.kind === 'compact') physical = response.physical;
  });
  const compaction = encodeCommand(
    CommandKind.compact,
    MEMBER,
    0,
    CompactionRequest.encode({ revision: store.revision + 1 }),
  );
  vi.spyOn(store, 'apply').mockImplementationOnce((entries) =>
    apply([...entries, { term: 7, index: store.appliedIndex + 2, type: EntryType.normal, data: compaction }]),
  );
  // Delay the response, so that the history would be removed before it is read.
  const { propose } = node.group;
  vi.spyOn(node.group, 'propose').mockImplementationOnce(async (...command) => {
    const result = await propose(...command);
    for (let i = 0; i < 20; i++) await new Promise(setImmediate);
    return result;
  });
  const success = [
    put(0),
    { requestRange: ALL },
    put(1),
    { requestDeleteRange: { key: numberedKey(2), prevKv: true } },
  ];
  const { responses } = await call.unary(TXN, { success });
  expect(responses[1].responseRange.kvs.map(({ version }: { version: number }) => version)).toEqual([2, 1, 1, 1]);
  expect(responses[3].responseDeleteRange.prevKvs).toMatchObject([{ key: numberedKey(2) }]);
  expect(store.compactRevision).toBe(store.revision);
  await physical;
});

it('joining a long queue of a lock opens no iterator or view, and encodes only the first keys of each batch', async () => {
  const { call } = await member(0);
  const waiters = 1_100;
  // The oldest key is the last one, and the newest the first.
  for (let last = waiters; last > 0; last -= 100)
    await call.unary(TXN, { success: Array.from({ length: 100 }, (_, i) => put(last - i)) });
  const spies = [
    vi.spyOn(MemoryState.prototype, 'iterate'),
    vi.spyOn(MemoryState.prototype, 'snapshot'),
    vi.spyOn(RangeCollector.prototype, 'add'),
  ];
  onTestFinished(() => void vi.restoreAllMocks());
  const byAge = { ...ALL, limit: 1, sortTarget: SortTarget.CREATE };
  const joined = await call.unary(TXN, {
    success: [put(0), { requestRange: { ...byAge, sortOrder: SortOrder.ASCEND } }],
  });
  const before = { ...byAge, sortOrder: SortOrder.DESCEND, maxCreateRevision: joined.header.revision - 1 };
  expect([joined.responses[1].responseRange, await call.unary(KVService.range.path, before)]).toMatchObject([
    { kvs: [{ key: numberedKey(waiters - 99) }], more: true, count: waiters + 1 },
    { kvs: [{ key: numberedKey(1) }], more: true, count: waiters + 1 },
  ]);
  // Each of the two reads has two batches.
  expect(spies.map(({ mock }) => mock.calls.length)).toEqual([0, 0, 8]);
});

it('a retry after a compaction gets small reads, and is told that the write took effect if they were large', async () => {
  const { node, call } = await member(4);
  Object.assign(limits, { applyReadKeysMax: 3 });
  const requests = [1, 0].map((limit) => ({ success: [put(0), { requestRange: { ...ALL, limit } }] }));
  const first = await call.unary(TXN, requests[0], once('small'));
  await call.unary(TXN, requests[1], once('large'));
  await call.unary(TXN, { success: [put(0)] });
  const { revision } = node.store;
  await call.unary(KVService.compact.path, { revision });
  expect(await call.unary(TXN, requests[0], once('small'))).toEqual(first);
  expect(await call.refusal(TXN, requests[1], once('large'))).toMatch(/^6 .* has taken effect.* has been compacted/);
  expect(node.store.revision).toBe(revision);
});

it('previous values beyond the limit are not stored for a retry, which reads them from history', async () => {
  const { call, recordOf } = await member(10, { bytes: 1_000 });
  Object.assign(limits, { applyReadBytesMax: 1_500 });
  const success = Array.from({ length: 10 }, (_, i) => ({ requestPut: { key: numberedKey(i), prevKv: true } }));
  const first = await call.unary(TXN, { success }, once('a'));
  for (const { responsePut } of first.responses) expect(responsePut.prevKv.value).toHaveLength(1_000);
  expect(recordOf('a')?.response.length).toBeLessThan(2_500);
  expect(await call.unary(TXN, { success }, once('a'))).toEqual(first);
});

it('the audit log has the effects of a write whose reads fail', async () => {
  const { node } = await member(4);
  const lines: string[] = [];
  const file = { write: (line: string) => lines.push(line), written: 0, lost: 0, close: async () => {} };
  const call = new FakeCaller(createMethods(createApi(node.services, new Audit(node.services, file, ''))));
  Object.assign(limits, { applyReadKeysMax: 0 });
  const reading = vi.spyOn(RangeEncoder.prototype, 'read').mockRejectedValue(errors.beyondMemoryBudget(1));
  expect(await call.refusal(TXN, { success: [put(0), { requestRange: ALL }] })).toContain('has taken effect');
  expect(await call.refusal(KVService.deleteRange.path, { ...ALL, prevKv: true })).toContain('has taken effect');
  reading.mockRestore();
  expect(lines.map((line) => JSON.parse(line))).toMatchObject([
    { revision: 6, succeeded: true },
    { revision: 7, deleted: [{ count: 4 }] },
  ]);
});

describe('the size check of a write', () => {
  const setUp = async () => {
    const started = await member(100, { bytes: 1_000 });
    Object.assign(limits, { memoryBudgetBytesDefaultMax: 150_000 });
    return started;
  };
  const ranges = (count: number, more: object = {}): RequestOpInit[] =>
    Array(count).fill({ requestRange: { ...ALL, ...more } });

  it.each([
    ['all data in each branch', { success: [put(0), ...ranges(1)], failure: ranges(1) }],
    ['ranges with a limit', { success: [put(0), ...ranges(20, { limit: 1 })] }],
    ['sorted ranges with a limit', { success: [put(0), ...ranges(20, { limit: 1, sortOrder: SortOrder.DESCEND })] }],
    ['key names', { success: [put(0), ...ranges(20, { keysOnly: true })] }],
    ['counts', { success: [put(0), ...ranges(20, { countOnly: true })] }],
  ])('admits %s', async (_, request) => {
    const { call } = await setUp();
    const { responses } = await call.unary(TXN, request, once('a'));
    expect(responses.at(-1).responseRange.count).toBe(100);
  });

  it('refuses a response that cannot fit before the write is logged', async () => {
    const { node, call } = await setUp();
    const { appliedIndex } = node.store;
    const nested = { success: [put(0), ...ranges(1), { requestTxn: { failure: ranges(1) } }] };
    expect(await call.refusal(TXN, nested)).toContain('split the transaction');
    Object.assign(limits, { memoryBudgetBytesDefaultMax: 50_000 });
    const requestDeleteRange = { ...ALL, prevKv: true };
    expect(await call.refusal(KVService.deleteRange.path, requestDeleteRange)).toContain('without prev_kv');
    expect(await call.refusal(TXN, { success: [{ requestDeleteRange }] })).toContain('without prev_kv');
    expect(node.store.appliedIndex).toBe(appliedIndex);
  });

  it('measures a range at its revision, when the keys have been deleted since', async () => {
    const { node, call } = await setUp();
    const { revision } = node.store;
    await call.unary(KVService.deleteRange.path, ALL);
    const { appliedIndex } = node.store;
    expect(await call.refusal(TXN, { success: [put(0), ...ranges(2, { revision })] })).toContain(
      'split the transaction',
    );
    expect(node.store.appliedIndex).toBe(appliedIndex);
    const { responses } = await call.unary(TXN, { success: [put(0), ...ranges(1, { revision })] });
    expect(responses[1].responseRange.kvs).toHaveLength(100);
  });

  it('counts the values that puts replace, with or without prev_kv', async () => {
    const { call } = await setUp();
    Object.assign(limits, { memoryBudgetBytesDefaultMax: 50_000 });
    const puts = (count: number) => ({ success: Array.from({ length: count }, (_, i) => put(i)) });
    expect(await call.refusal(TXN, puts(60))).toContain('split the transaction');
    await call.unary(TXN, puts(40));
  });

  it('does not refuse the retry of a write that has taken effect', async () => {
    const { node, call } = await setUp();
    const request = { success: [put(0), ...ranges(1)] };
    const first = await call.unary(TXN, request, once('a'));
    await call.unary(TXN, { success: [put(1, 90_000)] });
    const { revision } = node.store;
    expect(await call.unary(TXN, request, once('a'))).toEqual(first);
    expect(await call.refusal(TXN, request, once('b'))).toContain('split the transaction');
    expect(node.store.revision).toBe(revision);
  });

  it('does not scan a long range if measuring the short ones shows that the response fits', async () => {
    const { node, call } = await setUp();
    Object.assign(limits, { rangeBatchKeys: 10 });
    const scans = vi.spyOn(node.store, 'range');
    await call.unary(TXN, { success: [put(0), ...ranges(1), ...ranges(1, { limit: 2 })] });
    expect(scans.mock.calls.map(([{ limit }]) => limit)).toEqual([2]);
  });

  it('reads nothing for a queue claim, whatever the backlog and the other data', async () => {
    const { node, call } = await member(400, { bytes: 1_000 });
    const scans = vi.spyOn(node.store, 'range');
    const claim = TxnRequest.decode(
      TxnRequest.encode({ success: [put(0), ...ranges(2, { limit: 1 }), ...ranges(3, { countOnly: true })] }),
    );
    Object.assign(limits, { memoryBudgetBytesDefaultMax: 301_000 });
    await call.unary(TXN, claim, once('a'));
    expect(scans).not.toHaveBeenCalled();
  });
});
