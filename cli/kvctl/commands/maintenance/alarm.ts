import { AlarmAction, type AlarmResponse, MaintenanceService } from '../../../../proto/gen/rpc.js';
import type { Run } from '../../syntax/command-spec.js';

export const list: Run = async (context) => {
  const request = { action: AlarmAction.GET };
  const { header, alarms } = await context.ask(MaintenanceService.alarm, request, 'read');
  // Scripts for 3.4 compare the JSON with `{}`.
  (await context.printer()).alarms({ header: context.global.outputVersion !== '3.4' ? header : undefined, alarms });
};

/** Sends one request per alarm and member, because the API cannot clear several at once. */
export const disarm: Run = async (context) => {
  const active = await context.ask(MaintenanceService.alarm, { action: AlarmAction.GET }, 'read');
  const disarmed: AlarmResponse = { header: undefined, alarms: [] };
  for (const { memberID, alarm } of active.alarms) {
    const request = { action: AlarmAction.DEACTIVATE, memberID, alarm };
    const response = await context.ask(MaintenanceService.alarm, request, 'write');
    disarmed.alarms.push(...response.alarms);
  }
  (await context.printer()).alarms(disarmed);
};
