// Workers of protocol 1 do not publish their tokens, so a directory watches the owner key of each of their resources.

import { whenAborted } from '../../../base/cancellation.js';
import { NearCache } from '../../../watch/near-cache.js';
import { backOff } from '../../shared/back-off.js';
import type { GroupAccess } from '../context.js';
import { workerIdOf } from '../layout.js';

/** The reads that are in flight at once. */
const LANES = 32;

interface Followed {
  readonly closing: AbortController;
  cache?: NearCache;
}

export class LegacyTokens {
  readonly #access: GroupAccess;
  readonly #signal: AbortSignal;
  readonly #report: (error: unknown) => void;
  readonly #onChange: (id: string) => void;
  readonly #followed = new Map<string, Followed>();
  readonly #lanes: Promise<void>[] = Array.from({ length: LANES }, () => Promise.resolve());
  #reads = 0;

  constructor(
    access: GroupAccess,
    signal: AbortSignal,
    report: (error: unknown) => void,
    onChange: (id: string) => void,
  ) {
    this.#access = access;
    this.#signal = signal;
    this.#report = report;
    this.#onChange = onChange;
    whenAborted(signal, () => {
      for (const { closing } of this.#followed.values()) closing.abort();
    });
  }

  /** The token of a followed resource, if this worker has its owner key. */
  tokenOf(id: string, worker: string): number | undefined {
    const key = this.#followed.get(id)?.cache?.get(this.#access.layout.owner(id));
    return key !== undefined && workerIdOf(key.lease) === worker ? key.createRevision : undefined;
  }

  setFollowed(id: string, isFollowed: boolean): void {
    if (!isFollowed) {
      this.#followed.get(id)?.closing.abort();
      this.#followed.delete(id);
    } else if (!this.#followed.has(id) && !this.#signal.aborted) {
      const followed = { closing: new AbortController() };
      this.#followed.set(id, followed);
      this.#enqueue(id, followed, 0);
    }
  }

  /** Resolves when each key that is followed now has been read, or its read has failed once. */
  async attempted(): Promise<void> {
    await Promise.all(this.#lanes);
  }

  #enqueue(id: string, followed: Followed, failures: number): void {
    const lane = this.#reads++ % LANES;
    this.#lanes[lane] = (this.#lanes[lane] as Promise<void>).then(() => this.#open(id, followed, failures));
  }

  async #open(id: string, followed: Followed, failures: number): Promise<void> {
    const { connection, kv, watches, layout } = this.#access;
    const { signal } = followed.closing;
    if (signal.aborted) return;
    try {
      followed.cache = await NearCache.open(connection, kv, watches, layout.owner(id), {
        signal,
        onError: this.#report,
      });
      followed.cache.onChange(() => this.#onChange(id));
      this.#onChange(id);
    } catch (error) {
      if (signal.aborted) return;
      this.#report(error);
      void backOff(connection, failures, signal).then(() => this.#enqueue(id, followed, failures + 1));
    }
  }
}
