import { expect, it } from 'vitest';
import { EMPTY } from '../../../proto/wire.js';
import { limits } from '../../limits.js';
import { recordsOf } from './record.js';

it('counts the deletions that exceed the space for one request', () => {
  const deleted = Array(10_000).fill({ key: Buffer.alloc(1_000, 'k'), rangeEnd: EMPTY, count: 1 });
  const lines = recordsOf({ verb: 'write', method: '/m', keys: [], request: {}, code: 0, effects: { deleted } });
  const all = lines.map((line) => JSON.parse(line));
  expect(all.flatMap((record) => record.deleted ?? []).length + all.at(-1).moreDeleted).toBe(10_000);
  expect(lines.join('').length).toBeLessThan(limits.auditDeletedBytesMax + 3 * limits.auditListBytesMax);
});
