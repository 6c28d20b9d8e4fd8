import { afterEach, expect, it, vi } from 'vitest';
import { PutRequest, TxnRequest } from '../../../proto/gen/rpc.js';
import { Replica } from '../../../test/support/fakes/replica.js';
import { seeded } from '../../../test/support/fakes/scheduler.js';
import { seeds } from '../../../test/support/seeds.js';
import { limits } from '../../limits.js';
import { Block } from '../history/segments/block.js';
import { CommandKind, type MvccEvent } from '../state-machine-types.js';
import { pagesOf } from './history.js';
import { type WatchedInterval, WatchedKeys } from './watched-history.js';

const KEYS = ['a', 'aa', 'ab', 'b', 'ba', 'baa', 'c', 'd'];
const usual = { ...limits };

afterEach(() => {
  Object.assign(limits, usual);
  vi.restoreAllMocks();
});

it('decodes only the changes of watched keys, and ends after a bounded number of others', async () => {
  const replica = await Replica.on();
  for (let i = 0; i < 100; i++) {
    const put = { key: Buffer.from(i === 50 ? 'a' : 'b'), value: Buffer.alloc(1_000) };
    await replica.run(CommandKind.put, PutRequest.encode(put));
  }
  const decoded = vi.spyOn(Block.prototype, 'all');
  const keys = new WatchedKeys([{ start: 'a', end: 'b', prevKv: true }]);
  const read = (): Promise<unknown> => replica.store.watchedHistory(2, 101, 5, keys);
  expect(await read()).toMatchObject({ batches: [{ revision: 52 }], covered: 101 });
  expect(decoded.mock.results.flatMap(({ value }) => value)).toHaveLength(1);
  Object.assign(limits, { watchCatchUpSkippedBytes: 10_000 });
  expect(await read()).toEqual({ batches: [], covered: 11 });
});

it('reads no blocks for keys between busy ones, and finds the same without a summary after a restart', async () => {
  const replica = await Replica.on();
  for (let i = 0; i < 100; i++)
    await replica.run(CommandKind.put, PutRequest.encode({ key: Buffer.from(`${'ac'[i % 2]}/${i}`) }));
  const restarted = await Replica.on(replica.state);
  const decoded = vi.spyOn(Block.prototype, 'all');
  const read = ({ store }: Replica, start: string): Promise<unknown> =>
    store.watchedHistory(2, 101, 5, new WatchedKeys([{ start, end: `${start}~`, prevKv: false }]));
  expect(await read(replica, 'b/')).toEqual({ batches: [], covered: 101 });
  expect(decoded).not.toHaveBeenCalled();
  expect(await read(restarted, 'b/')).toEqual({ batches: [], covered: 101 });
  expect([replica.store.skippedChanges, restarted.store.skippedChanges]).toEqual([0, 100]);
  for (const one of [replica, restarted])
    expect(await read(one, 'c/99')).toMatchObject({ batches: [{ revision: 101 }], covered: 101 });
});

/** The events that the intervals want, as text. */
const selected = (events: readonly MvccEvent[], intervals: readonly WatchedInterval[]): string[] =>
  events.flatMap((event) => {
    const matched = intervals.filter(({ start, end }) => start <= `${event.kv.key}` && `${event.kv.key}` < end);
    return matched.length === 0
      ? []
      : shown(matched.some(({ prevKv }) => prevKv) ? event : { ...event, prev: undefined });
  });

const shown = ({ type, kv, prev }: MvccEvent): string =>
  `${kv.modRevision} ${type} ${kv.key}=${kv.value} ${prev?.value}`;

it.each(seeds(5))('equals the filtered history, wherever a read ends (seed %i)', async (seed) => {
  const random = seeded(seed);
  Object.assign(limits, {
    segmentBlockBytes: 64 + random.below(200),
    keySummaryBlocks: 1 + (seed % 3),
    keySummaryPrefixes: seed % 5 || 5,
    keySummaryPrefixBytes: 1 + (seed % 4),
  });
  const replica = await Replica.on();
  const { store } = replica;
  for (let i = 0; i < 40; i++) {
    const success = KEYS.filter(() => random.below(3) === 0).map((name) => {
      const key = Buffer.from(name);
      return random.below(4) === 0
        ? { requestDeleteRange: { key } }
        : { requestPut: { key, value: Buffer.from(`${i}`) } };
    });
    await replica.run(CommandKind.txn, TxnRequest.encode({ success }));
  }
  for (let i = 0; i < 200; i++) {
    Object.assign(limits, {
      watchCatchUpSkippedBytes: random.below(800),
      historyRevisionEventsMax: 1 + random.below(8),
    });
    const intervals = Array.from({ length: 1 + random.below(3) }, () => {
      const at = random.below(KEYS.length);
      return { start: KEYS[at]!, end: KEYS[at + 1 + random.below(3)] ?? 'z', prevKv: random.below(2) === 0 };
    });
    const from = 1 + random.below(store.revision);
    const to = from + random.below(15);
    const { batches, covered } = await store.watchedHistory(from, to, 1 + random.below(10), new WatchedKeys(intervals));
    expect(from <= covered && covered <= to).toBe(true);
    const omitted = batches.find(({ isOmitted }) => isOmitted);
    expect(omitted?.revision ?? covered).toBe(covered);
    const all = await store.history(from, omitted ? covered - 1 : covered, 1e9, true);
    expect(batches.flatMap(({ events }) => events.map(shown))).toEqual(
      all.flatMap(({ events }) => selected(events, intervals)),
    );
    const paged: MvccEvent[] = [];
    for await (const page of pagesOf((sub) => store.revisionPage(from, sub, new WatchedKeys(intervals))))
      paged.push(...page);
    const [whole] = await store.history(from, from, 1e9, true);
    expect(paged.map(shown)).toEqual(selected(whole?.events ?? [], intervals));
  }
});
