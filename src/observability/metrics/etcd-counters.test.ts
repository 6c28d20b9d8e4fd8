// The values of the counters that follow etcd's rules.

import { expect, it } from 'vitest';
import { CompareTarget, KVService, WatchService } from '../../../proto/gen/rpc.js';
import { FakeCaller } from '../../../test/support/fakes/call.js';
import { FakeNode, MEMBER } from '../../../test/support/fakes/node.js';
import { TICKS_PER_HEARTBEAT } from '../../config.js';
import { Code } from '../../errors.js';
import { limits } from '../../limits.js';
import { Reads } from '../../multiraft/replica/read.js';
import { createApi } from '../../server/api.js';
import { createMethods } from '../../server/methods.js';
import { createMetrics, type MetricsOptions } from '../metrics.js';

const key = Buffer.from('k');

async function start(options: MetricsOptions = {}) {
  const node = await FakeNode.create();
  const metrics = createMetrics(node.services, { process: false, ...options });
  const api = createApi(node.services);
  api.interceptor.messages = metrics.observer;
  const methods = createMethods(api);
  /** The value of the first series that matches each pattern. */
  const values = async (...patterns: string[]): Promise<number[]> => {
    const text = await metrics.text();
    return patterns.map((pattern) => Number(new RegExp(`^${pattern} (.*)$`, 'm').exec(text)?.[1]));
  };
  return { node, metrics, methods, caller: new FakeCaller(methods), values };
}

const exists = { key, target: CompareTarget.VERSION, version: 1 };
const [get, put] = [{ requestRange: { key } }, { requestPut: { key } }];
const putOther = { requestPut: { key: Buffer.from('other') } };

it.each<[request: string, method: keyof typeof KVService, body: object, ranges: number, txns: number]>([
  ['a get', 'range', { key }, 1, 0],
  ['a put', 'put', { key }, 0, 0],
  ['a put with its previous value', 'put', { key, prevKv: true }, 1, 1],
  ['a put that keeps the value', 'put', { key, ignoreValue: true }, 1, 1],
  ['a deletion', 'deleteRange', { key }, 0, 0],
  ['a deletion with its previous value', 'deleteRange', { key, prevKv: true }, 1, 1],
  ['a transaction with one put', 'txn', { success: [put] }, 0, 0],
  ['a transaction with two puts', 'txn', { success: [put, putOther] }, 0, 1],
  ['a conditional put', 'txn', { compare: [exists], success: [put], failure: [get, get] }, 1, 0],
  ['a failed condition', 'txn', { compare: [{ ...exists, version: 9 }], success: [put], failure: [get] }, 2, 0],
  ['two compares and two operations', 'txn', { compare: [exists, exists], success: [put, get] }, 3, 2],
  ['a conditional get', 'txn', { compare: [exists], success: [get] }, 2, 1],
  ['a nested transaction', 'txn', { success: [putOther, { requestTxn: { compare: [exists], success: [get] } }] }, 2, 1],
])('counts the ranges and transactions of %s', async (_, method, body, ranges, txns) => {
  const { caller, values } = await start();
  await caller.unary(KVService.put.path, { key });
  await caller.unary(KVService[method].path, body);
  expect(await values('etcd_mvcc_range_total', 'etcd_mvcc_txn_total')).toEqual([ranges, txns]);
});

it('counts the messages of unary calls and of streams', async () => {
  const { node, metrics, methods, caller, values } = await start();
  const messagesOf = (name: string): Promise<number[]> =>
    values(...['received', 'sent'].map((way) => `grpc_server_msg_${way}_total\\{.*grpc_method="${name}"\\}`));
  const range = methods.find(({ path }) => path === KVService.range.path) ?? expect.fail('no method');
  expect(await messagesOf('Range')).toEqual([0, 0]);
  for (let i = 0; i < 3; i++) metrics.observer.started(range);
  for (const code of [Code.ok, Code.unavailable]) metrics.observer.finished(range, code);
  expect(await messagesOf('Range')).toEqual([3, 2]);
  caller.stream(WatchService.watch.path).write({ createRequest: { key } });
  for (let i = 0; i < 2; i++) {
    await caller.unary(KVService.put.path, { key });
    await node.scheduler.advance(100);
  }
  expect(await messagesOf('Watch')).toEqual([1, 3]);
});

it("counts a leader's late heartbeats once for each recipient", async () => {
  let fire = (_lateMs: number): void => {};
  const ticks = { ticks: 0, onTick: (fn: typeof fire) => (fire = fn) };
  const { node, values } = await start({ ticks });
  const { heartbeatMs } = node.services.config;
  const confState = { ...node.group.store.confState, voters: [MEMBER, 2n, 3n], learners: [4n] };
  Object.defineProperty(node.group.store, 'confState', { value: confState });
  const failuresAfter = async (...gapsMs: number[]): Promise<number[]> => {
    for (const ms of [heartbeatMs, heartbeatMs, ...gapsMs, heartbeatMs]) {
      await node.scheduler.advance(ms);
      fire(0);
      ticks.ticks += TICKS_PER_HEARTBEAT;
    }
    return values('etcd_server_heartbeat_send_failures_total');
  };
  expect(await failuresAfter(2 * heartbeatMs)).toEqual([0]);
  expect(await failuresAfter(2 * heartbeatMs + 1, 50 * heartbeatMs)).toEqual([6]);
  node.lead(2n);
  expect(await failuresAfter(50 * heartbeatMs)).toEqual([6]);
});

it('counts slow and failed ReadIndex rounds, not their reads', async () => {
  const reads = new Reads();
  const group = { proposals: { size: 0, failures: 0 }, reads, isQuiet: false, leadership: { isLeader: false } };
  const { values } = await start({ groups: [group] });
  const counts = () => values('etcd_server_slow_read_indexes_total', 'etcd_server_read_indexes_failed_total');
  const point = { index: 1, term: 1, revision: 0 };
  const add = (...deadlinesMs: number[]): void => {
    for (const ms of deadlinesMs) reads.add(ms).catch(() => {});
  };
  add(100);
  reads.confirm(reads.begin(0), point, 1, 1);
  reads.retryAny();
  expect(await counts()).toEqual([0, 0]);
  add(100, 100, 200);
  const interrupted = reads.begin(0);
  reads.retryAny();
  reads.retry(interrupted);
  expect(await counts()).toEqual([0, 1]);
  reads.confirm(interrupted, point, 1, 1);
  expect(await counts()).toEqual([1, 1]);
  add(limits.requestTimeoutMs + 100, 60_000);
  reads.begin(0);
  for (const nowMs of [50, 100, 200]) reads.expire(nowMs);
  expect(await counts()).toEqual([2, 1]);
  reads.expire(limits.requestTimeoutMs + 100);
  reads.close();
  expect(await counts()).toEqual([3, 1]);
});
