// The history of the store, and the commits in it, as the checks share them.

import type { Change } from '../history.js';
import type { Meaning } from './keys.js';

export interface Commit {
  readonly revision: number;
  readonly hasThrown: boolean;
}

/** A change, with the number of restores before it, and the time at which the observer has got it. */
export interface EraChange extends Change {
  readonly era: number;
  readonly atMs: number;
  readonly meaning: Meaning | undefined;
}

/** By era. */
export type Histories = readonly (readonly EraChange[])[];
