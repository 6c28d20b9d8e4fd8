import type { Mutant } from '../types.js';
import { backlogsMutants } from './backlogs.js';
import { backupsMutants } from './backups.js';
import { carelessMutants } from './careless.js';
import { clientsMutants } from './clients.js';
import { consensusMutants } from './consensus.js';
import { countersMutants } from './counters.js';
import { disksMutants } from './disks.js';
import { failoverMutants } from './failover.js';
import { fencesMutants } from './fences.js';
import { growthMutants } from './growth.js';
import { joiningMutants } from './joining.js';
import { linksMutants } from './links.js';
import { outageMutants } from './outages.js';
import { ownershipMutants } from './ownership.js';
import { pairsMutants } from './pairs.js';
import { partitionsMutants } from './partitions.js';
import { probesMutants } from './probes.js';
import { queueMutants } from './queue.js';
import { raceMutants } from './races.js';
import { regionsMutants } from './regions.js';
import { segmentsMutants } from './segments.js';
import { servicesMutants } from './services.js';
import { stateMutants } from './state.js';
import { transportMutants } from './transport.js';
import { usersMutants } from './users.js';
import { valuesMutants } from './values.js';

/** Every planted bug, layer by layer. */
export const MUTANTS: readonly Mutant[] = [
  ...consensusMutants,
  ...stateMutants,
  ...raceMutants,
  ...segmentsMutants,
  ...disksMutants,
  ...transportMutants,
  ...linksMutants,
  ...partitionsMutants,
  ...growthMutants,
  ...joiningMutants,
  ...regionsMutants,
  ...usersMutants,
  ...backupsMutants,
  ...clientsMutants,
  ...carelessMutants,
  ...queueMutants,
  ...backlogsMutants,
  ...countersMutants,
  ...ownershipMutants,
  ...servicesMutants,
  ...valuesMutants,
  ...outageMutants,
  ...failoverMutants,
  ...pairsMutants,
  ...probesMutants,
  ...fencesMutants,
];
