// The file in which `kvctl standby rejoin` saves the writes that only the returned cluster has.

import { createHash, randomUUID } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { link, open, rm, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { syncFolder } from '../../src/disk/os/sync.js';
import type { LostChanges } from '../changes/rejoin.js';
import { linesOf } from './change-lines.js';
import { Exit, ExitError } from './exit.js';
import { fromUtf8 } from './text.js';

async function digestOf(path: string): Promise<string | undefined> {
  if (!(await stat(path)).isFile()) return undefined;
  const hash = createHash('sha256');
  for await (const piece of createReadStream(path)) hash.update(piece);
  return hash.digest('hex');
}

/**
 * Resolves to the number of changes once the file is durable. It appears only when it is complete, and only its owner
 * can read it. An existing file is accepted if it has the same contents, as it has after an interrupted command.
 */
export async function saveLostWrites(path: string, changes: AsyncIterable<LostChanges>): Promise<number> {
  const part = `${path}.${randomUUID()}.part`;
  const file = await open(part, 'wx', 0o600);
  let count = 0;
  try {
    for await (const { events, isCompacted } of changes) {
      const marks = isCompacted && { resume: undefined, compacted: true };
      await file.appendFile(
        Array.from(linesOf(events), (line) => `${JSON.stringify({ ...line, ...marks })}\n`).join(''),
      );
      count += events.length;
    }
    await file.sync();
    // Unlike a rename, a link never replaces a file.
    await link(part, path).catch(async (error: NodeJS.ErrnoException) => {
      if (error.code !== 'EEXIST') throw error;
      if ((await digestOf(path)) !== (await digestOf(part)))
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
