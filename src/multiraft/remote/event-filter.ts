// A replica's copy of the ranges that one feed of another node watches. The original is in watch/watched-ranges.ts.

import type { FilterChange, WatchedRange } from '../../../proto/gen/remote.js';
import { toName } from '../../bytes.js';
import { limits } from '../../limits.js';
import { type Interval, intervalOf, watchSpan } from '../../mvcc/format/key-range.js';
import type { MvccEvent, RevisionEvents } from '../../mvcc/state-machine-types.js';
import { RangeTree } from '../../range-tree.js';

type Range = Interval & Pick<WatchedRange, 'prevKv' | 'noPut' | 'noDelete'>;

/** Estimates the memory for a range at a replica. The watching node and the replica must count alike. */
export const rangeBytes = ({ start, end }: Interval): number => 400 + start.length + end.length;

export interface Selected {
  readonly batches: readonly RevisionEvents[];
  /** The last revision from which an event or a previous value was removed; 0 if there is none. */
  readonly filteredUpTo: number;
}

export class EventFilter {
  /** Identifies the set of ranges, at every replica. It is 0 for the empty set with which a filter starts. */
  version = 0;
  bytes = 0;
  readonly #ranges = new Map<number, Range>();
  readonly #tree = new RangeTree<Range>();

  /**
   * Applies a change to `held`, in place. Returns undefined if the change needs a version that this replica lacks, or if
   * the result exceeds the memory that the filters of other feeds leave.
   */
  static changed(held: EventFilter | undefined, change: FilterChange, otherBytes: number): EventFilter | undefined {
    // A delayed or repeated request must not undo a later change.
    if (held !== undefined && held.version >= change.version) return held;
    const filter = change.base === 0 ? new EventFilter() : held;
    if (filter === undefined || filter.version < change.base) return undefined;
    for (const number of change.removedNumbers) filter.#remove(number);
    for (const range of change.added) filter.#add(range);
    filter.version = change.version;
    return otherBytes + filter.bytes > limits.watchReplicaFiltersBytesMax ? undefined : filter;
  }

  /** Keeps the events that some range wants, and every omitted revision, whose keys are unknown. */
  select(all: readonly RevisionEvents[]): Selected {
    const batches: RevisionEvents[] = [];
    let filteredUpTo = 0;
    for (const batch of all) {
      const events: MvccEvent[] = [];
      for (const event of batch.events) {
        const wanted = this.#wanted(event);
        if (wanted !== undefined) events.push(wanted);
        if (wanted !== event) filteredUpTo = batch.revision;
      }
      if (batch.isOmitted) batches.push(batch);
      else if (events.length > 0) batches.push({ revision: batch.revision, events });
    }
    return { batches, filteredUpTo };
  }

  #wanted(event: MvccEvent): MvccEvent | undefined {
    const { type, sub, kv } = event;
    const matched: Range[] = [];
    this.#tree.match(toName(kv.key), matched);
    let isWanted = false;
    for (const { noPut, noDelete, prevKv } of matched) {
      if (type === 'put' ? noPut : noDelete) continue;
      if (prevKv || event.prev === undefined) return event;
      isWanted = true;
    }
    return isWanted ? { type, sub, kv, prev: undefined } : undefined;
  }

  #add({ number, key, rangeEnd, prevKv, noPut, noDelete }: WatchedRange): void {
    const span = watchSpan(key, rangeEnd);
    if (span === undefined || this.#ranges.has(number)) return;
    const range = { ...intervalOf(span), prevKv, noPut, noDelete };
    this.#ranges.set(number, range);
    this.#tree.add(range.start, range.end, range);
    this.bytes += rangeBytes(range);
  }

  #remove(number: number): void {
    const range = this.#ranges.get(number);
    if (range === undefined) return;
    this.#ranges.delete(number);
    this.#tree.remove(range.start, range.end, range);
    this.bytes -= rangeBytes(range);
  }
}
