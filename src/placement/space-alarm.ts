// Disarms the NOSPACE alarm of the space quota once the data fits again (docs/design/protections.md).

import { AlarmOrigin } from '../../proto/gen/limits.js';
import { AlarmAction, type AlarmMember, AlarmRequest, AlarmType } from '../../proto/gen/rpc.js';
import { features, isEnabled } from '../features.js';
import { limits } from '../limits.js';
import type { GroupHandle } from '../multiraft/group-handle.js';
import type { Jobs } from '../multiraft/jobs.js';
import type { LeaderTerm } from '../multiraft/leadership/leader-term.js';
import { CommandKind } from '../mvcc/state-machine-types.js';
import { membersOf } from '../raft/conf-change.js';
import type { Logger } from '../runtime/ports.js';
import { confOf, queryStanding, sizeOf, storedIn } from './replicas/partition-status.js';
import type { Router } from './routing/router-types.js';
import { fitsQuota, type StoredPartition } from './splits/cluster-load.js';
import { isSpread } from './splits/growth-planner.js';

export class SpaceAlarm {
  readonly #router: Router;
  readonly #logger: Logger;
  /** Consecutive samples in which the data has fitted. */
  #samples = 0;
  /**
   * Doubles with each disarming, until NOSPACE is raised for a reason that this member sees. It does not see that
   * another member has a smaller quota.
   */
  #delayFactor = 1;

  constructor(router: Router, jobs: Jobs, logger: Logger) {
    this.#router = router;
    this.#logger = logger;
    jobs.periodic({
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
    const { store } = this.#router.system;
    const mayEnd = (origin: AlarmOrigin): boolean =>
      origin === AlarmOrigin.BY_MEMBER || (includesUnrecorded && origin === AlarmOrigin.UNRECORDED);
    return store.alarms.find((each) => each.alarm === AlarmType.NOSPACE && mayEnd(store.originOf(each)));
  }

  async #sample(term: LeaderTerm): Promise<void> {
    const { system, inUse } = this.#router;
    const partitions = await Promise.all(inUse.map(measure));
    const exemptsCopies = isEnabled(system.store, features.exemptCopies);
    const data = { partitions, quotaBytes: system.store.quotaBytes, exemptsCopies };
    // An alarm of a release before 0.4.0 may be an operator's, so it ends only where 0.3.0 would end it. [compat:data]
    const next = (): AlarmMember | undefined => this.#findAlarm(isSpread(data));
    if (!fitsQuota(data) || next() === undefined) {
      this.#samples = 0;
      this.#delayFactor = 1;
      return;
    }
    if (++this.#samples < limits.spaceAlarmSamples * this.#delayFactor) return;
    for (let alarm = next(); alarm !== undefined && !term.isOver; alarm = next()) {
      const request = AlarmRequest.encode({ action: AlarmAction.DEACTIVATE, ...alarm });
      await term.log(CommandKind.alarm, request, limits.requestTimeoutMs);
    }
    this.#samples = 0;
    this.#delayFactor = Math.min(2 * this.#delayFactor, limits.spaceAlarmDelayFactorMax);
    this.#logger.warn({}, 'every member is below its space quota again: disarmed the NOSPACE alarm');
  }
}

/** Learners count like voters, because their replicas take as much space. */
async function measure(group: GroupHandle): Promise<StoredPartition> {
  const { isHere, store } = group;
  if (isHere) return { ...sizeOf(storedIn(store)), voters: [...membersOf(store.confState)] };
  const status = await queryStanding(group, limits.partitionStatusTimeoutMs, { unconfirmed: true });
  return { ...sizeOf(status), voters: [...membersOf(confOf(status))] };
}
