// Checks a fast-check property with the seeds of HEXKEEP_SEEDS. By itself, fast-check draws a new seed in every run.

import fc from 'fast-check';
import { seeds } from './seeds.js';

export function assertProperty<T>(property: fc.IProperty<T>, options: { readonly numRuns?: number } = {}): void {
  for (const seed of seeds(1)) fc.assert(property, { ...options, seed });
}
