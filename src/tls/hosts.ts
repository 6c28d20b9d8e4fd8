// Which hosts a certificate is for. Only subject alternative names count, never the common name.

import { isIP, SocketAddress } from 'node:net';
import type { Certificate } from './certificate.js';

/** One spelling for each address. An IPv4 address equals its IPv4-mapped form. */
function canonical(address: string): string {
  if (isIP(address) === 4) return address;
  const [withoutZone = ''] = address.split('%');
  return new SocketAddress({ address: withoutZone, family: 'ipv6' }).address.replace(/^::ffff:(?=\d+\.)/, '');
}

/** Of 4 or 16 bytes. */
export const addressText = (bytes: Buffer): string =>
  bytes.length === 4 ? bytes.join('.') : canonical(bytes.toString('hex').replace(/(.{4})(?!$)/g, '$1:'));

const isHostName = (name: string): boolean => name.split('.').every((label) => /^\w[\w-]*$/.test(label));
const lowerAscii = (text: string): string => text.replace(/[A-Z]/g, (letter) => letter.toLowerCase());

/** A wildcard is the whole first label and stands for exactly one label. */
function matches(pattern: string, host: string): boolean {
  const name = host.replace(/\.$/, '');
  if (pattern === host) return name !== '';
  if (!isHostName(name)) return false;
  return pattern === name || pattern === name.replace(/^[^.]+/, '*');
}

/** `host` is a name or an IP address. */
export function isForHost({ names }: Certificate, host: string): boolean {
  const address = host.replace(/^\[(.*)\]$/, '$1');
  if (isIP(address) !== 0) return names.ip.map(addressText).includes(canonical(address));
  return names.dns.some((pattern) => matches(lowerAscii(pattern), lowerAscii(host)));
}

export const hostsOf = ({ names }: Certificate): string[] => [...names.dns, ...names.ip.map(addressText)];
