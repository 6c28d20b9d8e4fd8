// Finds the records that a compaction removes, with forward scans only.
//
// Changes are stored in revision order, and the versions that they replace in key order. So the planner reads a round of
// many changes, sorts their keys, and finds all of their previous versions in one pass over the history records.

import { asBuffer, fromName, toName } from '../../bytes.js';
import { limits } from '../../limits.js';
import { type Entry, Feed, firstBatch, keyAfter, unpinnedBatches } from '../format/feed.js';
import { firstInHistory } from '../format/key-history.js';
import {
  changeKey,
  changeRange,
  decodeChange,
  historyKey,
  POSITION_BYTES,
  readRevision,
  revisionOfChange,
  subOfChange,
} from '../format/state-records.js';
import { type BlockHead, scanBlockHeads } from '../format/version-blocks.js';
import type { Memory } from './memory.js';

export const removalLimits = {
  /** Changes whose deletions are written in one flush. */
  stepChanges: 500,
  /** Estimated memory for the changes of one round. */
  roundBytes: 8 * 1024 * 1024,
};
/** Estimated memory for one change, without its key. */
const CHANGE_BYTES = 250;
/** A seek costs about as much as reading this many history records. */
const SEEK_RECORDS = 32;
const READ_RECORDS_MIN = 8;
/** Reads after which other work may run. Point reads are synchronous, and so are an encrypted store's cached scans. */
const SLICE = { records: 500, bytes: 2 * 1024 * 1024 };

interface Position {
  readonly revision: number;
  readonly sub: number;
}

/** The first version in a history record. */
interface Previous extends Position {
  readonly tombstone: boolean;
  /** Size of its change record; 0 if it is in a block. */
  bytes: number;
}

/** A change that has its own record. */
export interface PlannedChange extends Position {
  readonly name: string;
  readonly type: 'put' | 'delete';
  readonly bytes: number;
  /** A key that is new or has moved in is preceded by a tombstone at most, which is removed as a change of its own. */
  readonly isFirst: boolean;
  /** The last history record of the key that starts before this change. An interrupted removal may have deleted it. */
  previous: Previous | undefined;
}

/** Work that must be written atomically. */
export interface Step {
  readonly changes: readonly PlannedChange[];
  readonly blocks: readonly BlockHead[];
  /** The revision up to which removal is complete after this step. */
  readonly done: number;
}

type Disk = Memory['disk'];

const compare = (a: Position, b: Position): number => a.revision - b.revision || a.sub - b.sub;

const isUnresolved = ({ isFirst, previous }: PlannedChange): boolean => !isFirst && previous === undefined;

/** Avoids the copy that unescaping makes, unless the key has a zero byte. */
function nameInHistory(entry: Entry): string {
  const place = asBuffer(entry[0]);
  const escaped = place.toString('latin1', 1, place.length - POSITION_BYTES - 2);
  return escaped.includes('\0') ? toName(firstInHistory(entry).key) : escaped;
}

function previousOf([record, value]: Entry): Previous {
  const place = asBuffer(record);
  const at = place.length - POSITION_BYTES;
  return { revision: readRevision(place, at), sub: place.readUInt32BE(at + 8), tombstone: value[0] === 1, bytes: 0 };
}

async function* scanPlanned(disk: Disk, from: number, to: number): AsyncGenerator<PlannedChange[]> {
  for await (const entries of unpinnedBatches(disk, changeRange(from, to))) {
    yield entries.map(([place, record]) => {
      const [revision, sub] = [revisionOfChange(place), subOfChange(place)];
      const { type, kv, moved } = decodeChange(revision, record);
      const isFirst = type === 'put' && (kv.version === 1 || moved === true);
      return { revision, sub, name: toName(kv.key), type, bytes: record.length, isFirst, previous: undefined };
    });
  }
}

export class RemovalPlanner {
  readonly #disk: Disk;
  readonly #to: number;
  readonly #isCancelled: () => boolean;
  readonly #pause: () => Promise<void>;
  readonly #slice = { records: 0, bytes: 0 };
  readonly #changes: Feed<PlannedChange>;
  readonly #blocks: Feed<BlockHead>;
  /** True once the last step has been planned. */
  isDone = false;

  /** No window with blocks may extend beyond `to`. Once `isCancelled` returns true, the results are incomplete. */
  constructor(disk: Disk, from: number, to: number, isCancelled: () => boolean, pause: () => Promise<void>) {
    this.#pause = pause;
    this.#disk = disk;
    this.#to = to;
    this.#isCancelled = isCancelled;
    // Start at `from` itself, where the previous removal may have left a tombstone.
    this.#changes = new Feed(scanPlanned(disk, from, to));
    this.#blocks = new Feed(scanBlockHeads(disk, to));
  }

  /** Plans the next steps. The deletions of all earlier steps must be on disk. */
  async nextRound(): Promise<Step[]> {
    const steps: Step[] = [];
    const byName = new Map<string, PlannedChange[]>();
    for (let bytes = 0; bytes < removalLimits.roundBytes && !this.isDone && !this.#isCancelled(); ) {
      const step = await this.#nextStep();
      steps.push(step);
      await this.#pauseAfter(
        step.changes.length,
        step.changes.reduce((sum, change) => sum + change.bytes, 0),
      );
      for (const change of step.changes) {
        bytes += CHANGE_BYTES + change.name.length;
        const ofKey = byName.get(change.name);
        const earlier = ofKey?.at(-1);
        // A put with its own record starts a history record, which lists all versions up to the key's next such change.
        if (earlier?.type === 'put' && !change.isFirst) {
          change.previous = { revision: earlier.revision, sub: earlier.sub, tombstone: false, bytes: earlier.bytes };
        }
        if (ofKey === undefined) byName.set(change.name, [change]);
        else ofKey.push(change);
      }
    }
    await this.#findPrevious(byName);
    await this.#readSizes(steps);
    return steps;
  }

  async #nextStep(): Promise<Step> {
    const changes: PlannedChange[] = [];
    await take(this.#changes, changes, () => changes.length < removalLimits.stepChanges);
    const last = changes.at(-1);
    if (last === undefined) {
      this.isDone = true;
      return { changes, blocks: [], done: this.#to };
    }
    // Overwritten versions are stored in blocks per flush. If the step reaches a flush that has blocks, it continues to
    // that flush's last revision and removes the blocks.
    const blocks: BlockHead[] = [];
    await take(this.#blocks, blocks, ({ revision }) => revision <= last.revision);
    const end = blocks.at(-1)?.end ?? 0;
    await take(this.#blocks, blocks, ({ revision }) => revision <= end);
    await take(this.#changes, changes, ({ revision }) => revision <= end);
    // A step may end inside a revision. Only whole revisions count as done.
    return { changes, blocks, done: Math.max(last.revision - 1, end) };
  }

  /**
   * Sets `previous` in one forward pass. Each read starts at the next key that is needed, so the history of other keys
   * and of later revisions is mostly skipped. Reads grow while most of their records are needed.
   */
  async #findPrevious(byName: ReadonlyMap<string, readonly PlannedChange[]>): Promise<void> {
    const names: string[] = [];
    for (const [name, changes] of byName) if (changes.some(isUnresolved)) names.push(name);
    const lastName = names.sort().at(-1);
    if (lastName === undefined) return;
    const lt = historyKey(fromName(lastName), this.#to + 1, 0);
    // `next` is the first change of the key `names[at]` that is not known to precede all unread records.
    let [at, next, count] = [0, 0, READ_RECORDS_MIN];
    let before: Previous | undefined;
    /** Completes the changes up to the record of `name` at `position`, or all changes if there are no more records. */
    const advance = (name?: string, position?: Position): void => {
      for (; at < names.length; at++, next = 0, before = undefined) {
        const wanted = names[at] as string;
        if (name !== undefined && wanted > name) return;
        const changes = byName.get(wanted) as PlannedChange[];
        for (; next < changes.length; next++) {
          const change = changes[next] as PlannedChange;
          if (wanted === name && compare(position as Position, change) < 0) return;
          if (!isUnresolved(change) || before === undefined) continue;
          change.previous = before;
          const earlier = changes[next - 1];
          if (earlier !== undefined && compare(earlier, before) === 0) before.bytes = earlier.bytes;
        }
      }
    };
    for (let unread: Buffer = Buffer.alloc(0); at < names.length && !this.#isCancelled(); ) {
      const start = historyKey(fromName(names[at] as string), 0, 0);
      const entries = await firstBatch(this.#disk, { gte: start.compare(unread) > 0 ? start : unread, lt }, count);
      const last = entries.at(-1);
      if (last === undefined) return advance();
      let needed = 0;
      for (const entry of entries) {
        const [name, record] = [nameInHistory(entry), previousOf(entry)];
        advance(name, record);
        if (names[at] !== name) continue;
        before = record;
        needed++;
      }
      unread = keyAfter(last[0]);
      await this.#pauseAfter(entries.length, 0);
      // The first record says nothing about the density, since the read started there.
      const isDense = (needed - 1) * SEEK_RECORDS >= entries.length;
      count = isDense ? Math.min(2 * count, limits.rangeBatchKeys) : Math.max(count >> 1, READ_RECORDS_MIN);
    }
  }

  /** Looks up the sizes of the previous versions that are older than this round. */
  async #readSizes(steps: readonly Step[]): Promise<void> {
    for (const { changes } of steps) {
      for (const { previous } of changes) {
        if (previous === undefined || previous.bytes > 0) continue;
        if (this.#isCancelled()) return;
        previous.bytes = this.#disk.getSync(changeKey(previous.revision, previous.sub))?.length ?? 0;
        await this.#pauseAfter(1, previous.bytes);
      }
    }
  }

  /** Counts a read, and waits for the next event-loop tick if it ends a slice. */
  #pauseAfter(records: number, bytes: number): Promise<void> | undefined {
    const slice = this.#slice;
    slice.records += records;
    slice.bytes += bytes;
    if (slice.records < SLICE.records && slice.bytes < SLICE.bytes) return undefined;
    [slice.records, slice.bytes] = [0, 0];
    return this.#pause();
  }
}

/** Moves entries from `feed` to `out` for as long as `isWanted` accepts them. */
async function take<T>(feed: Feed<T>, out: T[], isWanted: (entry: T) => boolean): Promise<void> {
  for (;;) {
    if (feed.isEmpty) await feed.more();
    const { next } = feed;
    if (next === undefined || !isWanted(next)) return;
    out.push(next);
    feed.skip();
  }
}
