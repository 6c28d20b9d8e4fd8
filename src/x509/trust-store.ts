// Trust anchors: every certificate of a CA file, whether it is a root, an intermediate CA or a leaf.

import { Certificate } from './certificate.js';
import { childrenOf, field, firstElement, oidOf } from './der.js';
import { isCertificateBlock, type PemBlock, pemBlocks, toPem } from './pem.js';

/** serverAuth, clientAuth and anyExtendedKeyUsage. */
const TLS_PURPOSES = ['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2', '2.5.29.37.0'];

/** OpenSSL's TRUSTED CERTIFICATE format appends trust settings. Field 0 lists the purposes that are rejected. */
function isDistrusted(settings: Buffer): boolean {
  try {
    const rejected = settings.length > 0 && childrenOf(firstElement(settings)).find(({ tag }) => tag === field(0));
    return !!rejected && childrenOf(rejected, field(0)).some((purpose) => TLS_PURPOSES.includes(oidOf(purpose)));
  } catch {
    return true;
  }
}

function isReadableByOpenSsl(certificate: Certificate): boolean {
  try {
    return certificate.x509.publicKey.type === 'public';
  } catch {
    return false;
  }
}

const nameKey = ({ encoded }: Certificate['subject']): string => encoded.toString('latin1');

export class TrustStore {
  readonly #bySubject = new Map<string, Certificate[]>();
  /** The number of certificate blocks that were damaged or marked as distrusted. */
  readonly skipped: number = 0;

  constructor(blocks: readonly PemBlock[]) {
    for (const { der = Buffer.alloc(0) } of blocks.filter(isCertificateBlock)) {
      const certificate = Certificate.parse(der);
      if (certificate === undefined || isDistrusted(der.subarray(certificate.der.length))) this.skipped++;
      else if (!this.has(certificate)) {
        const key = nameKey(certificate.subject);
        this.#bySubject.set(key, [...(this.#bySubject.get(key) ?? []), certificate]);
      }
    }
  }

  static fromPem(input: string | Uint8Array): TrustStore {
    return new TrustStore(pemBlocks(input));
  }

  get isEmpty(): boolean {
    return this.#bySubject.size === 0;
  }

  get anchors(): Certificate[] {
    return [...this.#bySubject.values()].flat();
  }

  /** Whether this store has every anchor of `other`. */
  includes(other: TrustStore): boolean {
    return other === this || other.anchors.every((anchor) => this.has(anchor));
  }

  /** Whether this store has an anchor of `other` or the issuer of one, and so accepts what that anchor has issued. */
  overlaps(other: TrustStore): boolean {
    return other.anchors.some(
      (anchor) => this.has(anchor) || this.issuersOf(anchor).some((issuer) => anchor.isSignedBy(issuer)),
    );
  }

  /** A store with the anchors of both. It is this one if `other` adds nothing. */
  with(other: TrustStore): TrustStore {
    if (this.includes(other)) return this;
    const anchors = [...this.anchors, ...other.anchors];
    return new TrustStore(anchors.map(({ der }) => ({ label: 'CERTIFICATE', der, isEncrypted: false })));
  }

  has({ subject, der }: Certificate): boolean {
    return this.#bySubject.get(nameKey(subject))?.some((anchor) => anchor.der.equals(der)) ?? false;
  }

  /** The anchors whose subject is the issuer of `certificate`. Signatures are not checked. */
  issuersOf(certificate: Certificate): readonly Certificate[] {
    return this.#bySubject.get(nameKey(certificate.issuer)) ?? [];
  }

  /**
   * The `ca` option of a secure context. OpenSSL uses it for its verdict, to name the acceptable CAs to clients and to complete
   * our own chain. Node follows issuers in that store until it reaches a self-signed certificate, and never returns
   * if CAs have cross-signed each other. A certificate that would close such a cycle is therefore left out.
   */
  forOpenSsl(): string[] {
    const linked: Certificate[] = [];
    const closesCycle = (certificate: Certificate): boolean => {
      const reached = new Set([certificate]);
      for (const at of reached) {
        if (at !== certificate && at.namesAsIssuer(certificate)) return true;
        for (const next of linked) if (at.namesAsIssuer(next)) reached.add(next);
      }
      return false;
    };
    const kept: Certificate[] = [];
    for (const certificate of this.anchors) {
      if (!isReadableByOpenSsl(certificate)) continue;
      if (!certificate.looksIssuedBy(certificate)) {
        if (closesCycle(certificate)) continue;
        linked.push(certificate);
      }
      kept.push(certificate);
    }
    return kept.map(({ der }) => toPem('CERTIFICATE', der));
  }
}
