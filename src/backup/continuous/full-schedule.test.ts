import { expect, it, vi } from 'vitest';
import { SimNetwork } from '../../../jepsen-lite/runtime/sim-network.js';
import { SimNode } from '../../../jepsen-lite/runtime/sim-node.js';
import { SimWorld } from '../../../jepsen-lite/runtime/sim-world.js';
import { SnapshotBlock, SnapshotHead } from '../../../proto/gen/snapshot.js';
import type { ChangeSource } from '../changes/source.js';
import { MemoryStore } from '../repository/memory-store.js';
import { NO_RUN } from '../repository/names.js';
import { Repository } from '../repository/repository.js';
import { FullSchedule } from './full-schedule.js';
import { BackupStats } from './settings.js';

const { signal: NEVER } = new AbortController();

it.each([
  ['before a snapshot is settled by it', false],
  ['during a snapshot makes another one due', true],
])('a doubt about the log that arises %s', async (_, isDuring) => {
  const world = new SimWorld(1);
  const runtime = new SimNode('backup', world, new SimNetwork(world)).runtime();
  const repository = new Repository(new MemoryStore(), { random: runtime.random });
  const [history, timeMs, onFailure] = ['v1-1-1', 1_000, vi.fn()];
  const source: ChangeSource = {
    async *base() {
      yield { ...SnapshotBlock.empty(), head: { ...SnapshotHead.empty(), revision: 1, timeMs } };
    },
    status: vi.fn(),
    follow: vi.fn(),
    close: vi.fn(),
  };
  const fulls = new FullSchedule({ source, repository, history, runtime, stats: new BackupStats(), onFailure }, NEVER);

  if (!isDuring) fulls.distrustLog();
  fulls.start({ runId: NO_RUN, seq: 0 }, vi.fn(), () => false);
  if (isDuring) fulls.distrustLog();
  await fulls.done;
  expect([fulls.written, onFailure.mock.calls]).toEqual([1, []]);
  expect(fulls.isDue(await repository.catalog(history, NEVER), timeMs)).toBe(isDuring);
});
