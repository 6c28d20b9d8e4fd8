// The data keys of a data directory, in a file that the operator's key opens.

import { hkdfSync } from 'node:crypto';
import { ConfigError, CorruptionError, DAMAGE_REMEDY } from '../../errors.js';
import type { Disk, Random } from '../ports.js';
import { SerialQueue } from '../serial.js';
import { type DataKey, type DataKeys, KEY_BYTES, Sealer } from './sealer.js';

const FORMAT = 1;
/** The same content. Earlier releases must refuse it: they remove a plain folder together with the encrypted one inside it. */
const FORMAT_NESTED = 2;
const NAME_BYTES = 8;

/**
 * `encrypting`: a copy of the plain data is made; `encrypted`: it counts, and plain data is removed. `decrypting` and
 * `decrypted`: the same in the other direction.
 */
export type Phase = 'encrypting' | 'encrypted' | 'decrypting' | 'decrypted';

interface KeyFile {
  readonly format: number;
  readonly phase: Phase;
  /** Name of the operator's key. */
  readonly key: string;
  /** Numbers of the data keys. */
  readonly ids: readonly number[];
  readonly sealed: string;
}

/** What an operator's key is called in logs and files. Tells nothing about it. */
export function nameOfKey(key: Uint8Array): string {
  return Buffer.from(hkdfSync('sha256', key, '', 'hexkeep name of the key', NAME_BYTES)).toString('hex');
}

function newSecret(random: Random): Buffer {
  const secret = Buffer.alloc(KEY_BYTES);
  for (let at = 0; at < KEY_BYTES; at += 8) secret.writeBigUInt64BE(random.uint64(), at);
  return secret;
}

/** What opens the file under an operator's key, and nothing else. */
function sealerOf(secret: Uint8Array, random: Random, file: string): Sealer {
  const key: DataKey = { id: 0, secret };
  return new Sealer({ current: key, find: () => key }, random, 'data keys', file);
}

const placeOf = ({ phase, ids }: Pick<KeyFile, 'phase' | 'ids'>): Buffer => Buffer.from(`${phase} ${ids.join()}`);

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
    // The same error as for one that lacks a field.
  }
  throw new CorruptionError(file, 0, 'not a readable record of keys', DAMAGE_REMEDY);
}

export interface KeyRingOptions {
  readonly disk: Disk;
  readonly random: Random;
  readonly file: string;
  /** Whether encrypted data is inside the folder of its plain form. */
  readonly isNested?: boolean | undefined;
}

/** Invariant: a data key is in the file before anything is sealed with it. */
export class KeyRing implements DataKeys {
  readonly #options: KeyRingOptions;
  /** The last one is current. */
  #dataKeys: readonly DataKey[];
  #phase: Phase;
  #operatorKey: Uint8Array;
  /** Each change starts from the result of the previous one: two rotations at once would give one number to two keys. */
  readonly #changes = new SerialQueue();

  private constructor(options: KeyRingOptions, phase: Phase, dataKeys: readonly DataKey[], operatorKey: Uint8Array) {
    this.#options = options;
    this.#phase = phase;
    this.#dataKeys = dataKeys;
    this.#operatorKey = operatorKey;
  }

  /**
   * Undefined: there is no file. `keys`: of the operator, any of which may be the right one; undefined: none was given.
   * Changes nothing. Rejects with ConfigError or CorruptionError.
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
        `wrong encryption key: the data is encrypted with the key ${stored.key}, given is ${given} (${file})`,
      );
    }
    const secrets = sealerOf(key, random, file).open(
      placeOf(stored),
      Buffer.from(stored.sealed, 'base64'),
      'its content',
    );
    const dataKeys = stored.ids.map((id, i) => ({ id, secret: secrets.subarray(i * KEY_BYTES, (i + 1) * KEY_BYTES) }));
    return new KeyRing(options, stored.phase, dataKeys, key);
  }

  /** Makes the file. */
  static async create(options: KeyRingOptions, phase: Phase, operatorKey: Uint8Array): Promise<KeyRing> {
    const ring = new KeyRing(options, phase, [{ id: 1, secret: newSecret(options.random) }], operatorKey);
    await ring.#write(phase, ring.#dataKeys, operatorKey);
    return ring;
  }

  get phase(): Phase {
    return this.#phase;
  }

  /** Of the operator's key. */
  get name(): string {
    return nameOfKey(this.#operatorKey);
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

  /** The file opens with this key only, and what is written from now on has a new data key. */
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
      placeOf({ phase, ids }),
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
