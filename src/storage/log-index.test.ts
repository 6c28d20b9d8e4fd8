import { expect, it } from 'vitest';
import { SimRandom } from '../../jepsen-lite/runtime/random.js';
import { seeds } from '../../test/support/seeds.js';
import { LogLocations } from './log-index.js';

const BYTES = 10;

/** Formats each run as `first-last@batch`. */
function runsOf(places: LogLocations): string {
  const runs: string[] = [];
  for (let run = places.runAt(0); run !== undefined; run = places.runAt(run.last + 1)) {
    runs.push(`${run.first}-${run.last}@${run.batch}`);
  }
  return runs.join(' ');
}

it('a merge coalesces adjacent runs of one batch, only within the given range', () => {
  const places = new LogLocations({ bytes: 0 });
  for (const [i, batch] of [1, 1, 2, 2, 2, 3, 3, 3].entries()) places.append(i + 1, i + 1, batch, BYTES);
  places.merge(3, 7);
  expect(runsOf(places)).toBe('1-1@1 2-2@1 3-5@2 6-7@3 8-8@3');
});

it('moved entries that are replayed before all other entries form one run per batch, unless there is a gap', () => {
  const places = new LogLocations({ bytes: 0 });
  places.append(9, 9, 1, BYTES);
  for (const index of [1, 2, 3, 5]) places.move(index, index, 2, BYTES);
  for (const index of [6, 7]) places.move(index, index, 3, BYTES);
  expect(runsOf(places)).toBe('1-3@2 5-5@2 6-7@3 9-9@1');
});

it('after any moves, merges and truncations, each entry is found in its batch and the byte count is exact', () => {
  for (const seed of seeds(100)) {
    const random = new SimRandom(seed);
    const live = { bytes: 0 };
    const places = new LogLocations(live);
    const batches = new Map<number, number>();
    const last = 40;
    for (let index = 1; index <= last; index++) {
      places.append(index, index, index, BYTES);
      batches.set(index, index);
    }
    for (let batch = 100; batch < 120; batch++) {
      const first = 1 + random.below(last);
      let run = places.runAt(first);
      for (let more = random.below(6); run !== undefined && more > 0; more--, run = places.runAt(run.last + 1)) {
        places.move(run.first, run.last, batch, BYTES * (run.last - run.first + 1));
        for (let index = run.first; index <= run.last; index++) batches.set(index, batch);
      }
      places.merge(random.below(first), first + random.below(10));
      const gone = random.below(batch - 99);
      places.dropUpTo(gone);
      for (let index = 1; index <= gone; index++) batches.delete(index);
      const found = [...batches.keys()].map((index) => places.runAt(index)?.batch);
      expect(found, `seed ${seed}`).toEqual([...batches.values()]);
      expect(places.lowest, `seed ${seed}`).toBe(Math.min(...batches.values()));
    }
    places.dropUpTo(last);
    expect(live.bytes, `seed ${seed}`).toBe(0);
  }
});
