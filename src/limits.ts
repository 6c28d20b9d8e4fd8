// All limits and timeouts of the server, each with its unit in its name. For those that users can configure, the value here is
// the default.

import { accessLimits } from './limits/access.js';
import { conversionLimits } from './limits/conversion.js';
import { damageLimits } from './limits/damage.js';
import { valuesOf } from './limits/declare.js';
import { diskLimits } from './limits/disk.js';
import { encryptionLimits } from './limits/encryption.js';
import { growthLimits } from './limits/growth.js';
import { hashCheckLimits } from './limits/hash-checks.js';
import { keyStoreLimits } from './limits/key-store.js';
import { leaseCheckpointLimits } from './limits/lease-checkpoints.js';
import { leaseLimits } from './limits/leases.js';
import { linkLimits } from './limits/links.js';
import { moveLimits } from './limits/moves.js';
import { placementLimits } from './limits/placement.js';
import { readLimits } from './limits/reads.js';
import { recordRemovalLimits } from './limits/record-removal.js';
import { repairLimits } from './limits/repair.js';
import { replicationLimits } from './limits/replication.js';
import { requestLimits } from './limits/requests.js';
import { tickLimits } from './limits/ticks.js';
import { timelineLimits } from './limits/timelines.js';
import { transactionLimits } from './limits/transactions.js';
import { usageLimits } from './limits/usage.js';
import { watchLimits } from './limits/watches.js';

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
  ...conversionLimits,
  ...recordRemovalLimits,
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
