// The highest revision at which a snapshot has been restored, in a file beside it. With it, the next restore continues
// higher even if the clock is wrong.

import { readFile, stat, writeFile } from 'node:fs/promises';
import { ConfigError, messageOf } from '../../src/errors.js';
import { fromUtf8, warn } from './text.js';

export class RestoreRecord {
  readonly #snapshot: string;
  readonly #path: string;

  constructor(snapshot: string) {
    this.#snapshot = snapshot;
    this.#path = `${snapshot}.restored`;
  }

  /** Resolves to 0 without a record. Rejects with ConfigError if it is unreadable. */
  async read(): Promise<number> {
    const text = await readFile(this.#path, 'utf8').catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return '0';
      throw new ConfigError(`the record of earlier restores is unreadable: ${error.message}`);
    });
    if (/^\d{1,16}\s*$/.test(text)) return Number(text);
    throw new ConfigError(`${this.#path} does not contain a revision: correct it, or delete it`);
  }

  /** Only warns if it fails, because the member has been restored. A pipe gets no record. */
  async raiseTo(revision: number): Promise<void> {
    try {
      if (!(await stat(this.#snapshot)).isFile()) return;
      const earlier = await this.read();
      if (earlier < revision) await writeFile(this.#path, `${revision}\n`, { flush: true });
      if (earlier > revision)
        warn(
          `an earlier restore has continued at revision ${earlier}, so fencing tokens may repeat: restore with --continue-at=auto`,
        );
    } catch (error) {
      warn(
        fromUtf8(
          `the restore could not be recorded, so only the clock keeps the next one above it: ${messageOf(error)}`,
        ),
      );
    }
  }
}
