// Reads the snapshot files of Hexkeep and etcd.

import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { isBolt, MetaAt } from '../../../../src/backup/etcd/bolt-format.js';
import { EtcdSnapshot, type EtcdSnapshotOptions } from '../../../../src/backup/etcd/etcd-snapshot.js';
import { SnapshotReader } from '../../../../src/backup/snapshot-file.js';
import { repeatable, type SnapshotSource } from '../../../../src/backup/snapshot-source.js';
import { openFile } from '../../../../src/disk/encryption/sealed-file.js';
import { RandomAccessFile } from '../../../../src/disk/random-access-file.js';
import { ConfigError, CorruptionError } from '../../../../src/errors.js';
import { realRandom } from '../../../../src/runtime/real.js';
import { keysInFile } from '../../../kvd/encryption-key.js';
import { Exit, ExitError } from '../../exit.js';
import { fromUtf8, toUtf8, warn, writeError } from '../../text.js';

const READ_BYTES = 1024 * 1024;

/** The key flags of the commands that read or write a snapshot. */
export interface KeyFlag {
  readonly encryptionKeyFile: string;
  /** Only commands that read or create a data directory have it. */
  readonly dataEncryptionKeyFile?: string;
}

/** A key file may be a pipe from a secret manager, which can be read only once. */
const keyFilesByFlags = new WeakMap<KeyFlag, Map<string, Promise<readonly Uint8Array[]>>>();

/** Returns the keys in `file`, which one of the flags names, or undefined if it is empty. Rejects with ConfigError. */
export async function keysOf(
  flags: KeyFlag,
  file = flags.encryptionKeyFile,
): Promise<readonly Uint8Array[] | undefined> {
  if (file === '') return undefined;
  const files = keyFilesByFlags.get(flags) ?? new Map<string, Promise<readonly Uint8Array[]>>();
  const keys = files.get(file) ?? keysInFile(toUtf8(file));
  keyFilesByFlags.set(flags, files.set(file, keys));
  return keys;
}

/** The keys of both flags. A member's key also opens the snapshots and the backup that the member has encrypted. */
export async function allKeysOf(flags: KeyFlag): Promise<readonly Uint8Array[] | undefined> {
  const keys = [...((await keysOf(flags)) ?? []), ...((await keysOf(flags, flags.dataEncryptionKeyFile ?? '')) ?? [])];
  return keys.length === 0 ? undefined : keys;
}

/** Gets the name of a file's key, or undefined if the file is not encrypted. */
export type OnOpened = (keyName: string | undefined) => void;

/** Yields the plaintext of a file. Throws ConfigError without its key. */
export async function* decrypted(path: string, flag: KeyFlag, onOpened?: OnOpened): AsyncGenerator<Uint8Array> {
  const keys = await allKeysOf(flag);
  // kvctl 0.6.0 adds its own encryption to that of a member. [compat:data]
  yield* openFile(path, openFile(path, piecesOf(path), keys, realRandom, onOpened), keys, realRandom);
}

/** Reports a key that is given but not needed. */
export const noteIfPlain =
  (argument: string, { encryptionKeyFile }: KeyFlag): OnOpened =>
  (keyName) => {
    if (keyName === undefined && encryptionKeyFile !== '') writeError(`${argument} is not encrypted\n`);
  };

/** A file in Hexkeep's format, or in etcd's. The caller must close the latter. */
export type OpenedSnapshot = SnapshotReader | RandomAccessFile;

/** Opens the file that an argument names, and detects its format. */
export async function openEitherFormat(argument: string, flag: KeyFlag, onOpened: OnOpened): Promise<OpenedSnapshot> {
  const path = toUtf8(argument);
  let isPlain = false;
  const pieces = decrypted(path, flag, (keyName) => {
    isPlain = keyName === undefined;
    onOpened(keyName);
  });
  let start = Buffer.alloc(0);
  while (start.length < MetaAt.end) {
    const next = await pieces.next();
    if (next.done === true) break;
    start = Buffer.concat([start, next.value]);
  }
  const whole = (async function* () {
    yield start;
    yield* pieces;
  })();
  if (!isBolt(start)) return new SnapshotReader(path, whole);
  if (isPlain && (await stat(path)).isFile()) {
    await pieces.return(undefined);
    return RandomAccessFile.open(path);
  }
  // A bbolt database cannot be read in order, so an encrypted file or a pipe is copied first.
  const copy = await RandomAccessFile.temporary(tmpdir(), path);
  try {
    for await (const piece of whole) await copy.append(piece);
    return copy;
  } catch (error) {
    await copy.close();
    throw error;
  }
}

async function canReadTwice(argument: string): Promise<boolean> {
  // On some systems, a file that is opened through its descriptor continues where the last reading ended.
  if (/^\/dev\/(stdin$|fd\/)/.test(argument)) return false;
  // Opening the file reports the error, in etcdctl's words.
  const found = await stat(toUtf8(argument)).catch(() => undefined);
  return found?.isFile() === true;
}

/** Opens the snapshot of Hexkeep or etcd that an argument names. The file stays open until a reading of its blocks ends. */
export async function openSnapshot(
  argument: string,
  flags: KeyFlag & { readonly skipHashCheck?: boolean },
  onOpened: OnOpened = noteIfPlain(argument, flags),
): Promise<SnapshotSource> {
  const skipHashCheck = flags.skipHashCheck === true;
  const isRepeatable = await canReadTwice(argument);
  const source = sourceOf(await openEitherFormat(argument, flags, onOpened), { skipHashCheck, warn });
  // The first reading has printed the warnings.
  const again = async () => sourceOf(await openEitherFormat(argument, flags, () => {}), { skipHashCheck });
  return repeatable(source, isRepeatable ? again : undefined);
}

function sourceOf(file: OpenedSnapshot, options: EtcdSnapshotOptions): SnapshotSource {
  if (file instanceof SnapshotReader) return file;
  const snapshot = new EtcdSnapshot(file, options);
  return {
    async *blocks() {
      try {
        yield* snapshot.blocks();
      } finally {
        await file.close();
      }
    },
  };
}

/** Opens the file only when the first chunk is requested. An earlier error would have no listener. */
async function* piecesOf(path: string): AsyncGenerator<Uint8Array> {
  try {
    yield* createReadStream(path, { highWaterMark: READ_BYTES });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EISDIR') throw error;
    throw new ConfigError(`${path} is a directory, not a snapshot: for a continuous backup, see "kvctl backup --help"`);
  }
}

/** Converts a file, configuration or corruption error to an ExitError. Other errors are returned unchanged. */
export function asExit(error: unknown): unknown {
  const { code, path, syscall } = error as NodeJS.ErrnoException;
  if (code === 'ENOENT' && (syscall === 'open' || syscall === 'access') && path !== undefined) {
    return new ExitError(Exit.error, fromUtf8(`open ${path}: no such file or directory`));
  }
  if (!(error instanceof ConfigError || error instanceof CorruptionError || syscall !== undefined)) return error;
  return new ExitError(Exit.error, fromUtf8((error as Error).message));
}
