import { expect, it } from 'vitest';
import { type Event, EventType, KeyValue } from '../../../proto/gen/kv.js';
import type { Keys } from '../../../src/client/keys.js';
import { errors } from '../../../src/errors.js';
import { History } from '../../search/model/history.js';
import type { World } from '../types.js';
import { PrefixObserver } from './observer.js';

const kvOf = (key: string, modRevision: number): KeyValue => ({
  ...KeyValue.empty(),
  key: Buffer.from(key),
  modRevision,
});

const put = (key: string, revision: number, previous?: number): Event => ({
  type: EventType.PUT,
  kv: kvOf(key, revision),
  prevKv: previous === undefined ? undefined : kvOf(key, previous),
});

type Batch = readonly [revision: number, ...events: Event[]];

/** Gives an observer these batches, in a store that is empty at revision 1. */
async function anomaliesOf(batches: readonly Batch[], compactedAt = 0): Promise<string> {
  let onDelivered = (): void => {};
  const delivered = new Promise<void>((resolve) => {
    onDelivered = resolve;
  });
  async function* watch(): AsyncGenerator<object> {
    for (const [revision, ...events] of batches) yield { revision, events };
    observer.stop();
    onDelivered();
  }
  const range = async (_key: unknown, _end: unknown, options?: { revision: number }): Promise<object> => {
    if (options !== undefined && options.revision < compactedAt) throw errors.compacted();
    return { header: { revision: 1 }, kvs: [] };
  };
  // These numbers select the longest watch and no progress requests.
  const random = { below: (bound: number) => bound - 1, float: () => 0.99 };
  const sleep = async (_ms: number): Promise<void> => {};
  const observer = new PrefixObserver(
    { random, sleep } as World,
    { kv: { range }, watch: { range: watch } } as unknown as Keys,
  );
  const history = new History();
  observer.listener = (event) => history.add(event);
  await observer.start(history);
  await delivered;
  await observer.checkOmittedValues();
  return observer.anomalies.join('\n');
}

const FIRST: Batch = [2, put('a', 2)];

it('accepts whole transactions, progress and previous values', async () => {
  expect(await anomaliesOf([FIRST, [4], [5, put('a', 5, 2), put('b', 5)]])).toBe('');
});

it('accepts an event without its previous value if that is compacted', async () => {
  expect(await anomaliesOf([FIRST, [3, put('a', 3)]], 3)).toBe('');
});

it.each<[string, Batch[], RegExp]>([
  ['a split transaction', [[2, put('b', 2)]], /revision 2 follows a batch of revision 2/],
  ['progress before an event', [[4], [3, put('b', 3)]], /revision 3 follows a batch of revision 4/],
  ['a wrong previous value', [[3, put('a', 3, 1)]], /revision 3 is wrong: .*modRevision/],
  ['a previous value of a new key', [[3, put('b', 3, 1)]], /has a previous value/],
  ['a missing previous value', [[3, put('a', 3)]], /lacks its previous value/],
])('reports %s', async (_, batches, anomaly) => {
  expect(await anomaliesOf([FIRST, ...batches])).toMatch(anomaly);
});
