import { describe, expect, it, vi } from 'vitest';
import { SimNetwork } from '../../../jepsen-lite/runtime/sim-network.js';
import { SimNode } from '../../../jepsen-lite/runtime/sim-node.js';
import { SimWorld } from '../../../jepsen-lite/runtime/sim-world.js';
import { MemoryStore } from '../repository/memory-store.js';
import { NO_RUN } from '../repository/names.js';
import { Repository } from '../repository/repository.js';
import type { HistoryOptions } from './full-schedule.js';
import { Retention } from './retention.js';
import { BackupStats, backupLimits } from './settings.js';
import { Timeline } from './timeline.js';

const HISTORY = 'v1-1-1';

/** A target with three log objects of a minute that is over, and one of the next minute. */
async function scene() {
  const world = new SimWorld(1);
  const runtime = new SimNode('backup', world, new SimNetwork(world)).runtime();
  const store = new MemoryStore();
  const repository = new Repository(store, { random: runtime.random });
  const stop = new AbortController();
  const run = { id: '1.a', start: 0, parent: NO_RUN };
  for (const [seq, ms] of [1_000, 2_000, 3_000, 61_000].entries()) {
    const name = { run, first: seq, last: seq, after: seq, revision: seq + 1, fromMs: ms, toMs: ms };
    await repository.writeLogObject(HISTORY, name, [Buffer.of(seq)], stop.signal);
  }
  const failures: unknown[] = [];
  const onFailure = (_: string, error: unknown): void => void failures.push(error);
  // Retention does not use the source.
  const source = {} as HistoryOptions['source'];
  const options = { source, repository, history: HISTORY, runtime, stats: new BackupStats(), onFailure };
  const retention = new Retention(options, new Timeline(options, () => {}), stop.signal);
  const startPass = async (): Promise<void> => retention.start(await repository.catalog(HISTORY, stop.signal), 61_000);
  await startPass();
  await world.wait(Promise.resolve(retention.done), 1_000);
  return { world, store, retention, stop, failures, startPass };
}

describe('a pass of retention that directly follows a merge', () => {
  it('keeps the small log objects for a while, so that a listing in progress does not miss them', async () => {
    const { world, store, failures, startPass } = await scene();
    await startPass();
    await world.advance(backupLimits.mergedKeptMs - 1_000);
    expect(store.objects.size).toBe(5);
    await world.advance(2_000);
    expect([store.objects.size, failures]).toEqual([2, []]);
  });

  it('ends at once, and removes nothing, if the writer stops', async () => {
    const { world, store, retention, stop, failures, startPass } = await scene();
    await startPass();
    stop.abort();
    await world.wait(Promise.resolve(retention.done), 1_000);
    expect([store.objects.size, failures]).toEqual([5, []]);
  });
});

it('looks for unfinished uploads once a day, and only for those that are a day older than the log', async () => {
  const { world, store, startPass } = await scene();
  const sweep = vi.spyOn(store, 'removeUnfinished');
  for (let pass = 0; pass < 4; pass++) {
    await startPass();
    await world.advance(backupLimits.unfinishedMsMax / 2 + 1);
  }
  expect(sweep.mock.calls).toEqual([[`${HISTORY}/`, 61_000 - backupLimits.unfinishedMsMax, expect.anything()]]);
});
