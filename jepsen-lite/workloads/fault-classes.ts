// Which guarantees hold under the faults of a run.

import type { FaultKind } from '../nemesis/types.js';
import type { World } from './types.js';

/**
 * Faults under which every member can still reach the node that assigns revisions (the sequencer). Under other faults a
 * partition may keep serving without it, and then its read headers do not reflect other partitions (rule C1).
 */
const CALM: ReadonlySet<FaultKind> = new Set([
  'duplicate',
  'reorder',
  'lateOutcomes',
  'clientsCut',
  'clientsDelay',
  'drift',
  'clockJump',
  'freezeClient',
  'moveLeader',
  'compact',
  'moveReplica',
  'refactor',
  'reroute',
]);

/** Faults that may restart or replace a member's process, which loses its in-memory state. */
const RESTARTS: readonly FaultKind[] = [
  'clockStep',
  'crash',
  'crashLeader',
  'crashSome',
  'crashAll',
  'crashLoop',
  'crashBetweenWrites',
  'loseVolume',
  'rescale',
  'fullDisk',
  'failSync',
  'flipBit',
  'misdirect',
  'replaceMember',
  'extraMember',
];

export const reachesSequencer = ({ faults }: World): boolean => [...faults].every((kind) => CALM.has(kind));

export const membersStay = ({ faults }: World): boolean => !RESTARTS.some((kind) => faults.has(kind));
