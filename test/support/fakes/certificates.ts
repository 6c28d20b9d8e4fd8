// Generates certificates while a test runs.

import { X509Certificate } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type CertificateRequest, type Issued, issue, revoke } from '../../../src/net/tls/issue.js';

const DAY_MS = 86_400_000;
/** The date `n` days from now. */
export const day = (n: number): Date => new Date(Date.now() + n * DAY_MS);

export interface CertificateFiles extends Issued {
  readonly certFile: string;
  readonly keyFile: string;
}

/** A CA, and a temporary folder for the certificates it signs. */
export class TestAuthority {
  readonly folder = mkdtempSync(join(tmpdir(), 'hexkeep-tls-'));
  readonly ca: Issued;
  readonly caFile: string;

  constructor(commonName = 'Test CA') {
    this.ca = issue({ commonName, notBefore: day(-1), notAfter: day(30), usages: ['ca'] });
    this.caFile = this.write('ca.pem', this.ca.cert);
  }

  write(name: string, text: string | Uint8Array): string {
    const path = join(this.folder, name);
    writeFileSync(path, text);
    return path;
  }

  /**
   * Writes `NAME.pem` and `NAME-key.pem`; by default a valid certificate for localhost. A null `issuer` makes it
   * self-signed.
   */
  issue(name: string, request: Partial<CertificateRequest> = {}, issuer: Issued | null = this.ca): CertificateFiles {
    const whole: CertificateRequest = {
      commonName: name,
      hosts: ['localhost', '127.0.0.1'],
      notBefore: day(-1),
      notAfter: day(30),
      usages: ['server', 'client'],
      ...request,
    };
    const issued = issue(whole, issuer ?? undefined);
    return {
      ...issued,
      certFile: this.write(`${name}.pem`, issued.cert),
      keyFile: this.write(`${name}-key.pem`, issued.key),
    };
  }

  /** Writes a certificate revocation list and returns its path. */
  revoke(certificates: readonly Issued[], name = 'revoked.pem'): string {
    const serials = certificates.map(({ cert }) => new X509Certificate(cert).serialNumber);
    return this.write(name, revoke(serials, this.ca, day(-1), day(1)));
  }

  remove(): void {
    rmSync(this.folder, { recursive: true });
  }
}
