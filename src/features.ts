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

/**
 * A release that adds a log entry, a stored record or a peer request adds a row with the next version. A row is deleted once
 * OLDEST_CLUSTER_VERSION has reached it, so the table is empty while that is also the newest version.
 */
export const features = {} as const satisfies Record<string, Feature>;

/** The version that an incarnation implies. Release 0.1.0 stored no other. [compat:data] */
export const INCARNATION_VERSION = 5;

/**
 * Rules that apply only to the entries that follow the rise to their version. They are never deleted, because an old log may
 * have entries from before it. [compat:data]
 */
export const oldEntryRules = {
  callerChecks: { since: 5, name: 'checking permissions when a command is applied' },
  memberCorruptAlarms: { since: 5, name: 'a CORRUPT alarm that stops only one member' },
  firstRegion: { since: 6, name: 'recording the region of a member that holds restored placed keys' },
  writeFence: { since: 6, name: 'fencing the source of a standby' },
  reserveDuringAlarm: { since: 10, name: 'applying grants, and transactions that use the reserve, during NOSPACE' },
} as const satisfies Record<string, Feature>;

/**
 * The oldest cluster version at which this release runs: that of release 0.6.0. A member with data of a lower version starts
 * only after a stop of all members, and its cluster is raised to this version before it serves.
 */
export const OLDEST_CLUSTER_VERSION = 10;

/** The newest cluster version that this release supports. New clusters start at it. */
export const NEWEST_CLUSTER_VERSION: number = Math.max(
  OLDEST_CLUSTER_VERSION,
  ...[...Object.values<Feature>(features), ...Object.values(oldEntryRules)].map(({ since }) => since),
);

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
