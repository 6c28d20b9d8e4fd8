// A feed delivers the events of one group, or the merged events of all partitions, to the watchers of their keys.
//
// A watcher is either synced (in the live index) and gets every revision above `lastRevision` as it is applied, or
// lagging and reads history up to `lastRevision`. It switches synchronously, when its next revision is exactly the one
// that the other side delivers next, so there are no gaps or duplicates. Watcher.deliver and GroupFeed.join assert
// this.
//
// A full buffer makes a watcher lag only at an event of its own. The other watchers of its receiver stay synced, so a
// compaction cannot cancel them.

import { toName } from '../bytes.js';
import { MisledError } from '../errors/repair-errors.js';
import { invariant } from '../errors.js';
import { limits } from '../limits.js';
import { intervalOf } from '../mvcc/format/key-range.js';
import type { MayChange, RevisionEvents } from '../mvcc/state-machine-types.js';
import type { Runtime } from '../runtime/ports.js';
import { CatchUp } from './catch-up.js';
import type { FeedSource } from './feed-source.js';
import { type Feed, type Receiver, type Watcher, WatcherIndex } from './watcher.js';

/** How long history is kept for a watcher whose client has no part in its lag. KeptHistory has its own limit. */
const UNTIL_READ = Number.POSITIVE_INFINITY;

export class GroupFeed implements Feed {
  readonly source: FeedSource;
  readonly #live = new WatcherIndex();
  readonly #catchUp: CatchUp;
  readonly #timers: Runtime['timers'];
  readonly #clock: Runtime['clock'];
  /** Since when the feed has been at this revision, below the compaction revision. */
  #behind: { readonly revision: number; readonly sinceMs: number } | undefined;
  /** Synced watchers have received everything at or below this revision. */
  #lastRevision: number;
  #size = 0;
  /** Receivers to notify when `lastRevision` advances. */
  #waiting = new Set<Receiver>();
  /** Synced watchers for which the next live events may be incomplete. See Watcher.completeAfter. */
  readonly #incomplete = new Set<Watcher>();
  readonly #matched: Watcher[] = [];

  constructor(source: FeedSource, runtime: Pick<Runtime, 'clock' | 'timers' | 'logger' | 'memory'>) {
    this.source = source;
    this.#timers = runtime.timers;
    this.#clock = runtime.clock;
    this.#lastRevision = source.revision;
    this.#catchUp = new CatchUp(this, new WatcherIndex(), runtime);
    source.listen({
      events: (batch) => this.#onEvents(batch),
      advanced: (revision) => this.#onAdvance(revision),
      compacted: (revision) => {
        this.#catchUp.cancelCompacted(revision);
        this.advancePast(revision);
      },
      reset: (mayChange, isKept) => this.#onReset(mayChange, isKept),
      neededAfter: () =>
        Math.min(this.#catchUp.neededAfter, this.#isStalled() ? Number.POSITIVE_INFINITY : this.#lastRevision),
    });
  }

  get lastRevision(): number {
    return this.#lastRevision;
  }

  /** The current revision. A watch without a start revision begins after it. */
  get present(): number {
    return Math.max(this.#lastRevision, this.source.present);
  }

  get lagging(): number {
    return this.#catchUp.size;
  }

  /**
   * Adds a watcher as synced or lagging, depending on its start revision. A watcher below the compaction revision is
   * cancelled.
   */
  add(watcher: Watcher): void {
    this.source.ranges?.add(watcher);
    if (this.#size++ === 0) this.source.begin();
    if (watcher.nextRevision > this.#lastRevision) this.join(watcher);
    else this.#lag(watcher);
    // Deferred, because a snapshot's routing table moves watchers before the source announces the reset. Advancing at
    // that point would skip the snapshot's events.
    const { compactRevision } = this.source;
    if (this.#lastRevision < compactRevision) this.#timers.defer(() => this.advancePast(compactRevision));
  }

  /**
   * Advances the feed to a compaction revision. An idle partition's feed and watchers stay at its last event. They have
   * missed nothing, but would be cancelled as compacted when they next read history, after keys or a replica have
   * moved.
   */
  advancePast(compactRevision: number): void {
    if (this.#size > 0 && this.#lastRevision < compactRevision) this.source.demand(compactRevision);
  }

  remove(watcher: Watcher): void {
    this.source.ranges?.remove(watcher);
    this.#incomplete.delete(watcher);
    if (watcher.state !== 'closed' && --this.#size === 0) {
      this.source.end();
      this.#waiting.clear();
    }
    if (watcher.state === 'synced') this.#live.remove(watcher);
    else if (watcher.state === 'lagging') this.#catchUp.remove(watcher);
    watcher.state = 'closed';
  }

  /** Resumes catching up after a receiver has freed buffer space. */
  resume(): void {
    this.#catchUp.kick();
  }

  /** Asks the source to advance to `at`, and notifies `receiver` once, when `lastRevision` next advances. */
  whenAt(at: number, receiver: Receiver): void {
    this.#waiting.add(receiver);
    this.source.demand(at);
  }

  close(): void {
    this.#catchUp.close();
    this.source.end();
  }

  /** Makes a watcher synced. It must be in neither index. */
  join(watcher: Watcher): void {
    invariant(watcher.nextRevision > this.#lastRevision, 'watch: a watcher became synced with unread history');
    watcher.state = 'synced';
    this.#live.add(watcher);
    const { completeAfter } = watcher;
    if (watcher.nextRevision > completeAfter) return;
    this.#incomplete.add(watcher);
    // Its events may be among those that were filtered out, so nothing else may advance the feed.
    this.#timers.defer(() => void (this.#incomplete.has(watcher) && this.source.demand(completeAfter)));
  }

  /** Call before `lastRevision` advances. */
  #lagIncomplete(): void {
    if (this.#incomplete.size === 0) return;
    // Rare branch: a new watcher needs events that a replica has filtered out
    for (const watcher of this.#incomplete) this.#leave(watcher, this.#lastRevision + 1, UNTIL_READ);
  }

  #lag(watcher: Watcher, keptMs = 0): void {
    watcher.state = 'lagging';
    this.#catchUp.add(watcher, keptMs);
  }

  /** An unavailable partition must not keep the others from removing their compacted history. */
  #isStalled(): boolean {
    const revision = this.#lastRevision;
    if (revision >= this.source.compactRevision) return false;
    const nowMs = this.#clock.monotonicMs();
    if (this.#behind?.revision !== revision) this.#behind = { revision, sinceMs: nowMs };
    return nowMs - this.#behind.sinceMs > limits.watchStallMs;
  }

  #onEvents(batch: RevisionEvents): void {
    const { revision, events } = batch;
    if (revision <= this.#lastRevision)
      throw new MisledError(`watch: revision ${revision} after ${this.#lastRevision}`);
    this.#lagIncomplete();
    this.#lastRevision = revision;
    this.#notifyWaiting();
    this.#catchUp.note(batch);
    if (this.#live.size === 0) return;
    const matched = this.#matched;
    for (const event of events) {
      matched.length = 0;
      this.#live.match(toName(event.kv.key), matched);
      for (const watcher of matched) {
        // A callback for an earlier event may have closed this watcher, or created it to start at the next revision.
        if (watcher.state !== 'synced' || watcher.nextRevision > revision) continue;
        if (watcher.receiver.admits(revision)) watcher.deliver(revision, event);
        else if (watcher.wants(event)) this.#fallBehind(watcher, revision);
      }
    }
    matched.length = 0;
  }

  #onAdvance(revision: number): void {
    if (revision <= this.#lastRevision) return;
    this.#lagIncomplete();
    this.#lastRevision = revision;
    this.#notifyWaiting();
  }

  #notifyWaiting(): void {
    if (this.#waiting.size === 0) return;
    const waiting = this.#waiting;
    this.#waiting = new Set();
    for (const receiver of waiting) receiver.advanced();
  }

  /** Makes a watcher lag at a live revision for which its receiver has no buffer space. */
  #fallBehind(watcher: Watcher, revision: number): void {
    watcher.stopAt(revision);
    const { client, isEncoding } = watcher.receiver;
    // A follower that catches up can apply a burst, and the compaction after it, faster than any client reads.
    const burstMs = client === undefined ? 0 : limits.watchBurstKeptMs;
    // While this member encodes a large response, the backlog does not show that the client is slow.
    this.#leave(watcher, revision, isEncoding ? UNTIL_READ : burstMs);
  }

  #leave(watcher: Watcher, nextRevision: number, keptMs: number): void {
    this.#live.remove(watcher);
    this.#incomplete.delete(watcher);
    watcher.advance(nextRevision);
    this.#lag(watcher, keptMs);
  }

  /** Handles a reset of the source, such as a snapshot. The skipped revisions are available only from history. */
  #onReset(mayChange: MayChange = () => true, isKept = false): void {
    const next = this.#lastRevision + 1;
    const { revision } = this.source;
    if (revision < this.#lastRevision)
      throw new MisledError(`watch: snapshot at ${revision} is behind ${this.#lastRevision}`);
    this.#lastRevision = revision;
    this.#catchUp.restart();
    for (const watcher of this.#live.all()) {
      // A watcher of other keys stays synced. Otherwise the next compaction could cancel it.
      if (watcher.nextRevision <= revision && mayChange(intervalOf(watcher)))
        this.#leave(watcher, next, isKept ? UNTIL_READ : 0);
    }
    this.#catchUp.cancelCompacted(this.source.compactRevision);
    this.#notifyWaiting();
  }
}
