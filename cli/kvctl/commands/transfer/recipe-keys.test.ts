import { expect, test } from 'vitest';
import { Layout } from '../../../../src/client/recipes/ownership/layout.js';
import { keysOf } from '../../../../src/client/recipes/service/stored/keys.js';
import { parseSendKey } from '../../../../src/client/recipes/service/stored/sends.js';
import { stampOf } from '../../../../src/client/recipes/service/stored/stamps.js';
import { purposeOfLease, restamped } from './recipe-keys.js';

const layout = new Layout('fleet');
const keys = keysOf(layout, 'north');

test.each([
  [layout.fence, 'process'],
  [layout.owner('resource'), 'process'],
  [keys.lane.owner, 'process'],
  [`${keys.calls}pay/1`, 'process'],
  [keys.attempts, 'process'],
  // The deletion of a cell leaves this key for the commits that are under way.
  [keys.state, 'process'],
  [keys.result('pay', 'chosen'), 'id'],
  [`${keys.state}seats/1`, undefined],
  ['cars/1/owner', undefined],
])('the lease of %s stands for %s', (key, purpose) => {
  const entry = {
    line: 1,
    key,
    value: Buffer.of(),
    createRevision: 0,
    modRevision: 0,
    version: 0,
    lease: { id: '7a', ttl: 9 },
  };
  expect(purposeOfLease(entry, new Set([layout.name]))).toBe(purpose);
});

test.each(['pay', 'pay/chosen/id'])('the send %s keeps its method and its ID, also in a second import', (name) => {
  const key = `${keys.sends}${stampOf(900, 1, 'u')}/${name}`;
  const parse = (whole: string) => parseSendKey(whole.slice(keys.sends.length));
  expect(parse(restamped(restamped(key, 5), 2))).toEqual({ ...parse(key), stamp: stampOf(0, 2, 'imported') });
});
