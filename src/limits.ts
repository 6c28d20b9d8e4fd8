// All limits and timeouts of the server, each with its unit in its name. For those that users can configure, the value here is
// the default.

import { accessLimits } from './constants/access.js';
import { damageLimits } from './constants/damage.js';
import { valuesOf } from './constants/declare.js';
import { diskLimits } from './constants/disk.js';
import { encryptionLimits } from './constants/encryption.js';
import { growthLimits } from './constants/growth.js';
import { hashCheckLimits } from './constants/hash-checks.js';
import { keyStoreLimits } from './constants/key-store.js';
import { leaseCheckpointLimits } from './constants/lease-checkpoints.js';
import { leaseLimits } from './constants/leases.js';
import { linkLimits } from './constants/links.js';
import { moveLimits } from './constants/moves.js';
import { placementLimits } from './constants/placement.js';
import { readLimits } from './constants/reads.js';
import { repairLimits } from './constants/repair.js';
import { replicationLimits } from './constants/replication.js';
import { requestLimits } from './constants/requests.js';
import { tickLimits } from './constants/ticks.js';
import { timelineLimits } from './constants/timelines.js';
import { transactionLimits } from './constants/transactions.js';
import { usageLimits } from './constants/usage.js';
import { watchLimits } from './constants/watches.js';

export const declaredLimits = {
  ...timelineLimits,
  ...requestLimits,
  ...transactionLimits,
  ...replicationLimits,
  ...accessLimits,
  ...keyStoreLimits,
  ...watchLimits,
  ...leaseLimits,
  ...hashCheckLimits,
  ...encryptionLimits,
  ...placementLimits,
  ...usageLimits,
  ...damageLimits,
  ...diskLimits,
  ...linkLimits,
  ...repairLimits,
  ...leaseCheckpointLimits,
  ...tickLimits,
  ...readLimits,
  ...moveLimits,
  ...growthLimits,
} as const;

export type LimitName = keyof typeof declaredLimits;

/** Read a limit where it is used. A copy made while a module loads would not follow the simulation's values. */
export const limits = valuesOf(declaredLimits);
