// Predicts why others would refuse a member's own certificate. Peers are assumed to have this member's settings. Of clients,
// nothing is known but the URLs that they are told to use.

import type { TlsConfig } from '../../config.js';
import type { Certificate } from '../../x509/certificate.js';
import { isForHost, isForHostInNode } from '../../x509/hosts.js';
import { isForPurpose, type Purpose, verifyChain } from '../../x509/verify.js';
import { nameRefusalOf, type Verifier } from './client-certificates.js';
import { revocablesOf, signersOf } from './revocations.js';

export type Audience = 'clients' | 'peers';

/** Who sees a certificate, and what they check. */
export interface Judges extends Verifier {
  readonly audience: Audience;
  /** The local addresses of the connections to peers. */
  readonly sourceAddresses: ReadonlySet<string>;
}

/** Sentences, by a key that is the same for the same fault of another certificate. */
export type Faults = Map<string, string>;

/** The faults that need no knowledge of the other side's settings. */
export function plainFaultsOf(leaf: Certificate, purposes: readonly Purpose[], { ownHosts = [] }: TlsConfig): Faults {
  const faults: Faults = new Map();
  const { title, x509 } = leaf;
  if (Date.now() > leaf.notAfterMs) faults.set('expired', `${title} expired on ${x509.validTo}`);
  if (Date.now() < leaf.notBeforeMs) faults.set('notYetValid', `${title} is not valid before ${x509.validFrom}`);
  for (const purpose of purposes)
    if (!isForPurpose(leaf, purpose)) faults.set(purpose, `${title} has an extended key usage without ${purpose}`);
  for (const host of purposes.includes('serverAuth') ? ownHosts : [])
    if (!isForHost(leaf, host) && !isForHostInNode(leaf, host, 'counts'))
      faults.set(`host ${host}`, `${title} is not for ${host}, which this member advertises`);
  return faults;
}

/** `chain` begins with the leaf. */
export function faultsOf(chain: readonly Certificate[], purposes: readonly Purpose[], judges: Judges): Faults {
  const [leaf, ...intermediates] = chain;
  if (leaf === undefined) return new Map();
  const { config, audience } = judges;
  const faults = plainFaultsOf(leaf, purposes, config);
  if (audience === 'clients') return faults;

  const { trust, revoked, sourceAddresses } = judges;
  const { title, names } = leaf;
  const isLinked = signersOf({ leaf, intermediates }, trust).some((each) => trust.has(each));
  if (!isLinked)
    faults.set('issuer', `${title} is signed by "${leaf.issuerCommonName ?? ''}", which this member does not trust`);
  for (const purpose of isLinked ? purposes : []) {
    const rejection = verifyChain(leaf, intermediates, { trust, purpose, nowMs: Date.now() });
    const isListed = rejection?.certificate === leaf && ['expired', 'notYetValid', 'purpose'].includes(rejection.kind);
    if (rejection !== undefined && !isListed) faults.set(`chain ${rejection.kind}`, rejection.message);
  }
  const revocation = revoked.refusalOf(revocablesOf({ leaf, intermediates }, trust));
  if (revocation !== undefined) faults.set('revoked', revocation);
  const wrongName = nameRefusalOf({ leaf, isValidInOpenSsl: true }, config);
  if (wrongName !== undefined) faults.set('name', wrongName);
  // A DNS name may resolve to the source address, and a certificate without hosts passes.
  const listsOnlyAddresses = names.dns.length === 0 && names.ip.length > 0;
  if (config.checksOrigin === true && purposes.includes('clientAuth') && listsOnlyAddresses)
    for (const address of sourceAddresses)
      if (!isForHost(leaf, address))
        faults.set(`source ${address}`, `${title} is not for ${address}, from which this member connects`);
  return faults;
}

/** No setting of the other side makes up for these. Any other fault may be harmless, as when peers trust another CA. */
const FATAL = ['expired', 'notYetValid', 'serverAuth', 'clientAuth'];
const isFatal = (faults: Faults): boolean => FATAL.some((key) => faults.has(key));

/** The faults that a renewal would add. Empty if it also ends one and may work better than the previous certificate. */
export function addedFaults(previous: Faults, renewed: Faults): string[] {
  const endsFault = previous.keys().some((key) => !renewed.has(key));
  if (endsFault && (isFatal(previous) || !isFatal(renewed))) return [];
  return [...renewed].filter(([key]) => !previous.has(key)).map(([, sentence]) => sentence);
}
