// A whole cluster at one revision, whatever it is read from.

import type { SnapshotBlock, SnapshotHead } from '../../proto/gen/snapshot.js';
import { invariant } from '../errors.js';

export interface SnapshotSource {
  /**
   * Yields a head, then leases, then changes in revision order (proto/snapshot.proto). It may be called once. The blocks
   * are provisional until the generator finishes, because a checksum at the end may still reject them.
   */
  blocks(): AsyncGenerator<SnapshotBlock, void, void>;
  /** Opens the same contents once more. Undefined if they can be read only once, as from a pipe. */
  readonly again?: (() => Promise<SnapshotSource>) | undefined;
}

/** Adds the way to open `source` once more, if there is one. */
export const repeatable = (source: SnapshotSource, again: SnapshotSource['again']): SnapshotSource => ({
  blocks: () => source.blocks(),
  again,
});

/** Calls `use` with the head and the blocks after it, and then closes the source. */
export async function withHead<T>(
  source: Pick<SnapshotSource, 'blocks'>,
  use: (head: SnapshotHead, blocks: AsyncIterable<SnapshotBlock>) => Promise<T>,
): Promise<T> {
  const blocks = source.blocks();
  try {
    const head = (await blocks.next()).value?.head;
    invariant(head !== undefined, 'the snapshot has no header block');
    return await use(head, blocks);
  } finally {
    await blocks.return();
  }
}
