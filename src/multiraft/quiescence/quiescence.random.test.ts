import { describe, expect, it } from 'vitest';
import { type QuietFaults, QuietSchedule } from '../../../jepsen-lite/multiraft/schedule.js';
import { ALL_SEEDS, seeds } from '../../../test/support/seeds.js';

const SEEDS = 50;
const STEPS = 400;

function explore(name: string, voters: number, learners: number, faults: QuietFaults): void {
  it(`${name}: ${voters} voters and ${learners} learners`, () => {
    let quiet = 0;
    let reads = 0;
    for (const seed of seeds(SEEDS)) {
      const schedule = new QuietSchedule(seed, voters, learners);
      try {
        schedule.run(STEPS, faults);
        schedule.settle();
        schedule.finish();
        quiet += schedule.quietSeen;
        reads += schedule.readsAnswered;
      } catch (error) {
        throw new Error(`seed ${seed} (${name}): ${(error as Error).message}`, { cause: error });
      }
    }
    if (!ALL_SEEDS) return;
    // A group that is never quiescent, or never serves a read, would pass all other checks.
    expect(quiet / SEEDS).toBeGreaterThan(5);
    expect(reads / SEEDS).toBeGreaterThan(1);
  });
}

describe('random fault schedules for quiescent groups', () => {
  explore('calm', 3, 0, { lost: 0, late: 0, doubled: 0 });
  explore('loss', 3, 0, { lost: 0.03, late: 0.05, doubled: 0.05 });
  explore('late and doubled', 3, 1, { lost: 0.005, late: 0.15, doubled: 0.15 });
  explore('several inputs in one event-loop tick', 3, 0, { lost: 0.01, late: 0.05, doubled: 0.02, busy: 0.7 });
  explore('five', 5, 0, { lost: 0.01, late: 0.02, doubled: 0.02 });
});
