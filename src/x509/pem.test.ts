import { afterAll, describe, expect, it } from 'vitest';
import { TestAuthority } from '../../test/support/fakes/certificates.js';
import { createSecurer } from '../client/connection/tls.js';
import { TlsIdentity } from '../net/tls/credentials.js';
import type { Logger } from '../runtime/ports.js';
import { chainIn, privateKeyIn } from './pem.js';
import { TrustStore } from './trust-store.js';

const authority = new TestAuthority();
afterAll(() => authority.remove());
const own = authority.issue('member');
const ca = authority.ca.cert;
const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le');

describe.each<[string, (pem: string) => Buffer]>([
  ['UTF-16 with a byte-order mark and CRLF', (pem) => utf16(`\ufeff${pem.replaceAll('\n', '\r\n')}`)],
  ['big-endian UTF-16', (pem) => utf16(`\ufeff${pem}`).swap16()],
  ['UTF-8 with a byte-order mark', (pem) => Buffer.from(`\ufeff${pem}`)],
  ['UTF-8, with a comment in Latin-1', (pem) => Buffer.from(`# Zürich\n${pem}`, 'latin1')],
  ['no final newline', (pem) => Buffer.from(pem.trim())],
  ['text around the blocks', (pem) => Buffer.from(`Bag Attributes\n  name: Zürich, NOT ENCRYPTED\n${pem}-----\n`)],
])('PEM in %s', (_, encode) => {
  it('yields its blocks, also from concatenated files', () => {
    const file = Buffer.concat([own.cert, own.key, ca].map(encode));
    expect([chainIn(file), privateKeyIn(file)]).toEqual([own.cert + ca, { pem: own.key }]);
  });

  it('is accepted by a server and by a client', async () => {
    const [cert, key, trusted] = [encode(own.cert), encode(own.key), encode(ca)];
    const identity = await TlsIdentity.open({
      certFile: authority.write('cert', cert),
      keyFile: authority.write('key', key),
      trustedCaFile: authority.write('trusted', trusted),
    });
    expect(identity.server({} as Logger)).toMatchObject({ cert: own.cert, key: own.key, ca: [ca] });
    expect(() => createSecurer({ cert, key, ca: trusted }, 'localhost', [])).not.toThrow();
  });
});

it('a file may end with NULs, as Mbed TLS writes it', () => {
  const file = Buffer.from(`${own.cert}${own.key}\0\0\0`);
  expect([chainIn(file), privateKeyIn(file)]).toEqual([own.cert, { pem: own.key }]);
});

it('a string may have a byte-order mark', () => {
  expect(chainIn(`\ufeff${own.cert}\ufeff${ca}`)).toBe(own.cert + ca);
});

it.each<[string, string | Buffer]>([
  ['UTF-16 without a byte-order mark', utf16(ca)],
  ['UTF-16 that a program has read as UTF-8', utf16(`\ufeff${ca}`).toString()],
  ['UTF-8 followed by UTF-16', Buffer.concat([Buffer.from(own.cert), utf16(ca)])],
  ['UTF-16 followed by UTF-8', Buffer.concat([utf16(`\ufeff${own.cert}`), Buffer.from(ca)])],
  ['UTF-16 of both byte orders', Buffer.concat([utf16(`\ufeff${own.cert}`), utf16(`\ufeff${ca}`).swap16()])],
  [
    'UTF-16 that a shell has joined with a newline',
    Buffer.concat([utf16(`\ufeff${own.cert}`), Buffer.from('\n'), utf16(`\ufeff${ca}`)]),
  ],
])('PEM in %s is refused with the cause', async (_, content) => {
  const cause = /no certificate in PEM; it is not text in UTF-8, or in UTF-16 with a byte-order mark/;
  expect(() => createSecurer({ ca: content }, 'localhost', [])).toThrow(cause);
  const files = { certFile: authority.write('cert', content), keyFile: authority.write('key', own.key) };
  await expect(TlsIdentity.open(files)).rejects.toThrow(cause);
});

it('a CA that is commented out is not trusted', () => {
  expect(TrustStore.fromPem(`# ${ca}`).isEmpty).toBe(true);
});

it('a damaged block is skipped in a bundle of CAs, but not in a chain', () => {
  for (const damaged of [own.cert.slice(0, 200), own.cert.replace('MII', 'M!I')]) {
    const store = TrustStore.fromPem(`${damaged}\n${ca}`);
    expect([store.forOpenSsl(), store.skipped]).toEqual([[ca], 1]);
    expect(chainIn(`${damaged}\n${ca}`)).toBeUndefined();
  }
});

it('recognises a key that is encrypted in the traditional format', () => {
  const headers = 'Proc-Type: 4,ENCRYPTED\nDEK-Info: AES-256-CBC,00\n\n';
  expect(privateKeyIn(`-----BEGIN EC PRIVATE KEY-----\n${headers}AAAA\n-----END EC PRIVATE KEY-----\n`)).toBe(
    'encrypted',
  );
});
