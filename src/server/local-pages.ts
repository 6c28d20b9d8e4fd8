// The entries of --cors and --host-whitelist, and the host names that they stand for.

import type { NodeConfig } from '../config.js';

/** In --cors, this entry allows the pages on loopback. It is the default. */
export const LOOPBACK_PAGES = 'loopback';
export const ALL_PAGES = '*';
/** In --host-whitelist, this entry accepts every host that no public site can have. */
export const PRIVATE_HOSTS = 'private';

/** The settings of a local cluster that also allows the pages of `origins`. */
export function localPagePolicy(origins: readonly string[] = []): Pick<NodeConfig, 'corsOrigins' | 'hostWhitelist'> {
  const listed = origins.map((origin) => origin.toLowerCase().replace(/\/$/, ''));
  return {
    corsOrigins: [LOOPBACK_PAGES, ...listed],
    hostWhitelist: [PRIVATE_HOSTS],
  };
}

/** Whether `--cors` can match this entry. */
export const isOriginEntry = (entry: string): boolean =>
  [LOOPBACK_PAGES, 'null', ALL_PAGES].includes(entry) || /^[^/*,]+:\/\/[^/*,]+\/?$/.test(entry);

/** Returns a host in lower case and without its port, and an IPv6 address without its brackets. */
export const hostnameOf = (host: string): string =>
  host.toLowerCase().replace(/^\[(.*)\](?::\d*)?$|^([^:]*):\d*$/, '$1$2');

export const isAddress = (name: string): boolean => /^\d+(\.\d+){3}$/.test(name) || name.includes(':');

/** Browsers resolve `localhost` and its subdomains themselves, so no DNS server can redirect them. */
export const isLoopback = (name: string): boolean => /^(127(\.\d+){3}|::1|(.+\.)?localhost)$/.test(name);

const RESERVED_DOMAIN = /(^|\.)(localhost|localdomain|local|internal|test|home\.arpa)\.?$/;
/** Docker appends the network to a container's name, as in `node1.hexkeep_default`. No public domain ends like that. */
const COMPOSE_NETWORK = /_[^.]*$/;

/** Addresses, names without a dot such as those of containers, and the domains that are reserved for local use. */
export const isPrivate = (name: string): boolean =>
  isAddress(name) || !name.includes('.') || RESERVED_DOMAIN.test(name) || COMPOSE_NETWORK.test(name);
