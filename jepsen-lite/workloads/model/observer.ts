// Follows the keys of a prefix with a watch of the client library, which gives the model its history. The model
// checks the events. This file checks what it does not see: their batches, and their previous values.

import type { Event, KeyValue } from '../../../proto/gen/kv.js';
import { toName } from '../../../src/bytes.js';
import { RpcError, type WatchBatch, WatchCompactedError } from '../../../src/client/index.js';
import type { Keys } from '../../../src/client/keys.js';
import { errors } from '../../../src/errors.js';
import { difference } from '../../search/model/difference.js';
import { EVERYTHING, type History } from '../../search/model/history.js';
import { settled } from '../operate.js';
import type { World } from '../types.js';

const RETRY_MS = 50;
/** The most batches of one watch. The next watch resumes after the last batch, and must lose and repeat nothing. */
const BATCHES_MAX = 60;
/** The share of batches that are followed by a progress request. */
const PROGRESS_SHARE = 0.1;

export class PrefixObserver {
  /** Receives each event. */
  listener: (event: Event) => void = () => {};
  /** How often a compaction has overtaken the watch. */
  gaps = 0;
  readonly anomalies: string[] = [];
  readonly #world: World;
  readonly #keys: Keys;
  readonly #end = new AbortController();
  #startRevision = 0;
  /** The history is complete up to this revision, except for its gaps. */
  #revision = 0;
  /** The newest revision with an event that lacks its previous value, or 0. */
  #omittedAt = 0;

  constructor(world: World, keys: Keys) {
    this.#world = world;
    this.#keys = keys;
  }

  /** The store's revision before the first request of the workload. */
  get startRevision(): number {
    return this.#startRevision;
  }

  /** Resolves when `history` has the present state, which an earlier run may have left. */
  async start(history: History): Promise<void> {
    await settled(this.#world, () => this.#skipToPresent(history));
    this.#startRevision = this.#revision;
    void this.#follow(history);
  }

  stop(): void {
    this.#end.abort();
  }

  /** An upper bound of the revision at which anybody has compacted. */
  async compactedAtMost(): Promise<number> {
    return (await this.#isCompacted(this.#startRevision)) ? Number.MAX_SAFE_INTEGER : this.#startRevision;
  }

  /** As in etcd, an event may lack its previous value only if that has been compacted. */
  async checkOmittedValues(): Promise<void> {
    const revision = this.#omittedAt;
    if (revision > 0 && !(await this.#isCompacted(revision - 1)))
      this.anomalies.push(`an event of revision ${revision} lacks its previous value, which is not compacted`);
  }

  #isCompacted(revision: number): Promise<boolean> {
    return settled(this.#world, () =>
      this.#keys.kv.range(EVERYTHING.key, EVERYTHING.rangeEnd, { revision, countOnly: true }).then(
        () => false,
        (error: unknown) => (errors.compacted.is(error) ? true : Promise.reject(error)),
      ),
    );
  }

  async #skipToPresent(history: History): Promise<void> {
    const { header, kvs } = await this.#keys.kv.range(EVERYTHING.key, EVERYTHING.rangeEnd);
    const revision = header?.revision ?? 0;
    if (revision < this.#revision)
      this.anomalies.push(`a read has revision ${revision} after a batch of ${this.#revision}`);
    if (revision <= this.#revision) return;
    history.skip(this.#revision + 1, revision, kvs);
    this.#revision = revision;
  }

  /** Resolves to true after a random number of batches, and to false if the watch is closed earlier. */
  async #watchForAWhile(history: History): Promise<boolean> {
    const { random } = this.#world;
    const options = { startRevision: this.#revision + 1, prevKv: true, signal: this.#end.signal };
    const watcher = this.#keys.watch.range(EVERYTHING.key, EVERYTHING.rangeEnd, options);
    let batches = 1 + random.below(BATCHES_MAX);
    for await (const batch of watcher) {
      this.#receive(batch, history);
      if (--batches === 0) return true;
      if (random.float() < PROGRESS_SHARE) watcher.requestProgress();
    }
    return false;
  }

  /** A batch promises all events up to its revision, so a split transaction or an early progress batch breaks this. */
  #receive({ revision, events }: WatchBatch, history: History): void {
    for (const event of events) {
      const { key, modRevision } = event.kv as KeyValue;
      if (modRevision <= this.#revision)
        this.anomalies.push(`an event of revision ${modRevision} follows a batch of revision ${this.#revision}`);
      const prevKv = history.get(toName(key), modRevision - 1);
      if (event.prevKv !== undefined) {
        const problem =
          prevKv === undefined ? 'it has a previous value' : difference({ prevKv: event.prevKv }, { prevKv });
        if (problem !== undefined) this.anomalies.push(`an event of revision ${modRevision} is wrong: ${problem}`);
      } else if (prevKv !== undefined) this.#omittedAt = modRevision;
      this.listener(event);
    }
    this.#revision = Math.max(this.#revision, revision);
  }

  async #follow(history: History): Promise<void> {
    let isOvertaken = false;
    while (!this.#end.signal.aborted) {
      try {
        if (isOvertaken) await this.#skipToPresent(history);
        isOvertaken = false;
        if (await this.#watchForAWhile(history)) continue;
      } catch (error) {
        if (!(error instanceof RpcError)) throw error;
        if (error instanceof WatchCompactedError) {
          isOvertaken = true;
          this.gaps++;
        }
      }
      await this.#world.sleep(RETRY_MS);
    }
  }
}
