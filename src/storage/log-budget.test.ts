import { expect, it } from 'vitest';
import { turn } from '../../test/support/fakes/scheduler.js';
import { MiB } from '../constants/units.js';
import { LogBudget } from './log-budget.js';

/** Sizes are in MiB. */
interface Node {
  readonly logs: readonly number[];
  readonly spare?: number;
  readonly shortage?: string;
  readonly catchUpEntries?: number;
}

/** For each log, what it may keep as usual and for a follower. */
async function sharesOf({ logs, spare, shortage, catchUpEntries }: Node): Promise<number[][] | undefined> {
  const log = { path: 'log', groups: [...logs.keys()], liveBytes: logs.reduce((sum, size) => sum + size * MiB, 0) };
  const spareBytes = async (): Promise<number | undefined> => spare && spare * MiB;
  const budget = new LogBudget(log, { shortage, spareBytes }, catchUpEntries);
  budget.check();
  await turn();
  const shareOf = budget.check();
  return shareOf && logs.map((size) => Object.values(shareOf(size * MiB)).map((bytes) => bytes / MiB));
}

it.each<[string, Node, number[][] | undefined]>([
  ['allows the maximum on a large disk', { logs: [256], spare: 100_000 }, undefined],
  ['halves a log beyond the maximum', { logs: [257], spare: 100_000 }, [[128, 2_560]]],
  ['grows with the entries for catching up', { logs: [513], catchUpEntries: 10_000 }, [[256, 5_120]]],
  ['does not shrink with them', { logs: [256], catchUpEntries: 0 }, undefined],
  ['allows a quarter of the available space', { logs: [20], spare: 60 }, undefined],
  ['allows half of it for a follower', { logs: [21], spare: 59 }, [[10, 40]]],
  ['keeps the minimum on a full disk', { logs: [2], spare: 0, shortage: 'full' }, undefined],
  ['takes a shortage of unknown size as no space', { logs: [100], shortage: 'full' }, [[1, 20]]],
  ['ignores a shortage on another disk', { logs: [100], spare: 1_000, shortage: 'full' }, undefined],
  [
    'leaves a quiet group an even part',
    { logs: [504, 8] },
    [
      [126, 2_520],
      [64, 1_280],
    ],
  ],
])('the budget of the logs %s', async (_, node, shares) => {
  expect(await sharesOf(node)).toEqual(shares);
});

it('notices that another program has filled the disk while the log is idle', async () => {
  const reserve = { shortage: undefined as string | undefined, spareBytes: async () => (reserve.shortage ? 0 : 1e12) };
  const budget = new LogBudget({ path: 'log', groups: [0], liveBytes: 80 * MiB }, reserve);
  for (const shortage of [undefined, 'full']) {
    reserve.shortage = shortage;
    budget.check();
    await turn();
    expect(budget.check()?.(80 * MiB).bytes).toBe(shortage && 10 * MiB);
  }
});
