import { expect, it } from 'vitest';
import type { Loss } from '../../../../src/backup/rescue/rescue.js';
import type { Report } from '../../output/report.js';
import { withLosses } from './rescue-report.js';

const lost: Loss = { group: 1, kind: 'lost', key: 'a' };
const unconfirmed = (key: string): Loss => ({ group: 2, kind: 'unconfirmed', key });

it.each<[string, Loss[]]>([
  ['No key is lost to the damage.', []],
  ['Missing from the snapshot: 1 lost key and 2 unconfirmed keys.', [lost, unconfirmed('b'), unconfirmed('c')]],
  [
    'Missing from the snapshot: possibly keys whose names are unknown.',
    [{ group: 1, kind: 'range', key: 'a', end: 'b' }],
  ],
  ['partition 1: may lose leases', [{ group: 1, kind: 'other', note: 'leases' }]],
])('the report of a rescue ends with "%s"', (expected, losses) => {
  const { picture } = withLosses({ picture: '' } as Report, losses);
  expect(String(picture).split('\n').at(-2)).toBe(expected);
});
