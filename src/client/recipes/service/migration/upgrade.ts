// What the runtime needs of the migration from the keys of 0.6.0. [compat:data]

export { adoptCell } from './adoption.js';
export { isCopy, readOriginal, WITHDRAWN } from './copied-calls.js';
export { finishUpgrade } from './finish.js';
export { UpgradeGate } from './gate.js';
export { gatedAccess } from './gated-collections.js';
export { hasOldKeys } from './old-keys.js';
export { prepareGroup } from './prepare.js';
