// Matches host names against a certificate, by Go's rules and by Node's.

import { isIP, SocketAddress } from 'node:net';
import { checkServerIdentity, type PeerCertificate } from 'node:tls';
import type { Certificate } from './certificate.js';

/** Normalizes an IP address. An IPv4-mapped IPv6 address becomes plain IPv4. */
function canonical(address: string): string {
  if (isIP(address) === 4) return address;
  const [withoutZone = ''] = address.split('%');
  return new SocketAddress({ address: withoutZone, family: 'ipv6' }).address.replace(/^::ffff:(?=\d+\.)/, '');
}

/** Formats an IP address of 4 or 16 bytes. */
export const addressText = (bytes: Buffer): string =>
  bytes.length === 16 ? canonical(bytes.toString('hex').replace(/(.{4})(?!$)/g, '$1:')) : bytes.join('.');

const isHostName = (name: string): boolean => name.split('.').every((label) => /^\w[\w-]*$/.test(label));
const lowerAscii = (text: string): string => text.replace(/[A-Z]/g, (letter) => letter.toLowerCase());

/** A wildcard is the whole first label and stands for exactly one label. */
function matches(pattern: string, host: string): boolean {
  const name = host.replace(/\.$/, '');
  if (pattern === host) return name !== '';
  if (!isHostName(name)) return false;
  return pattern === name || pattern === name.replace(/^[^.]+/, '*');
}

/** Go's rules: only subject alternative names count. `host` is a name or an IP address. */
export function isForHost({ names }: Certificate, host: string): boolean {
  const address = host.replace(/^\[(.*)\]$/, '$1');
  if (isIP(address) !== 0) return names.ip.map(addressText).includes(canonical(address));
  return names.dns.some((pattern) => matches(lowerAscii(pattern), lowerAscii(host)));
}

/**
 * Node's rules: a wildcard may be part of a label, and the common name may stand in for missing DNS names. Use them only for a
 * chain that OpenSSL has accepted, because Go's rules do not apply name constraints to the common name.
 */
export function isForHostInNode({ x509 }: Certificate, host: string, commonName: 'counts' | 'ignored'): boolean {
  const fields = x509.toLegacyObject();
  const subject = commonName === 'counts' ? fields.subject : ({} as PeerCertificate['subject']);
  return checkServerIdentity(host, { ...fields, subject }) === undefined;
}

export const hostsOf = ({ names }: Certificate): string[] => [...names.dns, ...names.ip.map(addressText)];
