// Removes history that compaction made invisible, in bounded steps behind the writes.
//
// Each change in (removed, target] makes the version before it unnecessary: no read at or above
// target can see that. A tombstone below target is itself unnecessary; one at target stays until the
// next compaction, for watchers that begin there.
//
// What a step removes goes to the disk in the store's own next write, with the counters that it changes: after a crash in
// between it is found and counted again.

import type { KeyRange } from '../../runtime/ports.js';
import type { StateSnapshot } from '../../storage/types.js';
import { batches, type Entry } from '../format/feed.js';
import { hasPastBefore, pastBefore } from '../format/scan.js';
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

  /** Removals run one after another; each goes to the newest compaction revision of its start. Resolves when it is on disk. */
  start(): Promise<void> {
    const run = (): Promise<void> => this.#run();
    this.#running = this.#running.then(run, run);
    return this.#running;
  }

  /** Resolves when none is under way. */
  async idle(): Promise<void> {
    await this.#running.catch(() => {});
  }

  async #run(): Promise<void> {
    const memory = this.#memory;
    const writes = this.#writes;
    const { counters } = memory;
    const from = counters.removedRevision;
    if (from >= counters.compactRevision) return;
    // A state that replaced this one has removals of its own.
    const isOver = (): boolean => writes.isStopped || counters !== memory.counters;
    let to: number | undefined;
    let isSeparated = false;
    // From `from` itself: a tombstone was left there.
    let next: Uint8Array | undefined = changeRange(from, from).gte;
    while (!isOver()) {
      const { view, revision, compactRevision } = await writes.frozen();
      // With a sequencer, writes at or below the compaction revision may still come: they are for the next time.
      to ??= Math.min(revision, compactRevision);
      try {
        if (next === undefined || from >= to) return;
        if (!isSeparated) {
          isSeparated = true;
          const end = await endOfWindow(view, to);
          const write = end > to ? await separate(view, await blocksOf(view, end)) : undefined;
          if (!isOver()) write?.(memory.batch);
          if (write !== undefined) continue;
        }
        const step = await planStep(view, next, from, to);
        if (isOver()) return;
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
  /** Everything up to this revision has been dealt with. */
  readonly done: number;
  /** Where the next step begins; undefined: this is the last. */
  readonly next: Uint8Array | undefined;
}

async function planStep(view: StateSnapshot, next: Uint8Array, from: number, to: number): Promise<Step> {
  const changes = await read(view, { gte: next, lt: changeRange(from, to).lt }, STEP_CHANGES);
  const last = changes.at(-1);
  if (last === undefined) return { gone: [], bytes: 0, done: to, next: undefined };
  // A window that it begins is done in the same step, with its blocks.
  const end = await endOfWindow(view, revisionOfChange(last[0]));
  const rest = await read(view, { gte: behind(last), lt: changeRange(from, end).lt });
  const { keys: gone, bytes: blocked } = await blocksUpTo(view, end);
  let bytes = blocked;
  for (const [key, value] of changes.concat(rest)) bytes += await removeBehind(view, gone, key, value, from, to);
  const final = rest.at(-1) ?? last;
  // A step may end inside a revision: only whole ones count as done.
  return { gone, bytes, done: Math.max(revisionOfChange(final[0]) - 1, end), next: behind(final) };
}

const behind = ([key]: Entry): Buffer => Buffer.concat([key, Buffer.from([0])]);

async function read(view: StateSnapshot, range: KeyRange, countMax = Number.POSITIVE_INFINITY): Promise<Entry[]> {
  const found: Entry[] = [];
  for await (const entries of batches(view.iterate(range), Math.min(countMax, STEP_CHANGES))) {
    for (const entry of entries) found.push(entry);
    if (found.length >= countMax) break;
  }
  return found;
}

async function removeBehind(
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
  // Before a key that is new or has come there is a tombstone at most, and that goes as a change of its own.
  if (type === 'put' && (kv.version === 1 || moved === true)) return 0;
  let bytes = 0;
  // What was before a change at `from` was removed the last time; and the next revision may have been begun before a restart.
  const isFirst = revision <= from + 1 && !(await hasPastBefore(view, kv.key, revision, sub));
  const before = isFirst ? undefined : await pastBefore(view, kv.key, revision, sub);
  // A tombstone that is dealt with as a change of its own is not counted twice. What a transaction put and deleted in the
  // revision of the compaction is for watchers that begin there.
  if (before !== undefined && before[0].revision < (before[0].tombstone ? from : to)) {
    // Of several versions that one record tells, only the first may have a record of its own.
    const [first] = before;
    const old = changeKey(first.revision, first.sub);
    bytes += view.getSync(old)?.length ?? 0;
    gone.push(old, historyKey(kv.key, first.revision, first.sub));
  }
  if (type === 'delete' && revision < to) {
    bytes += record.length;
    gone.push(changeAt, historyKey(kv.key, revision, sub));
  }
  return bytes;
}
