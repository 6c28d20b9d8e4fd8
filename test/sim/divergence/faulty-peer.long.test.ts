import { expect, it } from 'vitest';
import { runFaultyPeer } from '../../../jepsen-lite/sim/faulty-peer.js';

const SEEDS = Array.from({ length: Number(process.env['HEXKEEP_PEER_SEEDS'] ?? 3) }, (_, i) => i + 1);

it.each(SEEDS)('members keep serving beside one that sends wrong frames (seed %i)', async (seed) => {
  const { failures, falsified, served } = await runFaultyPeer(seed);
  expect(failures).toEqual([]);
  expect(falsified).toBeGreaterThan(20);
  expect(served).toBeGreaterThan(20);
});
