// The outline of Vienna, accurate to about a kilometre, and the H3 cells that cover it.

import {
  cellToBoundary,
  cellToChildren,
  cellToLatLng,
  cellToParent,
  getResolution,
  isValidCell,
  latLngToCell,
  polygonToCells,
} from 'h3-js';
import type { Point } from './page/city.js';
import { distance, type Place } from './place.js';

/** [latitude, longitude], degrees (WGS 84), counter-clockwise from the north. */
const OUTLINE: [number, number][] = [
  [48.3225, 16.385],
  [48.289, 16.345],
  [48.273, 16.263],
  [48.243, 16.204],
  [48.205, 16.184],
  [48.171, 16.208],
  [48.139, 16.256],
  [48.122, 16.317],
  [48.131, 16.396],
  [48.119, 16.446],
  [48.143, 16.51],
  [48.17, 16.563],
  [48.215, 16.575],
  [48.246, 16.545],
  [48.277, 16.5],
  [48.292, 16.462],
];

/** The coarsest H3 resolution in use. Its cells cover about 5 square kilometres. */
const COARSEST = 7;
/** A resolution finer than that of any cell. Places are indexed at it and then mapped to a parent cell. */
const FINEST = 10;

/** St. Stephen's Cathedral. */
export const CENTRE: Place = { latitude: 48.2085, longitude: 16.3731 };

/**
 * Returns about `count` cells, ordered by distance from the centre. A small count selects the innermost cells of the
 * coarsest resolution. A larger one covers the whole city in two resolutions, with finer cells in the centre, where
 * most rides start.
 */
export function cityCells(count: number): string[] {
  let resolution = COARSEST;
  let cells = cellsOf(resolution);
  if (count <= cells.length) return cells.slice(0, count);
  for (let finer = cellsOf(resolution + 1); finer.length <= count && resolution + 2 < FINEST; ) {
    resolution++;
    cells = finer;
    finer = cellsOf(resolution + 1);
  }
  const childrenOf = (cell: string): string[] => cellToChildren(cell, resolution + 1);
  const each = childrenOf(cells[0] as string).length;
  const divided = Math.min(cells.length, Math.round((count - cells.length) / (each - 1)));
  return [...cells.slice(0, divided).flatMap(childrenOf), ...cells.slice(divided)];
}

function cellsOf(resolution: number): string[] {
  const fromCentre = (cell: string): number => {
    const [latitude, longitude] = cellToLatLng(cell);
    return distance(CENTRE, { latitude, longitude });
  };
  return polygonToCells(OUTLINE, resolution).sort((a, b) => fromCentre(a) - fromCentre(b) || (a < b ? -1 : 1));
}

/** Returns the cell of this resolution that contains a place. */
const cellOf = ({ latitude, longitude }: Place, resolution: number): string =>
  cellToParent(latLngToCell(latitude, longitude, FINEST), resolution);

/** Returns the member of `cells` that contains a place, if there is one. */
export function cellAt(place: Place, cells: ReadonlySet<string>): string | undefined {
  for (let resolution = FINEST - 1; resolution >= COARSEST; resolution--) {
    const cell = cellOf(place, resolution);
    if (cells.has(cell)) return cell;
  }
  return undefined;
}

export const isInCell = (place: Place, cell: string): boolean =>
  isValidCell(cell) && cellOf(place, getResolution(cell)) === cell;

const UNITS_A_DEGREE = 100_000;
/** A degree of longitude is shorter than one of latitude. */
const LONGITUDE_SCALE = Math.cos((CENTRE.latitude * Math.PI) / 180);

/** Projects the corners of a cell onto a flat map with north at the top. */
export const outlineOf = (cell: string): Point[] =>
  cellToBoundary(cell).map(([latitude, longitude]) => [
    Math.round(longitude * LONGITUDE_SCALE * UNITS_A_DEGREE),
    Math.round(-latitude * UNITS_A_DEGREE),
  ]);

/** Whether a point is inside the outline (ray casting). */
export function isInside(place: Place): boolean {
  let inside = false;
  for (let i = 0, j = OUTLINE.length - 1; i < OUTLINE.length; j = i++) {
    const [yi, xi] = OUTLINE[i] as [number, number];
    const [yj, xj] = OUTLINE[j] as [number, number];
    const crosses = yi > place.latitude !== yj > place.latitude;
    if (crosses && place.longitude < ((xj - xi) * (place.latitude - yi)) / (yj - yi) + xi) inside = !inside;
  }
  return inside;
}

/** The bounding box of the outline: [south, north, west, east]. */
export const BOX = [
  Math.min(...OUTLINE.map(([lat]) => lat)),
  Math.max(...OUTLINE.map(([lat]) => lat)),
  Math.min(...OUTLINE.map(([, lng]) => lng)),
  Math.max(...OUTLINE.map(([, lng]) => lng)),
] as const;
