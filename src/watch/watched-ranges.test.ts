// Checks a replica's copy of the ranges against the watchers themselves, while requests are lost, repeated and reordered.

import { afterEach, expect, it } from 'vitest';
import { FilterChange } from '../../proto/gen/remote.js';
import { seeded } from '../../test/support/fakes/scheduler.js';
import { FakeStore } from '../../test/support/fakes/store.js';
import { ALL_SEEDS, seeds } from '../../test/support/seeds.js';
import { toName } from '../bytes.js';
import { limits } from '../limits.js';
import { EventFilter } from '../multiraft/remote/event-filter.js';
import { intervalOf, type KeySpan, NO_END } from '../mvcc/format/key-range.js';
import type { RevisionEvents } from '../mvcc/state-machine-types.js';
import { WatchedRanges } from './watched-ranges.js';
import { type Feed, type Receiver, Watcher, type WatcherOptions } from './watcher.js';

const KEYS = ['\0', 'a', 'a\0', 'ab', 'b', 'c', '\xff'];
const production = { ...limits };
afterEach(() => void Object.assign(limits, production));

const watcherOf = (span: KeySpan, options: Partial<WatcherOptions> = {}): Watcher =>
  new Watcher(0, {} as Feed, {} as Receiver, {
    ...{ span, startRevision: 1, prevKv: false, noPut: false, noDelete: false },
    ...options,
  });

function changeOf(ranges: WatchedRanges, base: number): FilterChange | undefined {
  const change = ranges.changeSince(base);
  return change && FilterChange.decode(FilterChange.encode(change));
}

const store = new FakeStore();
for (const key of [...KEYS, ...KEYS]) store.put(key);
store.del(...KEYS);

const linesOf = (batches: readonly RevisionEvents[]): string[] =>
  batches.flatMap(({ revision, events }) => events.map(({ sub, prev }) => `${revision}.${sub} ${prev !== undefined}`));

function wantedBy(watchers: readonly Watcher[]): RevisionEvents[] {
  return store.log.map(({ revision, events }) => ({
    revision,
    events: events.flatMap((event) => {
      const key = toName(event.kv.key);
      const takers = watchers.filter((w) => w.key <= key && key < intervalOf(w).end && w.wants(event));
      return takers.length === 0 ? [] : { ...event, prev: takers.some((w) => w.prevKv) ? event.prev : undefined };
    }),
  }));
}

it('a copy of the current version selects exactly what the watchers need', () => {
  let compared = 0;
  for (const seed of seeds(40)) {
    const random = seeded(seed);
    const pick = <T>(from: readonly T[]): T => from[random.below(from.length)] as T;
    Object.assign(limits, { watchFilterBytesMax: pick([3_000, 1e6]), watchReplicaFiltersBytesMax: pick([2_000, 1e6]) });
    const ranges = new WatchedRanges();
    const watchers: Watcher[] = [];
    const sent: FilterChange[] = [];
    const copies: (EventFilter | undefined)[] = [undefined, undefined];
    let [leader, confirmed] = [0, 0];
    for (let step = 0; step < 300; step++) {
      const dice = random.below(100);
      if (dice < 30) {
        const key = pick(KEYS);
        const end = pick([undefined, NO_END, ...KEYS.filter((other) => other > key)]);
        const [prevKv, noPut, noDelete] = [0, 0, 0].map(() => random.below(3) === 0) as [boolean, boolean, boolean];
        watchers.push(watcherOf({ key, end }, { prevKv, noPut, noDelete }));
        ranges.add(watchers.at(-1) as Watcher);
      } else if (dice < 60)
        for (const watcher of watchers.splice(random.below(watchers.length), 1)) ranges.remove(watcher);
      else if (dice < 65) leader = 1 - leader;
      else if (dice < 72 && sent.length > 0) copies[leader] = EventFilter.changed(copies[leader], pick(sent), 0);
      else {
        const change = changeOf(ranges, confirmed);
        if (change === undefined) continue;
        sent.push(change);
        const copy = EventFilter.changed(copies[leader], change, 0);
        copies[leader] = copy;
        if (random.below(4) > 0) confirmed = copy?.version ?? 0;
        if (copy === undefined) continue;
        expect(copy.bytes).toBeLessThanOrEqual(limits.watchReplicaFiltersBytesMax);
        const { batches, filteredUpTo } = copy.select(store.log);
        const wanted = wantedBy(watchers);
        expect(linesOf(batches), `seed ${seed}, step ${step}`).toEqual(linesOf(wanted));
        const changed = wanted.findLast(
          (batch, i) => `${linesOf([batch])}` !== `${linesOf(store.log.slice(i, i + 1))}`,
        );
        expect(filteredUpTo).toBe(changed?.revision ?? 0);
        compared++;
      }
    }
  }
  if (ALL_SEEDS) expect(compared).toBeGreaterThan(1_000);
});

it('sends each range once while thousands of watchers come and go', () => {
  const ranges = new WatchedRanges();
  const watchers = Array.from({ length: 10_000 }, (_, i) => watcherOf({ key: `key${i}`, end: undefined }));
  let copy: EventFilter | undefined;
  let sent = 0;
  for (const [i, watcher] of watchers.entries()) {
    ranges.add(watcher);
    if (i >= 5_000) ranges.remove(watchers[i - 5_000] as Watcher);
    const change = changeOf(ranges, copy?.version ?? 0) as FilterChange;
    sent += change.added.length + change.removedNumbers.length;
    copy = EventFilter.changed(copy, change, 0);
  }
  expect(sent).toBe(15_000);
});
