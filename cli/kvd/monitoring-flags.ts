// kvd's flags for logs and metrics, as rows of its flag table.

export const MONITORING_FLAGS = [
  ['log-level', 'string', 'info', 'Least severe level to log: debug, info, warn, error, panic or fatal.'],
  [
    'log-outputs',
    'string',
    'default',
    "Where to write the log: 'stderr' (the default), 'stdout' or file paths, separated by commas.",
  ],
  ['enable-log-rotation', 'bool', 'false', 'Rotate the files in --log-outputs by size.'],
  [
    'log-rotation-config-json',
    'string',
    '',
    'Rotation settings as a JSON object: maxsize (in MiB, default 100), maxage (in days), maxbackups, localtime, compress.',
  ],
  ['log-format', 'string', 'json', "'json' writes one object per line; 'console' writes tab-separated text."],
  ['debug', 'bool', 'false', 'The same as --log-level=debug.'],
  [
    'audit-log',
    'string',
    '',
    'Record requests and their callers in this file, as one JSON object per line. Values and passwords are never recorded.',
  ],
  [
    'audit-log-filter',
    'string',
    '',
    "Selects the requests to audit, such as 'user!=backup verb=write,auth prefix=cells/'. The verbs are read, write, renew (leases), auth, admin and all; the default is all except read and renew. Requests denied for lack of permission are recorded regardless of their verb.",
  ],
  ['audit-log-max-size', 'int', '100', 'Rotate the audit log when it reaches this many MiB.'],
  ['audit-log-max-files', 'int', '10', 'Number of rotated audit logs to keep, as FILE.1, FILE.2 and so on.'],
  ['listen-metrics-urls', 'string', '', 'Also serve /metrics and /health at these URLs.'],
  [
    'corrupt-check-time',
    'duration',
    '1h',
    'Interval between comparisons of the state hashes of replicas; 0s disables them.',
  ],
  ['experimental-compact-hash-check-enabled', 'bool', 'true', 'Compare state hashes after compactions.'],
  ['compact-hash-check-time', 'duration', '1m', 'Minimum interval between comparisons after compactions.'],
  [
    'experimental-initial-corrupt-check',
    'bool',
    'false',
    'true: compare state hashes before serving clients. Not set: compare them in the background after the start. false: do not compare them at the start.',
  ],
  ['experimental-enable-lease-checkpoint', 'bool', 'true', 'Keep the remaining TTL of leases across leader changes.'],
  [
    'feature-gates',
    'string',
    '',
    'InitialCorruptCheck, CompactHashCheck and LeaseCheckpoint work like the experimental switches above; other gates are ignored.',
  ],
] as const;
