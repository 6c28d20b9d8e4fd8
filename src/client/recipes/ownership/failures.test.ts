import { expect, it } from 'vitest';
import { Failures } from './failures.js';

it('avoids the workers that have failed until all have, also across a time without a healthy worker', () => {
  const failures = new Failures();
  failures.set('a', 'resource', true, 0);
  failures.set('a', 'resource', false, 0);
  failures.set('b', 'resource', true, 0);
  const avoided = (...healthy: string[]) => failures.due(60_000, healthy, () => {}).get('resource');
  expect(avoided()).toBeUndefined();
  expect(avoided('a', 'b', 'c')).toEqual(new Set(['a', 'b']));
  expect(avoided('a', 'b')).toEqual(new Set(['b']));
});
