// Decides whether to accept a client's or peer's certificate. A rejection reason is worded for both the client and the
// log.

import { lookup, reverse } from 'node:dns/promises';
import type { TLSSocket } from 'node:tls';
import { plainAddress, type TlsConfig } from '../../config.js';
import type { Certificate } from '../../x509/certificate.js';
import { hostsOf, isForHost, isForHostInNode } from '../../x509/hosts.js';
import { type Peer, verifyPeer } from '../../x509/peer-chain.js';
import type { TrustStore } from '../../x509/trust-store.js';
import type { Purpose, Rejection } from '../../x509/verify.js';
import { type Admitted, admitted } from './admitted.js';
import { isPathKnown, type Revocations, revocablesOf } from './revocations.js';

/** The settings and the current files by which certificates are judged. */
export interface Verifier {
  readonly config: TlsConfig;
  readonly trust: TrustStore;
  readonly revoked: Revocations;
}

function reasonOf({ kind, certificate, message }: Rejection, leaf: Certificate): string {
  if (certificate !== leaf) return `${leaf.title} has an invalid chain: ${message}`;
  switch (kind) {
    case 'expired':
      return `${message}: get a new one`;
    case 'notYetValid':
      return `${message}: check the clocks of both machines`;
    case 'purpose':
      return `${leaf.title} is not for clients: get one whose extended key usage has clientAuth`;
    case 'selfSigned':
      return `${message}: get one from the CA that this server trusts`;
    case 'untrusted':
      return `${message}, which this server does not trust: get one from its CA`;
    case 'invalid':
      return message;
  }
}

type Named = Pick<Peer, 'leaf' | 'isValidInOpenSsl'>;

/**
 * Whether the certificate is valid for `host`. The common name of a client certificate is a user name and never counts
 * as a host.
 */
const isFor = ({ leaf, isValidInOpenSsl }: Named, host: string): boolean =>
  isForHost(leaf, host) || (isValidInOpenSsl && isForHostInNode(leaf, host, 'ignored'));

/**
 * etcd's rule: the certificate must match the source address or its reverse DNS name, or list a name that resolves to
 * that address. A certificate without hosts always passes.
 */
async function matchesSourceAddress(address: string, peer: Peer): Promise<boolean> {
  const { leaf: certificate } = peer;
  if (hostsOf(certificate).length === 0 || isFor(peer, address)) return true;
  const own = await reverse(address).catch(() => []);
  if (own.some((name) => isFor(peer, name))) return true;
  for (const name of certificate.names.dns.filter((name) => !name.includes('*'))) {
    const addresses = await lookup(name, { all: true }).catch(() => []);
    if (addresses.some((found) => found.address === address)) return true;
  }
  return false;
}

export type Admission =
  | { readonly refusal: string }
  | {
      readonly refusal?: undefined;
      readonly commonName: string | undefined;
      /** Undefined for a caller that needs no certificate. */
      readonly admitted: Admitted | undefined;
    };

/** Why the certificate has none of the allowed names; undefined if it has one. */
export function nameRefusalOf(
  peer: Named,
  { allowedCommonNames = [], allowedHosts = [] }: TlsConfig,
): string | undefined {
  const { commonName = '', title } = peer.leaf;
  if (allowedCommonNames.length > 0 && !allowedCommonNames.includes(commonName))
    return `${title} has none of the common names that are allowed here`;
  if (allowedHosts.length > 0 && !allowedHosts.some((host) => isFor(peer, host)))
    return `${title} is for none of the hosts that are allowed here`;
  return undefined;
}

/** Checks a peer whose chain is valid under `trust` against the revocation list and the allowed names. */
export function admissionOf(peer: Peer, purpose: Purpose, identity: Verifier, trust: TrustStore): Admission {
  const { crlFile } = identity.config;
  const { commonName, title } = peer.leaf;
  const revocables = crlFile === undefined ? [] : revocablesOf(peer, trust);
  const refusal = identity.revoked.refusalOf(revocables);
  if (refusal !== undefined) return { refusal };
  if (crlFile !== undefined && !isPathKnown(peer, trust, Date.now()))
    return { refusal: `${title} cannot be checked for revocation: send its chain in order and without duplicates` };
  const wrongName = nameRefusalOf(peer, identity.config);
  if (wrongName !== undefined) return { refusal: wrongName };
  return { commonName, admitted: admitted(peer, purpose, trust, revocables) };
}

/**
 * Verifies the client's certificate. Reads it from the socket before the first await, because the client may
 * disconnect. `trust` has the CAs with which the handshake began. Rejects for a malformed certificate.
 */
export async function verifyCaller(socket: TLSSocket, identity: Verifier, trust = identity.trust): Promise<Admission> {
  const peer = verifyPeer(socket, trust, 'clientAuth');
  if (peer === undefined) {
    return {
      refusal:
        'this server requires a client certificate: provide one with its key (--cert and --key, or import them into the browser)',
    };
  }
  if (peer.rejection !== undefined && !peer.isValidInOpenSsl) return { refusal: reasonOf(peer.rejection, peer.leaf) };
  const admission = admissionOf(peer, 'clientAuth', identity, trust);
  if (admission.refusal !== undefined || identity.config.checksOrigin !== true) return admission;
  // A Unix socket has no address at either end. A TCP socket keeps its local one even after a reset.
  if (socket.localAddress === undefined && !socket.destroyed) return admission;
  const address = plainAddress(socket.remoteAddress ?? '');
  if (await matchesSourceAddress(address, peer)) return admission;
  return { refusal: `${peer.leaf.title} is not valid for the source address ${address}` };
}
