import { expect, it } from 'vitest';
import { MemoryState } from '../../../test/support/fakes/memory-state.js';
import { StandbyPhase, StandbyTable } from './standby-table.js';

it('remembers after a restart which history a promotion continues', async () => {
  const succession = { clusterId: 2n ** 63n + 1n, incarnationId: 2n, promotedIncarnationId: 3n };
  const state = new MemoryState();
  const batch = state.batch();
  const table = new StandbyTable();
  table.succeed(batch, succession);
  table.advance(batch, { phase: StandbyPhase.promoted });
  await state.write(batch);
  const restarted = new StandbyTable();
  restarted.load(state);
  expect([restarted.phase, restarted.succession]).toEqual([StandbyPhase.promoted, succession]);
});
