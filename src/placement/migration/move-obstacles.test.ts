import { expect, it } from 'vitest';
import { AlarmType } from '../../../proto/gen/rpc.js';
import { NEWEST_CLUSTER_VERSION } from '../../features.js';
import type { GroupHandle } from '../../multiraft/group-handle.js';
import { switchoverMarkOf, tieMarkOf, WHOLE_CLUSTER } from '../../mvcc/apply/corrupt-alarm.js';
import { alarmBlocksMoves } from './move-obstacles.js';

const { CORRUPT, NOSPACE } = AlarmType;

it.each<[string, boolean, AlarmType, bigint[], number?]>([
  ['NOSPACE', false, NOSPACE, [1n, WHOLE_CLUSTER]],
  ['a corrupt follower', false, CORRUPT, [2n]],
  ['a corrupt member that was removed', false, CORRUPT, [9n]],
  ['a corrupt leader of the system group', true, CORRUPT, [1n]],
  ['a partition without a sound voter', true, CORRUPT, [2n, 3n]],
  ['an alarm for the whole cluster', true, CORRUPT, [WHOLE_CLUSTER]],
  ['a tie between hashes', true, CORRUPT, [tieMarkOf(2)]],
  ['a switchover', true, CORRUPT, [switchoverMarkOf(7n)]],
  ['a corrupt follower at a cluster version where it stops all writes', true, CORRUPT, [2n], 4],
])('%s blocks key moves: %s', (_, blocks, alarm, members, clusterVersion = NEWEST_CLUSTER_VERSION) => {
  const voters = new Map([
    [1, [1n, 2n]],
    [2, [2n, 3n]],
    [3, []],
  ]);
  const store = { clusterVersion, alarms: members.map((memberID) => ({ memberID, alarm })), placement: { voters } };
  expect(alarmBlocksMoves({ store, leadership: { leader: 1n } } as unknown as GroupHandle)).toBe(blocks);
});
