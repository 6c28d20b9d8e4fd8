// Disarms the NOSPACE alarm of the space quota once the data fits again (docs/design/protections.md).

import { AlarmOrigin } from '../../../proto/gen/limits.js';
import { AlarmAction, type AlarmMember, AlarmRequest, AlarmType } from '../../../proto/gen/rpc.js';
import { limits } from '../../limits.js';
import type { Jobs } from '../../multiraft/jobs.js';
import type { LeaderTerm } from '../../multiraft/leadership/leader-term.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import type { Logger } from '../../runtime/ports.js';
import type { Router } from '../routing/router-types.js';
import { isSpread } from '../splits/growth-planner.js';
import type { ClusterSpace } from './cluster-space.js';
import { Fill, totalOf } from './space-rule.js';

export interface SpaceAlarmOptions {
  readonly router: Router;
  readonly space: ClusterSpace;
  readonly jobs: Jobs;
  readonly logger: Logger;
}

export class SpaceAlarm {
  readonly #options: SpaceAlarmOptions;
  /** Consecutive samples in which the data has fitted. */
  #samples = 0;

  constructor(options: SpaceAlarmOptions) {
    this.#options = options;
    options.jobs.periodic({
      name: 'disarm-nospace',
      intervalMs: limits.growthSampleMs,
      runsOnStandby: true,
      due: ({ store }) => {
        // During a key move, the sizes say little about those after it.
        const isDue = this.#findAlarm(true) !== undefined && !store.routing.table.pending;
        if (!isDue) this.#samples = 0;
        return isDue;
      },
      run: (term) => this.#sample(term),
    });
  }

  #findAlarm(includesUnrecorded: boolean): AlarmMember | undefined {
    const { store } = this.#options.router.system;
    const mayEnd = (origin: AlarmOrigin): boolean =>
      origin === AlarmOrigin.BY_MEMBER || (includesUnrecorded && origin === AlarmOrigin.UNRECORDED);
    return store.alarms.find((each) => each.alarm === AlarmType.NOSPACE && mayEnd(store.originOf(each)));
  }

  async #sample(term: LeaderTerm): Promise<void> {
    const { router, space, logger } = this.#options;
    // A member that is down refuses no write, so it does not keep the alarm either.
    const members = (await space.survey()).members.filter(({ isUp }) => isUp);
    const fits = members.every(({ quotaBytes, usedBytes }) => quotaBytes === 0 || usedBytes <= Fill.max * quotaBytes);
    // An alarm of a release before 0.4.0 may be an operator's, so it ends only where 0.3.0 would end it. [compat:data]
    const fullestBytes = Math.max(...members.map(({ usedBytes }) => usedBytes));
    const includesUnrecorded = isSpread(
      router.system.store,
      totalOf(space.view().sizes.values()).countedBytes,
      fullestBytes,
    );
    const next = (): AlarmMember | undefined => this.#findAlarm(includesUnrecorded);
    this.#samples = fits && next() !== undefined ? this.#samples + 1 : 0;
    if (this.#samples < limits.spaceAlarmSamples) return;
    for (let alarm = next(); alarm !== undefined && !term.isOver; alarm = next()) {
      const request = AlarmRequest.encode({ action: AlarmAction.DEACTIVATE, ...alarm });
      await term.log(CommandKind.alarm, request, limits.requestTimeoutMs);
    }
    this.#samples = 0;
    logger.warn({}, 'every member is below its space quota again: disarmed the NOSPACE alarm');
  }
}
