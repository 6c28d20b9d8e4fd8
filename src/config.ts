// What a node is started with. cli/ makes it from flags, environment and file; tests and embedders
// write it by hand.

import { ConfigError } from './errors.js';

export interface InitialMember {
  readonly name: string;
  readonly peerUrls: readonly string[];
}

export type AutoCompaction =
  | { readonly mode: 'off' }
  | { readonly mode: 'periodic'; readonly retentionMs: number }
  | { readonly mode: 'revision'; readonly retention: number };

export type TlsVersion = 'TLSv1.2' | 'TLSv1.3';

/** How a port speaks TLS. Files hold PEM; when they change, new connections go by what they hold then. */
export interface TlsConfig {
  readonly certFile: string;
  readonly keyFile: string;
  /** Under which others are told to reach this node: the log warns where the certificate is not for one of them. */
  readonly ownHosts?: readonly string[];
  /** What this node shows where it is the caller. Default: the same. */
  readonly clientCertFile?: string;
  readonly clientKeyFile?: string;
  /** Who may have signed the certificates of callers, which have to have one then. */
  readonly trustedCaFile?: string;
  /** Callers have to have a certificate, and are known by its common name. Default false. */
  readonly clientCertAuth?: boolean;
  /** Serial numbers of callers' certificates that count no more. */
  readonly crlFile?: string;
  /** Callers' certificates are for one of these common names, or of these hosts. Default: any. */
  readonly allowedCommonNames?: readonly string[];
  readonly allowedHosts?: readonly string[];
  /** A caller's certificate that names hosts has to name the one that it comes from. Default false. */
  readonly checksOrigin?: boolean;
  /**
   * The server makes the certificate for itself where there is none: for these hosts, and so many years. Nobody can tell whose it
   * is, and where this node is the caller it does not ask either.
   */
  readonly selfMade?: { readonly hosts: readonly string[]; readonly years: number };
  /** Default TLSv1.2. */
  readonly minVersion?: TlsVersion;
  readonly maxVersion?: TlsVersion;
  /** Of TLS 1.2, as OpenSSL names them. Default: Node's. */
  readonly ciphers?: readonly string[];
}

/** How tokens of another kind are signed and checked. */
export interface JwtSigner {
  /** As in RFC 7518, such as RS256. */
  readonly algorithm: string;
  /** Undefined: others make the tokens. */
  readonly sign?: ((text: string) => Buffer) | undefined;
  readonly verify: (text: string, signature: Uint8Array) => boolean;
  /** The `aud` claim that tokens of other issuers must contain. Default: a token with an `aud` claim is refused. */
  readonly audience?: string | undefined;
  /** The `iss` claim that tokens of other issuers must have. Default: any. */
  readonly issuer?: string | undefined;
}

/** The keys of who operates the node, 32 bytes each: data on disk is encrypted. */
export interface EncryptionConfig {
  /** The first one counts; others did before, and data that is encrypted with them opens, too. Rejects with ConfigError. */
  readonly keys: () => Promise<readonly Uint8Array[]>;
  /** Calls back when they may have changed; with `renews` data gets new keys even if they have not. */
  readonly onChange?: (fn: (renews: boolean) => void) => void;
  /** Data is decrypted, and not encrypted any more. Default false. */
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
  /** For `https://` among the URLs for clients and metrics. */
  readonly clientTls?: TlsConfig | undefined;
  /** For those of peers: the network of the node's runtime has to know it, too. */
  readonly peerTls?: TlsConfig | undefined;
  /** For HTTP alone; unless there are none, `listenClientUrls` are for gRPC alone. Default none. */
  readonly listenClientHttpUrls?: readonly string[];
  /** More places for /metrics and /health. */
  readonly listenMetricsUrls: readonly string[];
  /** Origins, in lower case, whose pages may read HTTP responses (etcd's --cors). Default: all. */
  readonly corsOrigins?: readonly string[] | undefined;
  /** Host names, in lower case, that HTTP requests without TLS may be addressed to (etcd's flag). Default: all. */
  readonly hostWhitelist?: readonly string[] | undefined;
  /** Whether there is a JSON gateway. Default true. */
  readonly jsonGateway?: boolean;
  /** Calls that one client connection may have open; those of the gateway count as one connection. Default limits.callsPerConnectionMax. */
  readonly callsPerConnectionMax?: number | undefined;
  /** The release of etcd that clients are told. Default ETCD_VERSION. */
  readonly reportedVersion?: string;
  /**
   * How many Raft groups share the keys; fixed when the cluster first starts. 0: as many as the cluster has; a new one
   * `grows`.
   */
  readonly partitions: number;
  /**
   * A new cluster begins as one with a single partition, and is split while it runs; `partitions` is 0 then. Of one that is
   * there it says nothing. Default: where `partitions` is 0.
   */
  readonly grows?: boolean;
  /** A cluster that grows splits busy partitions by itself, and joins idle ones. Default true. */
  readonly autoSplit?: boolean;
  /** The routing rules that the cluster begins with, `PREFIX/ +N` each. Not needed later. Default: whatever it has. */
  readonly routingRules?: readonly string[] | undefined;
  /** With several partitions: voters of each. Ignored once an operator has set a number. Default: every member, up to five. */
  readonly replicationFactor?: number;
  /** Replicas of a partition share no zone while another one has room. Default none. */
  readonly zone?: string;
  /** A member that is down for so long has its replicas replaced. Default limits.replaceAfterMsDefault. */
  readonly replaceAfterMs?: number;
  /** Refuse changes of the membership that could cost the cluster its quorum (etcd's flag). Default true. */
  readonly strictReconfigCheck?: boolean;
  /** How many members may be learners at a time (etcd's flag). Default limits.learnersMax. */
  readonly learnersMax?: number;
  /** Whether the sequencer relies on clocks instead of asking a quorum each time (A3). Default true. */
  readonly sequencerLease?: boolean;
  /** Whether partitions on the same members may have one leader while it has time to spare (S6). Default true. */
  readonly gatherLeaders?: boolean;
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly preVote: boolean;
  /** Applied entries between truncations of the log. */
  readonly snapshotCount: number;
  /** Entries that stay in the log behind a truncation, for slow followers. Default limits.logCatchUpEntries. */
  readonly catchUpEntries?: number;
  /** 0 = the default. */
  readonly quotaBytes: number;
  readonly maxTxnOps: number;
  readonly maxRequestBytes: number;
  /** Memory that the member may hold for its callers. Default: derived from the memory of the process. */
  readonly memoryBudgetBytes?: number | undefined;
  readonly autoCompaction: AutoCompaction;
  readonly watchProgressIntervalMs: number;
  /** Comparison of state hashes at the start. True: before clients are served. False: none. Default: in the background. */
  readonly initialCorruptCheck?: boolean | undefined;
  /** Interval between periodic comparisons; 0 disables them. Default limits.corruptCheckMsDefault. */
  readonly corruptCheckMs?: number | undefined;
  /** Minimum interval between comparisons after compactions; 0 disables them. Default limits.compactHashCheckMsDefault. */
  readonly compactHashCheckMs?: number | undefined;
  /** How long users are known by a token, and whether those are JSON Web Tokens. Default: etcd's, for 300 s since their last use. */
  readonly authToken?: { readonly ttlSeconds?: number; readonly jwt?: JwtSigner | undefined } | undefined;
  /** Whether MemberList, Status and the list of alarms need a login when authentication is enabled. Default: they do not. */
  readonly authProtectStatus?: boolean;
  /** Whether all users see all routing rules, and `/metrics` names limits, when authentication is enabled. Default false. */
  readonly exposeTenantNames?: boolean;
  /** Which requests the audit log has, as `--audit-log-filter` says. Default: what changes something, logins, and what is refused. */
  readonly auditFilter?: string;
  /** Default: data on disk is not encrypted; if it is, the node does not start. */
  readonly encryption?: EncryptionConfig | undefined;
  /** Answers before data is on disk. Loses acknowledged writes when the machine stops. */
  readonly unsafeNoFsync: boolean;
}

/** Raft ticks in one heartbeat interval: how finely elections are timed. */
export const TICKS_PER_HEARTBEAT = 4;

export const electionTicks = ({ electionMs, heartbeatMs }: NodeConfig): number =>
  Math.ceil((electionMs * TICKS_PER_HEARTBEAT) / heartbeatMs);

export const hasLeases = ({ sequencerLease }: NodeConfig): boolean => sequencerLease ?? true;

/** etcd's bound: a lease must outlive an election. */
export function minTtlSeconds({ electionMs, heartbeatMs }: NodeConfig): number {
  const heartbeats = Math.floor((3 * Math.ceil(electionMs / heartbeatMs)) / 2);
  return Math.ceil((heartbeats * heartbeatMs) / 1000);
}

const SECURE = 'https://';

/** An address without its mark of TLS: `host:port`, or `unix://path`. */
export const hostAndPort = (address: string): string =>
  address.replace(/^https:\/\//, '').replace(/^unixs:\/\//, 'unix://');
/** Whether an address or a URL uses TLS. */
export const isSecure = (address: string): boolean => address.startsWith(SECURE) || address.startsWith('unixs://');

/** The file that a `unix://` or `unixs://` address or URL names; undefined for TCP. */
export const socketPathOf = (address: string): string | undefined => /^unixs?:\/\/(.+)$/s.exec(address)?.[1];

/** The name that the certificate behind a Unix socket must have. As in etcd, it is the file's name without a `:port`. */
export const socketHostOf = (path: string): string => path.slice(path.lastIndexOf('/') + 1).replace(/:\d+$/, '');

/** Of `host:port`; an IPv6 address without its brackets. */
export const hostOf = (address: string): string =>
  address.slice(0, address.lastIndexOf(':')).replace(/^\[(.*)\]$/, '$1');

/** An IPv4 address that came by way of IPv6 as the address itself. */
export const plainAddress = (address: string): string => address.replace(/^::ffff:(?=\d+\.)/i, '');

/** `host:port` of a URL, with `https://` before it where TLS is spoken. The URL of a Unix socket is its own address. Throws ConfigError. */
export function addressOf(url: string): string {
  if (socketPathOf(url) !== undefined) return url;
  let parsed: URL;
  try {
    parsed = new URL(url);
  } catch {
    throw new ConfigError(`"${url}" is not a URL: write http://HOST:PORT`);
  }
  const secure = parsed.protocol === 'https:';
  const port = parsed.port === '' ? (secure ? '443' : '80') : parsed.port;
  return `${secure ? SECURE : ''}${parsed.hostname}:${port}`;
}
