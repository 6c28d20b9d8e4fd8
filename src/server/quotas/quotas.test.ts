import { beforeEach, describe, expect, it, vi } from 'vitest';
import type { LimitInit } from '../../../proto/gen/hexkeep.js';
import { LeaseGrantRequest, type RequestOpInit } from '../../../proto/gen/rpc.js';
import { FakeCaller } from '../../../test/support/fakes/call.js';
import { encodeIncarnation } from '../../../test/support/fakes/cluster-version.js';
import { FakeNode } from '../../../test/support/fakes/node.js';
import { limits } from '../../limits.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import { createApi } from '../api.js';
import { createMethods } from '../methods.js';

const b = (text: string): Buffer => Buffer.from(text);
const PUT = '/etcdserverpb.KV/Put';
const FULL = /^8 hexkeep: the limit "q" allows \d+ [a-z ]+, and there are \d+: remove some, or raise the limit$/;

let node: FakeNode;
let call: FakeCaller;

async function start(quotaBytes = 0): Promise<void> {
  node = await FakeNode.create({ quotaBytes, maxRequestBytes: 100_000 });
  call = new FakeCaller(createMethods(createApi(node.services)));
  await node.group.propose(CommandKind.changeMember, encodeIncarnation(1n));
}
beforeEach(() => start());

const set = async (limit: LimitInit): Promise<void> => {
  await call.unary('/hexkeep.v1.Limits/Set', { limit: { name: 'q', prefix: b('c/'), ...limit } });
  // Let the scan of existing keys finish.
  await node.scheduler.settle();
};
const put = async (key: string, value = '', lease = 0n): Promise<string> =>
  call.unary(PUT, { key: b(key), value: b(value), lease }).then(
    () => 'ok',
    (error: Error) => `8 ${error.message}`,
  );

describe('a quota', () => {
  it('on keys counts existing keys, rejects new ones, and allows updates', async () => {
    for (const key of ['b', 'c/1', 'c/2', 'd']) await put(key);
    await set({ keys: 3 });
    expect(await put('c/3')).toBe('ok');
    expect(await put('c/4')).toMatch(FULL);
    expect(await put('c/1', 'new')).toBe('ok');
    expect(await put('d/4')).toBe('ok');
    expect(await call.refusal('/etcdserverpb.KV/Txn', { failure: [{ requestPut: { key: b('c/4') } }] })).toMatch(FULL);
    expect(await call.refusal('/v3lockpb.Lock/Lock', { name: b('c/lock') })).toMatch(FULL);
    await call.unary('/etcdserverpb.KV/DeleteRange', { key: b('c/2') });
    expect([await put('c/4'), await put('c/5')]).toEqual(['ok', expect.stringMatching(FULL)]);
  });

  it('below the current usage rejects additions and deletes nothing', async () => {
    for (let i = 0; i < 5; i++) await put(`c/${i}`);
    await set({ keys: 2 });
    expect(await put('c/9')).toContain('allows 2 keys, and there are 5: ');
    expect((await call.unary('/etcdserverpb.KV/Range', { key: b('c/'), rangeEnd: b('c0') })).count).toBe(5);
  });

  it('on bytes counts the current keys and values', async () => {
    await put('c/1', 'x'.repeat(50));
    await put('c/1', 'x'.repeat(10));
    await set({ bytes: 40 });
    expect([await put('c/2', 'x'.repeat(30)), await put('c/3')]).toEqual(['ok', expect.stringMatching(FULL)]);
    const leader = { name: b('c'), key: b('c/1'), rev: 2, lease: 1n };
    expect(await call.refusal('/v3electionpb.Election/Proclaim', { leader, value: b('x') })).toMatch(FULL);
    await put('d');
    await call.unary('/etcdserverpb.KV/DeleteRange', { key: b('c/'), rangeEnd: b('c0') });
    expect(await put('c/3')).toBe('ok');
  });

  it('on leases counts leases that have keys attached', async () => {
    for (const ID of [1n, 2n, 3n])
      await node.group.propose(CommandKind.leaseGrant, LeaseGrantRequest.encode({ ID, TTL: 60 }));
    await put('c/1', '', 1n);
    await set({ leasesMax: 2 });
    expect([await put('c/2', '', 2n), await put('c/3', '', 3n)]).toEqual(['ok', expect.stringMatching(FULL)]);
    expect([await put('c/3', '', 1n), await put('c/4'), await put('d', '', 3n)]).toEqual(['ok', 'ok', 'ok']);
    await call.unary('/etcdserverpb.KV/DeleteRange', { key: b('c/2') });
    expect(await put('c/5', '', 3n)).toBe('ok');
  });

  it("on watches counts this member's watches", async () => {
    await set({ watches: 2 });
    const watch = call.stream('/etcdserverpb.Watch/Watch');
    const ranges = [['c/1'], ['x'], ['a', '\0'], ['c/2'], ['x']];
    for (const [key = '', rangeEnd = ''] of ranges)
      watch.write({ createRequest: { key: b(key), rangeEnd: b(rangeEnd) } });
    await node.scheduler.settle();
    expect(watch.sent.map(({ canceled }) => canceled)).toEqual([false, false, false, true, false]);
    watch.write({ cancelRequest: { watchId: 0 } });
    await node.scheduler.advance(1_001);
    watch.write({ createRequest: { key: b('c/3') } });
    await node.scheduler.settle();
    expect(watch.sent.at(-1)).toMatchObject({ created: true, canceled: false });
  });

  it('needs a prefix', async () => {
    expect(await call.refusal('/hexkeep.v1.Limits/Set', { limit: { name: 'q', keys: 1 } })).toContain('needs a prefix');
  });
});

const outcome = (path: string, request: unknown): Promise<string> =>
  call.unary(path, request).then(
    () => 'ok',
    (error: Error) => error.message,
  );
const txn = (success: RequestOpInit[], failure: RequestOpInit[] = []): Promise<string> =>
  outcome('/etcdserverpb.KV/Txn', { success, failure });
const puts = (name: string, count: number, more = {}): RequestOpInit[] =>
  Array.from({ length: count }, (_, i) => ({ requestPut: { key: b(`c/${name}${i}`), ...more } }));
const nested = (success: RequestOpInit[], failure: RequestOpInit[] = []): RequestOpInit => ({
  requestTxn: { success, failure },
});
const usage = async () => (await call.unary('/hexkeep.v1.Limits/List')).usage[0];
const grant = (ID: bigint) => node.group.propose(CommandKind.leaseGrant, LeaseGrantRequest.encode({ ID, TTL: 60 }));
const compact = (revision = node.store.revision) => call.unary('/etcdserverpb.KV/Compact', { revision });

/** Makes the fake lessor grant leases that keys can be attached to. */
function grantRealLeases(): void {
  let last = 100n;
  vi.spyOn(node.services.lessor, 'grant').mockImplementation(async () => {
    const id = ++last;
    await grant(id);
    return { id, ttlSeconds: 60, revision: node.store.revision };
  });
}

describe('a transaction', () => {
  it('counts the puts of all nested transactions, and of the larger branch of each', async () => {
    await set({ keys: 5 });
    const deep = nested([nested(puts('a', 3)), nested([], puts('b', 3))]);
    expect(await txn([deep])).toContain('allows 5 keys, there are 0, and the request may add 6');
    expect(await txn([nested(puts('a', 5), puts('b', 4))], puts('c', 5))).toBe('ok');
    expect(await txn(puts('a', 5))).toBe('ok');
    expect(await usage()).toMatchObject({ keys: 5, refused: 1, incomplete: false });
  });

  it('counts the growth of values', async () => {
    await set({ bytes: 400 });
    const value = Buffer.alloc(96);
    expect(await txn([nested(puts('a', 5, { value }))])).toContain('may add 500');
    expect([await txn(puts('a', 3, { value })), await txn(puts('a', 3, { value }))]).toEqual(['ok', 'ok']);
  });

  it('counts each new lease', async () => {
    for (const id of [1n, 2n, 3n]) await grant(id);
    await set({ leasesMax: 2 });
    const leased = (...ids: bigint[]) => ids.map((lease, i) => nested(puts(`${i}.`, 2, { lease })));
    expect(await txn(leased(1n, 2n, 3n))).toContain('may add 3');
    expect(await txn(leased(1n, 2n, 1n))).toBe('ok');
  });
});

describe('locks and elections', () => {
  it.each(['/v3lockpb.Lock/Lock', '/hexkeep.v1.Locks/Acquire', '/v3electionpb.Election/Campaign'])(
    'count the lease that %s grants',
    async (path) => {
      grantRealLeases();
      await set({ leasesMax: 2 });
      const take = (name: string, lease = 0n) => outcome(path, { name: b(name), lease });
      expect([await take('c/1'), await take('c/2')]).toEqual(['ok', 'ok']);
      expect(await take('c/3')).toContain('allows 2 leases with keys, and there are 2');
      expect([await take('c/3', 101n), await take('d')]).toEqual(['ok', 'ok']);
    },
  );

  it('count the lease that a proclamation grants, but no key', async () => {
    grantRealLeases();
    await set({ leasesMax: 1, keys: 1 });
    const { leader } = await call.unary('/v3electionpb.Election/Campaign', { name: b('c') });
    const proclaim = (lease: bigint) => outcome('/v3electionpb.Election/Proclaim', { leader: { ...leader, lease } });
    expect(await proclaim(0n)).toContain('allows 1 leases');
    expect(await proclaim(leader.lease)).toBe('ok');
    expect(await outcome('/v3electionpb.Election/Campaign', { name: b('c'), lease: leader.lease })).toBe('ok');
  });

  it('count a waiting candidate once', async () => {
    grantRealLeases();
    await set({ keys: 4 });
    for (let i = 0; i < 3; i++) {
      void outcome('/v3lockpb.Lock/Lock', { name: b('c/lock') });
      await node.scheduler.settle();
    }
    expect([await put('c/1'), await put('c/2')]).toEqual(['ok', expect.stringContaining('there are 4')]);
  });
});

describe('requests in flight', () => {
  /** Holds back all proposals until the returned function is called. */
  function holdProposals(): () => void {
    let resume = (): void => {};
    const { propose } = node.group;
    let last: Promise<unknown> = new Promise<void>((resolve) => {
      resume = resolve;
    });
    vi.spyOn(node.group, 'propose').mockImplementation((...all) => {
      const result = last.then(() => propose(...all));
      last = result;
      return result;
    });
    return resume;
  }

  it.each<[LimitInit]>([[{ keys: 3 }], [{ bytes: 30 }], [{ historyBytes: 3 * 39 }], [{ leasesMax: 3 }]])(
    'count against %j, and requests beyond the quota are told to retry',
    async (limit) => {
      for (let id = 1n; id <= 9n; id++) await grant(id);
      await set(limit);
      const resume = holdProposals();
      const burst = Array.from({ length: 9 }, (_, i) => put(`c/${i}`, '1234567', BigInt(i + 1)));
      await node.scheduler.settle();
      resume();
      const retry = expect.stringContaining(`try again in ${limits.quotaRetryMs} ms`);
      expect(await Promise.all(burst)).toEqual([...Array(3).fill('ok'), ...Array(6).fill(retry)]);
    },
  );

  it('reserve one key if they race to create it, and nothing once they have failed', async () => {
    await set({ keys: 1 });
    for (let i = 0; i < 3; i++) expect(await put(`c/${i}`, '', 7n)).toContain('lease not found');
    const resume = holdProposals();
    const race = [put('c/x'), put('c/x'), txn([{ requestPut: { key: b('c/x') } }])];
    resume();
    expect(await Promise.all(race)).toEqual(['ok', 'ok', 'ok']);
  });
});

describe('history', () => {
  /** With the key `c/1`, a change takes 100 bytes. */
  const VALUE = 'x'.repeat(68);

  it('counts changes from before and after the limit was set, until they are compacted', async () => {
    for (const key of ['c/1', 'c/1', 'd/1']) await put(key, VALUE);
    await compact(2);
    await put('c/1', VALUE);
    await set({ historyBytes: 300 });
    expect(await usage()).toMatchObject({ historyBytes: 200, incomplete: false });
    expect(await put('c/1', VALUE)).toBe('ok');
    expect(await put('c/1')).toContain('allows 300 bytes of history, and there are 300: compact');
    expect(await outcome('/etcdserverpb.KV/DeleteRange', { key: b('c/1') })).toBe('ok');
    await compact(5);
    expect(await usage()).toMatchObject({ historyBytes: 132 });
    expect(await put('c/1', VALUE)).toBe('ok');
  });

  it('counts the stored value for a put that keeps it', async () => {
    await txn(puts('a', 5, { value: Buffer.alloc(1_000) }));
    await compact();
    await set({ historyBytes: 2_000 });
    expect(await txn(puts('a', 5, { ignoreValue: true }))).toContain('may add 5165');
  });

  it('of a prefix with a quota for bytes leaves space for other prefixes', async () => {
    await start(20_000);
    await set({ bytes: 2_000 });
    await set({ name: 'r', prefix: b('d/'), bytes: 2_000 });
    let last = 'ok';
    while (last === 'ok') last = await put('c/1', 'x'.repeat(968));
    expect(last).toContain('bytes of history, and there are 15000');
    for (let i = 0; i < 3; i++) expect(await put('d/1', 'x'.repeat(968))).toBe('ok');
    expect(node.store.alarms).toEqual([]);
  });
});
