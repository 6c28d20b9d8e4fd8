// Parses etcd's TLS flags: one set for client listeners, and the same set with the prefix `peer-` for connections
// between members.

import { join } from 'node:path';
import { getCiphers } from 'node:tls';
import {
  addressOf,
  hostAndPort,
  hostOf,
  isSecure,
  socketHostOf,
  socketPathOf,
  type TlsConfig,
  type TlsVersion,
} from '../../src/config.js';
import { ConfigError } from '../../src/errors.js';

/** The part of a settings reader that is used here. */
export interface Reader {
  text(name: string): string;
  bool(name: string): boolean;
  atLeast(name: string, least: number): number;
}

/** A certificate's dates end with the year 9999. */
const VALIDITY_YEARS_MAX = 7_000;
const VERSIONS: Readonly<Record<string, TlsVersion>> = { 'TLS1.2': 'TLSv1.2', 'TLS1.3': 'TLSv1.3' };

function version(read: Reader, flag: string): TlsVersion | undefined {
  const text = read.text(flag);
  if (text === '') return undefined;
  const found = Object.hasOwn(VERSIONS, text) ? VERSIONS[text] : undefined;
  if (found === undefined) throw new ConfigError(`--${flag}: unexpected TLS version "${text}": write TLS1.2 or TLS1.3`);
  return found;
}

/**
 * Converts a cipher suite name to OpenSSL's: `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256` to `ECDHE-RSA-AES128-GCM-SHA256`.
 */
function openSslName(name: string): string {
  // TLS 1.3 suites have the same name in OpenSSL.
  if (!name.includes('_WITH_')) return name;
  return name
    .replace(/^TLS_/, '')
    .replace(/^RSA_WITH_|_WITH_/, (with_) => (with_ === '_WITH_' ? '-' : ''))
    .replace(/AES_(\d+)/, 'AES$1')
    .replace(/_CBC_/, '_')
    .replace(/(CHACHA20_POLY1305)_SHA256$/, '$1')
    .replaceAll('_', '-');
}

function ciphers(read: Reader): readonly string[] | undefined {
  const names = read
    .text('cipher-suites')
    .split(',')
    .filter((name) => name !== '');
  if (names.length === 0) return undefined;
  if (version(read, 'tls-min-version') === 'TLSv1.3') {
    throw new ConfigError(
      '--cipher-suites: TLS 1.3 cipher suites are not configurable: remove this flag, or allow TLS1.2',
    );
  }
  const known = new Set(getCiphers());
  return names.map((name) => {
    const found = openSslName(name);
    if (known.has(found.toLowerCase())) return found.toUpperCase();
    throw new ConfigError(
      `--cipher-suites: unexpected TLS cipher suite "${name}": use a name such as TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384`,
    );
  });
}

const list = (text: string): readonly string[] =>
  text
    .split(',')
    .map((part) => part.trim())
    .filter((part) => part !== '');
const given = (text: string): string | undefined => (text === '' ? undefined : text);

/** Throws ConfigError for a malformed host. */
function hostIn(url: string): string {
  const path = socketPathOf(url);
  return path === undefined ? hostOf(hostAndPort(addressOf(url))) : socketHostOf(path);
}

/** The listeners that share one certificate: those for clients, or those for peers. */
export interface Port {
  /** Prefix of the listeners' TLS flags. */
  readonly prefix: '' | 'peer-';
  readonly urls: readonly string[];
  /** The URLs advertised to clients or peers. */
  readonly advertised: readonly string[];
  readonly dataDir: string;
}

function pair(read: Reader, cert: string, key: string): readonly [string, string] | undefined {
  const [certFile, keyFile] = [read.text(cert), read.text(key)];
  if (certFile === '' && keyFile === '') return undefined;
  if (certFile === '') throw new ConfigError(`--${key} needs --${cert}, too`);
  if (keyFile === '') throw new ConfigError(`--${cert} needs --${key}, too`);
  return [certFile, keyFile];
}

/** Returns undefined if no certificate is configured and auto-TLS is off. Throws ConfigError for conflicting flags. */
export function tlsOf(read: Reader, { prefix, urls, advertised, dataDir }: Port): TlsConfig | undefined {
  const files = pair(read, `${prefix}cert-file`, `${prefix}key-file`);
  const own = prefix === '' ? undefined : pair(read, 'peer-client-cert-file', 'peer-client-key-file');
  const [minVersion, maxVersion] = [version(read, 'tls-min-version'), version(read, 'tls-max-version')];
  if (minVersion === 'TLSv1.3' && maxVersion === 'TLSv1.2') {
    throw new ConfigError('--tls-min-version (TLS1.3) is greater than --tls-max-version (TLS1.2)');
  }
  const suites = ciphers(read);
  const common = {
    ...(minVersion !== undefined && { minVersion }),
    ...(maxVersion !== undefined && { maxVersion }),
    ...(suites !== undefined && { ciphers: suites }),
  };
  const trustedCaFile = given(read.text(`${prefix}trusted-ca-file`));
  const clientCertAuth = read.bool(`${prefix}client-cert-auth`);
  if (files === undefined) {
    const secure = urls.find(isSecure);
    if (!read.bool(`${prefix}auto-tls`)) {
      if (secure === undefined) return undefined;
      throw new ConfigError(
        `cannot listen on ${secure}: there is no certificate: give --${prefix}cert-file and --${prefix}key-file`,
      );
    }
    if (clientCertAuth || trustedCaFile !== undefined) {
      throw new ConfigError(
        `--${prefix}auto-tls: client certificates can be required only if the server has a certificate from a CA: give --${prefix}cert-file and --${prefix}key-file`,
      );
    }
    const folder = join(dataDir, 'fixtures', prefix === '' ? 'client' : 'peer');
    const selfMade = {
      hosts: [...new Set(urls.map(hostIn))],
      years: Math.min(read.atLeast('self-signed-cert-validity', 1), VALIDITY_YEARS_MAX),
    };
    return { ...common, certFile: join(folder, 'cert.pem'), keyFile: join(folder, 'key.pem'), selfMade };
  }
  const [certFile, keyFile] = files;
  const allowedCommonNames = list(read.text(prefix === '' ? 'client-cert-allowed-cn' : 'peer-cert-allowed-cn'));
  const allowedHosts = list(read.text(prefix === '' ? 'client-cert-allowed-hostname' : 'peer-cert-allowed-hostname'));
  if (allowedCommonNames.length > 0 && allowedHosts.length > 0) {
    const flag = `--${prefix || 'client-'}cert-allowed`;
    throw new ConfigError(`${flag}-cn and ${flag}-hostname are mutually exclusive: give one`);
  }
  const crlFile = given(read.text(prefix === '' ? 'client-crl-file' : 'peer-crl-file'));
  return {
    ...common,
    certFile,
    keyFile,
    ownHosts: [...new Set(advertised.filter((url) => url.startsWith('https:')).map(hostIn))],
    clientCertAuth,
    allowedCommonNames,
    allowedHosts,
    checksOrigin: prefix === 'peer-' && !read.bool('peer-skip-client-san-verification'),
    ...(own !== undefined && { clientCertFile: own[0], clientKeyFile: own[1] }),
    ...(trustedCaFile !== undefined && { trustedCaFile }),
    ...(crlFile !== undefined && { crlFile }),
  };
}

/** Returns warnings about the URLs that TLS flags do not cover. A flag that covers no URL stops the start instead. */
export function tlsWarnings(read: Reader, { prefix, urls }: Pick<Port, 'prefix' | 'urls'>): string[] {
  const plain = urls.filter((url) => url.startsWith('http:'));
  const hasFiles = read.text(`${prefix}cert-file`) !== '';
  const warnings: string[] = [];
  if (hasFiles && read.bool(`${prefix}auto-tls`))
    warnings.push(`--${prefix}auto-tls is ignored, because certificate files are given`);
  for (const url of plain) {
    if (hasFiles) warnings.push(`${url} is not encrypted, although certificates are configured: write https://`);
    if (read.bool(`${prefix}client-cert-auth`))
      warnings.push(`--${prefix}client-cert-auth is ignored for ${url}, which is not encrypted: write https://`);
  }
  return warnings;
}
