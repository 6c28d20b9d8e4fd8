// Backlogs drain when space has run out.

import { expect, it } from 'vitest';
import { QUOTAS } from '../../../jepsen-lite/search/library/backlogs/quotas.js';
import { runBacklogSeed } from '../../../jepsen-lite/search/library/backlogs/run.js';
import { seeds } from '../../support/seeds.js';

it.each(QUOTAS)('every recipe drains at the quota of %s, within a bounded reserve', async (quota) => {
  const recipes = ['queue', 'outbox', 'saga', 'cell'] as const;
  const result = await runBacklogSeed(1, undefined, { quota, recipes, members: 1, partitions: 1, hasFaults: false });
  expect(result.anomalies).toEqual([]);
  expect(result.operations).toBeGreaterThan(3);
});

it.each(seeds(20))('seed %i', async (seed) => {
  expect((await runBacklogSeed(seed)).anomalies).toEqual([]);
});
