// Short seeds of the search world `machine`, with many watches on few keys.

import { expect, it } from 'vitest';
import { BURST_LIMITS, runSeed } from '../../../jepsen-lite/search/machine/run.js';
import { OPTION_CHANCES, REQUEST_WEIGHTS } from '../../../jepsen-lite/search/model/profile.js';
import { seeds } from '../../support/seeds.js';

it.each(seeds(5, { first: 101 }))('watches match the model: seed %i', async (seed) => {
  const { operations, anomalies } = await runSeed(seed, undefined, {
    steps: 3_000,
    profile: { callers: 2, pauseMsMax: 100, keys: 8, watchStreams: 4, watchesPerStream: 6, watchActionChance: 1 },
    tightLimits: ['historyRevisionEventsMax', 'massDeletionKeys'],
  });
  expect(anomalies).toEqual([]);
  expect(operations).toBeGreaterThan(20);
});

it.each(seeds([], { regressions: [3, 6] }))('a full stream cancels no quiet watch: seed %i', async (seed) => {
  const { anomalies } = await runSeed(seed, undefined, {
    steps: 3_000,
    profile: { callers: 2, pauseMsMax: 5, keys: 40, watchStreams: 4, watchesPerStream: 6, watchActionChance: 0.3 },
    tightLimits: ['watchStreamBufferBytesMax', 'watchBlockedStreamsBytes'],
  });
  expect(anomalies).toEqual([]);
});

it.each(seeds([], { regressions: [4, 8, 11] }))(
  'a watch skips no event when a compaction follows an overflow: seed %i',
  async (seed) => {
    const { anomalies } = await runSeed(seed, undefined, {
      steps: 3_000,
      profile: {
        callers: 2,
        pauseMsMax: 20,
        keys: 8,
        watchStreams: 4,
        watchesPerStream: 6,
        watchActionChance: 0.3,
        weights: { ...REQUEST_WEIGHTS, compact: 5 },
        chances: { ...OPTION_CHANCES, slowWatch: 1 },
      },
      tightLimits: [...BURST_LIMITS, 'segmentBytes'],
    });
    expect(anomalies).toEqual([]);
  },
);
