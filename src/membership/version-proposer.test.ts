import { setImmediate } from 'node:timers/promises';
import { expect, it, vi } from 'vitest';
import { ClusterVersionChange } from '../../proto/gen/upgrade.js';
import { NEWEST_CLUSTER_VERSION as NEWEST, OLDEST_CLUSTER_VERSION as OLDEST } from '../features.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { EARLIER_RELEASE, type Lineage } from '../multiraft/transport/lineage.js';
import { newIncarnation, VersionProposer } from './version-proposer.js';

const RANDOM = 77n;
const RAISED = { incarnation: 9n, clusterVersion: OLDEST };
const runtime = { random: { uint64: () => RANDOM, float: () => 0, below: () => 0 } };

interface Scene {
  readonly lineage?: Partial<Lineage>;
  readonly stateVersion?: number;
  readonly peer?: { up: boolean; clusterVersion: number };
  readonly ready?: boolean;
}

it.each<[string, Scene, [version: number, incarnation: bigint][]]>([
  ['a new cluster lacks a founder', {}, [[NEWEST, RANDOM]]],
  ['a founder supports only the oldest', { peer: { up: true, clusterVersion: OLDEST } }, [[OLDEST, RANDOM]]],
  ['another member leads', { ready: false }, []],
  ['the cluster is from before 0.1.0', { lineage: { legacy: true } }, [[OLDEST, RANDOM]]],
  ['the state has the version of the lineage', { lineage: RAISED, stateVersion: OLDEST }, []],
  ['other founders have chosen an old one', { lineage: { incarnation: 9n, clusterVersion: 9 }, stateVersion: 9 }, []],
  ['a follower has lost the incarnation', { lineage: RAISED, ready: false }, [[OLDEST, 9n]]],
  ['the state has an old version', { lineage: RAISED, stateVersion: 5 }, [[OLDEST, 9n]]],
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
