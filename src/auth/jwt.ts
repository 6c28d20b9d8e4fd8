// JSON Web Tokens (RFC 7519, RFC 8725) with etcd's claims: username, revision, exp. Other programs may also issue them.
// docs/design/access.md explains the checks, and why they do not use a library.

import { isUtf8 } from 'node:buffer';
import { createHmac } from 'node:crypto';
import type { User } from '../../proto/gen/users.js';
import type { JwtSigner } from '../config.js';
import { errors } from '../errors.js';
import type { UserTableView } from '../mvcc/tables/user-table.js';
import type { Logger } from '../runtime/ports.js';
import type { TokenClaims, Tokens } from './tokens.js';

type JsonObject = Readonly<Partial<Record<string, unknown>>>;

/** The private claim that binds a token to the cluster that issued it. */
const EPOCH = 'epoch';
const EPOCH_BYTES = 12;

const encode = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');

/** Node decodes leniently; without this check one signature would have several spellings. */
function bytesOf(text: string): Buffer {
  const bytes = Buffer.from(text, 'base64url');
  if (bytes.toString('base64url') !== text) throw errors.invalidAuthToken();
  return bytes;
}

/** RFC 8725, 3.7: UTF-8 only. */
function decode(text: string): JsonObject {
  const bytes = bytesOf(text);
  try {
    const value: unknown = isUtf8(bytes) ? JSON.parse(bytes.toString()) : undefined;
    if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value as JsonObject;
  } catch {
    // Refused below, like any other malformed token.
  }
  throw errors.invalidAuthToken();
}

const isNumber = (value: unknown): value is number => Number.isFinite(value);

export class JwtTokens implements Tokens {
  readonly #table: Pick<UserTableView, 'revision' | 'secret'>;
  readonly #signer: JwtSigner;
  readonly #ttlMs: number;
  readonly #nowMs: () => number;
  readonly #logger: Pick<Logger, 'warn'> | undefined;
  /** Rejection reasons that have already been logged. All are constants, so the set is bounded. */
  readonly #logged = new Set<string>();

  constructor(
    table: Pick<UserTableView, 'revision' | 'secret'>,
    signer: JwtSigner,
    ttlMs: number,
    nowMs: () => number,
    logger?: Pick<Logger, 'warn'>,
  ) {
    this.#table = table;
    this.#signer = signer;
    this.#ttlMs = ttlMs;
    this.#nowMs = nowMs;
    this.#logger = logger;
  }

  issue({ name }: Pick<User, 'name'>): string {
    const { algorithm, sign } = this.#signer;
    if (sign === undefined) throw errors.verifyOnlyKey();
    const exp = Math.floor((this.#nowMs() + this.#ttlMs) / 1_000);
    // The token has no `aud` claim: while the `aud` option is being rolled out, members without it would have to reject
    // the token.
    const claims = { username: name, revision: this.#table.revision, exp, [EPOCH]: this.#epoch() };
    const text = `${encode({ alg: algorithm, typ: 'JWT' })}.${encode(claims)}`;
    return `${text}.${sign(text).toString('base64url')}`;
  }

  /**
   * Derives the cluster's epoch from the signing secret. Snapshots omit the secret, so every restored cluster has a
   * different epoch. Undefined until the cluster's first login.
   */
  #epoch(): string | undefined {
    const { secret } = this.#table;
    if (secret.length === 0) return undefined;
    return createHmac('sha256', secret).update('jwt epoch').digest().toString('base64url', 0, EPOCH_BYTES);
  }

  /** The caller compares `expiresMs` with the clock on every use. */
  open(token: string): TokenClaims {
    const { algorithm, verify } = this.#signer;
    const [, text = '', head = '', body = '', signature = ''] = /^(([\w-]+)\.([\w-]+))\.([\w-]+)$/.exec(token) ?? [];
    const header = decode(head);
    // RFC 8725, 3.1: the configuration chooses the algorithm and the key, never the token.
    if (header['alg'] !== algorithm || !verify(text, bytesOf(signature))) throw errors.invalidAuthToken();
    // RFC 7515, 4.1.11: we support no header extensions, so a token with critical ones is rejected.
    if (header['crit'] !== undefined) this.#refuse('it has a crit header, which is not supported');
    const claims = decode(body);
    const { username, revision, exp, nbf = 0, iat = 0 } = claims;
    if (typeof username !== 'string' || !isNumber(revision) || !isNumber(exp))
      this.#refuse('it needs a string username, and a numeric revision and exp');
    if (!isNumber(nbf) || !isNumber(iat)) this.#refuse('its nbf or iat is not a number');
    if (nbf * 1_000 > this.#nowMs()) this.#refuse('its nbf is in the future; check the clocks');
    this.#checkOrigin(claims);
    return { name: username, revision, expiresMs: exp * 1_000, slides: false };
  }

  /** Checks the token's audience and issuer (RFC 7519, 4.1.1 and 4.1.3; RFC 8725, 3.8 and 3.9). */
  #checkOrigin({ aud, iss, [EPOCH]: epoch }: JsonObject): void {
    const { audience, issuer } = this.#signer;
    if (epoch !== undefined && epoch !== this.#epoch())
      this.#refuse('it was issued by another cluster, or before a restore or before authentication was enabled again');
    // The epoch identifies both issuer and audience.
    const isOwn = epoch !== undefined;
    const isForUs = audience !== undefined && (Array.isArray(aud) ? aud.includes(audience) : aud === audience);
    if (aud === undefined ? audience !== undefined && !isOwn : !isForUs)
      this.#refuse('its aud claim does not match the aud option of --auth-token');
    if (issuer !== undefined && (iss === undefined ? !isOwn : iss !== issuer))
      this.#refuse('its iss claim does not match the iss option of --auth-token');
  }

  /** Clients match on etcd's error text, so only the log can give the reason. */
  #refuse(reason: string): never {
    if (!this.#logged.has(reason)) this.#logger?.warn({ reason }, 'refused a JWT with a valid signature');
    this.#logged.add(reason);
    throw errors.invalidAuthToken();
  }
}
