// Chooses the revision at which a cluster continues after it is restored from a continuous backup.

import type { Catalog } from './repository/catalog.js';

/** More revisions than a backup can have missed: over a day of 10,000 writes per second. */
export const REVISION_MARGIN = 1_000_000_000;

/** Covers every history, because clients may also have used a cluster that an earlier restore created. */
export function highestRevisionIn(catalogs: readonly Catalog[]): number {
  const objects = catalogs.flatMap(({ segments, ranges }) => [...segments, ...ranges.map(({ full }) => full)]);
  return objects.reduce((highest, { revision }) => Math.max(highest, revision), 0);
}

/** The result is rounded, so that members agree on it although the backup grows between their restores. */
export const continuationAfter = (highest: number): number =>
  (Math.floor(highest / REVISION_MARGIN) + 2) * REVISION_MARGIN;
