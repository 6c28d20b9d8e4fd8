// Identifies what a snapshot restores, whichever member saved it and however it is divided into blocks. Members whose
// digests differ get different IDs, and reject each other.

import { createHash } from 'node:crypto';
import { SnapshotBlock, type SnapshotHead } from '../../../proto/gen/snapshot.js';

/**
 * The fields of a head that describe the saving. The sizes and the quota only guide the plan, which
 * is part of the IDs too. Replicas with equal changes may name different revisions up to which they have removed history.
 * Every other field counts, also one that is added later.
 */
const OF_THE_SAVING: Partial<SnapshotHead> = {
  memberId: 0n,
  serverVersion: '',
  timeMs: 0,
  removedRevision: 0,
  unconfirmed: false,
  // It is part of the IDs only if the restore skips revisions.
  completeRevision: 0,
  sizes: [],
  quotaBytes: 0,
  // No log entry depends on these, and a member that kvctl 0.6.0 restores must get the same IDs. [compat:peer]
  epoch: 0,
  pairClusterIds: [],
  primaryUrlHashes: [],
};

export class ContentDigest {
  readonly #hash = createHash('sha256');

  /** Encoded records are delimited, so their concatenation does not show where a block ends. */
  add(block: SnapshotBlock): void {
    this.#hash.update(SnapshotBlock.encode({ ...block, head: block.head && { ...block.head, ...OF_THE_SAVING } }));
  }

  /** The digest of the blocks so far. */
  get value(): Buffer {
    return this.#hash.copy().digest();
  }
}
