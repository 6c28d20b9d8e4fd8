import { expect, it } from 'vitest';
import { runFaultyPeer } from '../../../jepsen-lite/sim/faulty-peer.js';
import { seeds } from '../../support/seeds.js';

const SEEDS = seeds(3);

it.each(SEEDS)('members keep serving beside one that sends wrong frames (seed %i)', async (seed) => {
  const { failures, falsified, served } = await runFaultyPeer(seed);
  expect(failures).toEqual([]);
  expect(falsified).toBeGreaterThan(20);
  expect(served).toBeGreaterThan(20);
});
