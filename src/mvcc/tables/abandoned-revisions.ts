// The revisions that restores have skipped, stored in the system group's state (docs/design/backup.md). Clients may
// have seen them in the cluster that was restored, so they count as compacted, while older history stays readable.

import { AbandonedRange } from '../../../proto/gen/snapshot.js';
import { errors, invariant } from '../../errors.js';
import type { GroupState, StateBatch } from '../../storage/storage-types.js';
import { metaKey, pack, unpack } from '../format/state-records.js';

const ABANDONED = metaKey('abandoned');

export type AbandonedView = Readonly<Omit<AbandonedRevisions, 'load' | 'store'>>;

/** The revision at which a store without ranges must be compacted to refuse all that this one refuses. */
export const compactionCovering = (ranges: readonly AbandonedRange[], compactRevision: number): number =>
  Math.max(compactRevision, ranges.at(-1)?.until ?? compactRevision);

export class AbandonedRevisions {
  /** Invariant: sorted and disjoint, and no change has a revision in (`after`, `until`], except at the end of a reload. */
  ranges: readonly AbandonedRange[] = [];

  load(state: GroupState): void {
    this.ranges = unpack(state.getSync(ABANDONED)).map((bytes) => AbandonedRange.decode(bytes));
  }

  store(batch: StateBatch, ranges: readonly AbandonedRange[]): void {
    invariant(
      ranges.every(({ after, until }, i) => (ranges[i - 1]?.until ?? 0) <= after && after < until),
      'abandoned revisions are not in order',
    );
    this.ranges = ranges;
    batch.put(ABANDONED, pack(ranges.map((range) => AbandonedRange.encode(range))));
  }

  /** A rejoin abandons all revisions before the one at which its reload ends. 0 if there has been none. */
  get reloadedRevision(): number {
    const [first] = this.ranges;
    return first?.after === 0 ? first.until : 0;
  }

  /** The first revision at or after `revision` that is not abandoned. Both have the same keys. */
  next(revision: number): number {
    for (const { after, until } of this.ranges) if (after < revision && revision < until) return until;
    return revision;
  }

  /** Throws `compacted` if the revision is abandoned. */
  check(revision: number): void {
    if (this.next(revision) !== revision) throw errors.compacted();
  }

  /** The revision that is `count` revisions older than `revision`, not counting those that were skipped. */
  before(revision: number, count: number): number {
    return this.ranges.reduceRight(
      (found, { after, until }) => (found < until && until <= revision ? found - (until - after) : found),
      revision - count,
    );
  }
}
