import { expect, it } from 'vitest';
import { PeerLineage } from '../../../proto/gen/peer.js';
import { NEWEST_CLUSTER_VERSION as NEWEST } from '../../features.js';
import { EARLIER_RELEASE, lineageOf, merged } from './lineage.js';

it.each([
  ['release 0.1.0, which reports none', 5, 0, 5],
  ['a peer that has finished the upgrade', 5, 6, 6],
  ['a peer that lags', 6, 5, 6],
  ['a later release', 5, NEWEST + 1, NEWEST],
])('the cluster version after meeting %s', (_, own, reported, expected) => {
  const peer = lineageOf({ ...PeerLineage.empty(), incarnationId: 9n, clusterVersion: reported });
  expect(merged({ ...EARLIER_RELEASE, incarnation: 9n, clusterVersion: own }, peer).clusterVersion).toBe(expected);
});
