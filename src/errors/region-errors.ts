// Errors of regions and placement rules (docs/design/membership.md).

import { Code, define } from './rpc-error.js';

export const regionErrors = {
  placedKeyAcrossPartitions: define(
    Code.failedPrecondition,
    'hexkeep: the transaction puts a key that has a placement rule and also uses keys of another partition, so the value would be logged outside its regions; give all its keys the same placement, or split the transaction',
  ),
  regionFixed: define(
    Code.failedPrecondition,
    'hexkeep: a member cannot leave a region that a placement rule names, because it may store keys of that rule',
  ),
  lastMemberOfRegions: define(
    Code.failedPrecondition,
    'hexkeep: this is the last voting member in the regions of a placement rule; add a member there, or change or remove the rule first',
  ),
  placementRemoved: define(Code.aborted, 'hexkeep: the placement rule was removed before it took effect'),
  placementUnfinished: define(
    Code.deadlineExceeded,
    'hexkeep: timed out while waiting for the placement rule; the change continues, and "kvctl placement list" shows its progress',
  ),
  badLeaseHome: define(Code.invalidArgument, 'hexkeep: hexkeep-lease-home must be a percent-encoded key'),
} as const;
