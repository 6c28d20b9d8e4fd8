// The data keys of a data directory. They are stored in a file that is encrypted with the operator's key.

import { hkdfSync } from 'node:crypto';
import { ConfigError, CorruptionError, DAMAGE_REMEDY } from '../../errors.js';
import type { Disk, Random } from '../../runtime/ports.js';
import { SerialQueue } from '../../runtime/serial.js';
import { type DataKey, type DataKeys, KEY_BYTES, Sealer } from './sealer.js';

const FORMAT = 1;
/**
 * Same content as format 1. Releases before 0.1.0 must refuse it: they would remove a plaintext folder together with
 * the encrypted folder nested inside it. [compat:data]
 */
const FORMAT_NESTED = 2;
const NAME_BYTES = 8;

/**
 * `encrypting`: the plaintext data is being copied. `encrypted`: the copy is authoritative, and plaintext data is
 * removed. `decrypting` and `decrypted`: the same in the other direction.
 */
export type Phase = 'encrypting' | 'encrypted' | 'decrypting' | 'decrypted';

interface KeyFile {
  readonly format: number;
  readonly phase: Phase;
  /** Name of the operator's key. */
  readonly key: string;
  /** IDs of the data keys. */
  readonly ids: readonly number[];
  readonly sealed: string;
}

/** The fingerprint that names an operator's key in logs and files. It reveals nothing about the key. */
export function nameOfKey(key: Uint8Array): string {
  return Buffer.from(hkdfSync('sha256', key, '', 'hexkeep name of the key', NAME_BYTES)).toString('hex');
}

function newSecret(random: Random): Buffer {
  const secret = Buffer.alloc(KEY_BYTES);
  for (let at = 0; at < KEY_BYTES; at += 8) secret.writeBigUInt64BE(random.uint64(), at);
  return secret;
}

/** A sealer that uses the operator's key, for the key file only. */
function sealerOf(secret: Uint8Array, random: Random, file: string): Sealer {
  const key: DataKey = { id: 0, secret };
  return new Sealer({ current: key, find: () => key }, random, 'data keys', file);
}

const associatedDataOf = ({ phase, ids }: Pick<KeyFile, 'phase' | 'ids'>): Buffer =>
  Buffer.from(`${phase} ${ids.join()}`);

async function readKeyFile(disk: Disk, file: string): Promise<KeyFile | undefined> {
  const bytes = await disk.readFile(file);
  if (bytes === undefined) return undefined;
  try {
    const read = JSON.parse(Buffer.from(bytes).toString()) as KeyFile;
    if (read.format > FORMAT_NESTED) {
      throw new ConfigError(`${file} has format ${read.format}; this version reads formats up to ${FORMAT_NESTED}`);
    }
    if (Array.isArray(read.ids) && read.ids.length > 0 && typeof read.sealed === 'string') return read;
  } catch (error) {
    if (error instanceof ConfigError) throw error;
    // Invalid JSON is reported below, like a missing field.
  }
  throw new CorruptionError(file, 0, 'not a readable record of keys', DAMAGE_REMEDY);
}

export interface KeyRingOptions {
  readonly disk: Disk;
  readonly random: Random;
  readonly file: string;
  /** Whether the encrypted data is nested inside the folder of its plaintext form. */
  readonly isNested?: boolean | undefined;
}

/** Invariant: a data key is written to the key file before anything is encrypted with it. */
export class KeyRing implements DataKeys {
  readonly #options: KeyRingOptions;
  /** The last key is the current one. */
  #dataKeys: readonly DataKey[];
  #phase: Phase;
  #operatorKey: Uint8Array;
  /** The keys that the operator gave last. The earlier ones among them still open older backups. */
  #givenKeys: readonly Uint8Array[] = [];
  /** Serializes changes of the key file: two concurrent rotations would give the same ID to two keys. */
  readonly #changes = new SerialQueue();

  private constructor(options: KeyRingOptions, phase: Phase, dataKeys: readonly DataKey[], operatorKey: Uint8Array) {
    this.#options = options;
    this.#phase = phase;
    this.#dataKeys = dataKeys;
    this.#operatorKey = operatorKey;
  }

  /**
   * Resolves to undefined if there is no key file. `keys` are the operator's candidate keys, or undefined if none was
   * given. Changes nothing on disk. Rejects with ConfigError or CorruptionError.
   */
  static async open(options: KeyRingOptions, keys: readonly Uint8Array[] | undefined): Promise<KeyRing | undefined> {
    const { disk, random, file } = options;
    const stored = await readKeyFile(disk, file);
    if (stored === undefined) return undefined;
    if (keys === undefined) {
      throw new ConfigError(
        `the data is encrypted with the key ${stored.key}: give it with --encryption-key-file or --encryption-key-command (${file})`,
      );
    }
    const key = keys.find((given) => nameOfKey(given) === stored.key);
    if (key === undefined) {
      const given = keys.map(nameOfKey).join(', ');
      throw new ConfigError(
        `wrong encryption key: the data is encrypted with the key ${stored.key}, but the provided key is ${given} (${file})`,
      );
    }
    const secrets = sealerOf(key, random, file).open(
      associatedDataOf(stored),
      Buffer.from(stored.sealed, 'base64'),
      'its content',
    );
    const dataKeys = stored.ids.map((id, i) => ({ id, secret: secrets.subarray(i * KEY_BYTES, (i + 1) * KEY_BYTES) }));
    return new KeyRing(options, stored.phase, dataKeys, key);
  }

  /** Creates the key file with a first data key. */
  static async create(options: KeyRingOptions, phase: Phase, operatorKey: Uint8Array): Promise<KeyRing> {
    const ring = new KeyRing(options, phase, [{ id: 1, secret: newSecret(options.random) }], operatorKey);
    await ring.#write(phase, ring.#dataKeys, operatorKey);
    return ring;
  }

  get phase(): Phase {
    return this.#phase;
  }

  /** The fingerprint of the operator's key. */
  get name(): string {
    return nameOfKey(this.#operatorKey);
  }

  /** The operator's key, which also encrypts copies of the data, and then the earlier ones. */
  operatorKeys(): readonly Uint8Array[] {
    return [this.#operatorKey, ...this.#givenKeys.filter((key) => Buffer.compare(key, this.#operatorKey) !== 0)];
  }

  remember(givenKeys: readonly Uint8Array[]): void {
    this.#givenKeys = givenKeys;
  }

  get current(): DataKey {
    return this.#dataKeys.at(-1) as DataKey;
  }

  find(id: number): DataKey | undefined {
    return this.#dataKeys.find((key) => key.id === id);
  }

  enter(phase: Phase): Promise<void> {
    return this.#changes.run(() => this.#write(phase, this.#dataKeys, this.#operatorKey));
  }

  /** Rotates keys: re-encrypts the key file with `operatorKey`, and adds a new data key for future writes. */
  renew(operatorKey: Uint8Array): Promise<void> {
    return this.#changes.run(() => {
      const dataKey = { id: this.current.id + 1, secret: newSecret(this.#options.random) };
      return this.#write(this.#phase, [...this.#dataKeys, dataKey], operatorKey);
    });
  }

  async #write(phase: Phase, dataKeys: readonly DataKey[], operatorKey: Uint8Array): Promise<void> {
    const { disk, random, file } = this.#options;
    const ids = dataKeys.map(({ id }) => id);
    const sealer = sealerOf(operatorKey, random, file);
    const sealed = sealer.seal(
      associatedDataOf({ phase, ids }),
      dataKeys.map(({ secret }) => secret),
    );
    const record: KeyFile = {
      format: this.#options.isNested === true ? FORMAT_NESTED : FORMAT,
      phase,
      key: nameOfKey(operatorKey),
      ids,
      sealed: sealed.toString('base64'),
    };
    await disk.writeFile(file, Buffer.from(`${JSON.stringify(record)}\n`));
    this.#phase = phase;
    this.#dataKeys = dataKeys;
    this.#operatorKey = operatorKey;
  }
}
