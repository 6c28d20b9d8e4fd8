import { expect, it } from 'vitest';
import { errors } from '../../src/errors.js';
import { hadNoEffect } from './operate.js';

it('does not take a write whose response is lost for one without effect', () => {
  const failures = [errors.responseNotKept(), errors.responseIncomplete('it is gone'), errors.permissionDenied()];
  expect(failures.map(hadNoEffect)).toEqual([false, false, true]);
});
