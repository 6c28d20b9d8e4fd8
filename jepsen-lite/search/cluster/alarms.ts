// Raises and disarms alarms. While one is active, it must be listed and puts must be refused.

import { AlarmAction, AlarmType, MaintenanceService } from '../../../proto/gen/rpc.js';
import type { Client } from '../../../src/client/index.js';
import { errors } from '../../../src/errors.js';
import type { Scene } from './scene.js';

/** The cluster must be without faults, because a request with an unknown outcome could leave the alarm active. */
export async function expectAlarm(scene: Scene, client: Client, alarm: AlarmType): Promise<void> {
  const { dice } = scene;
  const isCorrupt = alarm === AlarmType.CORRUPT;
  const memberID = isCorrupt ? 0n : dice.pick([0n, 7n]);
  const send = async (action: AlarmAction, expected: readonly object[]): Promise<void> => {
    const { alarms } = await client.call(MaintenanceService.alarm, { action, alarm, memberID }, 'write');
    scene.expect(`the alarms after action ${action}`, alarms, expected);
  };
  const active = [{ alarm, memberID }];
  await send(AlarmAction.ACTIVATE, active);
  await send(dice.pick([AlarmAction.ACTIVATE, AlarmAction.GET]), active);
  await scene.expectError(
    'a put during an alarm',
    client.kv.put('refused', ''),
    isCorrupt ? errors.corrupt : errors.noSpace,
  );
  await scene.sleep(dice.scale(0, 300));
  await send(AlarmAction.DEACTIVATE, active);
  await send(AlarmAction.GET, []);
}
