// All flags of kvd: etcd's and Hexkeep's own. A flag's name is also its key in the configuration file. Its environment
// variable is ETCD_ followed by the name in upper case, with underscores.

import { ETCD_VERSION } from '../../src/version.js';
import { AUTH_FLAGS } from './auth-flags.js';
import { BACKUP_FLAGS } from './backup-flags.js';
import { ENCRYPTION_FLAGS } from './encryption-flags.js';
import { ALIASES } from './flag-aliases.js';
import { JOIN_FLAGS } from './join-flags.js';
import { LOCATION_FLAGS } from './location-flags.js';
import { NO_OP_FLAGS } from './no-op-flags.js';
import { STANDBY_FLAGS } from './standby-flags.js';
import { TRACING_FLAGS } from './tracing-flags.js';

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

const NO_DISCOVERY = 'the discovery service is not supported: use --join, --discovery-srv or --initial-cluster';
const NO_V2 = 'the v2 API and its proxy are not part of this server';

export const GROUPS = [
  'Member',
  'Clustering',
  'Security',
  'Logging and monitoring',
  'Continuous backup',
  'Unsafe',
  'Accepted for etcd command lines, without effect here',
  'Not supported in this version',
] as const;

const [MEMBER, CLUSTERING, SECURITY, MONITORING, BACKUP, UNSAFE, ACCEPTED, REFUSED] = GROUPS;

export const FLAGS: readonly Flag[] = [
  ...used(MEMBER, [
    ['name', 'string', 'default', 'Identifies this member in --initial-cluster and in member lists.'],
    [
      'data-dir',
      'string',
      '<name>.etcd',
      'Directory in which this member stores its data. It is created if it is missing.',
    ],
    [
      'wal-dir',
      'string',
      '',
      'Directory for the write-ahead log, for example on its own disk. The default is <data-dir>/member/log.',
    ],
    [
      'config-file',
      'string',
      '',
      'Read all settings from this YAML file, and ignore other flags and environment variables.',
    ],
    [
      'listen-peer-urls',
      'string',
      'http://localhost:2380',
      'Accept connections from other members at these URLs, separated by commas.',
    ],
    [
      'listen-client-urls',
      'string',
      'http://localhost:2379',
      'Accept gRPC and HTTP clients at these URLs: http://, https://, unix:// or unixs://.',
    ],
    ['listen-client-http-urls', 'string', '', 'Serve HTTP at these URLs. --listen-client-urls then serves only gRPC.'],
    ['enable-grpc-gateway', 'bool', 'true', 'Serve the API as JSON over HTTP, under /v3/.'],
    ['cors', 'string', '*', 'Origins whose web pages may read HTTP responses, separated by commas; * allows all.'],
    ['host-whitelist', 'string', '*', 'Accepted values of the Host header in HTTP requests without TLS; * allows all.'],
    [
      'max-concurrent-streams',
      'int',
      '4294967295',
      'Limit of concurrent requests per client connection. JSON gateway requests share one such limit, and queue when it is reached.',
    ],
    [
      'grpc-keepalive-interval',
      'duration',
      '2h',
      'Ping a gRPC client after this much silence, so that proxies keep idle watches open. 0 disables the pings.',
    ],
    [
      'grpc-keepalive-timeout',
      'duration',
      '20s',
      'Close a connection that stays silent this long after such a ping. 0 disables the pings.',
    ],
    [
      'reported-version',
      'string',
      ETCD_VERSION,
      'The etcd version to report. Clients such as the Kubernetes API server use it to decide which features to use.',
    ],
    ['heartbeat-interval', 'int', '100', 'How often a leader sends heartbeats, in milliseconds.'],
    [
      'election-timeout',
      'int',
      '1000',
      'Start an election after this many milliseconds without a leader. Must be at least 5 heartbeat intervals.',
    ],
    ['snapshot-count', 'int', '10000', 'Truncate the Raft log each time this many entries have been applied.'],
    [
      'snapshot-format',
      'string',
      'hexkeep',
      "The format of the backups that clients save: 'hexkeep', or 'etcd' for etcd's tools to read them too. With 'etcd', new passwords are hashed with bcrypt.",
    ],
    [
      'snapshot-catchup-entries',
      'int',
      '5000',
      'Keep this many entries when truncating the log, so that slow followers can catch up without a snapshot.',
    ],
    [
      'quota-backend-bytes',
      'int',
      '0',
      'Storage quota in bytes, above which writes are refused. 0 means 2 GiB; a negative value disables the quota.',
    ],
    ['max-txn-ops', 'int', '128', 'Reject transactions with more operations than this.'],
    ['max-request-bytes', 'int', '1572864', 'Reject requests larger than this many bytes.'],
    [
      'memory-limit-bytes',
      'int',
      '0',
      "The memory for which the member sizes its caches, its heap and --memory-budget-bytes. 0 is the container's or service's limit, or else the machine's memory. Give a member at least 256 MiB.",
    ],
    [
      'memory-budget-bytes',
      'int',
      '0',
      'Memory for requests, responses and watches of all clients; 0 is a quarter of the memory limit, at most 768 MiB.',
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
      "How much history to keep. In periodic mode, a duration such as '5m', or a number of hours; in revision mode, a number of revisions. 0 keeps everything.",
    ],
    [
      'watch-progress-notify-interval',
      'duration',
      '10m',
      'How often to send a progress notification to an idle watch that requested them.',
    ],
    [
      'pre-vote',
      'bool',
      'true',
      'Check that an election can be won before starting it, so that a rejoining member does not depose the leader.',
    ],
  ]),
  ...used(CLUSTERING, [
    ['initial-advertise-peer-urls', 'string', 'http://localhost:2380', 'URLs at which other members reach this one.'],
    [
      'initial-cluster',
      'string',
      'default=http://localhost:2380',
      'All members at the first start, as name=URL,name=URL.',
    ],
    [
      'initial-cluster-state',
      'string',
      'new',
      "'new' bootstraps a cluster; 'existing' joins a running cluster after \"member add\".",
    ],
    [
      'strict-reconfig-check',
      'bool',
      'true',
      'Refuse membership changes that could leave the cluster without a quorum.',
    ],
    ['max-learners', 'int', '1', 'How many learners the cluster may have at a time.'],
    [
      'replication-factor',
      'int',
      '5',
      'Number of voters in each partition, limited by the number of members. If it is not set, every member votes, up to five. To change it in an existing cluster, use "kvctl partition balance".',
    ],
    ...LOCATION_FLAGS,
    [
      'replace-after',
      'duration',
      '5m',
      "Move a member's replicas to other members after it has been down for this long. With --join and no --cluster-size-file, a waiting new member then takes its place.",
    ],
    [
      'upgrade-finish-after',
      'string',
      '24h',
      'Finish an upgrade once every member has run the new release for this long without a restart. Until then, members can be rolled back. With "never", only "kvctl upgrade finish" finishes it.',
    ],
    [
      'initial-cluster-token',
      'string',
      'etcd-cluster',
      'Distinguishes clusters that are bootstrapped with the same URLs.',
    ],
    ['advertise-client-urls', 'string', 'http://localhost:2379', 'URLs at which clients reach this member.'],
    [
      'partitions',
      'int or auto',
      'auto',
      'Number of Raft groups that share the keys, chosen when the cluster is bootstrapped. With auto, the cluster starts with one and splits it as members are added. If it is not set, an existing cluster keeps its setting.',
    ],
    [
      'auto-split',
      'bool',
      'true',
      'Split large and busy partitions, even them out, and merge those that are no longer needed. Needs --partitions auto and more members than the replication factor. A split for load needs that many members for each partition: 10 by default for the first split. After the first split, revision numbers permanently have gaps.',
    ],
    [
      'gather-leaders',
      'bool',
      'true',
      'Under light load, let one member lead all partitions that have the same voters, which reduces overhead. If any member sets false, leaders are spread evenly, so that a member failure interrupts fewer writes.',
    ],
    [
      'sequencer-lease',
      'bool',
      'true',
      'With several partitions, let the sequencer assign revisions under a time-based lease. This requires clocks whose rates differ by less than 2% and that keep running while a machine is suspended. If all members set false, each batch of revisions needs a round trip to a quorum instead.',
    ],
    [
      'routing-rules',
      'string',
      '',
      "Initial routing rules of a new cluster, separated by commas. With 'cells/ +1', keys below cells/ stay in one partition only if their next path segment is the same. Not needed after the first start.",
    ],
  ]),
  ...used(CLUSTERING, JOIN_FLAGS),
  ...used(CLUSTERING, STANDBY_FLAGS),
  ...used(SECURITY, AUTH_FLAGS),
  ...used(SECURITY, [
    [
      'auth-token',
      'string',
      'simple',
      "Type of the token that a user gets at login: 'simple', or 'jwt' with options, such as jwt,pub-key=app.pub,priv-key=app.key,sign-method=RS256,ttl=10m. The options aud and iss set the audience and issuer that externally issued tokens must have.",
    ],
    ['auth-token-ttl', 'int', '300', 'A simple token expires this many seconds after its last use.'],
    [
      'auth-protect-status',
      'bool',
      'false',
      'When authentication is enabled, require a login for MemberList, Status, AuthStatus and the list of alarms, as etcd 3.6 does.',
    ],
    [
      'expose-tenant-names',
      'bool',
      'false',
      'When authentication is enabled, show every routing rule to all users, and the names of limits in /metrics.',
    ],
    [
      'enable-pprof',
      'bool',
      'false',
      'Let any client record a CPU profile with "kvctl profile" while authentication is disabled. With authentication, profiling always needs the root role.',
    ],
    ['cert-file', 'string', '', 'PEM file with the certificate presented to clients. It is reloaded when it changes.'],
    ['key-file', 'string', '', 'Unencrypted private key for --cert-file.'],
    [
      'client-cert-auth',
      'bool',
      'false',
      'Require a certificate from every client, and use its common name as the user name.',
    ],
    [
      'trusted-ca-file',
      'string',
      '',
      'CAs that sign client certificates. If this is set, every client needs a certificate.',
    ],
    ['client-crl-file', 'string', '', 'Revocation list for client certificates, in PEM or DER.'],
    ['client-cert-allowed-cn', 'string', '', 'Accept only client certificates with one of these common names.'],
    [
      'client-cert-allowed-hostname',
      'string',
      '',
      'Accept only client certificates that are valid for one of these hosts.',
    ],
    [
      'auto-tls',
      'bool',
      'false',
      'Generate a self-signed certificate for client connections. It encrypts traffic but does not authenticate the server.',
    ],
    ['peer-cert-file', 'string', '', 'PEM file with the certificate presented to other members.'],
    ['peer-key-file', 'string', '', 'Unencrypted private key for --peer-cert-file.'],
    ['peer-client-cert-auth', 'bool', 'false', 'Require a certificate from every member that connects.'],
    [
      'peer-trusted-ca-file',
      'string',
      '',
      "CAs that sign the members' certificates. If this is set, every member needs a certificate.",
    ],
    ['peer-crl-file', 'string', '', "Revocation list for the members' certificates, in PEM or DER."],
    ['peer-cert-allowed-cn', 'string', '', 'Accept only peer certificates with one of these common names.'],
    [
      'peer-cert-allowed-hostname',
      'string',
      '',
      'Accept only peer certificates that are valid for one of these hosts.',
    ],
    [
      'peer-skip-client-san-verification',
      'bool',
      'false',
      'Accept members that connect from an address which their certificate does not list.',
    ],
    [
      'peer-client-cert-file',
      'string',
      '',
      'Certificate for outgoing connections to other members. The default is --peer-cert-file.',
    ],
    ['peer-client-key-file', 'string', '', 'Private key for --peer-client-cert-file.'],
    [
      'peer-auto-tls',
      'bool',
      'false',
      'Generate a self-signed certificate for peer connections. It encrypts traffic but does not authenticate members.',
    ],
    [
      'self-signed-cert-validity',
      'int',
      '1',
      'Years until the certificates from --auto-tls and --peer-auto-tls expire.',
    ],
    ['tls-min-version', 'string', 'TLS1.2', 'Oldest TLS version to accept: TLS1.2 or TLS1.3.'],
    ['tls-max-version', 'string', '', 'Newest TLS version to accept. The default is the newest available.'],
    [
      'cipher-suites',
      'string',
      '',
      "Cipher suites for TLS 1.2, separated by commas, such as TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384. The default is Node's list.",
    ],
  ]),
  ...used(SECURITY, ENCRYPTION_FLAGS),
  ...used(MONITORING, [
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
  ]),
  ...used(MONITORING, TRACING_FLAGS),
  ...used(BACKUP, BACKUP_FLAGS),
  ...used(UNSAFE, [
    [
      'force-new-cluster',
      'bool',
      'false',
      'After a loss of quorum, remove all other members. Writes that this member lacks are LOST. Ignored if the previous start had it too.',
    ],
    [
      'force-new-cluster-bump-revision',
      'int or auto',
      '0',
      'With --force-new-cluster, skip this many revisions; auto skips all that may have been used. Otherwise lost revisions and fencing tokens are issued again.',
    ],
    [
      'unsafe-no-fsync',
      'bool',
      'false',
      'Acknowledge writes before they are on disk. A machine crash LOSES ACKNOWLEDGED WRITES.',
    ],
  ]),
  ...accepted(ACCEPTED, NO_OP_FLAGS),
  ...unsupported('refused', NO_DISCOVERY, [
    ['discovery', 'string', ''],
    ['discovery-token', 'string', ''],
    ['discovery-endpoints', 'string', ''],
  ]),
  ...unsupported('ignored', NO_DISCOVERY, [
    ['discovery-fallback', 'string', 'proxy'],
    ['discovery-proxy', 'string', ''],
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
];

export { ALIASES };

export const flagByName: ReadonlyMap<string, Flag> = new Map(FLAGS.map((flag) => [flag.name, flag]));

/** Looks up a flag by its name or alias. */
export function findFlag(name: string): Flag | undefined {
  return flagByName.get(ALIASES[name] ?? name);
}

/** Returns a flag's environment variable: `ETCD_DATA_DIR` for `data-dir`. */
export function envName(flag: string): string {
  return `ETCD_${flag.toUpperCase().replaceAll('-', '_')}`;
}
