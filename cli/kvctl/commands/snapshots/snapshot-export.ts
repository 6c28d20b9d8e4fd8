// `snapshot export`: converts a snapshot to etcd's format.

import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { SnapshotBlock, type SnapshotHead } from '../../../../proto/gen/snapshot.js';
import type { UserTable } from '../../../../proto/gen/users.js';
import { BCRYPT_COST, BCRYPT_PASSWORD_BYTES_MAX } from '../../../../src/auth/passwords.js';
import { type ExportSummary, encodeEtcdSnapshot } from '../../../../src/backup/etcd/export.js';
import { revisionOf } from '../../../../src/backup/etcd/export-history.js';
import { locksOut } from '../../../../src/backup/etcd/export-losses.js';
import { type ExportSpool, fileSpool } from '../../../../src/backup/etcd/spool.js';
import { withHead } from '../../../../src/backup/snapshot-source.js';
import { RandomAccessFile } from '../../../../src/disk/random-access-file.js';
import { ConfigError, invariant } from '../../../../src/errors.js';
import { ROOT } from '../../../../src/mvcc/tables/user-table.js';
import { realHashBcrypt } from '../../../../src/runtime/real.js';
import { readUserFile } from '../../../../src/runtime/user-file.js';
import { escapeControlCharacters } from '../../../../src/terminal-text.js';
import { Exit, ExitError, refuseFormat } from '../../exit.js';
import { withProgress } from '../../output/progress.js';
import { untilInterrupted } from '../../process/signals.js';
import type { Run } from '../../syntax/command-spec.js';
import { fromUtf8, toUtf8, warn, write } from '../../text.js';
import { PartFile } from './part-file.js';
import { asExit, type KeyFlag, openSnapshot } from './snapshot-file.js';

interface ExportFlags extends KeyFlag {
  readonly rootPasswordFile: string;
  readonly disableAuth: boolean;
  readonly plaintext: boolean;
}

export const exportSnapshot: Run = async (context, [input = '', output = '']) => {
  const { writeOut } = context.global;
  if (writeOut !== 'simple' && writeOut !== 'json') refuseFormat(writeOut);
  const flags = context.options<ExportFlags>();
  const signal = untilInterrupted();
  const summary = await convert(input, toUtf8(output), flags, signal).catch((error) => {
    throw signal.aborted
      ? new ExitError(Exit.interrupted, 'the export was interrupted, and its file was removed')
      : asExit(error);
  });
  const printable = (text: string): string => fromUtf8(escapeControlCharacters(text));
  if (writeOut === 'json') return write(`${printable(JSON.stringify(summary))}\n`);
  for (const loss of summary.losses) warn(printable(loss));
  write(
    `Snapshot exported to ${output}: revision ${summary.revision}, changes ${summary.changes}, leases ${summary.leases}\n`,
  );
};

async function convert(input: string, path: string, flags: ExportFlags, signal: AbortSignal): Promise<ExportSummary> {
  if (existsSync(path)) throw new ConfigError(`${path} already exists: choose another name, or move it away`);
  const rootHash = flags.rootPasswordFile === '' ? undefined : await hashOfFile(toUtf8(flags.rootPasswordFile));
  const source = await openSnapshot(input, flags, (keyName) => {
    if (keyName === undefined || flags.plaintext) return;
    throw new ConfigError(
      `${toUtf8(input)} is encrypted, but etcd reads only plaintext: pass --plaintext to export it`,
    );
  });
  let summary: ExportSummary | undefined;
  const onSummary = (given: ExportSummary): void => {
    summary = given;
  };
  await withProgress('Exporting', 'revisions', ({ update }) =>
    withHead(source, (head, rest) => {
      update(0, head.revision);
      const users = usersOf(head, rootHash, flags);
      async function* blocks(): AsyncGenerator<SnapshotBlock> {
        yield { ...SnapshotBlock.empty(), head: { ...head, users } };
        for await (const block of rest) {
          signal.throwIfAborted();
          const last = block.events.at(-1);
          if (last !== undefined) update(revisionOf(last));
          yield block;
        }
      }
      const openSpool = (): Promise<ExportSpool> => spoolIn(dirname(path));
      return writeWhole(path, encodeEtcdSnapshot(blocks(), { openSpool, onSummary }), signal);
    }),
  );
  invariant(summary !== undefined, 'the export ended without a summary');
  return summary;
}

async function hashOfFile(path: string): Promise<string> {
  const file = readUserFile('--root-password-file', path);
  const password = file.firstLine();
  if (Buffer.byteLength(password) > BCRYPT_PASSWORD_BYTES_MAX)
    file.fail(`its first line must have 1 to ${BCRYPT_PASSWORD_BYTES_MAX} bytes`);
  return realHashBcrypt(password, BCRYPT_COST);
}

/** Applies the flags to the snapshot's users. Throws ConfigError if the operator could not log in to etcd. */
function usersOf({ users }: SnapshotHead, rootHash: string | undefined, flags: ExportFlags): UserTable | undefined {
  if (rootHash !== undefined && users?.users.some(({ name }) => name === ROOT) !== true) {
    throw new ConfigError('--root-password-file: the snapshot has no user root');
  }
  const table = users && {
    ...users,
    enabled: users.enabled && !flags.disableAuth,
    users: users.users.map((user) => (user.name === ROOT ? { ...user, password: rootHash ?? user.password } : user)),
  };
  if (!locksOut(table)) return table;
  throw new ConfigError(
    "authentication is enabled, and etcd cannot verify root's scrypt password: give --root-password-file or --disable-auth",
  );
}

const spoolIn = async (folder: string): Promise<ExportSpool> =>
  fileSpool(await RandomAccessFile.temporary(folder, 'the temporary file of the export'));

async function writeWhole(path: string, pieces: AsyncIterable<Uint8Array>, signal: AbortSignal): Promise<void> {
  const file = await PartFile.create(path);
  try {
    for await (const piece of pieces) {
      signal.throwIfAborted();
      await file.append(piece);
    }
    await file.complete();
  } finally {
    await file.close();
  }
}
