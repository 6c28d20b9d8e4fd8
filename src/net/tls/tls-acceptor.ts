// The server side of TLS, for connections that a listener has already accepted.

import { constants } from 'node:crypto';
import type { Socket } from 'node:net';
import { createServer, type TLSSocket } from 'node:tls';
import { hostOf } from '../../config.js';
import type { Logger } from '../../runtime/ports.js';
import type { TrustStore } from '../../x509/trust-store.js';
import { type Admission, verifyCaller } from './client-certificates.js';
import type { TlsIdentity } from './credentials.js';
import { OpenHandshakes, plainSocketOf } from './open-handshakes.js';

/** A connection whose handshake takes longer than this is closed. */
export const HANDSHAKE_TIMEOUT_MS = 10_000;
const REPEATED_WARNING_MS = 60_000;
const WARNINGS_KNOWN_MAX = 1_000;

/** Explanations of OpenSSL's handshake error codes. */
const FAILURES: Readonly<Record<string, string>> = {
  ERR_TLS_HANDSHAKE_TIMEOUT: 'the TLS handshake timed out',
  ERR_SSL_HTTP_REQUEST: 'it sent plain HTTP: it must use an https:// address',
  ERR_SSL_WRONG_VERSION_NUMBER: 'it does not speak TLS',
  ERR_SSL_UNSUPPORTED_PROTOCOL: 'it supports none of the allowed TLS versions',
  ERR_SSL_NO_SHARED_CIPHER: 'it supports none of the allowed cipher suites',
  ERR_SSL_TLSV1_ALERT_UNKNOWN_CA: "it does not trust this server's certificate: it needs the issuing CA",
  ERR_SSL_SSLV3_ALERT_CERTIFICATE_UNKNOWN: "it does not accept this server's certificate",
  ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE:
    "it does not accept this server's certificate: check that it covers the host name that was dialled",
  ERR_SSL_SSLV3_ALERT_CERTIFICATE_EXPIRED: "this server's certificate has expired, or a clock is wrong",
};
/** OpenSSL 3.2 has renamed some codes. A distribution may link Node.js with OpenSSL 3.0. */
const canonical = (code: string): string => code.replace('SSL/TLS_', 'SSLV3_');
/** The client disconnected during the handshake, as a port check does. This is not logged. */
const GONE = 'ECONNRESET';

/** Logs rejected connections, at most once a minute for the same host and reason. */
export class RefusalLog {
  readonly #logger: Logger;
  readonly #message: string;
  readonly #lastMs = new Map<string, number>();

  constructor(logger: Logger, message: string) {
    this.#logger = logger;
    this.#message = message;
  }

  add(from: string, reason: string): void {
    const key = `${hostOf(from)} ${reason}`;
    const nowMs = performance.now();
    if (nowMs - (this.#lastMs.get(key) ?? Number.NEGATIVE_INFINITY) < REPEATED_WARNING_MS) return;
    if (this.#lastMs.size >= WARNINGS_KNOWN_MAX) this.#lastMs.clear();
    this.#lastMs.set(key, nowMs);
    this.#logger.warn({ from, reason }, this.#message);
  }
}

export interface VerifiedCaller {
  /** The common name of the client's certificate, if client certificate authentication is enabled. */
  readonly commonName: string | undefined;
  /** Why the client is rejected; undefined if it is accepted. */
  readonly refusal: string | undefined;
}

export interface TlsAcceptorOptions {
  readonly identity: TlsIdentity;
  readonly logger: Logger;
  /** The kind of caller, for log messages. */
  readonly caller: 'client' | 'peer';
  readonly protocols: readonly string[];
  /** Called after the handshake with the encrypted socket, even if the caller is rejected. */
  onConnection(socket: TLSSocket, caller: VerifiedCaller): void;
}

export interface TlsAcceptor {
  /** Starts the handshake. Any bytes that were already read from the socket must have been put back. */
  accept(socket: Socket): void;
  /** Closes the connections whose handshake is still in progress. */
  close(): void;
}

const ANONYMOUS: Admission = { commonName: undefined, admitted: undefined };
const unreadable = (): Admission => ({ refusal: 'its certificate cannot be parsed: get a new one' });
const nameOf = ({ remoteAddress, remotePort = 0 }: Socket): string =>
  // A socket that is already disconnected has no remote address.
  remoteAddress === undefined
    ? 'unknown'
    : `${remoteAddress.includes(':') ? `[${remoteAddress}]` : remoteAddress}:${remotePort}`;

export function createTlsAcceptor({
  identity,
  logger,
  caller,
  protocols,
  onConnection,
}: TlsAcceptorOptions): TlsAcceptor {
  const refused = new RefusalLog(logger, `refused a ${caller}`);
  const failed = new RefusalLog(logger, `a ${caller} could not connect over TLS`);
  const { trustedCaFile, clientCertAuth = false, selfMade } = identity.config;
  const requestCert = selfMade === undefined && (clientCertAuth || trustedCaFile !== undefined);
  const handshakes = new OpenHandshakes();
  /** OpenSSL's verdict rests on the CAs with which a handshake began. */
  const trustOf = new WeakMap<Socket, TrustStore>();
  // Resuming a session would skip verification, and renegotiating could replace the verified certificate.
  const secureOptions = requestCert
    ? { secureOptions: constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION }
    : {};
  let context = identity.server(logger);
  const server = createServer({
    ...context,
    ...secureOptions,
    requestCert,
    // Complete the handshake even for a bad certificate, so that the client can be sent the reason for its rejection.
    rejectUnauthorized: false,
    ALPNProtocols: [...protocols],
    handshakeTimeout: HANDSHAKE_TIMEOUT_MS,
  });
  const admit = async (socket: TLSSocket): Promise<void> => {
    const from = nameOf(socket);
    handshakes.ended(socket);
    socket.on('error', () => socket.destroy());
    // Invariant: nothing reads from the socket until the verdict is known.
    const trust = trustOf.get(plainSocketOf(socket));
    const admission = requestCert ? await verifyCaller(socket, identity, trust).catch(unreadable) : ANONYMOUS;
    const refusal = identity.connections.add(socket, admission, logger, (reason) => refused.add(from, reason));
    if (refusal !== undefined) refused.add(from, refusal);
    const isNamed = clientCertAuth && refusal === undefined && admission.refusal === undefined;
    const commonName = isNamed ? admission.commonName : undefined;
    if (!socket.destroyed) onConnection(socket, { commonName, refusal });
  };
  server.on('secureConnection', (socket) => void admit(socket));
  server.on('tlsClientError', (error: NodeJS.ErrnoException, socket) => {
    const { code = '', message } = error;
    if (code !== GONE) {
      handshakes.ended(socket);
      failed.add(nameOf(socket), FAILURES[canonical(code)] ?? message);
    }
    socket.destroy();
  });
  return {
    accept(socket) {
      const latest = identity.server(logger);
      if (latest !== context) {
        context = latest;
        server.setSecureContext({ ...latest, ...secureOptions });
      }
      if (requestCert) trustOf.set(socket, identity.trust);
      handshakes.add(socket);
      server.emit('connection', socket);
    },
    close: () => handshakes.close(),
  };
}
