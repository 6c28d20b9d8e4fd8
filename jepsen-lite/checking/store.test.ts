import { expect, it } from 'vitest';
import { AlarmOrigin } from '../../proto/gen/limits.js';
import { AlarmAction, AlarmRequest, AlarmType } from '../../proto/gen/rpc.js';
import { withOrigin } from '../../src/mvcc/format/alarm-origin.js';
import { CommandKind } from '../../src/mvcc/state-machine-types.js';
import { Replica } from '../../test/support/fakes/replica.js';
import { checkStore, differences, type StoreReport } from './store.js';

async function reportWith(origin: AlarmOrigin): Promise<StoreReport> {
  const replica = await Replica.on();
  const request = AlarmRequest.encode({ action: AlarmAction.ACTIVATE, memberID: 1n, alarm: AlarmType.NOSPACE });
  await replica.run(CommandKind.alarm, withOrigin(request, origin));
  return checkStore(replica.store);
}

it('compares the origins of alarms', async () => {
  const [one, other] = [await reportWith(AlarmOrigin.BY_MEMBER), await reportWith(AlarmOrigin.UNRECORDED)];
  expect(differences(one, other)).toEqual([expect.stringContaining('alarm origins')]);
});
