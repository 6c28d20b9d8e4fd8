// Lets the lagging watchers of a feed read history together.
//
// In each round, the watcher that has waited longest sets the revision to read from. One chunk of history serves every
// watcher whose position is inside it, and those watchers move to the end of the queue. Rounds run one at a time, each
// in its own event-loop tick, so that writers and synced watchers proceed between them.
//
// Watchers at different positions would advance at the same pace and never meet, so each would read the rest of the
// history on its own. Every second round therefore starts at the lowest position, and collects the others on its way.
//
// A chunk has only the keys of the watchers that could use it when its read began.
//
// A watcher whose receiver has no buffer space reads up to its next event, and waits there. Without one it becomes synced.
//
// A watcher that has reached an unfinished mass deletion of its keys gets no round, because the read would wait for the sweep.
//
// Events applied while a chunk is being read are buffered and delivered right after it. Otherwise a watcher would never
// catch up with a writer that is faster than one read.

import { toName } from '../bytes.js';
import { Code, RpcError } from '../errors.js';
import { limits } from '../limits.js';
import { type Interval, NO_END } from '../mvcc/format/key-range.js';
import { weightOfAll } from '../mvcc/read/history.js';
import { largeResultBytesMax } from '../mvcc/read/large-result.js';
import { WatchedKeys } from '../mvcc/read/watched-history.js';
import { hasLostPrevious, type RevisionEvents } from '../mvcc/state-machine-types.js';
import type { Runtime, Timer } from '../runtime/ports.js';
import { retryPauses } from '../runtime/retry.js';
import { nextTick, sleep } from '../runtime/sleep.js';
import { collectTurn, type Turn } from './large-revision.js';
import type { Feed, Receiver, Watcher, WatcherIndex } from './watcher.js';

const ENCODING_CHECK_MS = 10;
const ALL_KEYS: Interval = { start: '', end: NO_END };

interface Chunk {
  readonly from: number;
  readonly keys: WatchedKeys;
  /** Every event of `keys` in [from, covered] is in `batches`. */
  readonly covered: number;
  /** If set, the batches after this revision are live events, which a replica may have filtered. */
  readonly liveAfter?: number;
  readonly batches: readonly RevisionEvents[];
  /** The revision after `covered` is too large for a chunk. */
  readonly endsAtLarge?: boolean;
}

export class CatchUp {
  readonly #feed: Feed;
  readonly #runtime: Pick<Runtime, 'clock' | 'timers' | 'logger' | 'memory'>;
  readonly #index: WatcherIndex;
  /** Lagging watchers, in the order in which they will be served. */
  readonly #queue = new Set<Watcher>();
  /**
   * The watchers in `#queue` that were synced and whose clients may be keeping up, each with the monotonic time until which
   * the source keeps history for it. Until then, a compaction cancels it only once a read fails.
   */
  readonly #keptUntilMs = new Map<Watcher, number>();
  /** The collected events of a large revision, while watchers wait for them. */
  #turn: Turn | undefined;
  #turnExpiry: Timer | undefined;
  /** The watchers that have been served from `#turn`, if another turn must follow. */
  #takers: Watcher[] = [];
  /** The sweeps whose end starts a round. */
  readonly #awaited = new WeakSet<Promise<void>>();
  #running = false;
  #closed = false;
  /** Whether the next round starts at the lowest position. */
  #servesLowest = false;
  /** Incremented to invalidate the read in progress. */
  #epoch = 0;
  /** Events applied since the current read began; undefined if no read is in progress or there were too many. */
  #tail: RevisionEvents[] | undefined;
  /** Large events count as several, so that the memory of the tail is bounded too. */
  #tailEvents = 0;

  /** `index` must be empty. */
  constructor(feed: Feed, index: WatcherIndex, runtime: Pick<Runtime, 'clock' | 'timers' | 'logger' | 'memory'>) {
    this.#feed = feed;
    this.#index = index;
    this.#runtime = runtime;
  }

  get size(): number {
    return this.#queue.size;
  }

  /** See SourceListener.neededAfter. */
  get neededAfter(): number {
    let revision = Number.POSITIVE_INFINITY;
    for (const watcher of this.#keptUntilMs.keys()) {
      const { nextRevision, receiver } = watcher;
      if (nextRevision <= revision && this.#isKept(watcher) && !receiver.isStalled) revision = nextRevision - 1;
    }
    return revision;
  }

  /** `keptMs` is how long the source should keep the watcher's history despite compactions. */
  add(watcher: Watcher, keptMs: number): void {
    if (keptMs > 0) this.#keptUntilMs.set(watcher, this.#runtime.clock.monotonicMs() + keptMs);
    this.#queue.add(watcher);
    this.#index.add(watcher);
    watcher.receiver.lagging.add(watcher);
    if (this.#isOvertaken(watcher, this.#feed.source.compactRevision)) this.#cancel(watcher);
    else this.kick();
  }

  remove(watcher: Watcher): void {
    this.#queue.delete(watcher);
    this.#keptUntilMs.delete(watcher);
    this.#index.remove(watcher);
    watcher.receiver.lagging.delete(watcher);
  }

  close(): void {
    this.#closed = true;
    this.#endTurn();
  }

  /** Buffers a live revision, to be delivered after the chunk that is being read. */
  note(batch: RevisionEvents): void {
    if (this.#tail === undefined) return;
    this.#tailEvents += weightOfAll([batch]);
    if (this.#tailEvents > limits.watchCatchUpEvents) this.#tail = undefined;
    else this.#tail.push(batch);
  }

  /** Invalidates any read of past events in progress, because the store was replaced. */
  restart(): void {
    this.#epoch++;
    this.kick();
  }

  /** Cancels the watchers below `compactRevision`. A watcher at exactly that revision still finds all its events. */
  cancelCompacted(compactRevision: number): void {
    // The read in progress may have missed events that the compaction removed.
    this.#epoch++;
    for (const watcher of [...this.#queue]) if (this.#isOvertaken(watcher, compactRevision)) this.#cancel(watcher);
  }

  kick(): void {
    if (this.#running || this.#closed || this.#first(({ canAdvance }) => canAdvance) === undefined) return;
    this.#running = true;
    this.#runtime.timers.defer(() => void this.#round());
  }

  #isKept(watcher: Watcher): boolean {
    const untilMs = this.#keptUntilMs.get(watcher);
    return untilMs !== undefined && this.#runtime.clock.monotonicMs() < untilMs;
  }

  #isOvertaken(watcher: Watcher, compactRevision: number): boolean {
    return watcher.nextRevision < compactRevision && !this.#isKept(watcher);
  }

  #cancel(watcher: Watcher): void {
    this.#feed.remove(watcher);
    watcher.receiver.compacted(watcher, this.#feed.source.compactRevision);
  }

  /** Whether the watcher can use a read from `revision`, and would not make it wait for a sweep. */
  readonly #canRead = (watcher: Watcher, revision = watcher.nextRevision): boolean => {
    if (!watcher.canAdvance) return false;
    const sweep = this.#feed.source.sweepAt?.(revision, watcher.interval);
    if (sweep !== undefined && !this.#awaited.has(sweep)) {
      // Rare branch: a watcher waits for the sweep of a mass deletion
      this.#awaited.add(sweep);
      const kick = (): void => this.kick();
      sweep.then(kick, kick);
    }
    return sweep === undefined;
  };

  #first(isWanted: (watcher: Watcher) => boolean): Watcher | undefined {
    for (const watcher of this.#queue) if (isWanted(watcher)) return watcher;
    return undefined;
  }

  #lowest(): Watcher | undefined {
    let lowest: Watcher | undefined;
    for (const watcher of this.#queue) {
      if ((lowest === undefined || watcher.nextRevision < lowest.nextRevision) && this.#canRead(watcher))
        lowest = watcher;
    }
    return lowest;
  }

  async #round(): Promise<void> {
    const head = this.#closed ? undefined : this.#servesLowest ? this.#lowest() : this.#first(this.#canRead);
    let delayMs = 0;
    if (head !== undefined) {
      try {
        await this.#serveFrom(head.nextRevision);
      } catch (error) {
        delayMs = this.#readFailed(head, error);
      }
    }
    this.#servesLowest = !this.#servesLowest && this.#queue.size > 0;
    this.#running = false;
    if (head === undefined) return;
    if (delayMs === 0) this.kick();
    else this.#runtime.timers.after(delayMs, () => this.kick());
  }

  async #serveFrom(revision: number): Promise<void> {
    if (revision === this.#turn?.revision) return this.#serveLarge(revision);
    const chunk = await this.#read(revision);
    if (chunk !== undefined && !this.#closed) this.#serve(chunk);
    if (chunk?.endsAtLarge && !this.#closed) await this.#serveLarge(chunk.covered + 1);
  }

  /** Sweeps are rare, so a watcher's own keys are checked only at a revision that has one. */
  #readersFrom(from: number): Watcher[] {
    const hasSweep = new Map<number, boolean>();
    const canRead = (watcher: Watcher, revision: number): boolean =>
      hasSweep.getOrInsertComputed(revision, () => this.#feed.source.sweepAt?.(revision, ALL_KEYS) !== undefined)
        ? this.#canRead(watcher, revision)
        : watcher.canAdvance;
    return [...this.#queue].filter(
      (watcher) => watcher.nextRevision >= from && canRead(watcher, watcher.nextRevision) && canRead(watcher, from),
    );
  }

  async #read(from: number): Promise<Chunk | undefined> {
    const { source } = this.#feed;
    const to = this.#feed.lastRevision;
    const epoch = ++this.#epoch;
    const keys = new WatchedKeys(this.#readersFrom(from).map(({ interval }) => interval));
    this.#tail = [];
    this.#tailEvents = 0;
    try {
      const { batches, covered } =
        from > to ? { batches: [], covered: to } : await source.history(from, to, limits.watchCatchUpEvents, keys);
      if (epoch !== this.#epoch) return undefined;
      if (batches.at(-1)?.isOmitted) {
        return { from, keys, covered: covered - 1, batches: batches.slice(0, -1), endsAtLarge: true };
      }
      if (covered < to || this.#tail === undefined || this.#tail.some(hasLostPrevious))
        return { from, keys, covered, batches };
      return { from, keys, covered: this.#feed.lastRevision, liveAfter: to, batches: [...batches, ...this.#tail] };
    } catch (error) {
      // The store was compacted or replaced meanwhile, so the error may concern a position that no watcher has any
      // more.
      if (epoch !== this.#epoch) return undefined;
      throw error;
    } finally {
      this.#tail = undefined;
    }
  }

  #serve(chunk: Chunk): void {
    const served = new Set([...this.#queue].filter((watcher) => takesPart(watcher, chunk)));
    const admitted = new Map<Receiver, number>();
    /** The watchers that have reached an event for which there is no buffer space. */
    const stopped = new Set<Watcher>();
    const matched: Watcher[] = [];
    for (const { revision, events } of chunk.batches) {
      for (const event of events) {
        matched.length = 0;
        this.#index.match(toName(event.kv.key), matched);
        for (const watcher of matched) {
          if (watcher.state !== 'lagging' || watcher.nextRevision > revision || stopped.has(watcher)) continue;
          if (revision > coveredFor(watcher, chunk) || !served.has(watcher)) continue;
          if (admit(admitted, watcher.receiver, revision)) watcher.deliver(revision, event);
          else if (watcher.wants(event)) {
            watcher.stopAt(revision);
            stopped.add(watcher);
          }
        }
      }
    }
    for (const watcher of [...this.#queue]) {
      if (served.has(watcher)) {
        if (!stopped.has(watcher)) watcher.advance(coveredFor(watcher, chunk) + 1);
        this.#requeue(watcher);
      } else if (watcher.nextRevision > this.#feed.lastRevision) {
        // The watcher has no history to read: nothing happened, or it starts in the future.
        this.#requeue(watcher);
      }
    }
  }

  /** Delivers one large revision to the watchers that have reached it, are in the current turn and have space for their events. */
  async #serveLarge(revision: number): Promise<void> {
    const { logger, timers } = this.#runtime;
    const isWaiting = (watcher: Watcher): boolean => this.#queue.has(watcher) && watcher.nextRevision === revision;
    const isSwept = ({ interval }: Watcher): boolean => this.#feed.source.sweepAt?.(revision, interval) === undefined;
    const waiting = [...this.#queue].filter(isWaiting).filter(isSwept);
    // Without buffer space, a watcher needs a turn only to learn whether it has events in the revision.
    const withRoom = waiting.filter(({ receiver, canAdvance }) => receiver.hasRoom && canAdvance);
    const ready = withRoom.length > 0 ? withRoom : waiting.filter(({ canAdvance }) => canAdvance);
    if (ready.length === 0) return;
    const isNew = this.#turn?.revision !== revision || !ready.some(({ selection }) => this.#turn?.lists.has(selection));
    if (isNew) await this.#nextTurn(revision, [...new Set([...ready, ...waiting])]);
    this.#turnExpiry?.cancel();
    let [delivered, cancelled] = [0, 0];
    for (const watcher of waiting) {
      if (delivered > limits.watchSliceEvents) {
        delivered = 0;
        await nextTick(timers);
      }
      if (this.#closed) return;
      if (!isWaiting(watcher)) continue;
      const shared = this.#turn?.lists.get(watcher.selection);
      if (shared === undefined) continue;
      const bytes = shared?.bytes ?? 0;
      if (shared?.events.length !== 0 && !watcher.receiver.hasRoomFor(bytes)) {
        watcher.stopAt(revision, bytes);
        continue;
      }
      if (shared === null) {
        // Clients handle a compaction by reading the keys again and watching from a later revision.
        this.#feed.remove(watcher);
        watcher.receiver.compacted(watcher, revision + 1, `revision ${revision} has too many events to send`);
        cancelled++;
        continue;
      }
      if (this.#turn?.isFull) this.#takers.push(watcher);
      watcher.deliverAll(revision, shared);
      delivered += shared.events.length;
      if (!isWaiting(watcher)) continue;
      watcher.advance(revision + 1);
      this.#requeue(watcher);
    }
    if (cancelled > 0)
      logger.warn({ revision, cancelled }, 'watch: a revision has too many events for this member to send');
    // A stream takes one large response at a time, so its other watchers need the turn again when it has drained.
    // A turn that was collected only for clients that do not read is not kept in memory.
    const isInUse = withRoom.length > 0 || !isNew || delivered > 0;
    if (isInUse && waiting.some(isWaiting)) this.#turnExpiry = timers.after(limits.watchStallMs, () => this.#endTurn());
    else this.#endTurn();
  }

  async #nextTurn(revision: number, watchers: readonly Watcher[]): Promise<void> {
    const { memory, timers } = this.#runtime;
    const takers = this.#takers;
    this.#endTurn();
    // The last turn's lists stay in memory until they are encoded. The memory budget bounds this wait, and the encoded
    // responses.
    while (takers.some(({ state, receiver }) => state !== 'closed' && receiver.isEncoding))
      await sleep(timers, ENCODING_CHECK_MS);
    this.#turn = await collectTurn(revision, this.#feed.source, watchers, largeResultBytesMax(memory), timers);
  }

  #endTurn(): void {
    this.#turnExpiry?.cancel();
    this.#turn = undefined;
    this.#takers = [];
  }

  #requeue(watcher: Watcher): void {
    if (watcher.nextRevision <= this.#feed.lastRevision) {
      this.#queue.delete(watcher);
      this.#queue.add(watcher);
      return;
    }
    this.remove(watcher);
    this.#feed.join(watcher);
    watcher.receiver.caughtUp(watcher);
  }

  /** Handles a failed read. Returns the milliseconds to wait before the next round. */
  #readFailed(head: Watcher, error: unknown): number {
    if (error instanceof RpcError && error.code === Code.outOfRange) {
      // The store decides whether the compaction revision itself is readable, so watchers at that revision are cancelled
      // only if the read began there. History may still be kept for those that are ahead of the failed read.
      const { compactRevision } = this.#feed.source;
      const lostUpTo = Math.min(compactRevision, head.nextRevision);
      for (const watcher of [...this.#queue])
        if (watcher.nextRevision <= lostUpTo || this.#isOvertaken(watcher, compactRevision)) this.#cancel(watcher);
      if (head.state !== 'lagging') return 0;
    }
    this.#runtime.logger.warn({ err: error, group: this.#feed.source.id }, 'watch: cannot read history; retrying');
    return retryPauses.backgroundMs;
  }
}

/** The revision up to which the chunk has all of the watcher's events. */
const coveredFor = ({ completeAfter }: Watcher, { covered, liveAfter = covered }: Chunk): number =>
  completeAfter > liveAfter ? liveAfter : covered;

function takesPart(watcher: Watcher, chunk: Chunk): boolean {
  const { nextRevision } = watcher;
  return (
    nextRevision >= chunk.from && nextRevision <= coveredFor(watcher, chunk) && chunk.keys.includes(watcher.interval)
  );
}

/**
 * Whether the receiver takes `revision`. Buffer space is checked once per revision, so a revision is delivered whole or
 * not at all. `admitted` has the last revision that each receiver has taken.
 */
function admit(admitted: Map<Receiver, number>, receiver: Receiver, revision: number): boolean {
  if (admitted.get(receiver) !== revision && !receiver.hasRoom) return false;
  admitted.set(receiver, revision);
  return true;
}
