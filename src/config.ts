// A node's configuration. cli/ builds it from flags, environment variables and the config file; tests and embedding
// programs construct it directly.

import { ConfigError } from './errors.js';
import { limits } from './limits.js';

export interface InitialMember {
  readonly name: string;
  readonly peerUrls: readonly string[];
}

export type AutoCompaction =
  | { readonly mode: 'off' }
  | { readonly mode: 'periodic'; readonly retentionMs: number }
  | { readonly mode: 'revision'; readonly retention: number };

export type TlsVersion = 'TLSv1.2' | 'TLSv1.3';

/**
 * TLS settings of a listener. The files contain PEM. They are reloaded when they change, and new connections use the
 * new contents.
 */
export interface TlsConfig {
  readonly certFile: string;
  readonly keyFile: string;
  /** Hosts that this node advertises. A renewed certificate must cover those that the previous one covers. */
  readonly ownHosts?: readonly string[];
  /** The certificate that this node presents on outgoing connections. Default: `certFile`. */
  readonly clientCertFile?: string;
  readonly clientKeyFile?: string;
  /** CAs that may sign client certificates. If set, clients must present a certificate. */
  readonly trustedCaFile?: string;
  /** Requires a client certificate, and identifies the client by its common name. Default false. */
  readonly clientCertAuth?: boolean;
  /** Certificate revocation list: the serial numbers of certificates that are no longer accepted. */
  readonly crlFile?: string;
  /** A client certificate must have one of these common names, or be valid for one of `allowedHosts`. Default: any. */
  readonly allowedCommonNames?: readonly string[];
  readonly allowedHosts?: readonly string[];
  /** A client certificate that lists hosts must include the host that the connection comes from. Default false. */
  readonly checksOrigin?: boolean;
  /**
   * Auto TLS: if there is no certificate, the server generates a self-signed one for `hosts`, valid for `years`. Others
   * cannot verify it, and this node does not verify peers on outgoing connections either.
   */
  readonly selfMade?: { readonly hosts: readonly string[]; readonly years: number };
  /** Default TLSv1.2. */
  readonly minVersion?: TlsVersion;
  readonly maxVersion?: TlsVersion;
  /** TLS 1.2 cipher suites, by their OpenSSL names. Default: Node's. */
  readonly ciphers?: readonly string[];
}

export interface Keepalive {
  /** A connection is pinged after this much silence, but after a second at the earliest. */
  readonly intervalMs: number;
  /** It is closed if nothing arrives for this long after the ping. */
  readonly timeoutMs: number;
}

/** Signs and verifies JSON Web Tokens. */
export interface JwtSigner {
  /** An algorithm name from RFC 7518, such as RS256. */
  readonly algorithm: string;
  /** Undefined if this member only verifies tokens that are issued elsewhere. */
  readonly sign?: ((text: string) => Buffer) | undefined;
  readonly verify: (text: string, signature: Uint8Array) => boolean;
  /** The `aud` claim that tokens of other issuers must contain. Default: a token with an `aud` claim is refused. */
  readonly audience?: string | undefined;
  /** The `iss` claim that tokens of other issuers must have. Default: any. */
  readonly issuer?: string | undefined;
}

/** Encryption at rest, with 32-byte keys that the operator supplies. */
export interface EncryptionConfig {
  /**
   * Loads the keys. The first is the current key; the others are earlier keys, used only to decrypt. Rejects with
   * ConfigError.
   */
  readonly keys: () => Promise<readonly Uint8Array[]>;
  /**
   * Registers a callback for when the keys may have changed. If `renews` is true, data keys are rotated even if the
   * operator's keys are unchanged.
   */
  readonly onChange?: (fn: (renews: boolean) => void) => void;
  /** Turns encryption off: existing data is decrypted and new data is written unencrypted. Default false. */
  readonly isOff?: boolean;
}

export interface NodeConfig {
  readonly name: string;
  readonly dataDir: string;
  /** The folder of the Raft log (etcd's flag). Default: `<dataDir>/member/log`. */
  readonly walDir?: string | undefined;
  readonly clusterToken: string;
  readonly initialCluster: readonly InitialMember[];
  readonly initialClusterState: 'new' | 'existing';
  /** URLs: `http://host:port`, `https://host:port`, `unix://path` or `unixs://path`. */
  readonly listenPeerUrls: readonly string[];
  readonly advertisePeerUrls: readonly string[];
  readonly listenClientUrls: readonly string[];
  readonly advertiseClientUrls: readonly string[];
  /** TLS settings for the `https://` client and metrics URLs. */
  readonly clientTls?: TlsConfig | undefined;
  /** TLS settings for the peer URLs. The network of the node's runtime must be created with the same settings. */
  readonly peerTls?: TlsConfig | undefined;
  /** URLs that serve only HTTP requests. If there are any, `listenClientUrls` serve only gRPC. Default none. */
  readonly listenClientHttpUrls?: readonly string[];
  /** Additional URLs that serve /metrics and /health. */
  readonly listenMetricsUrls: readonly string[];
  /** Origins, in lower case, whose pages may send requests (etcd's --cors), or `*`. Default: `loopback`. */
  readonly corsOrigins?: readonly string[] | undefined;
  /** Host names, in lower case, that HTTP requests without TLS may name (etcd's flag), or `private`. Default: all. */
  readonly hostWhitelist?: readonly string[] | undefined;
  /** Whether the JSON gateway is enabled. Default true. */
  readonly jsonGateway?: boolean;
  /**
   * Maximum concurrent RPCs per client connection. All gateway requests count as one connection. Default
   * limits.callsPerConnectionMax.
   */
  readonly callsPerConnectionMax?: number | undefined;
  /** Pings on silent gRPC connections of clients. Default: none; kvd's default is etcd's. */
  readonly grpcKeepalive?: Keepalive | undefined;
  /** The etcd version that is reported to clients. Default ETCD_VERSION. */
  readonly reportedVersion?: string;
  /**
   * Number of Raft groups that the keys are divided among; fixed when the cluster is bootstrapped. 0 accepts the number
   * of an existing cluster, and gives a new cluster automatic partitioning (see `grows`).
   */
  readonly partitions: number;
  /**
   * Whether a new cluster starts with one partition and splits it at run time; `partitions` must then be 0. Has no
   * effect on an existing cluster. Default: true if `partitions` is 0.
   */
  readonly grows?: boolean;
  /** Whether a cluster with `grows` automatically splits busy partitions and merges idle ones. Default true. */
  readonly autoSplit?: boolean;
  /**
   * Initial routing rules of the cluster, each of the form `PREFIX/ +N`. Only needed at bootstrap. Default: the
   * cluster's current rules.
   */
  readonly routingRules?: readonly string[] | undefined;
  /**
   * Voters per partition, if there are several partitions. Ignored once an operator has set the replication factor at
   * run time. Default: every member, up to five.
   */
  readonly replicationFactor?: number;
  /**
   * This member's failure zone. Two replicas of a partition share a zone only if no other zone can take one. Default
   * none.
   */
  readonly zone?: string;
  /** This member's region, which placement rules refer to. Default none. */
  readonly region?: string;
  /** Set by `runMember`, so that the doctor knows how a member is replaced. */
  readonly hasAutomaticMembership?: boolean;
  /** How long a member may be down before its replicas are replaced. Default limits.replaceAfterMsDefault. */
  readonly replaceAfterMs?: number;
  /**
   * How long all members must have run this release, without a restart, before the upgrade finishes by itself.
   * Infinity: only on request. Default limits.upgradeFinishAfterMsDefault.
   */
  readonly upgradeFinishAfterMs?: number;
  /** Rejects membership changes that could cost the cluster its quorum (etcd's flag). Default true. */
  readonly strictReconfigCheck?: boolean;
  /** Maximum number of learners at a time (etcd's flag). Default limits.learnersMax. */
  readonly learnersMax?: number;
  /**
   * Whether the sequencer relies on a clock-based leader lease instead of a quorum round each time (A3). Default true.
   */
  readonly sequencerLease?: boolean;
  /**
   * Whether partitions with the same members may all be led by one member while that member has spare capacity (S6).
   * Default true.
   */
  readonly gatherLeaders?: boolean;
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly preVote: boolean;
  /** Applied entries between truncations of the log. */
  readonly snapshotCount: number;
  /** Applied entries that a log truncation retains for slow followers. Default limits.logCatchUpEntries. */
  readonly catchUpEntries?: number;
  /** Storage quota; 0 selects the default. */
  readonly quotaBytes: number;
  readonly maxTxnOps: number;
  readonly maxRequestBytes: number;
  /** Memory that the member may hold for its callers. Default: derived from the memory of the process. */
  readonly memoryBudgetBytes?: number | undefined;
  readonly autoCompaction: AutoCompaction;
  /** Whether the member compacts the oldest history before it fills the quota, whatever its age. Default false. */
  readonly compactsBeforeQuota?: boolean | undefined;
  /** Whether this member, as leader, extends the map from time to revision. Default true. */
  readonly recordsTimes?: boolean;
  /** The cluster version at which a new cluster starts, for simulating upgrades. Default: the newest. @internal */
  readonly firstClusterVersion?: number;
  /** Whether this member, as leader, records the remaining time of long leases and continues from it. Default true. */
  readonly leaseCheckpoints?: boolean | undefined;
  readonly watchProgressIntervalMs: number;
  /**
   * The state hash comparison at startup. True: it runs before clients are served. False: it is skipped. Default: it
   * runs in the background.
   */
  readonly initialCorruptCheck?: boolean | undefined;
  /** Interval between periodic comparisons; 0 disables them. Default limits.corruptCheckMsDefault. */
  readonly corruptCheckMs?: number | undefined;
  /** Minimum interval between comparisons after compactions; 0 disables them. Default limits.compactHashCheckMsDefault. */
  readonly compactHashCheckMs?: number | undefined;
  /**
   * Lifetime and type of authentication tokens. Default: simple tokens that expire 300 s after their last use, as in
   * etcd.
   */
  readonly authToken?: { readonly ttlSeconds?: number; readonly jwt?: JwtSigner | undefined } | undefined;
  /** Whether MemberList, Status and the list of alarms need a login when authentication is enabled. Default: they do not. */
  readonly authProtectStatus?: boolean;
  /**
   * The format in which the Snapshot RPC sends snapshots. With `etcd`, this member also hashes new passwords with bcrypt,
   * which etcd can verify. Default `hexkeep`.
   */
  readonly snapshotFormat?: 'hexkeep' | 'etcd';
  /**
   * Whether, with authentication enabled, all users see all routing rules and `/metrics` shows the names of limits.
   * Default false.
   */
  readonly exposeTenantNames?: boolean;
  /** Whether CPU profiles may be recorded while authentication is disabled. Default false. */
  readonly allowsAnonymousProfiles?: boolean;
  /**
   * Selects the requests to audit, in the syntax of `--audit-log-filter`. Default: changes, logins and denied requests.
   */
  readonly auditFilter?: string;
  /** Encryption at rest. Default: off, and the node refuses to start if its data is encrypted. */
  readonly encryption?: EncryptionConfig | undefined;
  /** Lets snapshots, backups and standbys hold encrypted data as plaintext. Default false: they are encrypted too. */
  readonly plaintextCopies?: boolean;
  /** Makes this member a cluster of its own, with the data that it has (docs/design/recovery.md). */
  readonly forceNewCluster?: boolean;
  /** With `forceNewCluster`: skips this many revisions, which then count as compacted. 0 keeps the revisions. */
  readonly forceBumpRevision?: number | undefined;
  /** Skips all revisions that may have been issued instead, also by earlier recoveries. Default: without `forceBumpRevision`. */
  readonly forceBumpsByClock?: boolean | undefined;
  /** Acknowledges writes without fsync. Acknowledged writes can be lost if the machine crashes. */
  readonly unsafeNoFsync: boolean;
}

/** Raft ticks per heartbeat interval, which sets the resolution of election timeouts. */
export const TICKS_PER_HEARTBEAT = 4;

export const electionTicks = ({ electionMs, heartbeatMs }: NodeConfig): number =>
  Math.ceil((electionMs * TICKS_PER_HEARTBEAT) / heartbeatMs);

export const hasLeases = ({ sequencerLease }: NodeConfig): boolean => sequencerLease ?? true;

/** The minimum lease TTL, computed as in etcd: a lease must outlive an election. */
export function minTtlSeconds({ electionMs, heartbeatMs }: NodeConfig): number {
  const heartbeats = Math.floor((3 * Math.ceil(electionMs / heartbeatMs)) / 2);
  return Math.ceil((heartbeats * heartbeatMs) / 1000);
}

const SECURE = 'https://';

/** Strips the TLS scheme from an address, leaving `host:port` or `unix://path`. */
export const hostAndPort = (address: string): string =>
  address.replace(/^https:\/\//, '').replace(/^unixs:\/\//, 'unix://');
/** Whether an address or a URL uses TLS. */
export const isSecure = (address: string): boolean => address.startsWith(SECURE) || address.startsWith('unixs://');

/** The file that a `unix://` or `unixs://` address or URL names; undefined for TCP. */
export const socketPathOf = (address: string): string | undefined => /^unixs?:\/\/(.+)$/s.exec(address)?.[1];

/** The name that the certificate behind a Unix socket must have. As in etcd, it is the file's name without a `:port`. */
export const socketHostOf = (path: string): string => path.slice(path.lastIndexOf('/') + 1).replace(/:\d+$/, '');

/** The host part of `host:port`. An IPv6 address is returned without its brackets. */
export const hostOf = (address: string): string =>
  address.slice(0, address.lastIndexOf(':')).replace(/^\[(.*)\]$/, '$1');

/** Converts an IPv4-mapped IPv6 address to plain IPv4. */
export const plainAddress = (address: string): string => address.replace(/^::ffff:(?=\d+\.)/i, '');

/** The zone of an IPv6 address in a URL, as in `http://[fe80::1%25eth0]:2380`. Node's URLs cannot have one. */
const ZONE = /%25[^\]\s]+(?=\]:\d+\/?$)/;

/** Whether the URL names a Unix socket, an IP address or a possible host name. */
export const hasValidHost = (url: string): boolean =>
  socketPathOf(url) !== undefined || URL.canParse(url.replace(ZONE, ''));

/**
 * Converts a URL to `host:port`, prefixed with `https://` if it uses TLS. A Unix socket URL is returned unchanged.
 * Throws ConfigError, but not for an invalid host: the member list may have one, and only connections to it must fail.
 */
export function addressOf(url: string): string {
  if (socketPathOf(url) !== undefined) return url;
  if (!URL.canParse(url)) {
    const [, address] = /^(?:http:\/\/|(?=https:\/\/))(.+:\d+)\/?$/s.exec(url) ?? [];
    if (address === undefined) throw new ConfigError(`"${url}" is not a URL: write http://HOST:PORT`);
    return address.replace('%25', '%');
  }
  const parsed = new URL(url);
  const secure = parsed.protocol === 'https:';
  const port = parsed.port === '' ? (secure ? '443' : '80') : parsed.port;
  return `${secure ? SECURE : ''}${parsed.hostname}:${port}`;
}

export const upgradeFinishAfterMs = (config: NodeConfig): number =>
  config.upgradeFinishAfterMs ?? limits.upgradeFinishAfterMsDefault;
