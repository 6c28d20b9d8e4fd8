import { expect, it } from 'vitest';
import { placesOf } from './lookup.js';

it.each([
  ['before the first reading', [1, 2], 0, []],
  ['between readings', [1, 2, 2, 4], 3, [2]],
  ['after the last reading', [1, 2], 9, [1]],
  ['that occurred twice', [1, 3, 5, 2, 4], 3, [1, 3]],
  ['in a long pause', [1, 50], 9, [0]],
  ['while the clock was far ahead', [1, 50, 51, 4, 6], 2, [0, 2]],
  ['after the clock was far ahead', [1, 50, 51, 4, 6], 5, [3]],
  ['after a start with a clock that was ahead', [50, 51, 4, 6], 5, [2]],
])('places a time %s', (_, hours, hour, places) => {
  const ms = (each: number): number => each * 3_600_000;
  expect(placesOf(hours.map(ms), ms(hour))).toEqual(places);
});
