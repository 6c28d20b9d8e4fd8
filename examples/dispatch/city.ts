// The outlines of the cities, accurate to about a kilometre, and the H3 cells that cover them.

import { cellToBoundary, cellToLatLng, getResolution, isValidCell, latLngToCell, polygonToCells } from 'h3-js';
import type { Point } from './page/city.js';
import { distance, type Place } from './place.js';

export interface Area {
  readonly name: string;
  /** The region that stores the city's keys in a run with two cities. */
  readonly region: string;
  readonly centre: Place;
  /** [latitude, longitude], degrees (WGS 84), counter-clockwise from the north. */
  readonly outline: [number, number][];
}

const VIENNA_OUTLINE: [number, number][] = [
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
/** The finest one, of which each city has over a thousand cells. */
const FINEST = 9;
/** The factor by which a city may have fewer cells than were asked for. */
const SHORTFALL_MAX = 3;

/** St. Stephen's Cathedral. */
export const CENTRE: Place = { latitude: 48.2085, longitude: 16.3731 };

export const VIENNA: Area = { name: 'Vienna', region: 'eu', centre: CENTRE, outline: VIENNA_OUTLINE };

const WASHINGTON: Area = {
  name: 'Washington',
  region: 'us',
  centre: { latitude: 38.9036, longitude: -77.0239 },
  outline: [
    [38.996, -77.041],
    [38.934, -77.12],
    [38.899, -77.069],
    [38.867, -77.04],
    [38.792, -77.039],
    [38.893, -76.909],
  ],
};

export const AREAS: readonly Area[] = [VIENNA, WASHINGTON];

/**
 * Returns at most `count` cells, from the centre outwards, in the coarsest resolution that has over a third as many.
 * All have the same resolution, because the service looks for drivers in the six cells around a ride's.
 */
export function cityCells(count: number, area = VIENNA): string[] {
  for (let resolution = COARSEST; ; resolution++) {
    const cells = cellsOf(area, resolution);
    // Larger cells that cover the whole city are better than smaller ones that cover only a small part of it.
    if (count < cells.length * SHORTFALL_MAX || resolution === FINEST) return cells.slice(0, count);
  }
}

function cellsOf({ centre, outline }: Area, resolution: number): string[] {
  const fromCentre = (cell: string): number => {
    const [latitude, longitude] = cellToLatLng(cell);
    return distance(centre, { latitude, longitude });
  };
  return polygonToCells(outline, resolution).sort((a, b) => fromCentre(a) - fromCentre(b) || (a < b ? -1 : 1));
}

/** Returns the cell of this resolution that contains a place. */
const cellOf = ({ latitude, longitude }: Place, resolution: number): string =>
  latLngToCell(latitude, longitude, resolution);

/** Returns the member of `cells` that contains a place, if there is one. */
export function cellAt(place: Place, cells: ReadonlySet<string>): string | undefined {
  const [any] = cells;
  const cell = any && cellOf(place, getResolution(any));
  return cell !== undefined && cells.has(cell) ? cell : undefined;
}

export const isInCell = (place: Place, cell: string): boolean =>
  isValidCell(cell) && cellOf(place, getResolution(cell)) === cell;

const UNITS_A_DEGREE = 100_000;
/** The distance between the centres of the two cities on the map, in units. */
const CITY_SPACING = 24_000;

/** Projects a place onto a flat map with north at the top, on which the cities lie side by side. */
export function pointOf(place: Place): Point {
  const index = Math.abs(place.longitude - CENTRE.longitude) < 1 ? 0 : 1;
  const { latitude, longitude } = (AREAS[index] as Area).centre;
  // A degree of longitude is shorter than one of latitude.
  const east = (place.longitude - longitude) * Math.cos((latitude * Math.PI) / 180);
  return [
    Math.round(east * UNITS_A_DEGREE) - index * CITY_SPACING,
    Math.round((latitude - place.latitude) * UNITS_A_DEGREE),
  ];
}

/** The corners of a cell on the map. */
export const outlineOf = (cell: string): Point[] =>
  cellToBoundary(cell).map(([latitude, longitude]) => pointOf({ latitude, longitude }));

/** Whether a point is inside the outline (ray casting). */
export function isInside(place: Place, { outline } = VIENNA): boolean {
  let inside = false;
  for (let i = 0, j = outline.length - 1; i < outline.length; j = i++) {
    const [yi, xi] = outline[i] as [number, number];
    const [yj, xj] = outline[j] as [number, number];
    const crosses = yi > place.latitude !== yj > place.latitude;
    if (crosses && place.longitude < ((xj - xi) * (place.latitude - yi)) / (yj - yi) + xi) inside = !inside;
  }
  return inside;
}

/** The bounding box of a city. */
export function boxOf({ outline }: Area): readonly [south: number, north: number, west: number, east: number] {
  const [latitudes, longitudes] = [outline.map(([latitude]) => latitude), outline.map(([, longitude]) => longitude)];
  return [Math.min(...latitudes), Math.max(...latitudes), Math.min(...longitudes), Math.max(...longitudes)];
}

export const BOX = boxOf(VIENNA);
