// Formats a fatal error as one line with its cause and remedy.

import { DEVICE_ERRORS } from '../../src/errors/failed-reads.js';
import { ConfigError, CorruptionError, RemovedError } from '../../src/errors.js';
import { systemCodeOf } from '../../src/runtime/io-errors.js';
import { escapeControlCharacters } from '../../src/terminal-text.js';
import { LostProtectionError } from './protections/lost-protection-error.js';

const WRONG_PATH = 'check this path, and the flag that names it, such as --data-dir, --wal-dir or --log-outputs';
const BAD_DISK = 'the disk reports an error; check it (dmesg) before this member is started again';

const REMEDIES: Readonly<Record<string, string>> = {
  ENOSPC: 'no space is left on the disk of --data-dir; free some and start again. No acknowledged write is lost',
  EDQUOT: 'the disk quota of --data-dir is used up; raise it and start again. No acknowledged write is lost',
  EROFS: 'the file system of --data-dir is read-only; mount it for writing or choose another --data-dir',
  EACCES: 'permission denied; run as the owner of --data-dir or correct its permissions',
  EPERM: 'permission denied; run as the owner of --data-dir or correct its permissions',
  ENOENT: WRONG_PATH,
  ENOTDIR: WRONG_PATH,
  EISDIR: WRONG_PATH,
  EEXIST: WRONG_PATH,
  ELOOP: WRONG_PATH,
  ENAMETOOLONG: WRONG_PATH,
  EMFILE: 'too many open files; raise the limit (ulimit -n) and start again',
  ENFILE: 'the system has too many open files; raise fs.file-max and start again',
  ENOMEM: 'the kernel is out of memory; free some and start again',
  EINTR: 'the file system interrupted a call; start again',
  ...Object.fromEntries(DEVICE_ERRORS.map((code) => [code, BAD_DISK])),
};

const oneLine = (text: string): string => escapeControlCharacters(text.replace(/\s*\n\s*/g, ' ').trim());

/**
 * Returns one line with its newline, followed by the stack trace if `debug` is set. `hints` are possible causes of a
 * ConfigError.
 */
export function fatalLine(error: unknown, debug: boolean, hints: readonly string[] = []): string {
  const message = oneLine(Error.isError(error) ? error.message : String(error));
  const trace = debug && Error.isError(error) ? error.stack : undefined;
  const stack = trace === undefined ? '' : `${trace.split('\n').map(escapeControlCharacters).join('\n')}\n`;
  const known = error instanceof ConfigError || error instanceof CorruptionError || error instanceof RemovedError;
  if (error instanceof ConfigError && !(error instanceof LostProtectionError) && hints.length > 0)
    return `kvd: ${message} (${oneLine(hints.join('; '))})\n${stack}`;
  if (known) return `kvd: ${message}\n${stack}`;
  const code = systemCodeOf(error);
  const remedy = code === undefined ? undefined : REMEDIES[code];
  if (remedy !== undefined) return `kvd: ${message}: ${remedy}\n${stack}`;
  return `kvd: stopped by an internal error: ${message}; start it again with --log-level=debug for the stack trace\n${stack}`;
}
