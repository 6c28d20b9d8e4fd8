import { expect, it } from 'vitest';
import { seeded } from '../../../test/support/fakes/scheduler.js';
import { addInterval, divide, type Interval, isKeyWithin, mergeIntervals } from './key-range.js';

const nameOf = (number: number): string => String(number).padStart(5, '0');
const between = (start: number, end: number): Interval => ({ start: nameOf(start), end: nameOf(end) });

it('adds intervals and divides ranges as a list of all added intervals does', () => {
  for (let seed = 1; seed <= 200; seed++) {
    const random = seeded(seed);
    const [added, union]: [Interval[], Interval[]] = [[], []];
    for (let step = 0; step < 8; step++) {
      const first = random.below(30);
      added.push(between(first, first + 1 + random.below(5)));
      addInterval(union, added.at(-1)!);
      expect(union).toEqual(mergeIntervals(added));

      const [from, to] = [random.below(36), random.below(36)];
      const expected: { start: string; end: string; isInside: boolean }[] = [];
      for (let at = from; at < to; at++) {
        const isInside = added.some(({ start, end }) => start <= nameOf(at) && nameOf(at) < end);
        if (expected.at(-1)?.isInside === isInside) expected.at(-1)!.end = nameOf(at + 1);
        else expected.push({ ...between(at, at + 1), isInside });
      }
      expect(divide(between(from, to), union), `seed ${seed}`).toEqual(expected);
    }
  }
});

it('looks at few of many intervals', () => {
  let reads = 0;
  const intervals = Array.from({ length: 10_000 }, (_, i): Interval => {
    const counted = (interval: Interval, bound: keyof Interval): string => {
      reads++;
      return interval[bound];
    };
    return new Proxy(between(4 * i, 4 * i + 1), { get: counted });
  });
  addInterval(intervals, between(20_002, 20_003));
  expect(divide(between(20_000, 20_004), intervals).map(({ isInside }) => isInside)).toEqual([
    true,
    false,
    true,
    false,
  ]);
  expect(isKeyWithin(intervals, nameOf(20_002))).toBe(true);
  expect(reads).toBeLessThan(100);
});
