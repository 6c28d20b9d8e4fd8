import { expect, it } from 'vitest';
import { type StateHashRequest, StateHashResponse } from '../../proto/gen/divergence.js';
import { Scheduler } from '../../test/support/fakes/scheduler.js';
import { NEWEST_CLUSTER_VERSION } from '../features.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import { NO_CONF } from '../raft/conf-change.js';
import { Comparison, type ComparisonHost } from './comparison.js';
import type { Hasher } from './hasher.js';
import { NO_HASHES } from './state-hash.js';
import type { Verdict } from './verdict.js';

/** Each round has one letter for the hash of each member, or a space if it gives none. */
it.each<[string[], Verdict]>([
  [['aaa'], { kind: 'match' }],
  [['aba', 'aba'], { kind: 'minority', members: [2n] }],
  [['aba', 'aaa'], { kind: 'inconclusive' }],
  [['ab ', 'ab '], { kind: 'noMajority', isFinal: false }],
  [['ab ', 'aba', 'aba'], { kind: 'minority', members: [2n] }],
  [['ab ', 'aba', 'ab '], { kind: 'inconclusive' }],
])('a mismatch counts when an urgent round confirms it: %j', async (rounds, verdict) => {
  const urgencies: boolean[] = [];
  const hashOf = (id: bigint): StateHashResponse => ({
    ...NO_HASHES,
    keys: Buffer.from(rounds[urgencies.length - 1]?.[Number(id) - 1]?.trim() ?? ''),
  });
  const hash = async (_: unknown, { urgent }: StateHashRequest): Promise<StateHashResponse> => {
    urgencies.push(urgent);
    return hashOf(1n);
  };
  const peer = (id: bigint) => ({
    id,
    up: id !== 1n,
    clusterVersion: NEWEST_CLUSTER_VERSION,
    call: (...args: [number, number, number, Uint8Array, (error: undefined, body: Uint8Array) => void]) =>
      args[4](undefined, StateHashResponse.encode(hashOf(id))),
  });
  const host = { self: 1n, runtime: new Scheduler().host().runtime, peer } as unknown as ComparisonHost;
  const store = { alarms: [], confState: { ...NO_CONF, voters: [1n, 2n, 3n] } };
  const group = { id: 0, store, leadership: { term: 1 } } as unknown as GroupHandle;
  expect(await new Comparison(host, group, { hash } as Hasher).run(group, false)).toEqual(verdict);
  expect(urgencies).toEqual(rounds.map((_, i) => i > 0));
});
