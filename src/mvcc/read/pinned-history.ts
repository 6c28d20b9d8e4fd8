// Reads ranges at old revisions from the present state, or else from a frozen view.

import type { RangeRequest, RangeResponse } from '../../../proto/gen/rpc.js';
import { shapeRange, valuesRead, versionsRead } from '../eval/range-response.js';
import { isSingle } from '../format/key-range.js';
import type { Current } from '../format/state-records.js';
import { type Search, searchOf } from '../history/resolve.js';
import type { Memory } from '../state/memory.js';
import type { StateView } from '../state/state-view.js';
import type { WriteBehind } from '../state/write-behind.js';
import type { TakeKeys } from '../state-machine-types.js';
import { PageCounts } from './page-counts.js';
import { type Pause, scanPast } from './past-range.js';
import { scanAt } from './scan.js';

export interface PastState {
  readonly memory: Memory;
  /** The counters that `memory` had before `view` was requested. They are replaced together with the state. */
  readonly counters: object;
  readonly view: StateView;
  readonly pages: PageCounts;
}

/** `r.revision` must be set. Returns undefined if the read needs a view. */
export function rangeUndone(
  { versions, compactRevision }: Memory,
  pages: PageCounts,
  pause: Pause,
  r: RangeRequest,
  take?: TakeKeys,
): Promise<RangeResponse> | undefined {
  const { key, rangeEnd: end, revision } = r;
  if (revision < compactRevision) return undefined;
  const count = isSingle(end) ? undefined : versions.countFromIndexAt(revision, key, end);
  const counted = () => (isSingle(end) ? undefined : versions.countScanningEdges(revision, key, end));
  const total = r.countOnly ? (count ?? counted()) : undefined;
  if (total !== undefined) return Promise.resolve(total).then((keys) => shapeRange(r, [], keys));
  const range = { key, end, revision, wanted: versionsRead(r), hasValues: valuesRead(r) > 0 };
  const scan = scanPast(versions, range, pause);
  return scan && pages.shape(scan, r, revision, take, count, counted);
}

/** `r.revision` must be set, and the view must have its history. */
export function rangeIn(
  { memory, counters, view, pages }: PastState,
  r: RangeRequest,
  take?: TakeKeys,
): Promise<RangeResponse> {
  memory.historyScans++;
  const { versions } = memory;
  const { key, rangeEnd: end, revision } = r;
  const wanted = versionsRead(r);
  // The cache describes the view's history only until a snapshot replaces the state.
  const isSameState = (): boolean => counters === memory.counters;
  const search = (stored: Current): Search => {
    if (valuesRead(r) === 0) return { ...searchOf(stored), next: undefined };
    return isSameState() ? versions.search(stored) : searchOf(stored);
  };
  const scan = scanAt(view, key, end, revision, wanted, search);
  return (isSameState() ? pages : new PageCounts()).shape(scan, r, revision, take, undefined);
}

/** Keeps the revisions readable that are not compacted when it is created, and all later ones. It must be released. */
export class HistoryPin {
  /** The compaction revision when the pin was created. */
  readonly compactRevision: number;
  readonly #memory: Memory;
  readonly #writes: WriteBehind;
  readonly #counters: object;

  constructor(memory: Memory, writes: WriteBehind) {
    this.#memory = memory;
    this.#writes = writes;
    this.#counters = memory.counters;
    this.compactRevision = memory.counters.compactRevision;
    memory.pins.add(this);
  }

  /** False once the pin is released or the state is replaced. */
  get isValid(): boolean {
    return this.#memory.pins.has(this) && this.#counters === this.#memory.counters;
  }

  /**
   * Reads a range at `r.revision`, which must be applied and kept by the pin. Resolves to undefined, without passing on any key,
   * if the pin is no longer valid.
   */
  async range(r: RangeRequest, take: TakeKeys): Promise<RangeResponse | undefined> {
    if (!this.isValid) return undefined;
    const state = { memory: this.#memory, counters: this.#counters, pages: new PageCounts() };
    const undone = rangeUndone(state.memory, state.pages, this.#writes.pause, r, take);
    if (undone !== undefined) return undone;
    const { view } = await this.#writes.frozen(r.revision);
    try {
      return this.isValid ? await rangeIn({ ...state, view }, r, take) : undefined;
    } finally {
      await view.close();
    }
  }

  /** Idempotent. */
  release(): void {
    this.#memory.pins.release(this);
  }
}
