import { expect, it, vi } from 'vitest';
import { SimWorld } from '../../jepsen-lite/runtime/sim-world.js';
import { CleaningPace } from './cleaning-pace.js';

const KiB = 1024;

it.each([
  ['little is written', [0, 1, 1, 1], [64, 0, 0, 0]],
  ['it adds up to a quarter of a step', [0, 8, 8, 8], [64, 0, 64, 0]],
  ['much is written', [100, 100, 20, 0], [400, 400, 80, 0]],
])('returns the expected step sizes during a pause when %s', (_, written, steps) => {
  const pace = new CleaningPace(new SimWorld(1), () => {});
  expect(written.map((kib) => pace.step(kib * KiB) / KiB)).toEqual(steps);
});

it('a small batch counts as one sector, and a batch with only cleaner writes counts as nothing', () => {
  const pace = new CleaningPace(new SimWorld(1), () => {});
  const steps = (written: number): number =>
    Array.from({ length: 64 }, () => pace.step(written)).filter(Boolean).length;
  pace.step(0);
  expect([steps(0), steps(50)]).toEqual([0, 2]);
});

it('a pause starts at the last step, and its end is reported once', async () => {
  const [world, rested] = [new SimWorld(1), vi.fn()];
  const pace = new CleaningPace(world, rested);
  pace.step(0);
  await world.advance(15);
  pace.step(16 * KiB);
  await world.advance(15);
  expect(rested).not.toHaveBeenCalled();
  await world.advance(100);
  expect(rested).toHaveBeenCalledOnce();
  expect(pace.step(0)).toBe(64 * KiB);
});
