import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { ChangesService } from '../../../proto/gen/changes.js';
import { KVService, PutRequest, RangeRequest, TxnRequest } from '../../../proto/gen/rpc.js';
import { ElectionService } from '../../../proto/gen/v3election.js';
import { FakeContext, FakeStream } from '../../../test/support/fakes/call.js';
import { FakeNode } from '../../../test/support/fakes/node.js';
import { fakeRouter } from '../../../test/support/fakes/router.js';
import { NEVER } from '../../../test/support/fakes/scheduler.js';
import { LONG_WAIT } from '../../../test/support/harness/wait.js';
import { limits } from '../../limits.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import type { RequestGate, RpcMethod, ServerStream } from '../../rpc/handlers.js';
import { MemoryBudget } from '../../rpc/memory-budget.js';
import { realTimers } from '../../runtime/real.js';
import { createApi } from '../api.js';
import { createMethods } from '../methods.js';
import { survey } from './message-size.js';
import { MeteredStream } from './metered-stream.js';
import { Metering } from './metering.js';

const MiB = 1024 * 1024;
const key = Buffer.from('k');
const nobody = { peer: '10.0.0.1:5', commonName: undefined, metadata: new Map<string, string>() };

describe('before a request is decoded', () => {
  let node: FakeNode;
  let gateOf: (method: { path: string }) => RequestGate;

  beforeEach(async () => {
    node = await FakeNode.create();
    const methods = createMethods(createApi(node.services), undefined, new MemoryBudget(256 * MiB, realTimers));
    expect(methods.filter(({ gate }) => gate === undefined)).toEqual([]);
    gateOf = ({ path }) => methods.find((method) => method.path === path)?.gate as RequestGate;
  });

  it('a large one without a login is refused by its length alone', () => {
    const { auth } = node.services;
    expect(() => gateOf(KVService.txn).announce(nobody, MiB)).not.toThrow();
    auth.enabled = true;
    vi.spyOn(auth, 'checkPermit').mockReturnValue();
    expect(() => gateOf(KVService.txn).announce(nobody, MiB)).toThrow('user name is empty');
    expect(() => gateOf({ path: '/etcdserverpb.Auth/Authenticate' }).announce(nobody, MiB)).not.toThrow();
  });

  it("a Go client's login that finds no memory gets UNAVAILABLE, so that its watches resume", () => {
    const go = { ...nobody, metadata: new Map([['client-api-version', '3.5']]) };
    const login = gateOf({ path: '/etcdserverpb.Auth/Authenticate' });
    const refusal = new MemoryBudget(MiB, realTimers).refusal();
    expect(login.reported?.(go, refusal)).toMatchObject({ code: 14 });
    expect(login.reported?.(nobody, refusal)).toBe(refusal);
    expect(gateOf(KVService.txn).reported?.(go, refusal)).toBe(refusal);
  });

  it('too many operations are refused, also in a nested transaction', () => {
    const compare = Array.from({ length: 100_000 }, () => ({}));
    for (const request of [{ compare }, { failure: [{ requestTxn: { compare } }] }]) {
      expect(() => gateOf(KVService.txn).measure(nobody, TxnRequest.encode(request))).toThrow('too many operations');
    }
  });

  it('a write beyond --max-request-bytes is refused, and a read is not, as in etcd', () => {
    const value = Buffer.alloc(limits.requestBytesMax);
    const txn = gateOf(KVService.txn);
    expect(() => gateOf(KVService.put).announce(nobody, value.length + 1)).toThrow('request is too large');
    const write = TxnRequest.encode({ success: [{ requestPut: { key, value } }] });
    expect(() => txn.measure(nobody, write)).toThrow('request is too large');
    expect(() => txn.measure(nobody, TxnRequest.encode({ success: [{ requestRange: { key: value } }] }))).not.toThrow();
  });

  it('its objects are counted, up to where it is malformed', () => {
    const raw = TxnRequest.encode({ compare: Array.from({ length: 100 }, () => ({ key })) });
    expect(survey(TxnRequest, raw)).toMatchObject({ txnOps: 100, hasWrite: false });
    expect(survey(TxnRequest, raw).decodedBytes).toBeGreaterThan(50 * raw.length);
    expect(survey(TxnRequest, raw.subarray(0, raw.length / 2 + 1)).txnOps).toBe(51);
    expect(survey(PutRequest, PutRequest.encode({ key, value: Buffer.alloc(MiB) })).decodedBytes).toBeLessThan(1_024);
  });
});

it('the responses of a stream keep their order while one waits for memory, and its end comes last', async () => {
  const budget = new MemoryBudget(4 * MiB, NEVER);
  const others = [budget.forUser('a'), budget.forUser('a')];
  for (const hold of others) expect(hold.grow(2 * MiB)).toBeUndefined();
  const sent: unknown[] = [];
  const out: ServerStream<unknown> = {
    send: (response) => sent.push((response as { id: number }).id) > 0,
    onDrain() {},
    end: () => sent.push('end'),
    fail: (error) => sent.push(error),
  };
  const memory = budget.forUser('a');
  const stream = new MeteredStream(out, memory, new FakeContext(key, {}), () => {});
  const sizes = [limits.largeMessageBytes / 2, MiB, 1];
  expect(sizes.map((bytes, id) => stream.send({ id, value: Buffer.alloc(bytes) }))).toEqual([true, false, false]);
  stream.end();
  expect(sent).toEqual([0]);
  for (const hold of others) hold.close();
  await expect.poll(() => sent, LONG_WAIT).toEqual([0, 1, 2, 'end']);
  expect(memory.bytes).toBe(0);
});

it('a small get does not wait while large responses of its caller use up every tick', async () => {
  const node = await FakeNode.create();
  const budget = new MemoryBudget(2 ** 32, realTimers);
  const large = Array.from({ length: 100 }, () => budget.forUser('a'));
  for (const hold of large) void hold.grow(8 * MiB)?.catch(() => {});
  const context = Object.assign(new FakeContext(key, {}), { memory: budget.forUser('a') });
  let isServed = false;
  const response = createApi(node.services).reads.range({ ...RangeRequest.empty(), key }, context);
  void Promise.resolve(response).then(() => {
    isServed = true;
  });
  await new Promise(setImmediate);
  expect(isServed).toBe(true);
  for (const hold of large) hold.close();
});

it.each([
  ['that return the previous value', { prevKv: true }],
  ['of large values', { value: Buffer.alloc(MiB) }],
])('puts %s to a partition without a leader do not block those to others', async (_, fields) => {
  const { services } = await FakeNode.create({ maxRequestBytes: limits.requestBytesMax });
  const groups = [0n, 1n].map((leader) => ({ isHere: false, leadership: { leader } }) as GroupHandle);
  const forKey = (of: Uint8Array) => groups[of[0] as number] as GroupHandle;
  const router = fakeRouter(groups, { forKey, forLease: () => groups[0] as GroupHandle, forRange: () => groups });
  const budget = new MemoryBudget(64 * MiB, realTimers);
  const metering = new Metering({ ...createApi(services), services: { ...services, router } }, budget);
  const handler = (request: PutRequest) => (request.key[0] === 0 ? new Promise<never>(() => {}) : {});
  const method = metering.meter({ kind: 'unary', ...KVService.put, handler });
  const put = (partition: number): unknown => {
    const raw = PutRequest.encode({ key: Buffer.of(partition), ...fields });
    const context = Object.assign(new FakeContext(raw, {}), { memory: budget.forUser('a') });
    return method.kind === 'unary' && method.handler(PutRequest.decode(raw) as never, context);
  };
  for (let i = 0; i < 30; i++) put(0);
  expect(await Promise.race([put(1), new Promise((resolve) => setImmediate(resolve, 'blocked'))])).toEqual({});
});

it.each([
  ['Changes/Follow', 2, ChangesService.follow],
  ['Election/Observe', 2, ElectionService.observe],
  ['Changes/Base', 0, ChangesService.base],
])('while %s holds the memory and sends responses, %d waiting requests are refused', async (_, refused, rpc) => {
  onTestFinished(() => void vi.useRealTimers());
  const { services } = await FakeNode.create();
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const budget = new MemoryBudget(256 * MiB, realTimers);
  const bare = { kind: 'serverStream', ...rpc, handler: () => {} } as RpcMethod;
  const method = new Metering(createApi(services), budget).meter(bare);
  budget.forUser('a').add(160 * MiB);
  const memory = budget.forUser('a');
  expect(memory.grow(100 * MiB)).toBeUndefined();
  const context = Object.assign(new FakeContext(key, {}), { memory });
  if (method.kind === 'serverStream') method.handler({}, new FakeStream(method), context);
  for (const user of ['a', 'b'])
    void budget
      .forUser(user)
      .grow(100 * MiB)
      ?.catch(() => {});
  for (let ms = 0; ms <= limits.memoryTurnStallMs; ms += limits.memoryStallMs) {
    memory.add(MiB);
    memory.add(-MiB);
    vi.advanceTimersByTime(limits.memoryStallMs);
  }
  expect([budget.delayed, budget.refused]).toEqual([2, refused]);
});
