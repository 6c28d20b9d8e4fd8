// The objects of a history that cannot be read, and the revisions that are lost with them.

import { type Catalog, endOf, type Gap, type Point, type Range, type Slice } from './catalog.js';
import type { Full } from './names.js';

export class Damage {
  readonly fulls = new Set<Full>();
  /** Each with the last of its batches that can be read, if any. */
  readonly slices = new Map<Slice, Point | undefined>();

  /** The revisions that the listing offers, but to which no full snapshot leads. The catalog has the other gaps. */
  gapsIn({ log, ranges, restorable }: Catalog): Gap[] {
    const intact = ranges.filter(({ full }) => !this.fulls.has(full));
    const gaps: Gap[] = [];
    for (const span of restorable) {
      let { from } = span;
      let firstRevision = from.revision;
      const noteUpTo = (to: Point, lastRevision: number): void => {
        if (firstRevision <= lastRevision) gaps.push({ cause: 'damaged', from, to, firstRevision, lastRevision });
      };
      for (const range of intact.filter(({ full }) => full.revision <= span.to.revision)) {
        const end = this.#endOf(range, log);
        if (end.revision < firstRevision) continue;
        noteUpTo(range.full, range.full.revision - 1);
        from = end;
        firstRevision = end.revision + 1;
      }
      noteUpTo(span.to, span.to.revision);
    }
    return gaps;
  }

  /** The last point that a restore from this range reaches. */
  #endOf({ full, from, to, end }: Range, log: readonly Slice[]): Point {
    const slices = log.slice(from, to);
    const index = slices.findIndex((slice) => this.slices.has(slice));
    if (index < 0) return end;
    const before = slices[index - 1];
    const last = this.slices.get(slices[index] as Slice) ?? (before && endOf(before));
    return last !== undefined && last.revision >= full.revision ? last : full;
  }
}
