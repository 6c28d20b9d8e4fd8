// URLs on the command line, checked as etcd checks them.

import { isIP } from 'node:net';
import { hasValidHost, hostOf, socketPathOf } from '../../src/config.js';
import { ConfigError } from '../../src/errors.js';

/** Splits a comma-separated list and validates each URL. Empty text gives an empty list. */
export function parseUrls(flag: string, text: string): string[] {
  const urls = text
    .split(',')
    .map((url) => url.trim())
    .filter((url) => url !== '');
  return urls.map((url) => checkUrl(flag, url));
}

/** Returns the URL as `http://host:port`, `https://host:port`, `unix://path` or `unixs://path`. Throws ConfigError naming `flag`. */
export function checkUrl(flag: string, text: string): string {
  const fail = (what: string): never => {
    throw new ConfigError(`--${flag}: ${what}: ${text}`);
  };
  // etcd's forms are unix://relative, unix:///absolute and unix:/absolute.
  const [, unix, path = ''] = /^(unixs?):(?:\/\/|(?=\/))(.*)$/is.exec(text) ?? [];
  if (unix !== undefined) {
    if (!/^[^\0]*[^\0/]$/.test(path)) return fail('URL does not name a socket file, write unix:///PATH');
    return `${unix.toLowerCase()}://${path}`;
  }
  const match = /^([A-Za-z][A-Za-z0-9+.-]*):\/\/([^/?#]*)(.*)$/s.exec(text);
  if (match === null) return fail('not a URL, write http://HOST:PORT');
  const [, written = '', host = '', rest = ''] = match;
  const scheme = written.toLowerCase();
  if (scheme !== 'http' && scheme !== 'https') return fail('URL scheme must be http, https, unix, or unixs');
  const port = /:(\d{1,5})$/.exec(host)?.[1];
  if (port === undefined || Number(port) > 65_535) return fail('URL address does not have the form "host:port"');
  if (rest !== '' && rest !== '/') return fail('URL must not contain a path');
  if (hostOf(host) === '') return fail('URL has no host, write an IP address (0.0.0.0 for all)');
  return `${scheme}://${host}`;
}

/** Whether `checkUrl` accepts the text, and a peer could dial it. */
export function isPeerUrl(text: string): boolean {
  try {
    return hasValidHost(checkUrl('', text));
  } catch {
    return false;
  }
}

/** Throws ConfigError if a host can be neither a name nor an IP address. */
export function checkHosts(flag: string, urls: readonly string[]): void {
  const invalid = urls.find((url) => !hasValidHost(url));
  if (invalid !== undefined) throw new ConfigError(`--${flag}: invalid host in URL: ${invalid}`);
}

/**
 * Throws ConfigError unless each host is an IP address or `localhost`. Other names may resolve to several addresses or
 * to another machine.
 */
export function checkBindUrls(flag: string, urls: readonly string[]): void {
  for (const url of urls) {
    if (socketPathOf(url) !== undefined) continue;
    const host = hostOf(url.replace(/^https?:\/\//, ''));
    if (host !== 'localhost' && isIP(host) === 0) {
      throw new ConfigError(`--${flag}: expected IP in URL for binding (${url})`);
    }
  }
  checkHosts(flag, urls);
}
