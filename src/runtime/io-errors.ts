// Turns errors of LevelDB and of the operating system into one line for the operator. Errors are classified by their
// codes. Their messages contain paths, which the operator chooses, so no decision depends on a search in a message.

import { statfsSync } from 'node:fs';
import { readdir, stat, statfs } from 'node:fs/promises';
import { constants } from 'node:os';
import { dirname, join } from 'node:path';
import { isFailedRead, isUnnamed } from '../errors/failed-reads.js';
import { ConfigError, CorruptionError, DAMAGE_REMEDY } from '../errors.js';

const MiB = 1024 * 1024;
const FEW_INODES = 4;

/** LevelDB reports a failed system call as `IO error: <path>: <strerror>`, and drops the errno. */
const IO_STATUS = 'IO error: ';
/** The strerror texts of glibc, musl and macOS. Node.js never leaves the C locale. */
const ERRNO_BY_TEXT: ReadonlyMap<string, string> = new Map([
  ['No space left on device', 'ENOSPC'],
  ['Disk quota exceeded', 'EDQUOT'],
  ['Disc quota exceeded', 'EDQUOT'],
  ['Quota exceeded', 'EDQUOT'],
  ['Read-only file system', 'EROFS'],
  ['Permission denied', 'EACCES'],
  ['Operation not permitted', 'EPERM'],
  ['Not a directory', 'ENOTDIR'],
  ['No such file or directory', 'ENOENT'],
  ['Invalid argument', 'EINVAL'],
  ['Too many open files', 'EMFILE'],
  ['No file descriptors available', 'EMFILE'],
  ['Too many open files in system', 'ENFILE'],
  ['Cannot allocate memory', 'ENOMEM'],
  ['Out of memory', 'ENOMEM'],
  ['Resource temporarily unavailable', 'EAGAIN'],
  ['Interrupted system call', 'EINTR'],
  ['Stale file handle', 'ESTALE'],
  ['Stale NFS file handle', 'ESTALE'],
  ['Connection timed out', 'ETIMEDOUT'],
  ['Operation timed out', 'ETIMEDOUT'],
  ['No such device or address', 'ENXIO'],
  ['No data available', 'ENODATA'],
  ['No locks available', 'ENOLCK'],
  ['Input/output error', 'EIO'],
  ['I/O error', 'EIO'],
]);

/** The last field of a LevelDB status. It follows the path, so no path can imitate it. */
const reasonOf = (status: string): string => status.slice(status.lastIndexOf(': ') + 2);

/** The errno name, such as `ENOSPC`, of an error or of one of its causes. */
export function systemCodeOf(error: unknown): string | undefined {
  for (let at = error; Error.isError(at); at = at.cause) {
    const { code, errno = 0 } = at as NodeJS.ErrnoException;
    if (typeof code === 'string' && /^E[A-Z0-9]+$/.test(code)) return code;
    if (isUnnamed(code)) return Object.entries(constants.errno).find(([, number]) => number === -errno)?.[0];
    if (at.message.startsWith(IO_STATUS)) return ERRNO_BY_TEXT.get(reasonOf(at.message));
  }
  return undefined;
}

export const isMissing = (error: unknown): boolean => systemCodeOf(error) === 'ENOENT';
export const isFull = (error: unknown): boolean => systemCodeOf(error) === 'ENOSPC';

export class DiskFullError extends ConfigError {
  readonly code = 'ENOSPC';
}

/** The kernel reports exhausted inodes as ENOSPC too, although `df` shows free space. `path` need not exist. */
function explainNoInodes(path: string): DiskFullError | undefined {
  for (let at = path; ; at = dirname(at)) {
    try {
      const { files, ffree } = statfsSync(at);
      // A failed step may have removed the few files that it had created.
      if (files === 0 || ffree > FEW_INODES) return undefined;
      return new DiskFullError(`${path}: the file system is out of inodes (see df -i): remove files and start again`);
    } catch {
      if (dirname(at) === at) return undefined;
    }
  }
}

/**
 * Estimates the space that opening needs: LevelDB flushes its logs to tables before it removes them, and creates a few
 * small files.
 */
export async function explainFull(path: string): Promise<ConfigError> {
  const noInodes = explainNoInodes(path);
  if (noInodes !== undefined) return noInodes;
  const logs = (await readdir(path)).filter((name) => /^\d+\.log$/.test(name));
  const sizes = await Promise.all(logs.map(async (name) => (await stat(join(path, name))).size));
  const needed = Math.ceil(sizes.reduce((sum, size) => sum + size, MiB) / MiB);
  const { bavail, bsize } = await statfs(path);
  const free = Math.floor((bavail * bsize) / MiB);
  return new DiskFullError(
    `${path}: no space left on the device: ${free} MiB are free, but ${needed} are needed to start; free some and start again`,
  );
}

/** The binding wraps the status of a failed `open` in a generic error. */
const statusOf = (error: unknown): NodeJS.ErrnoException => ((error as Error).cause ?? error) as NodeJS.ErrnoException;

/** Whether the LevelDB in `path` failed to open because its lock is held. */
export function isLockHeld(path: string, error: unknown): boolean {
  const { code, message } = statusOf(error);
  // The binding also gives this code to every I/O error of a relative path that begins with "lock ".
  return code === 'LEVEL_LOCKED' && !message.startsWith(`${IO_STATUS}${path}/`) && systemCodeOf(error) !== 'ENOLCK';
}

export function explainOpenFailure(path: string, error: unknown): Error {
  if (isLockHeld(path, error)) return inUse(path);
  const status = statusOf(error);
  if (status.code === 'LEVEL_CORRUPTION') return new CorruptionError(path, -1, status.message, DAMAGE_REMEDY);
  // LevelDB does not say why it could not access the file CURRENT, which was there just before.
  const code = reasonOf(status.message).startsWith('does not exist') ? 'EIO' : systemCodeOf(status);
  return failedRead(path, code, status.message);
}

/** Gives a failed read of LevelDB the fields of a system error, if a later attempt may succeed. */
export function failedRead(path: string, code: string | undefined, text: string): ConfigError {
  const error = Object.assign(new ConfigError(`${path}: ${text}`), { code, syscall: 'read', path });
  return isFailedRead(error) ? error : explainCode(path, code, text);
}

/** Converts the error of a failed read. A truncated table shows up as a read beyond the end of the file. */
export function explainRead(path: string, error: unknown): unknown {
  const { code, message = '' } = error as { code?: string; message?: string };
  // A synchronous read reports I/O errors without a code.
  if (code !== 'LEVEL_CORRUPTION' && !message.startsWith(IO_STATUS)) return error;
  const [, file = path, what = message] =
    /^(?:IO error|Corruption): (.*\/\d+\.(?:ldb|sst|log)): (.*)$/s.exec(message) ?? [];
  const errno = systemCodeOf(error);
  const isDamage = code === 'LEVEL_CORRUPTION' || errno === 'EINVAL' || errno === 'ENOENT';
  return isDamage
    ? new CorruptionError(file, -1, `the file is damaged (${what})`, DAMAGE_REMEDY)
    : failedRead(file, errno, what);
}

export const inUse = (path: string): ConfigError =>
  new ConfigError(
    `data directory ${path} is in use by another process: stop it, or choose another --data-dir or --wal-dir`,
  );

/** Converts an I/O error into a message that includes the remedy. */
export function explainIo(path: string, error: unknown): ConfigError {
  const explain = isFailedRead(error) ? failedRead : explainCode;
  return explain(path, systemCodeOf(error), Error.isError(error) ? error.message : String(error));
}

function explainCode(path: string, code: string | undefined, text: string): ConfigError {
  switch (code) {
    case 'EACCES':
    case 'EPERM':
      return new ConfigError(
        `${path} cannot be written (${text}): give this user write permission, or choose another --data-dir or --wal-dir`,
      );
    case 'ENOSPC':
      return (
        explainNoInodes(path) ?? new DiskFullError(`${path}: no space left on the device: free some and start again`)
      );
    case 'EROFS':
      return new ConfigError(`${path} is on a read-only file system: choose another --data-dir or --wal-dir`);
    case 'ENOTDIR':
      return new ConfigError(
        `${path}: a part of this path is a file, not a folder: choose another --data-dir or --wal-dir`,
      );
    default:
      return new ConfigError(`${path}: ${text}`);
  }
}
