import { expect, it, vi } from 'vitest';
import { RangeRequest, RangeResponse, TxnRequest } from '../../proto/gen/rpc.js';
import { MAX_STALENESS_MS } from '../../proto/metadata.js';
import { fakeRouter } from '../../test/fakes/router.js';
import { errors } from '../errors.js';
import type { GroupHandle } from '../multiraft/types.js';
import type { CallContext } from '../rpc/handlers.js';
import type { NodeServices } from './node-services.js';
import { Reads } from './reads.js';
import type { Answers } from './responses.js';

/** What leaders tell. */
const NEWEST = 300;

/** The partitions that are asked for each key. */
type Ways = Readonly<Record<string, readonly number[]>>;

/** Partitions that are closed so far on this node. */
function setup(revisions: readonly number[], atFirst: Ways) {
  const told = { revision: NEWEST };
  const newest = async () => told.revision;
  const groups = revisions.map((revision, i) => {
    const store = { revision, compactRevision: 0, routing: { ownsKeys: true }, rangeFast: RangeResponse.empty };
    const reader = {
      closedRevision: newest,
      range: async () => ({ response: RangeResponse.empty(), ...told }),
      rangeAt: async () => RangeResponse.empty(),
    };
    const closed = { revision, asOfMs: Number.NEGATIVE_INFINITY };
    const leadership = { isLeader: false };
    return { id: i + 1, isHere: true, leadership, closed, store, reader, readIndex: newest } as unknown as GroupHandle;
  });
  const first = groups[0] as GroupHandle;
  const routerOf = (ways: Ways) => {
    const forRange = (key: Uint8Array) => groups.filter(({ id }) => ways[Buffer.from(key).toString()]?.includes(id));
    return fakeRouter(groups, { forKey: () => first, forLease: () => first, forRange });
  };
  const router = routerOf(atFirst);
  const services = {
    router,
    config: { maxTxnOps: 128 },
    runtime: { clock: { monotonicMs: () => 0 } },
    revisions: { hasSequencer: true, known: NEWEST, current: newest },
  };
  const answers = {
    range: (_: unknown, __: unknown, revision: number) => revision,
    encode: (...given: unknown[]) => given.at(-1),
  };
  const reads = new Reads(services as unknown as NodeServices, answers as unknown as Answers);
  const rangeOf = (key: string) => ({ ...RangeRequest.empty(), key: Buffer.from(key), serializable: true });
  /** Resolves to the revision of a serializable read. */
  const read = async (key: string, metadata = new Map<string, string>()): Promise<unknown> =>
    reads.range(rangeOf(key), { metadata } as unknown as CallContext);
  /** The same in a transaction. */
  const readInTxn = (key: string): Promise<unknown> => {
    const request = TxnRequest.decode(TxnRequest.encode({ success: [{ requestRange: rangeOf(key) }] }));
    return reads.txn(request, { metadata: new Map() } as unknown as CallContext);
  };
  const reroute = (ways: Ways): void => void Object.assign(router, { routes: routerOf(ways).routes });
  const close = (partition: number, revision: number): void => {
    Object.assign(groups[partition - 1]?.closed ?? {}, { revision });
  };
  return { read, readInTxn, reroute, close, first, told };
}

it.each([
  ['one partition', [1], 200],
  ['several', [1, 3], 195],
])('H8: a serializable read of %s asks the leaders where a change would take it back', async (_, before, shown) => {
  const { read, reroute, close } = setup([200, 190, 195], { k: before });
  expect(await read('k')).toBe(shown);
  reroute({ k: [...before, 2] });
  expect(await read('k')).toBe(NEWEST);
  close(2, shown);
  expect(await read('k')).toBe(shown);
});

it('H8: a serializable transaction asks the leaders where a change would take it back', async () => {
  const { readInTxn, reroute } = setup([200, 190], { k: [1] });
  expect(await readInTxn('k')).toBe(200);
  reroute({ k: [1, 2] });
  expect(await readInTxn('k')).toBe(NEWEST);
});

it('H8: what a read was shown counts also where another one was shown less after it', async () => {
  const { read, reroute } = setup([200, 190], { k: [1], all: [1, 2] });
  expect([await read('k'), await read('all')]).toEqual([200, 190]);
  reroute({ k: [1, 2] });
  expect(await read('k')).toBe(NEWEST);
});

it('H8: what a read was shown counts after both steps of a change, with only other reads between them', async () => {
  const { read, reroute } = setup([200, 190, 250], { k: [1] });
  expect(await read('k')).toBe(200);
  for (const _step of ['pending', 'decided']) {
    reroute({ k: [1, 2], other: [3] });
    await read('other');
  }
  expect(await read('k')).toBe(NEWEST);
});

it('H8: what leaders have told such a read counts at the next change', async () => {
  const { read, reroute } = setup([200, 190, 250], { k: [1] });
  await read('k');
  reroute({ k: [1, 2] });
  await read('k');
  reroute({ k: [1, 3] });
  expect(await read('k')).toBe(NEWEST);
});

it.each([
  ['by the copy here', true],
  ['by its leader', false],
])('H8: a read of limited age that one partition has answered %s does not go back', async (_, isHere) => {
  const { read, reroute, first, told } = setup([NEWEST, NEWEST], { k: [1], all: [1, 2] });
  const limited = new Map([[MAX_STALENESS_MS, '1000']]);
  // From here on the node knows that what it has of both is young enough.
  await read('all', limited);
  told.revision = NEWEST + 10;
  Object.assign(first, { isHere });
  expect(await read('k', limited)).toBe(NEWEST + 10);
  Object.assign(first, { isHere: true });
  reroute({ k: [1, 2] });
  expect(await read('k', limited)).toBe(NEWEST + 10);
});

it('a read does not show a copy that was given up while it waited', async () => {
  const { read, first } = setup([200], { k: [1] });
  const emptied = vi.spyOn(first.store, 'rangeFast');
  vi.spyOn(first, 'readIndex').mockImplementation(async () => {
    Object.assign(first, { isHere: false });
    return NEWEST;
  });
  expect(await read('k', new Map([[MAX_STALENESS_MS, '0']]))).toBe(NEWEST);
  expect(emptied).not.toHaveBeenCalled();
});

it('H5: a read whose snapshot was compacted meanwhile is not repeated by routes that are no longer current', async () => {
  const { read, reroute, first } = setup([200, 190, 250], { k: [1, 2] });
  vi.spyOn(first.reader, 'rangeAt').mockImplementationOnce(async () => {
    reroute({ k: [2, 3] });
    throw errors.compacted();
  });
  await expect(read('k')).rejects.toThrow(errors.misrouted().message);
});

it('H5: nor is a read of limited age that the node answers alone', async () => {
  const { read, reroute, first } = setup([NEWEST, NEWEST, NEWEST], { k: [1, 2] });
  const limited = new Map([[MAX_STALENESS_MS, '1000']]);
  // The first one asks the leaders.
  await read('k', limited);
  vi.spyOn(first.reader, 'rangeAt').mockImplementationOnce(async () => {
    reroute({ k: [2, 3] });
    throw errors.compacted();
  });
  await expect(read('k', limited)).rejects.toThrow(errors.misrouted().message);
});

it('a serializable read needs no leader where it asks the same partitions as before, or was not answered before', async () => {
  const { read, reroute } = setup([200, 190, 250], { one: [1], all: [1, 2, 3], other: [3] });
  await read('one');
  reroute({ one: [1], all: [1, 2, 3], other: [2, 3] });
  expect([await read('all'), await read('other')]).toEqual([190, 190]);
});
