// Verifies the certificates that the other side of a TLS connection has sent.

import { createHash } from 'node:crypto';
import type { DetailedPeerCertificate, TLSSocket } from 'node:tls';
import { Certificate } from './certificate.js';
import type { TrustStore } from './trust-store.js';
import { type Rejection, type VerifyOptions, verifyChain } from './verify.js';

const INTERMEDIATES_MAX = 32;
/**
 * How much memory the process may leak through Node's `getPeerX509Certificate`, which never frees intermediates; see
 * `FullLists`.
 */
const LEAKED_BYTES_MAX = 32 << 20;
/** An estimate of what OpenSSL allocates for a certificate, with our copy. */
const leakedBytesOf = (der: Buffer): number => 4_096 + 4 * der.length;
/**
 * If a client keeps retrying with a rejected chain, its full certificate list, which leaks memory when read, is read at
 * most this often.
 */
const REREAD_MS = 60_000;

export interface Peer {
  readonly leaf: Certificate;
  readonly intermediates: readonly Certificate[];
  /** Undefined if the chain is valid by Go's rules. */
  readonly rejection: Rejection | undefined;
  /**
   * Whether OpenSSL accepted the chain. That alone is sufficient, so that a certificate which works in other Node.js
   * programs also works here, even if Go refuses its key type.
   */
  readonly isValidInOpenSsl: boolean;
}

const parseAll = (ders: readonly Buffer[]): Certificate[] =>
  ders.slice(0, INTERMEDIATES_MAX).flatMap((der) => Certificate.parse(der) ?? []);

/**
 * The leaf certificate and the single issuer path that Node builds from it. That path omits duplicates of a CA, and
 * some certificates that were sent out of order.
 */
function linkedPath(socket: TLSSocket): Buffer[] {
  const seen = new Set<Partial<DetailedPeerCertificate>>();
  let at: Partial<DetailedPeerCertificate> | null | undefined = socket.getPeerCertificate(true);
  for (; at && !seen.has(at); at = at.issuerCertificate) seen.add(at);
  // Deno returns plain Uint8Arrays.
  return [...seen].flatMap(({ raw }) => (raw === undefined ? [] : Buffer.from(raw)));
}

/**
 * Only `getPeerX509Certificate` returns everything that was sent. It can be called once per connection, and Node never frees
 * the intermediates that it returns. Unauthenticated callers must not exhaust the memory that way, so it is the last resort,
 * its result is kept per leaf, and the total is bounded. Past the bound, a new chain must be sent in order.
 */
export class FullLists {
  readonly #byLeaf = new Map<string, { readonly ders: readonly Buffer[]; readonly readMs: number }>();
  /** The remaining allowance for leaked memory. It also bounds `#byLeaf`, whose entries are all charged to it. */
  #bytesLeft: number;

  constructor(bytesMax = LEAKED_BYTES_MAX) {
    this.#bytesLeft = bytesMax;
  }

  /**
   * Yields the cached intermediates of this leaf, if any. Then yields those of this connection, unless the leak
   * allowance is used up or the cached ones were read recently.
   */
  *candidates(socket: TLSSocket, leaf: Certificate, nowMs: number): Generator<readonly Buffer[]> {
    const key = createHash('sha256').update(leaf.der).digest('base64');
    const known = this.#byLeaf.get(key);
    if (known !== undefined) yield known.ders;
    if (this.#bytesLeft <= 0 || (known !== undefined && Math.abs(nowMs - known.readMs) < REREAD_MS)) return;
    const ders: Buffer[] = [];
    for (let at = socket.getPeerX509Certificate()?.issuerCertificate; at; at = at.issuerCertificate) ders.push(at.raw);
    if (ders.length === 0) return;
    for (const der of ders) this.#bytesLeft -= leakedBytesOf(der);
    this.#byLeaf.set(key, { ders, readMs: nowMs });
    yield ders;
  }
}

const fullListsOfProcess = new FullLists();

/**
 * Adds OpenSSL's error to a rejection. Go's rules may object to something that OpenSSL allows, such as a key type;
 * OpenSSL's reason is then the useful one.
 */
function explained(peer: Peer, { authorized, authorizationError }: TLSSocket): Peer {
  const { rejection } = peer;
  if (authorized || rejection?.kind !== 'invalid') return peer;
  return { ...peer, rejection: { ...rejection, message: `${rejection.message} (OpenSSL: ${authorizationError})` } };
}

/**
 * Call it once, directly after the handshake; afterwards the socket may no longer report its peer's certificates.
 * Returns undefined if the peer sent no certificate. Throws if the certificate is malformed. Invariant: every CA in the
 * socket's secure context is also trusted by `trust`.
 */
export function verifyPeer(
  socket: TLSSocket,
  trust: TrustStore,
  purpose: VerifyOptions['purpose'],
  fullLists = fullListsOfProcess,
): Peer | undefined {
  // A resumed session shows a certificate from an earlier handshake, without its chain.
  if (socket.isSessionReused()) return undefined;
  const [first, ...linked] = linkedPath(socket);
  if (first === undefined) return undefined;
  const leaf = new Certificate(first);
  const options = { trust, purpose, nowMs: Date.now() };
  const isValidInOpenSsl = socket.authorized;
  const attempt = (ders: readonly Buffer[]): Peer => {
    const intermediates = parseAll(ders);
    return { leaf, intermediates, rejection: verifyChain(leaf, intermediates, options), isValidInOpenSsl };
  };
  let peer = attempt(linked);
  const { rejection } = peer;
  // Other intermediates cannot repair a fault of the leaf itself.
  if (rejection === undefined || (rejection.certificate === leaf && rejection.kind !== 'untrusted'))
    return explained(peer, socket);
  for (const ders of fullLists.candidates(socket, leaf, options.nowMs)) {
    const next = attempt(ders);
    if (next.rejection === undefined) return next;
    // Keep the intermediates of all attempts: the revocation check needs every CA that OpenSSL may have used.
    peer = { ...next, intermediates: [...peer.intermediates, ...next.intermediates] };
  }
  return explained(peer, socket);
}
