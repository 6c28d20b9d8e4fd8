// Parses --auth-token and --auth-token-ttl, which configure the tokens of logged-in users.

import {
  constants,
  createHmac,
  createPrivateKey,
  createPublicKey,
  type KeyObject,
  sign,
  timingSafeEqual,
  verify,
} from 'node:crypto';
import { editDistance } from '../../src/client/base/nearest.js';
import type { JwtSigner, NodeConfig } from '../../src/config.js';
import { ConfigError } from '../../src/errors.js';
import { readUserFile } from '../../src/runtime/user-file.js';
import { decodeText, decodeTextLeniently, markedEncoding, NOT_TEXT } from '../../src/text-file.js';
import { durationFlagMs } from './duration.js';

const JWT_TTL = '5m';

/** A JWT signing algorithm (RFC 7518): its key type, and Node's name for its hash. */
interface Algorithm {
  readonly key: 'secret' | 'rsa' | 'ec' | 'ed25519';
  readonly hash: string | null;
}

const ALGORITHMS: ReadonlyMap<string, Algorithm> = new Map([
  ...['256', '384', '512'].flatMap((bits): [string, Algorithm][] => [
    [`HS${bits}`, { key: 'secret', hash: `sha${bits}` }],
    [`RS${bits}`, { key: 'rsa', hash: `sha${bits}` }],
    [`PS${bits}`, { key: 'rsa', hash: `sha${bits}` }],
    [`ES${bits}`, { key: 'ec', hash: `sha${bits}` }],
  ]),
  ['EdDSA', { key: 'ed25519', hash: null }],
]);
/** The shortest secret that any HMAC algorithm allows (RFC 7518, 3.2). One token lets its holder try secrets offline. */
const SECRET_BYTES_MIN = 32;
/** Minimum RSA key size (RFC 7518, 3.3 and 3.5). */
const RSA_BITS_MIN = 2_048;
/** The curve of each ECDSA algorithm, under its RFC name and its OpenSSL name (RFC 7518, 3.4). */
const CURVES: ReadonlyMap<string, readonly [name: string, openssl: string]> = new Map([
  ['ES256', ['P-256', 'prime256v1']],
  ['ES384', ['P-384', 'secp384r1']],
  ['ES512', ['P-521', 'secp521r1']],
]);
const OPTIONS = ['pub-key', 'priv-key', 'sign-method', 'ttl', 'aud', 'iss'];

type Warn = (message: string) => void;

const fail = (what: string): never => {
  throw new ConfigError(`--auth-token: ${what}`);
};

/** Members with different keys refuse each other's tokens, so the remedy concerns all of them. */
const failWeak = (fault: string, command: string): never =>
  fail(
    `${fault}, so tokens can be forged: create a key with "${command}", and give it to all members and token issuers`,
  );

/** Whether an option is a misspelled or longer form of a known one, such as `audience`. */
const resembles = (name: string, known: string): boolean =>
  name.trim().toLowerCase().startsWith(known) || editDistance(name, known) <= 1;

/**
 * Parses `simple`, or `jwt` with its options. Throws ConfigError, also for a key of the wrong type, and for one that can be
 * guessed, although etcd accepts that. Faults that let nobody forge a token only cause a warning, because etcd starts with them.
 */
export function authToken(
  text: string,
  ttlSeconds: number,
  warn: Warn = () => {},
): NonNullable<NodeConfig['authToken']> {
  const note: Warn = (message) => warn(`--auth-token: ${message}`);
  const [kind = '', ...rest] = text.split(',');
  if (kind === 'simple' || kind === '') {
    if (rest.some((option) => option !== ''))
      fail('"simple" takes no options: remove them, and set its lifetime with --auth-token-ttl, or write jwt');
    return { ttlSeconds };
  }
  if (kind !== 'jwt') return fail(`"${kind}" is not a token type: write simple, or jwt and its options`);
  const options = new Map<string, string>();
  for (const option of rest) {
    const [, name = '', value = ''] =
      /^([^=]*)=(.*)$/s.exec(option) ?? fail(`"${option}" is not of the form name=value`);
    const meant = OPTIONS.includes(name) ? undefined : OPTIONS.find((known) => resembles(name, known));
    if (meant !== undefined) fail(`the option "${name}" is unknown, so it would be ignored: write ${meant}`);
    if (!OPTIONS.includes(name)) note(`the unknown option "${name}" is ignored; jwt has ${OPTIONS.join(', ')}`);
    // As in etcd, an empty option counts as absent. An empty aud or iss is an error, so that an unset shell variable
    // cannot disable a check.
    else if (value !== '') options.set(name, value);
    else if (name === 'aud' || name === 'iss') fail(`${name} is empty`);
  }
  const ttlMs = durationFlagMs('auth-token', options.get('ttl') ?? JWT_TTL);
  if (ttlMs <= 0) fail('ttl must be positive');
  const jwt = { ...signerOf(options, note), audience: options.get('aud'), issuer: options.get('iss') };
  return { ttlSeconds: ttlMs / 1_000, jwt };
}

function signerOf(options: ReadonlyMap<string, string>, warn: Warn): JwtSigner {
  const name = options.get('sign-method') ?? fail('jwt needs a sign-method, such as RS256');
  const algorithm =
    ALGORITHMS.get(name) ?? fail(`"${name}" is not a sign-method: use one of ${[...ALGORITHMS.keys()].join(', ')}`);
  const read = (option: string): Buffer | undefined => {
    const file = options.get(option);
    return file === undefined ? undefined : readUserFile(`--auth-token: ${option}`, file).bytes;
  };
  const [secret, publicPem] = [read('priv-key'), read('pub-key')];
  if (algorithm.key === 'secret') return hmacSigner(name, algorithm, secret ?? fail(`${name} needs a priv-key`), warn);
  const pem = (option: string, bytes: Buffer | undefined): Buffer | undefined =>
    bytes && Buffer.from(decodeTextLeniently(bytes) ?? fail(`${option}: ${NOT_TEXT}`));
  return keySigner(name, algorithm, warn, pem('priv-key', secret), pem('pub-key', publicPem));
}

function hmacSigner(algorithm: string, { hash }: Algorithm, secret: Buffer, warn: Warn): JwtSigner {
  if (secret.length === 0) fail('priv-key: the file is empty');
  // As in etcd, the secret is the file's raw bytes. Random bytes may start like a byte-order mark, so warn only if the
  // content is text.
  if (markedEncoding(secret) !== undefined && /^[\s!-~]+$/.test(decodeText(secret) ?? '')) {
    warn(
      'priv-key has a byte-order mark or is UTF-16; all its bytes are the secret, so a program that has only its text signs differently',
    );
  }
  const mac = (text: string): Buffer =>
    createHmac(hash as string, secret)
      .update(text)
      .digest();
  const hashBytes = mac('').length;
  const command = `openssl rand ${hashBytes}`;
  if (secret.length < SECRET_BYTES_MIN)
    failWeak(`priv-key has ${secret.length} bytes, but needs at least ${SECRET_BYTES_MIN}`, command);
  if (secret.length < hashBytes) {
    warn(
      `short key: ${algorithm} needs ${hashBytes} bytes, but priv-key has ${secret.length}, so other programs may refuse it; create one with "${command}"`,
    );
  }
  return {
    algorithm,
    sign: mac,
    verify: (text, signature) => {
      const expected = mac(text);
      return signature.length === expected.length && timingSafeEqual(expected, signature);
    },
  };
}

function checkStrength(name: string, option: string, key: KeyObject, warn: Warn): void {
  const { modulusLength = RSA_BITS_MIN, namedCurve } = key.asymmetricKeyDetails ?? {};
  if (modulusLength < RSA_BITS_MIN)
    failWeak(
      `${option} has ${modulusLength} bits, but ${name} needs at least ${RSA_BITS_MIN}`,
      `openssl genrsa ${RSA_BITS_MIN}`,
    );
  const [curve, openssl] = CURVES.get(name) ?? [];
  if (curve === undefined || namedCurve === openssl) return;
  const fault = `wrong curve: ${name} needs ${curve}, but ${option} uses ${namedCurve}`;
  // OpenSSL also knows curves that are small enough to break.
  if (!CURVES.values().some(([, known]) => known === namedCurve))
    fail(`${fault}: create a key with "openssl ecparam -genkey -noout -name ${openssl}"`);
  warn(`${fault}, so other programs refuse its tokens`);
}

function keySigner(name: string, { key, hash }: Algorithm, warn: Warn, secret?: Buffer, publicPem?: Buffer): JwtSigner {
  const load = (option: string, make: () => KeyObject): KeyObject => {
    let made: KeyObject;
    try {
      made = make();
    } catch (error) {
      return fail(`${option}: not a key in PEM format: ${(error as Error).message}`);
    }
    return made.asymmetricKeyType === key ? made : fail(`${option}: ${name} needs a key of type ${key}`);
  };
  const privateKey = secret && load('priv-key', () => createPrivateKey(secret));
  const publicKey =
    publicPem === undefined
      ? createPublicKey(privateKey ?? fail(`${name} needs a priv-key, or a pub-key if tokens are issued elsewhere`))
      : load('pub-key', () => createPublicKey(publicPem));
  checkStrength(name, publicPem === undefined ? 'priv-key' : 'pub-key', publicKey, warn);
  if (privateKey !== undefined && !createPublicKey(privateKey).equals(publicKey))
    warn('pub-key does not belong to priv-key, so this member refuses the tokens that it issues');
  // JWT encodes an ECDSA signature as two raw integers, without ASN.1.
  const form = {
    ...(key === 'ec' && { dsaEncoding: 'ieee-p1363' as const }),
    ...(name.startsWith('PS') && {
      padding: constants.RSA_PKCS1_PSS_PADDING,
      saltLength: constants.RSA_PSS_SALTLEN_DIGEST,
    }),
  };
  // RFC 8017, 8.1.2: an RSA signature is as long as the modulus. OpenSSL accepts a PSS signature without its leading zeros.
  const bits = publicKey.asymmetricKeyDetails?.modulusLength;
  const hasRightLength = ({ length }: Uint8Array): boolean => bits === undefined || length === Math.ceil(bits / 8);
  return {
    algorithm: name,
    sign: privateKey && ((text) => sign(hash, Buffer.from(text), { key: privateKey, ...form })),
    verify: (text, signature) =>
      hasRightLength(signature) && verify(hash, Buffer.from(text), { key: publicKey, ...form }, signature),
  };
}
