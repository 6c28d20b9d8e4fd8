// Keeps history on disk for writes in flight, whose deferred reads must succeed even if a compaction follows them in the
// log, for watches, and for the readers of the record layout. A pin does not delay the compaction itself, only the removal
// of its records.

import { Holders } from '../../runtime/holders.js';

interface Pin {
  /** The pin keeps what a compaction at this revision keeps. */
  readonly compactRevision: number;
}

export class HistoryPins extends Holders<Pin> {
  /** Adds a pin, which by default keeps everything, and returns the function that releases it. */
  take(compactRevision = Number.NEGATIVE_INFINITY): () => void {
    return this.hold({ compactRevision });
  }

  /** Resolves when no pin needs the history that a compaction at `revision` removes. Other pins may stay for ever. */
  released(revision = Number.POSITIVE_INFINITY): Promise<void> {
    return this.releaseOf((pin) => pin.compactRevision < revision);
  }
}
