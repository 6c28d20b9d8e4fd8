// Log destinations. A blocked destination, such as a file on a full disk or a pipe that is not read, must not stall the
// server. Lines are queued for it; when the queue is full, further lines are dropped and counted.

import { closeSync, fstatSync, mkdirSync, openSync, writeSync } from 'node:fs';
import { dirname } from 'node:path';
import { startTimer } from '../../timer.js';
import { explainIo } from '../io-errors.js';
import { processWide } from '../process-wide.js';
import { LogBackups, type LogRotation } from './log-rotation.js';

const WAITING_BYTES_MAX = 256 * 1024;
const RETRY_MS = 250;
/** The file mode that etcd uses for log files with rotation. */
const ROTATED_MODE = 0o600;

export type LogDestination = 'stdout' | 'stderr' | { readonly file: string };

/**
 * Error listener for stdout and stderr. Node writes its own warnings there, and an unhandled stream error would end the
 * process.
 */
const ignore = processWide('logging.ignoreError', () => (): void => {});

const warning = (fields: object, msg: string): string =>
  `${JSON.stringify({ level: 'warn', time: new Date().toISOString(), ...fields, msg })}\n`;

export interface LogSink {
  /** Writes one complete line. Never throws. */
  write(line: string): void;
}

/** Writes every line to all destinations; one that is stuck does not hold up the others. Throws ConfigError. */
export function openLogOutputs(destinations: readonly LogDestination[], rotation?: LogRotation): LogSink {
  const outputs = destinations.map(
    (to) => new LogOutput(to === 'stdout' ? 1 : to === 'stderr' ? 2 : to.file, rotation),
  );
  return {
    write(line) {
      for (const output of outputs) output.write(line);
    },
  };
}

interface Rotating {
  readonly path: string;
  readonly bytesMax: number;
  readonly backups: LogBackups;
  /** Size of the open file, or the bytes written since the last failed rotation. */
  bytes: number;
}

export class LogOutput implements LogSink {
  #file: number;
  /** Set only for a regular file, because a device or a pipe must never be renamed. */
  readonly #rotating: Rotating | undefined;
  /** Part of the first waiting line has been written, so the rest belongs in the same file. */
  #isMidLine = false;
  /** Queued lines. The first may be the remainder of a partly written line. */
  readonly #waiting: Buffer[] = [];
  #waitingBytes = 0;
  /** Lines dropped since the count was last logged. */
  #dropped = 0;
  #retry: ReturnType<typeof startTimer> | undefined;

  /** `destination`: a file's path, or the number of an open descriptor. Throws ConfigError. */
  constructor(destination: string | number, rotation?: LogRotation) {
    for (const stream of [process.stdout, process.stderr]) stream.off('error', ignore).on('error', ignore);
    try {
      if (typeof destination === 'number' || rotation === undefined) {
        this.#file = typeof destination === 'number' ? destination : openSync(destination, 'a');
        return;
      }
      mkdirSync(dirname(destination), { recursive: true });
      this.#file = openSync(destination, 'a', ROTATED_MODE);
      const found = fstatSync(this.#file);
      if (!found.isFile()) return;
      const backups = new LogBackups(destination, rotation, ({ message }) =>
        this.write(warning({ error: message }, 'failed to remove or compress rotated log files')),
      );
      this.#rotating = { path: destination, bytesMax: rotation.bytesMax, backups, bytes: found.size };
      backups.clean();
    } catch (error) {
      throw explainIo(String(destination), (error as Error).message);
    }
  }

  write(line: string): void {
    const bytes = Buffer.from(line);
    if (this.#waitingBytes + bytes.length > WAITING_BYTES_MAX && this.#waiting.length > 0) {
      this.#dropped++;
      return;
    }
    this.#add(bytes);
    if (this.#retry === undefined) this.#flush();
  }

  #add(line: Buffer): void {
    this.#waiting.push(line);
    this.#waitingBytes += line.length;
  }

  readonly #flush = (): void => {
    this.#retry = undefined;
    process.off('exit', this.#flush);
    for (let line = this.#waiting[0]; line !== undefined; line = this.#waiting[0]) {
      if (!this.#isMidLine) this.#rotateBefore(line);
      const written = this.#tryWrite(line);
      if (this.#rotating !== undefined) this.#rotating.bytes += written;
      if (written > 0) this.#isMidLine = written < line.length;
      this.#waitingBytes -= written;
      if (written < line.length) {
        this.#waiting[0] = line.subarray(written);
        this.#retry = startTimer(RETRY_MS, this.#flush);
        this.#retry.unref();
        process.once('exit', this.#flush);
        return;
      }
      this.#waiting.shift();
      if (this.#waiting.length === 0 && this.#dropped > 0) this.#add(this.#droppedWarning());
    }
  };

  /** If the rotation fails, logging continues in the open file, and the next attempt follows after another `bytesMax`. */
  #rotateBefore(line: Buffer): void {
    const rotating = this.#rotating;
    if (rotating === undefined || rotating.bytes === 0 || rotating.bytes + line.length <= rotating.bytesMax) return;
    rotating.bytes = 0;
    try {
      const former = this.#file;
      rotating.backups.rotate();
      this.#file = openSync(rotating.path, 'a', fstatSync(former).mode & 0o777);
      closeSync(former);
      rotating.backups.clean();
    } catch (error) {
      // Write this warning directly: a queued line could trigger another rotation attempt, in an endless loop.
      this.#tryWrite(Buffer.from(warning({ error: (error as Error).message }, 'failed to rotate the log file')));
    }
  }

  /** Returns the number of bytes written. Any error counts as 0 bytes, because there is nowhere to report it. */
  #tryWrite(bytes: Buffer): number {
    try {
      return writeSync(this.#file, bytes);
    } catch {
      return 0;
    }
  }

  #droppedWarning(): Buffer {
    const dropped = this.#dropped;
    this.#dropped = 0;
    return Buffer.from(warning({ dropped }, 'dropped log lines because the output was blocked'));
  }
}
