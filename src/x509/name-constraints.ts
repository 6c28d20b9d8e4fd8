// Name constraints of a CA (RFC 5280, section 4.2.1.10), applied to subject alternative names as Go applies them.

import { isIP } from 'node:net';
import type { NameConstraints, Names } from './certificate.js';
import { addressText } from './hosts.js';

/** Bounds the work that one certificate can cause. */
const COMPARISONS_MAX = 250_000;

const isDomain = (name: string): boolean => name.split('.').every((label) => /^[!-~]+$/.test(label));

/** `example.com` covers itself and its subdomains, `.example.com` only the subdomains, and the empty string everything. */
function isInDomain(name: string, constraint: string): boolean {
  const [lower, domain] = [name.toLowerCase(), constraint.toLowerCase()];
  return domain === '' || lower === domain || lower.endsWith(domain.startsWith('.') ? domain : `.${domain}`);
}

/** Also matches wildcards: `*.example.com` overlaps the excluded host `secret.example.com`. */
const mayBeInDomain = (name: string, constraint: string): boolean =>
  isInDomain(name, constraint) || name.toLowerCase() === constraint.toLowerCase().replace(/^[^.]+/, '*');

const isInNetwork = (address: Buffer, network: Buffer): boolean =>
  network.length === 2 * address.length &&
  address.every((byte, i) => ((byte ^ network.readUInt8(i)) & network.readUInt8(address.length + i)) === 0);

const domainOf = (mailbox: string): string => mailbox.slice(mailbox.lastIndexOf('@') + 1);
const localPartOf = (mailbox: string): string =>
  mailbox.slice(0, Math.max(0, mailbox.lastIndexOf('@'))).replace(/^"(.*)"$|\\(.)/g, '$1$2');

function isMailboxOf(mailbox: string, constraint: string): boolean {
  if (!constraint.includes('@')) return isInDomain(domainOf(mailbox), constraint);
  return (
    localPartOf(mailbox) === localPartOf(constraint) &&
    domainOf(mailbox).toLowerCase() === domainOf(constraint).toLowerCase()
  );
}

/** Empty unless the URI has a host that is a plain domain name. */
function hostOfUri(uri: string): string {
  const host = /^[a-z][a-z\d+.-]*:\/\/(?:[^/?#]*@)?([^/?#:@[\]%\\]+)(?::\d*)?(?:[/?#]|$)/i.exec(uri)?.[1] ?? '';
  return isIP(host) === 0 && isDomain(host) ? host : '';
}

const sizeOf = ({ dns, ip, email, uri }: Names): number => dns.length + ip.length + email.length + uri.length;

/**
 * Returns a name that the constraints do not allow, or undefined. A type of name that has no constraints is always
 * allowed.
 */
export function forbiddenName(names: Names, { permitted, excluded }: NameConstraints): string | undefined {
  if (sizeOf(names) * (sizeOf(permitted) + sizeOf(excluded)) > COMPARISONS_MAX) return `${sizeOf(names)} names at once`;
  type Covers<Kind extends keyof Names> = (constraint: Names[Kind][number]) => boolean;
  const allows = <Kind extends keyof Names>(kind: Kind, covers: Covers<Kind>, overlaps = covers): boolean =>
    !excluded[kind].some(overlaps) && (permitted[kind].length === 0 || permitted[kind].some(covers));
  for (const name of names.dns) {
    const covers = (domain: string): boolean => isInDomain(name, domain);
    if (!isDomain(name) || !allows('dns', covers, (domain) => mayBeInDomain(name, domain))) return name;
  }
  for (const address of names.ip) {
    if (!allows('ip', (network) => isInNetwork(address, network))) return addressText(address);
  }
  for (const mailbox of names.email) {
    const isWellFormed = localPartOf(mailbox) !== '' && isDomain(domainOf(mailbox));
    if (!isWellFormed || !allows('email', (constraint) => isMailboxOf(mailbox, constraint))) return mailbox;
  }
  if (permitted.uri.length + excluded.uri.length === 0) return undefined;
  return names.uri.find((uri) => {
    const host = hostOfUri(uri);
    return host === '' || !allows('uri', (domain) => isInDomain(host, domain));
  });
}
