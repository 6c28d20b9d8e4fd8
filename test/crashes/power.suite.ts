// All members lose power just after LevelDB switches to a new log for the applied state. The old log's tail is lost,
// and the new log survives.

import { expect, it } from 'vitest';
import { diskShim } from '../../jepsen-lite/real/disk/shim.js';
import { losePower, type PowerRound } from '../../jepsen-lite/real/power.js';

const shim = await diskShim();

it.runIf(shim.ok)(
  'a power failure loses no acknowledged write, and members agree afterwards',
  { timeout: 240_000 },
  async () => {
    const rounds: PowerRound[] = [];
    await losePower({ rounds: 2, seed: 7, onlySwitches: true, onRound: (round) => rounds.push(round) });
    expect(rounds).toMatchObject([
      { atSwitch: true, anomaly: undefined },
      { atSwitch: true, anomaly: undefined },
    ]);
    expect(rounds[0]?.writes).toBeGreaterThan(300);
    expect(rounds[0]?.lost.join()).toMatch(/ [1-9]\d{6,} of \d+ unsynced bytes lost/);
  },
);
