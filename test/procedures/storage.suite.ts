// Compares the storage engine with etcd's. HEXKEEP_STORAGE_SEED selects other values and other random operations.

import { compareSessions } from '../compat/session.js';
import { storageSteps } from '../compat/storage-steps.js';

const seed = Number(process.env['HEXKEEP_STORAGE_SEED'] ?? 1);

compareSessions(`storage, seed ${seed}`, storageSteps(seed), { size: 1, limitMs: 900_000 });
