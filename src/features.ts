// The cluster version, and the features that each version enables (docs/design/membership.md).
//
// Members of an earlier release would stop at the log entries of a later feature, or apply them differently. A feature
// is therefore used only once the cluster has reached its version. From then on, members that do not support that
// version are refused.

import { errors } from './errors.js';

export interface Feature {
  /** The first cluster version that has the feature. */
  readonly since: number;
  /** Names the feature in the error that refuses it. */
  readonly name: string;
}

/** A release that adds a log entry, a stored record or a peer request adds a row with the next version. */
export const features = {
  users: { since: 1, name: 'changing users and roles' },
  movedKeys: { since: 2, name: 'storing moved keys' },
  limits: { since: 3, name: 'changing limits' },
  submitMany: { since: 3, name: 'forwarding commands in batches' },
  keyMoves: { since: 4, name: 'moving keys between partitions' },
  incarnation: { since: 5, name: 'the incarnation ID' },
  atomicAdd: { since: 5, name: 'an atomic add' },
  bcryptPasswords: { since: 5, name: 'hashing passwords with bcrypt' },
  callerChecks: { since: 5, name: 'checking permissions when a command is applied' },
  createdGroups: { since: 5, name: 'creating a partition' },
  deferredDeletions: { since: 5, name: 'storing an unfinished deletion' },
  diagnostics: { since: 5, name: 'collecting diagnostics' },
  factorSource: { since: 5, name: 'a replication factor that follows the member count' },
  historyQuotas: { since: 5, name: 'a history quota' },
  jwtEpoch: { since: 5, name: 'requiring the epoch claim' },
  leaseOwners: { since: 5, name: 'recording the owners and checkpoints of leases' },
  leaseSpreading: { since: 5, name: 'spreading leases over partitions' },
  memberCorruptAlarms: { since: 5, name: 'a CORRUPT alarm that stops only one member' },
  partitionRecovery: { since: 5, name: 'recovering partitions' },
  regions: { since: 5, name: 'changing placement rules' },
  routingStamps: { since: 5, name: 'checking routing steps when they are applied' },
  standby: { since: 5, name: 'a standby cluster' },
  stateHashes: { since: 5, name: 'comparing state hashes' },
  timeMap: { since: 5, name: 'recording the times of revisions' },
  userIdempotencyKeys: { since: 5, name: 'separating the idempotency keys of users' },
  abandonedRevisions: { since: 6, name: 'storing the revisions that a restore has skipped' },
  deferredReads: { since: 6, name: 'omitting large reads from idempotency records' },
  homeKeyDeletion: { since: 6, name: "deleting a lease's keys before its record" },
  standbyDivergence: { since: 6, name: "recording that a standby's source has gone back" },
  firstRegion: { since: 6, name: 'recording the region of a member that holds restored placed keys' },
  recreatedPartitions: { since: 6, name: 'recovering a partition without a surviving replica' },
  steppedTimes: { since: 6, name: 'keeping the times from before a step of the clock' },
  sequencerRegion: { since: 6, name: 'pinning the sequencer' },
  succession: { since: 6, name: 'recording that a promotion lost nothing' },
  partialBackups: { since: 6, name: 'a backup without an unreachable partition' },
  storedVersion: { since: 6, name: 'storing the cluster version' },
  writeFence: { since: 6, name: 'fencing the source of a standby' },
  segments: { since: 7, name: 'storing history in segments' },
  rangeChanges: { since: 7, name: 'deleting a range in several partitions without listing its keys' },
  batchedGets: { since: 8, name: 'forwarding gets in batches' },
  exemptCopies: { since: 8, name: 'exempting the copies of moved keys from the space quota' },
  keyHashes: { since: 8, name: 'hashing keys without their history' },
  recoveryCount: { since: 8, name: 'ending sessions at a partition recovery' },
  stagedChanges: { since: 8, name: 'staging the changes of a transaction in its partitions' },
  switchover: { since: 8, name: 'a switchover to a standby' },
  systemVoters: { since: 8, name: 'limiting the voters of the system group' },
  watchFilters: { since: 8, name: 'filtering watch events at a replica' },
  confirmedQuotas: { since: 9, name: 'confirming the usage of a quota with other members' },
  failoverEpochs: { since: 9, name: 'numbering promotions and swapping roles' },
  partitionedStandby: { since: 9, name: 'a standby with several partitions' },
  spaceReports: { since: 9, name: 'asking a member for its space' },
} as const satisfies Record<string, Feature>;

/**
 * The version of release 0.2.0, the older of the two releases beside which this one runs. Data of a lower version is
 * converted before its member starts (src/node/compat/old-data.ts), and its cluster is raised to this one before it serves.
 */
export const OLDEST_CLUSTER_VERSION = 7;

/** The newest cluster version that this release supports. New clusters start at it. */
export const NEWEST_CLUSTER_VERSION: number = Math.max(...Object.values(features).map(({ since }) => since));

/** The state of the system group, or a peer with the newest version that its release supports. */
export interface Versioned {
  readonly clusterVersion: number;
}

export const isEnabled = ({ clusterVersion }: Versioned, { since }: Feature): boolean => clusterVersion >= since;

/** Throws an RpcError that names the remedy, unless the feature is enabled. */
export function requireFeature(state: Versioned, feature: Feature): void {
  if (!isEnabled(state, feature)) throw errors.upgradeUnfinished(feature.name, feature.since, state.clusterVersion);
}

/** Like `requireFeature`, for a member that may not have applied the end of the upgrade yet. */
export async function awaitFeature(
  system: { readonly store: Versioned; readIndex(): Promise<unknown> },
  feature: Feature,
): Promise<void> {
  if (!isEnabled(system.store, feature)) await system.readIndex();
  requireFeature(system.store, feature);
}
