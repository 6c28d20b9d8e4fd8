import { expect, it } from 'vitest';
import { errors } from '../../../../errors.js';
import type { GroupAccess } from '../../ownership/context.js';
import { Layout } from '../../ownership/layout.js';
import { type Target, Waking } from './waking.js';

it('remembers that a cell is apart from its group only while it has transactions', async () => {
  let nowMs = 0;
  const access = { connection: { environment: { nowMs: () => nowMs } }, kv: { getText: async () => 'permanent' } };
  const waking = new Waking(access as unknown as GroupAccess);
  const layout = new Layout('cells');
  const busy: Target = { layout, cell: 'busy' };
  const quiet: Target = { layout, cell: 'quiet' };
  expect(waking.recoversFrom(errors.placedKeyAcrossPartitions(), [busy, quiet])).toBe(true);
  for (nowMs of [100_000, 200_000]) expect(await waking.prepare([busy], {})).toHaveLength(0);
  expect(await waking.prepare([quiet], {})).toHaveLength(1);
});
