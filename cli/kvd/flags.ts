// All flags of kvd: etcd's and Hexkeep's own. A flag's name is also its key in the configuration file. Its environment
// variable is ETCD_ followed by the name in upper case, with underscores.

import { ETCD_VERSION } from '../../src/version.js';

/** `int or auto`: an integer, or `auto` to let the server decide. */
export type FlagKind = 'string' | 'bool' | 'int' | 'int or auto' | 'duration';

export interface Flag {
  readonly name: string;
  readonly kind: FlagKind;
  /** The default, written as on a command line and shown by `--help`. */
  readonly default: string;
  readonly group: string;
  readonly help: string;
  /**
   * used: changes the server's behaviour. accepted: has no effect, and exists so that etcd command lines work. ignored:
   * requests an unsupported but optional feature, so a non-default value logs a warning. refused: a non-default value
   * prevents startup.
   */
  readonly effect: 'used' | 'accepted' | 'ignored' | 'refused';
  /** Why an ignored or refused flag is unsupported, and what to use instead. */
  readonly reason?: string;
}

type Row = readonly [name: string, kind: FlagKind, fallback: string, help: string];
type Unsupported = readonly [name: string, kind: FlagKind, fallback: string];

const used = (group: string, rows: readonly Row[]): Flag[] =>
  rows.map(([name, kind, fallback, help]) => ({ name, kind, default: fallback, group, help, effect: 'used' }));

const accepted = (group: string, rows: readonly Row[]): Flag[] =>
  rows.map(([name, kind, fallback, help]) => ({ name, kind, default: fallback, group, help, effect: 'accepted' }));

const unsupported = (effect: 'ignored' | 'refused', reason: string, rows: readonly Unsupported[]): Flag[] =>
  rows.map(([name, kind, fallback]) => ({
    name,
    kind,
    default: fallback,
    group: REFUSED,
    help: `${effect}: ${reason}`,
    effect,
    reason,
  }));

const NO_DISCOVERY = 'discovery is not supported in this version: list the members in --initial-cluster';
const NO_TRACING = 'traces are not exported in this version';
const NO_V2 = 'the v2 API and its proxy are not part of this server';

export const GROUPS = [
  'Member',
  'Clustering',
  'Security',
  'Logging and monitoring',
  'Unsafe',
  'Accepted for etcd command lines, without effect here',
  'Not supported in this version',
] as const;

const [MEMBER, CLUSTERING, SECURITY, MONITORING, UNSAFE, ACCEPTED, REFUSED] = GROUPS;

export const FLAGS: readonly Flag[] = [
  ...used(MEMBER, [
    ['name', 'string', 'default', 'Human-readable name of this member.'],
    ['data-dir', 'string', '<name>.etcd', 'Folder of this member; created if missing.'],
    ['wal-dir', 'string', '', 'Folder for the Raft log, such as a dedicated disk. Default: <data-dir>/member/log.'],
    ['config-file', 'string', '', 'YAML file; if given, all other flags and environment variables are ignored.'],
    [
      'listen-peer-urls',
      'string',
      'http://localhost:2380',
      'URLs to listen on for other members, separated by commas.',
    ],
    [
      'listen-client-urls',
      'string',
      'http://localhost:2379',
      'URLs to listen on for clients (gRPC and HTTP): http://, https://, unix:// or unixs://.',
    ],
    ['listen-client-http-urls', 'string', '', 'URLs for HTTP alone; --listen-client-urls is for gRPC alone then.'],
    ['enable-grpc-gateway', 'bool', 'true', 'Serve the JSON gateway below /v3/.'],
    ['cors', 'string', '*', 'Origins whose web pages may read HTTP responses, separated by commas; * allows all.'],
    ['host-whitelist', 'string', '*', 'Host names that HTTP requests without TLS may be addressed to; * allows all.'],
    [
      'max-concurrent-streams',
      'int',
      '4294967295',
      'Calls that a client connection may have open; those of the gateway count as one connection together, and wait.',
    ],
    [
      'reported-version',
      'string',
      ETCD_VERSION,
      "Release of etcd that this server says it is: clients choose by it what they use, as Kubernetes' API servers do.",
    ],
    ['heartbeat-interval', 'int', '100', 'Milliseconds between heartbeats of a leader.'],
    ['election-timeout', 'int', '1000', 'Milliseconds without a leader until an election; at least 5 heartbeats.'],
    ['snapshot-count', 'int', '10000', 'Applied entries between two truncations of the log.'],
    [
      'snapshot-catchup-entries',
      'int',
      '5000',
      'Entries that stay in the log behind a truncation, for slow followers.',
    ],
    ['quota-backend-bytes', 'int', '0', 'Space quota; 0 is 2 GiB, below 0 none.'],
    ['max-txn-ops', 'int', '128', 'Operations permitted in a transaction.'],
    ['max-request-bytes', 'int', '1572864', 'Size of the largest request.'],
    [
      'memory-budget-bytes',
      'int',
      '0',
      'Memory for requests, responses and watches of all clients; 0 is a quarter of the available memory, at most 768 MiB.',
    ],
    [
      'auto-compaction-mode',
      'string',
      'periodic',
      "'periodic' keeps history by age, 'revision' by number of revisions.",
    ],
    [
      'auto-compaction-retention',
      'string',
      '0',
      "How much history to keep: a duration ('5m'; a bare number is hours), or a number of revisions; 0 keeps all.",
    ],
    ['watch-progress-notify-interval', 'duration', '10m', 'Between progress notifications of idle watches.'],
    ['pre-vote', 'bool', 'true', 'Ask whether an election could be won before disturbing the leader.'],
  ]),
  ...used(CLUSTERING, [
    [
      'initial-advertise-peer-urls',
      'string',
      'http://localhost:2380',
      'URLs under which the other members reach this one.',
    ],
    ['initial-cluster', 'string', 'default=http://localhost:2380', 'Members at the first start: name=URL,name=URL …'],
    [
      'initial-cluster-state',
      'string',
      'new',
      "'new', or 'existing' to join a cluster that this member was added to before.",
    ],
    [
      'strict-reconfig-check',
      'bool',
      'true',
      'Refuse changes of the membership that could cost the cluster its quorum.',
    ],
    ['max-learners', 'int', '1', 'How many members may be learners at a time.'],
    [
      'replication-factor',
      'int',
      '5',
      'Members that vote in each partition, or all where there are fewer. Unless it is set, every member votes, up to five. Once a cluster has a number, change it with "kvctl partition balance".',
    ],
    ['zone', 'string', '', 'Where this member is: replicas of a partition share no zone while another has room.'],
    ['replace-after', 'duration', '5m', 'A member that is down for so long has its replicas replaced.'],
    ['initial-cluster-token', 'string', 'etcd-cluster', 'Keeps clusters with equal URLs apart.'],
    ['advertise-client-urls', 'string', 'http://localhost:2379', 'URLs under which clients reach this member.'],
    [
      'partitions',
      'int or auto',
      'auto',
      'Raft groups that share the keys of a new cluster; decided when that first starts. With auto it begins with one, and splits it when members are added. Not given, it is what the data or the cluster of this member has.',
    ],
    [
      'auto-split',
      'bool',
      'true',
      'With --partitions auto and more members than the replication factor: split partitions whose leader is busy while other members have time, and join idle ones. The first split makes revisions skip numbers for good.',
    ],
    [
      'gather-leaders',
      'bool',
      'true',
      'With several partitions: one member leads all that lie on the same members while it has little to do, which costs them less. With false, at any member, each leads as many as the others, and the loss of one interrupts fewer writes.',
    ],
    [
      'sequencer-lease',
      'bool',
      'true',
      'With several partitions: rely on clocks whose rates differ by less than 2 %, and that go on while a machine stands still. With false, at all members, each batch of revisions takes a round of messages to a majority instead.',
    ],
    [
      'routing-rules',
      'string',
      '',
      "Rules that the cluster begins with, separated by commas: with 'cells/ +1' keys below cells/ belong together up to one more segment, instead of all of them. Not needed after that.",
    ],
  ]),
  ...used(SECURITY, [
    [
      'auth-token',
      'string',
      'simple',
      "How users are known once they have logged in: 'simple', or 'jwt' with its options, such as jwt,pub-key=app.pub,priv-key=app.key,sign-method=RS256,ttl=10m. The options aud and iss name the audience and issuer that tokens of other programs must have.",
    ],
    ['auth-token-ttl', 'int', '300', 'Seconds for which a simple token is good after its last use.'],
    [
      'auth-protect-status',
      'bool',
      'false',
      'When authentication is enabled, require a login for MemberList, Status and the list of alarms, as etcd does from 3.5.28 on.',
    ],
    [
      'expose-tenant-names',
      'bool',
      'false',
      'When authentication is enabled, show every routing rule to all users, and the names of limits in /metrics.',
    ],
    ['cert-file', 'string', '', 'Certificate for clients, in PEM; a new one counts as soon as it is there.'],
    ['key-file', 'string', '', 'Its private key, not encrypted.'],
    [
      'client-cert-auth',
      'bool',
      'false',
      'Refuse clients without a certificate, and know the others by its common name.',
    ],
    ['trusted-ca-file', 'string', '', 'CAs that sign the certificates of clients; they need one if this is given.'],
    ['client-crl-file', 'string', '', 'Certificates of clients that are revoked, in PEM or DER.'],
    ['client-cert-allowed-cn', 'string', '', 'Common names, one of which a client certificate must have.'],
    ['client-cert-allowed-hostname', 'string', '', 'Hosts for one of which the certificate of a client has to be.'],
    ['auto-tls', 'bool', 'false', 'Make a certificate for clients: it encrypts, and proves nothing.'],
    ['peer-cert-file', 'string', '', 'Certificate for the other members, in PEM.'],
    ['peer-key-file', 'string', '', 'Its private key, not encrypted.'],
    ['peer-client-cert-auth', 'bool', 'false', 'Refuse members without a certificate.'],
    [
      'peer-trusted-ca-file',
      'string',
      '',
      'CAs that sign the certificates of members; they need one if this is given.',
    ],
    ['peer-crl-file', 'string', '', 'Certificates of members that are revoked, in PEM or DER.'],
    ['peer-cert-allowed-cn', 'string', '', 'Common names of which the certificate of a member has to have one.'],
    ['peer-cert-allowed-hostname', 'string', '', 'Hosts for one of which the certificate of a member has to be.'],
    [
      'peer-skip-client-san-verification',
      'bool',
      'false',
      'Let members come from other addresses than their certificates name.',
    ],
    [
      'peer-client-cert-file',
      'string',
      '',
      'Certificate that this member shows where it calls others; default: --peer-cert-file.',
    ],
    ['peer-client-key-file', 'string', '', 'Its private key.'],
    ['peer-auto-tls', 'bool', 'false', 'Make a certificate for the other members: it encrypts, and proves nothing.'],
    ['self-signed-cert-validity', 'int', '1', 'Years for which certificates are valid that the server makes.'],
    ['tls-min-version', 'string', 'TLS1.2', 'Oldest version of TLS: TLS1.2 or TLS1.3.'],
    ['tls-max-version', 'string', '', 'Newest version of TLS; default: the newest there is.'],
    [
      'cipher-suites',
      'string',
      '',
      "Cipher suites for TLS 1.2, separated by commas, as TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384; default: Node's.",
    ],
  ]),
  ...used(SECURITY, [
    [
      'encryption-key-file',
      'string',
      '',
      'Encrypt data on disk with the key in this file: 32 bytes, as they are, in hex or in base64. Data that is there is encrypted at the start.',
    ],
    ['encryption-key-command', 'string', '', 'The same, with the key that this command prints, which a shell runs.'],
    [
      'encryption-off',
      'bool',
      'false',
      'Decrypt data on disk at the start, and encrypt none from then on. Needs the key one last time.',
    ],
  ]),
  ...used(MONITORING, [
    ['log-level', 'string', 'info', 'debug, info, warn, error, panic or fatal.'],
    ['log-outputs', 'string', 'default', "'stderr' (the default), 'stdout' or file paths, separated by commas."],
    ['enable-log-rotation', 'bool', 'false', 'Rotate the files in --log-outputs by size.'],
    [
      'log-rotation-config-json',
      'string',
      '',
      'JSON: maxsize (MiB, 100), maxage (days), maxbackups, localtime, compress.',
    ],
    ['log-format', 'string', 'json', "'json' writes an object a line, 'console' text with tabs."],
    ['debug', 'bool', 'false', 'The same as --log-level=debug.'],
    ['audit-log', 'string', '', 'File that tells who did what: a JSON object a line, and never a value or a password.'],
    [
      'audit-log-filter',
      'string',
      '',
      "What it has, such as 'user!=backup verb=write,auth prefix=cells/'. Verbs are read, write, renew (of leases), auth, admin and all; without one all but read and renew. What is refused for lack of rights is there with any verb.",
    ],
    ['audit-log-max-size', 'int', '100', 'MiB after which a new file is begun.'],
    ['audit-log-max-files', 'int', '10', 'Former files that are kept, as FILE.1, FILE.2 …'],
    ['listen-metrics-urls', 'string', '', 'More URLs that answer /metrics and /health.'],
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
    [
      'feature-gates',
      'string',
      '',
      'InitialCorruptCheck and CompactHashCheck work like the two experimental switches above; other gates are ignored.',
    ],
  ]),
  ...used(UNSAFE, [
    [
      'unsafe-no-fsync',
      'bool',
      'false',
      'Answer before data is on disk: LOSES ACKNOWLEDGED WRITES when machines stop.',
    ],
  ]),
  ...accepted(ACCEPTED, [
    ['initial-election-tick-advance', 'bool', 'true', 'A first election is held without waiting in any case.'],
    ['max-snapshots', 'int', '5', 'There are no snapshot files to retain.'],
    ['bcrypt-cost', 'int', '10', 'Passwords are hashed with scrypt.'],
    ['max-wals', 'int', '5', 'The log is cut by itself.'],
    ['backend-batch-interval', 'duration', '0s', 'Writes are batched by what waits, not by time.'],
    ['backend-batch-limit', 'int', '0', 'As above.'],
    ['backend-bbolt-freelist-type', 'string', 'map', 'There is no bbolt here.'],
    ['bootstrap-defrag-threshold-megabytes', 'int', '0', 'Space is given back while the server runs.'],
    ['memory-mlock', 'bool', 'false', 'No file is mapped into memory.'],
    ['grpc-keepalive-min-time', 'duration', '5s', 'Clients are not cut off for pinging often.'],
    ['grpc-keepalive-interval', 'duration', '2h', 'Dead connections are found by TCP.'],
    ['grpc-keepalive-timeout', 'duration', '20s', 'As above.'],
    ['socket-reuse-port', 'bool', 'false', 'A port is bound by one process at a time.'],
    ['socket-reuse-address', 'bool', 'false', 'Addresses in TIME_WAIT are bound in any case.'],
    ['raft-read-timeout', 'duration', '5s', 'Members that are silent are found by --election-timeout.'],
    ['raft-write-timeout', 'duration', '5s', 'As above.'],
    ['enable-pprof', 'bool', 'false', 'Use node --inspect instead.'],
    ['metrics', 'string', 'basic', 'All metrics are always exported.'],
    ['logger', 'string', 'zap', '--log-format chooses the form of the log.'],
    ['log-package-levels', 'string', '', 'There is one level for everything.'],
    ['disable-log-sampling', 'bool', 'false', 'The log is not sampled.'],
    ['experimental-wait-cluster-ready-timeout', 'duration', '5s', 'Health endpoints are served from the start.'],
    ['warning-apply-duration', 'duration', '100ms', 'Slow requests show in the metrics.'],
    ['warning-unary-request-duration', 'duration', '300ms', 'As above.'],
    ['distributed-tracing-address', 'string', 'localhost:4317', 'Counts with --enable-distributed-tracing only.'],
    ['distributed-tracing-service-name', 'string', 'etcd', 'As above.'],
    ['distributed-tracing-instance-id', 'string', '', 'As above.'],
    ['distributed-tracing-sampling-rate', 'int', '0', 'As above.'],
    ['compaction-batch-limit', 'int', '1000', 'Compaction chooses its own batches.'],
    ['compaction-sleep-interval', 'duration', '10ms', 'As above.'],
    ['experimental-enable-lease-checkpoint', 'bool', 'false', 'A new leader grants a full TTL.'],
    ['experimental-enable-lease-checkpoint-persist', 'bool', 'false', 'As above.'],
    ['experimental-txn-mode-write-with-shared-buffer', 'bool', 'true', 'There is no such buffer.'],
    ['experimental-stop-grpc-service-on-defrag', 'bool', 'false', 'Calls are served during a defragmentation.'],
    ['experimental-set-member-localaddr', 'bool', 'false', 'Members know each other by their IDs.'],
    ['experimental-health-check-interval', 'duration', '0s', 'Health is looked at when somebody asks.'],
    ['experimental-health-check-timeout', 'duration', '0s', 'As above.'],
    ['experimental-health-check-apply-lag', 'int', '0', 'As above.'],
    ['experimental-health-check-failure-threshold', 'int', '0', 'As above.'],
    ['experimental-health-check-success-threshold', 'int', '0', 'As above.'],
    ['downgrade-check-time', 'duration', '5s', 'Members of different versions need no arrangement.'],
    ['v2-deprecation', 'string', 'write-only', 'There is no v2 store.'],
    ['client-cert-file', 'string', '', 'The gateway needs no connection of its own.'],
    ['client-key-file', 'string', '', 'As above.'],
    ['discovery-dial-timeout', 'duration', '2s', 'Counts with discovery only, which is not supported in this version.'],
    ['discovery-request-timeout', 'duration', '5s', 'As above.'],
    ['discovery-keepalive-time', 'duration', '2s', 'As above.'],
    ['discovery-keepalive-timeout', 'duration', '6s', 'As above.'],
    ['discovery-insecure-transport', 'bool', 'true', 'As above.'],
    ['discovery-insecure-skip-tls-verify', 'bool', 'false', 'As above.'],
  ]),
  ...unsupported('refused', NO_DISCOVERY, [
    ['discovery', 'string', ''],
    ['discovery-srv', 'string', ''],
    ['discovery-token', 'string', ''],
    ['discovery-endpoints', 'string', ''],
  ]),
  ...unsupported('ignored', NO_DISCOVERY, [
    ['discovery-fallback', 'string', 'proxy'],
    ['discovery-proxy', 'string', ''],
    ['discovery-srv-name', 'string', ''],
    ['discovery-cert', 'string', ''],
    ['discovery-key', 'string', ''],
    ['discovery-cacert', 'string', ''],
    ['discovery-user', 'string', ''],
    ['discovery-password', 'string', ''],
  ]),
  // A process that is meant to be a proxy must not start a cluster of its own.
  ...unsupported('refused', NO_V2, [['proxy', 'string', 'off']]),
  ...unsupported('ignored', NO_V2, [
    ['enable-v2', 'bool', 'false'],
    ['enable-v2v3', 'string', ''],
    ['proxy-failure-wait', 'int', '5000'],
    ['proxy-refresh-interval', 'int', '30000'],
    ['proxy-dial-timeout', 'int', '1000'],
    ['proxy-write-timeout', 'int', '5000'],
    ['proxy-read-timeout', 'int', '0'],
  ]),
  ...unsupported('ignored', NO_TRACING, [['enable-distributed-tracing', 'bool', 'false']]),
  ...unsupported('refused', 'a majority that is lost can not be replaced by force in this version', [
    ['force-new-cluster', 'bool', 'false'],
  ]),
];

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

/** Flags of early etcd releases, which etcd still accepts and ignores. */
export const OBSOLETE: ReadonlySet<string> = new Set([
  'cluster-active-size',
  'cluster-remove-delay',
  'cluster-sync-interval',
  'config',
  'force',
  'max-result-buffer',
  'max-retry-attempts',
  'peer-heartbeat-interval',
  'peer-election-timeout',
  'retry-interval',
  'snapshot',
  'test.coverprofile',
  'test.outputdir',
  'v',
  'vv',
]);

export const flagByName: ReadonlyMap<string, Flag> = new Map(FLAGS.map((flag) => [flag.name, flag]));

/** Looks up a flag by its name or alias. */
export function findFlag(name: string): Flag | undefined {
  return flagByName.get(ALIASES[name] ?? name);
}

/** Returns a flag's environment variable: `ETCD_DATA_DIR` for `data-dir`. */
export function envName(flag: string): string {
  return `ETCD_${flag.toUpperCase().replaceAll('-', '_')}`;
}
