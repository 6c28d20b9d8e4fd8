import { expect, it } from 'vitest';
import { errors } from '../../../src/errors.js';
import { errorText } from './rpc-error.js';

it('says that a cluster which reports a switchover may be superseded', () => {
  expect(errorText(errors.switchedOver())).toMatch(/use that cluster\. .*superseded cluster.*"kvctl standby status"$/);
  expect(errorText(errors.standbyReadOnly())).toMatch(/until it is promoted$/);
});
