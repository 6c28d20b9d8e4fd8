// Looks at a snapshot file that has been saved, and keeps a stale snapshot from replacing a later one.

import { stat } from 'node:fs/promises';
import type { SnapshotHead } from '../../../../proto/gen/snapshot.js';
import { labelledRevision, TRAILER_BYTES } from '../../../../src/backup/sealed-snapshot.js';
import { HEAD_BYTES, keyNameIn, MissingKeyError } from '../../../../src/disk/encryption/sealed-file.js';
import { RandomAccessFile } from '../../../../src/disk/random-access-file.js';
import { ConfigError, CorruptionError } from '../../../../src/errors.js';
import { Exit, ExitError } from '../../exit.js';
import { fromUtf8 } from '../../text.js';
import { type KeyFlag, openSnapshot } from './snapshot-file.js';

export interface SavedSnapshot {
  /** Undefined if the file is not encrypted. */
  readonly keyName?: string | undefined;
  /** 0 if the file is no snapshot. Undefined if it is unknown, for lack of a key or of a permission. */
  readonly revision: number | undefined;
  readonly head?: SnapshotHead | undefined;
}

/** Never rejects. It does not read the whole file, so it may miss damage. */
export async function inspectSnapshot(path: string, flag: KeyFlag): Promise<SavedSnapshot> {
  // Opening a pipe could wait for ever.
  if ((await stat(path).catch(() => undefined))?.isFile() !== true) return { revision: 0 };
  let keyName: string | undefined;
  try {
    const file = await RandomAccessFile.open(path);
    const ends = [file.read(0, HEAD_BYTES), file.read(Math.max(0, file.size - TRAILER_BYTES), TRAILER_BYTES)] as const;
    const [start, trailer] = await Promise.all(ends).finally(() => file.close());
    keyName = keyNameIn(start);
    const revision = labelledRevision(trailer);
    if (revision !== undefined) return { keyName, revision };
    const source = await openSnapshot(fromUtf8(path), flag, () => {});
    for await (const { head } of source.blocks()) return { keyName, revision: head?.revision, head };
    return { keyName, revision: 0 };
  } catch (error) {
    const isUseless = error instanceof CorruptionError || error instanceof ConfigError;
    return { keyName, revision: isUseless && !(error instanceof MissingKeyError) ? 0 : undefined };
  }
}

export interface Destination {
  readonly path: string;
  /** To be thrown once the snapshot is saved, if `path` is not the one that was asked for. */
  readonly failure?: ExitError;
}

/**
 * Where to save a snapshot that no quorum has confirmed. The file at `path` may be the only copy of later writes, even if
 * it is of another cluster, because a restore changes the cluster's ID. A confirmed snapshot replaces any file.
 */
export async function destinationOfStale(path: string, revision: number, flag: KeyFlag): Promise<Destination> {
  const existing = await inspectSnapshot(path, flag);
  if (existing.revision !== undefined && existing.revision <= revision) return { path };
  const beside = `${path}.revision-${revision}`;
  const unreadable = existing.keyName === undefined ? 'cannot be read' : `needs the key ${existing.keyName}`;
  const why =
    existing.revision === undefined
      ? `it ${unreadable}, and may have a later revision`
      : `it has the later revision ${existing.revision}`;
  const message = `${path} was not replaced, because ${why}. No quorum has confirmed the new snapshot of revision ${revision}, which is saved at ${beside}`;
  return { path: beside, failure: new ExitError(Exit.error, fromUtf8(message)) };
}
