import { generateKeyPairSync, randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { jwtVerify, SignJWT } from 'jose';
import { afterAll, describe, expect, it } from 'vitest';
import { JwtTokens } from '../../src/auth/jwt.js';
import type { JwtSigner } from '../../src/config.js';
import { authToken } from './auth-token.js';

const folder = mkdtempSync(join(tmpdir(), 'auth-token-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const PAIRS = {
  rsa: generateKeyPairSync('rsa', { modulusLength: 2048 }),
  ec: generateKeyPairSync('ec', { namedCurve: 'P-256' }),
  p384: generateKeyPairSync('ec', { namedCurve: 'P-384' }),
  p521: generateKeyPairSync('ec', { namedCurve: 'P-521' }),
  other: generateKeyPairSync('ec', { namedCurve: 'P-256' }),
  tiny: generateKeyPairSync('ec', { namedCurve: 'secp112r1' }),
  small: generateKeyPairSync('rsa', { modulusLength: 1024 }),
  ed: generateKeyPairSync('ed25519'),
};
for (const [name, { publicKey, privateKey }] of Object.entries(PAIRS)) {
  writeFileSync(join(folder, `${name}.pub`), publicKey.export({ type: 'spki', format: 'pem' }));
  writeFileSync(join(folder, `${name}.key`), privateKey.export({ type: 'pkcs8', format: 'pem' }));
}
writeFileSync(join(folder, 'secret'), 'quiet');
const SECRET = randomBytes(64);
writeFileSync(join(folder, 'long.key'), SECRET);
writeFileSync(join(folder, 'medium.key'), SECRET.subarray(0, 32));
writeFileSync(join(folder, 'short.key'), SECRET.subarray(0, 31));
const at = (text: string): string => text.replaceAll('@', `${folder}/`);

function authTokenWarnings(text: string): string[] {
  const warnings: string[] = [];
  authToken(text, 300, (warning) => warnings.push(warning));
  return warnings;
}

describe('--auth-token', () => {
  it.each(['utf8', 'utf16le'] as const)('reads key files in %s with a byte-order mark', (encoding) => {
    const write = (text: string): void => writeFileSync(join(folder, 'marked'), `\uFEFF${text}`, encoding);
    write(PAIRS.ec.privateKey.export({ type: 'pkcs8', format: 'pem' }).toString());
    expect(authTokenWarnings(at('jwt,sign-method=ES256,priv-key=@marked,pub-key=@ec.pub'))).toEqual([]);
    write(SECRET.toString('hex'));
    expect(authTokenWarnings(at('jwt,sign-method=HS256,priv-key=@marked'))).toEqual([
      expect.stringContaining('all its bytes are the secret'),
    ]);
  });

  it('simple tokens use the given TTL', () => {
    expect(authToken('simple', 7)).toEqual({ ttlSeconds: 7 });
  });

  it.each([
    ['HS256', 'priv-key=@long.key'],
    ['RS512', 'pub-key=@rsa.pub,priv-key=@rsa.key'],
    ['PS256', 'priv-key=@rsa.key'],
    ['ES256', 'pub-key=@ec.pub,priv-key=@ec.key'],
    ['EdDSA', 'pub-key=@ed.pub,priv-key=@ed.key'],
  ])('%s signs tokens and detects tampering', (method, keys) => {
    const { ttlSeconds, jwt } = authToken(at(`jwt,sign-method=${method},ttl=2m,${keys}`), 300);
    const signature = jwt?.sign?.('a.b') ?? Buffer.alloc(0);
    expect([ttlSeconds, jwt?.algorithm, jwt?.verify('a.b', signature)]).toEqual([120, method, true]);
    expect([jwt?.verify('a.c', signature), jwt?.verify('a.b', signature.subarray(1))]).toEqual([false, false]);
  });

  it.each([
    ...['256', '384', '512'].flatMap((bits) => [
      [`HS${bits}`, 'long'],
      [`RS${bits}`, 'rsa'],
      [`PS${bits}`, 'rsa'],
    ]),
    ['ES256', 'ec'],
    ['ES384', 'p384'],
    ['ES512', 'p521'],
    ['EdDSA', 'ed'],
  ])('%s starts without a warning, and exchanges tokens with jose', async (alg, name) => {
    const text = at(
      `jwt,sign-method=${alg},priv-key=@${name}.key,pub-key=,ttl=,aud=urn:kv,iss=https://id.example/?a=b`,
    );
    expect(authTokenWarnings(text)).toEqual([]);
    const { privateKey = SECRET, publicKey = SECRET } = PAIRS[name as keyof typeof PAIRS] ?? {};
    const signer = authToken(text, 300).jwt as JwtSigner;
    const tokens = new JwtTokens({ revision: 5, secret: SECRET }, signer, 60_000, Date.now);
    const ours = tokens.issue({ name: 'zoë' });
    expect((await jwtVerify(ours, publicKey)).payload).toMatchObject({ username: 'zoë', revision: 5 });
    const claims = { username: 'zoë', revision: 5, aud: 'urn:kv', iss: 'https://id.example/?a=b' };
    const theirs = await new SignJWT(claims).setProtectedHeader({ alg }).setExpirationTime('1m').sign(privateKey);
    expect(tokens.open(theirs)).toMatchObject({ name: 'zoë', revision: 5 });
  });

  it.each([
    ['HS512,priv-key=@medium.key', 'HS512 needs 64 bytes, but priv-key has 32'],
    ['ES256,priv-key=@p384.key', 'ES256 needs P-256, but priv-key uses secp384r1'],
    ['ES256,priv-key=@ec.key,pub-key=@other.pub', 'pub-key does not belong to priv-key'],
    ['HS256,priv-key=@medium.key,bits=3', 'the unknown option "bits" is ignored'],
  ])('%s starts with a warning', (options, warning) => {
    expect(authTokenWarnings(at(`jwt,sign-method=${options}`))).toEqual([expect.stringContaining(warning)]);
  });

  it.each([
    ['simple,ttl=5m', '"simple" takes no options'],
    ['jwt,sign-method=HS256,audience=a', 'the option "audience" is unknown, so it would be ignored: write aud'],
    ['jwt,sign-method=HS256,tll=1m', 'write ttl'],
  ])('refuses %s, whose option would be ignored', (text, message) => {
    expect(() => authToken(text, 7)).toThrow(message);
  });

  it('refuses a PSS signature without its leading zero byte', () => {
    const { sign, verify } = authToken(at('jwt,sign-method=PS256,priv-key=@rsa.key'), 300).jwt as JwtSigner;
    let signature: Buffer = Buffer.of(1);
    // The salt is random, so about one signature in 256 begins with a zero.
    while (signature[0] !== 0) signature = sign?.('a.b') as Buffer;
    expect([verify('a.b', signature), verify('a.b', signature.subarray(1))]).toEqual([true, false]);
  });

  it('without a private key, verifies tokens but cannot sign them', () => {
    expect(authToken(at('jwt,sign-method=RS256,pub-key=@rsa.pub'), 300).jwt?.sign).toBeUndefined();
  });

  it.each([
    ['odd', '"odd" is not a token type'],
    ['jwt', 'jwt needs a sign-method'],
    ['jwt,sign-method=none', '"none" is not a sign-method'],
    ['jwt,sign-method=RS256', 'needs a priv-key'],
    ['jwt,sign-method=RS256,priv-key=@none', 'no such file'],
    ['jwt,sign-method=RS256,priv-key=@secret', 'not a key in PEM'],
    ['jwt,sign-method=RS256,priv-key=@ec.key', 'needs a key of type rsa'],
    ['jwt,sign-method=RS256,priv-key=@rsa.key,ttl=0', 'ttl must be positive'],
    ['jwt,sign-method=HS256,priv-key=@secret', 'priv-key has 5 bytes, but needs at least 32, so tokens can be forged'],
    ['jwt,sign-method=HS512,priv-key=@short.key', 'create a key with "openssl rand 64", and give it to all members'],
    ['jwt,sign-method=RS256,priv-key=@small.key', 'priv-key has 1024 bits, but RS256 needs at least 2048'],
    ['jwt,sign-method=RS256,priv-key=@rsa.key,pub-key=@small.pub', 'pub-key has 1024 bits'],
    ['jwt,sign-method=PS256,pub-key=@small.pub', 'create a key with "openssl genrsa 2048"'],
    ['jwt,sign-method=ES256,priv-key=@tiny.key', 'priv-key uses secp112r1: create a key'],
    ['jwt,bits', '"bits" is not of the form name=value'],
    ['jwt,sign-method=HS256,priv-key=@long.key,aud=', 'aud is empty'],
  ])('%s is refused', (text, reason) => {
    expect(() => authToken(at(text), 300)).toThrow(reason);
  });
});
