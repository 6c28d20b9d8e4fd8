// Builds a node's configuration from a few settings, for programs that start a member without kvd.

import type { NodeConfig } from '../config.js';
import { ConfigError } from '../errors.js';
import { limits } from '../limits.js';

/** Any fields of `NodeConfig`. Only the data directory and the listen URLs are required. */
export type NodeOptions = Pick<NodeConfig, 'dataDir' | 'listenClientUrls' | 'listenPeerUrls'> & Partial<NodeConfig>;

const HEARTBEATS_PER_ELECTION = 10;
const SNAPSHOT_COUNT = 10_000;

function checkRequired(options: NodeOptions): void {
  if (typeof options.dataDir !== 'string' || options.dataDir === '')
    throw new ConfigError("dataDir is required: set it to the directory for this member's data");
  for (const name of ['listenClientUrls', 'listenPeerUrls'] as const) {
    if (!Array.isArray(options[name]) || options[name].length === 0)
      throw new ConfigError(`${name} must be an array of at least one URL, such as http://127.0.0.1:2379`);
  }
}

/**
 * Fills in kvd's defaults. Unless `options` say otherwise, the member advertises its listen URLs and bootstraps a
 * cluster of its own. Throws ConfigError if a required option is missing.
 */
export function createNodeConfig(options: NodeOptions): NodeConfig {
  checkRequired(options);
  const { name = 'default', electionMs = 1_000, advertisePeerUrls = options.listenPeerUrls } = options;
  return {
    ...options,
    name,
    electionMs,
    advertisePeerUrls,
    advertiseClientUrls: options.advertiseClientUrls ?? options.listenClientUrls,
    listenMetricsUrls: options.listenMetricsUrls ?? [],
    clusterToken: options.clusterToken ?? 'etcd-cluster',
    initialCluster: options.initialCluster ?? [{ name, peerUrls: advertisePeerUrls }],
    initialClusterState: options.initialClusterState ?? 'new',
    partitions: options.partitions ?? 0,
    heartbeatMs: options.heartbeatMs ?? electionMs / HEARTBEATS_PER_ELECTION,
    preVote: options.preVote ?? true,
    snapshotCount: options.snapshotCount ?? SNAPSHOT_COUNT,
    quotaBytes: options.quotaBytes ?? 0,
    maxTxnOps: options.maxTxnOps ?? limits.txnOpsMax,
    maxRequestBytes: options.maxRequestBytes ?? limits.requestBytesMax,
    autoCompaction: options.autoCompaction ?? { mode: 'off' },
    watchProgressIntervalMs: options.watchProgressIntervalMs ?? limits.watchProgressIntervalMs,
    unsafeNoFsync: options.unsafeNoFsync ?? false,
  };
}
