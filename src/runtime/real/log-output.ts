// Where log lines go. An output that takes nothing, as a file on a full disk or a pipe that nobody reads, must
// not stop the server: lines wait for it, and those that find too many before them are dropped and counted.

import { openSync, writeSync } from 'node:fs';
import { startTimer } from '../../timer.js';
import { explainIo } from './store-errors.js';

const WAITING_BYTES_MAX = 256 * 1024;
const RETRY_MS = 250;

/** Node writes warnings of its own to these streams, and an error that nobody hears ends the process. */
const ignore = (): void => {};

export interface LogSink {
  /** Takes one whole line. Never throws. */
  write(line: string): void;
}

export class LogOutput implements LogSink {
  readonly #file: number;
  /** Lines, and the rest of the one that was written in part. */
  readonly #waiting: Buffer[] = [];
  #waitingBytes = 0;
  /** Since the last time that the number was told. */
  #dropped = 0;
  #retry: ReturnType<typeof startTimer> | undefined;

  /** `destination`: a file's path, or the number of an open descriptor. Throws ConfigError. */
  constructor(destination: string | number) {
    for (const stream of [process.stdout, process.stderr]) stream.off('error', ignore).on('error', ignore);
    try {
      this.#file = typeof destination === 'number' ? destination : openSync(destination, 'a');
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
      const written = this.#take(line);
      this.#waitingBytes -= written;
      if (written < line.length) {
        this.#waiting[0] = line.subarray(written);
        this.#retry = startTimer(RETRY_MS, this.#flush);
        this.#retry.unref();
        process.once('exit', this.#flush);
        return;
      }
      this.#waiting.shift();
      if (this.#waiting.length === 0 && this.#dropped > 0) this.#add(this.#told());
    }
  };

  /** How many bytes the output takes; none of them for whatever reason: nobody could be told. */
  #take(bytes: Buffer): number {
    try {
      return writeSync(this.#file, bytes);
    } catch {
      return 0;
    }
  }

  #told(): Buffer {
    const dropped = this.#dropped;
    this.#dropped = 0;
    const line = { level: 'warn', time: new Date().toISOString(), dropped, msg: 'the log output took no more lines' };
    return Buffer.from(`${JSON.stringify(line)}\n`);
  }
}
