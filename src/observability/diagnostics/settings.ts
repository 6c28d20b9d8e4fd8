// The settings that a member reports. They are listed one by one, so that a new setting is not reported by accident.

import type { Setting } from '../../../proto/gen/diagnostics.js';
import type { AutoCompaction, NodeConfig, TlsConfig } from '../../config.js';
import { redactText } from './redaction.js';

function compactionText(compaction: AutoCompaction): string {
  if (compaction.mode === 'off') return 'off';
  return compaction.mode === 'periodic' ? `${compaction.retentionMs / 1_000}s` : `${compaction.retention} revisions`;
}

const tlsSettings = (prefix: string, tls: TlsConfig | undefined) => ({
  [`${prefix}cert-file`]: tls?.certFile,
  [`${prefix}trusted-ca-file`]: tls?.trustedCaFile,
  [`${prefix}client-cert-auth`]: tls?.clientCertAuth,
  [`${prefix}auto-tls`]: tls && tls.selfMade !== undefined,
});

/** Settings have the names of kvd's flags where there is one. The cluster token is left out. */
export function settingsOf(config: NodeConfig): Setting[] {
  const values: Record<string, string | number | boolean | readonly string[] | undefined> = {
    name: config.name,
    'data-dir': config.dataDir,
    'wal-dir': config.walDir ?? `${config.dataDir}/member/log`,
    'initial-cluster-state': config.initialClusterState,
    'automatic-membership': config.hasAutomaticMembership,
    'listen-peer-urls': config.listenPeerUrls,
    'initial-advertise-peer-urls': config.advertisePeerUrls,
    'listen-client-urls': config.listenClientUrls,
    'advertise-client-urls': config.advertiseClientUrls,
    'listen-metrics-urls': config.listenMetricsUrls,
    ...tlsSettings('', config.clientTls),
    ...tlsSettings('peer-', config.peerTls),
    partitions: config.partitions === 0 ? 'auto' : config.partitions,
    'replication-factor': config.replicationFactor,
    zone: config.zone,
    region: config.region,
    'strict-reconfig-check': config.strictReconfigCheck,
    'heartbeat-interval': `${config.heartbeatMs} ms`,
    'election-timeout': `${config.electionMs} ms`,
    'pre-vote': config.preVote,
    'snapshot-count': config.snapshotCount,
    'quota-backend-bytes': config.quotaBytes,
    'max-txn-ops': config.maxTxnOps,
    'max-request-bytes': config.maxRequestBytes,
    'max-concurrent-streams': config.callsPerConnectionMax,
    'memory-budget-bytes': config.memoryBudgetBytes,
    'auto-compaction': compactionText(config.autoCompaction),
    'compact-before-quota': config.compactsBeforeQuota === true,
    'auth-token-type': config.authToken?.jwt === undefined ? 'simple' : `jwt, ${config.authToken.jwt.algorithm}`,
    'encryption-at-rest': config.encryption !== undefined && config.encryption.isOff !== true,
    'plaintext-copies': config.plaintextCopies,
    'snapshot-format': config.snapshotFormat,
    'enable-pprof': config.allowsAnonymousProfiles,
    'force-new-cluster': config.forceNewCluster,
    'force-new-cluster-bump-revision': config.forceBumpsByClock ? undefined : config.forceBumpRevision,
    'unsafe-no-fsync': config.unsafeNoFsync,
  };
  return Object.entries(values).flatMap(([name, value]) =>
    value === undefined
      ? []
      : {
          name,
          value: [value]
            .flat()
            .map((part) => redactText(String(part)))
            .join(),
        },
  );
}
