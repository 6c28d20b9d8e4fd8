// What this machine knows of earlier restores. With it, the next one continues higher even if the clock is wrong.

import { appendFile, readdir, readFile, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import type { KnownHistory } from '../../../../src/backup/continuation.js';
import { identityFileIn } from '../../../../src/data-directory/member-identity.js';
import { ConfigError, messageOf } from '../../../../src/errors.js';
import { fromUtf8, warn } from '../../text.js';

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

/** Adds what the neighbours of `dataDir` know, such as the old directory that was moved aside. */
export async function withNeighbours(known: KnownHistory, dataDir: string): Promise<KnownHistory> {
  return { ...known, revision: Math.max(known.revision, await highestBeside(dataDir)) };
}

/** It is hidden, because scripts take the newest file of a folder for the newest snapshot. */
const RECORD = '.hexkeep-restores';
/** Its name up to release 0.6.0. [compat:data] */
const EARLIER_RECORD = 'hexkeep-restores';

interface Entry {
  readonly revision: number;
  readonly member: string;
}

/** A file in a snapshot's folder. It has a line `REVISION MEMBER` for each restored member. */
export class RestoreRecord {
  readonly #snapshot: string;
  readonly #path: string;

  constructor(snapshot: string) {
    this.#snapshot = snapshot;
    this.#path = join(dirname(snapshot), RECORD);
  }

  async #entries(): Promise<Entry[]> {
    const earlier = await this.#entriesIn(join(dirname(this.#snapshot), EARLIER_RECORD));
    return [...earlier, ...(await this.#entriesIn(this.#path))];
  }

  async #entriesIn(path: string): Promise<Entry[]> {
    const text = await readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) => {
      // Another account may have written it. The restore is then as safe as that of a copied snapshot.
      if (error.code !== 'ENOENT')
        warn(
          `the record of earlier restores is unreadable, so only the clock keeps this one above them: ${error.message}`,
        );
      return '';
    });
    return (text.match(/[^\r\n]+/g) ?? []).map((line) => {
      const [, revision, member = ''] = /^(\d{1,16}) (.*)$/.exec(line) ?? [];
      if (revision !== undefined) return { revision: Number(revision), member };
      throw new ConfigError(`${path} has a line that is not "REVISION MEMBER": correct or delete it`);
    });
  }

  /** Resolves to 0 without a readable record. Rejects with ConfigError if it is malformed. */
  async highest(): Promise<number> {
    return (await this.#entries()).reduce((highest, { revision }) => Math.max(highest, revision), 0);
  }

  /** Only warns if it fails, because the member has been restored. A pipe gets no record. `isGiven`: by the operator. */
  async add(revision: number, member: string, isGiven: boolean): Promise<void> {
    try {
      if (!(await stat(this.#snapshot).catch(() => undefined))?.isFile()) return;
      // The members of one cluster share a revision, but no member may get it twice.
      const earlier = (isGiven ? await this.#entries() : []).findLast(
        (one) => one.revision > revision || (one.revision === revision && one.member === member),
      );
      if (earlier !== undefined)
        warn(
          `an earlier restore has continued at revision ${earlier.revision}. If that cluster has served the same clients, fencing tokens repeat: restore all members again without --continue-at`,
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
