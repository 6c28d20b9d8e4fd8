// The most recent creations and deletions of keys. Undoing them turns the present keys into those of an earlier revision.

import { firstIndex } from '../../collections.js';
import { limits } from '../../limits.js';
import type { Interval } from '../format/key-range.js';
import type { ChangeRef } from '../history/history-types.js';

/** Estimated memory for an entry without its key, and what a deletion needs in addition. */
const ENTRY_BYTES = 64;
const DELETION_BYTES = 48;

/** The version that a deletion has deleted. Null stands for a creation. */
export type Deleted = ChangeRef | null;

/** Consecutive entries, in revision order. Entries are only appended. */
class Run {
  readonly names: string[] = [];
  readonly revisions: number[] = [];
  readonly deleted: Deleted[] = [];
  bytes = 0;
  #sorted: { readonly order: Uint16Array; readonly added: Int16Array } | undefined;

  /**
   * For a complete run: its entries by name and then by age, and the creations less the deletions before each. The first
   * read that spans the run sorts it, so that reads do not pay for the entries of other ranges again.
   */
  get sorted(): { readonly order: Uint16Array; readonly added: Int16Array } {
    if (this.#sorted !== undefined) return this.#sorted;
    const { names, deleted } = this;
    const byName = (a: number, b: number): number =>
      names[a] === names[b] ? a - b : (names[a] as string) < (names[b] as string) ? -1 : 1;
    const order = Uint16Array.from([...names.keys()].sort(byName));
    const added = new Int16Array(order.length + 1);
    for (const [i, entry] of order.entries()) added[i + 1] = (added[i] as number) + (deleted[entry] === null ? 1 : -1);
    this.#sorted = { order, added };
    return this.#sorted;
  }

  /** The number of entries whose names are below `name`. */
  rank(name: string): number {
    const { order } = this.sorted;
    return firstIndex(0, order.length, (i) => (this.names[order[i] as number] as string) >= name);
  }

  /** A complete run of the entries in `range` after `revision`. */
  part(revision: number, { start, end }: Interval): Run {
    const { names, revisions, deleted } = this;
    const part = new Run();
    for (let i = firstIndex(0, names.length, (at) => (revisions[at] as number) > revision); i < names.length; i++) {
      const name = names[i] as string;
      if (name < start || name >= end) continue;
      part.names.push(name);
      part.deleted.push(deleted[i] as Deleted);
    }
    return part;
  }
}

/** The creations and deletions in a range between a revision and the moment at which this was taken. */
export class KeyChanges {
  readonly #runs: Run[] = [];
  /** The creations less the deletions. */
  readonly added: number = 0;

  constructor(runs: readonly Run[], { start, end }: Interval) {
    for (const run of runs) {
      if (run.names.length === 0) continue;
      const [from, to] = [run.rank(start), run.rank(end)];
      if (from >= to) continue;
      this.#runs.push(run);
      this.added += (run.sorted.added[to] as number) - (run.sorted.added[from] as number);
    }
  }

  get isEmpty(): boolean {
    return this.#runs.length === 0;
  }

  /**
   * The oldest change of each key in [start, result.end), which says whether the key existed at the revision. The result
   * ends before `range` does if a run has more than `entriesMax` entries there. `entries` counts those that it has visited.
   */
  oldest(
    range: Interval,
    entriesMax: number,
  ): { readonly changes: Map<string, Deleted>; readonly end: string; readonly entries: number } {
    let { end } = range;
    for (const run of this.#runs) {
      const entry = run.sorted.order[run.rank(range.start) + entriesMax];
      const last = entry === undefined ? end : (run.names[entry] as string);
      if (last < end) end = `${last}\0`;
    }
    const changes = new Map<string, Deleted>();
    let entries = 0;
    for (const run of this.#runs) {
      for (const entry of run.sorted.order.subarray(run.rank(range.start), run.rank(end))) {
        const name = run.names[entry] as string;
        entries++;
        if (!changes.has(name)) changes.set(name, run.deleted[entry] as Deleted);
      }
    }
    return { changes, end, entries };
  }
}

/** The bounds of a mass deletion. */
type Gap = Interval & { readonly revision: number };

export class KeyLog {
  /** Invariant: the log has every creation and deletion after this revision, except those of `#gaps`. */
  #floor = Number.POSITIVE_INFINITY;
  /** Oldest first. All but the last are complete. */
  #runs: Run[] = [];
  #gaps: Gap[] = [];
  #bytes = 0;

  /** Empties the log. It then covers the revisions from `revision` on, or none if that is omitted. */
  reset(revision = Number.POSITIVE_INFINITY): void {
    this.#floor = revision;
    this.#runs = [];
    this.#gaps = [];
    this.#bytes = 0;
  }

  add(name: string, revision: number, deleted: Deleted): void {
    if (revision <= this.#floor) return;
    let run = this.#runs.at(-1);
    if (run === undefined || run.names.length >= limits.keyLogRunEntries) {
      run = new Run();
      this.#runs.push(run);
    }
    run.names.push(name);
    run.revisions.push(revision);
    run.deleted.push(deleted);
    const bytes = ENTRY_BYTES + name.length + (deleted === null ? 0 : DELETION_BYTES);
    run.bytes += bytes;
    this.#bytes += bytes;
    while (this.#bytes > limits.keyLogBytesMax) {
      // Rare branch: the key log drops its oldest entries
      const dropped = this.#runs.shift() as Run;
      this.#floor = Math.max(this.#floor, dropped.revisions.at(-1) as number);
      this.#bytes -= dropped.bytes;
    }
  }

  /** Records a mass deletion, whose keys get no entries. */
  skip(gap: Gap): void {
    if (this.#gaps.push(gap) > limits.keyLogGapsMax)
      this.#floor = Math.max(this.#floor, (this.#gaps.shift() as Gap).revision);
  }

  /** The oldest revision for which `since` knows the changes in a range. */
  floorOf({ start, end }: Interval): number {
    return Math.max(this.#floor, this.#gaps.findLast((gap) => gap.start < end && start < gap.end)?.revision ?? 0);
  }

  /** Undefined if the log does not have all changes of the range after `revision`. */
  since(revision: number, range: Interval): KeyChanges | undefined {
    if (revision < this.floorOf(range)) return undefined;
    const all = this.#runs;
    const runs = all.slice(firstIndex(0, all.length, (i) => (all[i]?.revisions.at(-1) as number) > revision));
    return new KeyChanges(
      runs.map((run, i) => (i === 0 || i === runs.length - 1 ? run.part(revision, range) : run)),
      range,
    );
  }
}
