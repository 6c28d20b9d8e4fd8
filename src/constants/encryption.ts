// Limits of the encrypted store. Use them through src/limits.ts.

import { local } from './declare.js';
import { KiB, MiB } from './units.js';

export const encryptionLimits = {
  /** Encrypted store: the size of a tree page. Larger pages mean more decryption per key; smaller pages mean more pages. */
  encryptedPageBytes: local(8 * KiB, [200, 2_000]),
  /** Encrypted store: bytes of changes buffered in memory before they are merged into the tree. */
  encryptedTableBytes: local(8 * MiB, [500, 20_000]),

  /** The cipher blocks the event loop, so a read or a re-encryption yields after about this many blocks or pages. */
  cipherStepBlocks: local(64, [1, 3]),
  /** Records that are read from or deleted in the underlying store at a time. */
  encryptedBatchRecords: local(1_000, [5, 50]),
  /** Maximum number of keys in a row of the sorted index. A longer row is split in two. */
  memtableRowKeysMax: local(512, [2, 16]),
  /** Keys that an iterator takes at a time. It searches again afterwards, because keys may be inserted meanwhile. */
  memtableReadKeys: local(64, [1, 4]),
  /** Bytes after which an iterator's `nextMany` returns early. */
  encryptedReadBytes: local(128 * KiB, [16, 2_000]),
  /** Pages that an iterator reads ahead. */
  encryptedReadAheadPagesMax: local(32, [1, 4]),
} as const;
