// Builds a chain from a leaf to a trust anchor, by the rules of Go's crypto/x509 (docs/design/access.md).

import type { Certificate } from './certificate.js';
import { forbiddenName } from './name-constraints.js';
import type { TrustStore } from './trust-store.js';

/** Bounds the search, which is otherwise exponential in the number of certificates that the other side sends. */
const SIGNATURE_CHECKS_MAX = 100;

const PURPOSES = { serverAuth: '1.3.6.1.5.5.7.3.1', clientAuth: '1.3.6.1.5.5.7.3.2' } as const;
const ANY_PURPOSE = '2.5.29.37.0';

export type Purpose = keyof typeof PURPOSES;

export interface VerifyOptions {
  readonly trust: TrustStore;
  readonly purpose: Purpose;
  /** Milliseconds since 1970. */
  readonly nowMs: number;
  /** A certificate that has expired since this earlier time still counts. */
  readonly sinceMs?: number;
}

/** Why there is no valid chain. */
export interface Rejection {
  /** `untrusted` and `selfSigned`: no issuer was found. `invalid`: any other rule is broken. */
  readonly kind: 'expired' | 'notYetValid' | 'purpose' | 'untrusted' | 'selfSigned' | 'invalid';
  /** The certificate at fault. */
  readonly certificate: Certificate;
  /** A sentence that names the certificate and the problem. */
  readonly message: string;
}

const reject = (kind: Rejection['kind'], certificate: Certificate, predicate: string): Rejection => ({
  kind,
  certificate,
  message: `${certificate.title} ${predicate}`,
});

const unsupportedKey = (certificate: Certificate): Rejection =>
  reject('invalid', certificate, 'has a weak or unsupported key: use RSA, ECDSA on a NIST curve, or Ed25519');

export const isForPurpose = ({ extendedKeyUsages: usages }: Certificate, purpose: Purpose): boolean =>
  usages.length === 0 || usages.includes(PURPOSES[purpose]) || usages.includes(ANY_PURPOSE);

/** The rules for every certificate of a chain, the anchor included. The key usage of a leaf is not checked. */
function checkAlone(
  certificate: Certificate,
  { purpose, nowMs, sinceMs = nowMs }: VerifyOptions,
): Rejection | undefined {
  const { malformedExtension, unhandledExtension } = certificate;
  if (!certificate.hasSupportedKey) return unsupportedKey(certificate);
  if (malformedExtension !== undefined)
    return reject('invalid', certificate, `has the malformed extension ${malformedExtension}`);
  if (unhandledExtension !== undefined)
    return reject('invalid', certificate, `has the unsupported critical extension ${unhandledExtension}`);
  if (sinceMs > certificate.notAfterMs) return reject('expired', certificate, `expired on ${certificate.x509.validTo}`);
  if (nowMs < certificate.notBeforeMs)
    return reject('notYetValid', certificate, `is valid from ${certificate.x509.validFrom} on`);
  if (!isForPurpose(certificate, purpose))
    return reject('purpose', certificate, `has an extended key usage without ${purpose}`);
  return undefined;
}

/** Checks that `issuer` may sign the last certificate of `chain`, which begins with the leaf. */
function checkIssuer(issuer: Certificate, isAnchor: boolean, chain: readonly Certificate[]): Rejection | undefined {
  // Certificates before version 3 have no extensions, so only the trust store can declare them a CA.
  if (!(issuer.isCa ?? (isAnchor && issuer.version < 3)))
    return reject('invalid', issuer, 'has signed a certificate, but is not a CA');
  if (!issuer.maySignCertificates) return reject('invalid', issuer, 'has a key usage without keyCertSign');
  if (chain.length - 1 > issuer.pathLengthMax)
    return reject('invalid', issuer, `allows at most ${issuer.pathLengthMax} intermediate CAs below it`);
  const { nameConstraints } = issuer;
  if (nameConstraints === undefined) return undefined;
  for (const { names } of chain) {
    const name = forbiddenName(names, nameConstraints);
    if (name !== undefined) return reject('invalid', issuer, `has name constraints that do not allow ${name}`);
  }
  return undefined;
}

const isSameCa = (a: Certificate, b: Certificate): boolean =>
  a.subject.encoded.equals(b.subject.encoded) &&
  a.publicKeyInfo.equals(b.publicKeyInfo) &&
  JSON.stringify(a.names) === JSON.stringify(b.names);

function noIssuer(leaf: Certificate): Rejection {
  if (leaf.namesAsIssuer(leaf) && leaf.isSignedBy(leaf)) return reject('selfSigned', leaf, 'is signed by itself');
  return reject('untrusted', leaf, `is signed by "${leaf.issuerCommonName ?? ''}"`);
}

/**
 * Returns undefined if some chain from `leaf` to an anchor is valid. `intermediates` are untrusted and in any order. Every
 * candidate is tried, so an expired or cross-signed duplicate does not hide a good issuer. Host names are not checked here.
 */
export function verifyChain(
  leaf: Certificate,
  intermediates: readonly Certificate[],
  options: VerifyOptions,
): Rejection | undefined {
  const { trust } = options;
  let rejection = checkAlone(leaf, options);
  if (rejection !== undefined || trust.has(leaf)) return rejection;
  let checksLeft = SIGNATURE_CHECKS_MAX;
  const reachesAnchor = (last: Certificate, chain: readonly Certificate[]): boolean => {
    const anchors = trust.issuersOf(last);
    for (const issuer of [...anchors, ...intermediates.filter((each) => last.namesAsIssuer(each))]) {
      if (chain.some((each) => isSameCa(each, issuer))) continue;
      // Check the key first, because verifying a signature with an unsupported key can take tens of milliseconds.
      if (!issuer.hasSupportedKey) {
        rejection ??= unsupportedKey(issuer);
        continue;
      }
      if (checksLeft-- <= 0) return false;
      if (!last.isSignedBy(issuer)) continue;
      const isAnchor = anchors.includes(issuer);
      const broken = last.hasStrongSignature
        ? (checkAlone(issuer, options) ?? checkIssuer(issuer, isAnchor, chain))
        : reject('invalid', last, 'is signed with a weak or unsupported algorithm, such as SHA-1');
      if (broken === undefined && (isAnchor || reachesAnchor(issuer, [...chain, issuer]))) return true;
      rejection ??= broken;
    }
    return false;
  };
  return reachesAnchor(leaf, [leaf]) ? undefined : (rejection ?? noIssuer(leaf));
}
