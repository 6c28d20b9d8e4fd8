// What etcdctl's flags and variables for a connection mean. kvctl and `Client.fromEnv` share these rules.

import type { TlsOptions } from '../base/environment.js';
import type { Credentials } from './credentials.js';

/** In the order of precedence. An empty variable counts as unset. */
export const VARIABLE_PREFIXES = ['KVCTL', 'ETCDCTL'] as const;

export const variableOf = (prefix: string, flag: string): string =>
  `${prefix}_${flag.toUpperCase().replaceAll('-', '_')}`;

/** Reads the spellings of strconv.ParseBool. Returns undefined for any other text. */
export function boolOf(text: string): boolean | undefined {
  if (['1', 't', 'T', 'TRUE', 'true', 'True'].includes(text)) return true;
  return ['0', 'f', 'F', 'FALSE', 'false', 'False'].includes(text) ? false : undefined;
}

/** Returns the endpoints without what etcdctl ignores: quotes, surrounding spaces, empty items and the path of a URL. */
export const cleanEndpoints = (items: readonly string[]): string[] =>
  items
    .map((item) =>
      item
        .replace(/^"(.*)"$/s, '$1')
        .replace(/^[\t-\r ]+|[\t-\r ]+$/g, '')
        .replace(/^https?(?=:\/\/)/i, (scheme) => scheme.toLowerCase())
        .replace(/^(https?:\/\/[^/]+)\/.+/s, '$1')
        .replace(/^(https?:\/\/)?(?=:\d+\/?$)/, '$1localhost'),
    )
    .filter((item) => item !== '');

/** A path is empty if its flag is not set. */
interface TlsFlags {
  readonly cacert: string;
  readonly cert: string;
  readonly key: string;
  readonly insecureSkipTlsVerify: boolean;
  readonly insecureTransport: boolean;
}

/**
 * Returns undefined if no flag enables TLS; then only `https://` endpoints use it. As in etcdctl,
 * --insecure-skip-tls-verify alone does not enable TLS.
 */
export function tlsOf(
  flags: TlsFlags,
  endpoints: readonly string[],
  read: (flag: string, path: string) => Uint8Array,
): TlsOptions | undefined {
  const { cacert, cert, key, insecureSkipTlsVerify, insecureTransport } = flags;
  const isSkipped = insecureSkipTlsVerify && endpoints.some((endpoint) => /^(?:https|unixs):/.test(endpoint));
  const isWanted = [cacert, cert, key].some((file) => file !== '') || !insecureTransport || isSkipped;
  if (!isWanted) return undefined;
  return {
    ...(cacert !== '' && { ca: read('cacert', cacert) }),
    ...(cert !== '' && { cert: read('cert', cert) }),
    ...(key !== '' && { key: read('key', key) }),
    insecureSkipVerify: insecureSkipTlsVerify,
  };
}

/** Without `password`, `user` is NAME:PASSWORD. Returns undefined if neither has a password. */
export function credentialsOf(user: string, password: string): Credentials | undefined {
  if (password !== '') return { username: user, password };
  const colon = user.indexOf(':');
  return colon < 0 ? undefined : { username: user.slice(0, colon), password: user.slice(colon + 1) };
}
