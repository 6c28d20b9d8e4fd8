/** This server's own version. */
export const VERSION = '0.6.0';

/**
 * The default server version in /version and Status: the etcd release whose API this server implements. Clients select
 * features by it. For example, Kubernetes API servers request watch progress only from 3.4.31 and 3.5.13 on.
 */
export const ETCD_VERSION = '3.6.14';

/** `major.minor` of a release. */
export const minorOf = (release: string): string => release.split('.').slice(0, 2).join('.');

/** The cluster version that corresponds to a server version: `major.minor.0`. */
export const clusterVersionOf = (release: string): string => `${minorOf(release)}.0`;

/** The etcd version that a node with this configuration reports to clients. */
export const reportedBy = ({ reportedVersion = ETCD_VERSION }: { readonly reportedVersion?: string }): string =>
  reportedVersion;
