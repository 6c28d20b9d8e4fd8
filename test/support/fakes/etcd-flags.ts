// etcd's flags and its sample configuration file, for testing that kvd accepts them.

/** Flags by the etcd release that introduced them. */
export const RELEASES: Readonly<Record<string, string>> = {
  'up to 3.4':
    'advertise-client-urls auth-token auth-token-ttl auto-compaction-mode auto-compaction-retention auto-tls ' +
    'backend-batch-interval backend-batch-limit bcrypt-cost cert-file cipher-suites client-cert-allowed-hostname ' +
    'client-cert-auth client-crl-file cors data-dir debug discovery discovery-fallback discovery-proxy discovery-srv ' +
    'discovery-srv-name election-timeout enable-pprof enable-v2 experimental-backend-bbolt-freelist-type ' +
    'experimental-compaction-batch-limit experimental-corrupt-check-time experimental-enable-lease-checkpoint ' +
    'experimental-enable-v2v3 experimental-initial-corrupt-check experimental-peer-skip-client-san-verification ' +
    'experimental-warning-apply-duration experimental-watch-progress-notify-interval force-new-cluster ' +
    'grpc-keepalive-interval grpc-keepalive-min-time grpc-keepalive-timeout heartbeat-interval host-whitelist ' +
    'initial-advertise-peer-urls initial-cluster initial-cluster-state initial-cluster-token ' +
    'initial-election-tick-advance key-file listen-client-urls listen-metrics-urls listen-peer-urls log-level ' +
    'log-outputs log-package-levels logger max-concurrent-streams max-request-bytes max-snapshots max-txn-ops ' +
    'max-wals metrics name peer-auto-tls peer-cert-allowed-cn peer-cert-allowed-hostname peer-cert-file ' +
    'peer-client-cert-auth peer-crl-file peer-key-file peer-trusted-ca-file pre-vote proxy proxy-dial-timeout ' +
    'proxy-failure-wait proxy-read-timeout proxy-refresh-interval proxy-write-timeout quota-backend-bytes ' +
    'snapshot-count strict-reconfig-check trusted-ca-file wal-dir',
  '3.5':
    'listen-client-http-urls backend-bbolt-freelist-type enable-grpc-gateway socket-reuse-port socket-reuse-address ' +
    'raft-read-timeout raft-write-timeout v2-deprecation client-cert-file client-key-file peer-client-cert-file ' +
    'peer-client-key-file self-signed-cert-validity tls-min-version tls-max-version enable-log-rotation ' +
    'log-rotation-config-json experimental-enable-distributed-tracing experimental-distributed-tracing-address ' +
    'experimental-distributed-tracing-service-name experimental-distributed-tracing-instance-id ' +
    'experimental-distributed-tracing-sampling-rate experimental-compact-hash-check-enabled ' +
    'experimental-compact-hash-check-time experimental-enable-lease-checkpoint-persist ' +
    'experimental-compaction-sleep-interval experimental-downgrade-check-time experimental-memory-mlock ' +
    'experimental-txn-mode-write-with-shared-buffer experimental-bootstrap-defrag-threshold-megabytes ' +
    'experimental-stop-grpc-service-on-defrag experimental-warning-unary-request-duration experimental-max-learners ' +
    'experimental-wait-cluster-ready-timeout ' +
    'experimental-snapshot-catchup-entries experimental-set-member-localaddr unsafe-no-fsync',
  '3.6':
    'feature-gates log-format discovery-token discovery-endpoints discovery-dial-timeout discovery-request-timeout ' +
    'discovery-keepalive-time discovery-keepalive-timeout discovery-insecure-transport ' +
    'discovery-insecure-skip-tls-verify discovery-cert discovery-key discovery-cacert discovery-user ' +
    'discovery-password warning-unary-request-duration enable-distributed-tracing distributed-tracing-address ' +
    'distributed-tracing-service-name distributed-tracing-instance-id distributed-tracing-sampling-rate ' +
    'corrupt-check-time compact-hash-check-time compaction-batch-limit peer-skip-client-san-verification ' +
    'watch-progress-notify-interval warning-apply-duration bootstrap-defrag-threshold-megabytes max-learners ' +
    'compaction-sleep-interval downgrade-check-time snapshot-catchup-entries memory-mlock',
};

/** The keys and values of etcd's sample configuration file. */
export const EXAMPLE = `
name: 'default'
data-dir:
wal-dir:
snapshot-count: 10000
heartbeat-interval: 100
election-timeout: 1000
quota-backend-bytes: 0
listen-peer-urls: http://localhost:2380
listen-client-urls: http://localhost:2379
max-snapshots: 5
max-wals: 5
cors:
initial-advertise-peer-urls: http://localhost:2380
advertise-client-urls: http://localhost:2379
discovery:
discovery-fallback: 'proxy'
discovery-proxy:
discovery-srv:
initial-cluster:
initial-cluster-token: 'etcd-cluster'
initial-cluster-state: 'new'
strict-reconfig-check: false
enable-pprof: true
proxy: 'off'
proxy-failure-wait: 5000
proxy-refresh-interval: 30000
proxy-dial-timeout: 1000
proxy-write-timeout: 5000
proxy-read-timeout: 0
client-transport-security:
  cert-file:
  key-file:
  client-cert-auth: false
  trusted-ca-file:
  auto-tls: false
peer-transport-security:
  cert-file:
  key-file:
  client-cert-auth: false
  trusted-ca-file:
  auto-tls: false
  allowed-cn:
  allowed-hostname:
self-signed-cert-validity: 1
log-level: debug
logger: zap
log-outputs: [stderr]
force-new-cluster: false
auto-compaction-mode: periodic
auto-compaction-retention: "1"
cipher-suites: [TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384]
tls-min-version: 'TLS1.2'
tls-max-version: 'TLS1.3'
`;
