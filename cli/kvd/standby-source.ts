// Connects a standby to the cluster that --standby-of names, and a primary to its standby.

import type { ChangeSource } from '../../src/backup/changes/source.js';
import { checkMayStoreEncrypted } from '../../src/backup/copy-key.js';
import type { StandbySource } from '../../src/backup/standby/follower.js';
import type { ConnectionOptions } from '../../src/client/connection/options.js';
import { isSecure, type NodeConfig } from '../../src/config.js';
import { spoolIn } from '../../src/data-directory/spool-folder.js';
import { ConfigError } from '../../src/errors.js';
import { TrustWatch } from '../../src/net/tls/trust-watch.js';
import { POLL_MS } from '../../src/net/tls/watched-file.js';
import { every } from '../../src/runtime/intervals.js';
import { readUserFileAsync, type UserFile } from '../../src/runtime/user-file.js';
import type { Settings } from './settings.js';
import { parseUrls } from './urls.js';

const TLS_FLAGS = ['standby-trusted-ca-file', 'standby-cert-file', 'standby-key-file'];
const PAIRS = [
  ['standby-cert-file', 'standby-key-file'],
  ['standby-user', 'standby-password-file'],
] as const;

/** Returns undefined without --standby-of. Throws ConfigError for invalid or conflicting settings. */
export function standbySourceOf(settings: Settings, config: NodeConfig): StandbySource | undefined {
  const has = (name: string): boolean => (settings.get(name) ?? '') !== '';
  const urls = parseUrls('standby-of', settings.get('standby-of') ?? '');
  for (const [a, b] of PAIRS) if (has(a) !== has(b)) throw new ConfigError(`--${a} and --${b} must be given together`);
  if (urls.length === 0) return undefined;
  const tlsFlag = TLS_FLAGS.find(has);
  if (tlsFlag !== undefined && !urls.every(isSecure))
    throw new ConfigError(`--${tlsFlag} requires https:// URLs in --standby-of`);
  const own = urls.find((url) => config.advertiseClientUrls.includes(url));
  if (own !== undefined) throw new ConfigError(`--standby-of: ${own} is this member's own URL`);
  if (config.partitions > 1 && config.grows !== true)
    throw new ConfigError(
      '--standby-of requires --partitions auto or 1: with auto, a standby takes the partitions of its source',
    );
  if (config.routingRules !== undefined)
    throw new ConfigError("--standby-of conflicts with --routing-rules: a standby copies its source's rules");
  return clusterAt(settings, config, urls);
}

/** Reaches another cluster with the credentials of the --standby-* flags. */
export function clusterAt(settings: Settings, config: NodeConfig, urls: readonly string[]): StandbySource {
  const onEncrypted = (): void => checkMayStoreEncrypted(config);
  return {
    urls,
    open: async (signal) => {
      const caFile = settings.get('standby-trusted-ca-file');
      const trusted = caFile ? new TrustWatch(caFile) : undefined;
      const options = await connectionOptions(settings, urls);
      const { detectServer, etcdSource } = await import('../../src/remote-cluster/etcd-source.js');
      const source =
        (await detectServer(options, signal)) === 'etcd'
          ? etcdSource(options, spoolIn(config.dataDir))
          : (await import('../../src/remote-cluster/remote-source.js')).remoteSource(options, undefined, {
              onEncrypted,
            });
      const ca = typeof options.tls === 'object' ? options.tls.ca : undefined;
      return trusted === undefined || ca === undefined ? source : untilDistrusted(source, trusted, ca);
    },
    control: async (clusterId) => {
      const { sourceControl } = await import('../../src/remote-cluster/source-control.js');
      return sourceControl(await connectionOptions(settings, urls), clusterId);
    },
  };
}

/** Closes the source when a CA is removed. The standby then connects again, with the current files. */
export function untilDistrusted(
  source: ChangeSource,
  trusted: Pick<TrustWatch, 'hasLostCaOf'>,
  ca: string | Uint8Array,
): Required<ChangeSource> {
  const watching = every(POLL_MS, () => {
    if (trusted.hasLostCaOf(ca)) void source.close();
  });
  return {
    status: source.status.bind(source),
    base: source.base.bind(source),
    follow: source.follow.bind(source),
    noteCopied: async (...args) => source.noteCopied?.(...args),
    close: () => {
      watching.cancel();
      return source.close();
    },
  };
}

/** The files are read for each connection, so they can be replaced. */
async function connectionOptions(settings: Settings, urls: readonly string[]): Promise<ConnectionOptions> {
  // The other cluster chooses its URLs, and must not make this one send its password without TLS.
  const source = parseUrls('standby-of', settings.get('standby-of') ?? '');
  const logsInWithTls = Boolean(settings.get('standby-user')) && source.length > 0 && source.every(isSecure);
  const tlsFlag = TLS_FLAGS.find((name) => settings.get(name)) ?? (logsInWithTls ? 'standby-user' : undefined);
  const endpoints = tlsFlag === undefined ? urls : urls.filter(isSecure);
  if (endpoints.length < urls.length && endpoints.length === 0)
    throw new ConfigError(`--${tlsFlag} requires https:// URLs, but the other cluster has only ${urls.join()}`);
  const read = async (name: string): Promise<UserFile | undefined> => {
    const path = settings.get(name) ?? '';
    return path === '' ? undefined : readUserFileAsync(`--${name}`, path);
  };
  const [ca, cert, key] = await Promise.all(TLS_FLAGS.map(async (name) => (await read(name))?.bytes));
  const password = (await read('standby-password-file'))?.firstLine();
  const tls = { ...(ca !== undefined && { ca }), ...(cert !== undefined && key !== undefined && { cert, key }) };
  return {
    endpoints,
    pipelining: false,
    routing: false,
    ...(Object.keys(tls).length > 0 && { tls }),
    ...(password !== undefined && { credentials: { username: settings.get('standby-user') ?? '', password } }),
  };
}
