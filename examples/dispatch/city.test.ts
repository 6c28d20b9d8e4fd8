import { cellToLatLng, cellToParent, getResolution, latLngToCell } from 'h3-js';
import { expect, it } from 'vitest';
import { AREAS, type Area, CENTRE, cellAt, cityCells, isInCell, isInside, outlineOf } from './city.js';
import { candidatesFor, spreadCells } from './keys.js';
import { percentile } from './report.js';
import { demandAt, rideStream } from './rides.js';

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

it('supports thousands of cells in two resolutions, with each place in exactly one', () => {
  const many = cityCells(2_000);
  expect(Math.abs(many.length - 2_000)).toBeLessThan(7);
  expect(new Set(many).size).toBe(many.length);
  const counts = [7, 8, 9, 10].map((resolution) => many.filter((cell) => getResolution(cell) === resolution).length);
  expect(counts.filter((count) => count > 0)).toHaveLength(2);
  const all = new Set(many);
  const stream = rideStream(1, all);
  for (let i = 0; i < 500; i++) {
    const { pickup, cell } = stream.next().value;
    expect(isInCell(pickup, cell)).toBe(true);
    const finest = latLngToCell(pickup.latitude, pickup.longitude, 10);
    const around = [7, 8, 9, 10].map((resolution) => cellToParent(finest, resolution));
    expect(around.filter((one) => all.has(one))).toEqual([cell]);
  }
});

it('models demand with two rush hours and a daily mean of 1', () => {
  const day = Array.from({ length: 1_000 }, (_, i) => demandAt(i / 1_000));
  expect(day.reduce((a, b) => a + b, 0) / day.length).toBeCloseTo(1, 1);
  expect(Math.max(...day)).toBeGreaterThan(2.5 * Math.min(...day));
});

it('generates the same rides for the same seed, all inside the city', () => {
  const take = (seed: number) => {
    const stream = rideStream(seed, new Set(cells));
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
  const stream = rideStream(1, new Set(its), washington);
  for (let i = 0; i < 100; i++) {
    const { cell, pickup, dropOff } = stream.next().value;
    expect([isInCell(pickup, cell), isInside(dropOff, washington), isInside(dropOff)]).toEqual([true, true, false]);
  }
  const xs = (some: readonly string[]): number[] => some.flatMap(outlineOf).map(([x]) => x);
  expect(Math.max(...xs(its))).toBeLessThan(Math.min(...xs(cityCells(90))));
});

it('spreads cells over dispatchers, and reassigns only those of a removed dispatcher', () => {
  const all = ['a', 'b', 'c', 'd', 'e'];
  const first = (cell: string, names: string[]) => candidatesFor(cell, names, 3)[0] as string;
  const counts = all.map((name) => cells.filter((cell) => first(cell, all) === name).length);
  expect(Math.min(...counts)).toBeGreaterThan(4);
  const without = all.filter((name) => name !== 'c');
  for (const cell of cells) if (first(cell, all) !== 'c') expect(first(cell, without)).toBe(first(cell, all));
});

it('spreads thousands of cells evenly', () => {
  const names = Array.from({ length: 24 }, (_, i) => `dispatcher-${i + 1}`);
  const many = cityCells(2_000);
  const spread = spreadCells(many, names, 3);
  const counts = names.map((name) => [...spread.values()].filter(([first]) => first === name).length);
  expect(Math.max(...counts)).toBeLessThanOrEqual(Math.ceil((many.length / 24) * 1.1));
  expect(Math.min(...counts)).toBeGreaterThan(0.7 * (many.length / 24));
  for (const candidates of spread.values()) expect(new Set(candidates).size).toBe(3);
});

it('computes percentiles', () => {
  const numbers = Array.from({ length: 100 }, (_, i) => 100 - i);
  expect([0, 0.5, 0.99, 1].map((q) => percentile(numbers, q))).toEqual([1, 50, 99, 100]);
  expect(percentile([], 0.5)).toBeNaN();
});
