import { cellToLatLng, getResolution } from 'h3-js';
import { expect, it } from 'vitest';
import { AREAS, type Area, CENTRE, cellAt, cityCells, isInCell, isInside, outlineOf } from './city.js';
import { percentile } from './report.js';
import { demandAt, tripStream } from './rides.js';

const cells = cityCells(80);

it('covers the city with cells whose centres are inside it', () => {
  expect(cityCells(500).length).toBeGreaterThan(60);
  expect(new Set(cells).size).toBe(80);
  for (const cell of cells) {
    const [latitude, longitude] = cellToLatLng(cell);
    expect(isInside({ latitude, longitude })).toBe(true);
  }
  // St. Stephen's Cathedral is in or next to the innermost cell, and the airport is outside the city.
  expect(cellAt(CENTRE, new Set(cells.slice(0, 7)))).toBeDefined();
  expect(isInside({ latitude: 48.1103, longitude: 16.5697 })).toBe(false);
});

it.each([
  [1, 1, 7],
  [80, 80, 7],
  [500, 500, 8],
  [3_500, 3_500, 9],
])('gives a city of %i cells %i of resolution %i, in which its trips start and end', (asked, count, resolution) => {
  const all = new Set(cityCells(asked));
  expect([all.size, ...new Set([...all].map(getResolution))]).toEqual([count, resolution]);
  const stream = tripStream(1, all);
  for (let i = 0; i < 50; i++) {
    const { pickup, dropOff, cell } = stream.next().value;
    expect([all.has(cell), isInCell(pickup, cell), cellAt(dropOff, all) !== undefined]).toEqual([true, true, true]);
  }
});

it('prefers the whole city in fewer cells to its centre in smaller ones', () => {
  expect(cityCells(200)).toEqual(cityCells(90));
});

it('models demand with two rush hours and a daily mean of 1', () => {
  const day = Array.from({ length: 1_000 }, (_, i) => demandAt(i / 1_000));
  expect(day.reduce((a, b) => a + b, 0) / day.length).toBeCloseTo(1, 1);
  expect(Math.max(...day)).toBeGreaterThan(2.5 * Math.min(...day));
});

it('generates the same rides for the same seed, all inside the city', () => {
  const take = (seed: number) => {
    const stream = tripStream(seed, new Set(cells));
    return Array.from({ length: 200 }, () => stream.next().value);
  };
  expect(take(3)).toEqual(take(3));
  expect(take(3)).not.toEqual(take(4));
  for (const { cell, pickup, dropOff } of take(3)) {
    expect(cells).toContain(cell);
    expect(isInCell(pickup, cell)).toBe(true);
    expect(isInside(pickup) && isInside(dropOff)).toBe(true);
  }
});

it('keeps the rides of the second city inside it, and draws it beside the first', () => {
  const washington = AREAS[1] as Area;
  const its = cityCells(80, washington);
  const stream = tripStream(1, new Set(its), washington);
  for (let i = 0; i < 100; i++) {
    const { cell, pickup, dropOff } = stream.next().value;
    expect([isInCell(pickup, cell), isInside(dropOff, washington), isInside(dropOff)]).toEqual([true, true, false]);
  }
  const xs = (some: readonly string[]): number[] => some.flatMap(outlineOf).map(([x]) => x);
  expect(Math.max(...xs(its))).toBeLessThan(Math.min(...xs(cityCells(90))));
});

it('computes percentiles', () => {
  const numbers = Array.from({ length: 100 }, (_, i) => 100 - i);
  expect([0, 0.5, 0.99, 1].map((q) => percentile(numbers, q))).toEqual([1, 50, 99, 100]);
  expect(percentile([], 0.5)).toBeNaN();
});
