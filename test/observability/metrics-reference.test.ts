// Checks that docs/reference/metrics.md is current. scripts/generate-metrics.mjs runs this file to rewrite the page.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ROOT } from '../support/harness/paths.js';
import { allMetrics, recipeMetrics } from './all-metrics.js';
import { metricsReference } from './metrics-reference.js';

it('docs/reference/metrics.md lists the metrics of the code', async () => {
  const path = join(ROOT, 'docs/reference/metrics.md');
  const page = metricsReference((await allMetrics()).definitions, recipeMetrics());
  if (process.env['HEXKEEP_REWRITE_METRICS'] === '1') writeFileSync(path, page);
  expect(readFileSync(path, 'utf8'), 'run node scripts/generate-metrics.mjs').toBe(page);
});
