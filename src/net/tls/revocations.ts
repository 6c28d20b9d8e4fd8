// Certificate revocation lists (RFC 5280, section 5). An entry names a certificate by issuer and serial number.

import { attributesOf, type Certificate, serialOf } from '../../x509/certificate.js';
import { childrenOf, type Element, expectTag, firstElement, malformed, oidOf, Tag } from '../../x509/der.js';
import type { Peer } from '../../x509/peer-chain.js';
import { pemBlocks } from '../../x509/pem.js';
import type { TrustStore } from '../../x509/trust-store.js';

/** CN, serialNumber, C, L, ST, street, O, OU and postalCode. */
const COMPARED_ATTRIBUTES = /^2\.5\.4\.(?:3|5|6|7|8|9|10|11|17)$/;
/** The entry extension with which an indirect list names another issuer. */
const CERTIFICATE_ISSUER = '2.5.29.29';
const ANY_ISSUER = '*';

/**
 * Go tools re-encode the issuer name of a revocation list: they change string types and order, and drop uncommon
 * attributes. A missed match would admit a revoked certificate, so names are compared loosely.
 */
const issuerKeyOf = (name: Element): string =>
  JSON.stringify(
    attributesOf(name)
      .filter(([oid]) => COMPARED_ATTRIBUTES.test(oid))
      .map(([oid, value]) => `${oid}=${value.trim().replace(/\s+/g, ' ').toLowerCase()}`)
      .sort(),
  );

/** The fields of a certificate that are kept for revocation checks while its connection is open. */
export interface Revocable {
  readonly issuer: string;
  readonly serialNumber: string;
  readonly title: string;
}

export const revocableOf = ({ issuer, serialNumber, title }: Certificate): Revocable => ({
  issuer: issuerKeyOf(issuer),
  serialNumber,
  title,
});

type Chain = Pick<Peer, 'leaf' | 'intermediates'>;

/** Returns the leaf and the sent or trusted CAs above it, following only CAs for which `counts` returns true. */
export function signersOf(
  { leaf, intermediates }: Chain,
  trust: TrustStore,
  counts = (_: Certificate) => true,
): Certificate[] {
  const reached = new Set([leaf]);
  for (const at of reached) {
    for (const issuer of [...trust.issuersOf(at), ...intermediates]) {
      if (reached.has(issuer) || !counts(issuer)) continue;
      if ((at.namesAsIssuer(issuer) || at.looksIssuedBy(issuer)) && at.isSignedBy(issuer)) reached.add(issuer);
    }
  }
  return [...reached];
}

/** The leaf and every CA above it, also above the anchor: revoking any of them revokes the leaf. */
export const revocablesOf = (peer: Chain, trust: TrustStore): Revocable[] => signersOf(peer, trust).map(revocableOf);

/**
 * Whether we can link the leaf to a trust anchor ourselves. OpenSSL does not report the path that it verified, so
 * without this check a client could hide a revoked CA behind an expired or forged duplicate.
 */
export const isPathKnown = (peer: Peer, trust: TrustStore, nowMs: number): boolean =>
  peer.rejection === undefined ||
  signersOf(peer, trust, (ca) => ca.notBeforeMs <= nowMs && nowMs <= ca.notAfterMs).some((each) => trust.has(each));

export class Revocations {
  /** The issuers of revoked certificates, by serial number. */
  readonly #issuers = new Map<string, string[]>();

  /** Reads one list in DER, or all lists in PEM. Throws if there is none or one is damaged. */
  static parse(file: Buffer): Revocations {
    const revocations = new Revocations();
    const lists = pemBlocks(file).filter(({ label }) => label === 'X509 CRL');
    for (const { der } of lists.length === 0 ? [{ der: file }] : lists) {
      if (der === undefined) throw malformed();
      revocations.#add(der);
    }
    return revocations;
  }

  get serialNumbers(): readonly string[] {
    return [...this.#issuers.keys()];
  }

  /** A list with the entries of both. */
  with(other: Revocations): Revocations {
    const both = new Revocations();
    for (const [serialNumber, issuers] of [...this.#issuers, ...other.#issuers])
      both.#issuers.set(serialNumber, [...new Set([...(both.#issuers.get(serialNumber) ?? []), ...issuers])]);
    return both;
  }

  /** Why these certificates are refused; undefined if none of them is revoked. */
  refusalOf(certificates: readonly Revocable[]): string | undefined {
    const found = certificates.find(({ issuer, serialNumber }) =>
      this.#issuers.get(serialNumber)?.some((listed) => listed === issuer || listed === ANY_ISSUER),
    );
    return found && `${found.title} is revoked: get a new one`;
  }

  #add(der: Buffer): void {
    const fields = childrenOf(childrenOf(firstElement(der))[0]);
    if (fields[0]?.tag === Tag.integer) fields.shift();
    const [, name, thisUpdate, ...rest] = fields;
    // This field distinguishes a revocation list from a certificate.
    if (thisUpdate?.tag !== Tag.utcTime) expectTag(thisUpdate, Tag.generalizedTime);
    let issuer = issuerKeyOf(expectTag(name, Tag.sequence));
    for (const entry of rest.filter(({ tag }) => tag === Tag.sequence).flatMap((list) => childrenOf(list))) {
      const [serial, , extensions] = childrenOf(entry);
      const ids = extensions === undefined ? [] : childrenOf(extensions).map((each) => oidOf(childrenOf(each)[0]));
      // This entry and the following ones belong to other CAs. They match by serial number alone, as all entries do in
      // etcd.
      if (ids.includes(CERTIFICATE_ISSUER)) issuer = ANY_ISSUER;
      const serialNumber = serialOf(serial);
      this.#issuers.set(serialNumber, [...(this.#issuers.get(serialNumber) ?? []), issuer]);
    }
  }
}
