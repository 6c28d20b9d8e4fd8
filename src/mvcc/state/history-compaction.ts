// Removes compacted history from disk in the background, in bounded steps.
//
// Each change in (removed, target] makes the previous version obsolete, since no read at or above target can see it. A
// tombstone below target is itself obsolete. A tombstone at target stays until the next compaction, for watchers that
// start there.
//
// A step's deletions are written in the store's next flush, together with the counters that they change. After a crash
// before that flush, the records are found and counted again.

import type { KeyRange } from '../../runtime/ports.js';
import type { StateSnapshot } from '../../storage/storage-types.js';
import { batches, type Entry } from '../format/feed.js';
import { hasHistoryRecordBefore, historyRecordBefore } from '../format/key-history.js';
import {
  changeKey,
  changeRange,
  decodeChange,
  historyKey,
  revisionOfChange,
  subOfChange,
} from '../format/state-records.js';
import { blocksOf, blocksUpTo, endOfWindow, separate } from '../format/version-blocks.js';
import type { Memory } from './memory.js';
import type { WriteBehind } from './write-behind.js';

const STEP_CHANGES = 500;

export class Removal {
  readonly #memory: Memory;
  readonly #writes: WriteBehind;
  #running: Promise<void> = Promise.resolve();

  constructor(memory: Memory, writes: WriteBehind) {
    this.#memory = memory;
    this.#writes = writes;
  }

  /**
   * Queues a removal. Removals run one at a time, each up to the compaction revision at its start. Resolves when its
   * deletions are on disk.
   */
  start(): Promise<void> {
    const run = (): Promise<void> => this.#run();
    this.#running = this.#running.then(run, run);
    return this.#running;
  }

  /** Resolves when no removal is running. */
  async idle(): Promise<void> {
    await this.#running.catch(() => {});
  }

  async #run(): Promise<void> {
    const memory = this.#memory;
    const writes = this.#writes;
    const { counters } = memory;
    const from = counters.removedRevision;
    if (from >= counters.compactRevision) return;
    // Stop if the state was replaced: the new state starts its own removal.
    const isCancelled = (): boolean => writes.isStopped || counters !== memory.counters;
    let to: number | undefined;
    let isSeparated = false;
    // Start at `from` itself, where the previous removal may have left a tombstone.
    let next: Uint8Array | undefined = changeRange(from, from).gte;
    while (!isCancelled()) {
      const { view, revision, compactRevision } = await writes.frozen();
      // With a sequencer, writes at or below the compaction revision may still arrive. The next removal handles them.
      to ??= Math.min(revision, compactRevision);
      try {
        if (next === undefined || from >= to) return;
        if (!isSeparated) {
          isSeparated = true;
          const end = await endOfWindow(view, to);
          const write = end > to ? await separate(view, await blocksOf(view, end)) : undefined;
          if (!isCancelled()) write?.(memory.batch);
          if (write !== undefined) continue;
        }
        const step = await planStep(view, next, from, to);
        if (isCancelled()) return;
        for (const key of step.gone) memory.batch.del(key);
        counters.sizeBytes -= step.bytes;
        counters.removedRevision = Math.max(counters.removedRevision, step.done);
        next = step.next;
      } finally {
        await view.close();
      }
    }
  }
}

interface Step {
  /** Records to remove, and the bytes of history in them. */
  readonly gone: Uint8Array[];
  readonly bytes: number;
  /** The revision up to which removal is complete. */
  readonly done: number;
  /** The record key at which the next step starts; undefined if this is the last step. */
  readonly next: Uint8Array | undefined;
}

async function planStep(view: StateSnapshot, next: Uint8Array, from: number, to: number): Promise<Step> {
  const changes = await read(view, { gte: next, lt: changeRange(from, to).lt }, STEP_CHANGES);
  const last = changes.at(-1);
  if (last === undefined) return { gone: [], bytes: 0, done: to, next: undefined };
  // Overwritten versions are stored in blocks per flush. If the step reaches a flush that has blocks, it continues to
  // that flush's last revision and removes the blocks.
  const end = await endOfWindow(view, revisionOfChange(last[0]));
  const rest = await read(view, { gte: keyAfter(last), lt: changeRange(from, end).lt });
  const { keys: gone, bytes: blocked } = await blocksUpTo(view, end);
  let bytes = blocked;
  for (const [key, value] of changes.concat(rest)) bytes += await collectObsolete(view, gone, key, value, from, to);
  const final = rest.at(-1) ?? last;
  // A step may end inside a revision. Only whole revisions count as done.
  return { gone, bytes, done: Math.max(revisionOfChange(final[0]) - 1, end), next: keyAfter(final) };
}

const keyAfter = ([key]: Entry): Buffer => Buffer.concat([key, Buffer.from([0])]);

async function read(view: StateSnapshot, range: KeyRange, countMax = Number.POSITIVE_INFINITY): Promise<Entry[]> {
  const found: Entry[] = [];
  for await (const entries of batches(view.iterate(range), Math.min(countMax, STEP_CHANGES))) {
    for (const entry of entries) found.push(entry);
    if (found.length >= countMax) break;
  }
  return found;
}

async function collectObsolete(
  view: StateSnapshot,
  gone: Uint8Array[],
  changeAt: Uint8Array,
  record: Uint8Array,
  from: number,
  to: number,
): Promise<number> {
  const revision = revisionOfChange(changeAt);
  const sub = subOfChange(changeAt);
  const { type, kv, moved } = decodeChange(revision, record);
  // A key that is new or has moved in is preceded by a tombstone at most, which is removed as a change of its own.
  if (type === 'put' && (kv.version === 1 || moved === true)) return 0;
  let bytes = 0;
  // There may be no previous version: the last removal handled the changes at `from`, and may have started on `from +
  // 1` before a restart.
  const isFirst = revision <= from + 1 && !(await hasHistoryRecordBefore(view, kv.key, revision, sub));
  const before = isFirst ? undefined : await historyRecordBefore(view, kv.key, revision, sub);
  // Skip a tombstone that is handled as its own change, so that it is not counted twice. Keep a version that a
  // transaction put and deleted at the compaction revision, for watchers that start there.
  if (before !== undefined && before[0].revision < (before[0].tombstone ? from : to)) {
    // Of the versions in one history record, only the first can have its own change record.
    const [first] = before;
    const old = changeKey(first.revision, first.sub);
    // Only this removal deletes change records, and it runs one step at a time.
    bytes += view.getLatest(old)?.length ?? 0;
    gone.push(old, historyKey(kv.key, first.revision, first.sub));
  }
  if (type === 'delete' && revision < to) {
    bytes += record.length;
    gone.push(changeAt, historyKey(kv.key, revision, sub));
  }
  return bytes;
}
