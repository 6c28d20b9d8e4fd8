// Password hashing, which is deliberately slow and memory-intensive. Concurrency is limited, so that a flood of failed
// logins cannot monopolize the CPU or the threads that disk I/O uses.
//
// A hash is stored as `scrypt:LOG2_OF_N:R:P:SALT:HASH`, so that the cost of new hashes can be raised. Users imported
// from etcd keep their bcrypt hashes, so that they can be exported again.

import { timingSafeEqual } from 'node:crypto';
import { errors } from '../errors.js';
import { limits } from '../limits.js';
import type { Random, Runtime, ScryptCost } from '../runtime/ports.js';
import { Lane } from '../runtime/serial.js';

/**
 * Takes 16 MiB and about as long as etcd's bcrypt. etcd's clients wait only two seconds for a token, even under load.
 */
const COST: ScryptCost = { log2N: 14, r: 8, p: 1 };
/** The highest cost accepted in a supplied hash, so that verifying it cannot take hours or gigabytes. */
const COST_MAX: ScryptCost = { log2N: 17, r: 8, p: 4 };
const SALT_BYTES = 16;
const HASH_BYTES = 32;

export type HashAlgorithm = 'scrypt' | 'bcrypt';

interface Hashed {
  readonly cost: ScryptCost;
  readonly salt: Buffer;
  readonly hash: Buffer;
}

const PATTERN = /^scrypt:(\d{1,2}):(\d{1,2}):(\d{1,2}):([\w-]{22}):([\w-]{43})$/;

function parse(text: string): Hashed | undefined {
  const [, log2N, r, p, salt = '', hash = ''] = PATTERN.exec(text) ?? [];
  if (log2N === undefined) return undefined;
  const cost = { log2N: Number(log2N), r: Number(r), p: Number(p) };
  const isAcceptable = (Object.keys(cost) as (keyof ScryptCost)[]).every((k) => cost[k] >= 1 && cost[k] <= COST_MAX[k]);
  if (!isAcceptable) return undefined;
  return { cost, salt: Buffer.from(salt, 'base64url'), hash: Buffer.from(hash, 'base64url') };
}

const BCRYPT_PATTERN = /^\$2[aby]\$(\d\d)\$[./A-Za-z0-9]{53}$/;
/** etcd's default. */
export const BCRYPT_COST = 10;
/** bcrypt ignores the rest of a longer password. */
export const BCRYPT_PASSWORD_BYTES_MAX = 72;
/** Each step doubles the time. A verification at 16 takes several seconds. */
export const BCRYPT_COST_MAX = 16;

/** The cost of a bcrypt hash; undefined for any other text. */
export function bcryptCostOf(text: string): number | undefined {
  const cost = BCRYPT_PATTERN.exec(text)?.[1];
  return cost === undefined ? undefined : Number(cost);
}

/** Dummy hash that is verified if the user is unknown or has no password, so that the rejection takes equally long. */
const DUMMY_HASH: Hashed = { cost: COST, salt: Buffer.alloc(SALT_BYTES), hash: Buffer.alloc(HASH_BYTES) };

export function randomBytes(random: Pick<Random, 'uint64'>, count: number): Buffer {
  const out = Buffer.alloc(count);
  for (let at = 0; at < count; at += 8) out.writeBigUInt64LE(random.uint64(), at);
  return out;
}

export class Passwords {
  readonly #runtime: Pick<Runtime, 'random' | 'scrypt' | 'verifyBcrypt' | 'hashBcrypt'>;
  readonly #lane = new Lane(limits.passwordHashesMax);

  constructor(runtime: Pick<Runtime, 'random' | 'scrypt' | 'verifyBcrypt' | 'hashBcrypt'>) {
    this.#runtime = runtime;
  }

  /**
   * Hashes a password with a new salt. One that is too long for bcrypt always gets scrypt. Rejects with tooManyRequests
   * if too many hashes are queued.
   */
  async hash(password: string, algorithm: HashAlgorithm = 'scrypt'): Promise<string> {
    const { hashBcrypt } = this.#runtime;
    if (
      algorithm === 'bcrypt' &&
      hashBcrypt !== undefined &&
      Buffer.byteLength(password) <= BCRYPT_PASSWORD_BYTES_MAX
    ) {
      return this.#inSlot(() => hashBcrypt(password, BCRYPT_COST));
    }
    const salt = randomBytes(this.#runtime.random, SALT_BYTES);
    const hash = await this.#compute(password, salt, COST);
    const { log2N, r, p } = COST;
    return `scrypt:${log2N}:${r}:${p}:${salt.toString('base64url')}:${hash.toString('base64url')}`;
  }

  /** Whether `hashed` is of `password`, and a new hash with `algorithm` would not be more useful. */
  async mayKeep(hashed: string, password: string, algorithm: HashAlgorithm): Promise<boolean> {
    const bytes = Buffer.byteLength(password);
    // A bcrypt hash cannot tell long passwords apart, and etcd cannot verify any other hash.
    const isUsable =
      bcryptCostOf(hashed) === undefined
        ? this.isHash(hashed) && (algorithm === 'scrypt' || bytes > BCRYPT_PASSWORD_BYTES_MAX)
        : bytes < BCRYPT_PASSWORD_BYTES_MAX;
    return isUsable && this.isRight(hashed, password);
  }

  /** Whether `text` is a hash in this server's format, with an acceptable cost. */
  isHash(text: string): boolean {
    return parse(text) !== undefined;
  }

  /** Verifies a password. `hashed` is undefined or empty if the user is unknown or has no password. */
  async isRight(hashed: string | undefined, password: string, isWanted = (): boolean => true): Promise<boolean> {
    const { verifyBcrypt } = this.#runtime;
    const bcryptCost = bcryptCostOf(hashed ?? '') ?? Number.POSITIVE_INFINITY;
    if (hashed !== undefined && verifyBcrypt !== undefined && bcryptCost <= BCRYPT_COST_MAX) {
      return this.#inSlot(() => verifyBcrypt(password, hashed), isWanted);
    }
    const known = parse(hashed ?? '');
    const { cost, salt, hash } = known ?? DUMMY_HASH;
    const isSame = timingSafeEqual(await this.#compute(password, salt, cost, isWanted), hash);
    return isSame && known !== undefined;
  }

  async #compute(password: string, salt: Buffer, cost: ScryptCost, isWanted?: () => boolean): Promise<Buffer> {
    return Buffer.from(await this.#inSlot(() => this.#runtime.scrypt(password, salt, cost, HASH_BYTES), isWanted));
  }

  /** Runs `compute` when a slot is free. Rejects without computing if `isWanted` returns false by then. */
  async #inSlot<T>(compute: () => Promise<T>, isWanted = (): boolean => true): Promise<T> {
    if (this.#lane.length >= limits.passwordHashesMax + limits.passwordHashesWaitingMax) throw errors.tooManyRequests();
    return this.#lane.run(() => (isWanted() ? compute() : Promise.reject(errors.timeout())));
  }
}
