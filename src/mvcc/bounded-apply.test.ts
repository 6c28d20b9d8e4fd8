// The invariant that no log entry needs unbounded memory to apply, measured by what a replica reads and returns.

import { afterEach, expect, it, vi } from 'vitest';
import { SimRandom } from '../../jepsen-lite/runtime/random.js';
import { OnceWrite } from '../../proto/gen/answers.js';
import {
  CompareResult,
  type RequestOpInit,
  TxnRequest,
  type TxnRequestInit,
  type TxnResponse,
} from '../../proto/gen/rpc.js';
import { CountingState } from '../../test/support/fakes/counting-state.js';
import { Replica } from '../../test/support/fakes/replica.js';
import { numberedKey, RequestShapes } from '../../test/support/fakes/request-shapes.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import { EntryType } from '../raft/raft-types.js';
import { WriteTxn } from './eval/write-txn.js';
import { encodeCommand } from './format/command.js';
import { openMvcc } from './state-machine.js';
import { type ApplyResult, CommandKind } from './state-machine-types.js';

const KEYS = 6_000;
const ALL = { key: numberedKey(0), rangeEnd: numberedKey(KEYS) };
const usual = { ...limits };
afterEach(() => void Object.assign(limits, usual));

const put = (number: number): RequestOpInit => ({ requestPut: { key: numberedKey(number), value: Buffer.from('v') } });
/** The request that made every member run out of heap, again at every start. */
const PUT_AND_LISTS = TxnRequest.encode({ success: [put(0), ...Array(8).fill({ requestRange: ALL })] });
const idOf = (name: string) => ({ name, number: 0, settled: 0, user: '', isolated: true });
const onceOf = (name: string, request: Uint8Array, defersReads: boolean): Uint8Array =>
  OnceWrite.encode({ id: idOf(name), kind: CommandKind.txn, request, defersReads });

async function filled() {
  // Only reads of the disk are counted.
  Object.assign(limits, { scanCopiedBytesMax: 0 });
  const state = new CountingState();
  const replica = await Replica.on(state);
  for (let at = 0; at < KEYS; at += 1_000) {
    await replica.run(
      CommandKind.txn,
      TxnRequest.encode({ success: Array.from({ length: 1_000 }, (_, i) => put(at + i)) }),
    );
  }
  state.resetReads();
  return { state, replica };
}

const withBigints = (_: string, value: unknown): unknown => (typeof value === 'bigint' ? `${value}` : value);

const objectsIn = ({ responses }: TxnResponse): number =>
  responses.reduce(
    (sum, { responseRange, responseDeleteRange, responseTxn }) =>
      sum + (responseTxn ? objectsIn(responseTxn) : (responseRange?.kvs ?? responseDeleteRange?.prevKvs ?? []).length),
    0,
  );
const objectsOf = ({ response }: ApplyResult): number =>
  response.kind === 'txn' ? objectsIn(response.txn) : Number.NaN;

it.each([
  ['without an idempotency key', CommandKind.txn, PUT_AND_LISTS],
  ['with an idempotency key', CommandKind.once, onceOf('a', PUT_AND_LISTS, true)],
])('a put with large ranges reads none of their keys %s', async (_, kind, payload) => {
  const { state, replica } = await filled();
  expect(objectsOf(await replica.run(kind, payload))).toBe(0);
  expect(state.reads.records).toBe(0);
  expect(replica.store.idempotency.known(idOf('a'))?.answer?.response.length ?? 0).toBeLessThan(200);
});

it('a replica that lacks the counts of ranges reads a fixed number of keys, and defers the same reads', async () => {
  const [counting, reading] = [await filled(), await filled()];
  const shapes = new RequestShapes(new SimRandom(2), KEYS, 100);
  for (let i = 0; i < 15; i++) {
    const request = i === 0 ? PUT_AND_LISTS : TxnRequest.encode(shapes.txn(counting.replica.store.revision));
    const expected = await counting.replica.run(CommandKind.txn, request);
    const knownCount = vi.spyOn(WriteTxn.prototype, 'knownCount').mockReturnValue(undefined);
    const actual = await reading.replica.run(CommandKind.txn, request).finally(() => knownCount.mockRestore());
    expect(JSON.stringify(actual.response, withBigints)).toBe(JSON.stringify(expected.response, withBigints));
    // One more key shows that the range is larger, and one more is read because the put might have replaced it.
    if (i === 0) expect(reading.state.reads.records).toBe(limits.applyReadKeysMax + 2);
  }
});

it('a transaction with a mass deletion scans the range of its compare once', async () => {
  const state = new CountingState();
  const store = await openMvcc({ self: 1n, state, quotaBytes: 1e9 });
  const requestDeleteRange = { key: numberedKey(1), rangeEnd: numberedKey(5) };
  Object.assign(limits, { massDeletionKeys: 1, rangeFastPathKeysMax: 1 });
  const compared = vi.spyOn(WriteTxn.prototype, 'compared');
  const requests = [
    { success: [0, 1, 2, 3, 4].map(put) },
    { compare: [{ ...ALL, result: CompareResult.GREATER, version: 0 }], success: [put(0), { requestDeleteRange }] },
  ];
  const dataOf = (request: TxnRequestInit): Uint8Array =>
    encodeCommand(CommandKind.txn, 1n, 0, TxnRequest.encode(request));
  await store.apply(
    requests.map((request, i) => ({ index: i + 1, term: 1, type: EntryType.normal, data: dataOf(request) })),
  );
  await store.massDeletion;
  expect([store.keyCount, compared.mock.calls.length]).toEqual([1, 1]);
  compared.mockRestore();
});

it('no request shape returns more key-values from apply than the limit', async () => {
  const { replica } = await filled();
  const shapes = new RequestShapes(new SimRandom(1), KEYS, 100);
  for (let i = 0; i < 30; i++) {
    const request = TxnRequest.encode(shapes.txn(replica.store.revision));
    const result = await replica.run(CommandKind.once, onceOf(`${i}`, request, i % 2 === 0));
    expect(objectsOf(result)).toBeLessThanOrEqual(limits.applyReadKeysMax);
  }
});

it('an entry of the previous release keeps its whole response encoded, also for a retry', async () => {
  const { replica } = await filled();
  const payload = onceOf('a', PUT_AND_LISTS, false);
  for (const _attempt of ['first', 'retry']) expect(objectsOf(await replica.run(CommandKind.once, payload))).toBe(0);
  expect(replica.store.idempotency.known(idOf('a'))?.answer?.response.length).toBeGreaterThan(8 * KEYS * 20);
});

it('an entry of the previous release stops reading once its response cannot be stored', async () => {
  const { state, replica } = await filled();
  Object.assign(limits, { idempotencyBytesMax: 30_000, idempotencyPerUserBytesMin: 1_000 });
  const payload = onceOf('a', PUT_AND_LISTS, false);
  const { error, revision } = await replica.run(CommandKind.once, payload);
  expect([error, state.reads.records < KEYS]).toEqual([undefined, true]);
  expect((await replica.run(CommandKind.once, payload)).error?.message).toBe(errors.responseNotKept().message);
  expect(replica.store.revision).toBe(revision);
});
