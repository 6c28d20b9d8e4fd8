// The reasons for which a member repairs its state, or cannot (docs/design/operation.md).

import { DAMAGE_REMEDY } from '../errors.js';

/** Stops a node whose state differs from that of a quorum, so that it is repaired. */
export class DivergedError extends Error {
  override readonly name = 'DivergedError';

  constructor() {
    super('this member has a CORRUPT alarm');
  }
}

/** The local log contradicts a revision that a peer has closed. Only memory holds that claim, so the node reopens. */
export class MisledError extends Error {
  override readonly name = 'MisledError';
}

export const REOPENS_MISLED = "reopening the node: its log contradicts a peer's revision";

/** No peer has supplied a group in time. */
export class NoSourceError extends Error {
  override readonly name = 'NoSourceError';
}

export const repairObstacles = {
  noPeer: 'the cluster has no other member',
  forcing: 'the member was started with --force-new-cluster',
  unsupported: 'the disk does not implement moveStore',
  noQuorum: 'the other connected members are no quorum',
  noSource: (group: number): string =>
    `no reachable member has a healthy and recent replica of group ${group}; start the other members if they are down`,
  noSpace: 'the disk has no space for a second copy of the state; free some or enlarge it',
  tooMany: (count: number, file: string): string =>
    `the member has begun ${count} repairs within a day, so its disk or memory is probably failing (to allow more, delete ${file})`,
} as const;

/** Replaces DAMAGE_REMEDY. The obstacle comes first, because removing it loses nothing. */
export const notRepaired = (obstacle: string, dataDir: string): string =>
  `The state was not repaired from a peer: ${obstacle}. Each start tries to repair the state. ${DAMAGE_REMEDY} If this is the only copy of the data, rescue its intact keys with "kvctl snapshot save FILE --data-dir ${dataDir} --accept-data-loss".`;
