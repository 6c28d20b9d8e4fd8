// The timeouts of a move. Each wait is derived from the waits that it must outlast.

import { SESSION_TTL_SECONDS_DEFAULT } from '../../lease/lease.js';

export const HANDOVER_TIMEOUT_MS_DEFAULT = 10_000;
export const PREPARE_TIMEOUT_MS_DEFAULT = 60_000;

/** The most workers that prepare for one resource in addition to the assigned one. */
export const HEDGES_MAX = 2;
/** A preparation that hangs delays a resource no longer than a handler that hangs. */
const HEDGING_MS_MAX = HANDOVER_TIMEOUT_MS_DEFAULT;
/** How long a resource that needs an owner waits for a preparation before one more worker prepares for it. */
export const HEDGE_AFTER_MS = HEDGING_MS_MAX / HEDGES_MAX;

/** A leaving worker serves until the last hedge has had the time to prepare. */
export const successionMs = (prepareTimeoutMs = PREPARE_TIMEOUT_MS_DEFAULT): number =>
  HEDGING_MS_MAX + prepareTimeoutMs;

/** A request outlasts the session of a crashed owner, the hedges, and a preparation that is as long as a handover. */
export const SEND_TIMEOUT_MS_DEFAULT = SESSION_TTL_SECONDS_DEFAULT * 1_000 + successionMs(HANDOVER_TIMEOUT_MS_DEFAULT);
