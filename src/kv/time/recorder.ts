// The system group's leader logs which revision the cluster has reached, once a second while that changes.

import { RecordTime } from '../../../proto/gen/time.js';
import { timeLimits } from '../../constants/time.js';
import type { LeaderTerm } from '../../multiraft/leadership/leader-term.js';
import type { MvccStore } from '../../mvcc/state-machine.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import type { NodeServices } from '../node-services.js';

const SAMPLE_INTERVAL_MS = 1_000;

/** What the leader has observed in its current term. */
interface Observed {
  readonly term: LeaderTerm;
  /** The last time at which the map had every revision. */
  completeMs: number;
  /** Whether its clock was behind the map at the last sample. */
  isBehind: boolean;
}

/** Whether `timeMs` is so far behind the map that it is recorded as a step, instead of waiting for the clock. */
export const isRecordedAsStep = (system: MvccStore, timeMs: number): boolean =>
  (system.times.last?.latestMs ?? 0) - timeMs > timeLimits.ownStepMs;

/** Reads only local state, so that an idle cluster stays quiescent. */
export function startTimeRecorder(
  services: Pick<NodeServices, 'router' | 'revisions' | 'runtime' | 'checkedClock' | 'jobs'>,
): void {
  const { router, revisions, runtime, checkedClock, jobs } = services;
  const { logger } = runtime;
  let observed: Observed | undefined;

  /** A leader whose clock is behind the map records nothing, because it would date writes too early. */
  const waitsForClock = (seen: Observed, behindMs: number): boolean => {
    if (!seen.isBehind && behindMs > SAMPLE_INTERVAL_MS)
      logger.warn({ behindMs }, 'the clock is behind the time-to-revision map; check the clocks of all members');
    seen.isBehind = behindMs > 0;
    return seen.isBehind;
  };

  const sample = async (term: LeaderTerm): Promise<void> => {
    if (observed?.term !== term) observed = { term, completeMs: 0, isBehind: false };
    // Read the revision before the clock, so that every write up to it began before that time.
    const revision = Math.max(revisions?.known ?? 0, ...router.groups.map((group) => group.store.revision));
    const certainMs = checkedClock.certainMs();
    if (certainMs === undefined) return;
    const nowMs = Math.max(0, Math.ceil(certainMs));
    const { store } = router.system;
    const { last } = store.times;
    if (isRecordedAsStep(store, nowMs)) observed.completeMs = 0;
    else if (waitsForClock(observed, (last?.latestMs ?? 0) - nowMs)) return;
    else if (revision <= (last?.revision ?? 0)) {
      observed.completeMs = nowMs;
      return;
    }
    // After a failure the next sample covers these revisions too.
    await term.log(
      CommandKind.recordTime,
      RecordTime.encode({ revision, earliestMs: observed.completeMs, latestMs: nowMs, keepsLater: true }),
    );
  };
  jobs.periodic({
    name: 'time-sample',
    intervalMs: SAMPLE_INTERVAL_MS,
    // Followers read their clocks too, so that a new leader knows for how long a step has lasted.
    due: () => checkedClock.certainMs() !== undefined,
    run: sample,
  });
}
