import { expect, it, vi } from 'vitest';
import { RangeRequest, RangeResponse, SortOrder, TxnRequest } from '../../proto/gen/rpc.js';
import { MAX_STALENESS_MS } from '../../proto/metadata.js';
import { FakeContext } from '../../test/support/fakes/call.js';
import { ManualLoop } from '../../test/support/fakes/manual-loop.js';
import { fakeRouter } from '../../test/support/fakes/router.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { AbandonedRevisions } from '../mvcc/tables/abandoned-revisions.js';
import type { CallContext } from '../rpc/handlers.js';
import { ForwardedGets } from './forwarded-gets.js';
import type { NodeServices } from './node-services.js';
import { Reads } from './reads.js';
import type { ResponseEncoder } from './responses.js';

/** The revision that the leaders report. */
const NEWEST = 300;

/** The partitions that a read of each key is routed to. */
type KeyRoutes = Readonly<Record<string, readonly number[]>>;

/**
 * Creates one partition per element of `revisions`, which is the revision up to which this node's replica of it is
 * known to be complete.
 */
function setup(revisions: readonly number[], atFirst: KeyRoutes) {
  // Each forwarded read goes to the group's reader alone. The batches have tests of their own.
  vi.spyOn(ForwardedGets.prototype, 'add').mockReturnValue(undefined);
  const reported = { revision: NEWEST };
  const newest = async () => reported.revision;
  const groups = revisions.map((revision, i) => {
    const store = {
      revision,
      sizeBytes: 0,
      compactRevision: 0,
      abandoned: new AbandonedRevisions(),
      routing: { ownsKeys: true },
      rangeFast: RangeResponse.empty,
      countMax: () => 0,
    };
    const reader = {
      closedRevision: newest,
      range: async () => ({ response: RangeResponse.empty(), ...reported }),
      rangeAt: vi.fn(async () => RangeResponse.empty()),
    };
    const closed = { revision, asOfMs: Number.NEGATIVE_INFINITY };
    const leadership = { isLeader: false };
    const group = { id: i + 1, isHere: true, leadership, closed, store, reader, readIndex: newest };
    return { ...group, onLeadership: () => {} } as unknown as GroupHandle;
  });
  const first = groups[0] as GroupHandle;
  const routerOf = (keyRoutes: KeyRoutes) => {
    const forRange = (key: Uint8Array) =>
      groups.filter(({ id }) => keyRoutes[Buffer.from(key).toString()]?.includes(id));
    return fakeRouter(groups, { forKey: () => first, forLease: () => first, forRange });
  };
  const router = routerOf(atFirst);
  router.isCurrent = (routes) => routes === router.routes;
  const loop = new ManualLoop();
  const services = {
    router,
    rerouting: { run: (attempt: () => unknown) => attempt() },
    config: { maxTxnOps: 128, maxRequestBytes: limits.requestBytesMax },
    runtime: { clock: { monotonicMs: () => 0 }, timers: loop },
    revisions: { hasSequencer: true, known: NEWEST, current: newest },
  };
  const answers = {
    range: (_: unknown, revision: number) => revision,
    txn: (...given: unknown[]) => given.at(-1),
  };
  const reads = new Reads(services as unknown as NodeServices, answers as unknown as ResponseEncoder);
  const rangeOf = (key: string) => ({ ...RangeRequest.empty(), key: Buffer.from(key), serializable: true });
  /** Resolves to the revision of a serializable read. */
  const read = async (key: string, metadata = new Map<string, string>()): Promise<unknown> =>
    reads.range(rangeOf(key), { metadata } as unknown as CallContext);
  /** Like `read`, but in a transaction. */
  const readInTxn = (key: string): Promise<unknown> => {
    const request = TxnRequest.decode(TxnRequest.encode({ success: [{ requestRange: rangeOf(key) }] }));
    return reads.txn(request, { metadata: new Map() } as unknown as CallContext);
  };
  const reroute = (keyRoutes: KeyRoutes): void => void Object.assign(router, { routes: routerOf(keyRoutes).routes });
  const close = (partition: number, revision: number): void => {
    Object.assign(groups[partition - 1]?.closed ?? {}, { revision });
  };
  return { reads, loop, read, readInTxn, reroute, close, first, groups, told: reported };
}

it.each([
  ['one partition', [1], 200],
  ['several partitions', [1, 3], 195],
])(
  'H8: a serializable read of %s goes to the leaders if a routing change would make it return an older revision',
  async (_, before, shown) => {
    const { read, reroute, close } = setup([200, 190, 195], { k: before });
    expect(await read('k')).toBe(shown);
    reroute({ k: [...before, 2] });
    expect(await read('k')).toBe(NEWEST);
    close(2, shown);
    expect(await read('k')).toBe(shown);
  },
);

it('H8: a serializable transaction goes to the leaders if a routing change would make it return an older revision', async () => {
  const { readInTxn, reroute } = setup([200, 190], { k: [1] });
  expect(await readInTxn('k')).toBe(200);
  reroute({ k: [1, 2] });
  expect(await readInTxn('k')).toBe(NEWEST);
});

it('H8: the revision returned to a read is remembered even if a later read returned a lower one', async () => {
  const { read, reroute } = setup([200, 190], { k: [1], all: [1, 2] });
  expect([await read('k'), await read('all')]).toEqual([200, 190]);
  reroute({ k: [1, 2] });
  expect(await read('k')).toBe(NEWEST);
});

it('H8: the revision returned to a read is remembered across both steps of a routing change', async () => {
  const { read, reroute } = setup([200, 190, 250], { k: [1] });
  expect(await read('k')).toBe(200);
  for (const _step of ['pending', 'decided']) {
    reroute({ k: [1, 2], other: [3] });
    await read('other');
  }
  expect(await read('k')).toBe(NEWEST);
});

it('H8: a revision obtained from the leaders is remembered at the next routing change', async () => {
  const { read, reroute } = setup([200, 190, 250], { k: [1] });
  await read('k');
  reroute({ k: [1, 2] });
  await read('k');
  reroute({ k: [1, 3] });
  expect(await read('k')).toBe(NEWEST);
});

it.each([
  ['from the local replica', true],
  ['from its leader', false],
])(
  'H8: a bounded-staleness read does not return an older revision after one partition served it %s',
  async (_, isHere) => {
    const { read, reroute, first, told: reported } = setup([NEWEST, NEWEST], { k: [1], all: [1, 2] });
    const limited = new Map([[MAX_STALENESS_MS, '1000']]);
    // After this read, the node knows that its replicas of both partitions are fresh enough.
    await read('all', limited);
    reported.revision = NEWEST + 10;
    Object.assign(first, { isHere });
    expect(await read('k', limited)).toBe(NEWEST + 10);
    Object.assign(first, { isHere: true });
    reroute({ k: [1, 2] });
    expect(await read('k', limited)).toBe(NEWEST + 10);
  },
);

it('a read does not use a replica that was removed while the read waited', async () => {
  const { read, first } = setup([200], { k: [1] });
  const emptied = vi.spyOn(first.store, 'rangeFast');
  vi.spyOn(first, 'readIndex').mockImplementation(async () => {
    Object.assign(first, { isHere: false });
    return NEWEST;
  });
  expect(await read('k', new Map([[MAX_STALENESS_MS, '0']]))).toBe(NEWEST);
  expect(emptied).not.toHaveBeenCalled();
});

it('H5: a read whose snapshot was compacted is not retried with outdated routes', async () => {
  const { read, reroute, first, groups } = setup([200, 190, 250], { k: [1, 2] });
  vi.spyOn(first.reader, 'rangeAt').mockImplementationOnce(async () => {
    reroute({ k: [2, 3] });
    throw errors.compacted();
  });
  expect(await read('k')).toBe(190);
  expect(groups.map(({ reader }) => vi.mocked(reader.rangeAt).mock.calls.length)).toEqual([1, 2, 1]);
});

it('H5: a bounded-staleness read that is served locally is not retried with outdated routes', async () => {
  const { read, reroute, first, groups } = setup([NEWEST, NEWEST, NEWEST], { k: [1, 2] });
  const limited = new Map([[MAX_STALENESS_MS, '1000']]);
  // The first read goes to the leaders.
  await read('k', limited);
  vi.spyOn(first.reader, 'rangeAt').mockImplementationOnce(async () => {
    reroute({ k: [2, 3] });
    throw errors.compacted();
  });
  expect(await read('k', limited)).toBe(NEWEST);
  expect(groups.map(({ reader }) => vi.mocked(reader.rangeAt).mock.calls.length)).toEqual([2, 3, 1]);
});

it('H5: a read is routed again if the routes change while it waits for its ReadIndex round', async () => {
  const { read, reroute, first, groups } = setup([200, 190], { k: [1] });
  const stores = groups.map(({ store }) => vi.spyOn(store, 'rangeFast'));
  vi.spyOn(first, 'readIndex').mockImplementation(async () => {
    reroute({ k: [2] });
    return NEWEST;
  });
  expect(await read('k', new Map([[MAX_STALENESS_MS, '0']]))).toBe(NEWEST);
  expect(stores.map(({ mock }) => mock.calls.length)).toEqual([0, 1]);
});

it.each([
  [SortOrder.NONE, 0, true],
  [SortOrder.DESCEND, 0, true],
  [SortOrder.DESCEND, limits.rangeBatchKeys + 1, true],
  [SortOrder.DESCEND, limits.rangeBatchKeys, false],
])(
  'a remote range is streamed unless it is sorted and short: order %i, limit %i',
  async (sortOrder, limit, isStreamed) => {
    const { reads, first } = setup([200], { k: [1] });
    Object.assign(first, { isHere: false });
    const range = vi.spyOn(first.reader, 'range');
    const request = { ...RangeRequest.empty(), key: Buffer.from('k'), rangeEnd: Buffer.from('l'), sortOrder, limit };
    await reads.range(request, new FakeContext(Buffer.alloc(0), {}));
    expect(range.mock.calls.map(([, take]) => take !== undefined)).toEqual([isStreamed]);
  },
);

it('a serializable get of a local key is served synchronously', () => {
  const request = { ...RangeRequest.empty(), key: Buffer.from('k'), serializable: true };
  expect(setup([200], { k: [1] }).reads.range(request, new FakeContext(Buffer.alloc(0), {}))).toBe(200);
});

it('a serializable read needs no leader after a routing change if it involves the same partitions as before, or was not served before', async () => {
  const { read, reroute } = setup([200, 190, 250], { one: [1], all: [1, 2, 3], other: [3] });
  await read('one');
  reroute({ one: [1], all: [1, 2, 3], other: [2, 3] });
  expect([await read('all'), await read('other')]).toEqual([190, 190]);
});

it.each([
  ['linearizable', false, {}],
  ['serializable', true, {}],
  ['nearly current', false, { [MAX_STALENESS_MS]: '1' }],
])(
  'a crowd of %s lists is served over several ticks, and a get does not wait for it',
  async (_, serializable, metadata) => {
    const { reads, read, loop, first } = setup([200], { k: [1] });
    let lists = 0;
    vi.spyOn(first.store, 'rangeFast').mockImplementation(({ rangeEnd }) => {
      if (rangeEnd.length > 0) loop.nowMs = ++lists;
      return RangeResponse.empty();
    });
    const request = { ...RangeRequest.empty(), key: Buffer.from('k'), rangeEnd: Buffer.from('l'), serializable };
    const calls = Array.from({ length: 100 }, () => new FakeContext(Buffer.alloc(0), metadata));
    const outcomes = Promise.allSettled(calls.map((call) => reads.range(request, call)));
    await loop.tick();
    expect(await read('k')).toBe(200);
    expect(lists).toBe(limits.tickSliceMs);
    calls.at(-1)?.cancel();
    while (!loop.isIdle) expect(await loop.tick()).toBeLessThanOrEqual(limits.tickSliceMs);
    expect((await outcomes).findIndex(({ status }) => status === 'rejected')).toBe(99);
    expect(lists).toBe(99);
  },
);
