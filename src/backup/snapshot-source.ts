// A whole cluster at one revision, whatever it is read from.

import type { SnapshotBlock } from '../../proto/gen/snapshot.js';

export interface SnapshotSource {
  /**
   * Yields a head, then leases, then changes in revision order (proto/snapshot.proto). It may be called once. The blocks
   * are provisional until the generator finishes, because a checksum at the end may still reject them.
   */
  blocks(): AsyncGenerator<SnapshotBlock, void, void>;
  /**
   * Identifies the contents: members restored from sources with different digests reject each other. Throws until all
   * blocks have been read.
   */
  readonly digest: Buffer;
}
