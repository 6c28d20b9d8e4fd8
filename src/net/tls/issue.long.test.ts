// Needs: openssl

import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type CertificateRequest, type Issued, issue, revoke } from './issue.js';
import { Revocations } from './revocations.js';

const revokedIn = (list: Buffer): ReadonlySet<string> => new Set(Revocations.parse(list).serialNumbers);

const DAY_MS = 86_400_000;
const day = (n: number): Date => new Date(Date.now() + n * DAY_MS);
const request = (commonName: string, more: Partial<CertificateRequest> = {}): CertificateRequest => ({
  commonName,
  notBefore: day(-1),
  notAfter: day(1),
  usages: ['client'],
  ...more,
});

let folder: string;
const file = (name: string, text: string): string => {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
};
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'hexkeep-issue-'));
});
afterAll(() => rmSync(folder, { recursive: true }));

describe('certificates', () => {
  const ca: Issued = issue(request('Development CA', { organization: 'Ünï, "q"', usages: ['ca'] }));

  it('contain the issuer, subject, validity period and usages', () => {
    const hosts = ['localhost', '*.cells.example', '127.0.0.1', '::1'];
    const server = issue(
      request('node1', { hosts, notAfter: new Date('2060-01-01'), usages: ['server', 'client'] }),
      ca,
    );
    const cert = new X509Certificate(server.cert);
    const authority = new X509Certificate(ca.cert);
    expect([cert.subject, cert.checkIssued(authority), cert.verify(authority.publicKey), cert.ca]).toEqual([
      'CN=node1',
      true,
      true,
      false,
    ]);
    expect(cert.subjectAltName).toBe(
      'DNS:localhost, DNS:*.cells.example, IP Address:127.0.0.1, IP Address:0:0:0:0:0:0:0:1',
    );
    expect(new Date(cert.validTo)).toEqual(new Date('2060-01-01'));
    expect(cert.checkHost('a.cells.example')).toBe('*.cells.example');
    expect(issue(request('x'), ca).cert).not.toBe(issue(request('x'), ca).cert);
  });

  it('are accepted by OpenSSL, as are revocation lists', () => {
    const good = issue(request('good'), ca);
    const bad = issue(request('bad'), ca);
    const list = revoke([new X509Certificate(bad.cert).serialNumber], ca, day(-1), day(1));
    const trusted = file('ca.pem', ca.cert);
    const crl = file('crl.pem', list);
    const verify = (name: string, { cert }: Issued): string => {
      const args = [
        'verify',
        '-x509_strict',
        '-purpose',
        'sslclient',
        '-crl_check',
        '-CRLfile',
        crl,
        '-CAfile',
        trusted,
      ];
      try {
        return execFileSync('openssl', [...args, file(name, cert)], { encoding: 'utf8', stdio: 'pipe' });
      } catch (error) {
        return (error as { stderr: string }).stderr;
      }
    };
    expect(verify('good.pem', good)).toContain('OK');
    expect(verify('bad.pem', bad)).toContain('certificate revoked');
    const revoked = revokedIn(Buffer.from(list));
    expect([good, bad].map(({ cert }) => revoked.has(new X509Certificate(cert).serialNumber))).toEqual([false, true]);
    expect(revokedIn(Buffer.from(revoke([], ca, day(-1), day(1)))).size).toBe(0);
    expect(() => revokedIn(Buffer.from('no list'))).toThrow();
  });
});

it('a revocation list preserves serial numbers of any length and leading byte', () => {
  const ca = issue({ commonName: 'CA', notBefore: day(-1), notAfter: day(2), usages: ['ca'] });
  const serials = ['01', '0A11', '7F', '80FF', '1000'];
  const list = revoke(serials, ca, day(-1), day(1));
  const another = revoke(['0B'], ca, day(-1), day(1));
  expect([...revokedIn(Buffer.from(list + another))]).toEqual([...serials, '0B']);
});
