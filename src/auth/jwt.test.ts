import { createHmac } from 'node:crypto';
import { jwtVerify } from 'jose';
import { describe, expect, it } from 'vitest';
import { User } from '../../proto/gen/users.js';
import type { JwtSigner } from '../config.js';
import { errors } from '../errors.js';
import type { Logger } from '../runtime/ports.js';
import { JwtTokens } from './jwt.js';
import { KnownTokens } from './tokens.js';

const KEY = Buffer.alloc(32, 'k');
const NOW = 1_000_000;
const CLAIMS = { username: 'bob', revision: 5, exp: NOW + 60 };
const BOB = { ...User.empty(), name: 'bob' };

type Origin = Pick<JwtSigner, 'audience' | 'issuer'>;

const mac = (text: string): Buffer => createHmac('sha256', KEY).update(text).digest();
const part = (value: object): string =>
  (Buffer.isBuffer(value) ? value : Buffer.from(JSON.stringify(value))).toString('base64url');

function signed(claims: object, header: object = {}): string {
  const text = `${part({ alg: 'HS256', ...header })}.${part(claims)}`;
  return `${text}.${part(mac(text))}`;
}

function member(origin: Origin = {}, secret = 'secret', logger?: Pick<Logger, 'warn'>): KnownTokens {
  const verify = (text: string, signature: Uint8Array): boolean => mac(text).equals(signature);
  const signer = { algorithm: 'HS256', sign: mac, verify, ...origin };
  const nowMs = (): number => NOW * 1_000;
  const table = { revision: 5, secret: Buffer.from(secret) };
  return new KnownTokens(new JwtTokens(table, signer, 60_000, nowMs, logger), 60_000, nowMs);
}

function accepts(tokens: KnownTokens, token: string): boolean {
  try {
    return tokens.open(token).name === 'bob';
  } catch (error) {
    if (errors.invalidAuthToken.is(error)) return false;
    throw error;
  }
}

it('agrees with jose on every combination of headers, registered claims and options', async () => {
  const headers = [
    {},
    { typ: 'JWT', kid: 'x' },
    { alg: 'none' },
    { alg: 'hs256' },
    { crit: ['x'], x: 1 },
    { crit: [] },
  ];
  const times = [
    ...[NOW + 1, NOW + 1.5, NOW, `${NOW + 9}`, null, undefined].map((exp) => ({ exp })),
    ...[NOW, NOW + 1, '0', null].map((nbf) => ({ nbf })),
    ...[NOW, 'now'].map((iat) => ({ iat })),
  ];
  const audiences = [undefined, 'kv', 'KV', 'kv2', ['a', 'kv'], ['a'], [], 7, null].map((aud) => ({ aud }));
  const issuers = [undefined, 'id', 'other', ['id']].map((iss) => ({ iss }));
  const tokens = [
    ...headers.flatMap((header) => times.map((time) => signed({ ...CLAIMS, aud: 'kv', iss: 'id', ...time }, header))),
    ...audiences.flatMap((aud) => issuers.map((iss) => signed({ ...CLAIMS, ...aud, ...iss }))),
  ];
  const verdicts = new Set<boolean>();
  for (const origin of [{ audience: 'kv' }, { audience: 'kv', issuer: 'id' }]) {
    const options = { ...origin, algorithms: ['HS256'], requiredClaims: ['exp'], currentDate: new Date(NOW * 1_000) };
    for (const token of tokens) {
      const expected = await jwtVerify(token, KEY, options).then(Boolean, () => false);
      expect(accepts(member(origin), token), token).toBe(expected);
      verdicts.add(expected);
    }
  }
  expect(verdicts.size).toBe(2);
});

it('refuses any audience if none is configured, and logs the reason once', () => {
  const logged: unknown[] = [];
  const tokens = member({}, 'secret', { warn: (fields) => logged.push(fields) });
  expect(accepts(tokens, signed({ ...CLAIMS, iss: 'anyone' }))).toBe(true);
  for (const aud of ['billing', ['billing'], []]) expect(accepts(tokens, signed({ ...CLAIMS, aud }))).toBe(false);
  expect(accepts(tokens, 'a.b.c')).toBe(false);
  expect(logged).toEqual([{ reason: expect.stringContaining('aud option') }]);
});

it('refuses malformed encodings', () => {
  const token = signed(CLAIMS);
  // The last character of this signature has two unused bits.
  const respelled = token.slice(0, -1) + String.fromCharCode(token.charCodeAt(token.length - 1) + 1);
  const wrong = [
    respelled,
    `${token}=`,
    signed([CLAIMS]),
    signed(Buffer.from(JSON.stringify({ ...CLAIMS, note: 'é' }), 'latin1')),
    signed(Buffer.from('{"username":"bob","revision":5,"exp":1e999}')),
  ];
  expect([token, ...wrong].map((one) => accepts(member(), one))).toEqual([true, ...wrong.map(() => false)]);
});

describe('a token that a member issued', () => {
  const origin = { audience: 'kv', issuer: 'id' };

  it('is valid in its own cluster only', () => {
    const token = member().issue(BOB);
    expect(['secret', 'another', ''].map((secret) => accepts(member({}, secret), token))).toEqual([true, false, false]);
  });

  it('stays valid while aud and iss are configured member by member', () => {
    expect(accepts(member(origin), member().issue(BOB))).toBe(true);
    expect(accepts(member(), member(origin).issue(BOB))).toBe(true);
  });

  it('is valid without an epoch, as earlier releases issue it, unless an audience is required', () => {
    expect([member(), member(origin)].map((one) => accepts(one, signed(CLAIMS)))).toEqual([true, false]);
  });
});
