// The reasons for which a member repairs its state, or cannot (docs/design/operation.md).

/** Stops a node whose state differs from that of a quorum, so that it is repaired. */
export class DivergedError extends Error {
  override readonly name = 'DivergedError';

  constructor() {
    super('this member has a CORRUPT alarm');
  }
}

export const repairObstacles = {
  noPeer: 'the cluster has no other member',
  forcing: 'the member was started with --force-new-cluster',
  unsupported: 'the disk does not implement moveStore',
  noQuorum: 'the other connected members are no quorum',
  noSource: (group: number): string =>
    `no reachable member of release 0.3.0 or later has a healthy and recent replica of group ${group}`,
  tooMany: (count: number, file: string): string =>
    `the member has begun ${count} repairs within a day, so its disk or memory is probably failing (to allow more, delete ${file})`,
} as const;

/** Follows the description of the damage. */
export const notRepaired = (obstacle: string, dataDir: string): string =>
  `The state was not repaired from a peer: ${obstacle}. If this is the only copy of the data, rescue its intact keys with "kvctl snapshot save FILE --data-dir ${dataDir} --accept-data-loss".`;
