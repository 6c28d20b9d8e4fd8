// When the certificates in use expire.

import type { Certificate } from '../../x509/certificate.js';
import type { Suffix, TlsIdentity } from './credentials.js';

export interface Expiry {
  readonly suffix: Exclude<Suffix, '-crl'>;
  readonly file: string;
  readonly expiresMs: number;
}

const ends = (certificates: readonly Certificate[]): number[] => certificates.map(({ notAfterMs }) => notAfterMs);

/** A CA file may hold unrelated or superseded CAs. The issuer of the member's own chain counts, if it is there. */
function authorityEndMs(chain: readonly Certificate[], trusted: readonly Certificate[]): number {
  const issuers = trusted.filter((each) => chain.some((own) => own.looksIssuedBy(each)));
  return Math.max(...ends(issuers.length > 0 ? issuers : trusted));
}

export function expiriesOf(identity: TlsIdentity): Expiry[] {
  const { trustedCaFile } = identity.config;
  const expiries: Expiry[] = [];
  for (const suffix of ['', '-outgoing'] as const) {
    const own = identity.own.get(suffix);
    if (own === undefined || own.inUse.chain.length === 0) continue;
    const { chain } = own.inUse;
    // A chain expires with the first of its certificates.
    expiries.push({ suffix, file: own.files.cert.path, expiresMs: Math.min(...ends(chain)) });
    if (suffix === '' && trustedCaFile !== undefined)
      expiries.push({ suffix: '-ca', file: trustedCaFile, expiresMs: authorityEndMs(chain, identity.trust.anchors) });
  }
  return expiries;
}
