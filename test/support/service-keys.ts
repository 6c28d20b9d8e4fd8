// The stored keys of a service, for tests that read or write them directly.

import { LANES, laneOf } from '../../src/client/recipes/ownership/lanes.js';
import { Layout } from '../../src/client/recipes/ownership/layout.js';
import { type CellKeys, keysOf, type LaneKeys, laneKeysOf } from '../../src/client/recipes/service/stored/keys.js';

/** The keys of `cell` in the group with the name `group`. Those of its lane are under `.lane`. */
export const cellKeys = (group: string, cell: string): CellKeys => keysOf(new Layout(group), cell);

export function allLaneKeys(group: string): LaneKeys[] {
  const layout = new Layout(group);
  return LANES.map((lane) => laneKeysOf(layout, lane));
}

/** Returns `count` names of other cells in the lane of `cell`. */
export const cellsInLaneOf = (cell: string, count: number): string[] =>
  namesAfter(cell)
    .filter((name) => laneOf(name) === laneOf(cell))
    .take(count)
    .toArray();

/** Returns the name of a cell that shares its lane with none of `cells`. */
export const cellOutsideLanesOf = (...cells: string[]): string =>
  namesAfter('other').find((name) => cells.every((cell) => laneOf(cell) !== laneOf(name))) as string;

function* namesAfter(stem: string): Generator<string> {
  for (let i = 0; ; i++) yield `${stem}-${i}`;
}
