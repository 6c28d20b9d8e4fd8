import { expect, it } from 'vitest';
import { permittedUrls, tlsFor } from './encryption.js';

const tls = { ca: 'ca' };
const [SECURE, PLAIN, LOCAL] = ['https://a:1', 'http://a:2', 'http://127.0.0.1:2'];

it.each([
  [[SECURE], true, tls],
  [['a:1'], true, tls],
  [[LOCAL, 'http://[::1]:2', 'unix://socket'], false, undefined],
])('connects to %j, with a secret: %s', (configured, sendsSecret, expected) => {
  expect(tlsFor(configured, { tls, configured, sendsSecret })).toBe(expected);
});

it.each([
  [[LOCAL], true],
  [[PLAIN], false],
  [[SECURE, LOCAL], false],
])('refuses %j, with a secret: %s', (configured, sendsSecret) => {
  expect(() => tlsFor(configured, { tls, configured, sendsSecret })).toThrow('is not encrypted');
});

it.each([tls, undefined])("sends no secret to a member's plaintext URL after an encrypted one, with %j", (given) => {
  const protection = { tls: given, configured: [SECURE], sendsSecret: true };
  expect(() => tlsFor([PLAIN], protection)).toThrow(`a member advertises ${PLAIN}`);
  expect(permittedUrls([PLAIN, 'https://b:1'], protection)).toEqual(['https://b:1']);
  expect(permittedUrls([PLAIN], protection)).toEqual([PLAIN]);
  expect(tlsFor([PLAIN], { ...protection, sendsSecret: false })).toBeUndefined();
});

it.each(['a:1', PLAIN, LOCAL])('sends no secret to %s if only the verification is turned off', (endpoint) => {
  const protection = { tls: undefined, skipsVerification: true, configured: [endpoint] };
  expect(() => tlsFor([endpoint], { ...protection, sendsSecret: true })).toThrow('is not encrypted');
  expect(tlsFor([endpoint], { ...protection, sendsSecret: false })).toBeUndefined();
});

it('leaves a command without any TLS alone', () => {
  expect(tlsFor([PLAIN], { tls: undefined, configured: ['b:1'], sendsSecret: true })).toBeUndefined();
});
