// Decides which hosts are reached without the proxy that the environment names.

import { BlockList, isIP } from 'node:net';

/** Whether `host` is an address in the CIDR range `network`. False if either is something else. */
export function isWithin(host: string, network: string): boolean {
  const [address = '', bits = ''] = network.split('/');
  const family = isIP(address);
  if (family === 0 || family !== isIP(host) || !/^\d{1,3}$/.test(bits) || Number(bits) > (family === 4 ? 32 : 128))
    return false;
  const type = family === 4 ? 'ipv4' : 'ipv6';
  const list = new BlockList();
  list.addSubnet(address, Number(bits), type);
  return list.check(host, type);
}

/**
 * Whether `no_proxy` or `NO_PROXY` lists a host, which has no brackets. An entry is `*`, a CIDR range, or a host with its
 * subdomains and an optional port.
 */
export function isListedInNoProxy(
  host: string,
  port: string,
  env: Readonly<Record<string, string | undefined>>,
): boolean {
  const inUrl = host.includes(':') ? `[${host}]` : host;
  const names = [host, inUrl, `${inUrl}:${port}`].map((name) => `.${name.toLowerCase()}`);
  const entries = (env['no_proxy'] || env['NO_PROXY'] || '').toLowerCase().match(/[^\s,]+/g) ?? [];
  return entries.some(
    (entry) =>
      entry === '*' || isWithin(host, entry) || names.some((name) => name.endsWith(entry.replace(/^\*?\.?/, '.'))),
  );
}
