import { afterAll, expect, it } from 'vitest';
import { day, TestAuthority } from '../../../test/support/fakes/certificates.js';
import type { TlsConfig } from '../../config.js';
import type { Logger } from '../../runtime/ports.js';
import { TlsIdentity } from './credentials.js';
import { expiriesOf } from './expiry.js';
import { issue } from './issue.js';

const authority = new TestAuthority();
afterAll(() => authority.remove());

const logger: Logger = { debug() {}, info() {}, warn() {}, error() {}, child: () => logger };

async function daysLeft(config: TlsConfig): Promise<() => Record<string, number>> {
  const identity = await TlsIdentity.open(config);
  return () => {
    identity.refresh(logger);
    const days = (ms: number): number => Math.round((ms - Date.now()) / 86_400_000);
    return Object.fromEntries(expiriesOf(identity).map(({ suffix, expiresMs }) => [`own${suffix}`, days(expiresMs)]));
  };
}

it('follows a renewal, but keeps the certificate in use if the new files are unusable', async () => {
  const { certFile, keyFile } = authority.issue('renewed', { notAfter: day(3) });
  const left = await daysLeft({ certFile, keyFile });
  expect(left()).toEqual({ own: 3 });
  authority.write('renewed.pem', authority.issue('other', { notAfter: day(10) }).cert);
  expect(left()).toEqual({ own: 3 });
  authority.issue('renewed', { notAfter: day(20) });
  expect(left()).toEqual({ own: 20 });
});

it('reports the outgoing certificate, and the issuing CA among others', async () => {
  const { certFile, keyFile } = authority.issue('server', { notAfter: day(5) });
  const outgoing = authority.issue('outgoing', { notAfter: day(7) });
  const others = [2, 90].map((n) =>
    issue({ commonName: `CA ${n}`, notBefore: day(-1), notAfter: day(n), usages: ['ca'] }),
  );
  const trustedCaFile = authority.write('all.pem', [authority.ca, ...others].map(({ cert }) => cert).join('\n'));
  const left = await daysLeft({
    certFile,
    keyFile,
    trustedCaFile,
    clientCertFile: outgoing.certFile,
    clientKeyFile: outgoing.keyFile,
  });
  expect(left()).toEqual({ own: 5, 'own-ca': 30, 'own-outgoing': 7 });
});
