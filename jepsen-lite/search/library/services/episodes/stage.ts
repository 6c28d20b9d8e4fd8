// An episode follows the rounds of a seed. It has no other faults, so it can require a result, and a time, for each call.

import assert from 'node:assert/strict';
import type { Scene } from '../../scene.js';
import type { Fleet } from '../fleet.js';
import type { Call, Records } from '../records.js';
import type { Timeline } from '../timeline.js';

export interface Stage {
  readonly scene: Scene;
  readonly records: Records;
  readonly fleet: Fleet;
  readonly timeline: Timeline;
}

export function expectResult({ start, outcome, error, startMs, endMs }: Call, withinMs: number, what: string): void {
  assert(outcome === 'returned', `call ${start}, ${what}, has failed: ${error}`);
  assert(endMs - startMs <= withinMs, `call ${start}, ${what}, took ${endMs - startMs} ms instead of ${withinMs}`);
}
