// The file in which `kvctl standby rejoin` saves the writes that only the returned cluster has.

import { createHash, randomUUID } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { link, open, rm, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { MissingKeyError, openFile, sealFile } from '../../../../src/disk/encryption/sealed-file.js';
import { syncFolder } from '../../../../src/disk/os/sync.js';
import { CorruptionError } from '../../../../src/errors.js';
import type { LostChanges } from '../../../../src/remote-cluster/rejoin.js';
import { realRandom } from '../../../../src/runtime/real.js';
import { Exit, ExitError } from '../../exit.js';
import { fromUtf8 } from '../../text.js';
import { linesOf } from '../history/change-lines.js';

/** Covers the plaintext and whether it is encrypted. Undefined if `key` does not open the file. */
async function digestOf(path: string, key: Uint8Array | undefined): Promise<string | undefined> {
  if (!(await stat(path)).isFile()) return undefined;
  const hash = createHash('sha256');
  const file = createReadStream(path);
  try {
    for await (const piece of openFile(path, file, key && [key], realRandom, (name) => hash.update(name ?? '')))
      hash.update(piece);
  } catch (error) {
    if (error instanceof MissingKeyError || error instanceof CorruptionError) return undefined;
    throw error;
  } finally {
    file.destroy();
  }
  return hash.digest('hex');
}

/**
 * Resolves to the number of changes once the file is durable. It appears only when it is complete, and only its owner
 * can read it. An existing file is accepted if it has the same contents, as it has after an interrupted command.
 */
export async function saveLostWrites(
  path: string,
  changes: AsyncIterable<LostChanges>,
  key?: Uint8Array,
): Promise<number> {
  const part = `${path}.${randomUUID()}.part`;
  const file = await open(part, 'wx', 0o600);
  let count = 0;
  async function* lines(): AsyncGenerator<Uint8Array> {
    for await (const { events, isCompacted } of changes) {
      const marks = isCompacted && { resume: undefined, compacted: true };
      yield Buffer.from(Array.from(linesOf(events), (line) => `${JSON.stringify({ ...line, ...marks })}\n`).join(''));
      count += events.length;
    }
  }
  try {
    for await (const piece of key === undefined ? lines() : sealFile(lines(), key, realRandom))
      await file.appendFile(piece);
    await file.sync();
    // Unlike a rename, a link never replaces a file.
    await link(part, path).catch(async (error: NodeJS.ErrnoException) => {
      if (error.code !== 'EEXIST') throw error;
      if ((await digestOf(path, key)) !== (await digestOf(part, key)))
        throw new ExitError(
          Exit.error,
          `${fromUtf8(path)} exists: name a new file. The cluster is superseded, and has all its keys`,
        );
    });
  } finally {
    await file.close();
    await rm(part);
  }
  await syncFolder(dirname(path));
  return count;
}
