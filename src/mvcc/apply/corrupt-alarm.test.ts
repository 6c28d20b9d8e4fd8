import { expect, it } from 'vitest';
import { AlarmAction, AlarmType } from '../../../proto/gen/rpc.js';
import { MemoryState } from '../../../test/support/fakes/memory-state.js';
import { Registry } from '../tables/registry.js';
import { corruptionStopsWrites, WHOLE_CLUSTER } from './corrupt-alarm.js';

it.each([
  ['is added from cluster version 5 on', 5, [3n, WHOLE_CLUSTER]],
  ['is ignored before that, as in earlier releases', 4, [3n]],
])('a CORRUPT alarm for the cluster beside one for a member %s', (_, version, expected) => {
  const registry = new Registry();
  registry.members.clusterVersion = version;
  const batch = new MemoryState().batch();
  for (const memberID of [3n, WHOLE_CLUSTER, WHOLE_CLUSTER]) {
    registry.alarm(batch, { action: AlarmAction.ACTIVATE, memberID, alarm: AlarmType.CORRUPT });
  }
  expect(registry.alarms.map(({ memberID }) => memberID)).toEqual(expected);
  expect(corruptionStopsWrites(registry)).toBe(true);
});
