// Simple tokens: each contains a user name and an issue time, and is signed with a secret that all members share. Every
// member can therefore verify any token immediately, even after a restart, and no token is stored. (etcd's are random
// and replicated.)

import { createHmac, timingSafeEqual } from 'node:crypto';
import type { User } from '../../proto/gen/users.js';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import type { UserTableView } from '../mvcc/tables/user-table.js';

export interface Tokens {
  issue(user: User): string;
  /**
   * Verifies the token and returns its claims. The caller must check the user's current permissions in the user table.
   * Throws invalidAuthToken.
   */
  open(token: string): TokenClaims;
}

export interface TokenClaims {
  readonly name: string;
  /** Revision of the user table at which the password was set. Undefined if the token has `revision` instead. */
  readonly since?: number;
  /** Revision of the user table when the token was issued. Any later change to the table invalidates the token. */
  readonly revision?: number;
  readonly expiresMs: number;
  /** Whether each use extends the token's lifetime on the member where it is used. */
  readonly slides: boolean;
}

const MAC_BYTES = 24;
/** How far in the future a token's issue time may be. Members synchronize their time only occasionally. */
const EARLY_MS_MAX = 60_000;

export class SimpleTokens implements Tokens {
  readonly #table: Pick<UserTableView, 'secret'>;
  readonly #clusterId: bigint;
  readonly #ttlMs: number;
  readonly #nowMs: () => number;

  constructor(table: Pick<UserTableView, 'secret'>, clusterId: bigint, ttlMs: number, nowMs: () => number) {
    this.#table = table;
    this.#clusterId = clusterId;
    this.#ttlMs = ttlMs;
    this.#nowMs = nowMs;
  }

  issue({ name, since }: User): string {
    const text = `${Buffer.from(name).toString('base64url')}.${since}.${this.#nowMs().toString(36)}`;
    return `${text}.${this.#sign(text).toString('base64url')}`;
  }

  /** The signature covers the cluster ID, so a token is invalid in another cluster even if that has the same secret. */
  #sign(text: string): Buffer {
    const mac = createHmac('sha256', this.#table.secret).update(`${this.#clusterId}.${text}`);
    return mac.digest().subarray(0, MAC_BYTES);
  }

  open(token: string): TokenClaims {
    const [, text = '', name = '', since, made = '', mac = ''] =
      /^(([\w-]*)\.(\d{1,15})\.([\da-z]{1,11}))\.([\w-]{32})$/.exec(token) ?? [];
    if (since === undefined || this.#table.secret.length === 0) throw errors.invalidAuthToken();
    if (!timingSafeEqual(this.#sign(text), Buffer.from(mac, 'base64url'))) throw errors.invalidAuthToken();
    const issuedMs = Number.parseInt(made, 36);
    if (issuedMs > this.#nowMs() + EARLY_MS_MAX) throw errors.invalidAuthToken();
    return {
      name: Buffer.from(name, 'base64url').toString(),
      since: Number(since),
      expiresMs: issuedMs + this.#ttlMs,
      slides: true,
    };
  }
}

interface Known {
  readonly claims: TokenClaims;
  usedMs: number;
  /** The cache's count of additions when this token last moved to the end of the order. */
  additions: number;
}

/** A cache of verified tokens: checks each signature once, and extends the lifetime of sliding tokens on each use. */
export class KnownTokens {
  readonly #tokens: Tokens;
  readonly #ttlMs: number;
  readonly #nowMs: () => number;
  /** Ordered from least to most recently used. Between two additions, only a token's first use counts. */
  readonly #known = new Map<string, Known>();
  #additions = 0;
  /** Counts the tokens that were evicted while they were valid. */
  evictions = 0;

  constructor(tokens: Tokens, ttlMs: number, nowMs: () => number) {
    this.#tokens = tokens;
    this.#ttlMs = ttlMs;
    this.#nowMs = nowMs;
  }

  issue(user: User): string {
    return this.#tokens.issue(user);
  }

  /** Throws invalidAuthToken. */
  open(token: string): TokenClaims {
    const nowMs = this.#nowMs();
    const known = this.#known.get(token) ?? this.#verifyAndCache(token, nowMs);
    if (this.#hasExpired(known, nowMs)) {
      this.#known.delete(token);
      throw errors.invalidAuthToken();
    }
    known.usedMs = nowMs;
    if (known.additions === this.#additions) return known.claims;
    known.additions = this.#additions;
    // Move the token to the end of the LRU order. A token that is only valid through its sliding expiry would be
    // rejected after eviction.
    this.#known.delete(token);
    this.#known.set(token, known);
    return known.claims;
  }

  #hasExpired({ claims: { expiresMs, slides }, usedMs }: Known, nowMs: number): boolean {
    return nowMs >= expiresMs && !(slides && nowMs < usedMs + this.#ttlMs);
  }

  #verifyAndCache(token: string, nowMs: number): Known {
    const claims = this.#tokens.open(token);
    if (nowMs >= claims.expiresMs) throw errors.invalidAuthToken();
    const [oldest] = this.#known;
    if (this.#known.size >= limits.tokensCachedMax && oldest !== undefined) {
      const [evicted, entry] = oldest;
      this.#known.delete(evicted);
      if (!this.#hasExpired(entry, nowMs)) this.evictions++;
    }
    const known = { claims, usedMs: nowMs, additions: ++this.#additions };
    this.#known.set(token, known);
    return known;
  }

  clear(): void {
    this.#known.clear();
  }
}
