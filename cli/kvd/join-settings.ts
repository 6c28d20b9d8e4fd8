// Converts the flags of automatic membership and DNS discovery to settings.

import { hasValidHost, isSecure, type NodeConfig } from '../../src/config.js';
import { ConfigError } from '../../src/errors.js';
import { type JoinSettings, ordinalOf, type Seeds } from '../../src/membership/automatic/settings.js';
import { type Dns, resolveSeeds, SYSTEM_DNS, srvPeerUrls } from '../../src/net/peer/seeds.js';
import type { Logger } from '../../src/runtime/ports.js';
import { readUserFile } from '../../src/runtime/user-file.js';
import { requiresPeerCertificates, toNodeConfig } from './config.js';
import { durationFlagMs } from './duration.js';
import { flagByName } from './flags.js';
import { checkResolvedOwnUrls } from './own-urls.js';
import type { Settings } from './settings.js';
import { parseUrls } from './urls.js';

const TOKEN_CHARACTERS_MIN = 16;
const TOKENS_MAX = 8;
const MEMBERS_MAX = 255;
/** Anyone who reaches the peer port causes a look at the tokens, so they are cached for this long. */
const TOKENS_CACHE_MS = 1_000;

const textIn = (settings: Settings, flag: string): string => settings.get(flag) ?? '';
const AUTOMATIC_FLAGS = ['join', 'join-token-file', 'bootstrap-expect', 'cluster-size-file'];
const automaticFlagIn = (settings: Settings): string | undefined =>
  AUTOMATIC_FLAGS.find((flag) => textIn(settings, flag) !== '');

const srvUrlsOf = (settings: Settings, dns: Dns): Promise<string[]> =>
  srvPeerUrls(textIn(settings, 'discovery-srv'), textIn(settings, 'discovery-srv-name'), dns);

/**
 * Returns the settings with the --initial-cluster flags that --join or --discovery-srv stand for. Rejects with
 * ConfigError.
 */
export async function withInitialCluster(
  settings: Settings,
  hasData: (dataDir: string) => boolean,
  dns = SYSTEM_DNS,
): Promise<Settings> {
  const automatic = automaticFlagIn(settings);
  const source = ['join', 'discovery-srv'].find((flag) => textIn(settings, flag) !== '');
  if (source === undefined) {
    if (automatic !== undefined) throw new ConfigError(`--${automatic} needs --join or --discovery-srv`);
    return settings;
  }
  if (!['', flagByName.get('initial-cluster')?.default].includes(textIn(settings, 'initial-cluster')))
    throw new ConfigError(`--${source} conflicts with --initial-cluster: remove one of them`);
  const alone = new Map([...settings, ['initial-cluster-state', 'existing']]);
  alone.delete('initial-cluster');
  if (automatic !== undefined) return alone;
  const config = toNodeConfig(alone, hasData);
  // As in etcd, the records matter only at the first start.
  if (hasData(config.dataDir)) return alone;
  return new Map([...settings, ['initial-cluster', await initialClusterInDns(settings, config, dns)]]);
}

/** Each SRV record is a member. This member's is the one whose host shares an address with an advertised URL. */
async function initialClusterInDns(
  settings: Settings,
  { name, advertisePeerUrls }: NodeConfig,
  dns: Dns,
): Promise<string> {
  const urls = await srvUrlsOf(settings, dns).catch((error: Error) => {
    throw new ConfigError(`--discovery-srv: ${error.message}`);
  });
  const resolver = { addressesOf: dns.addressesOf, timeoutMs: 0, retryMs: 0 };
  const matches = (url: string, own: string): Promise<boolean> =>
    checkResolvedOwnUrls(
      { name, initialCluster: [{ name, peerUrls: [url] }], advertisePeerUrls: [own] },
      resolver,
    ).then(
      () => true,
      () => false,
    );
  const isOwn = await Promise.all(
    urls.map(async (url) => (await Promise.all(advertisePeerUrls.map((own) => matches(url, own)))).includes(true)),
  );
  if (!isOwn.includes(true)) {
    throw new ConfigError(
      `--discovery-srv: none of ${urls.join(', ')} is this member: add an SRV record for ${advertisePeerUrls.join(',')}, or correct --initial-advertise-peer-urls`,
    );
  }
  return urls.map((url, i) => `${isOwn[i] ? name : `${name}-peer${i}`}=${url}`).join(',');
}

/**
 * Returns a function that reads the file of `flag` again, and keeps the last valid contents. Throws ConfigError if the
 * file is unusable now.
 */
function watchedFile<T>(
  flag: string,
  path: string,
  parse: (text: string) => T,
  logger: Pick<Logger, 'warn'>,
  cacheMs = 0,
): () => T {
  const read = (): T => {
    const file = readUserFile(`--${flag}`, path);
    const text = file.text();
    try {
      return parse(text);
    } catch (error) {
      return file.fail((error as Error).message);
    }
  };
  let value = read();
  let readMs = performance.now();
  let problem = '';
  return () => {
    if (performance.now() - readMs < cacheMs) return value;
    readMs = performance.now();
    try {
      value = read();
      problem = '';
    } catch (error) {
      const { message } = error as Error;
      if (message !== problem)
        logger.warn(
          { error: message },
          'cannot reload --join-token-file or --cluster-size-file; keeping the previous contents',
        );
      problem = message;
    }
    return value;
  };
}

function parseTokens(text: string): string[] {
  const tokens = text.split('\n').flatMap((line) => line.trim() || []);
  if (tokens.length > 0 && tokens.length <= TOKENS_MAX && tokens.every(({ length }) => length >= TOKEN_CHARACTERS_MIN))
    return tokens;
  throw new Error(
    `expected 1 to ${TOKENS_MAX} lines of at least ${TOKEN_CHARACTERS_MIN} characters: create a token with "openssl rand -hex 32"`,
  );
}

function parseSize(text: string): number {
  const size = /^\s*\d+\s*$/.test(text) ? Number(text) : 0;
  if (size < 1 || size > MEMBERS_MAX) throw new Error(`expected one number from 1 to ${MEMBERS_MAX}`);
  return size;
}

function bootstrapExpectOf(settings: Settings): number | undefined {
  const text = textIn(settings, 'bootstrap-expect');
  if (text === '') return undefined;
  if (Number(text) >= 0 && Number(text) <= MEMBERS_MAX) return Number(text);
  throw new ConfigError(`--bootstrap-expect: ${text} is not a number from 0 to ${MEMBERS_MAX}`);
}

function seedsOf(settings: Settings, { listenPeerUrls }: NodeConfig, dns: Dns): () => Promise<Seeds> {
  const given = parseUrls('join', textIn(settings, 'join'));
  const hasSrv = textIn(settings, 'discovery-srv') !== '';
  if (given.length === 0 && !hasSrv) throw new ConfigError('--join needs at least one URL');
  const invalid = given.find((url) => !hasValidHost(url));
  if (invalid !== undefined) throw new ConfigError(`--join: not a URL, write http://HOST:PORT: ${invalid}`);
  const family = listenPeerUrls.every((url) => url.includes('[')) ? 6 : 4;
  return async () => {
    try {
      return await resolveSeeds([...given, ...(hasSrv ? await srvUrlsOf(settings, dns) : [])], family, dns);
    } catch (error) {
      return { ...(await resolveSeeds(given, family, dns)), problem: `--discovery-srv: ${(error as Error).message}` };
    }
  };
}

/** Returns undefined without automatic membership. Throws ConfigError. */
export function joinSettingsOf(
  settings: Settings,
  config: NodeConfig,
  logger: Pick<Logger, 'warn'>,
  dns = SYSTEM_DNS,
): JoinSettings | undefined {
  if (automaticFlagIn(settings) === undefined) return undefined;
  const [tokenFile, sizeFile] = [textIn(settings, 'join-token-file'), textIn(settings, 'cluster-size-file')];
  const seeds = seedsOf(settings, config, dns);
  const verifiesPeers =
    [...config.listenPeerUrls, ...parseUrls('join', textIn(settings, 'join'))].every(isSecure) &&
    requiresPeerCertificates(config) &&
    config.peerTls?.selfMade === undefined;
  if (tokenFile === '' && !verifiesPeers) {
    throw new ConfigError(
      'automatic membership needs --join-token-file, or https peer URLs with --peer-cert-file and --peer-trusted-ca-file: otherwise any node could join',
    );
  }
  if (sizeFile !== '' && ordinalOf(config.name) === undefined)
    throw new ConfigError(`--cluster-size-file needs a --name that ends in an ordinal, such as ${config.name}-0`);
  const leaveTimeout = textIn(settings, 'leave-timeout') || (flagByName.get('leave-timeout')?.default ?? '');
  return {
    seeds,
    tokens:
      tokenFile === '' ? () => [] : watchedFile('join-token-file', tokenFile, parseTokens, logger, TOKENS_CACHE_MS),
    size: sizeFile === '' ? undefined : watchedFile('cluster-size-file', sizeFile, parseSize, logger),
    bootstrapExpect: bootstrapExpectOf(settings),
    leaveTimeoutMs: durationFlagMs('leave-timeout', leaveTimeout),
  };
}
