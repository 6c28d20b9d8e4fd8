// The open readers of a list of segments. IDs rise, so a reader can see only segments whose ID is below the one that was
// next when it opened.

import { Holders } from '../../../runtime/holders.js';

export class OpenReaders extends Holders<{ readonly nextId: number }> {
  /** Returns the function that closes the reader. It is idempotent. */
  open(nextId: number): () => void {
    return this.hold({ nextId });
  }

  /** The number of readers that may see segment `id`. */
  count(id: number): number {
    return this.where(({ nextId }) => id < nextId).length;
  }

  /** Resolves when the present readers that may see segment `id` have closed; by default, all present readers. */
  closed(id = 0): Promise<void> {
    return this.releaseOf(({ nextId }) => id < nextId);
  }
}
