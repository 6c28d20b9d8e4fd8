// Compares the storage engine with etcd's.

import { compareSessions } from '../compat/session.js';
import { storageSteps } from '../compat/storage-steps.js';
import { seeds } from '../support/seeds.js';

for (const seed of seeds(1))
  compareSessions(`storage, seed ${seed}`, storageSteps(seed), { size: 1, limitMs: 900_000 });
