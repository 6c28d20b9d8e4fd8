// The client side of TLS between members.

import type { Socket } from 'node:net';
import { createSecureContext, type TLSSocket } from 'node:tls';
import { plainAddress } from '../../config.js';
import type { Logger } from '../../runtime/ports.js';
import { connectVerified } from '../../x509/connect.js';
import { systemCasForOpenSsl, systemStore } from '../../x509/system-store.js';
import { admissionOf } from './client-certificates.js';
import type { TlsIdentity } from './credentials.js';

export interface DialOptions {
  /** The host that the other member's certificate must be valid for. */
  readonly host: string;
  /** Undefined: this member has no certificate, and trusts the system's CAs. */
  readonly tls: { readonly identity: TlsIdentity; readonly logger: Logger } | undefined;
  /** Called once the peer is verified and the socket may be used. */
  onVerified(socket: TLSSocket): void;
  /** Called before the connection is closed because the other member's certificate is revoked or its CA is removed. */
  onRevoked(reason: string): void;
}

/** Encrypts `socket`. The returned socket emits an error if the other member is refused. */
export function secureToPeer(socket: Socket, { host, tls, onVerified, onRevoked }: DialOptions): TLSSocket {
  const common = { socket, host, protocols: ['h2'] };
  if (tls === undefined)
    return connectVerified(
      {
        ...common,
        secureContext: createSecureContext({ ca: systemCasForOpenSsl('member') }),
        trust: systemStore('member'),
      },
      onVerified,
    );
  const { identity, logger } = tls;
  // This call reloads changed files, so it must come before `identity.trust` is read.
  const secureContext = identity.client(logger);
  const trust = identity.config.selfMade === undefined ? identity.trust : 'anyone';
  if (socket.localAddress !== undefined) identity.sourceAddresses.add(plainAddress(socket.localAddress));
  return connectVerified({ ...common, secureContext, trust }, (secured, peer) => {
    if (peer !== undefined && trust !== 'anyone') {
      const admission = admissionOf(peer, 'serverAuth', identity, trust);
      const refusal = identity.connections.add(secured, admission, logger, onRevoked);
      if (refusal !== undefined) throw new Error(refusal);
    }
    onVerified(secured);
  });
}
