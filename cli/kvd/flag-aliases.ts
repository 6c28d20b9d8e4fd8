// Alternative names of kvd's flags.

/** Flags that are also accepted with the prefix `experimental-`, which they had in older etcd releases. */
const FORMERLY_EXPERIMENTAL = [
  'watch-progress-notify-interval',
  'max-learners',
  'snapshot-catchup-entries',
  'backend-bbolt-freelist-type',
  'bootstrap-defrag-threshold-megabytes',
  'memory-mlock',
  'warning-apply-duration',
  'warning-unary-request-duration',
  'enable-distributed-tracing',
  'distributed-tracing-address',
  'distributed-tracing-service-name',
  'distributed-tracing-instance-id',
  'distributed-tracing-sampling-rate',
  'compaction-batch-limit',
  'compaction-sleep-interval',
  'corrupt-check-time',
  'compact-hash-check-time',
  'downgrade-check-time',
  'peer-skip-client-san-verification',
  'enable-v2v3',
];

/** Maps the names that other etcd releases use to the current flag names. */
export const ALIASES: Readonly<Record<string, string>> = {
  ...Object.fromEntries(FORMERLY_EXPERIMENTAL.map((name) => [`experimental-${name}`, name])),
  'log-output': 'log-outputs',
  'snapshot-catch-up-entries': 'snapshot-catchup-entries',
  'experimental-snapshot-catch-up-entries': 'snapshot-catchup-entries',
};
