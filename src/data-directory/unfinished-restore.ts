// The file that marks a data directory as the target of a restore in progress. It exists from before the first write
// until after the identity file, so stores without an identity but with this marker are safe to discard.

import { ConfigError } from '../errors.js';
import type { Disk } from '../runtime/ports.js';
import type { Places } from '../storage/locked-directory.js';

export const restoreMarkerIn = (dataDir: string): string => `${dataDir}/member/restoring`;

/** The marker holds the WAL directory, so that a rerun never clears a log that the first run did not write. */
export const markRestore = ({ dataDir, walDir = '' }: Places, disk: Disk): Promise<void> =>
  disk.writeFile(restoreMarkerIn(dataDir), Buffer.from(walDir));

/** Whether an interrupted restore left data here. Rejects with ConfigError if it used another WAL directory. */
export async function hasUnfinishedRestore({ dataDir, walDir = '' }: Places, disk: Disk): Promise<boolean> {
  const marker = await disk.readFile(restoreMarkerIn(dataDir));
  if (marker === undefined) return false;
  const used = Buffer.from(marker).toString();
  if (used === walDir) return true;
  const flag = used === '' ? 'without --wal-dir' : `with --wal-dir=${used}`;
  throw new ConfigError(
    `${dataDir} holds an interrupted restore that ran ${flag}: run it again ${flag}, or choose another --data-dir`,
  );
}

/** For a directory without an identity. A member that started there would bootstrap an empty cluster. */
export async function refuseUnfinishedRestore(dataDir: string, disk: Disk): Promise<void> {
  if (!(await disk.exists(restoreMarkerIn(dataDir)))) return;
  throw new ConfigError(`${dataDir} holds an interrupted restore: run the restore command again`);
}
