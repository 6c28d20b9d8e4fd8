import { expect, it } from 'vitest';
import { NEWEST_CLUSTER_VERSION, OLDEST_CLUSTER_VERSION } from '../../../src/features.js';
import { Dice } from '../model/profile.js';
import { drawScenario } from './scenario.js';

it('starts upgrades at every supported cluster version below the newest', () => {
  const drawn = new Set<number | undefined>();
  for (let seed = 1; seed <= 200; seed++) drawn.add(drawScenario(seed, new Dice(seed)).config.firstClusterVersion);
  for (let version = OLDEST_CLUSTER_VERSION; version < NEWEST_CLUSTER_VERSION; version++)
    expect(drawn).toContain(version);
  expect(drawn).not.toContain(NEWEST_CLUSTER_VERSION);
});
