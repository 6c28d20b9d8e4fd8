// Encrypted connections of a client: checks its TLS options, and verifies servers by the rules of src/x509.

import type { Socket } from 'node:net';
import { createSecureContext, type SecureContext, type TLSSocket } from 'node:tls';
import { startTimer } from '../../timer.js';
import { connectVerified } from '../../x509/connect.js';
import { chainIn, encodingHint, privateKeyIn } from '../../x509/pem.js';
import { type Environment, systemCasForOpenSsl, systemStore } from '../../x509/system-store.js';
import { TrustStore } from '../../x509/trust-store.js';
import { checkOptions, pem } from '../base/arguments.js';
import { messageOf, reporterOf } from '../base/callbacks.js';
import type { Certificates, TlsOptions } from '../base/environment.js';

/** The name of a file in the place of what it holds is a common mistake. */
const hintFor = (given: string | Uint8Array): string =>
  typeof given === 'string' && /^[^\n]+\.\w+$/.test(given)
    ? ': pass the contents of the file, not its name'
    : encodingHint(given);

function ownPair({ cert, key }: TlsOptions): { readonly cert?: string; readonly key?: string } {
  if (cert === undefined) {
    if (key === undefined) return {};
    throw new TypeError('tls.key needs its certificate: give tls.cert, too');
  }
  const chain = chainIn(cert);
  if (chain === undefined) throw new TypeError(`tls.cert: it holds no certificate in PEM${hintFor(cert)}`);
  if (key === undefined) throw new TypeError('tls.cert needs its key: give tls.key, too');
  const found = privateKeyIn(key);
  if (found === 'missing') throw new TypeError(`tls.key: it holds no private key in PEM${hintFor(key)}`);
  if (found === 'encrypted')
    throw new TypeError('tls.key: it is encrypted: remove its password (openssl pkey -in KEY -out NEW)');
  return { cert: chain, key: found.pem };
}

/** Undefined: the system's store applies. */
function trustOf({ ca }: TlsOptions): TrustStore | undefined {
  if (ca === undefined) return undefined;
  const trust = TrustStore.fromPem(ca);
  if (trust.isEmpty) throw new TypeError(`tls.ca: it holds no certificate in PEM${hintFor(ca)}`);
  return trust;
}

/** The cipher suites that gRPC's environment variable selects. Undefined selects Node's defaults. */
const grpcCiphers = (env: Environment = process.env): string | undefined => env['GRPC_SSL_CIPHER_SUITES'];

function contextOf(tls: TlsOptions, trust: TrustStore | undefined): SecureContext {
  const pair = ownPair(tls);
  try {
    const ca = trust?.forOpenSsl() ?? systemCasForOpenSsl('client');
    return createSecureContext({ ...pair, ca, ciphers: grpcCiphers() });
  } catch (error) {
    const { message } = error as Error;
    throw new TypeError(
      /key values mismatch|key type mismatch/.test(message)
        ? 'tls.key: it does not belong to the certificate in tls.cert'
        : `tls: the certificates or the key cannot be used: ${message}`,
    );
  }
}

/** Encrypts a connection. Resolves once the server is verified; nothing is sent before that. */
export type Securer = (socket: Socket) => Promise<TLSSocket>;

/** Well below the default `connectTimeoutMs`, so that a waiting request can still use the previous certificates. */
const LOAD_MS_MAX = 3_000;

/** The result has no undefined fields: an undefined `ca` would replace the given one with the system's CAs. */
async function loadCertificates(load: NonNullable<TlsOptions['load']>): Promise<Certificates> {
  let timer: ReturnType<typeof startTimer> | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = startTimer(LOAD_MS_MAX, () => reject(new Error(`it did not return within ${LOAD_MS_MAX} ms`)));
    timer.unref();
  });
  try {
    const loaded = await Promise.race([load(), late]);
    checkOptions(loaded, { ca: pem, cert: pem, key: pem }, 'tls');
    return Object.fromEntries(Object.entries(loaded).filter(([, value]) => value !== undefined));
  } finally {
    timer?.cancel();
  }
}

/** `host`: the server's certificate must be for it. Throws TypeError for unusable certificates and keys. */
export function createSecurer(tls: TlsOptions, host: string, protocols: readonly string[]): Securer {
  const { load } = tls;
  const initial = fixedSecurer(tls, host, protocols);
  if (load === undefined) return initial;
  const warn = reporterOf('tls.load failed; using the previous certificates');
  // Without a `ca`, the initial securer would trust the system's CAs instead of the intended ones.
  let last = tls.ca === undefined ? undefined : initial;
  return async (socket) => {
    // The socket has no other listener until the handshake starts.
    socket.on('error', () => {});
    try {
      last = fixedSecurer({ ...tls, ...(await loadCertificates(load)) }, host, protocols);
    } catch (error) {
      if (last === undefined) {
        socket.destroy();
        throw new Error(`tls.load failed: ${messageOf(error)}`, { cause: error });
      }
      warn(error);
    }
    if (socket.destroyed) throw new Error('the connection was closed before the TLS handshake');
    return last(socket);
  };
}

function fixedSecurer(tls: TlsOptions, host: string, protocols: readonly string[]): Securer {
  const given = trustOf(tls);
  const secureContext = contextOf(tls, given);
  const isSkipped = tls.insecureSkipVerify === true;
  return (socket) =>
    new Promise((resolve, reject) => {
      const trust = isSkipped ? 'anyone' : (given ?? systemStore('client'));
      connectVerified({ socket, host, secureContext, protocols, trust }, resolve)
        .on('error', reject)
        .once('close', () => reject(new Error('the connection was closed during the TLS handshake')));
    });
}
