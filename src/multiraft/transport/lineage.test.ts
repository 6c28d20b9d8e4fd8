import { expect, it } from 'vitest';
import { PeerLineage } from '../../../proto/gen/peer.js';
import { NEWEST_CLUSTER_VERSION as NEWEST } from '../../features.js';
import { EARLIER_RELEASE, lineageOf, merged } from './lineage.js';

it.each([
  ['a peer whose upgrade from 0.1.0 was not finished', 7, 5, 7],
  ['a peer that has finished the upgrade', 7, 8, 8],
  ['a peer that lags', 8, 7, 8],
  ['a later release', 7, NEWEST + 1, NEWEST],
])('the cluster version after meeting %s', (_, own, reported, expected) => {
  const peer = lineageOf({ ...PeerLineage.empty(), incarnationId: 9n, clusterVersion: reported });
  expect(merged({ ...EARLIER_RELEASE, incarnation: 9n, clusterVersion: own }, peer).clusterVersion).toBe(expected);
});
