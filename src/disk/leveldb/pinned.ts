// Consistent reads that leave no snapshot open in LevelDB.
//
// LevelDB 1.20 can return stale values and deleted keys if a compaction starts while a snapshot is open
// (https://github.com/google/leveldb/issues/320). An iterator needs its snapshot only to learn a sequence number: it
// holds references to the memtables and tables that it reads. But the binding keeps a snapshot open for every iterator,
// `clear`, `get` and `getMany` that is not given one. So all of them but `getSync` must go through `withSnapshot`.

import type { AbstractSnapshot } from 'abstract-level';
import type { ClassicLevel } from 'classic-level';

export type Db = ClassicLevel<Buffer, Buffer>;

/** Bytes after which an iterator's read returns early. LevelDB's binding would stop at 16 KiB. */
export const READ_AHEAD_BYTES = 128 * 1024;

const ignore = (): void => {};

/**
 * Calls `start` with a snapshot, and releases the snapshot before it returns. `start` may call `getSync`, `iterator` and
 * `clear` with it: the binding creates their native iterators synchronously. It must not call `get` or `getMany`, which
 * would use the freed snapshot on the thread pool.
 */
export function withSnapshot<T>(db: Db, start: (snapshot: AbstractSnapshot) => T): T {
  // With its reference count, abstract-level would delay the release, and refuse to read from the iterators afterwards.
  const snapshot = Object.assign(db.snapshot(), { ref: ignore, unref: ignore });
  try {
    return start(snapshot);
  } finally {
    void snapshot.close();
  }
}
