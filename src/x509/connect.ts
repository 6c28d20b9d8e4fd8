// The client side of TLS, for members, kvctl and the client library.

import { isIP, type Socket } from 'node:net';
import { connect, type SecureContext, type TLSSocket } from 'node:tls';
import { hostsOf, isForHost, isForHostInNode } from './hosts.js';
import { type Peer, verifyPeer } from './peer-chain.js';
import type { TrustStore } from './trust-store.js';
import type { Rejection } from './verify.js';

export interface ConnectOptions {
  /** Carries the TLS connection. */
  readonly socket: Socket;
  /** The name or IP address that the server's certificate must be for. */
  readonly host: string;
  readonly secureContext: SecureContext;
  readonly protocols: readonly string[];
  /** `anyone` turns verification off. */
  readonly trust: TrustStore | 'anyone';
}

/**
 * OpenSSL's error texts for the common cases. `explainTlsError` in errors.ts matches them, and operators search for them.
 */
const USUAL_WORDS: Readonly<Partial<Record<Rejection['kind'], string>>> = {
  expired: 'certificate has expired',
  notYetValid: 'certificate is not yet valid',
  selfSigned: 'self-signed certificate',
  untrusted: 'unable to verify the first certificate',
};

/** Throws unless the server has a valid chain for `host`, either by Go's rules or by those of OpenSSL and Node. */
function verifyServer(socket: TLSSocket, host: string, trust: TrustStore): Peer {
  const peer = verifyPeer(socket, trust, 'serverAuth');
  if (peer === undefined) throw new Error('the server sent no certificate');
  const { leaf, rejection, isValidInOpenSsl } = peer;
  if (rejection !== undefined && !isValidInOpenSsl) {
    const { kind, certificate, message } = rejection;
    throw new Error(certificate === leaf ? (USUAL_WORDS[kind] ?? message) : `in its certificate chain, ${message}`);
  }
  if (isForHost(leaf, host) || (isValidInOpenSsl && isForHostInNode(leaf, host, 'counts'))) return peer;
  const hosts = hostsOf(leaf).join(', ') || 'it is empty';
  throw new Error(`Hostname/IP does not match certificate's altnames: ${host} is not in the list: ${hosts}`);
}

/**
 * Starts the handshake. Invariant: nothing is read or written before `onVerified` is called, so use the returned socket
 * only to handle errors or to abort. A failed verification, or an exception from `onVerified`, destroys the socket with
 * that error. `peer` is undefined if verification is turned off.
 */
export function connectVerified(
  { socket: raw, host, secureContext, protocols, trust }: ConnectOptions,
  onVerified: (socket: TLSSocket, peer: Peer | undefined) => void,
): TLSSocket {
  const socket = connect({
    socket: raw,
    secureContext,
    ALPNProtocols: [...protocols],
    // Server name indication does not allow IP addresses.
    ...(isIP(host) === 0 && { servername: host }),
    // The listener below decides. Node only reports OpenSSL's verdict on the chain, in `authorized`.
    rejectUnauthorized: false,
    checkServerIdentity: () => undefined,
  });
  socket.once('secureConnect', () => {
    try {
      onVerified(socket, trust === 'anyone' ? undefined : verifyServer(socket, host, trust));
    } catch (error) {
      socket.destroy(error as Error);
    }
  });
  return socket;
}
