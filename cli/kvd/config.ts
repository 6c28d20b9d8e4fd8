// Validates the settings and converts them to the configuration of a node.

import { relative } from 'node:path';
import { type AutoCompaction, type InitialMember, isSecure, type NodeConfig, socketPathOf } from '../../src/config.js';
import { ConfigError } from '../../src/errors.js';
import { limits } from '../../src/limits.js';
import { formatRule, parseRules } from '../../src/placement/routing/routing-rules.js';
import type { LogDestination } from '../../src/runtime/logging/log-output.js';
import type { LogRotation } from '../../src/runtime/logging/log-rotation.js';
import type { RotatingFileOptions } from '../../src/runtime/logging/rotating-file.js';
import { AuditFilter } from '../../src/server/audit/filter.js';
import { ALL_PAGES, isOriginEntry, LOOPBACK_PAGES } from '../../src/server/local-pages.js';
import { authToken } from './auth-token.js';
import { corruptionCheckOf, flagOrGate } from './corruption-check.js';
import { durationFlagMs, durationOrNeverMs } from './duration.js';
import { encryptionOf, encryptionWarnings } from './encryption-key.js';
import { flagByName } from './flags.js';
import { keepaliveOf } from './keepalive.js';
import { parseLogOutputs, parseLogRotation } from './log-settings.js';
import { checkOwnUrls } from './own-urls.js';
import { noWarnings, type Settings, type Warn } from './settings.js';
import { snapshotFormatOf } from './snapshot-format.js';
import { tlsOf, tlsWarnings } from './tls.js';
import { checkBindUrls, checkHosts, isPeerUrl, parseUrls } from './urls.js';
import { zoneOf } from './zone.js';

const ELECTION_MS_MAX = 50_000;
const PROGRESS_INTERVAL_MS_MIN = 100;
const HOUR_MS = 3_600_000;
const MIB = 1024 * 1024;
const UINT32_MAX = 2 ** 32 - 1;
/** Minor version of the oldest etcd release (3.x) whose API this server implements. */
const MINOR_MIN = 4;
const LOG_LEVELS = ['debug', 'info', 'warn', 'error', 'panic', 'fatal'] as const;
const LOG_LEVEL_ALIASES: ReadonlyMap<string, string> = new Map([
  ['warning', 'warn'],
  ['dpanic', 'panic'],
]);
export type LogLevel = (typeof LOG_LEVELS)[number];

export interface LogSettings {
  readonly level: LogLevel;
  readonly outputs: readonly LogDestination[];
  readonly rotation: LogRotation | undefined;
  readonly format: 'json' | 'console';
}

class Reader {
  readonly #settings: Settings;
  readonly warn: Warn;

  constructor(settings: Settings, warn = noWarnings) {
    this.warn = warn;
    this.#settings = settings;
  }

  has(name: string): boolean {
    return this.#settings.has(name);
  }

  text(name: string): string {
    return this.#settings.get(name) ?? flagByName.get(name)?.default ?? '';
  }

  /** For flags where etcd takes an empty value or 0 to mean the default. */
  textOrDefault(name: string): string {
    const text = this.text(name);
    return text === '' || text === '0' ? (flagByName.get(name)?.default ?? '') : text;
  }

  number(name: string): number {
    return Number(this.text(name));
  }

  bool(name: string): boolean {
    return this.text(name) === 'true';
  }

  atLeast(name: string, least: number): number {
    const value = this.number(name);
    if (value < least) throw new ConfigError(`--${name}: ${value} is too small: it must be at least ${least}`);
    return value;
  }

  urls(name: string): string[] {
    return parseUrls(name, this.text(name));
  }
}

/**
 * Subdirectories of the data directory that cannot be --wal-dir: the server creates and deletes files there whose names
 * the WAL uses too.
 */
const RESERVED = /^(?:member[/\\](?:state|lock|log\.encrypted)|spool)(?:\.encrypted)?(?:[/\\]|$)/;

function walDirOf(read: Reader, dataDir: string): string | undefined {
  const walDir = read.text('wal-dir');
  if (walDir === '') return undefined;
  if (RESERVED.test(relative(dataDir, walDir))) {
    throw new ConfigError(`--wal-dir: the server uses ${walDir} for other data: choose another folder`);
  }
  return walDir;
}

/**
 * Throws a one-line ConfigError for invalid or conflicting settings. `hasData` returns whether a directory already
 * holds a member's data; if so, errors in --initial-cluster are ignored, as in etcd.
 */
export function toNodeConfig(
  settings: Settings,
  hasData: (dataDir: string) => boolean = () => false,
  warn = noWarnings,
): NodeConfig {
  const read = new Reader(settings, warn);
  const name = read.text('name');
  if (name === '') throw new ConfigError('--name must not be empty');
  const listenPeerUrls = bindUrls(read, 'listen-peer-urls');
  const listenClientUrls = bindUrls(read, 'listen-client-urls');
  if (read.has('listen-client-urls') && !read.has('advertise-client-urls')) {
    throw new ConfigError('--advertise-client-urls is required when --listen-client-urls is set explicitly');
  }
  const advertisePeerUrls = advertisedPeerUrls(read, name, listenPeerUrls);
  const dataDir = settings.get('data-dir') || `${name}.etcd`;
  const initialCluster = hasData(dataDir)
    ? membersOnRestart(read, name, advertisePeerUrls)
    : members(read, name, advertisePeerUrls);
  const advertiseClientUrls = requiredUrls(read, 'advertise-client-urls');
  const listenClientHttpUrls = optionalBindUrls(read, 'listen-client-http-urls');
  const listenMetricsUrls = optionalBindUrls(read, 'listen-metrics-urls');
  const clientUrls = [...listenClientUrls, ...listenClientHttpUrls, ...listenMetricsUrls];
  return {
    name,
    dataDir,
    walDir: walDirOf(read, dataDir),
    clientTls: tlsOf(read, { prefix: '', urls: clientUrls, advertised: advertiseClientUrls, dataDir }),
    peerTls: tlsOf(read, { prefix: 'peer-', urls: listenPeerUrls, advertised: advertisePeerUrls, dataDir }),
    clusterToken: read.text('initial-cluster-token'),
    initialCluster,
    initialClusterState: clusterState(read.text('initial-cluster-state')),
    listenPeerUrls,
    advertisePeerUrls,
    listenClientUrls,
    advertiseClientUrls,
    listenClientHttpUrls,
    listenMetricsUrls,
    jsonGateway: read.bool('enable-grpc-gateway'),
    corsOrigins: corsOrigins(read),
    hostWhitelist: hostWhitelist(read),
    callsPerConnectionMax: callsMax(read),
    grpcKeepalive: keepaliveOf(read),
    reportedVersion: release(read.text('reported-version')),
    ...timing(read),
    preVote: read.bool('pre-vote'),
    snapshotCount: positive(read, 'snapshot-count'),
    catchUpEntries: read.atLeast('snapshot-catchup-entries', 0),
    quotaBytes: read.number('quota-backend-bytes'),
    ...partitions(read),
    routingRules: read.has('routing-rules') ? parseRules(read.text('routing-rules')).map(formatRule) : undefined,
    sequencerLease: read.bool('sequencer-lease'),
    gatherLeaders: read.bool('gather-leaders'),
    ...replicationFactor(read, initialCluster.length),
    zone: zoneOf(settings),
    region: read.text('region'),
    autoSplit: read.bool('auto-split'),
    replaceAfterMs: durationFlagMs('replace-after', read.text('replace-after')),
    upgradeFinishAfterMs: durationOrNeverMs('upgrade-finish-after', read.text('upgrade-finish-after')),
    strictReconfigCheck: read.bool('strict-reconfig-check'),
    ...(read.bool('enable-pprof') && { allowsAnonymousProfiles: true }),
    exposeTenantNames: read.bool('expose-tenant-names'),
    learnersMax: read.atLeast('max-learners', 1),
    maxTxnOps: read.atLeast('max-txn-ops', 1),
    maxRequestBytes: read.atLeast('max-request-bytes', 1),
    memoryBudgetBytes: memoryBudget(read),
    autoCompaction: autoCompaction(read),
    ...(read.bool('compact-before-quota') && { compactsBeforeQuota: true }),
    watchProgressIntervalMs: progressInterval(read),
    authToken: authToken(read.text('auth-token'), positive(read, 'auth-token-ttl'), read.warn),
    authProtectStatus: read.bool('auth-protect-status'),
    ...snapshotFormatOf(read.text('snapshot-format')),
    ...corruptionCheckOf(settings),
    leaseCheckpoints: flagOrGate(settings, 'experimental-enable-lease-checkpoint', 'LeaseCheckpoint'),
    auditFilter: auditFilter(read),
    encryption: encryptionOf(read),
    ...(read.bool('plaintext-copies') && { plaintextCopies: true }),
    forceNewCluster: read.bool('force-new-cluster'),
    ...forceBumpOf(read),
    unsafeNoFsync: read.bool('unsafe-no-fsync'),
  };
}

function replicationFactor(read: Reader, members: number): Pick<NodeConfig, 'replicationFactor'> {
  if (!read.has('replication-factor')) return {};
  const factor = read.atLeast('replication-factor', 1);
  const isBootstrap = read.text('initial-cluster-state') === 'new';
  if (isBootstrap && factor > members) {
    throw new ConfigError(
      `--replication-factor: ${factor} needs at least that many members, but --initial-cluster has ${members}`,
    );
  }
  return { replicationFactor: factor };
}

/** Reads a non-negative integer flag; 0 selects the default, as in etcd. */
const positive = (read: Reader, name: string): number => read.atLeast(name, 0) || Number(read.textOrDefault(name));

/** Reads a comma-separated allow list, in lower case. Returns undefined if it contains `*`, which allows everything. */
function allowList(read: Reader, name: string, normalize: (item: string) => string): string[] | undefined {
  const items = read
    .text(name)
    .toLowerCase()
    .split(',')
    .map((item) => item.trim())
    .filter((item) => item !== '');
  if (items.includes('*')) return undefined;
  for (const item of items) {
    if (item.includes('*')) read.warn(`--${name}: "${item}" matches nothing: patterns are not supported`);
    else if (name === 'cors' && !isOriginEntry(item)) {
      read.warn(`--cors: "${item}" matches nothing: write an origin, such as https://example.com:8443`);
    }
  }
  return items.map(normalize);
}

/** An empty list, as in etcd's sample file, selects the default. */
function corsOrigins(read: Reader): string[] {
  const origins = allowList(read, 'cors', (origin) => origin.replace(/\/$/, '')) ?? [ALL_PAGES];
  return origins.length === 0 ? [LOOPBACK_PAGES] : origins;
}

function hostWhitelist(read: Reader): string[] | undefined {
  const hosts = allowList(read, 'host-whitelist', (host) => whitelisted(read, host));
  return hosts?.length === 0 ? undefined : hosts;
}

function whitelisted(read: Reader, host: string): string {
  if (/\/|^[^:]*:\d+$|\]:/.test(host))
    read.warn(`--host-whitelist: "${host}" matches nothing: write it without scheme and port`);
  return host.replace(/^\[(.*)\]$/, '$1');
}

function requiredUrls(read: Reader, name: string): string[] {
  const urls = read.urls(name);
  if (urls.length === 0) throw new ConfigError(`--${name} needs at least one URL`);
  return urls;
}

/** Removes duplicate URLs. TCP URLs with port 0 are kept, because each gets its own port. */
const withoutRepeats = (urls: readonly string[]): string[] =>
  urls.filter((url, i) => urls.indexOf(url) === i || /^http.*:0$/.test(url));

function bindUrls(read: Reader, name: string): string[] {
  const urls = requiredUrls(read, name);
  checkBindUrls(name, urls);
  return withoutRepeats(urls);
}

function optionalBindUrls(read: Reader, name: string): string[] {
  const urls = read.urls(name);
  checkBindUrls(name, urls);
  return withoutRepeats(urls);
}

/** Returns the memory budget in bytes, or undefined (the default) if the flag is 0. */
function memoryBudget(read: Reader): number | undefined {
  const flag = 'memory-budget-bytes';
  return read.atLeast(flag, 0) === 0 ? undefined : read.atLeast(flag, limits.memoryBudgetBytesMin);
}

/** Returns the limit of concurrent streams, or undefined (unlimited) for 0 and for etcd's maximum value. */
function callsMax(read: Reader): number | undefined {
  const max = read.atLeast('max-concurrent-streams', 0);
  return max === 0 || max >= UINT32_MAX ? undefined : max;
}

function release(text: string): string {
  const [, minor] = /^3\.(\d+)\.\d+$/.exec(text) ?? [];
  if (Number(minor) >= MINOR_MIN) return text;
  throw new ConfigError(
    `--reported-version: "${text}" is not an etcd version of 3.${MINOR_MIN} or later, such as 3.5.24`,
  );
}

function timing(read: Reader): { heartbeatMs: number; electionMs: number } {
  const heartbeatMs = read.atLeast('heartbeat-interval', 1);
  const electionMs = read.atLeast('election-timeout', 1);
  if (5 * heartbeatMs > electionMs) {
    throw new ConfigError(
      `--election-timeout[${electionMs}ms] should be at least as 5 times as --heartbeat-interval[${heartbeatMs}ms]`,
    );
  }
  if (electionMs > ELECTION_MS_MAX) {
    throw new ConfigError(
      `--election-timeout[${electionMs}ms] is too long, and should be set less than ${ELECTION_MS_MAX}ms`,
    );
  }
  return { heartbeatMs, electionMs };
}

/** Without --partitions the result is 0: an existing cluster keeps its setting, and a new one uses the default. */
function partitions(read: Reader): Pick<NodeConfig, 'partitions' | 'grows'> {
  if (!read.has('partitions')) return { partitions: 0 };
  if (read.text('partitions').toLowerCase() === 'auto') return { partitions: 0, grows: true };
  return { partitions: read.atLeast('partitions', 1) };
}

function clusterState(text: string): 'new' | 'existing' {
  if (text === 'new' || text === 'existing') return text;
  throw new ConfigError(`--initial-cluster-state: unexpected state "${text}": write new or existing`);
}

function progressInterval(read: Reader): number {
  const name = 'watch-progress-notify-interval';
  const ms = durationFlagMs(name, read.text(name));
  if (ms === 0) return durationFlagMs(name, flagByName.get(name)?.default ?? '');
  if (ms < PROGRESS_INTERVAL_MS_MIN)
    read.warn(`--${name} is raised to the shortest interval, ${PROGRESS_INTERVAL_MS_MIN}ms`);
  return Math.max(ms, PROGRESS_INTERVAL_MS_MIN);
}

/**
 * The initial members of a member that already has data. Its bootstrap flags may be outdated, so invalid ones yield
 * this member alone instead of an error.
 */
function membersOnRestart(read: Reader, name: string, advertisePeerUrls: readonly string[]): InitialMember[] {
  try {
    return members(read, name, advertisePeerUrls);
  } catch {
    return [{ name, peerUrls: advertisePeerUrls }];
  }
}

/**
 * For a member that listens on 0.0.0.0, etcd replaces the default with the address of the machine's default route, and
 * starts only if --initial-cluster lists that. The member's entry there gives the same URL.
 */
function advertisedPeerUrls(read: Reader, name: string, [firstListenUrl = '']: readonly string[]): string[] {
  const flag = 'initial-advertise-peer-urls';
  const urls = requiredUrls(read, flag);
  if (urls.join() !== flagByName.get(flag)?.default || !firstListenUrl.includes('//0.0.0.0:')) return urls;
  const own = read
    .text('initial-cluster')
    .split(',')
    .map((pair) => pair.trim())
    .filter((pair) => pair.startsWith(`${name}=`))
    .map((pair) => pair.slice(name.length + 1));
  return own.length > 0 && own.every(isPeerUrl) ? parseUrls(flag, own.join()) : urls;
}

/** Parses --initial-cluster (`name=URL,name=URL`). A repeated name gives that member several URLs. */
function members(read: Reader, name: string, advertisePeerUrls: readonly string[]): InitialMember[] {
  // By default the cluster consists of this member alone. As in etcd, the same holds if the flag has its default value
  // but --name differs.
  const isLeftover = name !== 'default' && read.text('initial-cluster') === flagByName.get('initial-cluster')?.default;
  checkHosts('initial-advertise-peer-urls', advertisePeerUrls);
  if (!read.has('initial-cluster') || isLeftover) return [{ name, peerUrls: advertisePeerUrls }];
  const byName = new Map<string, string[]>();
  for (const part of read.text('initial-cluster').split(',')) {
    const pair = part.trim();
    if (pair === '') continue;
    const at = pair.indexOf('=');
    if (at <= 0) throw new ConfigError(`--initial-cluster: "${pair}" is not of the form name=URL`);
    const [url] = parseUrls('initial-cluster', pair.slice(at + 1));
    if (url === undefined) throw new ConfigError(`--initial-cluster: "${pair}" has no URL`);
    const member = pair.slice(0, at);
    byName.set(member, [...(byName.get(member) ?? []), url]);
  }
  const all = [...byName].map(([member, peerUrls]) => ({ name: member, peerUrls }));
  checkMembers(all, name, advertisePeerUrls);
  return all;
}

function checkMembers(all: readonly InitialMember[], name: string, advertised: readonly string[]): void {
  const urls = all.flatMap((member) => member.peerUrls);
  checkHosts('initial-cluster', urls);
  const twice = urls.find((url, i) => urls.indexOf(url) !== i);
  if (twice !== undefined) throw new ConfigError(`--initial-cluster has the URL ${twice} twice`);
  const own = all.find((member) => member.name === name);
  if (own === undefined) {
    throw new ConfigError(
      `couldn't find local name "${name}" in the initial cluster configuration: add ${name}=<peer URL> to --initial-cluster, or correct --name`,
    );
  }
  checkOwnUrls({ name, initialCluster: all, advertisePeerUrls: advertised });
}

function autoCompaction(read: Reader): AutoCompaction {
  const mode = read.textOrDefault('auto-compaction-mode');
  const retention = read.textOrDefault('auto-compaction-retention');
  if (mode !== 'periodic' && mode !== 'revision') {
    throw new ConfigError(`--auto-compaction-mode: unknown mode "${mode}": write periodic or revision`);
  }
  if (/^\d+$/.test(retention)) {
    const count = Number(retention);
    if (count === 0) return { mode: 'off' };
    return mode === 'revision' ? { mode, retention: count } : { mode, retentionMs: count * HOUR_MS };
  }
  const retentionMs = durationFlagMs('auto-compaction-retention', retention);
  if (mode === 'revision') {
    // etcd reads the duration's nanoseconds as a number of revisions, and so never compacts.
    read.warn(
      `--auto-compaction-retention: "${retention}" is not a number of revisions, so history is never compacted: write a number, or --auto-compaction-mode=periodic`,
    );
    return { mode: 'off' };
  }
  return retentionMs > 0 ? { mode, retentionMs } : { mode: 'off' };
}

function auditFilter(read: Reader): string {
  const text = read.text('audit-log-filter');
  new AuditFilter(text);
  return text;
}

/** Returns the settings of the audit log, or undefined if it is disabled. */
export function toAuditSettings(
  settings: Settings,
): Pick<RotatingFileOptions, 'path' | 'bytesMax' | 'formerMax'> | undefined {
  const read = new Reader(settings);
  const path = read.text('audit-log');
  if (path === '') return undefined;
  const bytesMax = read.atLeast('audit-log-max-size', 1) * MIB;
  return { path, bytesMax, formerMax: read.atLeast('audit-log-max-files', 0) };
}

/** Returns warnings about TLS and encryption settings that leave the member exposed. */
export function securityWarnings(settings: Settings, config: NodeConfig): string[] {
  const read = new Reader(settings);
  const { dataDir, listenPeerUrls, listenClientUrls } = config;
  const ports = [
    { prefix: '', urls: listenClientUrls },
    { prefix: 'peer-', urls: listenPeerUrls },
  ] as const;
  const open = listenPeerUrls.filter(
    (url) => socketPathOf(url) === undefined && (!isSecure(url) || !requiresPeerCertificates(config)),
  );
  const danger = `until authentication is enabled, anyone who can reach ${open.join(', ')} can read and change everything: give members certificates (--peer-cert-file, --peer-trusted-ca-file), or restrict network access to members`;
  const unserved = listenClientUrls.every(isSecure)
    ? config.advertiseClientUrls.filter((url) => url.startsWith('http:'))
    : [];
  const plain = unserved.map(
    (url) => `--advertise-client-urls: ${url} uses http, but clients are served only with TLS: write https://`,
  );
  const unchecked = ports.flatMap(({ prefix, urls }) =>
    urls
      .filter((url) => url.startsWith('unix:') && read.bool(`${prefix}client-cert-auth`))
      .map(
        (url) =>
          `--${prefix}client-cert-auth is ignored for ${url}: only the permissions of the socket file restrict access`,
      ),
  );
  const key = encryptionWarnings(read, dataDir);
  return [
    ...ports.flatMap((port) => tlsWarnings(read, port)),
    ...plain,
    ...unchecked,
    ...key,
    // With a root password, the peer port demands a proof from the start.
    ...(open.length > 0 && read.text('auth-root-password-file') === '' ? [danger] : []),
  ];
}

export const requiresPeerCertificates = ({ peerTls }: NodeConfig): boolean =>
  peerTls?.clientCertAuth === true || peerTls?.trustedCaFile !== undefined;

/** Returns the logging settings. Throws ConfigError. */
export function toLogSettings(settings: Settings, warn = noWarnings): LogSettings {
  const read = new Reader(settings);
  const given = read.textOrDefault('log-level').toLowerCase();
  const level = LOG_LEVEL_ALIASES.get(given) ?? given;
  if (!(LOG_LEVELS as readonly string[]).includes(level)) {
    throw new ConfigError(`--log-level: unknown level "${level}": write one of ${LOG_LEVELS.join(', ')}`);
  }
  const format = read.textOrDefault('log-format');
  if (format !== 'json' && format !== 'console') {
    throw new ConfigError(`--log-format: unknown format "${format}": write json or console`);
  }
  const outputs = parseLogOutputs(read.text('log-outputs'));
  const rotates = read.bool('enable-log-rotation');
  if (rotates && outputs.every((output) => typeof output === 'string')) {
    warn('--enable-log-rotation is ignored: --log-outputs names no file');
  }
  const rotation = rotates ? parseLogRotation(read.text('log-rotation-config-json'), warn) : undefined;
  return { level: level as LogLevel, outputs, rotation, format };
}

function forceBumpOf(read: Reader): Pick<NodeConfig, 'forceBumpRevision'> {
  if (read.text('force-new-cluster-bump-revision').toLowerCase() === 'auto') return {};
  const bump = read.atLeast('force-new-cluster-bump-revision', 0);
  if (bump > 2 ** 50) throw new ConfigError('--force-new-cluster-bump-revision is too large: the maximum is 2^50');
  return { forceBumpRevision: bump };
}
