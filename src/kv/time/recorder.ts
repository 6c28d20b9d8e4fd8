// The system group's leader logs which revision the cluster has reached, once a second while that changes.

import { TimeSample } from '../../../proto/gen/time.js';
import { features, isEnabled } from '../../features.js';
import { limits } from '../../limits.js';
import { CommandKind } from '../../mvcc/state-machine-types.js';
import type { NodeServices } from '../node-services.js';

const SAMPLE_INTERVAL_MS = 1_000;
/**
 * A leader whose clock is behind the map records nothing, because it would date writes too early. After this long its
 * clock is trusted instead: otherwise one sample from a clock that was years ahead would stop the map for years.
 */
const BEHIND_MS_MAX = 600_000;

/** What the leader has observed in its current term. */
interface Observed {
  readonly term: number;
  /** The last time at which the map had every revision. */
  completeMs: number;
  /** On the monotonic clock. */
  behindSinceMs: number | undefined;
}

/** Reads only local state, so that an idle cluster stays quiescent. */
export function startTimeRecorder(services: Pick<NodeServices, 'router' | 'revisions' | 'runtime'>): { close(): void } {
  const { router, revisions, runtime } = services;
  const { clock, timers, logger } = runtime;
  const { system } = router;
  let observed: Observed | undefined;
  let isProposing = false;

  const waitsForClock = (seen: Observed, behindMs: number): boolean => {
    if (behindMs <= 0) {
      seen.behindSinceMs = undefined;
      return false;
    }
    if (seen.behindSinceMs === undefined && behindMs > SAMPLE_INTERVAL_MS)
      logger.warn({ behindMs }, 'the clock is behind the time-to-revision map; check the clocks of all members');
    seen.behindSinceMs ??= clock.monotonicMs();
    return clock.monotonicMs() - seen.behindSinceMs < BEHIND_MS_MAX;
  };

  const timer = timers.every(SAMPLE_INTERVAL_MS, () => {
    const { leadership, store } = system;
    if (!leadership.ready || !isEnabled(store, features.timeMap) || isProposing) return;
    // A standby takes its samples from the source's batches.
    if (store.standby.isReadOnly) return;
    const { term } = leadership;
    if (observed?.term !== term) observed = { term, completeMs: 0, behindSinceMs: undefined };
    // Read the revision before the clock, so that every write up to it began before that time.
    const revision = Math.max(revisions?.known ?? 0, ...router.groups.map((group) => group.store.revision));
    const nowMs = Math.max(0, Math.ceil(clock.wallMs()));
    const { last } = store.times;
    if (waitsForClock(observed, (last?.latestMs ?? 0) - nowMs)) return;
    if (revision <= (last?.revision ?? 0)) {
      observed.completeMs = nowMs;
      return;
    }
    isProposing = true;
    const payload = TimeSample.encode({ revision, earliestMs: observed.completeMs, latestMs: nowMs });
    const done = (): void => {
      isProposing = false;
    };
    // After a failure the next sample covers these revisions too.
    system.propose(CommandKind.recordTime, payload, limits.requestTimeoutMs, term).then(done, done);
  });
  return { close: () => timer.cancel() };
}
