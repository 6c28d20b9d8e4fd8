// Finds other members in DNS: all addresses of a name, and etcd's SRV records.

import type { SrvRecord } from 'node:dns';
import { lookup, resolveSrv } from 'node:dns/promises';
import { isIP } from 'node:net';
import { addressOf, hostAndPort, hostOf, socketPathOf } from '../../config.js';

export interface Dns {
  /** Rejects if the name has no address. */
  addressesOf(host: string): Promise<readonly string[]>;
  srv(name: string): Promise<readonly Pick<SrvRecord, 'name' | 'port'>[]>;
}

export const SYSTEM_DNS: Dns = {
  addressesOf: async (host) => (await lookup(host, { all: true })).map(({ address }) => address),
  srv: (name) => resolveSrv(name),
};

/** An address that connects to `ip`, while the certificate must still be valid for the host name in `address`. */
export const pinnedTo = (address: string, ip: string): string => `${address} at ${ip}`;

export function unpinned(pinned: string): { readonly address: string; readonly ip?: string } {
  const [, address, ip = ''] = /^(.*) at (\S+)$/.exec(pinned) ?? [];
  return address === undefined || isIP(ip) === 0 ? { address: pinned } : { address, ip };
}

/**
 * Resolves each URL to all addresses of its host. Of a name with both kinds of addresses only those of `family` count,
 * because a node need not listen on both. `problem` names a host without an address.
 */
export async function resolveSeeds(
  urls: readonly string[],
  family: 4 | 6,
  dns: Dns,
): Promise<{ readonly addresses: string[]; readonly problem: string | undefined }> {
  let problem: string | undefined;
  const resolve = async (address: string): Promise<string[]> => {
    const host = hostOf(hostAndPort(address));
    if (socketPathOf(address) !== undefined || isIP(host) !== 0) return [address];
    const all = await dns.addressesOf(host).catch(() => []);
    if (all.length === 0) problem ??= `${host} has no address in DNS`;
    const preferred = all.filter((ip) => isIP(ip) === family);
    return (preferred.length > 0 ? preferred : all).map((ip) => pinnedTo(address, ip));
  };
  const addresses = (await Promise.all(urls.map(addressOf).map(resolve))).flat();
  return { addresses, problem };
}

const NO_RECORD = ['ENOTFOUND', 'ENODATA'];

/** The peer URLs in a domain's SRV records, sorted. Rejects if there are none, or if a lookup fails. */
export async function srvPeerUrls(domain: string, suffix: string, dns: Dns): Promise<string[]> {
  const nameOf = (service: string): string => `_${service}${suffix === '' ? '' : `-${suffix}`}._tcp.${domain}`;
  const urlsOf = async (service: string, scheme: string): Promise<string[]> => {
    const records = await dns.srv(nameOf(service)).catch((error: NodeJS.ErrnoException) => {
      if (NO_RECORD.includes(error.code ?? '')) return [];
      throw error;
    });
    // The target "." says that the service is not offered.
    const targets = records.map(({ name, port }) => ({ host: name.replace(/\.$/, ''), port }));
    return targets.filter(({ host }) => host !== '').map(({ host, port }) => `${scheme}://${host}:${port}`);
  };
  const urls = (await Promise.all([urlsOf('etcd-server-ssl', 'https'), urlsOf('etcd-server', 'http')])).flat();
  if (urls.length === 0)
    throw new Error(`neither ${nameOf('etcd-server-ssl')} nor ${nameOf('etcd-server')} has an SRV record`);
  return [...new Set(urls)].sort();
}
