// Decides when an I/O error is damage. A file that has failed a read is read again in the background, and counts as damaged
// while one place in it has been unreadable for `unreadableAfterMs`. This outlives a store, which a failed read may close.

import { open } from 'node:fs/promises';
import { DEVICE_ERRORS } from '../../errors/failed-reads.js';
import { CorruptionError, DAMAGE_REMEDY } from '../../errors.js';
import { limits } from '../../limits.js';
import { explainRead, systemCodeOf } from '../../runtime/io-errors.js';
import { startTimer } from '../../timer.js';
import { isWithin } from './folders.js';

const STEP_BYTES = 64 * 1024;
/** The content is never used, so all reads share this. */
const SCRATCH = Buffer.allocUnsafeSlow(STEP_BYTES);

export class UnreadableError extends CorruptionError {
  /** Aborts once the file can be read again, or is gone. */
  readonly ended: AbortSignal;

  constructor(file: string, offset: number, ended: AbortSignal) {
    super(file, offset, 'part of the file is unreadable', DAMAGE_REMEDY);
    this.ended = ended;
  }
}

/** The files that are being read again, with their error once it has lasted. */
const suspects = new Map<string, UnreadableError | undefined>();

/** Returns `error`, which a read of `file` has thrown. */
export function noteReadError(file: string, error: unknown): unknown {
  if (suspects.has(file) || !DEVICE_ERRORS.includes(systemCodeOf(error))) return error;
  suspects.set(file, undefined);
  void readUntilReadable(file);
  return error;
}

/** Explains and notes the error of a read of the LevelDB in `folder`. */
export function levelReadError(folder: string, error: unknown): unknown {
  const explained = explainRead(folder, error);
  const { path = folder } = explained as NodeJS.ErrnoException;
  return path === folder ? explained : noteReadError(path, explained);
}

export const unreadableIn = (folder: string): UnreadableError | undefined =>
  [...suspects.values()].find((error) => error !== undefined && isWithin(error.file, folder));

/** Call it when the files of a store are replaced, because the new ones may have the same names. */
export function forgetUnreadable(folder: string): void {
  for (const file of suspects.keys()) if (isWithin(file, folder)) suspects.set(file, undefined);
}

async function readUntilReadable(file: string): Promise<void> {
  const ended = new AbortController();
  let [offset, sinceMs] = [0, performance.now()];
  for (;;) {
    await new Promise<void>((resolve) => startTimer(limits.readRetryMs, resolve).unref());
    const failedAt = await firstUnreadable(file, offset);
    if (failedAt === undefined) break;
    if (failedAt > offset) [offset, sinceMs] = [failedAt, performance.now()];
    if (performance.now() - sinceMs >= limits.unreadableAfterMs)
      suspects.set(file, new UnreadableError(file, offset, ended.signal));
  }
  suspects.delete(file);
  ended.abort();
}

async function firstUnreadable(file: string, from: number): Promise<number | undefined> {
  let at = from;
  try {
    const handle = await open(file, 'r');
    try {
      // A short read ends before the unreadable place.
      for (let bytes = 1; bytes > 0; at += bytes) bytes = (await handle.read(SCRATCH, 0, STEP_BYTES, at)).bytesRead;
    } finally {
      await handle.close();
    }
    return undefined;
  } catch (error) {
    return DEVICE_ERRORS.includes(systemCodeOf(error)) ? at : undefined;
  }
}
