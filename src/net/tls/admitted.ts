// What is kept of an open connection's certificates, and how they are judged again after a change of trust. The socket is not
// asked again, because Node reports a chain only once, and leaks memory when it does (src/x509/peer-chain.ts).

import { Certificate } from '../../x509/certificate.js';
import type { Peer } from '../../x509/peer-chain.js';
import type { TrustStore } from '../../x509/trust-store.js';
import { type Purpose, verifyChain } from '../../x509/verify.js';
import { type Revocable, type Revocations, revocablesOf, signersOf } from './revocations.js';

export interface Admitted {
  /** The leaf and the intermediates in base64, separated by spaces. Parsed certificates would take far more memory. */
  readonly chain: string;
  readonly purpose: Purpose;
  readonly isValidInOpenSsl: boolean;
  /** The CAs and the time with which the chain was verified. */
  readonly trust: TrustStore;
  readonly atMs: number;
  readonly revocables: readonly Revocable[];
}

export const admitted = (
  { leaf, intermediates, isValidInOpenSsl }: Peer,
  purpose: Purpose,
  trust: TrustStore,
  revocables: readonly Revocable[],
): Admitted => ({
  chain: [leaf, ...intermediates].map(({ der }) => der.toString('base64')).join(' '),
  purpose,
  isValidInOpenSsl,
  trust,
  atMs: Date.now(),
  revocables,
});

/** Judges open connections by one version of the CA file and the revocation list. */
export class Verdicts {
  readonly #trust: TrustStore;
  readonly #revoked: Revocations;
  /** For each earlier store: undefined if all its CAs are still trusted, and otherwise the refusals so far, by chain. */
  readonly #known = new Map<TrustStore, { readonly refusals: Map<string, string> | undefined }>();

  constructor(trust: TrustStore, revoked: Revocations) {
    this.#trust = trust;
    this.#revoked = revoked;
  }

  /** Why the connection must be closed; undefined if it may stay. */
  refusalOf(connection: Admitted): string | undefined {
    const { chain, purpose, trust, revocables } = connection;
    const revocation = this.#revoked.refusalOf(revocables);
    if (revocation !== undefined) return revocation;
    const { refusals } = this.#known.getOrInsertComputed(trust, () => ({
      refusals: this.#trust.includes(trust) ? undefined : new Map<string, string>(),
    }));
    if (refusals === undefined) return undefined;
    return refusals.getOrInsertComputed(`${purpose} ${chain}`, () => this.#verify(connection) ?? '') || undefined;
  }

  #verify({ chain, purpose, isValidInOpenSsl, trust: before, atMs }: Admitted): string | undefined {
    const trust = this.#trust;
    const parsed = chain.split(' ').map((text) => new Certificate(Buffer.from(text, 'base64')));
    const [leaf, ...intermediates] = parsed as [Certificate, ...Certificate[]];
    // Node completes a chain from the CA file, so the other side may never have sent these.
    const sent = intermediates.filter((each) => !before.has(each));
    // Expiry closes no connection: a cluster with expired certificates must survive the change that repairs it.
    const [sinceMs, nowMs] = [Math.min(atMs, Date.now()), Math.max(atMs, Date.now())];
    if (verifyChain(leaf, sent, { trust, purpose, sinceMs, nowMs }) === undefined)
      return this.#revoked.refusalOf(revocablesOf({ leaf, intermediates }, trust));
    // OpenSSL cannot be asked again, so its verdict lasts only while every anchor that it may have used is trusted.
    const anchors = isValidInOpenSsl ? signersOf({ leaf, intermediates }, before).filter((ca) => before.has(ca)) : [];
    if (anchors.length > 0 && anchors.every((ca) => trust.has(ca))) return undefined;
    return `${leaf.title} depends on a CA that was removed from the trusted CA file`;
  }
}
