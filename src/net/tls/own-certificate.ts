// A certificate that a member presents, and its renewal. Invariant: a renewal never replaces a certificate that works better.

import type { Purpose } from '../../x509/verify.js';
import { addedFaults, faultsOf, type Judges, plainFaultsOf } from './faults.js';
import type { Pair, PairFiles } from './tls-files.js';

/** Loading a certificate that expires within this time logs a warning. */
const EXPIRES_SOON_MS = 14 * 86_400_000;

export class OwnCertificate {
  readonly files: PairFiles;
  readonly #purposes: readonly Purpose[];
  readonly #judges: Judges;
  inUse: Pair;
  /** What the files have, if that is usable but not in use. */
  #offered: Pair | undefined;

  constructor(files: PairFiles, first: Pair, purposes: readonly Purpose[], judges: Judges) {
    this.files = files;
    this.inUse = first;
    this.#purposes = purposes;
    this.#judges = judges;
  }

  get isOffered(): boolean {
    return this.#offered !== undefined;
  }

  /** Takes note of what the files have. `pair` is undefined if they are unusable. */
  offer(pair: Pair | undefined): void {
    const { isSettled } = this.files.cert;
    // A file that is being written may still lack its intermediates.
    const mayBeIncomplete = !isSettled && pair !== undefined && pair.chain.length < this.inUse.chain.length;
    this.#offered = mayBeIncomplete || pair?.cert === this.inUse.cert ? undefined : pair;
  }

  /** Starts to use the offered certificate, or returns why others would refuse it. */
  renew(): string | undefined {
    const offered = this.#offered;
    if (offered === undefined) return undefined;
    const faults = ({ chain }: Pair) => faultsOf(chain, this.#purposes, this.#judges);
    // Nobody verifies the certificate of auto TLS.
    const added = this.#judges.config.selfMade === undefined ? addedFaults(faults(this.inUse), faults(offered)) : [];
    if (added.length > 0) return `${this.#judges.audience} would refuse the new one, because ${added.join(', and ')}`;
    this.inUse = offered;
    this.#offered = undefined;
    return undefined;
  }

  /** About the certificate in use. */
  get warnings(): string[] {
    const [leaf] = this.inUse.chain;
    if (leaf === undefined) return [];
    const { audience, config } = this.#judges;
    const start = `certificate ${this.files.cert.path}`;
    const faults = [...plainFaultsOf(leaf, this.#purposes, config).values()];
    const warnings = faults.map((fault) => `${fault.replace(leaf.title, () => start)}: ${audience} reject it`);
    const leftMs = leaf.notAfterMs - Date.now();
    if (leftMs >= 0 && leftMs < EXPIRES_SOON_MS)
      warnings.push(`${start} expires on ${leaf.x509.validTo}: after that ${audience} reject it`);
    return warnings;
  }
}
