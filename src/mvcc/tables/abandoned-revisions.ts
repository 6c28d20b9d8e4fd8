// The revisions that recoveries have skipped, stored in the system group's state (docs/design/backup.md). Clients may
// have seen them in the cluster that was lost, so they count as compacted, while older history stays readable.

import { AbandonedRange } from '../../../proto/gen/snapshot.js';
import { errors, invariant } from '../../errors.js';
import type { GroupState, StateBatch } from '../../storage/storage-types.js';
import { metaKey, pack, unpack } from '../format/state-records.js';

const ABANDONED = metaKey('abandoned');

export type AbandonedView = Readonly<Omit<AbandonedRevisions, 'load' | 'store' | 'add'>>;

/** The revision at which a store without ranges must be compacted to refuse all that this one refuses. */
export const compactionCovering = (ranges: readonly AbandonedRange[], compactRevision: number): number =>
  Math.max(compactRevision, ranges.at(-1)?.until ?? compactRevision);

/** The ends of a range are not abandoned: the history stops at one, and continues at the other. */
export const isInside = ({ after, until }: AbandonedRange, revision: number): boolean =>
  after < revision && revision < until;

/** Adds a range to sorted and disjoint ones, and joins it with those that it overlaps. */
export function withRange(ranges: readonly AbandonedRange[], added: AbandonedRange): readonly AbandonedRange[] {
  if (added.until <= added.after) return ranges;
  const overlaps = ({ after, until }: AbandonedRange): boolean => after < added.until && added.after < until;
  const parts = [added, ...ranges.filter(overlaps)];
  const joined = {
    after: Math.min(...parts.map(({ after }) => after)),
    until: Math.max(...parts.map(({ until }) => until)),
  };
  return [...ranges.filter((range) => !overlaps(range)), joined].sort((a, b) => a.after - b.after);
}

export class AbandonedRevisions {
  /**
   * Invariant: sorted and disjoint. A range has changes only if they may differ from those that clients have seen at its
   * revisions, such as the writes that one partition has kept while another has lost its own.
   */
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

  add(batch: StateBatch, range: AbandonedRange): void {
    this.store(batch, withRange(this.ranges, range));
  }

  /** A rejoin abandons all revisions before the one at which its reload ends. 0 if there has been none. */
  get reloadedRevision(): number {
    const [first] = this.ranges;
    return first?.after === 0 ? first.until : 0;
  }

  /** The first revision at or after `revision` that is not abandoned. */
  next(revision: number): number {
    for (const range of this.ranges) if (isInside(range, revision)) return range.until;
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
