import { expect, it } from 'vitest';
import { errors } from '../../../../errors.js';
import type { GroupAccess } from '../../ownership/context.js';
import { Layout } from '../../ownership/layout.js';
import { APART_CELLS_MAX, type Target, Waking } from './waking.js';

it('forgets only the least recently used of too many cells that are apart from their group', async () => {
  const access = { kv: { getText: async () => 'permanent' } };
  const waking = new Waking(access as unknown as GroupAccess);
  const layout = new Layout('cells');
  const target = (i: number): Target => ({ layout, cell: `cell-${i}` });
  const all = Array.from({ length: APART_CELLS_MAX }, (_, i) => target(i));
  expect(waking.recoversFrom(errors.placedKeyAcrossPartitions(), all)).toBe(true);
  expect(await waking.prepare([target(0)], {})).toHaveLength(0);
  waking.recoversFrom(errors.placedKeyAcrossPartitions(), [target(APART_CELLS_MAX)]);
  expect(await waking.prepare([target(0), target(2), target(APART_CELLS_MAX)], {})).toHaveLength(0);
  expect(await waking.prepare([target(1)], {})).toHaveLength(1);
});
