// Seals (encrypts and authenticates) records with AES-256-GCM. Opening one needs the data key and the record's
// location, which is the associated data.
//   [format u8][data key u32][salt, 16 bytes][number u64][ciphertext][tag, 16 bytes]
//
// Each sealer derives its own key from the data key and a random salt (HKDF, RFC 5869), and uses a counter as the nonce
// (NIST SP 800-38D, 8.2.1). So a nonce never repeats under one key: a counter value that is reused after a crash, a
// copy or a restore belongs to a different derived key.

import { createCipheriv, createDecipheriv, hkdfSync } from 'node:crypto';
import { toName } from '../../bytes.js';
import { CorruptionError, DAMAGE_REMEDY } from '../../errors.js';
import type { Random } from '../../runtime/ports.js';

export const KEY_BYTES = 32;

export interface DataKey {
  readonly id: number;
  readonly secret: Uint8Array;
}

export interface DataKeys {
  /** The key that encrypts new records. */
  readonly current: DataKey;
  find(id: number): DataKey | undefined;
}

const FORMAT = 1;
const SALT_AT = 5;
const NUMBER_AT = 21;
const HEAD_BYTES = 29;
const TAG_BYTES = 16;
/** The bytes that sealing adds to a record. */
export const SEAL_BYTES = HEAD_BYTES + TAG_BYTES;
/** Maximum number of cached derived keys, which decrypt the records of earlier sealers. */
const DERIVED_MAX = 1_000;
const CIPHER = 'aes-256-gcm';
const NONCE_BYTES = 12;

interface OwnKey {
  readonly dataKey: DataKey;
  /** The record header up to the counter: format, data key ID and salt. */
  readonly head: Buffer;
  readonly secret: Buffer;
}

export class Sealer {
  readonly #keys: DataKeys;
  readonly #random: Random;
  readonly #name: string;
  readonly #path: string;
  readonly #derived = new Map<string, Buffer>();
  #own: OwnKey | undefined;
  #count = 0;

  /**
   * `name` identifies the store or file and is part of the key derivation, so records open only under the same name.
   * `path` is for error messages.
   */
  constructor(keys: DataKeys, random: Random, name: string, path: string) {
    this.#keys = keys;
    this.#random = random;
    this.#name = name;
    this.#path = path;
  }

  /** Encrypts the concatenated `parts`. `place` is the associated data: the same bytes are needed to decrypt. */
  seal(place: Uint8Array, parts: readonly Uint8Array[]): Buffer {
    const { head, secret } = this.#ownKey();
    const number = this.#count++;
    let length = SEAL_BYTES;
    for (const part of parts) length += part.length;
    const out = Buffer.allocUnsafeSlow(length);
    out.set(head, 0);
    out.writeUInt32BE(Math.floor(number / 2 ** 32), NUMBER_AT);
    out.writeUInt32BE(number >>> 0, NUMBER_AT + 4);
    const cipher = createCipheriv(CIPHER, secret, nonceOf(out));
    cipher.setAAD(place);
    let at = HEAD_BYTES;
    for (const part of parts) {
      out.set(cipher.update(part), at);
      at += part.length;
    }
    cipher.final();
    out.set(cipher.getAuthTag(), at);
    return out;
  }

  /** The ID of the current data key. IDs start at 1. */
  get keyId(): number {
    return this.#keys.current.id;
  }

  /** Whether the record is encrypted with the current data key. */
  isCurrent(sealed: Uint8Array): boolean {
    return Buffer.from(sealed.buffer, sealed.byteOffset, sealed.byteLength).readUInt32BE(1) === this.keyId;
  }

  /**
   * Decrypts a record. Throws CorruptionError if it is damaged or was encrypted for another `place`. `what` names the
   * record in the error.
   */
  open(place: Uint8Array, sealed: Uint8Array, what: string): Buffer {
    const plain = this.find(place, sealed);
    if (plain !== undefined) return plain;
    const why = 'is damaged or misplaced (decryption failed)';
    throw new CorruptionError(this.#path, -1, `${what} ${why}`, DAMAGE_REMEDY);
  }

  /** Like `open`, but returns undefined if the record is damaged or was encrypted for another `place`. */
  find(place: Uint8Array, sealed: Uint8Array): Buffer | undefined {
    const bytes = Buffer.from(sealed.buffer, sealed.byteOffset, sealed.byteLength);
    if (bytes.length < SEAL_BYTES || bytes[0] !== FORMAT) return undefined;
    const secret = this.#derive(bytes);
    if (secret === undefined) return undefined;
    const end = bytes.length - TAG_BYTES;
    const decipher = createDecipheriv(CIPHER, secret, nonceOf(bytes));
    decipher.setAAD(place);
    decipher.setAuthTag(bytes.subarray(end));
    const plain = decipher.update(bytes.subarray(HEAD_BYTES, end));
    try {
      decipher.final();
      return plain;
    } catch {
      return undefined;
    }
  }

  #ownKey(): OwnKey {
    const dataKey = this.#keys.current;
    if (this.#own?.dataKey === dataKey) return this.#own;
    const head = Buffer.alloc(NUMBER_AT);
    head[0] = FORMAT;
    head.writeUInt32BE(dataKey.id, 1);
    for (let at = SALT_AT; at < NUMBER_AT; at += 8) head.writeBigUInt64BE(this.#random.uint64(), at);
    this.#own = { dataKey, head, secret: this.#secretOf(dataKey, head) };
    this.#count = 0;
    return this.#own;
  }

  #derive(sealed: Buffer): Buffer | undefined {
    const name = toName(sealed.subarray(1, NUMBER_AT));
    const known = this.#derived.get(name);
    if (known !== undefined) return known;
    const dataKey = this.#keys.find(sealed.readUInt32BE(1));
    if (dataKey === undefined) return undefined;
    const secret = this.#secretOf(dataKey, sealed);
    if (this.#derived.size >= DERIVED_MAX) this.#derived.clear();
    this.#derived.set(name, secret);
    return secret;
  }

  #secretOf({ secret }: DataKey, head: Buffer): Buffer {
    return Buffer.from(hkdfSync('sha256', secret, head.subarray(SALT_AT, NUMBER_AT), this.#name, KEY_BYTES));
  }
}

/** The nonce is four zero bytes followed by the record's counter. */
function nonceOf(sealed: Buffer): Buffer {
  const nonce = Buffer.alloc(NONCE_BYTES);
  sealed.copy(nonce, NONCE_BYTES - 8, NUMBER_AT, HEAD_BYTES);
  return nonce;
}
