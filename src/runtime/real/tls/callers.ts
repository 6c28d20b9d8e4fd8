// Whether a caller's certificate lets it in, and if not why: in words for its owner and for the log.

import { lookup, reverse } from 'node:dns/promises';
import { checkServerIdentity, type DetailedPeerCertificate, type PeerCertificate, type TLSSocket } from 'node:tls';
import { plainAddress } from '../../../config.js';
import type { TlsIdentity } from './identity.js';

/** The last one, as Go's programs have it. */
export function commonNameOf({ subject }: Pick<PeerCertificate, 'subject'>): string | undefined {
  const { CN } = subject as { readonly CN?: string | string[] };
  return [CN].flat().at(-1);
}

/** For people. */
function titleOf(certificate: PeerCertificate): string {
  const name = commonNameOf(certificate) ?? certificate.subjectaltname;
  return name === undefined ? `the certificate number ${certificate.serialNumber}` : `the certificate "${name}"`;
}

/** What OpenSSL found. */
function reasonOf(code: string, certificate: PeerCertificate): string {
  const title = titleOf(certificate);
  switch (code) {
    case 'CERT_HAS_EXPIRED':
      return `${title} expired on ${certificate.valid_to}: get a new one`;
    case 'CERT_NOT_YET_VALID':
      return `${title} is valid from ${certificate.valid_from} on: is a clock wrong?`;
    case 'INVALID_PURPOSE':
      return `${title} is not for clients: get one whose extended key usage has clientAuth`;
    case 'DEPTH_ZERO_SELF_SIGNED_CERT':
      return `${title} is signed by itself: get one from the CA that this server trusts`;
    case 'SELF_SIGNED_CERT_IN_CHAIN':
    case 'UNABLE_TO_GET_ISSUER_CERT':
    case 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY':
    case 'UNABLE_TO_VERIFY_LEAF_SIGNATURE':
    case 'CERT_SIGNATURE_FAILURE':
      return `${title} is signed by "${commonNameOf({ subject: certificate.issuer }) ?? ''}", which this server does not trust: get one from its CA`;
    default:
      return `${title} is not accepted (${code})`;
  }
}

/** The caller's, and those that it rests on. A root stands for itself. */
function chainOf(certificate: PeerCertificate): ReadonlySet<PeerCertificate> {
  const chain = new Set<PeerCertificate>();
  let at: (Partial<DetailedPeerCertificate> & PeerCertificate) | undefined = certificate;
  while (at !== undefined && !chain.has(at)) {
    chain.add(at);
    at = at.issuerCertificate;
  }
  return chain;
}

/** Node would take the common name for a host where there is no other. Here it is whose the certificate is. */
const isFor = (host: string, certificate: PeerCertificate): boolean =>
  checkServerIdentity(host, { ...certificate, subject: {} as PeerCertificate['subject'] }) === undefined;

/** Hosts that a certificate names. */
function hostsOf({ subjectaltname = '' }: PeerCertificate): { readonly names: string[]; readonly hasAny: boolean } {
  const all = subjectaltname.split(', ');
  const names = all.filter((name) => name.startsWith('DNS:')).map((name) => name.slice('DNS:'.length));
  return { names, hasAny: names.length > 0 || all.some((name) => name.startsWith('IP Address:')) };
}

/** By the address itself, by the name that it has, or by the addresses that the names in the certificate have (etcd's rule). */
async function comesFromItsHost(address: string, certificate: PeerCertificate): Promise<boolean> {
  const { names, hasAny } = hostsOf(certificate);
  if (!hasAny || isFor(address, certificate)) return true;
  const own = await reverse(address).catch(() => []);
  if (own.some((name) => isFor(name, certificate))) return true;
  for (const name of names.filter((name) => !name.includes('*'))) {
    const addresses = await lookup(name, { all: true }).catch(() => []);
    if (addresses.some((found) => found.address === address)) return true;
  }
  return false;
}

/** A certificate, or one that it rests on: what is kept of it while its connection is open. */
export interface SignedBy {
  readonly serialNumber: string;
  readonly title: string;
}

export const signersOf = (certificate: PeerCertificate): readonly SignedBy[] =>
  Object.keys(certificate).length === 0
    ? []
    : [...chainOf(certificate)].map((each) => ({ serialNumber: each.serialNumber, title: titleOf(each) }));

export function revocationOf(certificates: readonly SignedBy[], revoked: ReadonlySet<string>): string | undefined {
  const found = certificates.find(({ serialNumber }) => revoked.has(serialNumber));
  return found && `${found.title} is revoked: get a new one`;
}

/** Why a certificate is not enough that was signed by the right CA; undefined: it is. */
export function disallowed(certificate: PeerCertificate, identity: TlsIdentity): string | undefined {
  const { allowedCommonNames = [], allowedHosts = [] } = identity.config;
  const revocation = revocationOf(signersOf(certificate), identity.revoked());
  if (revocation !== undefined) return revocation;
  if (allowedCommonNames.length > 0 && !allowedCommonNames.includes(commonNameOf(certificate) ?? ''))
    return `${titleOf(certificate)} has none of the common names that are allowed here`;
  if (allowedHosts.length > 0 && !allowedHosts.some((host) => isFor(host, certificate)))
    return `${titleOf(certificate)} is for none of the hosts that are allowed here`;
  return undefined;
}

/** Why a caller may not go on; undefined: it may. */
export async function refusalOf(socket: TLSSocket, identity: TlsIdentity): Promise<string | undefined> {
  const certificate = socket.getPeerCertificate(true);
  if (Object.keys(certificate).length === 0)
    return 'this server wants a certificate of its callers: give one, and its key (--cert, --key; browsers import them)';
  if (!socket.authorized) return reasonOf(String(socket.authorizationError), certificate);
  const reason = disallowed(certificate, identity);
  if (reason !== undefined) return reason;
  if (identity.config.checksOrigin !== true) return undefined;
  // A Unix socket has no address at either end. A TCP socket keeps its local one even after a reset.
  if (socket.localAddress === undefined && !socket.destroyed) return undefined;
  const address = plainAddress(socket.remoteAddress ?? '');
  if (await comesFromItsHost(address, certificate)) return undefined;
  return `${titleOf(certificate)} is for other hosts than ${address}, from where it comes`;
}
