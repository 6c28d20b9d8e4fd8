// Follows the keys of a prefix with a watch of the client library, which gives the model its history.

import type { Event } from '../../../proto/gen/kv.js';
import { RpcError, WatchCompactedError } from '../../../src/client/index.js';
import type { Keys } from '../../../src/client/keys.js';
import { errors } from '../../../src/errors.js';
import { EVERYTHING, type History } from '../../search/model/history.js';
import { settled } from '../operate.js';
import type { World } from '../types.js';

const RETRY_MS = 50;

export class PrefixObserver {
  /** Receives each event. */
  listener: (event: Event) => void = () => {};
  /** How often a compaction has overtaken the watch. */
  gaps = 0;
  readonly #world: World;
  readonly #keys: Keys;
  readonly #end = new AbortController();
  #startRevision = 0;
  /** The history is complete up to this revision, except for its gaps. */
  #revision = 0;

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
  compactedAtMost(): Promise<number> {
    const revision = this.#startRevision;
    return settled(this.#world, () =>
      this.#keys.kv.range(EVERYTHING.key, EVERYTHING.rangeEnd, { revision, countOnly: true }).then(
        () => revision,
        (error: unknown) => (errors.compacted.is(error) ? Number.MAX_SAFE_INTEGER : Promise.reject(error)),
      ),
    );
  }

  async #skipToPresent(history: History): Promise<void> {
    const { header, kvs } = await this.#keys.kv.range(EVERYTHING.key, EVERYTHING.rangeEnd);
    const revision = header?.revision ?? 0;
    if (revision <= this.#revision) return;
    history.skip(this.#revision + 1, revision, kvs);
    this.#revision = revision;
  }

  async #follow(history: History): Promise<void> {
    const { signal } = this.#end;
    let isOvertaken = false;
    while (!signal.aborted) {
      try {
        if (isOvertaken) await this.#skipToPresent(history);
        isOvertaken = false;
        const options = { startRevision: this.#revision + 1, signal };
        for await (const { revision, events } of this.#keys.watch.range(EVERYTHING.key, EVERYTHING.rangeEnd, options)) {
          for (const event of events) this.listener(event);
          this.#revision = revision;
        }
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
