// The flags that close the members of a local cluster to the web pages of other sites.

import { ConfigError } from '../../../../../src/errors.js';
import { isOriginEntry, LOOPBACK_PAGES, PRIVATE_HOSTS } from '../../../../../src/server/local-pages.js';

/** What a local cluster allows in addition to pages on loopback and private host names. */
export interface AllowedPages {
  readonly cors?: readonly string[];
  readonly hostWhitelist?: readonly string[];
}

/** Throws ConfigError for an entry that would match nothing. */
export function checkAllowedPages({ cors = [], hostWhitelist = [] }: AllowedPages): void {
  const origin = cors.find((entry) => !isOriginEntry(entry));
  if (origin !== undefined)
    throw new ConfigError(`--cors: "${origin}" is not an origin, such as https://example.com:8443, or * for all`);
  const host = hostWhitelist.find((entry) => !/^(\*|[\w.-]+)$/.test(entry));
  if (host !== undefined)
    throw new ConfigError(`--host-whitelist: "${host}" is not a name without scheme and port, or * for all`);
}

/** The flags would hide kvd's variables, so they include the variables' entries. */
export function pageFlags({ cors = [], hostWhitelist = [] }: AllowedPages = {}, env: NodeJS.ProcessEnv = {}): string[] {
  const list = (...entries: (string | undefined)[]): string => entries.filter(Boolean).join(',');
  return [
    `--cors=${list(LOOPBACK_PAGES, ...cors, env['ETCD_CORS'])}`,
    `--host-whitelist=${list(PRIVATE_HOSTS, ...hostWhitelist, env['ETCD_HOST_WHITELIST'])}`,
  ];
}
