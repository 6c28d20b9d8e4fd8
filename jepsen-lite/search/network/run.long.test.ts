import { expect, it } from 'vitest';
import { runSeed } from './run.js';

it.each([
  ['large puts over narrow links', 12],
  ['an expiry across partitions beside forwarded large puts', 291252909],
  ['resets with one-sided dials', 98],
  ['a broken link', 29],
  ['leader balancing beside a member that catches up', 2085],
  ['slow syncs', 17],
  ['leader balancing beside a disk that has just become slow', 606834492],
  ['a snapshot through stalls', 18],
  ['rejected probes over a narrow link', 2800283],
  ['probes over a narrow link that stalls', 2800400],
  ['a stall that delays a leadership transfer', 407994999],
  ['leader balancing between distant members just before a lease expires', 464567139],
])('the cluster stays live during %s (seed %i)', async (_, seed) => {
  const { operations, anomalies } = await runSeed(seed);
  expect(anomalies).toEqual([]);
  expect(operations).toBeGreaterThan(100);
});
