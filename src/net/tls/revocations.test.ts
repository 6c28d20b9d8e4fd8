import { expect, it } from 'vitest';
import { day } from '../../../test/support/fakes/certificates.js';
import { basic, bundle, certificateOf, keyPem, type Made, make } from '../../../test/support/fakes/chains.js';
import { TrustStore } from '../../x509/trust-store.js';
import { revoke } from './issue.js';
import { Revocations, revocablesOf } from './revocations.js';

// Serial numbers default to 0x1000, so certificates from different CAs can have the same one.
const ca = (name: string, by?: Made, serial = 0x1000): Made => make({ name, by, serial, extensions: [basic(true)] });
const root = ca('root', undefined, 0x7000);
const service = ca('service', root);
const team = ca('team', service, 0x1002);
const lost = make({ name: 'lost', by: service, extensions: [] });
const good = make({ name: 'good', by: service, serial: 0x1001, extensions: [] });
const deep = make({ name: 'deep', by: team, extensions: [] });
const trust = TrustStore.fromPem(bundle([team, service, root]));

const listOf = (issuer: Made, { serial }: Made): string =>
  revoke([serial.toString(16)], { cert: issuer.pem, key: keyPem(issuer) }, day(-1), day(1));

function refusedBy(file: Buffer): string[] {
  const revocations = Revocations.parse(file);
  const isRefused = (made: Made): boolean => {
    const peer = { leaf: certificateOf(made), intermediates: [], rejection: undefined, isValidInOpenSsl: true };
    return revocations.refusalOf(revocablesOf(peer, trust)) !== undefined;
  };
  return [lost, good, deep].filter(isRefused).map(({ name }) => name);
}

it('a serial number is revoked for its issuer only', () => {
  expect(refusedBy(Buffer.from(listOf(service, lost)))).toEqual(['lost']);
});

it('revoking a CA revokes everything below it, even below another trusted CA', () => {
  expect(refusedBy(Buffer.from(listOf(root, service)))).toEqual(['lost', 'good', 'deep']);
});

it('a list applies even if it spells its issuer differently, or is in UTF-16', () => {
  expect(refusedBy(Buffer.from(listOf(ca('SERVICE '), lost)))).toEqual(['lost']);
  expect(refusedBy(Buffer.from(`\ufeff${listOf(service, lost)}`, 'utf16le'))).toEqual(['lost']);
});

it('a truncated list or a certificate is not mistaken for an empty list', () => {
  const truncated = listOf(service, lost) + listOf(root, service).slice(0, 100);
  for (const file of [Buffer.from(truncated), certificateOf(lost).der, certificateOf(root).der, Buffer.alloc(0)])
    expect(() => Revocations.parse(file)).toThrow('malformed');
});
