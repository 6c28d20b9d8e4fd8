// Reads everything that a restore from one history could need.

import { ChangeBatch } from '../../../proto/gen/changes.js';
import { CorruptionError } from '../../errors.js';
import { MissingObjectError } from '../../runtime/object-store.js';
import type { Catalog, Slice } from './catalog.js';
import type { Full } from './names.js';
import type { Repository } from './repository.js';
import { readLog } from './restore-point.js';
import { DAMAGE_ADVICE } from './segment-file.js';

/**
 * Resolves to a message for each damaged or missing object; gaps are in the catalog. `onRead` gets the size of each
 * object when it is done. Rejects for a wrong key, a newer format or a failing target.
 */
export async function verifyHistory(
  repository: Repository,
  { history, ranges, log }: Catalog,
  onRead: (bytes: number) => void,
  signal: AbortSignal,
): Promise<string[]> {
  const problems: string[] = [];
  const check = async (reading: Promise<void>, hasExpired: (now: Catalog) => boolean): Promise<void> => {
    try {
      await reading;
    } catch (error) {
      const isMissing = error instanceof MissingObjectError;
      if (!isMissing && !(error instanceof CorruptionError)) throw error;
      // Retention may have removed the object since the listing.
      if (!isMissing || !hasExpired(await repository.catalog(history, signal))) problems.push(error.message);
    }
  };
  for (const { full } of ranges) {
    await check(readFull(repository, full, signal), (now) => (now.ranges[0]?.full.timeMs ?? 0) > full.timeMs);
    onRead(full.bytes);
  }
  for (const slice of log) {
    await check(readSlice(repository, history, slice, signal), (now) => (now.log[0]?.from ?? 0) > slice.to);
    onRead(slice.segment.bytes);
  }
  return problems;
}

async function readFull(repository: Repository, full: Full, signal: AbortSignal): Promise<void> {
  for await (const _ of repository.readFull(full, signal).blocks());
}

async function readSlice(repository: Repository, history: string, slice: Slice, signal: AbortSignal): Promise<void> {
  const { segment, from } = slice;
  let revision = from === segment.first ? segment.after : undefined;
  for await (const encoded of readLog(repository, history, [slice], signal)) {
    const batch = ChangeBatch.decode(encoded);
    if (batch.after !== (revision ?? batch.after)) {
      const path = `${repository.store.location}/${segment.key}`;
      throw new CorruptionError(path, -1, `it does not continue after revision ${revision}`, DAMAGE_ADVICE);
    }
    revision = batch.revision;
  }
}
