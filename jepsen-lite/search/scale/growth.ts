// Changes of the member count, and automatic splits under a small space quota.

import { AlarmAction, AlarmType, MaintenanceService } from '../../../proto/gen/rpc.js';
import { limits } from '../../../src/limits.js';
import { setLimits } from '../../runtime/member-limits.js';
import type { Activity, Scene } from '../cluster/scene.js';
import { MEMBERS_MAX } from './scenario.js';

export function resizes({ cluster, dice, trace }: Scene, timesMs: readonly number[]): Activity {
  return {
    async run({ members: { changes } }) {
      const resize = (): void => {
        const { length } = cluster.names;
        const size = Math.min(MEMBERS_MAX, length + dice.pick([-2, -1, 1, 2, 3]));
        trace?.(`the operator wants ${size} members instead of ${length}`);
        if (size > length) changes.grow(size);
        for (let left = length - size; left > 0; left--) changes.shrink(dice);
      };
      for (const atMs of timesMs) cluster.world.after(atMs, resize);
    },
  };
}

/** Ends the splits and merges with the faults. It then raises the quota, so that the last checks can write. */
export function automaticGrowth(scene: Scene): Activity {
  const { cluster, dice, scenario } = scene;
  return {
    async run() {
      // The simulator has no CPUs, so the members are declared busy.
      const loads = dice.pick([[0], [0.9], [0, 0.9, 0.9]]);
      const changeLoads = (): void => {
        for (const name of cluster.names) cluster.machine(name).workload.busy = dice.pick(loads);
      };
      await Promise.all([scene.repeat(500, changeLoads), scene.sleep(scenario.plan.safetyMs)]);
      setLimits({ growthSamplesToSplit: Infinity, growthSamplesToMerge: Infinity });
    },
    async settle() {
      // An operator would restart the members with another flag, but a restart could hide work that is stuck.
      for (const { system, groups } of cluster.names.map((name) => scene.router(name)))
        for (const { store } of [system, ...groups]) Object.assign(store, { quotaBytes: limits.quotaBytesDefault });
      const client = scene.client();
      await scene.until('the NOSPACE alarms are disarmed', async () => {
        const { alarms } = await client.call(MaintenanceService.alarm, { alarm: AlarmType.NOSPACE }, 'read');
        for (const alarm of alarms)
          await client.call(MaintenanceService.alarm, { ...alarm, action: AlarmAction.DEACTIVATE }, 'read');
        return alarms.length === 0;
      });
    },
  };
}
