// The history of a group. Each change is appended once to a segment. LevelDB has one record for each key, with its value only
// if that is small.

import type { KeyValue } from '../../../../proto/gen/kv.js';
import { EMPTY } from '../../../../proto/wire.js';
import { fromName, toName } from '../../../bytes.js';
import { isFailedRead } from '../../../errors/failed-reads.js';
import { limits } from '../../../limits.js';
import type { OrderedStore } from '../../../runtime/ports.js';
import { StateStore } from '../../../storage/shared-state.js';
import type { StateBatch, StateGeneration, StateSnapshot } from '../../../storage/storage-types.js';
import type { DeferredDeletion } from '../../format/deferred-deletions.js';
import { batches } from '../../format/feed.js';
import { NO_END } from '../../format/key-range.js';
import { type Change, type Current, historyRange, refOfCurrent, Tag } from '../../format/state-records.js';
import {
  type ChangeRef,
  type History,
  type HistoryReader,
  isBefore,
  type Maintenance,
  type Position,
  type Unlinked,
} from '../history-types.js';
import { decodeAnchor, deletionIdOf, isAnchor, putAnchor } from './anchors.js';
import { collect } from './collector.js';
import { removeFromSegments } from './removal.js';
import { indexOfSegment, type Segment } from './segment.js';
import { SegmentList } from './segment-list.js';
import { readChangeSync, SegmentReader } from './segment-reader.js';

/** A conversion or a restore adds mass deletions key by key. Beyond this many, a put of a deleted key has no link to the deletion. */
const DELETED_KEYS_MAX = 100_000;

/** A state in the layout of release 0.1.0 has an empty history until it is converted. */
export async function openHistory(disk: StateGeneration): Promise<SegmentHistory> {
  const history = new SegmentHistory(disk);
  await history.list.load();
  return history;
}

/** Declares the segments of all groups, for a store that no member has open. Rejects if a segment's file is missing. */
export async function declareSegments(store: OrderedStore): Promise<void> {
  for await (const disk of new StateStore(store).activeGenerations()) await openHistory(disk);
}

export class SegmentHistory implements History {
  readonly list: SegmentList;
  /** The segments that receive new changes, and those of the mass deletion `#filled`. */
  #tail: Segment | undefined;
  #filler: Segment | undefined;
  #filled: DeferredDeletion | undefined;
  /** The sub-revisions of the deletions in the newest revision, by key. A transaction may put such a key again. */
  readonly #deleted = new Map<string, number>();
  #revision = 0;
  /** The last removal or garbage collection. It reads files without a reader, which would delay their purge. */
  #maintenance: Promise<void> = Promise.resolve();

  constructor(disk: StateGeneration) {
    this.list = new SegmentList(disk);
  }

  add(change: Change & Position & { readonly name: string }, old: Current | null, batch: StateBatch): void {
    const { type, name, kv, revision, sub } = change;
    if (revision !== this.#revision && this.#deleted.size > 0) this.#deleted.clear();
    this.#revision = revision;
    let previous = old === null ? undefined : refOfCurrent(old);
    if (old === null && this.#deleted.has(name))
      previous = { revision, sub: this.#deleted.get(name) as number, bytes: 0 };
    if (type === 'delete' && this.#deleted.size < DELETED_KEYS_MAX) this.#deleted.set(name, sub);
    // Without that link, the anchor of a second deletion must not replace that of the first, which leads to the older versions.
    const mayLackLink = this.#deleted.size >= DELETED_KEYS_MAX && old?.kv.createRevision === revision;
    if (isAnchor(change) && !mayLackLink) putAnchor(batch, kv.key, revision, type === 'delete', previous);
    this.#tail = this.#addTo(this.#tail, change, previous);
  }

  #addTo(open: Segment | undefined, change: Change & Position, previous: ChangeRef | undefined): Segment {
    const segment = open?.isOpen ? open : this.list.create();
    segment.add(change, previous);
    this.list.addedBytes += change.kv.key.length + change.kv.value.length;
    if (segment === open) this.list.changed(segment);
    else this.list.insert(segment);
    return segment;
  }

  bytesAfter(revision: number): number {
    return this.list.all.reduce((sum, segment) => sum + segment.bytesAfter(revision), 0);
  }

  reserve(): void {
    this.#tail?.close();
  }

  unlink(old: Current, { revision, id }: DeferredDeletion, batch: StateBatch): ChangeRef {
    const previous = refOfCurrent(old);
    putAnchor(batch, old.kv.key, revision, true, previous, id);
    return previous;
  }

  addDeferred(change: Change & Position, previous: ChangeRef, deletion: DeferredDeletion): void {
    const { all } = this.list;
    // Deletions with no other change between them share a segment, as those of leases that expire together do.
    if (deletion !== this.#filled && all[indexOfSegment(all, change)] !== this.#filler) this.#filler?.close();
    this.#filled = deletion;
    this.#filler = this.#addTo(this.#filler, change, previous);
  }

  /** One scan serves all deletions, because a thousand leases may have expired together. */
  async *unlinked(deletions: readonly DeferredDeletion[]): AsyncGenerator<Unlinked[]> {
    if (deletions.length === 0) return;
    const indexes = new Map(deletions.map(({ revision, id }, at) => [`${revision}.${id}`, at]));
    const start = deletions.map((one) => one.start).sort()[0] as string;
    const end = deletions.map((one) => one.end).sort()[deletions.length - 1] as string;
    const range = historyRange(Tag.anchor, fromName(start), end === NO_END ? undefined : fromName(end));
    for await (const records of batches(this.list.disk.iterate(range))) {
      const found: Unlinked[] = [];
      for (const record of records) {
        const id = deletionIdOf(record);
        if (id === undefined) continue;
        const { key, revision, previous } = decodeAnchor(record);
        const [at, name] = [indexes.get(`${revision}.${id}`), toName(key)];
        if (at !== undefined && name >= (deletions[at] as DeferredDeletion).start)
          found.push([at, name, previous as ChangeRef]);
      }
      yield found;
    }
  }

  stored(current: Current): Current {
    const { kv, sub, came } = current;
    const { key, createRevision, modRevision, version, value, lease } = kv;
    const bytesMax = this.list.disk.files.isEncrypted
      ? limits.encryptedInlineValueBytesMax
      : limits.inlineValueBytesMax;
    if (value.length <= bytesMax) return current;
    const withoutValue = { key, createRevision, modRevision, version, value: EMPTY, lease };
    return { kv: withoutValue, sub, came, separateBytes: value.length };
  }

  withValue(stored: Current): Current {
    if (stored.separateBytes === undefined) return stored;
    const { kv } = readChangeSync(this.list.all, refOfCurrent(stored), this.list.disk);
    return { kv, sub: stored.sub, came: stored.came };
  }

  later(stored: Current, replacedAt: Position): () => KeyValue | undefined {
    let kv: KeyValue | undefined;
    return () => {
      try {
        if (!this.list.isClosed && isBefore(this.list.progress.replaced, replacedAt)) kv ??= this.withValue(stored).kv;
      } catch (error) {
        // The caller is halfway through the events of a revision, so its watches must not continue.
        throw isFailedRead(error) ? this.list.disk.failed(error as Error) : error;
      }
      return kv;
    };
  }

  readonly isClosed = (): boolean => this.list.isClosed;

  get isUnwritten(): boolean {
    return this.list.isUnwritten;
  }

  write(batch: StateBatch): Promise<void> {
    // Segments end only here, so that a flush usually syncs a single file.
    for (const segment of [this.#tail, this.#filler]) {
      if (segment?.isOpen && (segment.bytes >= limits.segmentBytes || segment.blocks >= limits.segmentBlocksMax))
        segment.close();
    }
    return this.list.write(batch);
  }

  written(): void {
    this.list.written();
  }

  open(view?: StateSnapshot): HistoryReader {
    const { all, flushed, disk } = this.list;
    return new SegmentReader(view === undefined ? all : flushed, disk, view, this.list.addReader());
  }

  remove(to: number, work: Maintenance, watched = to): Promise<void> {
    if (work.unfinishedRevision === Number.POSITIVE_INFINITY) this.#filler?.close();
    this.#maintenance = removeFromSegments(this.list, to, work, watched);
    return this.#maintenance;
  }

  get hasGarbage(): boolean {
    return this.list.all.some(({ removedBytes }) => removedBytes > 0);
  }

  purged(): Promise<boolean> {
    return this.list.allPurged();
  }

  reclaim(work: Maintenance, isThorough: boolean, mustYield: () => boolean): Promise<void> {
    this.#maintenance = this.#reclaim(work, isThorough, mustYield);
    return this.#maintenance;
  }

  async #reclaim(work: Maintenance, isThorough: boolean, mustYield: () => boolean): Promise<void> {
    const { list } = this;
    list.purge();
    if (!isThorough) return collect(list, work, mustYield);
    for (const segment of [this.#tail, this.#filler]) segment?.close();
    // On a full disk a flush would wait, and keep LevelDB from being compacted.
    if (list.all !== list.flushed || list.all.some(({ blocks, durable }) => blocks > durable.number))
      await work.flushed();
    const due = new Set<Segment>();
    for (const segment of list.flushed) {
      if (work.isCancelled()) return;
      // A defragmentation also completes the rotation of an encryption key. That check reads the file on the event loop.
      if (segment.removedBytes > 0 || list.hasOldKey(segment)) due.add(segment);
      if (segment.removedBytes === 0) await work.pause();
    }
    await collect(list, work, mustYield, (segment) => due.has(segment));
    await list.purged;
  }

  async close(): Promise<void> {
    this.list.isClosed = true;
    await Promise.allSettled([this.list.readers.closed(), this.#maintenance]);
  }
}
