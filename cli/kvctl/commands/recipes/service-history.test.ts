import { expect, test } from 'vitest';
import { summaryOf } from './service-history.js';

test.each([
  [0, 'broken'],
  [2, 'attempt 2, broken'],
])('a failure with %i counted attempts has the details "%s"', (failures, details) => {
  const summary = summaryOf({ revision: 1, kind: 'timer failed', name: 'm', id: 't', error: 'broken', failures });
  expect(summary).toContainEqual(['details', details]);
});
