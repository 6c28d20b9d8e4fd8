// What this machine knows of earlier restores. With it, the next one continues higher even if the clock is wrong.

import { appendFile, readdir, readFile, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { automaticContinuation, type KnownHistory } from '../../src/backup/continuation.js';
import { identityFileIn } from '../../src/data-directory/member-identity.js';
import { ConfigError, messageOf } from '../../src/errors.js';
import { fromUtf8, warn } from './text.js';

/** The highest revision at which a data directory in the same folder as `dataDir` was restored or forced. */
async function highestBeside(dataDir: string): Promise<number> {
  const folder = dirname(resolve(dataDir));
  let highest = 0;
  // Most entries are not data directories, or belong to other users.
  for (const name of await readdir(folder).catch(() => [])) {
    const identity = await readFile(identityFileIn(join(folder, name)), 'utf8').catch(() => '');
    highest = Math.max(highest, Number(/"continuedAt":(\d{1,16})\b/.exec(identity)?.[1] ?? 0));
  }
  return highest;
}

/** Resolves --continue-at=auto for a restore into `dataDir`. Rejects with ConfigError if the clock is implausible. */
export async function automaticRestorePoint(known: KnownHistory, dataDir: string): Promise<number> {
  const highest = { ...known, revision: Math.max(known.revision, await highestBeside(dataDir)) };
  const { revision, warning } = automaticContinuation(highest, Date.now(), (at) => `--continue-at=${at}`);
  if (warning !== undefined) warn(warning);
  return revision;
}

/** The file `hexkeep-restores` in a snapshot's folder. It has a line `REVISION MEMBER` for each restored member. */
export class RestoreRecord {
  readonly #snapshot: string;
  readonly #path: string;

  constructor(snapshot: string) {
    this.#snapshot = snapshot;
    this.#path = join(dirname(snapshot), 'hexkeep-restores');
  }

  async #entries(): Promise<{ revision: number; member: string }[]> {
    const text = await readFile(this.#path, 'utf8').catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return '';
      throw new ConfigError(`the record of earlier restores is unreadable: ${error.message}`);
    });
    return (text.match(/[^\r\n]+/g) ?? []).map((line) => {
      const [, revision, member = ''] = /^(\d{1,16}) (.*)$/.exec(line) ?? [];
      if (revision !== undefined) return { revision: Number(revision), member };
      throw new ConfigError(`${this.#path} has a line that is not "REVISION MEMBER": correct or delete it`);
    });
  }

  /** Resolves to 0 without a record. Rejects with ConfigError if it is unreadable. */
  async highest(): Promise<number> {
    return (await this.#entries()).reduce((highest, { revision }) => Math.max(highest, revision), 0);
  }

  /** Only warns if it fails, because the member has been restored. A pipe gets no record. */
  async add(revision: number, member: string): Promise<void> {
    try {
      if (!(await stat(this.#snapshot).catch(() => undefined))?.isFile()) return;
      // The members of one cluster share a revision, but no member may get it twice.
      const earlier = (await this.#entries()).findLast(
        (one) => one.revision > revision || (one.revision === revision && one.member === member),
      );
      if (earlier !== undefined)
        warn(
          `an earlier restore has continued at revision ${earlier.revision}. If that cluster has served the same clients, fencing tokens repeat: restore all members again, starting with --continue-at=auto`,
        );
      await appendFile(this.#path, `${revision} ${member}\n`, { flush: true });
    } catch (error) {
      warn(
        fromUtf8(
          `the restore could not be recorded, so only the clock keeps the next one above it: ${messageOf(error)}`,
        ),
      );
    }
  }
}
