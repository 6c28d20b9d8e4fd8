// Tells a waiting worker when to read its queue again. A read lists all waiting workers, so a worker that read after
// every change would make the cost of a job quadratic. It follows the events instead, and reads only when its turn has
// come or the workers ahead have left something undone.

import { type Event, EventType, type KeyValue } from '../../../../proto/gen/kv.js';
import { nameOf, prefixEnd } from '../../base/bytes.js';
import { whenAborted } from '../../base/cancellation.js';
import { type ClientTimer, skippable, wallMs } from '../../base/environment.js';
import { WatchCompactedError, type Watcher } from '../../watch/watcher.js';
import type { Space } from '../shared/space.js';
import { scheduleOf } from './layout.js';
import { ACTIVE, CLAIM, READY, SCHEDULED } from './stored.js';

/** How long a worker leaves a ready, due or abandoned job to the workers ahead before it reads the queue. */
export const RECHECK_MS = 250;
/** An idle worker near the front reads the queue this often, because a timer does not follow a step of the wall clock. */
const IDLE_MS = 10_000;
/** Behind this many workers, the time between idle reads grows with the rank. */
const FRONT_WORKERS = 8;
/** The changes that a worker remembers. Beyond this, it reads the queue. */
const CHANGES_MAX = 1_024;

/** What a worker has read. */
export interface Expectation {
  readonly revision: number;
  /** The number of workers ahead. */
  readonly rank: number;
  readonly readyCount: number;
  /** The SCHEDULED key that is due first. */
  readonly earliest: KeyValue | undefined;
  readonly hasAbandoned: boolean;
}

interface Change {
  readonly kind: typeof READY | typeof SCHEDULED | 'abandoned';
  readonly isPut: boolean;
  readonly kv: KeyValue;
}

/** One wait of a worker, from a read until `wake`. */
class Wait {
  readonly #space: Space;
  readonly #read: Expectation;
  readonly #wake: () => void;
  /** The workers ahead, if each ready job that has gone took one with it. */
  #rank: number;
  /** The jobs that must become ready until one is for this worker. */
  #missing: number;
  /** When the wait ends at the latest. */
  #endMs = Number.POSITIVE_INFINITY;
  /** The keys that a worker ahead should remove, each with the time at which this worker stops relying on that. */
  readonly #deadlines = new Map<string, number>();
  #timer: (ClientTimer & { readonly atMs: number }) | undefined;

  constructor(space: Space, read: Expectation, wake: () => void) {
    this.#space = space;
    this.#read = read;
    this.#wake = wake;
    this.#rank = read.rank;
    this.#missing = read.rank + 1 - read.readyCount;
    const isBusy = read.readyCount > 0 || read.hasAbandoned;
    this.#endWithin(isBusy ? RECHECK_MS : IDLE_MS * Math.max(1, read.rank / FRONT_WORKERS));
    if (read.earliest !== undefined) this.#expectDue(read.earliest);
  }

  see({ kind, isPut, kv }: Change): void {
    if (kv.modRevision <= this.#read.revision) return;
    if (kind === 'abandoned') this.#endWithin(this.#rank === 0 ? 0 : RECHECK_MS);
    else if (!isPut) this.#seeDelete(kind, nameOf(kv.key));
    else if (kind === SCHEDULED) this.#expectDue(kv);
    else if (--this.#missing > 0) this.#expect(kv, RECHECK_MS);
    else this.#wake();
  }

  #seeDelete(kind: string, name: string): void {
    this.#deadlines.delete(name);
    const { earliest } = this.#read;
    // The first worker promotes delayed jobs, so it must know the next one. The others only stand in for it.
    if (kind === READY && --this.#rank <= 0) this.#wake();
    else if (earliest !== undefined && name === nameOf(earliest.key))
      this.#endWithin(Math.min(IDLE_MS, RECHECK_MS * this.#rank));
  }

  #expectDue(kv: KeyValue): void {
    const untilDueMs = scheduleOf(this.#space, kv).dueMs - wallMs(this.#space.environment);
    this.#expect(kv, Math.max(1, untilDueMs + (this.#rank === 0 ? 0 : RECHECK_MS)));
  }

  #expect(kv: KeyValue, withinMs: number): void {
    const atMs = skippable(this.#space.environment).nowMs() + withinMs;
    if (atMs >= this.#endMs) return;
    if (this.#deadlines.set(nameOf(kv.key), atMs).size > CHANGES_MAX) this.#wake();
    else this.#checkAt(atMs);
  }

  #endWithin(ms: number): void {
    this.#endMs = Math.min(this.#endMs, skippable(this.#space.environment).nowMs() + ms);
    this.#checkAt(this.#endMs);
  }

  #checkAt(atMs: number): void {
    if (this.#timer !== undefined && this.#timer.atMs <= atMs) return;
    this.cancel();
    const environment = skippable(this.#space.environment);
    const timer = environment.after(Math.max(0, atMs - environment.nowMs()), () => {
      this.#timer = undefined;
      const nextMs = Math.min(this.#endMs, ...this.#deadlines.values());
      if (nextMs <= atMs) this.#wake();
      else this.#checkAt(nextMs);
    });
    this.#timer = { atMs, cancel: () => timer.cancel() };
  }

  cancel(): void {
    this.#timer?.cancel();
  }
}

/** The watches of one waiting worker. Its state is bounded, however many events arrive. */
export class Wakeups {
  readonly #space: Space;
  #watchers: Watcher[] = [];
  #wait: Wait | undefined;
  /** The changes since the last wait. They may have overtaken the response to the worker's read. */
  #early: Change[] = [];
  /** The revision of the newest change that did not fit into `#early`. */
  #droppedAt = 0;
  #onEnd: (() => void) | undefined;
  #failure: unknown;

  constructor(space: Space) {
    this.#space = space;
  }

  /** Resolves when the queue should be read again, or `signal` aborts. Rejects if the server refuses a watch. */
  async wait(read: Expectation, signal: AbortSignal): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure;
    const early = this.#early.splice(0);
    if (this.#droppedAt > read.revision || signal.aborted) return;
    if (this.#watchers.length === 0) this.#open(read.revision + 1);
    let stopListening = (): void => {};
    await new Promise<void>((resolve) => {
      stopListening = whenAborted(signal, resolve);
      this.#onEnd = resolve;
      this.#wait = new Wait(this.#space, read, resolve);
      for (const change of early) this.#wait.see(change);
    });
    this.#wait?.cancel();
    this.#wait = undefined;
    this.#onEnd = undefined;
    stopListening();
  }

  #open(startRevision: number): void {
    const space = this.#space;
    const jobs = space.watch.range(space.prefix(READY), prefixEnd(space.prefix(SCHEDULED)), { startRevision });
    const from = { startRevision, ignorePuts: true };
    const claims = space.watch.range(space.prefix(ACTIVE), prefixEnd(space.prefix(CLAIM)), from);
    this.#watchers = [jobs, claims];
    for (const watcher of this.#watchers) void this.#follow(watcher);
  }

  #changesIn(events: readonly Event[]): Change[] {
    const space = this.#space;
    const of = (kind: string): Omit<Change, 'kind'>[] => {
      const prefix = Buffer.from(space.prefix(kind));
      return events.flatMap(({ type, kv }) =>
        kv && prefix.equals(kv.key.subarray(0, prefix.length)) ? [{ isPut: type !== EventType.DELETE, kv }] : [],
      );
    };
    // A worker deletes both keys of its claim at one revision. The end of a session deletes only one.
    const attemptOf = (kind: string, kv: KeyValue): string => `${kv.modRevision} ${space.idOf(kind, kv)}`;
    const ended = new Set(of(ACTIVE).map(({ kv }) => attemptOf(ACTIVE, kv)));
    const abandoned = of(CLAIM).filter(({ kv }) => !ended.has(attemptOf(CLAIM, kv)));
    return [
      ...abandoned.map((change): Change => ({ ...change, kind: 'abandoned' })),
      ...of(READY).map((change): Change => ({ ...change, kind: READY })),
      ...of(SCHEDULED).map((change): Change => ({ ...change, kind: SCHEDULED })),
    ];
  }

  async #follow(watcher: Watcher): Promise<void> {
    try {
      for await (const { events } of watcher) {
        for (const change of this.#changesIn(events)) {
          if (this.#wait !== undefined) this.#wait.see(change);
          else if (this.#early.length < CHANGES_MAX) this.#early.push(change);
          else this.#droppedAt = Math.max(this.#droppedAt, change.kv.modRevision);
        }
      }
    } catch (error) {
      // After a compaction, the next wait starts new watches.
      if (!(error instanceof WatchCompactedError)) this.#failure = error;
    }
    if (this.#watchers.includes(watcher)) this.close();
  }

  close(): void {
    for (const watcher of this.#watchers.splice(0)) watcher.close();
    this.#early = [];
    this.#onEnd?.();
  }
}
