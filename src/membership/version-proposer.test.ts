import { setImmediate } from 'node:timers/promises';
import { expect, it, vi } from 'vitest';
import { ClusterVersionChange } from '../../proto/gen/upgrade.js';
import { NEWEST_CLUSTER_VERSION as NEWEST } from '../features.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { EARLIER_RELEASE, type Lineage } from '../multiraft/transport/lineage.js';
import { newIncarnation, VersionProposer } from './version-proposer.js';

const RANDOM = 77n;
const runtime = { random: { uint64: () => RANDOM, float: () => 0, below: () => 0 } };

interface Scene {
  readonly lineage?: Partial<Lineage>;
  readonly stateVersion?: number;
  readonly peer?: { up: boolean; clusterVersion: number };
  readonly ready?: boolean;
}

it.each<[string, Scene, [version: number, incarnation: bigint][]]>([
  ['a new cluster lacks a founder', {}, [[NEWEST, RANDOM]]],
  ['a founder runs release 0.2.0', { peer: { up: true, clusterVersion: 7 } }, [[7, RANDOM]]],
  ['another member leads', { ready: false }, []],
  ['the cluster has version 4', { lineage: { legacy: true }, stateVersion: 4 }, [[7, RANDOM]]],
  ['release 0.3.0 leads a cluster from before 0.1.0', { lineage: { legacy: true }, ready: false }, [[7, RANDOM]]],
  [
    'the cluster is being upgraded from version 7',
    { lineage: { incarnation: 9n, clusterVersion: 7 }, stateVersion: 7 },
    [],
  ],
  ['a follower has lost the incarnation', { lineage: { incarnation: 9n, clusterVersion: 7 }, ready: false }, [[7, 9n]]],
  ['the cluster has version 5', { lineage: { incarnation: 9n, clusterVersion: 7 }, stateVersion: 5 }, [[7, 9n]]],
])('the cluster version is proposed at most once when %s', async (_, scene, expected) => {
  const { lineage, stateVersion = 0, peer = { up: false, clusterVersion: 0 }, ready = true } = scene;
  const proposed: [number, bigint][] = [];
  const system = {
    store: { clusterVersion: stateVersion },
    leadership: { ready, leader: ready ? 1n : 2n, term: 1 },
    readIndex: async () => 0,
    propose: async (_kind: number, payload: Uint8Array) => {
      const { clusterVersion, incarnationId } = ClusterVersionChange.decode(payload);
      proposed.push([clusterVersion, incarnationId]);
      return {};
    },
  } as unknown as GroupHandle;
  const proposer = new VersionProposer({
    system,
    runtime,
    lineage: () => ({ ...EARLIER_RELEASE, legacy: false, ...lineage }),
    peers: () => [peer],
  });
  proposer.propose();
  proposer.propose();
  await Promise.resolve();
  expect(proposed).toEqual(expected);
});

it('a failed proposal is repeated if the leadership has changed while it was in flight', async () => {
  const propose = vi.fn().mockRejectedValue(new Error('timed out'));
  const system = { store: { clusterVersion: 0 }, leadership: { ready: true }, propose } as unknown as GroupHandle;
  const lineage = { ...EARLIER_RELEASE, legacy: false };
  const proposer = new VersionProposer({ system, runtime, lineage: () => lineage, peers: () => [] });
  proposer.propose();
  proposer.propose();
  await setImmediate();
  expect(propose).toHaveBeenCalledTimes(2);
});

it('a downgraded cluster gets its former incarnation back', () => {
  expect(newIncarnation({ ...EARLIER_RELEASE, formerIncarnation: 8n }, runtime)).toBe(8n);
});
